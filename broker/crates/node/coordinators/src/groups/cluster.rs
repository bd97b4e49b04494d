//! The view of cluster metadata that is passed to groups.

use std::collections::BTreeMap;
use std::sync::{Arc, RwLock};

use barnabas_groups::{Cluster, GROUPS_MAX, Topic};
use barnabas_metadata::image::{ConfigResource, ImageChanges, TopicImage};
use barnabas_metadata::restore::{RestoredLog, offset_retention_start_ms};
use barnabas_metadata::usage::{Meter, Occupancy};
use barnabas_metadata::{Image, LiveConfig};
use barnabas_partitions::UsageLimits;
use barnabas_runtime::Unpoisoned;
use barnabas_wire::Uuid;

/// Per-group configs, each with the broker configs for its minimum and maximum.
const GROUP_CONFIGS: [(&str, &str, &str); 9] = [
    (
        "consumer.assignment.interval.ms",
        "group.consumer.min.assignment.interval.ms",
        "group.consumer.max.assignment.interval.ms",
    ),
    (
        "consumer.heartbeat.interval.ms",
        "group.consumer.min.heartbeat.interval.ms",
        "group.consumer.max.heartbeat.interval.ms",
    ),
    (
        "consumer.session.timeout.ms",
        "group.consumer.min.session.timeout.ms",
        "group.consumer.max.session.timeout.ms",
    ),
    (
        "share.assignment.interval.ms",
        "group.share.min.assignment.interval.ms",
        "group.share.max.assignment.interval.ms",
    ),
    (
        "share.heartbeat.interval.ms",
        "group.share.min.heartbeat.interval.ms",
        "group.share.max.heartbeat.interval.ms",
    ),
    (
        "share.session.timeout.ms",
        "group.share.min.session.timeout.ms",
        "group.share.max.session.timeout.ms",
    ),
    (
        "streams.assignment.interval.ms",
        "group.streams.min.assignment.interval.ms",
        "group.streams.max.assignment.interval.ms",
    ),
    (
        "streams.heartbeat.interval.ms",
        "group.streams.min.heartbeat.interval.ms",
        "group.streams.max.heartbeat.interval.ms",
    ),
    (
        "streams.session.timeout.ms",
        "group.streams.min.session.timeout.ms",
        "group.streams.max.session.timeout.ms",
    ),
];

/// The per-group standby count config and the broker config for its maximum.
const STANDBYS: (&str, &str) =
    ("streams.num.standby.replicas", "group.streams.max.standby.replicas");

/// The latest metadata view, shared by all shards.
#[derive(Clone, Debug)]
pub(super) struct CurrentCluster(Arc<RwLock<Arc<View>>>);

/// A metadata image with its topics version.
#[derive(Debug)]
struct View {
    node_id: i32,
    image: Arc<Image>,
    topics_version: i64,
    config: LiveConfig,
    bounds: ConfigBounds,
    usage: Arc<UsageLimits>,
}

