# rejected: remove the reserved parameters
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
        issuer: https://id.test
        jwksUrl: https://id.test/keys
        audience: kafka
        principalClaim: sub
  console:
    url: https://kafka.test
    oidc: {listener: sso, clientId: web, parameters: {scope: email}}
