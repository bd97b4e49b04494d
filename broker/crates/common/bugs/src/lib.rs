//! Invariant checks, lock poisoning and seeded bugs.
//!
//! [`invariant!`] reports unexpected bugs, and [`Unpoisoned`] ignores lock poisoning. Seeded bugs
//! are deliberate faults that validate the simulator's checkers. Without the `seeded` feature,
//! [`is_seeded`] is constant and the compiler removes them. With it, one bug can be enabled at a
//! time.
//!
//! Two faults are not seeded. A stale leader may safely serve consumers: all replicas have the
//! records below its high watermark, and followers serve them too (KIP-392). A follower that skips
//! checksum validation rarely fetches corrupt data in a simulation.

mod poison;

#[cfg(feature = "seeded")]
use std::cell::Cell;

pub use poison::Unpoisoned;

/// Checks a condition that must hold regardless of clients, disks and other nodes. A violation
/// panics in tests and in the simulator. In release builds it returns `false`: the caller logs the
/// bug and takes the affected connection or partition out of service.
#[macro_export]
macro_rules! invariant {
    ($holds:expr, $($message:tt)+) => {{
        let holds: bool = $holds;
        debug_assert!(holds, $($message)+);
        holds
    }};
}

/// A seeded bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// A leader aborts an open transaction as soon as coordinators do not list it.
    AbortOnEmptyList,
    /// A duplicate marker ends the producer's next transaction.
    AcceptRepeatedMarkers,
    /// acks=all is acknowledged before the high watermark passes the batch.
    AckWithoutReplicas,
    /// A failed wait for replication is reported as a success.
    AcknowledgeFailures,
    /// The Schema Registry acknowledges a change before it is replicated.
    AcknowledgeSchemasEarly,
    /// A share group member gets its response before its acknowledgements are persisted.
    AcknowledgeSharesEarly,
    /// A change of the voters is acknowledged before it is committed.
    AcknowledgeVotersEarly,
    /// Produce responses report offset 0.
    AnswerOffsetZero,
    /// An append is not split where its offsets exceed the range of one segment.
    AppendAcrossGaps,
    /// A record released by a share group member is never redelivered.
    ArchiveReleased,
    /// A consumer group member is assigned partitions that other members still own.
    AssignTaken,
    /// A replica that starts at the end of the remote log gets no producer state.
    BootstrapWithoutProducers,
    /// Compaction removes tombstones and markers that an assigned replica does not have.
    CleanMarkersEarly,
    /// The offsets of an aborted transaction are committed.
    CommitAbortedOffsets,
    /// A committed offset is acknowledged before it is replicated.
    CommitWithoutReplicas,
    /// The controller ends a reassignment before the new replicas are in sync.
    CompleteMovesEarly,
    /// A transaction is complete when the first of its partitions have the marker.
    CompleteWithoutMarkers,
    /// A late WriteTxnMarkers response completes a later transaction of the producer.
    CreditLateMarkers,
    /// A new follower truncates its log to the high watermark instead of the divergence point.
    CutToHighWatermark,
    /// Local retention deletes segments that are not in the bucket.
    DeleteBeforeUpload,
    /// A new reassignment target drops adding replicas that are the only leader candidates.
    DropEligibleReplicas,
    /// A record is archived although its dead letter could not be written.
    DropFailedDeadLetters,
    /// The controller elects replicas that are not in sync.
    ElectAnybody,
    /// An EndTxn of an earlier epoch ends the transaction that is open now.
    EndLaterTransaction,
    /// Acquisition locks of a share group expire on the first check.
    EndLocksEarly,
    /// A leader adds replicas to the ISR that are behind.
    ExpandBehind,
    /// Retention deletes one more remote segment than the limit allows.
    ExpireRemoteEarly,
    /// A follower acknowledges records before they are durable.
    FetchBeforeSync,
    /// A quorum follower has two Fetch requests in flight and applies both responses.
    FetchMetadataTwice,
    /// A follower does not track producer state.
    FollowWithoutProducers,
    /// Log recovery loses the list of aborted transactions.
    ForgetAbortedTransactions,
    /// A new leader archives the records whose dead letters are pending.
    ForgetDeadLetters,
    /// A new coordinator sends no markers for transactions prepared by its predecessor.
    ForgetDecisions,
    /// A new leader resets the delivery counts of a share group.
    ForgetDeliveryCounts,
    /// A leader ignores a replica whose removal from the ISR is still pending.
    ForgetPendingShrink,
    /// Log recovery loses producer state.
    ForgetProducers,
    /// A share coordinator loads only the snapshots from its log.
    ForgetShareUpdates,
    /// A leader does not report to a follower that their logs diverge.
    HideDivergence,
    /// A remote read lists no aborted transactions.
    HideRemoteAborts,
    /// A consumer group member is not notified of revoked partitions.
    HideRevocations,
    /// The high watermark is the end of the leader's log.
    HighWatermarkAlone,
    /// A restarted replica may join the ISR with a stale broker epoch.
    IgnoreBrokerEpochs,
    /// A broker keeps allowing an operation that a new ACL denies.
    IgnoreDenials,
    /// A batch that is sent again is appended again.
    IgnoreDuplicates,
    /// A consumer group member commits offsets with a stale epoch.
    IgnoreEpochsOfCommits,
    /// A share group member acknowledges records acquired by other members.
    IgnoreHolders,
    /// A consumer group member with a stale epoch is not fenced.
    IgnoreMemberEpochs,
    /// A node that cannot append to its metadata log keeps running with stale metadata.
    IgnoreMetadataWriteErrors,
    /// A leader accepts writes while the ISR is smaller than `min.insync.replicas`.
    IgnoreMinIsr,
    /// The controller accepts an ISR change with a stale partition epoch.
    IgnorePartitionEpochs,
    /// Renewing an acquisition lock does not extend it.
    IgnoreRenewals,
    /// Batches of an idempotent producer are accepted out of order.
    IgnoreSequences,
    /// A producer that is fenced adds partitions to the transaction of its successor.
    JoinWithOldEpoch,
    /// A credential is valid after it was deleted.
    KeepCredentials,
    /// A broker whose appends hang keeps its leaderships.
    KeepHungLeader,
    /// Acquisition locks do not expire until the share session ends.
    KeepLocks,
    /// A replica whose log directory was removed stays in the ELR.
    KeepLostReplicaEligible,
    /// A transaction has no timeout.
    KeepOpenTransactions,
    /// The sweeper deletes no segments.
    KeepOrphans,
    /// A restore does not abort the transactions that are open in the backup.
    KeepRestoredTransactions,
    /// A group member is not removed when its session expires.
    KeepSilentMembers,
    /// A fixed timeout covers the whole transfer of a replica Fetch response.
    LimitWholeFetch,
    /// A read-only linked topic accepts the markers of local transaction coordinators.
    LinkAllowsMarkers,
    /// A link stores group offsets with a leader epoch of another cluster.
    LinkKeepsCommitEpoch,
    /// A promoted topic keeps the producer state of its source.
    LinkKeepsProducers,
    /// A coordinator does not read the last batch of its log.
    LoadOffsetsInPart,
    /// ACLs are left out of metadata snapshots.
    LoseAclsOfSnapshot,
    /// The active controller leaves a record out of its own image.
    LoseRecordOfImage,
    /// A node leaves out the last record of a metadata snapshot that it reads.
    LoseRecordOfSnapshot,
    /// A follower's fetch is not woken by an append that follows a new high watermark.
    LoseWakeUp,
    /// DeleteRecords with a lower offset moves the log start offset backwards.
    LowerLogStart,
    /// A marker is acknowledged before it is replicated.
    MarkWithoutReplicas,
    /// A partition manifest is written without its condition.
    OverwriteManifest,
    /// Consumers read up to the end of the log.
    ReadUncommitted,
    /// The last stable offset is the high watermark.
    ReadUnstable,
    /// A transaction marker may not use the reserve of a full volume.
    RejectMarkersWhenFull,
    /// A repair leaves the cleaner checkpoint, so that a restored value outlives its tombstone.
    RepairWithoutCleaning,
    /// A repair drops the damaged records.
    RepairWithoutRecords,
    /// The journal replays records that a truncation has removed.
    ReplayTruncated,
    /// A node replays a metadata log whose start no snapshot covers.
    ReplayWithoutSnapshot,
    /// InitProducerId reuses the previous producer's epoch.
    ReuseEpochs,
    /// A journal file is reused before its records are synced in their segments.
    ReuseJournalEarly,
    /// The controller allocates the same producer id block twice.
    ReuseProducerIds,
    /// A restored cluster allocates the producer ids of its source again.
    ReuseRestoredProducerIds,
    /// The Schema Registry assigns an id before it has applied its whole log.
    ReuseSchemaIds,
    /// A re-elected controller reuses topic ids.
    ReuseTopicIds,
    /// Records from the disk are sent without a check.
    ServeUnverified,
    /// A starting broker acts on stale metadata.
    ShowPastMetadata,
    /// A consumer resumes from an offset that a pending transaction will replace.
    ShowUnstableOffsets,
    /// A backup leaves out the records that follow the segments it reuses.
    SkipBackupTail,
    /// A new share partition leader treats acquired records as completed.
    SkipHeldRecords,
    /// Metadata is committed before it is synced.
    SkipMetadataSync,
    /// A broker that has completed a controlled shutdown gets no new replicas.
    SkipStoppedBrokers,
    /// A log is not synced where it should be.
    SkipSync,
    /// A leader acknowledges records before they are durable.
    SkipSyncBeforeAck,
    /// Records are appended before the topic id of their log is synced.
    SkipTopicIdSync,
    /// Records are appended without verifying that their transaction is open.
    SkipVerification,
    /// A broker appends to partitions that it no longer leads.
    StaleLeaderAppends,
    /// The sweeper treats a manifest that it cannot read as empty.
    SweepAfterReadError,
    /// The sweeper ignores the references of backups.
    SweepBackups,
    /// The sweeper deletes segments that can still be committed.
    SweepPendingUploads,
    /// The sweeper treats a topic that is absent from the metadata as deleted.
    SweepUnknownTopics,
    /// Consumer group partitions are reassigned before their owner has revoked them.
    TakeWithoutWaiting,
    /// A segment is committed although its upload failed.
    TrustFailedUploads,
    /// A controller grants its vote to every candidate.
    VoteTwice,
}

