//! The reasons of Kafka Connect clusters, connectors and mirrors.

use super::table::reasons;

reasons! {
    "KafkaConnect",
    "A KafkaConnect whose change is rejected stays `Ready` while its workers run. For a worker \
     that does not start, see [Pods](#pods)." {
        Running, ScaledToZero:
            "The workers have joined the Connect cluster, or `replicas` is 0.";
        [Starting], Rolling:
            "Workers are starting or being updated.",
            "If it lasts, check their pods.";
        WaitingForTopics, WaitingForUser, TopicStalled, UserStalled:
            "A KafkaTopic or KafkaUser that the operator created for the workers is not ready, \
             often because of a tenant's limit.",
            "Look up the reason of that resource.";
        ConnectNotGranted:
            "No KafkaTenant with `connect` selects the namespace.",
            "Ask the cluster's owner.";
        AnnotationsNotGranted, ImageNotGranted, PodSettingNotGranted, ReplicaLimit,
        SchedulingNotGranted, SecretNotGranted, StoragePrefix:
            "The spec asks for more than the [KafkaTenant](../security/teams.md) allows.",
            "Correct the field that the message names.";
        [InvalidConfig], InvalidPlugin, Rejected, PluginFailed:
            "A config is not allowed, a plugin cannot be installed, or the API server rejects an \
             object.",
            "Follow the message.";
        [NoListener]:
            "The KafkaCluster has no listener that workers can use.",
            "Add one with SCRAM or mTLS.";
    }

    "KafkaConnector" {
        [Running], [Paused], Stopped:
            "The connector and its tasks are in the requested state.";
        [Starting], WaitingForSecrets:
            "A change is in progress.";
        WaitingForConnect, ConnectNotFound:
            "No worker responds, or the KafkaConnect does not exist in this namespace.",
            "Check the KafkaConnect.";
        NoTasks:
            "The connector runs, but has found nothing to do.",
            "Check its config and the workers' log.";
        ConnectorFailed, TaskFailed:
            "The plugin threw an exception.",
            "Fix the cause in the message.";
        [InvalidConfig]:
            "The config is invalid, or the external system rejects it or is unreachable.",
            "See `status.configErrors`.";
        ValidationTimeout:
            "Validating the config has taken over 20 seconds.",
            "Check that the workers can reach the external system.";
        UnknownClass:
            "The workers do not have the class.",
            "Correct `class`, or add the plugin.";
        ConnectorExists:
            "Another connector has this name.",
            "Rename the resource, or [adopt the connector](../data/connect.md).";
        SecretNotAllowed:
            "The KafkaConnect or the KafkaTenant does not list the Secret.",
            "Add it to `secrets`.";
        SecretsTooLarge, TooManyConnectors:
            "The KafkaConnect has reached a [limit](limits.md).",
            "Use another KafkaConnect.";
        [Rejected]:
            "The API server rejects the connector's Secret or a mirror's KafkaTopics.",
            "Follow the message.";
    }

    "KafkaConnector: Warning" {
        RecentFailures:
            "The connector was restarted after a failure, and has not yet run for ten minutes.",
            "See its Events for the cause.";
    }

    "KafkaMirror",
    "A mirror has the reasons of a [KafkaConnector](#kafkaconnector), and these. A mirror that \
     the operator has stopped stays stopped until you edit its spec." {
        CheckingSource:
            "The operator checks the source before the mirror starts, resumes, or gets other \
             topics or another address.",
            "If it lasts, check the source's address and credentials.";
        [WaitingForTopics], [TopicStalled]:
            "One of the mirror's internal KafkaTopics is not ready.",
            "Look up the reason of that KafkaTopic.";
        SourceIsTarget, SourceChanged:
            "The mirror is stopped, because its source is the target cluster, or another cluster \
             than before.",
            "Correct `source.bootstrapServers`. After `SourceIsTarget`, check the topics for \
             duplicates.";
        OffsetsOutOfRange, TopicRecreated:
            "The mirror is stopped, because a source topic was recreated or truncated, and \
             records would be skipped.",
            "Exclude the topic, or remove its offsets as the message describes. Its records are \
             then appended to the old copy.";
        TargetRecreated:
            "The mirror is stopped, because it has offsets for a topic whose copy was deleted or \
             recreated, and would not copy the earlier records again.",
            "Copy the topic with another KafkaMirror, as the message describes, or \
             [accept](../data/connect.md#mirror-warnings) the gap.";
        TooManyTopics:
            "The names of the selected topics exceed a [limit](limits.md). The mirror keeps its \
             earlier topics.",
            "Split it into several KafkaMirrors.";
    }

    "KafkaMirror: Warning",
    "These reasons do not stop a running mirror. You can [accept](../data/connect.md) those that \
     you expect." {
        RecordsLost:
            "The source deleted records before they were copied. `status.gaps` has the offsets.",
            "Recover the records elsewhere if you can. Then set the annotation \
             `kafka.barnabas.dev/accept-gaps` to the time in the message.";
        SourceUnreachable:
            "The operator has not reached the source for two minutes. The mirror is also \
             `Stalled`, and does not start.",
            "Check the source, the credentials and the operator's network access.";
        TopicsUnchecked:
            "The topics of both sides have not been compared for two minutes.",
            "Check the KafkaCluster.";
        ConfigsNotCopied:
            "A target topic keeps less than its source, cannot be created, or has a source whose \
             configs cannot be read or whose name ends in `heartbeats`. The mirror is `Stalled`, \
             and does not begin to copy a topic that could lose records.",
            "Set the configs in the message, grant `DescribeConfigs`, or exclude the topic. Copy \
             again what the target has deleted.";
        ShorterRetention:
            "A target topic sets a lower retention than its source.",
            "Raise the retention.";
        MorePartitions:
            "A target topic has more partitions than its source. After a move, keys would change \
             partitions, which breaks their order and compaction.",
            "Copy the topic again into one with the source's partition count.";
    }
}
