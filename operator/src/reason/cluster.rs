//! The reasons of a KafkaCluster.

use barnabas_crds::condition::{ADOPTING, NODE_MAY_STOP};

use super::table::reasons;

// `barnabas adopt` waits for these reasons.
#[expect(non_upper_case_globals, reason = "spelled as users see them")]
impl Reason {
    pub(crate) const Adopting: Self = Self(Name::Declared(&ADOPTING));
    pub(crate) const NodeMayStop: Self = Self(Name::Declared(&NODE_MAY_STOP));
}

reasons! {
    "KafkaCluster: Stalled",
    "Check `Ready` first: a stalled cluster often still serves its clients. For a broker that \
     does not start, see [Pods](#pods)." {
        MetadataLost:
            "A majority of the controllers have new, empty volumes.",
            "Restore the old volumes, or [restore a backup](../data/backups.md) into a new \
             cluster. To discard the data instead, delete the KafkaCluster and its PVCs, and \
             recreate it.";
        DisksOfAnotherCluster:
            "The volumes belong to a cluster with another namespace or name.",
            "Restore them under the original namespace and name. To discard the data instead, \
             delete the KafkaCluster and its PVCs, and recreate it.";
        DisksOfOtherNodes:
            "A pool was recreated with a `firstNodeId` that does not match its volumes.",
            "Use the `firstNodeId` in the message. Deleting the pool's PVCs instead discards \
             their data.";
        PoolHasDisks:
            "A pool whose volumes may hold data has other node IDs or roles, or is missing from \
             the spec.",
            "Restore the pool with its original `firstNodeId` and `roles`.";
        ClusterIdMismatch:
            "`spec.clusterId` is not the ID of the existing data or of a retained CA Secret.",
            "Follow the message.";
        LayoutMismatch:
            "`spec.layout` or `storage.volumeId` does not match the existing StatefulSets or PVCs.",
            "Restore the fields. For Strimzi's volumes, \
             [adopt the cluster](../data/adopt-strimzi.md).";
        VolumeMissing:
            "`spec.clusterId` is set, but a node has no PVC.",
            "[Create the PVC](../operations/storage.md#recover-a-cluster-from-its-volumes), or \
             remove the field.";
        PeerUnreachable:
            "One running node cannot resolve or connect to another.",
            "Check DNS and the [network policies](../security/network.md) between the two nodes \
             in the message.";
        ProbeFailed, OutOfSync, ProgressDeadlineExceeded:
            "A rollout failed: an updated node failed its probes, fell out of sync, or did not \
             become ready in time.",
            "[Revert, correct or retry](../operations/rollouts.md#recover-from-a-failed-rollout) \
             the change.";
        Refused:
            "The API server rejects an object, or it or a webhook has been failing for over a \
             minute.",
            "Fix the quota, admission policy, RBAC permission or webhook that the message names.";
        CertificatesDamaged:
            "The cluster's CA Secret was edited and cannot be parsed.",
            "Restore the Secret, or delete it to [replace the CAs](../security/tls.md).";
        CertificateUnusable, ClientSecretMissing:
            "A Secret with your certificate, CA, CRL or OIDC client secret is missing or invalid, \
             and the brokers keep what they have. Or the brokers are too old for a CRL.",
            "Follow the message.";
        InvalidResource, InvalidConsole, InvalidAddress, NoBrokers, NoCipherSuite,
        UnsupportedControllers, ConfigRejected, InvalidMaintenanceWindow, MetadataVersionUnknown:
            "The spec has a value that the operator cannot apply.",
            "Correct the field or config that the message names.";
        DuplicateAddress:
            "Two external Services are advertised with the same host and port.",
            "[Give each its own address](../operations/external-access.md).";
        BucketCheckFailed:
            "New [bucket settings](../data/tiered-storage.md) failed their check, and are not \
             applied.",
            "Fix the error in the message.";
        PlaintextNodes:
            "An earlier release left plaintext between the nodes. No edit is applied.",
            "[Switch to mutual TLS](../operations/upgrade.md#clusters-from-before-050).";
        MetadataVersionUnsupported:
            "A node's image lacks the version that the spec asks for.",
            "Upgrade the broker image, or undo the change.";
        MetadataVersionDowngrade, StorageCannotShrink:
            "The spec asks for a lower version or smaller volumes than the cluster has.",
            "Set the field back to the value in the message.";
        BrokersHoldReplicas, DrainImpossible:
            "Brokers that you are removing or draining hold replicas that no other broker can \
             take.",
            "[Add brokers or change the topic](../operations/scale.md#scale-down) that the \
             message names, or undo the scale-down or drain.";
        ScaleDownImpossible:
            "No controller or no broker would remain, because the new pool cannot be created.",
            "Give the new pool an unused name and node IDs, or restore the old pool.";
        StorageCannotGrow:
            "A volume expansion failed, or has been pending for five minutes.",
            "Allow expansion in the StorageClass, or set `storage.size` to the size in the \
             message.";
        UncleanElectionsEnabled:
            "The cluster does not hibernate, because waking up could lose records.",
            "Disable `unclean.leader.election.enable` for all replicated topics.";
    }

    "KafkaCluster: Reconciling",
    "These reasons appear in the `DOING` column. Most end by themselves, so act only if one \
     lasts." {
        [Adopting], [NodeMayStop]:
            "The cluster is being [adopted from Strimzi](../data/adopt-strimzi.md).",
            "Continue with `barnabas adopt strimzi`, or go back.";
        PartitionsOffline:
            "Some partitions have no leader, so clients cannot use them.",
            "Start the brokers that host them.";
        PartitionsUnderMinIsr:
            "Some partitions have fewer in-sync replicas than `min.insync.replicas`, so \
             `acks=all` writes fail.",
            "Start the missing brokers.";
        NodeNotReady:
            "The Kubernetes node of a pod has stopped reporting.",
            "Check the machine that the message names. If it does not return, [`NodeLost`](#pods) \
             follows.";
        NoController:
            "No controller is active. The brokers keep serving for a limited time.",
            "Make sure that a majority of the controllers are running.";
        Unreachable:
            "The brokers do not respond to the operator. Clients may still reach them.",
            "Check the brokers' logs, and any NetworkPolicy between the operator and port 9091.";
        BrokerFenced:
            "A broker is running but not ready: it is loading logs, catching up on metadata, or \
             cannot reach the controllers.",
            "Check the broker's log and the network.";
        CatchingUp:
            "All brokers are serving, but some replicas or a controller lag behind.",
            "Check that node's volume and network.";
        Starting, Restarting, Hibernating:
            "Nodes are starting or shutting down.",
            "Check their pods and logs.";
        RollingUpdate, Verifying:
            "A change is being [rolled out](../operations/rollouts.md) or rolled back, with or \
             without restarts.",
            "The message and `status.rollout` show what it is waiting for.";
        RollPaused:
            "The next restart would be unsafe.",
            "Recover the node or replicas that the message names.";
        AwaitingApproval, Paused, OutsideMaintenanceWindow:
            "Your `spec.maintenance` settings hold back the actions in `status.plan`.",
            "[Approve the plan](../operations/rollouts.md#require-approval), remove `paused`, or \
             wait until `status.plan.nextWindowTime`.";
        ChangingBrokers:
            "Brokers are being removed or drained, or a new pool waits for node IDs that are \
             still in use.",
            "The message says what remains.";
        ChangingVoters:
            "Controllers are joining or leaving the quorum.",
            "Check that all remaining controllers are running.";
        MovingReplicas:
            "Replicas are moving between brokers, or are waiting to move.",
            "Check `status.moves` and `status.plan`.";
        CheckingBucket, GrowingStorage:
            "A pod is checking new bucket settings, or a volume is being expanded.",
            "Check the pod or PVC that the message names.";
        UpgradingMetadataVersion:
            "The metadata version is about to be raised.",
            "Check that all nodes are ready and in sync.";
        DisablingExtensions:
            "Extensions stay enabled until no tenant or cluster link needs them.",
            "See [Disable extensions](../data/from-kafka.md#disable-extensions).";
        Restoring:
            "The cluster is being [restored from a backup](../data/backups.md).",
            "Check that all brokers run, then read the `Warning` condition and the operator's log.";
        RevokingAccess:
            "After a full stop, the brokers reject clients until the users and ACLs that you \
             removed are revoked.",
            "Check the KafkaUsers and the operator's log.";
    }

    "KafkaCluster: Warning",
    "If there are several causes, the most urgent one is the reason, and the message lists the \
     others." {
        VolumeFull:
            "The named brokers reject writes for lack of space. `Ready` stays true, so that a \
             GitOps tool applies your fix.",
            "Shorten the retention of the named topics, or [expand the \
             volumes](../operations/storage.md#expand-volumes).";
        [PartitionsOffline], [PartitionsUnderMinIsr]:
            "The named partitions have no leader, or reject writes with `acks=all`. During a \
             rollout or a restore, this is reported after five minutes.",
            "Recover the named brokers.";
        [RecordsLost]:
            "No replica has an intact copy of some records of the named partitions, so consumers \
             cannot read past them.",
            "[Give up the records](../operations/storage.md#skip-lost-records).";
        ReplicasDamaged:
            "The named replicas have [damaged records](../operations/storage.md#damaged-records). \
             The Event `ReplicasRepaired` follows their repair.",
            "If it lasts, check that all brokers are up and have free space.";
        PrefixInUse:
            "Another cluster has claimed the bucket prefix, so nothing is uploaded.",
            "Recreate the KafkaCluster with another prefix. **Set `deleteClaim: false` first** to \
             keep its volumes.";
        UploadsStalled:
            "Uploads of the named partitions have made no progress for a minute.",
            "Fix the store or the credentials before the volumes fill. No restart is needed.";
        BucketUnavailable, RestoreDelayed:
            "A broker has not reached the bucket since it started, or a step of the restore is \
             being retried.",
            "Fix the error in the message.";
        RestoreRefused:
            "Nothing was restored, because the volumes already had topics.",
            "Remove `restoreFrom`, or restore into a cluster with new volumes.";
        BackupOverdue:
            "No backup has completed for three intervals and a minute, or the first one is \
             failing.",
            "Recover the partitions or fix the error in the message.";
        SweepFailed:
            "Unused objects cannot be deleted from the bucket, or objects that a backup needs are \
             missing.",
            "Fix the error in the message.";
        BackupUnverified:
            "Reading a backup back failed, or found a damaged object.",
            "If it lasts, follow the [runbook](../alerts.md#kafkabackupunverified).";
        BackupPartial:
            "The newest backup has only older data of the named partitions.",
            "Recover the partitions, or delete their topics.";
        PartialRestore:
            "The restored backup had only older data of the named partitions.",
            "[Check consumer positions and schemas](../data/backups.md). Remove `restoreFrom` \
             once the restore is `Independent`.";
        PartialBackupSkipped:
            "The source has a partial backup that is newer than the restored one.",
            "If you need its records, restore it with `restoreFrom.generation` in a new cluster \
             before you delete the source.";
        TopicsNotRestored:
            "The named topics had been deleted before the restored backup was taken.",
            "If you need them, restore the generation that the message names into a new cluster. \
             Otherwise, remove `restoreFrom` once the restore is `Independent`.";
        RestoredRecordsExpire:
            "Restored records of the named topics are past their retention, and get deleted.",
            "If you need them, restore into a new cluster with a [longer \
             retention](../data/backups.md).";
        LogsRewound:
            "The named topics have lost records, which only an earlier backup still has.",
            "[Restore them](../data/backups.md#after-a-log-went-backwards) before that backup \
             expires.";
        UnknownTopics:
            "The bucket has objects of topics that the cluster does not know.",
            "[Restore or purge them](../data/backups.md).";
        BackupFailing:
            "A broker's attempts to back up have been failing for 20 seconds.",
            "Fix the error in the message. No restart is needed.";
        TenantAtLimit:
            "The named tenants have reached `storedBytes`, so their producers are rejected.",
            "[Free space or raise the \
             limit](../security/teams.md#when-a-team-reaches-storedbytes).";
        VolumeNearlyFull, StorageOvercommitted:
            "The named brokers have used 80% of their room, or the tenants' limits allow more data \
             than the volumes hold.",
            "[Add capacity](../operations/scale.md#when-to-add-a-broker), or lower the retention \
             or the limits.";
        RackLossNotTolerated:
            "Losing the named rack would stop the controller quorum or `acks=all` writes.",
            "[Spread the nodes or the \
             replicas](../operations/availability.md#if-one-zone-is-critical).";
        ReplicasShareNode:
            "Some partitions have several replicas on one Kubernetes node, and lose them together.",
            "[Rebalance, or add Kubernetes \
             nodes](../operations/availability.md#if-brokers-share-a-kubernetes-node).";
        ConsoleUnreachable:
            "The console's port 8083 is closed, because the `networkPolicy` lists of its two \
             listeners share no entry.",
            "Add the same namespace or IP range to both lists.";
    }

    "KafkaCluster: Ready",
    "While `Ready` is false, its reason is `BootstrapUnavailable`, `Stalled`, `Hibernated` or one \
     of the `Reconciling` reasons." {
        BrokersReady:
            "The brokers are serving clients.";
        Degraded:
            "Every partition is available, but a node is not serving.",
            "Look up the reason of the other conditions.";
        BootstrapUnavailable:
            "The brokers run, but none of their pods is ready, so new clients cannot connect. \
             Connected clients keep working.",
            "Fix or remove the failing \
             [sidecar](../operations/availability.md#sidecars-and-service-meshes).";
    }
}
