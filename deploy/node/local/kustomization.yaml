# cocoon-net as the pod network of a cluster without a cloud: kubectl apply -k deploy/node/local
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [rbac.yaml, daemonset.yaml]
images:
  # Set newName to the image in your registry.
  - { name: cocoon-net, newName: docker.io/library/cocoon-net, newTag: 0.4.0 }
