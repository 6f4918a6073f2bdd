#!/usr/bin/env bash
# A run as a Slurm job: sbatch slurm.sbatch digits [ARGUMENT OF dmd2 run]...
# Change ntasks (ranks), cpus-per-task (threads of a rank), time and partition to your cluster.
#SBATCH --job-name=dmd2
#SBATCH --ntasks=2
#SBATCH --cpus-per-task=1
#SBATCH --time=04:00:00
#SBATCH --requeue
# If a node fails, the run goes on with the others.
#SBATCH --no-kill
#SBATCH --open-mode=append
#SBATCH --output=dmd2-%j.log
# Five minutes before the time is up, and at preemption where the cluster says so, the batch shell alone gets SIGTERM.
#SBATCH --signal=B:TERM@300

dmd2=${DMD2:-$(command -v dmd2 || echo .build/release/dmd2)}
export SLURM_CPU_BIND=none
# One task of an array has the number of the whole array, so that number would requeue the others too.
job=$SLURM_JOB_ID
if [[ -n ${SLURM_ARRAY_TASK_ID:-} ]]; then job=${SLURM_ARRAY_JOB_ID}_$SLURM_ARRAY_TASK_ID; fi

# Slurm may send its notice a minute early, so a job of six minutes would get it at once, and be requeued for ever.
if [[ $(squeue --noheader --jobs="$job" --format=%l 2>/dev/null) =~ ^([0-5]:[0-9]{2}|6:00)$ ]]; then
    echo "slurm.sbatch: the job would be asked to stop as soon as it begins; give it a --time of more than 6 minutes" >&2
    exit 78
fi

# With --no-kill, Slurm 22 lets a job idle to its time limit if the node of this script fails. So up to two others look out for that.
watchers=$((${SLURM_JOB_NUM_NODES:-1} > 2 ? 2 : ${SLURM_JOB_NUM_NODES:-1} - 1))
if [[ $watchers -gt 0 ]]; then
    srun --quiet --overlap --no-kill --mpi=none --nodes=$watchers --ntasks=$watchers --exclude="$SLURMD_NODENAME" \
        --input=none --output=none --error=none bash -c '
            while sleep 60; do
                nodes=$(squeue --noheader --states=RUNNING --jobs="$1" --format=%N)
                if [[ -n $nodes ]] && ! scontrol show hostnames "$nodes" | grep -qxF "$0"; then scontrol requeue "$1"; fi
            done' "$SLURMD_NODENAME" "$job" 2>/dev/null &
fi

"$dmd2" run "$@" \
    --set "launch.ranks=$SLURM_NTASKS" --set "launch.threadsPerRank=${SLURM_CPUS_PER_TASK:-1}" &
run=$!
# Saves and ends with 75. The shell's wait ends when a signal comes, so it waits again.
trap 'kill -TERM "$run"' TERM INT
while :; do
    wait "$run"
    status=$?
    kill -0 "$run" 2>/dev/null || break
done

# 75: state is saved, go on later. Anything else is final: 0 is done, 93 has given up, and the others say what is wrong.
# A job that somebody has cancelled is no longer running, and stays cancelled.
if [[ $status -eq 75 ]] && scontrol show job "$job" | grep -q JobState=RUNNING &&
    ! scontrol show config | grep -Eq '^RequeueExit += .*\b75\b'; then
    # The cluster does not requeue by itself on 75.
    scontrol requeue "$job"
fi
exit "$status"
