//! The findings of reading samples of the backups.

use std::collections::BTreeSet;

use barnabas_tiering::RemoteSegment;
use serde::{Deserialize, Serialize};

use crate::generation::Generation;

const DAMAGED_MAX: usize = 100;

/// What the coordinator knows about the integrity of the newest generation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ReadBack {
    /// The last sample after which no damage was known.
    pub last_verified: Option<LastVerified>,
    /// The log keys of up to 100 damaged segments or packs, which leaders replace if they can.
    pub damaged: BTreeSet<String>,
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
    /// A sample ends after this many segments.
    pub const SAMPLE_SEGMENTS: usize = 16;
    /// A sample also ends with the segment that reaches this size.
    pub const SAMPLE_BYTES: u64 = 64 << 20;

    /// Forgets the damage that `newest` no longer references, and returns the next segments in
    /// turn, with their partitions' leader epochs. Adds one damaged segment, chosen by `random`,
    /// in case a user has put it back.
    pub fn sample(&mut self, newest: &Generation, random: usize) -> Vec<(RemoteSegment, i32)> {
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
            self.damaged.remove(&key);
        }
        if is_intact || self.damaged.contains(&key) {
            return false;
        }
        // Damage that cannot be repaired must not block other repairs.
        if self.damaged.len() >= DAMAGED_MAX {
            self.damaged.pop_first();
        }
        self.damaged.insert(key)
    }
}
