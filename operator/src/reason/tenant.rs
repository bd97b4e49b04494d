//! The reasons of a KafkaTenant, of its rules, and of warnings about access.

use super::table::reasons;

reasons! {
    "KafkaTenant" {
        Granted:
            "The rules are enforced.";
        [OpenListener]:
            "The rules are enforced on resources, but **clients of a listener without \
             `authentication` have full access**, because no listener has `authentication` or \
             `anonymousAccess` is not `Limited` on all nodes.",
            "[Replace or limit that listener](../security/network.md#open-listeners).";
        NoNamespace:
            "`namespaceSelector` names a namespace that does not exist or lacks a required label.",
            "Create or label the namespace, or correct the selector.";
        NotWatched:
            "The operator does not watch the tenant's namespace.",
            "Add the namespace to the chart's `tenantNamespaces` or `watchNamespaces`.";
    }

    "Tenant rule violations",
    "A topic, user or schema outside its cluster's namespace is `Stalled` if it breaks a rule of \
     its [KafkaTenant](../security/teams.md). The message lists every broken rule." {
        NotGranted:
            "No KafkaTenant of the cluster selects this namespace.",
            "Ask the cluster's owner for access.";
        ClusterNotFound:
            "The KafkaCluster does not exist, and no KafkaTenant of it selects this namespace.",
            "Correct `clusterRef`. If the cluster was restored elsewhere, [follow \
             it](../data/backups.md#follow-a-restore).";
        WaitingForTenant:
            "The operator cannot tell yet which KafkaTenant applies. New resources are \
             `Reconciling`, and existing ones are left unchanged.",
            "If it lasts, check the operator's log, and that it can read the namespace.";
        TopicPrefix, SubjectPrefix, GroupPrefix, DeadLetterPrefix, AclPrefix:
            "A name is outside the namespace's prefixes.",
            "Use a prefix from the message. To rename a topic or subject, create a new resource.";
        ReferencePrefix:
            "The schema depends on a subject that the namespace may not read.",
            "Remove the reference, or extend `readOnlyTopicPrefixes`.";
        TopicConfig, PartitionsRequired, RetentionRequired, QuotaRequired, ReplicationFactor,
        TopicPool:
            "The spec sets a value that the tenant does not allow, or omits one that it limits.",
            "Correct the field that the message names.";
        TopicLimit, PartitionLimit, StorageLimit, RemoteStorageLimit, ProducerLimit, ConsumerLimit,
        RequestLimit:
            "The namespace would exceed a limit.",
            "Ask for less, free up capacity, or have the limit raised.";
        AclReadOnly:
            "An ACL allows more than reading under a read-only prefix.",
            "Allow only `Read`, `Describe` and `DescribeConfigs`.";
        AclOperation:
            "An ACL would let clients bypass the rules for KafkaTopics.",
            "List operations other than `All`, `Create`, `Alter` and `AlterConfigs`, or ask the \
             cluster's owner for `allowTopicAdmin`.";
        DeadLetterNotWritable:
            "The user may not write to a dead-letter topic in `groupConfigs`.",
            "Add an ACL for `Write`.";
        NameTooLong:
            "A `tls` user's name, with its namespace, exceeds 64 characters.",
            "Create a KafkaUser with a shorter `userName`.";
        OauthNotMapped:
            "The tenant does not map this OAuth subject or group to the namespace. Any access \
             that the KafkaUser gave it is revoked.",
            "Ask the cluster's owner to add it to `oauth`.";
    }

    "Warnings",
    "A KafkaUser (the first three reasons) or a KafkaTenant works, but may not grant what you \
     intend. A tenant's warnings cover only namespaces that contain Kafka resources or are named \
     in a selector." {
        IneffectiveDeny:
            "A Deny ACL has no effect, because its `host` is invalid or a topic's name contains \
             `*`.",
            "Correct the ACL.";
        [NameReserved]:
            "The user's name is reserved for a tenant.",
            "Recreate the resource with another `userName`.";
        [RevocationNotRecorded]:
            "The API server rejects the ConfigMap that records users. The user may keep its \
             access if the resource is deleted without its finalizer and the operator restarts.",
            "Allow the ConfigMap.";
        NotEnforced:
            "The brokers rejected the tenant's rules, or must stay open to Apache Kafka.",
            "Follow the message.";
        AclsRemain:
            "The brokers keep the old rules while a principal has ACLs to create or alter topics.",
            "Delete the ACLs that no KafkaUser manages.";
        NearLimit:
            "A namespace uses 80% of a limit.",
            "Raise the limit, or reduce the usage.";
        OauthIgnored:
            "An OIDC identity already belongs to another namespace.",
            "Remove one of the entries.";
        [UnknownPool]:
            "`pools` or `defaultPools` names a pool without brokers.",
            "Correct the name.";
        AllNamespaces:
            "`namespaceSelector` is empty, so it selects every namespace.",
            "Set a selector.";
        MetricsExposed:
            "`namespaceSelector` matches every namespace, so none is kept off the metrics ports.",
            "Set the chart value `monitoring.scraperNamespaces`.";
        NamespaceTaken:
            "A KafkaTenant whose name sorts earlier selects the same namespace.",
            "Narrow one of the selectors.";
        PrefixWithheld:
            "A namespace does not get a prefix, because it overlaps another.",
            "Change the prefixes or the namespace.";
        PrefixOverlap, OwnerTopics:
            "A prefix covers topics of another tenant or namespace, or of the cluster's owner.",
            "Change the prefix, unless you intend to share them.";
    }
}
