//! The reasons of topics, users and schemas.

use super::table::reasons;

reasons! {
    "KafkaTopic: Stalled",
    "A tenant's topic can also [violate a rule](#tenant-rule-violations)." {
        ConfigsNotInSpec:
            "The existing topic has configs that the spec omits, or the spec has another value for \
             a config that a cluster link copied.",
            "Add the missing configs to `spec.config`, or delete them from the topic. Remove \
             copied configs from the spec. To change them after the cut-over, list their names, \
             separated by commas, in the annotation `kafka.barnabas.dev/change-copied-configs`.";
        InternalTopic:
            "The topic belongs to Kafka or to the Schema Registry.",
            "Create a KafkaTopic with another `topicName`.";
        NotEnoughBrokers:
            "The topic has more replicas than there are eligible brokers.",
            "Lower `replicas`, widen `placement`, or add brokers.";
        PartitionsCannotDecrease, PartitionsLinked:
            "The topic has more partitions than the spec, or a cluster link decides their number.",
            "Use the number in the message, or create another topic.";
        TopicTaken:
            "Another KafkaTopic manages the same topic.",
            "Delete one of the two resources.";
        UnknownPool:
            "A pool in `placement.pools` does not exist or has no brokers.",
            "Correct the list.";
        InvalidConfig, PolicyViolation:
            "Kafka rejected the change. Any other Kafka error appears under its own name in the \
             same way.",
            "Fix the error in the message.";
    }

    "KafkaTopic: Warning" {
        FewerReplicasThanDefault:
            "The spec omits `replicas`, and the topic has fewer than a new topic would get, \
             usually because it was created in a smaller cluster.",
            "Set `replicas` to the default, or to the current number to keep it.";
    }

    "KafkaTopic: other reasons" {
        InSync:
            "The topic matches the spec.";
        [Paused]:
            "The annotation `kafka.barnabas.dev/paused` is `true`, so the spec is not applied.",
            "Update the spec to match any change that you made in Kafka, and remove the \
             annotation.";
        [MovingReplicas]:
            "A reassignment is waiting or in progress.",
            "If it lasts, check the KafkaCluster, and that its `replicationThrottle` is high \
             enough.";
        [PartitionsOffline], WaitingForBrokers:
            "Brokers that the topic needs are down or still starting.",
            "Check the KafkaCluster.";
        WaitingForRacks:
            "`placement.racks` is set, but the racks of some brokers are unknown.",
            "If the operator cannot read Nodes, [set `rack` in the \
             pools](../operations/availability.md).";
    }

    "KafkaUser",
    "The first four reasons belong to `Ready` and `Reconciling`, and the others to `Stalled`. \
     See also [Warnings](#warnings) and [Tenant rule violations](#tenant-rule-violations)." {
        [InSync]:
            "The user matches the spec.";
        OpenListener:
            "The user is ready, but **clients can bypass its ACLs** through a listener without \
             `authentication`. A tenant's user reports this only if that listener has full access.",
            "[Replace that listener](../security/network.md#open-listeners).";
        WaitingForPassword:
            "The Secret in `passwordFrom` does not exist.",
            "Create it.";
        Revoking:
            "The brokers in `status.revocation.unconfirmedBrokers` may still accept the revoked \
             credentials.",
            "If it lasts, reconnect or upgrade those brokers, or delete their pods.";
        PasswordRevoked:
            "`passwordFrom` still has the password that `revoke` locked out.",
            "Change the password.";
        PasswordSourceUnlabeled:
            "`secretTemplate` could export the password, and the Secret in `passwordFrom` does not \
             allow that.",
            "Give that Secret the label `kafka.barnabas.dev/password-source=true`.";
        CertificatesRevoked:
            "A `tls-external` user has the name of a revoked `tls` user, so the brokers reject its \
             certificate.",
            "Use another name, or the type `tls`.";
        TooManyRevocations:
            "The namespace has too many [revoked names](../applications/users.md#user-records) to \
             get another user.",
            "Reuse one of those names, or wait until they expire.";
        UserExists:
            "The user already exists in Kafka, with a password or permissions that the spec \
             omits. A tenant cannot take over any user that its namespace does not own.",
            "Add them to the spec, delete them in Kafka, or [transfer the \
             user](../security/teams.md).";
        UserTaken, GroupTaken:
            "Another KafkaUser manages the same user or ServiceAccount, or configures the same \
             group.",
            "Remove it from one of the two resources.";
        SecretTaken:
            "A Secret with the KafkaUser's name has another owner.",
            "Recreate the KafkaUser under another name, and set `userName`.";
        AuthorizationDisabled:
            "A KafkaTenant or a user with `acls` is in a cluster with `authorization.type: none`.",
            "Remove the ACLs, or set the type to `simple` once all users have theirs.";
        NameReserved, InvalidSubject:
            "The name is reserved for a [tenant](../security/teams.md), or cannot match any \
             certificate subject.",
            "Recreate the resource with another `userName`.";
        NoListener:
            "No listener supports this authentication type or OAuth provider.",
            "Add a listener, or use another `authentication.type`.";
        HostRangeUnusable:
            "An ACL is not applied, because its CIDR range is invalid or `metadata.version` is \
             below 4.4-IV1. If it is a Deny, **existing grants remain**, but no Allow is added \
             and no Deny is removed.",
            "Correct the range, or [raise the \
             version](../operations/upgrade.md#raise-the-metadata-version).";
        [ConfigsNotInSpec]:
            "A group in `groupConfigs` has configs that the spec omits.",
            "Add them to the spec, or delete them from the group.";
        GroupNotAllowed:
            "`acls` does not grant `Read` on a group in `groupConfigs`.",
            "Add the ACL, or remove the group.";
        RevocationNotRecorded:
            "You are deleting the KafkaUser while its cluster is absent or stopped, and the API \
             server rejects the ConfigMap that records the revocation.",
            "Allow the ConfigMap. If the cluster's volumes were deleted, remove the finalizer \
             instead.";
        CertificateFailed, InvalidPassword, [Refused], SecretRefused:
            "The certificate cannot be issued, the password is unusable, Kafka rejected the \
             change, or the operator may not access a Secret.",
            "Fix the error in the message.";
    }

    "KafkaSchema",
    "The first two reasons belong to `Ready`, those that start with `Waiting` to `Reconciling`, \
     and the others to `Stalled`." {
        Registered:
            "The schema is the subject's latest version.";
        Superseded:
            "The schema is registered, but the subject has a later version.",
            "Update the spec, or delete that version if no record uses it.";
        WaitingForConfigMap, WaitingForReference:
            "The ConfigMap or a referenced version does not exist.",
            "Create it.";
        WaitingForRegistry:
            "The registry is unavailable.",
            "Check the topic `_schemas`.";
        IncompatibleSchema, InvalidSchema, InvalidReference, RegistryRejected:
            "The schema is incompatible, malformed or too large, its references form a cycle, or \
             the registry is read-only or full.",
            "Correct what the message names.";
        ConfigMapUnreadable:
            "The ConfigMap lacks the key, or the operator may not read it.",
            "Correct `schemaFrom` or the operator's Role.";
        RegistryDisabled:
            "The KafkaCluster has no registry.",
            "Set `spec.schemaRegistry` in the KafkaCluster.";
        SubjectReferenced:
            "The subject cannot be deleted, because another schema references it.",
            "Delete that schema, or set `deletionPolicy: Retain`.";
        SubjectTaken:
            "Another KafkaSchema has the same subject.",
            "Delete one of the two resources.";
    }

    "Moved resources",
    "These follow a [change of `clusterRef`](../data/backups.md#follow-a-restore). The first is \
     `Stalled` on a KafkaTopic. The others are a `Warning` on a KafkaUser and on a KafkaCluster." {
        TopicNotFound:
            "The new cluster does not have the topic, and a moved KafkaTopic creates none.",
            "Correct `clusterRef`, or restore or copy the topic. For an empty topic, delete the \
             KafkaTopic and apply it again.";
        AccessInOldCluster, MovedUsers:
            "A KafkaUser has moved to another cluster, and keeps its access in the old one.",
            "Once its clients have moved, raise `authentication.revoke`. For a type without that \
             field, delete the KafkaUser and apply it again.";
    }
}
