# rejected: spec.nodePools[0].storage.deleteClaim
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 2Gi, deleteClaim: "yes"}}]
  listeners: [{name: clients, port: 9092}]
