# rejected: clusterRef
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec: {authentication: {type: scram-sha-512}}
