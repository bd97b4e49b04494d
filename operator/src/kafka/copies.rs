//! Creates a mirror's target topics, and compares them with their sources.
//!
//! MirrorMaker ignores the static defaults of the source's brokers, even with
//! `use.defaults.from=source`. If it fails to create a topic, its producer creates one without
//! any configs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::cluster::{Client, ConfigQuery, Partition};
use barnabas_crds::mirror::NameFilter;
use barnabas_crds::mirror::configs::{RETENTION, TopicConfigs, needed, portable, shortfalls};
use barnabas_metadata::config::ConfigSource;
use barnabas_metadata::image::ConfigResourceType;
use tokio::time::timeout;

use super::admin::{Admin, ConfigChange, NewTopic};
use super::error::Error;

const TOPICS_PER_REQUEST: usize = 200;
/// How long copies stay at risk while the configs of their sources are requested.
const SOURCE_TIMEOUT: Duration = Duration::from_secs(5);
const POLICY: &str = "cleanup.policy";
const VALUE_BYTES_MAX: usize = 64;
const SET_ON_BROKERS: [ConfigSource; 2] =
    [ConfigSource::DynamicBroker, ConfigSource::DynamicDefaultBroker];

/// Selects topics by name.
type TopicTest = Box<dyn Fn(&str) -> bool + Send + Sync>;
/// Partition counts by topic.
pub(super) type PartitionCounts = BTreeMap<String, usize>;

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
    /// [`Copies::existing`] of the previous measurement.
    pub existing_before: Option<Arc<BTreeSet<String>>>,
    /// The log start offsets of the partitions that were unread in the previous measurement.
    pub unread_before: BTreeMap<Partition, i64>,
    /// Whether the mirror has tasks although its source was not measured.
    pub has_started_unchecked: bool,
    /// The topics of KafkaTopics, which would revert a change.
    pub managed: BTreeSet<String>,
    /// Whether to raise the inherited retention of any copy that keeps less than its source.
    pub repairs: bool,
}

