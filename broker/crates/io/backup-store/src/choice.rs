//! Chooses the backup of a topic, and describes the choice. No I/O.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};

use barnabas_backup_core::{
    Catalog, DeletedTopic, Generation, ObjectRef, Selection, TopicBackup, partial_warning,
};
use barnabas_metadata::LiveConfig;
use barnabas_tiering::plan::{Thresholds, expire};
use barnabas_tiering::{Manifest, PartitionId};
use barnabas_wire::Uuid;

use crate::error::ReadError;
use crate::time::UtcTime;

/// The number of partitions or topics that a message names.
const NAMED_MAX: usize = 10;
/// The number of topic lists after which a search gives up.
const LISTS_MAX: usize = 100;

/// The backup that a topic is restored from.
#[derive(Debug)]
pub struct TopicChoice {
    /// The topic as it was backed up.
    pub topic: TopicBackup,
    /// The recovery point, if group offsets were retained when the topic was deleted after it.
    pub offsets_retained_ms: Option<i64>,
    candidate: Candidate,
    /// The cluster's topic defaults as of its newest backup.
    defaults: BTreeMap<String, String>,
    /// Describes another backup of the topic that the user may prefer.
    alternative: Option<String>,
}

/// One backup of a topic.
#[derive(Clone, Copy, Debug)]
struct Candidate {
    id: Uuid,
    generation: u64,
    backup_ms: i64,
    log_bytes: u64,
    is_deleted: bool,
}

/// The topics of a generation, or those that are retained from it.
#[derive(Clone, Copy)]
pub(crate) struct Source<'a> {
    generation: u64,
    backup_ms: i64,
    retains_offsets: bool,
    pub(crate) list: &'a ObjectRef,
}

/// Walks back through a catalog to the newest backup in which a topic has no stale partition.
pub(crate) struct Search<'a> {
    catalog: &'a Catalog,
    name_or_id: &'a str,
    /// Set once a topic is known to have `name_or_id` as its id. Names no longer match then.
    id: Option<Uuid>,
    generation: Option<u64>,
    /// Oldest first.
    unread: Vec<Source<'a>>,
    read_count: usize,
    /// The newest backup that was passed over, with its stale partitions.
    partial: Option<(Candidate, String)>,
}

impl TopicChoice {
    /// The generation that has the records.
    pub fn generation(&self) -> u64 {
        self.candidate.generation
    }

    /// Names the backup, what it lacks, and what retention deletes from a topic with `configs`.
    pub fn notes(&self, configs: &BTreeMap<String, String>, now_ms: i64) -> Vec<String> {
        let mut notes = vec![format!("source: {} with id {}", self.topic.name, self.candidate)];
        notes.extend(partial_warning(std::slice::from_ref(&self.topic)));
        notes.extend(self.alternative.clone());
        let (expired, total) = (self.expired_bytes(configs, now_ms), self.candidate.log_bytes);
        notes.extend((expired > 0).then(|| {
            format!(
                "retention deletes {expired} of the {total} bytes right after the restore; to keep \
                 them, restore this id with retention.ms=-1 and retention.bytes=-1"
            )
        }));
        notes
    }

    fn expired_bytes(&self, configs: &BTreeMap<String, String>, now_ms: i64) -> u64 {
        let mut all = self.defaults.clone();
        all.extend(configs.clone());
        let config = LiveConfig::default().topic(Some(&all));
        if !config.cleanup_policy.delete {
            return 0;
        }
        let retention = Thresholds { ms: config.retention_ms, bytes: config.retention_bytes };
        let mut expired = 0_u64;
        for log in &self.topic.partitions {
            let id = PartitionId { topic_id: self.topic.id, partition: log.partition };
            let mut manifest = Manifest::new(id, &self.topic.name);
            if log.segments.iter().all(|it| manifest.append(it.clone()).is_ok()) {
                let before = manifest.log_bytes();
                expire(&mut manifest, retention, 0, now_ms);
                expired = expired.saturating_add(before - manifest.log_bytes());
            }
        }
        expired
    }
}

impl Candidate {
    fn of(topic: &TopicBackup, generation: u64, backup_ms: i64) -> Self {
        let (id, log_bytes) = (topic.id, topic.log_bytes());
        Self { id, generation, backup_ms, log_bytes, is_deleted: false }
    }

    fn deleted(topic: &DeletedTopic) -> Self {
        let DeletedTopic { id, generation, backup_ms, log_bytes, .. } = *topic;
        Self { id, generation, backup_ms, log_bytes, is_deleted: true }
    }
}

impl Display for Candidate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { id, generation, backup_ms, log_bytes, is_deleted } = *self;
        let (state, time) = (if is_deleted { "deleted, " } else { "" }, UtcTime(backup_ms));
        write!(f, "{id} ({state}generation {generation}, recovery point {time}, {log_bytes} bytes)")
    }
}

impl<'a> Search<'a> {
    /// A `generation` restricts the search to it, and accepts stale partitions.
    pub(crate) fn new(catalog: &'a Catalog, name_or_id: &'a str, generation: Option<u64>) -> Self {
        let is_known = |id: &Uuid| catalog.deleted_topics.iter().any(|it| it.id == *id);
        let id = name_or_id.parse().ok().filter(is_known);
        let unread = Vec::new();
        let search =
            Self { catalog, name_or_id, id, generation, unread, read_count: 0, partial: None };
        let deleted = search
            .deleted()
            .map(|it| (it.generation, it.backup_ms, it.retains_offsets, &it.topics));
        let kept = catalog
            .generations
            .iter()
            .map(|it| (it.generation, it.started_ms, it.retains_offsets, &it.topics));
        let source = |(generation, backup_ms, retains_offsets, list)| Source {
            generation,
            backup_ms,
            retains_offsets,
            list,
        };
        let mut unread: Vec<_> = deleted.chain(kept).map(source).collect();
        unread.retain(|it| generation.is_none_or(|wanted| it.generation == wanted));
        unread.sort_by_key(|it| it.generation);
        Self { unread, ..search }
    }

