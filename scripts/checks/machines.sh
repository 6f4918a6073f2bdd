# shellcheck shell=bash
# Makes four machines of this one, k1 to k4, for the script that sources this file from the top of the repository. That script
# names itself in `self`, and further Debian packages in `packages`. It is started again inside the machines' namespaces.
# DMD2_ENVIRONMENT has assignments for all commands on the machines.

machines=(k1 k2 k3 k4)
disk=/run/disk
title=$(basename "$self")

# The machine NAME from its start to its end.
if [[ ${1:-} == --machine ]]; then
    hostname "$2"
    mount -t tmpfs tmpfs /tmp
    mount -t tmpfs tmpfs /dev/shm
    exec /usr/sbin/sshd -D -e -f $disk/ssh/server -o "ListenAddress=$2"
fi

# Everything lives in namespaces of one process. The kernel removes them with it, and it ends with this script.
if [[ ${1:-} != --inside ]]; then
    skip() {
        echo "$title: skipped, because $1"
        exit 77
    }
    [[ $EUID -eq 0 ]] || skip "only root can make machines"
    unshare --net --mount true 2>/dev/null || skip "this container may not make networks; start it with --privileged"
    # In run level 1 packages start no daemons of their own.
    RUNLEVEL=1 scripts/setup openssh-server iproute2 "${packages[@]}"
    programs=$(realpath "${DMD2_PROGRAMS:-.build/debug}")
    [[ -x $programs/dmd2 ]] || { echo "$title: build first: swift build" >&2; exit 69; }
    setpriv --pdeathsig KILL unshare --net --mount --pid --ipc --uts --fork --kill-child --mount-proc \
        "$self" --inside "$programs" "$@" &
    trap 'kill -KILL $! 2>/dev/null' EXIT
    trap 'exit 143' TERM INT HUP
    wait $!
    trap - EXIT TERM INT HUP
    exit
fi

programs=$2
shift 2
trap 'echo "$title: line $LINENO has failed: $BASH_COMMAND" >&2' ERR
mount -t tmpfs tmpfs /run
mkdir -p /run/sshd $disk/{ssh,programs,work}
mount --bind "$programs" $disk/programs

ssh-keygen -q -t ed25519 -N '' -f $disk/ssh/user
ssh-keygen -q -t ed25519 -N '' -f $disk/ssh/host
cat >$disk/ssh/server <<'SERVER'
HostKey /run/disk/ssh/host
AuthorizedKeysFile /run/disk/ssh/user.pub
StrictModes no
PidFile none
MaxStartups 100
SERVER
cat >$disk/ssh/client <<'CLIENT'
Host *
    IdentityFile /run/disk/ssh/user
    StrictHostKeyChecking no
    UserKnownHostsFile /dev/null
    LogLevel ERROR
CLIENT
mount --bind $disk/ssh/client /etc/ssh/ssh_config
[[ ! -d ~/.ssh ]] || mount -t tmpfs tmpfs ~/.ssh

# Without an address of its own, a bridge changes it with each port, and open connections to it stall.
ip link add network address 02:00:00:00:00:01 type bridge
ip address add 10.77.0.254/24 dev network
ip link set network up
echo "127.0.0.1 localhost" >$disk/hosts
for index in "${!machines[@]}"; do
    echo "10.77.0.$((index + 1)) ${machines[index]} ${machines[index]}.cluster.test" >>$disk/hosts
done
mount --bind $disk/hosts /etc/hosts

declare -A power
on() { # NAME: switches a machine on
    local address
    address=$(getent ahostsv4 "$1" | head -n 1 | cut -d' ' -f1)
    ip netns add "$1"
    # A machine comes back with its hardware address. The others remember the old one for most of a minute.
    ip link add "port-$1" type veth peer name eth0 netns "$1" address "02:00:00:00:01:0${address##*.}"
    ip link set "port-$1" master network up
    ip -n "$1" link add docker0 type bridge
    ip -n "$1" address add 172.17.0.1/16 dev docker0
    ip -n "$1" address add "$address/24" dev eth0
    for device in lo eth0 docker0; do ip -n "$1" link set $device up; done
    ip netns exec "$1" unshare --mount --pid --ipc --uts --fork --kill-child --mount-proc \
        "$self" --machine "$1" >"$disk/$1.log" 2>&1 &
    power[$1]=$!
    until ssh "$1" true 2>/dev/null; do sleep 0.1; done
}
off() { # NAME: switches a machine off
    # The others get no farewell from its processes, as if the power had failed.
    ip link delete "port-$1"
    kill -KILL "${power[$1]}"
    wait "${power[$1]}" 2>/dev/null || true
    ip netns delete "$1"
}
at() { # NAME COMMAND...: runs a command on a machine, in the shared folder
    local name=$1
    shift
    ssh -n "$name" "cd $disk/work && PATH=$disk/programs:\$PATH ${DMD2_ENVIRONMENT:-} $(printf '%q ' "$@")"
}
for name in "${machines[@]}"; do on "$name"; done

fail() {
    echo "$title: $1" >&2
    tail -n 20 "$disk/log" "$disk"/work/*/logs/launch-*/mpirun.log >&2 || true
    $disk/programs/dmd2 events $disk/work/run | grep -v checkpoint_committed | cut -c 1-300 >&2
    exit 1
}
begin() { # HOSTS FOLDER [ARGUMENT]...: starts a run of tiny.yaml on k1
    : >$disk/log
    at k1 dmd2 run tiny.yaml --hosts "$1" --set run.folder="$2" "${@:3}" >$disk/log 2>&1 &
    run=$!
}
says() { # SECONDS TEXT: waits until the run has printed it
    local deadline=$((SECONDS + $1))
    until grep -qF -- "$2" $disk/log; do
        [[ $SECONDS -lt $deadline ]] || fail "the run has not said within $1 s: $2"
        sleep 0.2
    done
}
ends() { # CODE SECONDS: waits for the run's end
    local deadline=$((SECONDS + $2)) code=0
    while kill -0 "$run" 2>/dev/null; do
        [[ $SECONDS -lt $deadline ]] || fail "the run has not ended within $2 s"
        sleep 0.2
    done
    wait "$run" || code=$?
    [[ $code -eq $1 ]] || fail "the run has ended with $code, not $1"
}
trains() { # LAUNCH RANKS: waits until this launch has completed a step with so many ranks
    local deadline=$((SECONDS + 60))
    until at k1 dmd2 events run 2>/dev/null | grep -q "launch $1 first_step"; do
        [[ $SECONDS -lt $deadline ]] || fail "launch $1 does not train"
        sleep 0.2
    done
    at k1 dmd2 events run | grep "launch $1 launch_started" | grep -q "ranks=$2" || fail "launch $1 does not have $2 ranks"
}
within() { # SECONDS COMMAND...: waits until the command succeeds
    local deadline=$((SECONDS + $1))
    until "${@:2}" >/dev/null 2>&1; do
        [[ $SECONDS -lt $deadline ]] || fail "not within $1 s: ${*:2}"
        sleep 0.5
    done
}
