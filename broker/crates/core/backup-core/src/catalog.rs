//! The only mutable object of a cluster's backups.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use barnabas_tiering::FormatError;
use barnabas_tiering::format::{self, text};
use barnabas_tiering::layout::generation_prefix;
use barnabas_wire::Uuid;
use serde::{Deserialize, Serialize};

use crate::generation::{Generation, TopicBackup};
use crate::object::{ObjectRef, V2};
use crate::omission::NEWER_PARTIAL;
use crate::part::{Phase, Positions};
use crate::read_back::ReadBack;
use crate::retention::Retention;

/// Above this number, the topics that were deleted first expire early. Unconfirmed and pinned ones
/// do not count. Rewound topics have the same limit of their own.
const DELETED_TOPICS_MAX: usize = 10_000;
/// A topic that is rewound repeatedly keeps this many of its first backups, and the last one.
const FIRST_REWINDS: usize = 2;
/// The number of topics that a warning names.
pub(crate) const NAMED_TOPICS_MAX: usize = 10;
const DAY_MS: i64 = 86_400_000;
/// The Unix epoch is this many days after a Monday.
const EPOCH_WEEKDAY: i64 = 3;

/// The content of `catalog.json`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Catalog {
    /// Whether generations are written in version 2. Only an earlier release leaves it unset.
    #[serde(default)]
    pub uses_v2: bool,
    /// The number of writes so far.
    pub revision: u64,
    /// The last generation that was started. Numbers start at 1 and are never reused.
    pub last_started: u64,
    /// The generation in progress.
    pub running: Option<Running>,
    /// The keys of the parts that completed the running generation's earlier phases. A part that
    /// arrives after its phase is ignored, because it may be newer than the next phase.
    pub parts: Vec<String>,
    /// The topics that the running generation copies at the start of [`Phase::Data`].
    #[serde(default)]
    pub positions: Positions,
    /// Generations from this one on check the objects that they reuse, until one is complete.
    #[serde(default)]
    pub repair_from: u64,
    /// The known damage when the last generation started or ended.
    #[serde(default)]
    pub read_back: ReadBack,
    /// The retention in each broker's static configs.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub retentions: BTreeMap<i32, Retention>,
    /// The complete and partial generations, oldest first.
    pub generations: Vec<GenerationSummary>,
    /// The deleted and rewound topics that can be restored, oldest first.
    pub deleted_topics: Vec<DeletedTopic>,
}

/// A generation in progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Running {
    /// The generation's number.
    pub generation: u64,
    /// The wall time of the start.
    pub started_ms: i64,
    /// The topics that brokers are to upload now.
    pub phase: Phase,
}

impl Running {
    /// The directory of the current phase's parts. The start time keeps them apart from the parts
    /// of a catalog that a user has deleted.
    pub fn parts_prefix(&self, cluster_id: &str) -> String {
        let generation = generation_prefix(cluster_id, self.generation);
        format!("{generation}parts-{}-{}/", self.started_ms, self.phase as u8)
    }
}

/// A complete or partial generation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct GenerationSummary {
    /// The generation's number.
    pub generation: u64,
    /// The recovery point: the generation has everything that was committed at this wall time.
    pub started_ms: i64,
    /// The wall time of the completion.
    pub completed_ms: i64,
    /// The number of topics.
    pub topic_count: usize,
    /// The number of partitions.
    pub partition_count: usize,
    /// The size of all record batches, including those shared with other generations.
    pub log_bytes: u64,
    /// The cluster's defaults for the topic configs that decide which records are deleted.
    #[serde(default)]
    pub topic_defaults: BTreeMap<String, String>,
    /// The top [`Layer`](crate::Layer) of the topics.
    pub topics: ObjectRef,
    /// The size of the layers below it.
    #[serde(default)]
    pub base_bytes: u64,
    /// The metadata records, without credentials.
    pub metadata: ObjectRef,
    /// The encrypted objects, if the cluster had a backup key.
    pub secrets: Option<Secrets>,
    /// Set in version 2, whose metadata omits the value because each generation changes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_producer_id: Option<i64>,
    /// The number of partitions that do not reach the recovery point.
    #[serde(default)]
    pub stale_count: usize,
    /// The names of up to 10 of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stale_partitions: Vec<String>,
    /// Whether all brokers would retain the group offsets of a deleted topic. 0.5.0 does not, and
    /// drops the field.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub retains_offsets: bool,
}

