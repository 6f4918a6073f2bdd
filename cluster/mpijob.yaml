# A run under Kubeflow's MPI operator (v2beta1): the launcher is the coordinator, the workers wait for it in sshd.
#   dmd2 keys new keys && kubectl create secret generic dmd2-keys --from-file=keys/http.token
#   kubectl apply -f cluster/mpijob.yaml
# Change: image, claimName (a volume that all pods can write, ReadWriteMany), replicas, launch.ranks, the configuration.
apiVersion: kubeflow.org/v2beta1
kind: MPIJob
metadata:
  name: dmd2
spec:
  slotsPerWorker: 1
  sshAuthMountPath: /root/.ssh
  runPolicy:
    cleanPodPolicy: Running
    # Every start goes on where the last one stopped, so a launcher that fails is started again.
    backoffLimit: 10
  mpiReplicaSpecs:
    Launcher:
      replicas: 1
      restartPolicy: OnFailure
      template:
        spec:
          terminationGracePeriodSeconds: 300
          containers:
            - name: launcher
              image: registry.example/dmd2:latest
              command: [dmd2, run, configs/digits.yaml]
              args:
                - --set=run.folder=/runs/digits
                # At most one rank a worker: the operator's script names each once.
                - --set=launch.ranks=4
                - --set=launch.discoveryScript=/etc/mpi/discover_hosts.sh
                - --set=coordinator.address=$(POD_ADDRESS)
                - --set=coordinator.httpEndpoint=0.0.0.0:9464
                - --set=coordinator.httpToken=/keys/http.token
              env:
                - name: POD_ADDRESS
                  valueFrom: {fieldRef: {fieldPath: status.podIP}}
                # A launcher that is started again then ignores --fresh.
                - name: DMD2_JOB
                  valueFrom: {fieldRef: {fieldPath: "metadata.labels['controller-uid']"}}
              ports:
                - {name: pages, containerPort: 9464}
              # Loading a large checkpoint is not a reason to be killed: the loop comes round meanwhile.
              livenessProbe:
                httpGet: {path: /healthz, port: pages}
                initialDelaySeconds: 30
                periodSeconds: 20
              readinessProbe:
                httpGet: {path: /readyz, port: pages}
              resources: {limits: {cpu: 1, memory: 1Gi}}
              volumeMounts: &mounts
                - {name: runs, mountPath: /runs}
                - {name: keys, mountPath: /keys, readOnly: true}
          volumes: &volumes
            - name: runs
              persistentVolumeClaim: {claimName: dmd2-runs}
            - name: keys
              secret: {secretName: dmd2-keys, defaultMode: 0400}
    Worker:
      replicas: 4
      # The operator replaces pods that are deleted, not those that have ended. By default they stay as they are.
      restartPolicy: OnFailure
      template:
        spec:
          containers:
            - name: worker
              image: registry.example/dmd2:latest
              command: [/usr/sbin/sshd, -De]
              resources: {limits: {cpu: 1, memory: 2Gi}}
              volumeMounts: *mounts
          volumes: *volumes
