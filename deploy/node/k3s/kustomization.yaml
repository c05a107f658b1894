# For a k3s whose containerd reads k3s's own CNI folders. With --flannel-backend=none it reads the standard ones, unless
# a containerd template names these; then use ../local. This overlay has not been tested on a real k3s.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../local]
patches:
  - patch: |
      apiVersion: apps/v1
      kind: DaemonSet
      metadata: { name: cocoon-net, namespace: kube-system }
      spec:
        template:
          spec:
            containers:
              - name: broker
                volumeMounts:
                  # The plugins of k3s are links into this folder.
                  - { name: k3s, mountPath: /var/lib/rancher/k3s/data, readOnly: true }
            volumes:
              - { name: networks, hostPath: { path: /var/lib/rancher/k3s/agent/etc/cni/net.d } }
              - { name: plugins, hostPath: { path: /var/lib/rancher/k3s/data/cni } }
              - { name: k3s, hostPath: { path: /var/lib/rancher/k3s/data, type: Directory } }
