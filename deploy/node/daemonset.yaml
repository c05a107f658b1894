# The broker as a DaemonSet, for nodes that get their pool from startup-script.sh. The folders beside this file need no script.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: cocoon-net
  namespace: kube-system
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: cocoon-net }
  updateStrategy:
    # Only one broker can run on a node, so the old pod stops first.
    rollingUpdate: { maxUnavailable: 1, maxSurge: 0 }
  template:
    metadata:
      labels: { app.kubernetes.io/name: cocoon-net }
    spec:
      nodeSelector: { cocoonstack.io/cocoon-net: "true", kubernetes.io/arch: amd64 }
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              [{ matchExpressions: [{ key: cocoon-net/disabled, operator: DoesNotExist }] }]
      priorityClassName: system-node-critical
      # A node is not ready until it has a CNI network.
      tolerations: [{ operator: Exists }]
      automountServiceAccountToken: false
      enableServiceLinks: false
      hostNetwork: true
      # The broker looks at the host's processes to find out which containers still exist.
      hostPID: true
      initContainers:
        - name: install-plugin
          image: &image docker.io/library/cocoon-net:0.4.0 # Replace with the image in your registry.
          args: [install, --plugin-only, --cni-bin-dir, /opt/cni/bin]
          securityContext: { readOnlyRootFilesystem: true }
          volumeMounts:
            - { name: plugins, mountPath: /opt/cni/bin }
      containers:
        - name: broker
          image: *image
          args: [daemon]
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
          # Without privileges, /proc/sys is read-only, and the broker must set sysctls.
          securityContext: { privileged: true, readOnlyRootFilesystem: true }
          resources:
            requests: { cpu: 50m, memory: 128Mi }
          # Probes use the Unix socket: a pod's hostPort can take any TCP port of the node.
          readinessProbe:
            exec:
              command:
                - /usr/lib/cocoon-net/bin/node
                - --eval
                - &ask >-
                  require("http").get({path: process.argv[1],
                  socketPath: process.env.COCOON_NET_SOCKET || "/run/cocoon-net/broker.sock"},
                  ({statusCode}) => process.exit(statusCode === 200 ? 0 : 1))
                  .on("error", ({message}) => { console.error(message); process.exit(1); })
                - /readyz
            timeoutSeconds: 10
          livenessProbe:
            exec: { command: [/usr/lib/cocoon-net/bin/node, --eval, *ask, /healthz] }
            initialDelaySeconds: 120
            timeoutSeconds: 10
          volumeMounts:
            # Sockets, the iptables lock, and the network namespaces that the runtime mounts later.
            - { name: run, mountPath: /run, mountPropagation: HostToContainer }
            - { name: state, mountPath: /var/lib/cocoon/net }
            - { name: cocoon, mountPath: /var/lib/cocoon/run, readOnly: true }
            - { name: networks, mountPath: /etc/cni/net.d }
            - { name: plugins, mountPath: /opt/cni/bin, readOnly: true }
            - { name: settings, mountPath: /etc/cocoon-net, readOnly: true }
      volumes:
        - { name: run, hostPath: { path: /run, type: Directory } }
        - { name: state, hostPath: { path: /var/lib/cocoon/net, type: DirectoryOrCreate } }
        - { name: cocoon, hostPath: { path: /var/lib/cocoon/run, type: DirectoryOrCreate } }
        - { name: networks, hostPath: { path: /etc/cni/net.d, type: DirectoryOrCreate } }
        # GKE's folder. Most other clusters use /opt/cni/bin.
        - { name: plugins, hostPath: { path: /home/kubernetes/bin, type: Directory } }
        # Optional: kubectl -n kube-system create configmap cocoon-net --from-file=config.yaml
        - { name: settings, configMap: { name: cocoon-net, optional: true } }
