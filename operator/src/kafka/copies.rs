//! Creates a mirror's target topics, compares them with their sources, and decides which may be
//! copied.
//!
//! MirrorMaker ignores the static defaults of the source's brokers, even with
//! `use.defaults.from=source`. If it fails to create a topic, its producer creates one without
//! any configs.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_client::cluster::{Client, ConfigQuery, Partition};
use barnabas_crds::mirror::NameFilter;
use barnabas_crds::mirror::configs::{RETENTION, TopicConfigs, needed, portable, shortfalls};
use barnabas_metadata::config::ConfigSource;
use barnabas_metadata::image::ConfigResourceType;

use super::admin::{Admin, ConfigChange, NewTopic};
use super::error::Error;

const TOPICS_PER_REQUEST: usize = 200;
const POLICY: &str = "cleanup.policy";
const VALUE_BYTES_MAX: usize = 64;
const SET_ON_BROKERS: [ConfigSource; 2] =
    [ConfigSource::DynamicBroker, ConfigSource::DynamicDefaultBroker];

/// Selects topics by name.
type TopicTest = Box<dyn Fn(&str) -> bool + Send + Sync>;
/// Partition counts by topic.
pub(crate) type PartitionCounts = BTreeMap<String, usize>;

/// The target of a mirror. `admin` is a super user, so the tests must enforce the grant.
pub(crate) struct MirrorTarget {
    pub admin: Admin,
    pub filter: NameFilter,
    pub may_compare: TopicTest,
    pub may_create: TopicTest,
    /// Any topic, whose inherited configs show the cluster's defaults.
    pub reference_topic: String,
    /// The replication factor, or -1 for the cluster default.
    pub replicas: i16,
    /// The recorded IDs of the copies. `None` if the user accepts recreated ones.
    pub known_ids: Option<BTreeMap<String, String>>,
    /// Whether the mirror is about to use offsets that it has not been seen to store.
    pub is_resuming: bool,
    /// The log start offsets of the partitions that were unread in the previous measurement.
    pub unread_before: BTreeMap<Partition, i64>,
    /// Whether MirrorMaker may have created topics that were never checked.
    pub has_discovery: bool,
    /// The topics of KafkaTopics, which would revert a change.
    pub managed: BTreeSet<String>,
    /// Whether a copy that inherits too little retention gets more, or else is withheld.
    pub repairs: bool,
}

/// The target's topics, compared with the source's.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Copies {
    /// The topics that MirrorMaker may copy.
    pub prepared: BTreeSet<String>,
    /// The topics that it may not begin to copy, because the target could delete their records.
    pub withheld: Differences,
    /// The IDs of the copies for which the mirror has offsets.
    pub ids: BTreeMap<String, String>,
    /// A topic for which the mirror has offsets, but whose copy is gone.
    pub recreated: Option<String>,
    pub configs_not_copied: Differences,
    /// The topics that keep less only because of their own retention overrides.
    pub shorter_retention: Differences,
    pub more_partitions: Differences,
}

/// The number of topics that differ in one respect, and a description of the first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Differences {
    pub count: usize,
    pub first: Option<String>,
}

/// The configs of a topic. Empty if they cannot be read.
#[derive(Default)]
struct Described {
    effective: TopicConfigs,
    overrides: TopicConfigs,
    /// Dynamic broker configs, which MirrorMaker copies like overrides.
    dynamic: TopicConfigs,
}

impl MirrorTarget {
    /// The `started` topics that may have been recreated although no ID shows it, as when the
    /// KafkaMirror was recreated too.
    pub(super) fn unidentified(&self, started: &BTreeSet<String>) -> Vec<String> {
        let Some(known) = self.known_ids.as_ref().filter(|_| self.is_resuming) else {
            return Vec::new();
        };
        let is_copy = |name: &str| self.filter.selects(name) && (self.may_compare)(name);
        started.iter().filter(|it| is_copy(it) && !known.contains_key(*it)).cloned().collect()
    }

