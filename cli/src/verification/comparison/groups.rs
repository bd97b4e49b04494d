//! Computes what a consumer group would skip or repeat if it moved to the target.

use super::window::Origin;

/// A group's committed offsets in one partition.
#[derive(Clone, Debug)]
pub(crate) struct GroupPosition {
    pub name: String,
    pub source_offset: i64,
    pub target_offset: Option<i64>,
    /// The least offset that a link must have copied. An active group's source offset is later.
    pub goal: i64,
    /// Records that the group has read in the source, and would read in the target.
    pub repeated: u64,
    /// Matched records in total.
    matched: u64,
    /// Matched records that the group has read in the source.
    consumed: u64,
    /// The lowest rank that the group would read in the target. Duplicates can lower it.
    resumes_at: Option<u64>,
    /// Unread records that retention has deleted from the target.
    expired: u64,
}

impl GroupPosition {
    pub(crate) fn new(name: String, source_offset: i64, target_offset: Option<i64>) -> Self {
        Self {
            name,
            source_offset,
            target_offset,
            goal: source_offset,
            repeated: 0,
            matched: 0,
            consumed: 0,
            resumes_at: None,
            expired: 0,
        }
    }

    /// Whether a link has copied a recent offset.
    pub(crate) fn is_synced(&self) -> bool {
        self.target_offset.is_some_and(|it| (self.goal..=self.source_offset).contains(&it))
    }

    /// Records that the group has not read in the source, and would not read in the target.
    pub(crate) fn skipped(&self) -> u64 {
        self.resumes_at.unwrap_or(self.matched).saturating_sub(self.consumed) + self.expired
    }

    pub(super) fn on_match(&mut self, origin: Origin, target_offset: i64) {
        self.matched += 1;
        self.consumed += u64::from(origin.offset < self.source_offset);
        self.on_copy(origin, target_offset);
    }

    pub(super) fn on_copy(&mut self, origin: Origin, target_offset: i64) {
        if self.would_read(target_offset) {
            self.repeated += u64::from(origin.offset < self.source_offset);
            self.resumes_at = Some(self.resumes_at.map_or(origin.rank, |it| it.min(origin.rank)));
        }
    }

    /// `next` is the offset of the source record that follows the target's record.
    pub(super) fn on_target_only(&mut self, next: Option<i64>, target_offset: i64) {
        let was_read = next.is_none_or(|next| next <= self.source_offset);
        self.repeated += u64::from(was_read && self.would_read(target_offset));
    }

    pub(super) fn on_pending(&mut self, source_offset: i64) {
        self.repeated += u64::from(source_offset < self.source_offset);
    }

    pub(super) fn on_expired(&mut self, source_offset: i64) {
        self.expired += u64::from(source_offset >= self.source_offset);
    }

    fn would_read(&self, offset: i64) -> bool {
        self.target_offset.is_some_and(|committed| offset >= committed)
    }
}
