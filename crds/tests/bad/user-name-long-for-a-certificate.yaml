# rejected: common name must not exceed 64 characters
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
spec: {clusterRef: {name: events}, authentication: {type: tls}}
