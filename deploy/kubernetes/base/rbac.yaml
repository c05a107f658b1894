# What the cluster's own roles may do with pools and claims.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: cocoon-net-view
  labels: { rbac.authorization.k8s.io/aggregate-to-view: "true" }
rules:
  - apiGroups: [ipam.cocoonstack.io, novaedge.io]
    resources: [ippools, ipclaims, ipallocations, nodes, proxyippools, proxyvips]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: cocoon-net-edit
  labels: { rbac.authorization.k8s.io/aggregate-to-edit: "true" }
rules:
  - apiGroups: [ipam.cocoonstack.io, novaedge.io]
    resources: [ipclaims, proxyvips]
    verbs: [create, update, patch, delete, deletecollection]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: cocoon-net-pools
rules:
  - apiGroups: [ipam.cocoonstack.io, novaedge.io]
    resources: [ippools, ipallocations, proxyippools]
    verbs: [create, update, patch, delete, deletecollection]
---
# The server's own identity. Its only right is to ask what a user may do.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: cocoon-net-serve
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: cocoon-net-serve
rules:
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: cocoon-net-serve
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cocoon-net-serve }
subjects:
  - { kind: ServiceAccount, name: cocoon-net-serve, namespace: kube-system }