/// The encrypted objects of a generation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Secrets {
    /// The fingerprint of the key.
    pub key_id: String,
    /// SCRAM credentials, delegation tokens and sensitive configs.
    pub credentials: ObjectRef,
    /// The files of the secrets directory, if it had any.
    pub files: Option<ObjectRef>,
}

/// The last backup of a topic before it was deleted or rewound. It outlives the generation that it
/// is from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DeletedTopic {
    /// The topic name.
    pub name: String,
    /// The topic id.
    #[serde(with = "text")]
    pub id: Uuid,
    /// The last generation that had the topic.
    pub generation: u64,
    /// The recovery point of that generation.
    pub backup_ms: i64,
    /// The wall time at which a backup noticed the deletion.
    pub deleted_ms: i64,
    /// The size of the record batches.
    pub log_bytes: u64,
    /// A [`Layer`](crate::Layer) with the topics whose deletion was noticed together.
    pub topics: ObjectRef,
    /// Whether no deletion marker was seen yet. The topic may have been lost with the metadata, so
    /// its backup does not expire.
    #[serde(default)]
    pub is_unconfirmed: bool,
    /// Whether only a marker proves the deletion: the entry of a lost topic also expires if it is
    /// empty, or if the topic has returned. Unset in the entries of 0.3.0, which wrote no markers.
    #[serde(default)]
    pub needs_marker: bool,
    /// Whether the topic was not deleted, but one of its logs went backwards.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_rewound: bool,
    /// See [`GenerationSummary::retains_offsets`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub retains_offsets: bool,
}

impl DeletedTopic {
    /// Describes a `topic` of the generation `last` that is retained in the object `topics`.
    pub fn new(
        topic: &TopicBackup,
        last: &GenerationSummary,
        topics: ObjectRef,
        now_ms: i64,
    ) -> Self {
        Self {
            name: topic.name.clone(),
            id: topic.id,
            generation: last.generation,
            backup_ms: last.started_ms,
            deleted_ms: now_ms,
            log_bytes: topic.log_bytes(),
            topics,
            is_unconfirmed: false,
            needs_marker: true,
            is_rewound: false,
            retains_offsets: last.retains_offsets,
        }
    }

    fn describe(&self) -> String {
        let Self { name, id, generation, .. } = self;
        format!("the backup of topic {name} ({id}) from generation {generation}")
    }
}

impl Catalog {
    /// Decodes a catalog of either version.
    pub fn decode(bytes: &[u8]) -> Result<Self, FormatError> {
        format::decode_up_to(V2, bytes)
    }

    /// Encodes the catalog in its version.
    pub fn encode(&self) -> Vec<u8> {
        format::encode_as(if self.uses_v2 { V2 } else { format::VERSION }, self)
    }

    /// Abandons a running generation of version 1, which parts of version 2 cannot complete.
    /// Returns whether there was one.
    pub fn abandon_v1(&mut self) -> bool {
        let is_old = self.running.is_some() && !self.uses_v2;
        if is_old {
            self.uses_v2 = true;
            self.stop();
        }
        is_old
    }

    /// The latest complete generation.
    pub fn latest(&self) -> Option<&GenerationSummary> {
        self.generations.iter().rfind(|it| !it.is_partial())
    }

    /// The generation that the next one builds on. It may be partial.
    pub fn newest(&self) -> Option<&GenerationSummary> {
        self.generations.last()
    }

    /// A generation by number, or the latest complete one.
    pub fn find(&self, generation: Option<u64>) -> Option<&GenerationSummary> {
        let Some(wanted) = generation else { return self.latest() };
        self.generations.iter().rfind(|it| it.generation == wanted)
    }

