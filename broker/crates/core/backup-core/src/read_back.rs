//! The known damage in the bucket, and the position of the read-back.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_tiering::{ObjectId, ObjectKind, RemoteSegment};
use serde::{Deserialize, Serialize};

use crate::generation::Generation;

/// What the coordinator knows about the integrity of the bucket. The read-back, the sweeper, the
/// rewriting of packs and all other reads all record their findings here.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ReadBack {
    /// The last sample after which no damage of the newest generation was known.
    pub last_verified: Option<LastVerified>,
    /// The log keys of the newest generation's damaged segments or packs, which leaders replace if
    /// they can.
    pub damaged: BTreeSet<String>,
    /// The referenced objects that the sweeper's last scan found missing or unreadable. A segment
    /// has its log key.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub lost: BTreeSet<String>,
    /// The damaged generations, each with the key of one damaged object.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub generations: BTreeMap<u64, String>,
    /// The position of the next sample among the generation's segments.
    pub cursor: usize,
}

/// A successful read-back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LastVerified {
    /// The generation that was sampled.
    pub generation: u64,
    /// The wall time at which the sample ended.
    pub verified_ms: i64,
}

impl ReadBack {
    /// The limit of `damaged` and of `lost`.
    pub const KEYS_MAX: usize = 100;
    /// A sample ends after this many segments.
    pub const SAMPLE_SEGMENTS: usize = 16;
    /// A sample also ends with the segment that reaches this size.
    pub const SAMPLE_BYTES: u64 = 64 << 20;

    /// Forgets the damage that `newest` no longer references, and returns the next segments in
    /// turn, with their partitions' leader epochs. Adds one damaged segment, chosen by `random`,
    /// in case a user has put it back.
    pub fn sample(&mut self, newest: &Generation, random: usize) -> Vec<(RemoteSegment, i32)> {
        self.add_lost_of(newest);
        let mut all: Vec<(&RemoteSegment, i32)> = Vec::new();
        for (_, log) in newest.logs() {
            all.extend(log.segments.iter().map(|segment| (segment, log.leader_epoch)));
        }
        let mut damaged = if self.damaged.is_empty() { Vec::new() } else { all.clone() };
        damaged.retain(|(segment, _)| self.damaged.contains(&segment.log_key()));
        self.damaged = damaged.iter().map(|(segment, _)| segment.log_key()).collect();
        let (mut sample, mut bytes) = (Vec::new(), 0_u64);
        while sample.len() < all.len().min(Self::SAMPLE_SEGMENTS) && bytes < Self::SAMPLE_BYTES {
            let at = self.cursor % all.len();
            bytes = bytes.saturating_add(all[at].0.stored_bytes());
            sample.push(all[at]);
            self.cursor = at + 1;
        }
        sample.extend(random.checked_rem(damaged.len()).map(|at| damaged[at]));
        sample.into_iter().map(|(segment, epoch)| (segment.clone(), epoch)).collect()
    }

    /// Records the check of a segment, and returns whether it found new damage. An intact segment
    /// proves nothing about the rest of its pack.
    pub fn record(&mut self, segment: &RemoteSegment, is_intact: bool) -> bool {
        let key = segment.log_key();
        if is_intact && segment.pack.is_none() {
            self.clear(&key);
        }
        !is_intact && insert(&mut self.damaged, key)
    }

    /// Records a segment that has failed another read. A later sample reads it again.
    pub fn record_corrupt(&mut self, log_key: &str) {
        insert(&mut self.damaged, log_key.to_owned());
    }

    /// Records the objects that a user's check of `generation` has found damaged. Later samples
    /// read them again.
    pub fn record_reported(&mut self, generation: u64, keys: &[&str]) {
        for key in keys.iter().take(Self::KEYS_MAX) {
            insert(&mut self.damaged, log_key(key));
        }
        if let Some(key) = keys.first() {
            self.record_generation(generation, Some(log_key(key)));
        }
    }

    /// Records that all of the newest generation's data in an object is intact.
    pub fn clear(&mut self, key: &str) {
        self.damaged.remove(key);
        self.lost.remove(key);
    }

    /// Records an object that the sweeper has found missing or unreadable.
    pub fn record_lost(&mut self, key: &str) {
        insert(&mut self.lost, log_key(key));
    }

    /// Ends the sample of `newest`, which counts as `verified` only if none of its objects is known
    /// to be damaged. Otherwise, returns the key of one.
    pub fn conclude(&mut self, newest: &Generation, verified: LastVerified) -> Option<String> {
        self.add_lost_of(newest);
        let key = self.damaged.first().cloned();
        self.record_generation(verified.generation, key.clone());
        if key.is_none() {
            self.last_verified = Some(verified);
        }
        key
    }

    /// Records the check of a generation, with the key of a damaged object if it has one.
    pub fn record_generation(&mut self, generation: u64, damage: Option<String>) {
        self.generations.remove(&generation);
        self.generations.extend(damage.map(|key| (generation, key)));
    }

    /// The keys of all objects that are known to be damaged.
    pub fn keys(&self) -> BTreeSet<String> {
        self.damaged.iter().chain(&self.lost).chain(self.generations.values()).cloned().collect()
    }

    fn add_lost_of(&mut self, newest: &Generation) {
        if self.lost.is_empty() {
            return;
        }
        for key in newest.segments().map(RemoteSegment::log_key) {
            if self.lost.contains(&key) {
                insert(&mut self.damaged, key);
            }
        }
    }
}

/// Maps the key of a segment's index to that of its log, and keeps other keys.
fn log_key(key: &str) -> String {
    let index = ObjectId::from_key(key).filter(|(_, kind)| *kind == ObjectKind::Index);
    index.map_or_else(|| key.to_owned(), |(id, _)| id.key(ObjectKind::Log))
}

/// Returns whether `key` is new.
fn insert(keys: &mut BTreeSet<String>, key: String) -> bool {
    // Damage that cannot be repaired must not block other repairs.
    if keys.len() >= ReadBack::KEYS_MAX && !keys.contains(&key) {
        keys.pop_first();
    }
    keys.insert(key)
}