/// The range to which each per-group config is clamped.
#[derive(Clone, Debug)]
struct ConfigBounds(Arc<BTreeMap<&'static str, (i32, i32)>>);

impl ConfigBounds {
    fn new(config: &LiveConfig) -> Self {
        let bounds =
            GROUP_CONFIGS.map(|(name, min, max)| (name, (config.int(min), config.int(max))));
        let mut bounds = BTreeMap::from(bounds);
        let (standbys, standbys_max) = STANDBYS;
        bounds.insert(standbys, (0, config.int(standbys_max)));
        let interval_min_ms = config.int("group.streams.min.task.offset.interval.ms");
        bounds.insert("streams.task.offset.interval.ms", (interval_min_ms, i32::MAX));
        Self(Arc::new(bounds))
    }
}

impl CurrentCluster {
    /// A cluster without topics.
    pub(super) fn new(node_id: i32, config: &LiveConfig, usage: Arc<UsageLimits>) -> Self {
        let (config, bounds) = (config.clone(), ConfigBounds::new(config));
        let view =
            View { node_id, image: Arc::default(), topics_version: 0, config, bounds, usage };
        Self(Arc::new(RwLock::new(Arc::new(view))))
    }

    pub(super) fn get(&self) -> Arc<dyn Cluster> {
        Arc::clone(&*self.0.read().unpoisoned()) as Arc<dyn Cluster>
    }

    pub(super) fn image(&self) -> Arc<Image> {
        Arc::clone(&self.0.read().unpoisoned().image)
    }

    pub(super) fn set(&self, image: &Arc<Image>, changes: &ImageChanges) {
        let mut view = self.0.write().unpoisoned();
        let count = |image: &Image, id: &[u8; 16]| {
            image.topics.by_id(Uuid(*id)).map(|topic| topic.partitions.len())
        };
        let has_changed =
            changes.topics.keys().any(|id| count(&view.image, id) != count(image, id));
        *view = Arc::new(View {
            node_id: view.node_id,
            image: Arc::clone(image),
            topics_version: view.topics_version + i64::from(has_changed),
            config: view.config.with_image(view.node_id, image),
            bounds: view.bounds.clone(),
            usage: Arc::clone(&view.usage),
        });
    }
}

impl Cluster for View {
    fn topic_by_name(&self, name: &str) -> Option<Topic> {
        self.image.topics.by_name(name).map(|topic| group_topic(topic))
    }

    fn topic(&self, id: Uuid) -> Option<Topic> {
        self.image.topics.by_id(id).map(|topic| group_topic(topic))
    }

    fn link_of(&self, topic: Uuid) -> Option<&str> {
        let linked = self.image.links.topic(topic)?;
        linked.is_read_only().then_some(linked.link.as_str())
    }

    fn offset_retention_start_ms(&self) -> i64 {
        offset_retention_start_ms(&self.image)
    }

    fn has_backups(&self) -> bool {
        !self.config.text("barnabas.bucket.url").is_empty()
    }

    fn restored_from(&self, topic: Uuid, partition: i32) -> Option<(Uuid, i64)> {
        RestoredLog::of(&self.image, topic, partition)
            .map(|it| (it.source_topic_id, it.offsets.end))
    }

    fn admits_group(&self, group: &str, total: usize, count: &dyn Fn(&str) -> usize) -> bool {
        let shard = Occupancy::reserving_within(total, GROUPS_MAX);
        self.usage.admits(&self.image.tenants, Meter::Groups, group, shard, count)
    }

    fn topics_version(&self) -> i64 {
        self.topics_version
    }

    fn group_config(&self, group: &str, name: &str) -> Option<i32> {
        let group_override =
            self.group_config_text(group, name).and_then(|it| it.parse::<i32>().ok());
        let broker_default = || {
            let name = format!("group.{name}");
            self.config.is_set(&name).then(|| self.config.int(&name))
        };
        let (min, max) = self.bounds.0.get(name).copied().unwrap_or((i32::MIN, i32::MAX));
        group_override.map(|value| value.clamp(min, max.max(min))).or_else(broker_default)
    }

    fn group_config_text(&self, group: &str, name: &str) -> Option<&str> {
        self.image.configs.value(&ConfigResource::group(group), name)
    }
}

fn group_topic(topic: &TopicImage) -> Topic {
    Topic {
        id: topic.id,
        name: Arc::clone(&topic.name),
        partitions: i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX),
    }
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::image::{Delta, Provenance};
    use barnabas_metadata::record::{
        ConfigRecord, MetadataRecord, PartitionChangeRecord, PartitionRecord, TopicRecord,
    };
    use barnabas_metadata::restore::{RestorePhase, end_time_record};

    use super::*;

    const TOPIC: Uuid = Uuid([7; 16]);

    /// Applies the records and returns the resulting view.
    fn publish(
        current: &CurrentCluster,
        image: &mut Arc<Image>,
        records: Vec<MetadataRecord>,
    ) -> Arc<dyn Cluster> {
        let mut delta = Delta::new(image);
        for record in records {
            delta.replay(&record).unwrap();
        }
        let (next, changes) = delta.finish(Provenance::default());
        *image = Arc::new(next);
        current.set(image, &changes);
        current.get()
    }

    fn partition(partition_id: i32) -> MetadataRecord {
        PartitionRecord {
            partition_id,
            topic_id: TOPIC,
            replicas: vec![1],
            isr: vec![1],
            leader: 1,
            leader_epoch: 0,
            partition_epoch: 0,
            ..PartitionRecord::default()
        }
        .into()
    }

    fn start() -> (CurrentCluster, Arc<Image>) {
        (CurrentCluster::new(1, &LiveConfig::default(), Arc::default()), Arc::default())
    }

    #[test]
    fn restore_postpones_offset_retention() {
        let (current, mut image) = start();
        for (record, expected) in [(RestorePhase::Held.record(), i64::MAX), (end_time_record(7), 7)]
        {
            let cluster = publish(&current, &mut image, vec![record]);
            assert_eq!(cluster.offset_retention_start_ms(), expected);
        }
    }

    #[test]
    fn topics_version_ignores_leader_changes() {
        let (current, mut image) = start();
        let topic = TopicRecord { name: "t".to_owned(), topic_id: TOPIC };
        let created = publish(&current, &mut image, vec![topic.into(), partition(0)]);
        assert_eq!(created.topic_by_name("t").unwrap(), created.topic(TOPIC).unwrap());
        assert_eq!(created.topic(TOPIC).unwrap().partitions, 1);
        let election = PartitionChangeRecord {
            partition_id: 0,
            topic_id: TOPIC,
            leader: -1,
            ..PartitionChangeRecord::default()
        };
        let elected = publish(&current, &mut image, vec![election.into()]);
        assert_eq!(elected.topics_version(), created.topics_version());
        let extended = publish(&current, &mut image, vec![partition(1)]);
        assert!(extended.topics_version() > created.topics_version());
    }

    #[test]
    fn own_broker_config_overrides_cluster_default() {
        let (current, mut image) = start();
        let name = "consumer.assignment.interval.ms";
        for (broker, value, expected) in [("", "10", 10), ("2", "20", 10), ("1", " 30", 30)] {
            let config = ConfigRecord {
                resource_type: 4,
                resource_name: broker.to_owned(),
                name: format!("group.{name}"),
                value: Some(value.to_owned()),
            };
            let cluster = publish(&current, &mut image, vec![config.into()]);
            assert_eq!(cluster.group_config("g", name), Some(expected), "{broker}");
        }
    }

    #[test]
    fn clamps_group_configs() {
        let (current, mut image) = start();
        let name = "consumer.session.timeout.ms";
        for (value, expected) in [("50000", 50_000), ("1", 45_000), ("1000000", 60_000)] {
            let config = ConfigRecord {
                resource_type: 32,
                resource_name: "g".to_owned(),
                name: name.to_owned(),
                value: Some(value.to_owned()),
            };
            let cluster = publish(&current, &mut image, vec![config.into()]);
            assert_eq!(cluster.group_config("g", name), Some(expected), "{value}");
            assert_eq!(cluster.group_config("other", name), None);
        }
    }
}
