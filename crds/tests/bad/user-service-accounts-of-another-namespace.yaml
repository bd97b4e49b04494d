# rejected: must be plain ServiceAccount names, such as orders-app
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec: {clusterRef: {name: events}, authentication: {type: service-account, serviceAccounts: ['shop:orders-app']}}