    /// The warning for a restore of the latest complete generation, if a partial one is newer.
    pub fn newer_partial_warning(&self, generation: u64) -> Option<String> {
        let newest = self.newest().filter(|it| it.is_partial())?;
        (self.latest()?.generation == generation).then(|| {
            format!(
                "generation {} is {NEWER_PARTIAL}; to restore it, set \
                 barnabas.restore.generation in a cluster with empty volumes",
                newest.generation
            )
        })
    }

    /// The warning for a cluster restore from `generation`, if earlier generations had topics that
    /// it lacks. Names the most recently deleted ones and then the largest, so that neither small
    /// temporary topics nor old deletions hide a loss.
    pub fn deleted_topics_warning(&self, generation: u64) -> Option<String> {
        let entries = self.deleted_topics.iter().rev();
        let mut deleted: Vec<_> =
            entries.filter(|it| !it.is_rewound && it.generation < generation).collect();
        deleted.sort_by_key(|it| Reverse((it.generation, it.log_bytes)));
        let count = deleted.len();
        deleted[count.min(NAMED_TOPICS_MAX / 2)..].sort_by_key(|it| Reverse(it.log_bytes));
        let restored_ms = self.find(Some(generation)).map_or(0, |it| it.started_ms);
        let describe = |topic: &DeletedTopic| {
            let DeletedTopic { name, id, generation: last, log_bytes, .. } = topic;
            let expiry = if self.find(Some(*last)).is_some() { "" } else { ", expired" };
            let minutes = restored_ms.saturating_sub(topic.backup_ms).max(0) / 60_000;
            format!(
                "{name} (last in generation {last}{expiry}, {minutes} min earlier, {log_bytes} \
                 bytes, id {id})"
            )
        };
        let names: Vec<_> = deleted.into_iter().take(NAMED_TOPICS_MAX).map(describe).collect();
        // The count and the next step come first, because a status message may be truncated.
        (count > 0).then(|| {
            format!(
                "generation {generation} lacks topics that were deleted before it ({count} in \
                 `barnabas backup list`); if that was not intended, repeat the restore with \
                 barnabas.restore.deleted.topics: {}",
                names.join(", ")
            )
        })
    }

    /// The backups from before a topic's log went backwards, oldest first.
    pub fn rewound_topics(&self) -> impl DoubleEndedIterator<Item = &DeletedTopic> {
        self.deleted_topics.iter().filter(|it| it.is_rewound)
    }

    /// The warning while any rewound topic is kept.
    pub fn rewind_warning(&self) -> Option<String> {
        Some(format!(
            "logs went backwards; to get the lost records back before their backup expires, run \
             `barnabas topic restore NAME --generation NUMBER --to NEW`: {}",
            self.list_rewound(u64::MAX)?
        ))
    }

    /// The warning for a cluster restore from `generation`, if only earlier backups have records
    /// that a log has lost.
    pub fn rewound_topics_warning(&self, generation: u64) -> Option<String> {
        Some(format!(
            "logs went backwards before this backup, and only earlier generations of the old \
             prefix have their lost records: {}",
            self.list_rewound(generation)?
        ))
    }

    /// Names the most recent rewound topics below `generation`.
    fn list_rewound(&self, generation: u64) -> Option<String> {
        let rewound = || self.rewound_topics().rev().filter(|it| it.generation < generation);
        let describe = |it: &DeletedTopic| format!("{} (generation {})", it.name, it.generation);
        let names: Vec<_> = rewound().take(NAMED_TOPICS_MAX).map(describe).collect();
        (!names.is_empty()).then(|| format!("{} ({} in all)", names.join(", "), rewound().count()))
    }

    /// The time until the next generation is due. A start far in the future, which a wrong clock
    /// leaves behind, does not delay it.
    pub fn due_in_ms(&self, now_ms: i64, interval_ms: i64) -> i64 {
        match self.newest().map(|newest| now_ms.saturating_sub(newest.started_ms)) {
            Some(age) if age.saturating_abs() < interval_ms => interval_ms.saturating_sub(age),
            _ => 0,
        }
    }

    /// Starts the next generation.
    pub fn start(&mut self, now_ms: i64) {
        (self.uses_v2, self.last_started) = (true, self.last_started.saturating_add(1));
        let generation = self.last_started;
        self.running = Some(Running { generation, started_ms: now_ms, phase: Phase::Offsets });
    }

