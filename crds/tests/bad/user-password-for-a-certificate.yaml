# rejected: passwordFrom requires SCRAM authentication
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec: {clusterRef: {name: events}, authentication: {type: tls-external, passwordFrom: {name: mine}}}
