# rejected: host is required for type sni, optional for nodePort and not allowed otherwise
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners: [{name: world, port: 9094, tls: true, authentication: {type: scram-sha-512}, type: loadBalancer, host: kafka.example.com}]
