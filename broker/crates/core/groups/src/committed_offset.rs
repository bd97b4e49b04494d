//! Committed offsets and their expiry.

use barnabas_wire::Uuid;

use crate::cluster::Cluster;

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
    /// Whether a client or a cluster link stored the offset.
    pub origin: OffsetOrigin,
}

impl CommittedOffset {
    /// The cluster link that keeps the offset's topic read-only.
    pub(crate) fn link<'a>(&self, topic: &str, cluster: &'a dyn Cluster) -> Option<&'a str> {
        let has_id = self.topic_id != Uuid::ZERO;
        cluster.link_of(if has_id { self.topic_id } else { cluster.topic_by_name(topic)?.id })
    }
}

/// The writer of an offset. The discriminants are persisted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetOrigin {
    /// A client of this cluster.
    Local = 0,
    /// A cluster link. The retention period has not started.
    Synced = 1,
    /// A cluster link whose topic has become writable, or whose source no longer has the group.
    /// Retention starts no earlier than the commit timestamp.
    Released = 2,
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
    /// The retention period, explicit or not, starts no earlier than `earliest_start_ms`.
    pub(crate) fn has_expired(
        self,
        committed: &CommittedOffset,
        retention_ms: i64,
        earliest_start_ms: i64,
        now_ms: i64,
    ) -> bool {
        let since = match self {
            Self::Never => return false,
            Self::Since(since) if committed.origin == OffsetOrigin::Local => since,
            Self::Since(since) => since.max(committed.committed_ms),
            Self::SinceCommit => committed.committed_ms,
        };
        let (since, retention_ms) = match committed.expires_ms {
            Some(expires_ms) => {
                (committed.committed_ms, expires_ms.saturating_sub(committed.committed_ms))
            }
            None => (since, retention_ms),
        };
        now_ms.saturating_sub(since.max(earliest_start_ms)) >= retention_ms
    }
}
