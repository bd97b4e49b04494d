apiVersion: apps/v1
kind: Deployment
metadata: {name: orders-app}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: orders-app}
  template:
    metadata:
      labels: {app.kubernetes.io/name: orders-app}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile: {type: RuntimeDefault}
      containers:
      - name: app
        image: registry.example.com/orders-app:1
        env:
        - {name: KAFKA_SECRET_DIR, value: /user}
        - {name: KAFKA_GROUP, value: orders-app}
        securityContext:
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: user, mountPath: /user, readOnly: true}
      volumes:
      - name: user
        secret: {secretName: orders-app}
