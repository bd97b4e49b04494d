# rejected: remove scheme and port
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: brokers, storage: {size: 1Gi}}]
  listeners: [{name: world, port: 9094, tls: true, authentication: {type: scram-sha-512}, type: sni, host: 'kafka.example.com:443'}]
