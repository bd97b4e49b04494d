//! The history of voter sets in the log.

use std::collections::BTreeMap;

use crate::{ControlRecord, VoterSet};

/// The voter sets and kraft.versions in the log, by offset.
///
/// The latest entry applies even if it is uncommitted. Truncation restores the previous one.
#[derive(Clone, Debug)]
pub struct VoterHistory {
    /// The static or bootstrap voters, which apply until the log has a voter set.
    initial: VoterSet,
    initial_version: i16,
    sets: BTreeMap<i64, VoterSet>,
    versions: BTreeMap<i64, i16>,
}

impl VoterHistory {
    /// A history that begins with voters from the configuration (kraft.version 0) or from the
    /// bootstrap snapshot (1).
    #[must_use]
    pub fn new(initial: VoterSet, kraft_version: i16) -> Self {
        Self {
            initial,
            initial_version: kraft_version,
            sets: BTreeMap::new(),
            versions: BTreeMap::new(),
        }
    }

    /// Applies a voters or kraft.version record. Other records are ignored.
    pub fn apply(&mut self, offset: i64, record: &ControlRecord) {
        match record {
            ControlRecord::Voters(voters) => {
                self.sets.insert(offset, voters.clone());
            }
            ControlRecord::KraftVersion(version) => {
                self.versions.insert(offset, *version);
            }
            _ => {}
        }
    }

    /// Removes all entries at or above `end_offset`.
    pub fn truncate(&mut self, end_offset: i64) {
        self.sets.split_off(&end_offset);
        self.versions.split_off(&end_offset);
    }

    /// The voters in effect.
    #[must_use]
    pub fn voters(&self) -> &VoterSet {
        self.sets.last_key_value().map_or(&self.initial, |(_, voters)| voters)
    }

    /// The offset of the voters in effect; absent when they are not in the log.
    #[must_use]
    pub fn voters_offset(&self) -> Option<i64> {
        self.sets.last_key_value().map(|(offset, _)| *offset)
    }

    /// The voters in effect at the end of a snapshot.
    #[must_use]
    pub fn voters_at(&self, end_offset: i64) -> &VoterSet {
        self.sets.range(..end_offset).next_back().map_or(&self.initial, |(_, voters)| voters)
    }

    /// The kraft.version in effect at the end of a snapshot.
    #[must_use]
    pub fn kraft_version_at(&self, end_offset: i64) -> i16 {
        let entry = self.versions.range(..end_offset).next_back();
        entry.map_or(self.initial_version, |(_, version)| *version)
    }

    /// The finalized kraft.version.
    #[must_use]
    pub fn kraft_version(&self) -> i16 {
        self.versions.last_key_value().map_or(self.initial_version, |(_, version)| *version)
    }
}
