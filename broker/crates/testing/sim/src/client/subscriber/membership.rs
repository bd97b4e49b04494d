//! Client-side state of a group member.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::Uuid;

use super::protocol::{Heartbeat, HeartbeatResult};

/// A member. Without an id, it has not joined yet.
#[derive(Debug, Default)]
pub struct Membership {
    pub(super) id: String,
    pub(super) epoch: i32,
    /// All member epochs so far, including the current one.
    pub(super) epochs: Vec<i32>,
    /// The last released partition, with its last offset and the member epoch at that time.
    pub(super) released: Option<(i32, i64, i32)>,
    /// Whether the next heartbeat must include all fields, because one may have been lost.
    pub(super) is_full: bool,
    reports_owned: bool,
    topic: Uuid,
    /// The next offset of each partition, if it is known.
    owned: BTreeMap<i32, Option<i64>>,
    /// Partitions pending revocation.
    revoked: BTreeSet<i32>,
}

impl Membership {
    /// The owned partitions.
    pub(super) fn partition_ids(&self) -> Vec<i32> {
        self.owned.keys().copied().collect()
    }

    /// Whether the member has joined and has no pending revocation.
    pub(super) fn is_stable(&self) -> bool {
        self.epoch > 0 && self.revoked.is_empty()
    }

    pub(super) fn next(&self, number: i32) -> Option<i64> {
        self.owned.get(&number).copied().flatten()
    }

    pub(super) fn set_position(&mut self, number: i32, next: i64) {
        self.owned.insert(number, Some(next));
    }

    /// Builds the next full or incremental heartbeat.
    pub(super) fn heartbeat(&self) -> Heartbeat {
        let is_full = self.is_full || self.epoch == 0;
        Heartbeat {
            member: self.id.clone(),
            epoch: self.epoch,
            is_full,
            topic_id: self.topic,
            owned: (is_full || self.reports_owned).then(|| self.partition_ids()),
        }
    }

    /// Applies a heartbeat response.
    pub(super) fn apply(&mut self, response: HeartbeatResult) {
        (self.is_full, self.reports_owned) = (false, false);
        if response.epoch != self.epoch {
            self.epoch = response.epoch;
            self.epochs.push(self.epoch);
        }
        self.topic = response.topic_id.unwrap_or(self.topic);
        let Some(assigned) = response.assigned else { return };
        let is_revoked = |number: &i32| !assigned.contains(number);
        self.revoked = self.owned.keys().copied().filter(is_revoked).collect();
        for number in assigned {
            self.owned.entry(number).or_default();
        }
    }

    /// Returns the released partitions.
    pub(super) fn release_revoked(&mut self) -> BTreeSet<i32> {
        let revoked = std::mem::take(&mut self.revoked);
        for number in &revoked {
            if let Some(next) = self.owned.remove(number).flatten() {
                self.released = Some((*number, next - 1, self.epoch));
            }
            self.reports_owned = true;
        }
        revoked
    }
}
