//! The topics of a cluster restore, and their retention.

use std::collections::BTreeSet;

use barnabas_metadata::image::{ConfigResource, Image, is_internal};

use crate::catalog::{Catalog, DeletedTopic, GenerationSummary, NAMED_TOPICS_MAX};
use crate::generation::TopicBackup;
use crate::omission::STALE_PARTITIONS;
use crate::part::Phase;

const RETENTION: &str = "retention.ms";
/// Leaves room for a topic id within the 249 characters of a name.
const NAME_PREFIX_MAX: usize = 226;

/// How a restored cluster differs from its generation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SelectionOptions {
    /// `barnabas.restore.deleted.topics`: names, ids, or `*` for all.
    pub deleted_topics: Vec<String>,
    /// `barnabas.restore.min.retention.ms`.
    pub min_retention_ms: i64,
}

/// What a cluster restore creates.
#[derive(Debug)]
pub struct Selection {
    /// The generation.
    pub summary: GenerationSummary,
    /// The topics, with the configs that they get.
    pub topics: Vec<TopicBackup>,
    /// Names the stale partitions, and the deleted topics that are left out.
    pub warning: Option<String>,
}

impl Selection {
    /// The size of the record batches.
    pub fn log_bytes(&self) -> u64 {
        self.topics.iter().map(TopicBackup::log_bytes).fold(0, u64::saturating_add)
    }

    /// Removes and returns the `wanted` topics that were deleted before the generation. Of topics
    /// with the same name, only the latest is restored, and those wanted by id, as `NAME-ID`.
    ///
    /// # Errors
    ///
    /// Returns a wanted name that no topic has.
    pub fn take_deleted(
        &self,
        catalog: &mut Catalog,
        wanted: &[String],
    ) -> Result<Vec<DeletedTopic>, String> {
        let mut names: BTreeSet<_> = self.topics.iter().map(|it| it.name.clone()).collect();
        let mut ids: BTreeSet<_> = self.topics.iter().map(|it| it.id.to_string()).collect();
        let is_taken = |topic: &mut DeletedTopic| {
            let id = topic.id.to_string();
            if topic.generation >= self.summary.generation || ids.contains(&id) {
                return false;
            }
            if wanted.contains(&id) && names.contains(&topic.name) {
                topic.name = format!("{:.NAME_PREFIX_MAX$}-{id}", topic.name);
            }
            wanted.iter().any(|it| it == "*" || *it == topic.name || *it == id)
                && names.insert(topic.name.clone())
                && ids.insert(id)
        };
        catalog.deleted_topics.reverse();
        let taken = catalog.deleted_topics.extract_if(.., is_taken).collect();
        catalog.deleted_topics.reverse();
        names.extend(ids);
        wanted.iter().find(|it| *it != "*" && !names.contains(*it)).cloned().map_or(Ok(taken), Err)
    }

    /// Raises each topic's retention time to at least `ms`; -1 is unlimited.
    pub fn raise_retention(&mut self, ms: i64) {
        for topic in &mut self.topics {
            if retention_ms(&self.summary, topic).is_some_and(|old| ms < 0 || old < ms) {
                topic.configs.insert(RETENTION.to_owned(), ms.to_string());
            }
        }
    }

    /// Keeps the topics that the restored cluster has, with their names and configs in its `image`.
    pub fn update_topics(&mut self, image: &Image) {
        self.topics.retain_mut(|topic| {
            let Some(current) = image.topics.by_id(topic.id) else { return false };
            topic.name = current.name.to_string();
            let configs = image.configs.get(&ConfigResource::topic(topic.name.as_str()));
            topic.configs = configs.map_or_default(|it| (**it).clone());
            true
        });
    }

    /// Names the topics that have a segment past their retention time.
    pub fn retention_warning(&self, now_ms: i64) -> Option<String> {
        let expiring = self.topics.iter().filter(|topic| {
            retention_ms(&self.summary, topic).is_some_and(|ms| {
                let expired = 0..now_ms.saturating_sub(ms);
                topic.segments().any(|it| expired.contains(&it.max_timestamp_ms))
            })
        });
        let mut names: Vec<_> = expiring.map(|topic| topic.name.as_str()).collect();
        let count = names.len();
        names.truncate(NAMED_TOPICS_MAX);
        (count > 0).then(|| {
            format!(
                "records past their retention are deleted when clients are admitted; to keep them, \
                 raise retention.ms while the restore is held, or restore with \
                 barnabas.restore.min.retention.ms: {} ({count} in all)",
                names.join(", ")
            )
        })
    }
}

/// The warning for a restore of `topics`, if any of their partitions is stale.
pub fn partial_warning(topics: &[TopicBackup]) -> Option<String> {
    let (mut names, mut phases) = (Vec::new(), BTreeSet::new());
    for topic in topics {
        for log in &topic.partitions {
            let Some(since_ms) = log.stale_since_ms else { continue };
            let note = if since_ms == 0 { " (never backed up: empty)" } else { "" };
            names.push(format!("{}-{}{note}", topic.name, log.partition));
            phases.extend(Phase::of(&topic.name));
        }
    }
    let effect = |phase: Phase| match phase {
        Phase::Offsets => "; groups may have earlier offsets or none",
        Phase::Data => {
            "; a cluster restore lowers group offsets to the restored ends, but source positions \
             may not match the records: check those of connectors and mirrors"
        }
        Phase::Schemas => {
            "; records may use schemas that are missing: import them with their ids before \
             clients register others"
        }
    };
    let (count, effects) = (names.len(), phases.into_iter().map(effect).collect::<String>());
    names.truncate(NAMED_TOPICS_MAX);
    let names = names.join(", ");
    (count > 0).then(|| {
        format!("the backup is partial, with {STALE_PARTITIONS} {names} ({count} in all){effects}")
    })
}

/// The age at which the source deletes the topic's records, if any.
fn retention_ms(summary: &GenerationSummary, topic: &TopicBackup) -> Option<i64> {
    let config = |name: &str| topic.configs.get(name).or(summary.topic_defaults.get(name));
    let deletes = config("cleanup.policy").is_none_or(|policy| policy.contains("delete"));
    let ms = config(RETENTION)?.trim().parse().ok()?;
    (deletes && ms >= 0 && !is_internal(&topic.name)).then_some(ms)
}