    /// Creates the missing topics, and compares the others. The mirror has offsets for the
    /// `started` topics, and the `empty` ones among them have never had a record in the target.
    pub(super) async fn reconcile(
        &self,
        source: Option<&Client>,
        counts: &PartitionCounts,
        started: &BTreeSet<String>,
        empty: &BTreeSet<String>,
    ) -> Result<Copies, Error> {
        let topics = self.admin.topics().await?;
        let (mut copies, mut missing, mut present) = (Copies::default(), Vec::new(), Vec::new());
        for (name, count) in counts.iter().filter(|(name, _)| self.filter.selects(name)) {
            let found = topics.get(name);
            if !(self.may_compare)(name) {
                // The workers' ACLs reject the topic, or MirrorMaker renames it.
                let is_ready = !is_renamed(name) || !self.repairs || started.contains(name);
                copies.admit(name, is_ready, "MirrorMaker would rename it");
                continue;
            }
            let topic = found.and_then(|it| it.as_ref().ok());
            if started.contains(name) {
                let id = topic.map(|it| it.id.to_string());
                let is_gone = self.known_ids.as_ref().is_some_and(|known| {
                    let has_changed = known.get(name).zip(id.as_ref()).is_some_and(|(a, b)| a != b);
                    has_changed || found.is_none() || empty.contains(name)
                });
                if is_gone {
                    copies.recreated.get_or_insert_with(|| name.clone());
                    continue;
                }
                copies.ids.extend(id.map(|id| (name.clone(), id)));
            }
            let own = topic.map_or(0, |it| it.partitions.len());
            if own > *count {
                copies.more_partitions.add(name, &format!("source {count}, target {own}"));
            }
            if found.is_some() { &mut present } else { &mut missing }.push(name.clone());
        }
        if self.has_discovery {
            let new = present.iter().filter(|it| !started.contains(*it));
            Box::pin(self.protect(source, new.cloned().collect())).await?;
        }
        for names in missing.chunks(TOPICS_PER_REQUEST) {
            let created = Box::pin(self.create(source, names, counts)).await?;
            for name in names {
                let is_ready = created.contains(name) || !self.repairs;
                copies.admit(name, is_ready, "the operator cannot create it");
            }
        }
        Box::pin(self.compare(source, &present, started, &mut copies)).await?;
        Ok(copies)
    }

    /// Also repairs the copies that keep too little, for the next measurement. A copy that has
    /// `started` continues either way, because the source could delete what it has not read.
    async fn compare(
        &self,
        source: Option<&Client>,
        topics: &[String],
        started: &BTreeSet<String>,
        copies: &mut Copies,
    ) -> Result<(), Error> {
        let mut lacking = Vec::new();
        for names in topics.chunks(TOPICS_PER_REQUEST) {
            let keys = Some(RETENTION.map(str::to_owned).to_vec());
            let given = describe(source, names, keys.as_deref()).await?;
            let own = describe(Some(&self.admin.client), names, keys.as_deref()).await?;
            for ((name, given), own) in names.iter().zip(given).zip(own) {
                let is_lacking = copies.compare(name, &given, &own) && self.repairs;
                let is_ready = !is_lacking || started.contains(name) || own.has_limits_set(&given);
                let found = shortfalls(&given.effective, &own.effective).join("; ");
                copies.admit(name, is_ready, &found);
                if is_lacking && !given.effective.is_empty() {
                    lacking.push(name.clone());
                }
            }
        }
        Box::pin(self.protect(source, lacking)).await
    }

    /// Returns the topics that it has created. One whose source's configs are unknown gets
    /// unlimited retention.
    async fn create(
        &self,
        source: Option<&Client>,
        names: &[String],
        counts: &PartitionCounts,
    ) -> Result<BTreeSet<String>, Error> {
        let names = Vec::from_iter(names.iter().filter(|it| (self.may_create)(it)).cloned());
        if names.is_empty() {
            return Ok(BTreeSet::new());
        }
        let reference = std::slice::from_ref(&self.reference_topic);
        let reference = describe(Some(&self.admin.client), reference, None).await?.pop();
        let Described { effective: mut defaults, overrides, .. } = reference.unwrap_or_default();
        defaults.retain(|name, _| !overrides.contains_key(name));
        let described = describe(source, &names, None).await?;
        let mut topics = Vec::new();
        for (name, given) in names.into_iter().zip(described) {
            let count = counts.get(&name).and_then(|it| i32::try_from(*it).ok());
            let given = if given.effective.is_empty() { given.without_policy() } else { given };
            topics.extend(count.map(|partitions| NewTopic {
                name,
                partitions,
                replicas: self.replicas,
                configs: given.for_copy(&defaults),
                assignment: Vec::new(),
            }));
        }
        let results = self.admin.create_topics(&topics).await?;
        Ok(results.into_iter().filter_map(|(name, result)| result.ok().map(|_| name)).collect())
    }

    /// Raises the inherited limits of topics that the operator has not created.
    async fn protect(&self, source: Option<&Client>, mut topics: Vec<String>) -> Result<(), Error> {
        topics.retain(|it| (self.may_create)(it) && !self.managed.contains(it));
        for names in topics.chunks(TOPICS_PER_REQUEST) {
            let given = describe(source, names, None).await?;
            let given: Vec<_> = given.into_iter().map(Described::without_policy).collect();
            Box::pin(self.complete(names, &given)).await?;
        }
        Ok(())
    }

    /// Adds the configs that topics need as copies of the `given` sources.
    async fn complete(&self, names: &[String], given: &[Described]) -> Result<(), Error> {
        let own = describe(Some(&self.admin.client), names, None).await?;
        let mut changes = BTreeMap::new();
        for ((name, given), own) in names.iter().zip(given).zip(own) {
            let change = own.additions(given);
            if !change.is_empty() {
                changes.insert(name.clone(), change);
            }
        }
        if !changes.is_empty() {
            self.admin.alter_configs(&changes).await?;
        }
        Ok(())
    }
}

