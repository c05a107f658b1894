# The embedded store: the only truth about claims. Back it up (docs/pools.md).
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: cocoon-net-serve
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 2Gi } }
