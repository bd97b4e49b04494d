//! The brokers' contributions to a running generation, and their assembly.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::Image;
use barnabas_metadata::image::{ConfigResource, TopicImage};
use barnabas_tiering::format::text;
use barnabas_tiering::{FormatError, PartitionId};
use barnabas_wire::Uuid;
use serde::{Deserialize, Serialize};

use crate::error::corrupt;
use crate::generation::{Generation, PartitionBackup, TopicBackup};

/// A step of a generation. Whatever a record refers to is copied in a later phase than the record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Phase {
    /// Committed offsets and share group state.
    Offsets,
    /// Ordinary topics.
    Data,
    /// The Schema Registry's topic.
    Schemas,
}

impl Phase {
    /// The phase that copies `topic`, or `None` if the topic is not backed up.
    pub fn of(topic: &str) -> Option<Self> {
        match topic {
            // A restore aborts all open transactions, which contradicts the coordinator's state.
            "__transaction_state" => None,
            "__consumer_offsets" | "__share_group_state" => Some(Self::Offsets),
            "_schemas" => Some(Self::Schemas),
            _ => Some(Self::Data),
        }
    }

    /// The following phase.
    pub fn next(self) -> Option<Self> {
        match self {
            Self::Offsets => Some(Self::Data),
            Self::Data => Some(Self::Schemas),
            Self::Schemas => None,
        }
    }
}

/// Orders the topics with the positions of source connectors before other ordinary topics.
///
/// Not a [`Phase`], because 0.5.0 rejects an unknown phase but ignores an unknown field.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Positions {
    /// A topic has positions if its name contains one of these texts.
    pub names: Vec<String>,
    /// The entries of `names` that match only a whole name. A broker that ignores this field copies
    /// more topics early, but none that the coordinator waits for late.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub exact: BTreeSet<String>,
    /// The topics that match a text, but hold data: Kafka Connect requires compaction of its
    /// offset topics. A broker that ignores this field copies them early, too.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub uncompacted: BTreeSet<String>,
    /// The number of the catalog's parts when all positions were copied.
    pub parts: Option<usize>,
}

impl Positions {
    /// The cluster-wide config with the exact names of offset topics.
    pub const CONFIG: &str = "barnabas.backup.connect.offset.topics";

    /// Selects the compacted topics whose names contain one of `texts`, and those in
    /// [`Self::CONFIG`].
    pub fn select(&mut self, texts: &[String], image: &Image, is_compacted: impl Fn(&str) -> bool) {
        let listed = image.configs.value(&ConfigResource::default_broker(), Self::CONFIG);
        self.exact = listed.unwrap_or_default().split(',').map(|it| it.trim().to_owned()).collect();
        self.exact.retain(|name| !name.is_empty() && !texts.contains(name));
        self.names = texts.iter().chain(&self.exact).cloned().collect();
        let topics = image.topics.iter().map(|it| &*it.name);
        let matching = topics.filter(|name| texts.iter().any(|text| name.contains(text)));
        self.uncompacted = matching.filter(|it| !is_compacted(it)).map(str::to_owned).collect();
        self.parts = None;
    }

    /// Ends the step when the catalog has this many `parts`. Removes the texts that also match a
    /// data topic, which a coordinator of 0.5.0 would otherwise leave out of the generation.
    pub fn finish(&mut self, parts: usize, image: &Image) {
        let topics = image.topics.iter().map(|it| &*it.name);
        let topics = topics.filter(|it| Phase::of(it) == Some(Phase::Data));
        let (positions, data): (Vec<_>, Vec<_>) = topics.partition(|it| self.includes(it));
        self.exact.extend(positions.into_iter().map(str::to_owned));
        self.names.retain(|text| data.iter().all(|it| !it.contains(text)));
        self.parts = Some(parts);
    }

    /// Whether `topic` has positions.
    pub fn includes(&self, topic: &str) -> bool {
        let is_part = |text: &String| topic.contains(text) && !self.exact.contains(text);
        let matches = || self.names.iter().any(is_part) && !self.uncompacted.contains(topic);
        Phase::of(topic) == Some(Phase::Data) && (self.exact.contains(topic) || matches())
    }