/// Whether MirrorMaker takes a topic for its own heartbeats, and copies it under another name.
pub(crate) fn is_renamed(topic: &str) -> bool {
    topic.ends_with("heartbeats")
}

impl Copies {
    fn admit(&mut self, topic: &str, is_ready: bool, obstacle: &str) {
        if is_ready {
            self.prepared.insert(topic.to_owned());
        } else {
            self.withheld.add(topic, obstacle);
        }
    }

    /// Returns whether the topic counts as [`Self::configs_not_copied`].
    fn compare(&mut self, topic: &str, source: &Described, target: &Described) -> bool {
        let found = shortfalls(&source.effective, &target.effective).join("; ");
        let lacks_configs = !shortfalls(&source.effective, &target.inherited()).is_empty();
        if lacks_configs {
            self.configs_not_copied.add(topic, &found);
        } else if !found.is_empty() {
            self.shorter_retention.add(topic, &found);
        }
        lacks_configs
    }
}

impl Differences {
    fn add(&mut self, topic: &str, values: &str) {
        self.count += 1;
        self.first.get_or_insert_with(|| format!("{topic:.249} ({values})"));
    }
}

impl Described {
    /// The effective configs, with the limits that were chosen for this topic lifted.
    fn inherited(&self) -> TopicConfigs {
        let mut configs = self.effective.clone();
        for name in self.overrides.keys().filter(|it| it.starts_with("retention.")) {
            configs.insert(name.clone(), "-1".to_owned());
        }
        configs
    }

    /// Whether this copy inherits no limit, and does not compact a `source` that is known not to.
    fn has_limits_set(&self, source: &Self) -> bool {
        let mut unlimited = Self::default().without_policy().effective;
        let policy = if source.effective.is_empty() { "compact,delete" } else { "delete" };
        unlimited.insert(POLICY.to_owned(), policy.to_owned());
        shortfalls(&unlimited, &self.inherited()).is_empty()
    }

    /// For a copy that may predate the mirror, from which a new cleanup policy could remove
    /// records. The retention is unlimited unless the source is known to expire records.
    fn without_policy(mut self) -> Self {
        if self.effective.remove(POLICY).is_none_or(|it| !it.contains("delete")) {
            for name in ["retention.ms", "retention.bytes"] {
                self.effective.insert(name.to_owned(), "-1".to_owned());
            }
        }
        self
    }

    /// The overrides of a copy in a cluster with these defaults.
    fn for_copy(&self, defaults: &TopicConfigs) -> TopicConfigs {
        let mut configs = needed(&self.effective, defaults);
        for (name, value) in self.dynamic.iter().chain(&self.overrides) {
            configs.extend(portable(name, value).map(|value| (name.clone(), value)));
        }
        configs
    }

    /// The configs that this copy of `source` lacks. Its own overrides stay.
    fn additions(&self, source: &Self) -> ConfigChange {
        let mut configs = needed(&source.effective, &self.effective);
        // MirrorMaker's filter cannot tell a valid segment size from one that is too small.
        configs.extend(source.for_copy(&self.effective).remove_entry("segment.bytes"));
        configs.retain(|it, _| self.effective.contains_key(it) && !self.overrides.contains_key(it));
        configs.into_iter().map(|(name, value)| (name, Some(value))).collect()
    }
}

/// Returns the configs in the order of `names`: those in `keys`, or else all. Without a client,
/// they are unknown.
async fn describe(
    client: Option<&Client>,
    names: &[String],
    keys: Option<&[String]>,
) -> Result<Vec<Described>, Error> {
    let query = ConfigQuery { keys, ..ConfigQuery::new(ConfigResourceType::Topic, names) };
    let mut all: BTreeMap<String, Described> = BTreeMap::new();
    let results = match client {
        Some(client) => client.describe_configs(query).await?,
        None => Vec::new(),
    };
    for (name, result) in results {
        let topic = all.entry(name).or_default();
        for config in result.unwrap_or_default() {
            let Some(value) = config.value.filter(|it| it.len() <= VALUE_BYTES_MAX) else {
                continue;
            };
            if config.config_source == ConfigSource::Topic.wire_value() {
                topic.overrides.insert(config.name.clone(), value.clone());
            } else if SET_ON_BROKERS.map(ConfigSource::wire_value).contains(&config.config_source) {
                topic.dynamic.insert(config.name.clone(), value.clone());
            }
            topic.effective.insert(config.name, value);
        }
    }
    Ok(names.iter().map(|name| all.remove(name).unwrap_or_default()).collect())
}

#[cfg(test)]
mod tests;
