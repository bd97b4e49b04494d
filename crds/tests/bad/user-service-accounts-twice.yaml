# rejected: serviceAccounts[1]
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec: {clusterRef: {name: events}, authentication: {type: service-account, serviceAccounts: [a, a]}}