/// The target's topics, compared with the source's.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Copies {
    /// The selected topics of the target, including those that the source lacks.
    pub existing: Arc<BTreeSet<String>>,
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
    /// Creates the missing topics, and compares the others.
    pub(super) async fn reconcile(
        &self,
        source: &Client,
        counts: &PartitionCounts,
    ) -> Result<Copies, Error> {
        let mut topics = self.admin.topics().await?;
        topics.retain(|name, _| self.filter.selects(name));
        let existing = Arc::new(topics.keys().cloned().collect::<BTreeSet<String>>());
        let mut copies = Copies { existing, ..Copies::default() };
        let (mut missing, mut appeared, mut present) = (Vec::new(), Vec::new(), Vec::new());
        for (name, count) in counts.iter().filter(|(name, _)| (self.may_compare)(name)) {
            let may_create = (self.may_create)(name);
            let Some(topic) = topics.get(name) else {
                missing.extend(may_create.then(|| name.clone()));
                continue;
            };
            let own = topic.as_ref().map_or(0, |it| it.partitions.len());
            if own > *count {
                copies.more_partitions.add(name, &format!("source {count}, target {own}"));
            }
            if may_create && self.existing_before.as_ref().is_some_and(|it| !it.contains(name)) {
                appeared.push(name.clone());
            } else {
                present.push(name.clone());
            }
        }
        for names in appeared.chunks(TOPICS_PER_REQUEST) {
            let given = describe(source, names, None).await?;
            Box::pin(self.complete(names, &given)).await?;
        }
        if self.has_started_unchecked {
            Box::pin(self.protect(Some(source), present.clone())).await?;
        }
        for names in missing.chunks(TOPICS_PER_REQUEST) {
            Box::pin(self.create(source, names, counts)).await?;
        }
        Box::pin(self.compare(source, &present, &mut copies)).await?;
        Ok(copies)
    }

    /// Also repairs the copies that MirrorMaker created while no measurement was watching.
    async fn compare(
        &self,
        source: &Client,
        topics: &[String],
        copies: &mut Copies,
    ) -> Result<(), Error> {
        let mut lacking = Vec::new();
        for names in topics.chunks(TOPICS_PER_REQUEST) {
            let keys = Some(RETENTION.map(str::to_owned).to_vec());
            let given = describe(source, names, keys.as_deref()).await?;
            let own = describe(&self.admin.client, names, keys.as_deref()).await?;
            for ((name, given), own) in names.iter().zip(given).zip(own) {
                let lacks_configs = copies.compare(name, &given, &own);
                if lacks_configs && self.repairs && !given.effective.is_empty() {
                    lacking.push(name.clone());
                }
            }
        }
        Box::pin(self.protect(Some(source), lacking)).await
    }

    /// A topic that is rejected, or whose configs are unknown, is left to MirrorMaker and compared
    /// once it exists.
    async fn create(
        &self,
        source: &Client,
        names: &[String],
        counts: &PartitionCounts,
    ) -> Result<(), Error> {
        let reference = std::slice::from_ref(&self.reference_topic);
        let reference = describe(&self.admin.client, reference, None).await?.pop();
        let Described { effective: mut defaults, overrides, .. } = reference.unwrap_or_default();
        defaults.retain(|name, _| !overrides.contains_key(name));
        let described = describe(source, names, None).await?;
        let mut topics = Vec::new();
        for (name, given) in names.iter().zip(described) {
            let count = counts.get(name).and_then(|it| i32::try_from(*it).ok());
            let Some(partitions) = count.filter(|_| !given.effective.is_empty()) else { continue };
            topics.push(NewTopic {
                name: name.clone(),
                partitions,
                replicas: self.replicas,
                configs: given.for_copy(&defaults),
                assignment: Vec::new(),
            });
        }
        if !topics.is_empty() {
            self.admin.create_topics(&topics).await?;
        }
        Ok(())
    }

    /// Raises the inherited limits of topics that MirrorMaker may have created before any check.
    pub(super) async fn protect(
        &self,
        mut source: Option<&Client>,
        mut topics: Vec<String>,
    ) -> Result<(), Error> {
        topics.retain(|it| {
            self.filter.selects(it) && (self.may_compare)(it) && (self.may_create)(it)
        });
        topics.retain(|it| !self.managed.contains(it));
        for names in topics.chunks(TOPICS_PER_REQUEST) {
            let mut given = Vec::new();
            if let Some(client) = source {
                let described = timeout(SOURCE_TIMEOUT, describe(client, names, None)).await;
                given = described.ok().and_then(Result::ok).unwrap_or_default();
                source = source.filter(|_| !given.is_empty());
            }
            given.resize_with(names.len(), Described::default);
            let given: Vec<_> = given.into_iter().map(Described::without_policy).collect();
            Box::pin(self.complete(names, &given)).await?;
        }
        Ok(())
    }

    /// Adds the configs that topics need as copies of the `given` sources.
    async fn complete(&self, names: &[String], given: &[Described]) -> Result<(), Error> {
        let own = describe(&self.admin.client, names, None).await?;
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

impl Copies {
    /// Returns whether the topic counts as [`Self::configs_not_copied`].
    fn compare(&mut self, topic: &str, source: &Described, target: &Described) -> bool {
        let mut unlimited = target.effective.clone();
        for name in target.overrides.keys().filter(|it| it.starts_with("retention.")) {
            unlimited.insert(name.clone(), "-1".to_owned());
        }
        let found = shortfalls(&source.effective, &target.effective).join("; ");
        let lacks_configs = !shortfalls(&source.effective, &unlimited).is_empty();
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

/// Returns the configs in the order of `names`: those in `keys`, or else all.
async fn describe(
    client: &Client,
    names: &[String],
    keys: Option<&[String]>,
) -> Result<Vec<Described>, Error> {
    let query = ConfigQuery { keys, ..ConfigQuery::new(ConfigResourceType::Topic, names) };
    let mut all: BTreeMap<String, Described> = BTreeMap::new();
    for (name, result) in client.describe_configs(query).await? {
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
mod tests {
    use super::*;
    use crate::fake::FakeKafka;
    use crate::fake::broker::FakeBroker;

    fn configs(text: &str) -> TopicConfigs {
        let pairs = text.split_whitespace().filter_map(|it| it.split_once('='));
        pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    fn topic(inherited: &str, own: &str) -> Described {
        let effective = configs(&format!("{inherited} {own}"));
        Described { effective, overrides: configs(own), ..Described::default() }
    }

    /// The target has no earlier measurement, as after a restart of the operator.
    #[tokio::test(start_paused = true)]
    async fn raises_inherited_retention_of_unmanaged_copies() {
        let names = ["history", "managed", "unknown"].map(str::to_owned);
        let inherited =
            |ms: &str| configs(&format!("{POLICY}=delete retention.bytes=-1 retention.ms={ms}"));
        for (repairs, expected) in [(true, ["20", "9", "9"]), (false, ["9"; 3])] {
            let (source, kafka) = (FakeKafka::default(), FakeKafka::default());
            source.state().groups.extend(names[..2].iter().map(|it| (it.clone(), inherited("20"))));
            kafka.state().groups.extend(names.clone().map(|it| (it, inherited("9"))));
            let target = MirrorTarget {
                admin: kafka.admin(),
                filter: NameFilter { include: vec!["*".to_owned()], exclude: Vec::new() },
                may_compare: Box::new(|_| true),
                may_create: Box::new(|_| true),
                reference_topic: String::new(),
                replicas: -1,
                existing_before: None,
                unread_before: BTreeMap::new(),
                has_started_unchecked: false,
                managed: ["managed".to_owned()].into(),
                repairs,
            };
            let retention =
                || names.each_ref().map(|it| kafka.state().groups[it]["retention.ms"].clone());
            target.compare(&source.admin().client, &names, &mut Copies::default()).await.unwrap();
            assert_eq!(retention(), expected);
            target.protect(None, names.to_vec()).await.unwrap();
            assert_eq!(retention(), ["-1", "9", "-1"]);
        }
    }

    #[test]
    fn tells_chosen_retention_from_missing_configs() {
        let with =
            |own: &str| topic("cleanup.policy=delete retention.ms=9 retention.bytes=-1", own);
        for (source, target, expected) in [
            (with(""), "", (0, 0)),
            (with(""), "retention.bytes=5", (0, 1)),
            (with("retention.ms=-1"), "retention.bytes=5", (1, 0)),
            (with("cleanup.policy=compact"), "cleanup.policy=delete retention.ms=5", (1, 0)),
            (Described::default(), "", (1, 0)),
        ] {
            let mut copies = Copies::default();
            copies.compare("t", &source, &with(target));
            let counts = (copies.configs_not_copied.count, copies.shorter_retention.count);
            assert_eq!(counts, expected, "{target}");
        }
    }

    #[test]
    fn copies_dynamic_broker_configs_and_segment_size() {
        let source = Described { dynamic: configs("segment.bytes=5"), ..Described::default() };
        assert_eq!(source.for_copy(&configs("")), configs("segment.bytes=1048576"));
        assert_eq!(topic("segment.bytes=9", "").additions(&source).len(), 1);
    }

    #[test]
    fn copies_inherited_configs_and_keeps_overrides_of_target() {
        let source = topic("retention.ms=-1", "segment.ms=5 message.format.version=3.0-IV1");
        let created = source.for_copy(&configs("retention.ms=9"));
        assert_eq!(created, configs("retention.ms=-1 segment.ms=5"));
        assert!(topic("retention.ms=9", "").additions(&source).keys().eq(["retention.ms"]));
        assert!(topic("", "retention.ms=9").additions(&source).is_empty());
        assert!(Described::default().additions(&source).is_empty());
    }

    #[test]
    fn unchecked_copy_keeps_at_least_as_much_as_source() {
        for (source, own, expected) in [
            ("", "", "retention.ms=-1"),
            ("", "retention.ms=5", ""),
            ("cleanup.policy=compact retention.ms=9", "", "retention.ms=-1"),
            ("cleanup.policy=delete retention.ms=20", "", "retention.ms=20"),
            ("cleanup.policy=delete retention.ms=5", "", ""),
        ] {
            let copy = topic("cleanup.policy=delete retention.ms=9 retention.bytes=-1", own);
            let added = copy.additions(&topic(source, "").without_policy());
            let added: TopicConfigs =
                added.into_iter().map(|(name, value)| (name, value.unwrap())).collect();
            assert_eq!(added, configs(expected), "{source}");
        }
    }
}