    /// The list to read and [`add`](Self::add). Fails if none is left.
    pub(crate) fn next_source(&mut self) -> Result<Source<'a>, ReadError> {
        if let Some(source) = self.unread.pop().filter(|_| self.read_count < LISTS_MAX) {
            self.read_count += 1;
            return Ok(source);
        }
        Err(match self.partial.take() {
            Some((it, partitions)) => ReadError::Partial { generation: it.generation, partitions },
            None if self.read_count > 0 => ReadError::NoTopic(self.name_or_id.to_owned()),
            None => self.generation.map_or(ReadError::NoBackup, ReadError::NoGeneration),
        })
    }

    /// Returns the choice if the `list` of `source` ends the search.
    pub(crate) fn add(
        &mut self,
        source: Source<'a>,
        list: Generation,
    ) -> Result<Option<TopicChoice>, ReadError> {
        self.unread.retain(|it| it.list != source.list);
        self.id = self.id.or(self.name_or_id.parse().ok().filter(|id| list.topic(*id).is_some()));
        let Some(topic) = list.topics.into_iter().find(|it| self.matches(&it.name, it.id)) else {
            if let Some(last) = self.deleted().map(|it| it.generation).max() {
                self.unread.retain(|it| it.generation <= last);
            }
            return Ok(None);
        };
        let candidate = Candidate::of(&topic, source.generation, source.backup_ms);
        let mut alternative = None;
        if self.generation.is_none() {
            let passed = self.partial.iter().map(|(it, _)| *it);
            let all = self.deleted().map(Candidate::deleted).chain(passed).chain([candidate]);
            check_unique(self.name_or_id, all.collect())?;
            if topic.stale_partitions().next().is_some() {
                self.pass_over(candidate, &topic);
                return Ok(None);
            }
            alternative = self.alternative(candidate);
        }
        let defaults = self.catalog.newest().map(|it| it.topic_defaults.clone());
        let defaults = defaults.unwrap_or_default();
        let offsets_retained_ms = source.retains_offsets.then_some(source.backup_ms);
        Ok(Some(TopicChoice { topic, offsets_retained_ms, candidate, defaults, alternative }))
    }

    /// Also skips the earlier generations in which the same partitions were stale.
    fn pass_over(&mut self, candidate: Candidate, topic: &TopicBackup) {
        let stale: Vec<_> = topic.stale_partitions().take(NAMED_MAX).collect();
        self.partial.get_or_insert((candidate, stale.join(", ")));
        let since = topic.partitions.iter().filter_map(|it| it.stale_since_ms);
        if let Some(since_ms) = since.filter(|ms| *ms > 0).min() {
            self.unread.retain(|it| it.backup_ms <= since_ms);
        }
    }

    fn alternative(&self, chosen: Candidate) -> Option<String> {
        let text = if let Some((newer, stale)) = &self.partial {
            format!("generation {} is newer, but has stale partitions {stale}", newer.generation)
        } else {
            let earlier = self
                .deleted()
                .filter(|it| it.generation < chosen.generation)
                .max_by_key(|it| it.generation);
            let DeletedTopic { generation, log_bytes, .. } = earlier?;
            format!("generation {generation}, with {log_bytes} bytes, is kept from before a loss")
        };
        Some(format!("{text}; to restore it, specify that generation"))
    }

    fn deleted(&self) -> impl Iterator<Item = &'a DeletedTopic> {
        self.catalog.deleted_topics.iter().filter(|it| self.matches(&it.name, it.id))
    }

    fn matches(&self, name: &str, id: Uuid) -> bool {
        self.id.map_or(name == self.name_or_id, |wanted| wanted == id)
    }
}

/// Rejects a name in `barnabas.restore.deleted.topics` that several topics have had.
pub(crate) fn check_deleted_name(
    catalog: &Catalog,
    selection: &Selection,
    name: &str,
) -> Result<(), ReadError> {
    let (generation, backup_ms) = (selection.summary.generation, selection.summary.started_ms);
    let kept = selection.topics.iter().filter(|it| it.name == name);
    let kept = kept.map(|it| Candidate::of(it, generation, backup_ms));
    let deleted = catalog.deleted_topics.iter();
    let deleted = deleted.filter(|it| it.name == name && it.generation < generation);
    check_unique(name, kept.chain(deleted.map(Candidate::deleted)).collect())
}

/// Of the entries for one id, the first of the newest generation describes it.
fn check_unique(name: &str, mut candidates: Vec<Candidate>) -> Result<(), ReadError> {
    let mut ids = BTreeSet::new();
    candidates.sort_by_key(|it| Reverse(it.generation));
    candidates.retain(|it| ids.insert(it.id));
    if ids.len() <= 1 {
        return Ok(());
    }
    let newest: Vec<_> = candidates.iter().take(NAMED_MAX).map(Candidate::to_string).collect();
    Err(ReadError::Ambiguous { name: name.to_owned(), count: ids.len(), newest: newest.join(", ") })
}

#[cfg(test)]
mod tests;
