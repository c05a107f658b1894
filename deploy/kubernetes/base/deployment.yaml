apiVersion: apps/v1
kind: Deployment
metadata:
  name: cocoon-net-serve
spec:
  # An embedded store belongs to one process. With --store=etcd://… there may be several, and they need no volume.
  replicas: 1
  strategy: { type: Recreate }
  template:
    spec:
      serviceAccountName: cocoon-net-serve
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      # Requests under way have 10 s to be answered.
      terminationGracePeriodSeconds: 20
      containers:
        - name: serve
          image: cocoon-net-serve
          args:
            - serve
            - --listen=:7443
            - --state-dir=/var/lib/cocoon/net
            - --tls-cert=/certificate/tls.crt
            - --tls-key=/certificate/tls.key
            - --requestheader-ca=/front-proxy/requestheader-client-ca-file
            # Asked whether a server-side apply may create its object.
            - --kubernetes-api=https://kubernetes.default.svc
            # No projects: the cluster's roles decide (docs/pools.md).
            - --requestheader-project-key=
          env:
            - name: COCOON_NET_REQUESTHEADER_ALLOWED_NAMES
              valueFrom:
                configMapKeyRef:
                  name: extension-apiserver-authentication
                  key: requestheader-allowed-names
          ports:
            - { name: https, containerPort: 7443 }
          # By the socket: over the network nobody is answered who is not known, and the kubelet is not.
          readinessProbe:
            exec:
              command:
                - /usr/lib/cocoon-net/bin/node
                - --eval
                - >-
                  require("http").get({socketPath: "/run/cocoon-net/serve.sock", path: "/readyz"},
                  ({statusCode}) => process.exit(statusCode === 200 ? 0 : 1)).on("error", () => process.exit(1))
            periodSeconds: 10
            timeoutSeconds: 5
          livenessProbe:
            exec:
              command:
                - /usr/lib/cocoon-net/bin/node
                - --eval
                - >-
                  require("http").get({socketPath: "/run/cocoon-net/serve.sock", path: "/livez"},
                  ({statusCode}) => process.exit(statusCode === 200 ? 0 : 1)).on("error", () => process.exit(1))
            # Reading a large store takes its time.
            initialDelaySeconds: 120
            periodSeconds: 30
            timeoutSeconds: 10
          resources:
            requests: { cpu: 100m, memory: 128Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: state, mountPath: /var/lib/cocoon/net }
            - { name: run, mountPath: /run/cocoon-net }
            - { name: certificate, mountPath: /certificate, readOnly: true }
            - { name: front-proxy, mountPath: /front-proxy, readOnly: true }
      volumes:
        - name: state
          persistentVolumeClaim: { claimName: cocoon-net-serve }
        - name: run
          emptyDir: {}
        - name: certificate
          secret: { secretName: cocoon-net-serve, defaultMode: 0440 }
        - name: front-proxy
          configMap: { name: extension-apiserver-authentication }
