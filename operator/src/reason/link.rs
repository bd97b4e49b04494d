//! The reasons of a KafkaClusterLink.

use super::table::reasons;

reasons! {
    "KafkaClusterLink",
    "A problem that often ends by itself, such as an unreachable source, is `Reconciling` for \
     five minutes before it is `Stalled`. `status.problems` lists every problem, not only the \
     worst." {
        Mirroring:
            "The topics are being copied. The copy may still be behind.",
            "See `status.lag`.";
        [Paused], Promoted, FailedOver:
            "The link is in the requested state. After a failover, the topics may lack records.",
            "See `status.cutover`.";
        Finished:
            "The link was removed from the brokers after its cut-over.",
            "You can delete the resource.";
        Promoting:
            "The promotion waits for its [blockers](#kafkaclusterlink-blockers).",
            "Stop the source's clients. Until `status.cutover` appears, `state: Mirroring` \
             cancels the promotion.";
        FailingOver:
            "The topics are about to become writable.",
            "If it lasts, check that all partitions are available.";
        [SourceUnreachable], CredentialsInvalid, SourceAccessDenied:
            "The brokers cannot read the source. New credentials take about a minute to reach \
             them.",
            "Check the address, the [network policies](../security/network.md), the credentials \
             and the source's ACLs.";
        NoTopics, SourceTopicMissing:
            "The source has no selected topic, or lacks one that was copied.",
            "Check `spec.topics` and the source's ACLs.";
        CopyUnavailable, GroupSyncFailed:
            "Records or group offsets cannot be stored.",
            "Check the KafkaCluster.";
        SourceTruncated, SourceRecreated, SourceAhead, CompactionMissed:
            "A topic's copy cannot continue, because the source lost or deleted records. The copy \
             keeps what it has.",
            "Fail over, or delete the copy to start again. A first copy with `CompactionMissed` \
             can [continue](../data/links.md#the-first-copy).";
        SourceClusterChanged:
            "Another cluster responds at the source's address.",
            "Correct `bootstrapServers`.";
        SourceUnsupported, UnsupportedRecords, TopicConflict, TopicRejected:
            "A link cannot copy this source or record format, or a topic is already in use here \
             or cannot be created.",
            "Follow the message, exclude the topic, or use a KafkaMirror.";
        TopicNotSelected:
            "A read-only copy is no longer selected.",
            "Select it in a link, or delete it.";
        ExtensionsDisabled:
            "The KafkaCluster has `extensions: Disabled`, or its adoption is not confirmed.",
            "Follow the message.";
        LinkRejected, SecretUnusable:
            "The brokers reject the spec, or a Secret of `spec.source` cannot be used.",
            "Follow the message.";
        Restored:
            "The link was restored from a backup, and is paused.",
            "To resume, set `state` to `Paused`, wait for `Ready`, and set `Mirroring`. \
             Otherwise, set `FailedOver`.";
    }

    "KafkaClusterLink: Warning" {
        LateWrites:
            "The source received records after the cut-over. They are not copied.",
            "Follow the [runbook](../alerts.md#kafkalinklatewrites).";
        ConfigApprovalRequired:
            "A config change on the source would keep less data, so it is not copied. Or a \
             [group](../data/links.md#groups) would miss unread records. Both block a promotion.",
            "Follow the message, which names the entry for `spec.approvals`.";
        AlreadyCutOver:
            "The resource was reverted or recreated after its cut-over. Nothing is copied.",
            "Restore `state`, or delete the resource.";
    }

    "KafkaClusterLink: blockers",
    "`status.blockers` lists what a [promotion](../data/links.md) is waiting for." {
        SourceActive, OpenTransactions, GroupsActive:
            "Producers, transactions or consumer groups are still active in the source.",
            "Stop the source's clients.";
        Lagging:
            "The copy is behind the source.",
            "Watch `status.lag`.";
        GroupInUse:
            "A group that already runs in this cluster has not reached its offsets in the source.",
            "Let the group catch up.";
        OtherLinksActive:
            "The link of `_schemas` waits for the other links from its source.",
            "Promote those links.";
    }
}
