apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools:
  - {name: a, roles: [controller, broker], replicas: 1, firstNodeId: 0, storage: {size: 1Gi}}
  - {name: b, roles: [broker], replicas: 1, firstNodeId: 100, storage: {size: 1Gi}}
  listeners:
  - name: office
    port: 9094
    tls: true
    authentication: {type: tls}
    type: loadBalancer
    loadBalancerClass: example.com/private
    advertisedHost: k{nodeId}.example.com
    advertisedPort: 9100+{nodeId}
    annotations: {example.com/scheme: internal, hostname: 'k{nodeId}.example.com'}
    bootstrap: {host: k.example.com, labels: {role: bootstrap}}
  - name: web
    port: 9095
    tls: true
    authentication:
      type: oauth
      oauth:
        provider: web
        issuer: https://sso.example.com
        jwksUrl: https://sso.example.com/keys
        audience: events
        principalClaim: sub
        checkAccessTokenType: true
        caSecretName: sso
    type: sni
    ingressClass: traefik
    advertisedHost: events-kafka-{nodeId}.example.org
    annotations: {example.com/scheme: internal, timeout: '60'}
    labels: {broker: '{nodeId}'}
    bootstrap: {host: events.example.org, annotations: {timeout: '10'}}
  config: {default.replication.factor: 1, min.insync.replicas: 1}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: app}
spec:
  clusterRef: {name: events}
  authentication: {type: oauth, provider: web}
  userName: app
  secretTemplate: {labels: {team: shop}, annotations: {example.com/copy-to: shop}}
