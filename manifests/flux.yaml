# Installs the operator with Flux and applies the sample resources from Git. Set the URL of
# your copy of this repository and your image names first. Flux waits for the resources to become
# ready. Requires Flux 2.5 or later.
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: barnabas, namespace: flux-system}
spec:
  interval: 5m
  url: https://git.example.com/platform/barnabas
  ref: {branch: main}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: barnabas-operator, namespace: flux-system}
spec:
  interval: 30m
  releaseName: barnabas-operator
  targetNamespace: barnabas-system
  storageNamespace: barnabas-system
  install: {createNamespace: true}
  chart:
    spec:
      chart: charts/barnabas-operator
      sourceRef: {kind: GitRepository, name: barnabas}
      # The chart may change without a new version.
      reconcileStrategy: Revision
  values:
    image: {repository: registry.example.com/barnabas/operator}
    brokerImage: registry.example.com/barnabas/broker:0.6.0
---
apiVersion: v1
kind: Namespace
metadata: {name: kafka}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: kafka, namespace: flux-system}
spec:
  interval: 10m
  # Attempts fail until the operator's chart has installed the CRDs.
  retryInterval: 30s
  path: ./manifests/samples
  targetNamespace: kafka
  sourceRef: {kind: GitRepository, name: barnabas}
  # Delete resources that are removed from Git. Volumes and topics are retained by default.
  prune: true
  wait: true
  timeout: 10m
  # Deliberate holds, background replica moves and hibernation must not block a sync.
  healthCheckExprs:
  - apiVersion: kafka.barnabas.dev/v1alpha1
    kind: KafkaCluster
    failed: &failed status.conditions.exists(c, c.type == 'Stalled')
    current: &current >-
      status.conditions.exists(c, c.type == 'Reconciling' &&
      c.reason in ['Hibernated', 'Suspended']) ||
      status.conditions.exists(c, c.type == 'Ready' &&
      (c.status == 'True' || c.reason == 'Hibernated')) &&
      status.conditions.all(c, c.type != 'Reconciling' || c.reason in
      ['AwaitingApproval', 'ChangingBrokers', 'MovingReplicas', 'OutsideMaintenanceWindow', 'Paused'])
  - apiVersion: kafka.barnabas.dev/v1alpha1
    kind: KafkaTopic
    failed: *failed
    current: *current
  - apiVersion: kafka.barnabas.dev/v1alpha1
    kind: KafkaUser
    failed: *failed
    current: *current
  - apiVersion: kafka.barnabas.dev/v1alpha1
    kind: KafkaClusterLink
    failed: *failed
    current: *current
  - apiVersion: kafka.barnabas.dev/v1alpha1
    kind: KafkaSchema
    failed: *failed
    current: *current
  - apiVersion: kafka.barnabas.dev/v1alpha1
    kind: KafkaConnect
    failed: *failed
    current: *current
  - apiVersion: kafka.barnabas.dev/v1alpha1
    kind: KafkaConnector
    failed: *failed
    current: *current
  - apiVersion: kafka.barnabas.dev/v1alpha1
    kind: KafkaMirror
    failed: *failed
    current: *current
