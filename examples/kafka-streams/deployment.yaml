apiVersion: apps/v1
kind: Deployment
metadata: {name: order-counts}
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: order-counts}
  template:
    metadata:
      labels: {app.kubernetes.io/name: order-counts}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
      - name: app
        image: registry.example.com/order-counts:1
        args: [/user/client.properties]
        resources:
          requests: {cpu: 250m, memory: 1Gi}
          limits: {memory: 1Gi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: user, mountPath: /user, readOnly: true}
        - {name: state, mountPath: /tmp}
      volumes:
      - name: user
        secret: {secretName: order-counts}
      # A new pod restores its state from the changelog topic.
      - name: state
        emptyDir: {sizeLimit: 1Gi}
