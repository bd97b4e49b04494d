# rejected: remove userName
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec: {clusterRef: {name: events}, userName: a, authentication: {type: service-account, serviceAccounts: [a, b]}}
