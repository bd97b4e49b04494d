# What checkov looks at, what it leaves out, and why. Everything else has to pass, in the stage
# `manifests` of `make qualify`, or by `checkov` in this folder. The scenario `external-access` has
# a running cluster checked.
framework: [kubernetes]
file:
# The chart with its defaults.
- manifests/operator.yaml
# What the operator makes for a cluster.
- operator/src/cluster/resources/snapshot.yaml
skip-check:
# A limit on CPU slows a program down although nobody else needs the processor.
- CKV_K8S_11
# How much memory brokers need is yours to say: `resources` of a node pool. The operator has a limit,
# which a test of the chart sees to.
- CKV_K8S_13
# Where images come from is yours to say: `image.pullPolicy`, and a tag that ends with a digest, are
# values of the chart. By default the images are on the nodes already, and in no registry.
- CKV_K8S_15
- CKV_K8S_43
# The operator is there to talk to the API server, and needs a token for that.
- CKV_K8S_38
# The Secrets of KafkaUsers have names that nobody knows before. The operator cannot list Secrets,
# and `watchNamespaces` keeps it to some namespaces.
- CKV2_K8S_5
# Nothing is fetched from the makers of checkov.
skip-download: true
compact: true
quiet: true