impl Bug {
    /// Every bug.
    pub const ALL: &[Self] = &[
        Self::AbortOnEmptyList,
        Self::AcceptRepeatedMarkers,
        Self::AckWithoutReplicas,
        Self::AcknowledgeFailures,
        Self::AcknowledgeSchemasEarly,
        Self::AcknowledgeSharesEarly,
        Self::AcknowledgeVotersEarly,
        Self::AnswerOffsetZero,
        Self::AppendAcrossGaps,
        Self::ArchiveReleased,
        Self::AssignTaken,
        Self::BootstrapWithoutProducers,
        Self::CleanMarkersEarly,
        Self::CommitAbortedOffsets,
        Self::CommitWithoutReplicas,
        Self::CompleteMovesEarly,
        Self::CompleteWithoutMarkers,
        Self::CreditLateMarkers,
        Self::CutToHighWatermark,
        Self::DeleteBeforeUpload,
        Self::DropEligibleReplicas,
        Self::DropFailedDeadLetters,
        Self::ElectAnybody,
        Self::EndLaterTransaction,
        Self::EndLocksEarly,
        Self::ExpandBehind,
        Self::ExpireRemoteEarly,
        Self::FetchBeforeSync,
        Self::FetchMetadataTwice,
        Self::FollowWithoutProducers,
        Self::ForgetAbortedTransactions,
        Self::ForgetDeadLetters,
        Self::ForgetDecisions,
        Self::ForgetDeliveryCounts,
        Self::ForgetPendingShrink,
        Self::ForgetProducers,
        Self::ForgetShareUpdates,
        Self::HideDivergence,
        Self::HideRemoteAborts,
        Self::HideRevocations,
        Self::HighWatermarkAlone,
        Self::IgnoreBrokerEpochs,
        Self::IgnoreDenials,
        Self::IgnoreDuplicates,
        Self::IgnoreEpochsOfCommits,
        Self::IgnoreHolders,
        Self::IgnoreMemberEpochs,
        Self::IgnoreMetadataWriteErrors,
        Self::IgnoreMinIsr,
        Self::IgnorePartitionEpochs,
        Self::IgnoreRenewals,
        Self::IgnoreSequences,
        Self::JoinWithOldEpoch,
        Self::KeepCredentials,
        Self::KeepHungLeader,
        Self::KeepLocks,
        Self::KeepLostReplicaEligible,
        Self::KeepOpenTransactions,
        Self::KeepOrphans,
        Self::KeepRestoredTransactions,
        Self::KeepSilentMembers,
        Self::LimitWholeFetch,
        Self::LinkAllowsMarkers,
        Self::LinkKeepsCommitEpoch,
        Self::LinkKeepsProducers,
        Self::LoadOffsetsInPart,
        Self::LoseAclsOfSnapshot,
        Self::LoseRecordOfImage,
        Self::LoseRecordOfSnapshot,
        Self::LoseWakeUp,
        Self::LowerLogStart,
        Self::MarkWithoutReplicas,
        Self::OverwriteManifest,
        Self::ReadUncommitted,
        Self::ReadUnstable,
        Self::RejectMarkersWhenFull,
        Self::RepairWithoutCleaning,
        Self::RepairWithoutRecords,
        Self::ReplayTruncated,
        Self::ReplayWithoutSnapshot,
        Self::ReuseEpochs,
        Self::ReuseJournalEarly,
        Self::ReuseProducerIds,
        Self::ReuseRestoredProducerIds,
        Self::ReuseSchemaIds,
        Self::ReuseTopicIds,
        Self::ServeUnverified,
        Self::ShowPastMetadata,
        Self::ShowUnstableOffsets,
        Self::SkipBackupTail,
        Self::SkipHeldRecords,
        Self::SkipMetadataSync,
        Self::SkipStoppedBrokers,
        Self::SkipSync,
        Self::SkipSyncBeforeAck,
        Self::SkipTopicIdSync,
        Self::SkipVerification,
        Self::StaleLeaderAppends,
        Self::SweepAfterReadError,
        Self::SweepBackups,
        Self::SweepPendingUploads,
        Self::SweepUnknownTopics,
        Self::TakeWithoutWaiting,
        Self::TrustFailedUploads,
        Self::VoteTwice,
    ];
}

#[cfg(feature = "seeded")]
thread_local! {
    /// Thread-local, because simulations are single-threaded and may run concurrently.
    static SEEDED: Cell<Option<Bug>> = const { Cell::new(None) };
}

/// Whether `bug` is enabled on this thread.
#[cfg(feature = "seeded")]
#[must_use]
pub fn is_seeded(bug: Bug) -> bool {
    SEEDED.get() == Some(bug)
}

/// Always `false` without the `seeded` feature.
#[cfg(not(feature = "seeded"))]
#[must_use]
pub const fn is_seeded(_: Bug) -> bool {
    false
}

/// Enables `bug` on this thread, replacing the previous bug.
#[cfg(feature = "seeded")]
pub fn seed(bug: Option<Bug>) {
    SEEDED.set(bug);
}
