//! Committed offsets and their expiry.

use barnabas_wire::Uuid;

/// An offset that a group committed for a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommittedOffset {
    /// The next offset to be consumed.
    pub offset: i64,
    /// Leader epoch of the last consumed record, -1 when not known.
    pub leader_epoch: i32,
    /// The metadata string supplied by the client.
    pub metadata: String,
    /// The commit timestamp.
    pub committed_ms: i64,
    /// The explicit expiry time requested by the client (OffsetCommit v2-4).
    pub expires_ms: Option<i64>,
    /// The topic id at commit time, or zero if unknown.
    pub topic_id: Uuid,
}

/// The start of the retention period for a group's offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Expiry {
    /// The commit time of each offset.
    SinceCommit,
    /// The time at which the group became empty.
    Since(i64),
    /// The offsets do not expire.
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
