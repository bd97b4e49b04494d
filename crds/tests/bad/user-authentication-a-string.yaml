# rejected: authentication
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec: {clusterRef: {name: events}, authentication: scram-sha-512}
