//! Bugs: how one that nobody expects shows itself, and those that are made on purpose.
//!
//! [`invariant!`] is for the first, [`Unpoisoned`] for the locks that a panic leaves. The others
//! are seeded: the simulator must find them, or its checkers are not good enough. Without the
//! feature `seeded` none exists: [`is_seeded`] is constant, and the compiler removes what depends
//! on it. With it, one at a time can be switched on.
//!
//! A deposed leader that still answers consumers is not among them: up to its high watermark it has
//! what every replica has, and followers may answer, too (KIP-392). Nor is a follower that appends
//! without a look at checksums: it seldom fetches what rotted in a simulation.

mod poison;

#[cfg(feature = "seeded")]
use std::cell::Cell;

pub use poison::Unpoisoned;

/// Whether something holds that must hold whatever clients, disks and other nodes do. Tests and the
/// simulator panic where it does not. A release goes on: the caller logs the bug, and takes the one
/// connection or partition that it affects out of service.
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
    /// A marker that comes once more ends the next transaction of its producer.
    AcceptRepeatedMarkers,
    /// acks=all is answered before the high watermark has passed the batch.
    AckWithoutReplicas,
    /// A wait for replicas that failed is answered as one that succeeded.
    AcknowledgeFailures,
    /// A member of a share group has its answer before the coordinator has kept what it said.
    AcknowledgeSharesEarly,
    /// A change of the voters is acknowledged before it is committed.
    AcknowledgeVotersEarly,
    /// Produce answers offset 0.
    AnswerOffsetZero,
    /// A record that a member of a share group gives back is delivered no more.
    ArchiveReleased,
    /// A member of a consumer group gets partitions that others still have.
    AssignTaken,
    /// Compaction removes tombstones and markers that an assigned replica does not have.
    CleanMarkersEarly,
    /// The offsets of a transaction count although it is aborted.
    CommitAbortedOffsets,
    /// A committed offset is acknowledged before it is replicated.
    CommitWithoutReplicas,
    /// The controller ends a reassignment before the new replicas are in sync.
    CompleteMovesEarly,
    /// A transaction is complete when the first of its partitions have the marker.
    CompleteWithoutMarkers,
    /// A late WriteTxnMarkers response completes a later transaction of the producer.
    CreditLateMarkers,
    /// A replica that is to follow cuts its log to its high watermark, not to where the logs
    /// diverge.
    CutToHighWatermark,
    /// The controller elects replicas that are not in sync.
    ElectAnybody,
    /// An EndTxn of an earlier epoch ends the transaction that is open now.
    EndLaterTransaction,
    /// Records of a member of a share group are free as soon as somebody looks.
    EndLocksEarly,
    /// A leader adds replicas to the ISR that are behind.
    ExpandBehind,
    /// A quorum follower has two Fetch requests in flight and applies both responses.
    FetchMetadataTwice,
    /// A follower keeps no state of producers.
    FollowWithoutProducers,
    /// A log that is recovered forgets which transactions were aborted.
    ForgetAbortedTransactions,
    /// A new coordinator sends no markers for what the last one has decided.
    ForgetDecisions,
    /// A new leader counts the deliveries of a share group anew.
    ForgetDeliveryCounts,
    /// A replica counts no longer once its leader wants it out of the ISR.
    ForgetPendingShrink,
    /// A log that is recovered forgets its producers.
    ForgetProducers,
    /// A share coordinator that loads its log takes over nothing but snapshots.
    ForgetShareUpdates,
    /// A leader does not report to a follower that their logs diverge.
    HideDivergence,
    /// A member of a consumer group is not asked to give up its revoked partitions.
    HideRevocations,
    /// The high watermark is the end of the leader's log.
    HighWatermarkAlone,
    /// A replica may join the ISR after it was started anew.
    IgnoreBrokerEpochs,
    /// A broker goes on to allow what a new ACL denies.
    IgnoreDenials,
    /// A batch that is sent again is appended again.
    IgnoreDuplicates,
    /// A member of a consumer group commits offsets in an epoch that is over.
    IgnoreEpochsOfCommits,
    /// A member of a share group acknowledges records that others have.
    IgnoreHolders,
    /// A member of a consumer group is served in an epoch that is over.
    IgnoreMemberEpochs,
    /// A node that cannot append to its metadata log keeps running with stale metadata.
    IgnoreMetadataWriteErrors,
    /// A leader goes on with fewer replicas in sync than `min.insync.replicas`.
    IgnoreMinIsr,
    /// The controller accepts an ISR that is based on an older one.
    IgnorePartitionEpochs,
    /// A member of a share group renews a lock, which ends as if it had not.
    IgnoreRenewals,
    /// Batches of an idempotent producer are accepted out of order.
    IgnoreSequences,
    /// A producer that is fenced adds partitions to the transaction of its successor.
    JoinWithOldEpoch,
    /// A credential is valid after it was deleted.
    KeepCredentials,
    /// A member of a share group has its records until its session ends.
    KeepLocks,
    /// A replica whose log directory was removed stays in the ELR.
    KeepLostReplicaEligible,
    /// A transaction has no timeout.
    KeepOpenTransactions,
    /// A member of a group stays when its session ends.
    KeepSilentMembers,
    /// A fixed timeout covers the whole transfer of a replica Fetch response.
    LimitWholeFetch,
    /// A coordinator does not read the last batch of its log.
    LoadOffsetsInPart,
    /// ACLs are left out of metadata snapshots.
    LoseAclsOfSnapshot,
    /// The active controller leaves a record out of its own image.
    LoseRecordOfImage,
    /// A node leaves out the last record of a metadata snapshot that it reads.
    LoseRecordOfSnapshot,
    /// Who asks to delete fewer records than before gets them back.
    LowerLogStart,
    /// A marker counts before it is replicated.
    MarkWithoutReplicas,
    /// Consumers read up to the end of the log.
    ReadUncommitted,
    /// The last stable offset is the high watermark.
    ReadUnstable,
    /// A transaction marker may not use the reserve of a full volume.
    RejectMarkersWhenFull,
    /// A node replays a metadata log whose start no snapshot covers.
    ReplayWithoutSnapshot,
    /// InitProducerId gives out the epoch that the last producer had.
    ReuseEpochs,
    /// The controller gives out the same block of producer ids again.
    ReuseProducerIds,
    /// A controller that is active again gives out the same topic ids again.
    ReuseTopicIds,
    /// A broker that starts acts on metadata of the past.
    ShowPastMetadata,
    /// A consumer goes on from an offset that a transaction is about to replace.
    ShowUnstableOffsets,
    /// A new leader takes the records for done that members of a share group had.
    SkipHeldRecords,
    /// Metadata is committed before it is synced.
    SkipMetadataSync,
    /// A broker that has completed a controlled shutdown gets no new replicas.
    SkipStoppedBrokers,
    /// A log is not synced where it should be.
    SkipSync,
    /// An append is acknowledged before the sync that the topic asks for.
    SkipSyncBeforeAck,
    /// Records are appended without a look whether their transaction is open.
    SkipVerification,
    /// A broker appends to partitions that it no longer leads.
    StaleLeaderAppends,
    /// Partitions of a consumer group are free before their member has given them up.
    TakeWithoutWaiting,
    /// A controller votes for whoever asks.
    VoteTwice,
}

