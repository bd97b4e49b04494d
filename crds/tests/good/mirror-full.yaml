apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {name: old}
spec:
  connectRef: {name: cdc}
  source:
    bootstrapServers: 'old-0.invalid:9093, old-1.invalid:9093,[::1]:9093'
    tls: {ca: {secretName: old-ca}}
    authentication: {type: scram-sha-512, secretName: old, username: mirror, passwordKey: pass}
  topics: [orders, 'shop.*']
  excludeTopics: ['*.test']
  groups: ['billing *']
  excludeGroups: [billing test]
  state: paused
  engine: MirrorMaker2
  mirrorMaker:
    tasks: 8
    sourceConfig: {refresh.topics.interval.seconds: 10}
    checkpointConfig: {emit.checkpoints.interval.seconds: 1}
