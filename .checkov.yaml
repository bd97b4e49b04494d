# Files to scan and rules to skip. Run `checkov` in this directory, or the `manifests` stage of
# `make qualify`. The `external-access` scenario also scans a running cluster.
framework: [kubernetes]
file:
# The chart with its defaults.
- manifests/operator.yaml
# The resources that the operator creates for a cluster.
- operator/src/cluster/resources/snapshot.yaml
skip-check:
# CPU limits throttle a container even when the node is idle.
- CKV_K8S_11
# Users set broker memory in a node pool's `resources`. A chart test checks the operator's limit.
- CKV_K8S_13
# `image.pullPolicy` and image digests are chart values. By default, images are preloaded on the
# nodes and are not in a registry.
- CKV_K8S_15
- CKV_K8S_43
# The operator needs its service account token to reach the API server.
- CKV_K8S_38
# KafkaUser Secret names are not known in advance. The operator cannot list Secrets, and
# `watchNamespaces` restricts its namespaces.
- CKV2_K8S_5
# Do not download anything from checkov's vendor.
skip-download: true
compact: true
quiet: true
