//! The only mutable object of a cluster's backups.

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

/// Above this number, the topics that were deleted first expire early. Unconfirmed and pinned ones
/// do not count.
const DELETED_TOPICS_MAX: usize = 10_000;
/// The number of topics that a warning names.
pub(crate) const NAMED_TOPICS_MAX: usize = 10;
const DAY_MS: i64 = 86_400_000;
/// The Unix epoch is this many days after a Monday.
const EPOCH_WEEKDAY: i64 = 3;

/// The content of `catalog.json`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Catalog {
    /// Whether the catalog has version 2, which 0.3.0 rejects. Never reset.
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
    /// The findings of the read-back when the last generation started.
    #[serde(default)]
    pub read_back: ReadBack,
    /// The complete and partial generations, oldest first.
    pub generations: Vec<GenerationSummary>,
    /// The deleted topics that can be restored, oldest first.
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

/// The last backup of a deleted topic. It outlives the generation that it is from.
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
        }
    }
}

/// What a catalog keeps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Retention {
    /// The number of most recent generations.
    pub generations: usize,
    /// The number of UTC days whose first generation is kept.
    pub daily: usize,
    /// The same for weeks, which start on Monday.
    pub weekly: usize,
    /// How long a deleted topic is kept.
    pub deleted_topic_ms: i64,
}

impl Catalog {
    /// Decodes a catalog of either version.
    pub fn decode(bytes: &[u8]) -> Result<Self, FormatError> {
        format::decode_up_to(V2, bytes)
    }

    /// Encodes the catalog in its version.
    pub fn encode(&self) -> Vec<u8> {
        format::encode_as(self.version(), self)
    }

    /// The version of the catalog and of new topic lists.
    pub fn version(&self) -> u32 {
        if self.uses_v2 { V2 } else { format::VERSION }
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
    /// it lacks. Names the most recently deleted ones.
    pub fn deleted_topics_warning(&self, generation: u64) -> Option<String> {
        let deleted = || self.deleted_topics.iter().rev().filter(|it| it.generation < generation);
        let is_kept = |topic: &DeletedTopic| self.find(Some(topic.generation)).is_some();
        let describe = |topic: &DeletedTopic| {
            let expiry = if is_kept(topic) { "" } else { ", expired" };
            format!("{} (last in generation {}{expiry})", topic.name, topic.generation)
        };
        deleted().next()?;
        let step = "to get them back, repeat the restore with barnabas.restore.deleted.topics";
        let mut names: Vec<_> = deleted().take(NAMED_TOPICS_MAX).map(describe).collect();
        let others = deleted().count() - names.len();
        names.extend((others > 0).then(|| format!("and {others} more in `barnabas backup list`")));
        // The next step comes first, because a status message may be truncated.
        Some(format!(
            "generation {generation} lacks topics that were deleted before it; {step}: {}",
            names.join(", ")
        ))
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
        self.last_started = self.last_started.saturating_add(1);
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
    pub fn expire(&mut self, retention: Retention, pinned: &BTreeSet<u64>, now_ms: i64) {
        let recent = self.generations.iter().rev().take(retention.generations.max(1));
        let mut kept: BTreeSet<_> = recent.chain(self.latest()).map(|it| it.generation).collect();
        kept.extend(self.first_of_periods(1, retention.daily));
        kept.extend(self.first_of_periods(7, retention.weekly));
        kept.extend(pinned.iter().copied());
        self.generations.retain(|it| kept.contains(&it.generation));
        let is_held = |it: &DeletedTopic| it.is_unconfirmed || pinned.contains(&it.generation);
        let deleted = &mut self.deleted_topics;
        deleted.retain(|it| {
            is_held(it) || now_ms.saturating_sub(it.deleted_ms) < retention.deleted_topic_ms
        });
        let mut remaining = deleted.iter().filter(|it| !is_held(it)).count();
        deleted.retain(|it| {
            let is_excess = remaining > DELETED_TOPICS_MAX && !is_held(it);
            remaining -= usize::from(is_excess);
            !is_excess
        });
    }

    /// Drops the generations and deleted topics that have one of the topic `lists`, and names them.
    pub fn remove_lists(&mut self, lists: &[ObjectRef]) -> Vec<String> {
        // The parts of a running generation are relative to the newest one.
        if self.newest().is_some_and(|it| lists.contains(&it.topics)) {
            self.stop();
        }
        let generations = self.generations.extract_if(.., |it| lists.contains(&it.topics));
        let topics = self.deleted_topics.extract_if(.., |it| lists.contains(&it.topics));
        let topics = topics.map(|it| format!("the backup of topic {} ({})", it.name, it.id));
        generations.map(|it| format!("generation {}", it.generation)).chain(topics).collect()
    }

    /// The first generation, complete if possible, of the last `count` periods that have any.
    /// Neither a pause in backups nor a jump of the clock can therefore expire them all.
    fn first_of_periods(&self, days: i64, count: usize) -> Vec<u64> {
        let mut firsts = BTreeMap::new();
        for it in &self.generations {
            let period = (it.started_ms.div_euclid(DAY_MS) + EPOCH_WEEKDAY).div_euclid(days);
            let rank = (it.is_partial(), it.generation);
            let first = firsts.entry(period).or_insert(rank);
            *first = rank.min(*first);
        }
        let numbers: BTreeSet<_> = firsts.into_values().map(|(_, number)| number).collect();
        numbers.into_iter().rev().take(count).collect()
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
