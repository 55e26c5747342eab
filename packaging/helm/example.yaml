# A pod that appends the time to a replicated volume every second, and flushes it (docs/kubernetes.md).
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: clock
spec:
  selector:
    matchLabels: { app: clock }
  template:
    metadata:
      labels: { app: clock }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: clock
          image: busybox:1
          command:
            [sh, -ec, 'trap exit TERM; while :; do date >>/data/times; sync /data/times; sleep 1; done']
          volumeMounts:
            - { name: data, mountPath: /data }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        storageClassName: udrbd
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 128Mi }
