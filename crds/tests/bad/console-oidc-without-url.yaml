# rejected: console.oidc needs console.url
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners:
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
  console: {oidc: {listener: sso, clientId: web}}
