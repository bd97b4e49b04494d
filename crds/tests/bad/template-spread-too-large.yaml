# rejected: maxSkew
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  nodePools: [{name: a, storage: {size: 1Gi}, template: {topologySpreadConstraints: [{maxSkew: 2147483648, topologyKey: zone, whenUnsatisfiable: ScheduleAnyway}]}}]
  listeners: [{name: clients, port: 9092}]