    /// Whether the positions are being copied.
    pub fn are_running(&self) -> bool {
        !self.names.is_empty() && self.parts.is_none()
    }

    /// Whether `topic` may be copied now.
    pub fn is_due(&self, phase: Phase, topic: &str) -> bool {
        Phase::of(topic) == Some(phase) && (!self.are_running() || self.includes(topic))
    }

    /// Whether the current step waits for `topic`. Unlike brokers, it ignores late positions.
    pub fn awaits(&self, phase: Phase, topic: &str) -> bool {
        self.is_due(phase, topic) && (self.are_running() || !self.includes(topic))
    }

    /// Removes from the catalog's part `number` the positions that may be ahead of their records.
    pub fn drop_late(&self, number: usize, part: &mut Part, image: &Image) {
        if self.parts.is_some_and(|parts| number >= parts) {
            let is_late = |id| image.topics.by_id(id).is_some_and(|it| self.includes(&it.name));
            part.entries.retain(|entry| !is_late(entry.topic_id));
        }
    }
}

/// Partitions that one broker has uploaded.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    /// The partitions, in any order.
    pub entries: Vec<PartEntry>,
    /// The number of partitions of the generation that the part is relative to, or 0.
    #[serde(default)]
    pub base: usize,
    /// The entries that equal those of that generation: the number of its partitions to skip
    /// before each.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unchanged: Vec<usize>,
    /// The partitions that the broker leads, but has repeatedly failed to read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unreadable: Vec<PartitionId>,
    /// The partitions without which the coordinator has ended a phase.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stale: Vec<PartitionId>,
    /// The log keys of the segments that have failed a read on the broker.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub corrupt: BTreeSet<String>,
}

/// One partition of a [`Part`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PartEntry {
    /// The partition's topic.
    #[serde(with = "text")]
    pub topic_id: Uuid,
    /// The partition's log.
    pub log: PartitionBackup,
}

impl Part {
    /// Removes what `previous` has.
    pub fn shrink(&mut self, previous: &Generation) {
        let (mut entries, mut skipped) = (self.take_entries(), 0);
        for (id, old) in previous.logs() {
            if entries.get(&id).is_some_and(|entry| entry.log == *old) {
                entries.remove(&id);
                self.unchanged.push(std::mem::take(&mut skipped));
            } else {
                skipped += 1;
                entries.entry(id).and_modify(|entry| entry.log.shrink(old));
            }
        }
        self.base = previous.logs().count();
        self.entries = entries.into_values().collect();
    }

    /// Reverses [`shrink`](Self::shrink). Fails if only the writer could read `previous`.
    pub fn expand(&mut self, previous: &Generation) -> Result<(), FormatError> {
        let mismatch = || corrupt("the part does not match the previous generation");
        match std::mem::take(&mut self.base) {
            0 => return Ok(()),
            base if base != previous.logs().count() => return Err(mismatch()),
            _ => {}
        }
        let mut entries = self.take_entries();
        for (id, old) in previous.logs() {
            entries.entry(id).and_modify(|entry| entry.log.expand(old.segments.clone()));
        }
        self.entries = entries.into_values().collect();
        let mut logs = previous.logs();
        for skipped in std::mem::take(&mut self.unchanged) {
            let (id, log) = logs.nth(skipped).ok_or_else(mismatch)?;
            self.entries.push(PartEntry { topic_id: id.topic_id, log: log.clone() });
        }
        if self.entries.iter().all(|it| it.log.is_contiguous()) { Ok(()) } else { Err(mismatch()) }
    }

    fn take_entries(&mut self) -> BTreeMap<PartitionId, PartEntry> {
        self.entries.drain(..).map(|entry| (entry.id(), entry)).collect()
    }
}

impl PartEntry {
    /// The partition.
    pub fn id(&self) -> PartitionId {
        PartitionId { topic_id: self.topic_id, partition: self.log.partition }
    }
}