impl Bug {
    /// Every bug.
    pub const ALL: &[Self] = &[
        Self::AbortOnEmptyList,
        Self::AcceptRepeatedMarkers,
        Self::AckWithoutReplicas,
        Self::AcknowledgeFailures,
        Self::AcknowledgeSharesEarly,
        Self::AcknowledgeVotersEarly,
        Self::AnswerOffsetZero,
        Self::ArchiveReleased,
        Self::AssignTaken,
        Self::CleanMarkersEarly,
        Self::CommitAbortedOffsets,
        Self::CommitWithoutReplicas,
        Self::CompleteMovesEarly,
        Self::CompleteWithoutMarkers,
        Self::CreditLateMarkers,
        Self::CutToHighWatermark,
        Self::ElectAnybody,
        Self::EndLaterTransaction,
        Self::EndLocksEarly,
        Self::ExpandBehind,
        Self::FetchMetadataTwice,
        Self::FollowWithoutProducers,
        Self::ForgetAbortedTransactions,
        Self::ForgetDecisions,
        Self::ForgetDeliveryCounts,
        Self::ForgetPendingShrink,
        Self::ForgetProducers,
        Self::ForgetShareUpdates,
        Self::HideDivergence,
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
        Self::KeepLocks,
        Self::KeepLostReplicaEligible,
        Self::KeepOpenTransactions,
        Self::KeepSilentMembers,
        Self::LimitWholeFetch,
        Self::LoadOffsetsInPart,
        Self::LoseAclsOfSnapshot,
        Self::LoseRecordOfImage,
        Self::LoseRecordOfSnapshot,
        Self::LowerLogStart,
        Self::MarkWithoutReplicas,
        Self::ReadUncommitted,
        Self::ReadUnstable,
        Self::RejectMarkersWhenFull,
        Self::ReplayWithoutSnapshot,
        Self::ReuseEpochs,
        Self::ReuseProducerIds,
        Self::ReuseTopicIds,
        Self::ShowPastMetadata,
        Self::ShowUnstableOffsets,
        Self::SkipHeldRecords,
        Self::SkipMetadataSync,
        Self::SkipStoppedBrokers,
        Self::SkipSync,
        Self::SkipSyncBeforeAck,
        Self::SkipVerification,
        Self::StaleLeaderAppends,
        Self::TakeWithoutWaiting,
        Self::VoteTwice,
    ];
}

#[cfg(feature = "seeded")]
thread_local! {
    /// Of one thread: a simulation has only one, and others may run beside it.
    static SEEDED: Cell<Option<Bug>> = const { Cell::new(None) };
}

/// Whether this thread has this bug.
#[cfg(feature = "seeded")]
#[must_use]
pub fn is_seeded(bug: Bug) -> bool {
    SEEDED.get() == Some(bug)
}

/// Whether this thread has this bug: it has none.
#[cfg(not(feature = "seeded"))]
#[must_use]
pub const fn is_seeded(_: Bug) -> bool {
    false
}

/// Gives this thread a bug in place of the one that it had.
#[cfg(feature = "seeded")]
pub fn seed(bug: Option<Bug>) {
    SEEDED.set(bug);
}