    /// Ends the running generation without a result.
    pub fn stop(&mut self) {
        self.running = None;
        self.parts.clear();
        self.positions = Positions::default();
    }

    /// Whether `generation` must check that the objects which it reuses exist.
    pub fn needs_repair(&self, generation: u64) -> bool {
        generation >= self.repair_from
            && self.newest().is_some_and(|newest| newest.generation < self.repair_from)
    }

    /// Completes the running generation.
    pub fn complete(&mut self, summary: GenerationSummary, deleted: Vec<DeletedTopic>) {
        self.stop();
        self.generations.push(summary);
        self.deleted_topics.extend(deleted);
    }

    /// Drops old generations and deleted topics, except those of the `pinned` generations. The
    /// newest generation and the latest complete one always stay.
    ///
    /// Names the dropped backups of rewound topics, and the dropped generations other than the one
    /// that the newest has just displaced.
    pub fn expire(
        &mut self,
        retention: Retention,
        pinned: &BTreeSet<u64>,
        now_ms: i64,
    ) -> Vec<String> {
        let mut names = self.expire_topics(retention.deleted_topic_ms, pinned, now_ms);
        let recent = self.generations.iter().rev().take(retention.generations.max(1));
        let displaced = recent.clone().next_back().and_then(|it| it.generation.checked_sub(1));
        let mut kept: BTreeSet<_> = recent.chain(self.latest()).map(|it| it.generation).collect();
        kept.extend(self.first_of_periods(1, retention.daily));
        kept.extend(self.first_of_periods(7, retention.weekly));
        kept.extend(pinned.iter().copied());
        // Only a cluster restore rewinds group offsets, and it needs the whole generation.
        let mut rewound: BTreeSet<_> = self.rewound_topics().map(|it| it.generation).collect();
        rewound.retain(|number| self.find(Some(*number)).is_some());
        kept.extend(rewound.first().into_iter().chain(rewound.last()).copied());
        let expired = self.generations.extract_if(.., |it| !kept.contains(&it.generation));
        let notable = expired.filter(|it| Some(it.generation) != displaced);
        names.extend(notable.map(|it| {
            let days = now_ms.saturating_sub(it.started_ms) / DAY_MS;
            format!("generation {} (age {days}d)", it.generation)
        }));
        names
    }

    /// Drops the generations and deleted topics that have one of the topic `lists`, and names them.
    pub fn remove_lists(&mut self, lists: &[ObjectRef]) -> Vec<String> {
        // The parts of a running generation are relative to the newest one.
        if self.newest().is_some_and(|it| lists.contains(&it.topics)) {
            self.stop();
        }
        let generations = self.generations.extract_if(.., |it| lists.contains(&it.topics));
        let topics = self.deleted_topics.extract_if(.., |it| lists.contains(&it.topics));
        let topics = topics.map(|it| it.describe());
        generations.map(|it| format!("generation {}", it.generation)).chain(topics).collect()
    }

    /// Drops a generation and the rewound topics that are from it, and names them. Returns `None`
    /// for the newest generation and the latest complete one, which must stay.
    pub fn remove_generation(&mut self, number: u64) -> Option<Vec<String>> {
        if self.newest().into_iter().chain(self.latest()).any(|it| it.generation == number) {
            return None;
        }
        let generations = self.generations.extract_if(.., |it| it.generation == number);
        let topics =
            self.deleted_topics.extract_if(.., |it| it.is_rewound && it.generation == number);
        let topics = topics.map(|it| it.describe());
        Some(generations.map(|_| format!("generation {number}")).chain(topics).collect())
    }

