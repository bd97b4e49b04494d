//! Violations of safety and liveness properties.

use serde::Serialize;

/// The violated property.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ViolationKind {
    /// An acknowledged value is missing.
    AckedLost,
    /// The leader of a durable topic committed records before its ISR had synced them.
    CommittedUnsynced,
    /// A value of an idempotent producer is at two offsets.
    Duplicate,
    /// A record of a transaction that was not committed was read as committed.
    AbortedRead,
    /// Only part of a transaction is readable.
    TornTransaction,
    /// The marker of a transaction was confirmed before the replicas had it.
    MarkedEarly,
    /// An offset had two values.
    InconsistentOffset,
    /// Deleted records are still present.
    NotDeleted,
    /// Records came out of order, or twice.
    NonMonotonicRead,
    /// A consumer skipped records.
    SkippedRead,
    /// A record was read and is gone.
    Vanished,
    /// Values of an idempotent producer are out of order.
    Reordered,
    /// A value was acknowledged at another offset than it has.
    WrongOffset,
    /// A value from a batch that definitely failed was read.
    FailedRead,
    /// A consumer got a corrupt batch, or a replica was not repaired.
    Damaged,
    /// A value that was never sent was read.
    Foreign,
    /// A broker lost a producer's sequence number.
    SequenceLost,
    /// A producer id was allocated twice.
    ProducerId,
    /// A committed offset is gone or older than it was.
    CommitLost,
    /// OffsetFetch returned an offset that was never committed.
    CommitForeign,
    /// Two members of a group were given a partition in one generation, or at the same time.
    TwoOwners,
    /// A request with a stale member epoch was accepted.
    NotFenced,
    /// A member of a share group lost a record before its lock ended.
    TakenAway,
    /// Two members of a share group had a record at the same time.
    TwoHolders,
    /// A share group redelivered a completed record.
    Redelivered,
    /// A delivery count failed to increase or exceeded the limit.
    DeliveriesForgotten,
    /// A share group never delivered a record, or never redelivered a released one.
    Undelivered,
    /// A dead letter belongs to an accepted record, or differs from its source record.
    WrongDeadLetter,
    /// A revoked permission or password still works.
    AccessKept,
    /// A valid permission or password is rejected.
    AccessLost,
    /// A broker lacks an acknowledged schema, or has it under another id.
    SchemaLost,
    /// Two schemas were acknowledged with the same id.
    SchemaIdReused,
    /// Two brokers led in one epoch.
    TwoLeaders,
    /// The high watermark or log start offset decreased within an epoch.
    WentBack,
    /// Two nodes have different metadata at the same offset.
    MetadataDiverged,
    /// Metadata that was committed or acknowledged is gone.
    MetadataLost,
    /// An unfenced broker does not follow the metadata log.
    MetadataFrozen,
    /// A new partition misses a rack, or was rejected although enough brokers were available.
    Misplaced,
    /// A member is still in its group although it left.
    LeaveDropped,
    /// A partition, reassignment or transaction makes no progress after the faults have ended.
    Stalled,
    /// A fetch session skips a partition that has changed, or its fetch sleeps despite records.
    LostWakeUp,
    /// A broker is fenced for a short disk stall, or is not fenced although its disk hangs.
    WrongFencing,
    /// A topic has the id of one that was deleted.
    TopicIdReused,
    /// A broker marked the log of an assigned replica as stray.
    SetAside,
    /// A replica lost synced records in a crash, although no fault damaged its files.
    LostTail,
    /// A voter of the metadata quorum gave its vote to two candidates of one epoch.
    VotedTwice,
    /// Two nodes led the metadata quorum in one epoch.
    TwoControllers,
    /// An acknowledged change of the voters is gone.
    VoterLost,
    /// A change of the voters was acknowledged before it was committed.
    VotersChangedEarly,
    /// An ISR change with a stale partition epoch was applied.
    StaleChange,
    /// A reassignment ended before its replicas were in sync.
    MovedEarly,
    /// An ineligible broker is the leader or in the ISR.
    Ineligible,
    /// An ISR member lacks committed records.
    InSyncBehind,
    /// Replicas differ below the high watermark.
    ReplicasDiffer,
    /// A replica has deleted records that are not in the bucket.
    NotUploaded,
    /// A segment was uploaded although tiering is disabled.
    UnwantedUpload,
    /// An object that a manifest or a backup references does not exist.
    DanglingReference,
    /// An immutable object has changed, or a stale write has replaced a mutable one.
    Overwritten,
    /// An unreferenced object stays in the bucket.
    Orphan,
    /// A lookup by timestamp returned the wrong offset.
    WrongLookup,
    /// A backup lacks records that were acknowledged before it started.
    BackupIncomplete,
    /// A restored cluster or topic differs from its backup.
    WrongRestore,
    /// A tenant's limit was lost, exceeded or applied too early.
    TenantLimit,
    /// A link's copy differs from its source, or lacks records.
    WrongCopy,
    /// A linked topic accepted a local write before the cut-over.
    WrittenEarly,
    /// A link synced a wrong group offset, or one with a leader epoch.
    WrongSyncedOffset,
    /// A link was promoted despite a blocker, or stored a fault that its source does not have.
    WrongLinkState,
    /// The same seed had two traces.
    Indeterminate,
    /// A process exited although no injected fault explains that.
    UnexpectedExit,
    /// Code panicked.
    Panic,
    /// Tasks of a dead node still run.
    Survivor,
    /// An operation still fails after recovery.
    Unavailable,
}

/// A detected violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Violation {
    /// The violated property.
    pub kind: ViolationKind,
    /// Details.
    pub text: String,
}
