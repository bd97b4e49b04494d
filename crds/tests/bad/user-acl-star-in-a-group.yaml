# rejected: move it to the end, or set resource
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: orders-app}
spec: {clusterRef: {name: events}, authentication: {type: scram-sha-512}, acls: [{groups: ['*-eu'], operations: [Read]}]}