    /// Names the rewound topics among those that it drops.
    fn expire_topics(&mut self, ms: i64, pinned: &BTreeSet<u64>, now_ms: i64) -> Vec<String> {
        let is_held = |it: &DeletedTopic| it.is_unconfirmed || pinned.contains(&it.generation);
        let last: BTreeMap<_, _> = self.rewound_topics().map(|it| (it.id, it.generation)).collect();
        let mut rewinds = BTreeMap::<Uuid, usize>::new();
        let is_expired = |it: &mut DeletedTopic| {
            let is_old = now_ms.saturating_sub(it.deleted_ms) >= ms;
            let count = rewinds.entry(it.id).or_default();
            *count += usize::from(it.is_rewound && !is_old);
            let is_repeated =
                it.is_rewound && *count > FIRST_REWINDS && last.get(&it.id) != Some(&it.generation);
            (is_old || is_repeated) && !is_held(it)
        };
        let mut dropped: Vec<_> = self.deleted_topics.extract_if(.., is_expired).collect();
        for is_rewound in [false, true] {
            let counts = |it: &DeletedTopic| it.is_rewound == is_rewound && !is_held(it);
            let mut remaining = self.deleted_topics.iter().filter(|it| counts(it)).count();
            dropped.extend(self.deleted_topics.extract_if(.., |it| {
                let is_excess = remaining > DELETED_TOPICS_MAX && counts(it);
                remaining -= usize::from(is_excess);
                is_excess
            }));
        }
        dropped.iter().filter(|it| it.is_rewound).map(DeletedTopic::describe).collect()
    }

    /// The first generation, complete if possible, of the last `count` periods that have any.
    /// Neither a pause in backups nor a jump of the clock can therefore expire them all.
    ///
    /// If that generation is damaged, the first one without known damage is added. The damaged one
    /// stays, because it may have the only copy of other records.
    fn first_of_periods(&self, days: i64, count: usize) -> Vec<u64> {
        let mut periods = BTreeMap::<i64, Vec<&GenerationSummary>>::new();
        for it in &self.generations {
            let period = (it.started_ms.div_euclid(DAY_MS) + EPOCH_WEEKDAY).div_euclid(days);
            periods.entry(period).or_default().push(it);
        }
        let is_intact = |number: &u64| !self.read_back.generations.contains_key(number);
        let mut firsts = BTreeMap::new();
        for mut members in periods.into_values() {
            members.sort_by_key(|it| (it.is_partial(), it.generation));
            let intact = members.iter().map(|it| it.generation).find(is_intact);
            firsts.extend(members.first().map(|first| (first.generation, intact)));
        }
        let kept = firsts.into_iter().rev().take(count);
        kept.flat_map(|(first, intact)| intact.into_iter().chain([first])).collect()
    }

    /// The last generation that can no longer add references to objects.
    pub fn last_ended(&self) -> u64 {
        self.running.map_or(self.last_started, |running| running.generation.saturating_sub(1))
    }

    /// The objects that list segments, each once.
    pub fn topic_lists(&self) -> Vec<&ObjectRef> {
        let deleted = self.deleted_topics.iter().map(|it| &it.topics);
        let mut all: Vec<_> = self.generations.iter().map(|it| &it.topics).chain(deleted).collect();
        all.dedup();
        all
    }

    /// All objects that the catalog references directly.
    pub fn objects(&self) -> impl Iterator<Item = &ObjectRef> {
        let deleted = self.deleted_topics.iter().map(|it| &it.topics);
        self.generations.iter().flat_map(GenerationSummary::objects).chain(deleted)
    }
}

impl GenerationSummary {
    /// The fields that follow from the start and the topics of a generation.
    pub fn of(running: Running, content: &Generation) -> Self {
        let topics = &content.topics;
        let stale = || topics.iter().flat_map(TopicBackup::stale_partitions);
        Self {
            generation: running.generation,
            started_ms: running.started_ms,
            topic_count: topics.len(),
            partition_count: content.logs().count(),
            log_bytes: topics.iter().map(TopicBackup::log_bytes).fold(0, u64::saturating_add),
            stale_count: stale().count(),
            stale_partitions: stale().take(NAMED_TOPICS_MAX).collect(),
            ..Self::default()
        }
    }

    /// Whether any partition is stale.
    pub fn is_partial(&self) -> bool {
        self.stale_count > 0
    }

    /// The objects that describe the generation.
    pub fn objects(&self) -> impl Iterator<Item = &ObjectRef> {
        let secrets = self.secrets.iter().flat_map(|it| it.files.iter().chain([&it.credentials]));
        [&self.topics, &self.metadata].into_iter().chain(secrets)
    }
}
