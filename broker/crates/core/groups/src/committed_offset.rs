//! An offset that a group committed, and how long it counts.

use barnabas_wire::Uuid;

/// An offset that a group committed for a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommittedOffset {
    /// The next offset to be consumed.
    pub offset: i64,
    /// Leader epoch of the last consumed record, -1 when not known.
    pub leader_epoch: i32,
    /// The client's note.
    pub metadata: String,
    /// When it was committed.
    pub committed_ms: i64,
    /// When it expires whatever the group does, if the client said so (OffsetCommit v2-4).
    pub expires_ms: Option<i64>,
    /// The topic that had the name at the time; zero when not known.
    pub topic_id: Uuid,
}

/// From when on the retention of a group's offsets counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Expiry {
    /// From the commit of each offset.
    SinceCommit,
    /// From the time at which the group became empty.
    Since(i64),
    /// Not at all.
    Never,
}

impl Expiry {
    pub(crate) fn has_expired(
        self,
        committed: &CommittedOffset,
        retention_ms: i64,
        now_ms: i64,
    ) -> bool {
        let since = match self {
            Self::Never => return false,
            Self::Since(since) => since,
            Self::SinceCommit => committed.committed_ms,
        };
        match committed.expires_ms {
            Some(expires_ms) => now_ms >= expires_ms,
            None => now_ms.saturating_sub(since) >= retention_ms,
        }
    }
}
