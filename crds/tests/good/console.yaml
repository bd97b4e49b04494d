apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners:
  - {name: secure, port: 9093, tls: true, authentication: {type: scram-sha-512}}
  - name: sso
    port: 9094
    tls: true
    authentication:
      type: oauth
      oauth:
        provider: corp
        issuer: https://login.example.com/realms/corp
        jwksUrl: https://login.example.com/realms/corp/protocol/openid-connect/certs
        audience: kafka
        principalClaim: sub
  console:
    listener: secure
    url: https://kafka.example.com:8443
    actions: [produce, resend, reset-offsets, create-topic]
    sessionTimeoutMinutes: 60
    oidc:
      listener: sso
      clientId: console
      clientSecret: {name: console-oidc, key: secret}
      scopes: [openid, 'api://kafka/.default']