/// The union of a generation's parts.
#[derive(Debug, Default)]
pub struct Coverage {
    logs: BTreeMap<PartitionId, PartitionBackup>,
    unreadable: BTreeSet<PartitionId>,
    stale: BTreeSet<PartitionId>,
}

impl Coverage {
    /// Adds a part. If several leaders report a partition, the latest one wins.
    pub fn add(&mut self, part: Part) {
        self.unreadable.extend(part.unreadable);
        self.stale.extend(part.stale);
        let rank = |log: &PartitionBackup| (log.leader_epoch, log.end_offset);
        for PartEntry { topic_id, log } in part.entries {
            let id = PartitionId { topic_id, partition: log.partition };
            if self.logs.get(&id).is_none_or(|known| rank(known) < rank(&log)) {
                self.logs.insert(id, log);
            }
        }
    }

    /// The partitions of `topic` without a report. The report of a leader that was already deposed
    /// in this image does not count, because it may lack acknowledged records.
    ///
    /// A restored topic needs no report until a partition can have accepted writes.
    pub fn missing(&self, topic: &TopicImage) -> Vec<i32> {
        if topic.partitions.values().all(|partition| partition.is_restoring()) {
            return Vec::new();
        }
        let missing = topic.partitions.iter().filter(|(index, partition)| {
            let log = self.log(topic, **index);
            log.is_none_or(|log| log.leader_epoch < partition.leader_epoch)
        });
        missing.map(|(index, _)| *index).collect()
    }

    /// Whether a partition has no leader, or one that cannot read it.
    pub fn is_unavailable(&self, id: PartitionId, image: &Image) -> bool {
        let state = image.topics.by_id(id.topic_id).and_then(|it| it.partition(id.partition));
        self.unreadable.contains(&id) || state.is_some_and(|it| !it.has_leader())
    }

    /// Gives the stale partitions their entries of `previous`, which has the recovery point
    /// `previous_ms`. Their reports are ignored: they are late, or from deposed leaders.
    pub fn carry_over(&mut self, previous: &Generation, previous_ms: i64, image: &Image) {
        let old: BTreeMap<_, _> =
            previous.logs().filter(|(id, _)| self.stale.contains(id)).collect();
        for id in &self.stale {
            let entry = old.get(id).copied();
            let mut log = entry.cloned().unwrap_or_default();
            log.partition = id.partition;
            log.stale_since_ms.get_or_insert(if entry.is_some() { previous_ms } else { 0 });
            // A restore must pass the epochs that clients have seen since.
            let state = image.topics.by_id(id.topic_id).and_then(|it| it.partition(id.partition));
            log.leader_epoch = log.leader_epoch.max(state.map_or(0, |it| it.leader_epoch));
            self.logs.insert(*id, log);
        }
    }

    /// Builds the generation from an image that is newer than all parts.
    ///
    /// A partition can only lack a report if it was created or restored during the generation. One
    /// that was added to a topic is empty in the backup. Otherwise, its topic is left out.
    pub fn assemble(mut self, image: &Image) -> Generation {
        let topics = image.topics.iter().filter_map(|topic| {
            self.log(topic, 0)?;
            let partitions = topic.partitions.iter().map(|(&partition, state)| {
                // Only a restore starts the leader epoch above the partition epoch.
                let started_empty = state.leader_epoch <= state.partition_epoch;
                let empty = || PartitionBackup { partition, ..PartitionBackup::default() };
                let id = PartitionId { topic_id: topic.id, partition };
                self.logs.remove(&id).or_else(|| started_empty.then(empty))
            });
            let configs = image.configs.get(&ConfigResource::topic(&*topic.name));
            Some(TopicBackup {
                name: topic.name.to_string(),
                id: topic.id,
                configs: configs.map_or_default(|configs| (**configs).clone()),
                replication_factor: topic.partition(0)?.original_replica_count(),
                partitions: partitions.collect::<Option<_>>()?,
            })
        });
        Generation { topics: topics.collect() }
    }

    fn log(&self, topic: &TopicImage, partition: i32) -> Option<&PartitionBackup> {
        self.logs.get(&PartitionId { topic_id: topic.id, partition })
    }
}
