# rejected: gateway and ingressClass require type sni
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners: [{name: world, port: 9094, tls: true, authentication: {type: tls}, type: loadBalancer, ingressClass: nginx}]
