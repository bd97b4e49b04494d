//! What a member of a group knows of itself.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::Uuid;

use super::protocol::{Answer, Heartbeat};

/// A member. Without an id, it has not joined yet.
#[derive(Debug, Default)]
pub struct Membership {
    pub(super) id: String,
    pub(super) epoch: i32,
    /// The epochs that it has had, the present one included.
    pub(super) epochs: Vec<i32>,
    /// A partition that it has given up, with its last offset there and the epoch of that time.
    pub(super) given_up: Option<(i32, i64, i32)>,
    /// Whether the coordinator may have missed something.
    pub(super) says_all: bool,
    says_owned: bool,
    topic: Uuid,
    /// The next offset of each partition, if it is known.
    owned: BTreeMap<i32, Option<i64>>,
    /// Those that the coordinator wants back.
    revoked: BTreeSet<i32>,
}

impl Membership {
    /// The partitions that it has.
    pub(super) fn numbers(&self) -> Vec<i32> {
        self.owned.keys().copied().collect()
    }

    /// Whether it has joined, and has nothing to give up.
    pub(super) fn is_stable(&self) -> bool {
        self.epoch > 0 && self.revoked.is_empty()
    }

    pub(super) fn next(&self, number: i32) -> Option<i64> {
        self.owned.get(&number).copied().flatten()
    }

    pub(super) fn go_on(&mut self, number: i32, next: i64) {
        self.owned.insert(number, Some(next));
    }

    /// The next heartbeat, which says what has changed, or everything.
    pub(super) fn heartbeat(&self) -> Heartbeat {
        let says_all = self.says_all || self.epoch == 0;
        Heartbeat {
            member: self.id.clone(),
            epoch: self.epoch,
            says_all,
            topic_id: self.topic,
            owned: (says_all || self.says_owned).then(|| self.numbers()),
        }
    }

    /// Takes over what the coordinator has answered.
    pub(super) fn take(&mut self, answer: Answer) {
        (self.says_all, self.says_owned) = (false, false);
        if answer.epoch != self.epoch {
            self.epoch = answer.epoch;
            self.epochs.push(self.epoch);
        }
        self.topic = answer.topic_id.unwrap_or(self.topic);
        let Some(assigned) = answer.assigned else { return };
        let is_revoked = |number: &i32| !assigned.contains(number);
        self.revoked = self.owned.keys().copied().filter(is_revoked).collect();
        for number in assigned {
            self.owned.entry(number).or_default();
        }
    }

    /// Returns what it has no more.
    pub(super) fn give_up_revoked(&mut self) -> BTreeSet<i32> {
        let revoked = std::mem::take(&mut self.revoked);
        for number in &revoked {
            if let Some(next) = self.owned.remove(number).flatten() {
                self.given_up = Some((*number, next - 1, self.epoch));
            }
            self.says_owned = true;
        }
        revoked
    }
}
