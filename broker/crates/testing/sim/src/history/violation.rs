//! What can be wrong.

use serde::Serialize;

/// A kind of contradiction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// An acknowledged value is nowhere.
    AckedLost,
    /// A leader that has to sync every append committed records before it had synced them.
    CommittedUnsynced,
    /// A value of an idempotent producer is at two offsets.
    Duplicate,
    /// A record of a transaction that was not committed was read as committed.
    AbortedRead,
    /// Of a transaction, only a part can be read.
    TornTransaction,
    /// The marker of a transaction was confirmed before the replicas had it.
    MarkedEarly,
    /// An offset had two values.
    InconsistentOffset,
    /// Records are there that were deleted.
    NotDeleted,
    /// Records came out of order, or twice.
    NonMonotonicRead,
    /// Records were left out.
    SkippedRead,
    /// A record was read and is gone.
    Vanished,
    /// Values of an idempotent producer are out of order.
    Reordered,
    /// A value was acknowledged at another offset than it has.
    WrongOffset,
    /// A value of a batch that surely failed was read.
    FailedRead,
    /// A batch is damaged that did not rot where it is, or nobody has an intact copy of it.
    Damaged,
    /// Something that nobody sent was read.
    Foreign,
    /// A broker forgot a producer's sequence.
    SequenceLost,
    /// A producer id was given out twice.
    ProducerId,
    /// A committed offset is gone or older than it was.
    CommitLost,
    /// A committed offset was never committed.
    CommitForeign,
    /// Two members of a group were given a partition in one generation, or at the same time.
    TwoOwners,
    /// A member was served in an epoch that is over.
    NotFenced,
    /// A member of a share group lost a record before its lock ended.
    TakenAway,
    /// Two members of a share group had a record at the same time.
    TwoHolders,
    /// A record was delivered again although a share group was done with it.
    Redelivered,
    /// A record was delivered more often than a share group knows, or than it may be.
    DeliveriesForgotten,
    /// A record never came to a share group, or never again after it was given back.
    Undelivered,
    /// A user may do what it may do no more, or gets in with a password that is none any more.
    AccessKept,
    /// A user is refused what it may do, or a password that is valid.
    AccessLost,
    /// Two brokers led in one epoch.
    TwoLeaders,
    /// The high watermark or the log's start went back within an epoch.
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
    /// A topic has the id of one that was deleted.
    TopicIdReused,
    /// A broker set aside the log of a partition that it still has to replicate.
    SetAside,
    /// A voter of the metadata quorum gave its vote to two candidates of one epoch.
    VotedTwice,
    /// Two nodes led the metadata quorum in one epoch.
    TwoControllers,
    /// An acknowledged change of the voters is gone.
    VoterLost,
    /// A change of the voters was acknowledged before it was committed.
    VotersChangedEarly,
    /// A change of an ISR was made though it was based on an older one.
    StaleChange,
    /// A reassignment ended before its replicas were in sync.
    MovedEarly,
    /// A broker is in an ISR, or leads, that must not.
    Ineligible,
    /// A member of an ISR lacks what is committed.
    InSyncBehind,
    /// Replicas differ below the high watermark.
    ReplicasDiffer,
    /// The same seed had two traces.
    Indeterminate,
    /// A process exited although no injected fault explains that.
    UnexpectedExit,
    /// Code panicked.
    Panic,
    /// Tasks of a dead node still run.
    Survivor,
    /// What ought to work again does not.
    Unavailable,
}

/// Something that must not happen and did.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Violation {
    /// What kind.
    pub kind: Kind,
    /// What exactly.
    pub text: String,
}
