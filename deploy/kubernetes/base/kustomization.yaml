# The server behind the cluster's API server. It lacks a certificate: take ../cert-manager or ../by-hand (docs/pools.md).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# Where the API server publishes by whom it passes requests on: extension-apiserver-authentication can be mounted only there.
namespace: kube-system
labels:
  - pairs: { app.kubernetes.io/name: cocoon-net-serve }
    includeSelectors: true
resources:
  - apiservices.yaml
  - deployment.yaml
  - rbac.yaml
  - service.yaml
  - volume.yaml
images:
  # From dist/cocoon-net-serve_VERSION_amd64.oci.tar, which `make package` leaves.
  - name: cocoon-net-serve
    newTag: 0.4.0
