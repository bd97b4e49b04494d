//! The durable state of restores from a backup.

use std::collections::BTreeMap;
use std::ops::Range;

use barnabas_wire::Uuid;

use crate::image::{ConfigResource, ConfigResourceType, Image, ResourceConfigs};
use crate::record::MetadataRecord;
use crate::reserved::{
    PLACEMENT_RESOURCE, RESTORE_RESOURCE, RESTORE_WARNING_RESOURCE, TOPIC_RESTORES_RESOURCE,
    numeric_name, record,
};

/// The broker config that names the source of a cluster restore.
pub const SOURCE_CONFIG: &str = "barnabas.restore.url";
/// The broker config that keeps a restore in [`RestorePhase::Held`].
pub const HOLD_CONFIG: &str = "barnabas.restore.hold.listeners";
/// How far the leader epochs of a restored or linked partition start above those of its source.
/// Clients ignore epochs below those they have seen, including later ones of the source.
pub const LEADER_EPOCH_GAP: i32 = 10_000;
/// The entry with the wall time at which the restore became [`RestorePhase::Independent`].
const END_TIME: &str = "end.time.ms";
/// Keeps an entry of [`RestoredLog`]s below the 32 KiB of a config value.
const LOGS_PER_ENTRY: usize = 500;

/// The progress of a cluster restore. Never decreases.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RestorePhase {
    /// The source is configured, but no generation is chosen yet.
    Pending,
    /// ACLs, credentials, configs and topics are being created.
    Metadata,
    /// The metadata is complete. Clients are rejected until [`HOLD_CONFIG`] is false.
    Held,
    /// Clients are served. Partitions may still load, and some records are only in the source.
    Serving,
    /// The source is no longer needed.
    Independent,
    /// The cluster already had topics, so nothing is restored.
    Refused,
}

/// The backup that a cluster is restored from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterRestore {
    /// The cluster that wrote the backup.
    pub source_cluster_id: String,
    /// The generation of the backup.
    pub generation: u64,
    /// The recovery point, in milliseconds since the Unix epoch.
    pub backup_time_ms: i64,
    /// Whether credentials are restored.
    pub has_credentials: bool,
}

/// The backup of its own cluster that a single topic is restored from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TopicRestore {
    /// The generation of the backup.
    pub generation: u64,
    /// The id of the topic in that generation.
    pub source_topic_id: Uuid,
}

/// What a restore of a cluster or a topic put into a partition. Stored while the topic exists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestoredLog {
    /// The id of the topic in the backup.
    pub source_topic_id: Uuid,
    /// The offsets of the backup.
    pub offsets: Range<i64>,
    /// Until this wall time, a group without an offset starts at the first of them.
    pub rewind_until_ms: i64,
}

/// Whether a cluster restore has yet to create topics or ACLs. `file` has the static configs.
#[must_use]
pub fn awaits_metadata(image: &Image, file: &BTreeMap<String, String>) -> bool {
    RestorePhase::of(image, file).is_some_and(|phase| phase <= RestorePhase::Metadata)
}

/// Whether the static configs in `file` name a backup to restore.
#[must_use]
pub fn has_source(file: &BTreeMap<String, String>) -> bool {
    file.get(SOURCE_CONFIG).is_some_and(|url| !url.trim().is_empty())
}

/// The effective value of [`HOLD_CONFIG`] for the whole cluster.
#[must_use]
pub fn holds_listeners(image: &Image, file: &BTreeMap<String, String>) -> bool {
    let dynamic = image.configs.value(&ConfigResource::default_broker(), HOLD_CONFIG);
    let value = dynamic.or_else(|| file.get(HOLD_CONFIG).map(|text| text.trim()));
    value.is_some_and(|text| text.eq_ignore_ascii_case("true"))
}

/// Whether retention is suspended, so that a user can review it before restored records expire.
#[must_use]
pub fn suspends_retention(image: &Image) -> bool {
    RestorePhase::stored(image).is_some_and(|phase| phase <= RestorePhase::Held)
}

/// The wall time before which the retention of no group offset starts: the end of the cluster
/// restore, `i64::MAX` until that is stored, or `i64::MIN` if the cluster was not restored.
#[must_use]
pub fn offset_retention_start_ms(image: &Image) -> i64 {
    match RestorePhase::stored(image) {
        None | Some(RestorePhase::Refused) => i64::MIN,
        Some(_) => end_time_ms(image).unwrap_or(i64::MAX),
    }
}

/// The wall time at which the cluster restore ended. Releases up to 0.4.0 did not store it.
#[must_use]
pub fn end_time_ms(image: &Image) -> Option<i64> {
    entries(image, RESTORE_RESOURCE)?.get(END_TIME)?.parse().ok()
}

/// The record that stores the [`end_time_ms`].
#[must_use]
pub fn end_time_record(wall_ms: i64) -> MetadataRecord {
    record(RESTORE_RESOURCE, END_TIME, Some(wall_ms.to_string()))
}

/// Whether [`PLACEMENT_RESOURCE`] exists.
#[must_use]
pub fn has_legacy_placement(image: &Image) -> bool {
    entries(image, PLACEMENT_RESOURCE).is_some()
}

/// The record that creates or deletes [`PLACEMENT_RESOURCE`].
#[must_use]
pub fn legacy_placement_record(exists: bool) -> MetadataRecord {
    record(PLACEMENT_RESOURCE, "scheme", exists.then(|| "masked".to_owned()))
}

/// The warning that was stored when the cluster restore pinned its backup.
#[must_use]
pub fn restore_warning(image: &Image) -> Option<&str> {
    entries(image, RESTORE_WARNING_RESOURCE)?.get("message").map(String::as_str)
}

/// The record that stores the [`restore_warning`].
#[must_use]
pub fn warning_record(message: String) -> MetadataRecord {
    record(RESTORE_WARNING_RESOURCE, "message", Some(message))
}

/// Renames the resources in this module's `records` so that Apache Kafka can replay them. A
/// resource that exists keeps its name. So do restores at format level 0, where release 0.5.0 would
/// write the other name after a rollback, and hide them.
pub fn use_numeric_names(image: &Image, records: &mut [MetadataRecord]) {
    for record in records {
        if let MetadataRecord::Config(config) = record
            && config.resource_type == ConfigResourceType::Broker.value()
            && let Some(numeric) = numeric_name(&config.resource_name)
            && configs_of(image, &config.resource_name).is_none()
            && (image.format_level() > 0 || config.resource_name == PLACEMENT_RESOURCE)
        {
            numeric.clone_into(&mut config.resource_name);
        }
    }
}

impl RestorePhase {
    const STORED: [Self; 5] =
        [Self::Metadata, Self::Held, Self::Serving, Self::Independent, Self::Refused];

    /// The current phase, or `None` if no restore was requested. `file` has the static configs.
    #[must_use]
    pub fn of(image: &Image, file: &BTreeMap<String, String>) -> Option<Self> {
        let initial = if image.topics.is_empty() { Self::Pending } else { Self::Refused };
        Self::stored(image).or(has_source(file).then_some(initial))
    }

    /// The phase in the metadata log.
    #[must_use]
    pub fn stored(image: &Image) -> Option<Self> {
        let name = entries(image, RESTORE_RESOURCE)?.get("phase")?;
        Self::STORED.into_iter().find(|phase| phase.name() == name)
    }

    /// The record that stores this phase.
    #[must_use]
    pub fn record(self) -> MetadataRecord {
        record(RESTORE_RESOURCE, "phase", Some(self.name().to_owned()))
    }

    fn name(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Metadata => "metadata",
            Self::Held => "held",
            Self::Serving => "serving",
            Self::Independent => "independent",
            Self::Refused => "refused",
        }
    }
}

impl ClusterRestore {
    /// The pinned backup, from [`RestorePhase::Metadata`] on.
    #[must_use]
    pub fn of(image: &Image) -> Option<Self> {
        let entries = entries(image, RESTORE_RESOURCE)?;
        Some(Self {
            source_cluster_id: entries.get("source.cluster.id")?.clone(),
            generation: entries.get("generation")?.parse().ok()?,
            backup_time_ms: entries.get("backup.time.ms")?.parse().ok()?,
            has_credentials: entries.get("credentials")?.parse().ok()?,
        })
    }

    /// The records that pin this backup.
    #[must_use]
    pub fn records(&self) -> Vec<MetadataRecord> {
        let entries = [
            ("source.cluster.id", self.source_cluster_id.clone()),
            ("generation", self.generation.to_string()),
            ("backup.time.ms", self.backup_time_ms.to_string()),
            ("credentials", self.has_credentials.to_string()),
        ];
        entries.map(|(name, value)| record(RESTORE_RESOURCE, name, Some(value))).into()
    }
}

impl TopicRestore {
    /// Topic restores by the id of the new topic. Finished ones remain until the next one starts.
    #[must_use]
    pub fn all(image: &Image) -> BTreeMap<Uuid, Self> {
        let parse = |(topic_id, value): (&String, &String)| {
            let (generation, source) = value.split_once(' ')?;
            let (generation, source_topic_id) = (generation.parse().ok()?, source.parse().ok()?);
            Some((topic_id.parse::<Uuid>().ok()?, Self { generation, source_topic_id }))
        };
        entries(image, TOPIC_RESTORES_RESOURCE).into_iter().flatten().filter_map(parse).collect()
    }

    /// The record that stores this restore for the new topic.
    #[must_use]
    pub fn record(self, topic_id: Uuid) -> MetadataRecord {
        let value = format!("{} {}", self.generation, self.source_topic_id);
        record(TOPIC_RESTORES_RESOURCE, &topic_id.to_string(), Some(value))
    }

    /// The record that removes the restore of a topic.
    #[must_use]
    pub fn removal(topic_id: Uuid) -> MetadataRecord {
        record(TOPIC_RESTORES_RESOURCE, &topic_id.to_string(), None)
    }
}

impl RestoredLog {
    /// `None` if no restore created the partition, or one by release 0.5.0 or earlier.
    #[must_use]
    pub fn of(image: &Image, topic_id: Uuid, partition: i32) -> Option<Self> {
        let (entries, index) =
            (entries(image, TOPIC_RESTORES_RESOURCE)?, partition.try_into().ok()?);
        let mut fields = entries.get(&Self::key(topic_id, index))?.split(' ');
        let source_topic_id = fields.next()?.parse().ok()?;
        let rewind_until_ms = fields.next()?.parse().ok()?;
        let (start, end) = fields.nth(index % LOGS_PER_ENTRY)?.split_once('-')?;
        Some(Self {
            source_topic_id,
            offsets: start.parse().ok()?..end.parse().ok()?,
            rewind_until_ms,
        })
    }

    /// The records that store the logs of a topic, given the offsets of each partition.
    pub fn records(
        topic_id: Uuid,
        source_topic_id: Uuid,
        rewind_until_ms: i64,
        offsets: &[Range<i64>],
    ) -> impl Iterator<Item = MetadataRecord> {
        offsets.chunks(LOGS_PER_ENTRY).enumerate().map(move |(number, logs)| {
            let logs: Vec<_> = logs.iter().map(|it| format!("{}-{}", it.start, it.end)).collect();
            let value = format!("{source_topic_id} {rewind_until_ms} {}", logs.join(" "));
            let key = Self::key(topic_id, number * LOGS_PER_ENTRY);
            record(TOPIC_RESTORES_RESOURCE, &key, Some(value))
        })
    }

    /// The records that remove the logs of deleted topics.
    pub fn removals(image: &Image) -> impl Iterator<Item = MetadataRecord> {
        let keys = entries(image, TOPIC_RESTORES_RESOURCE).into_iter().flat_map(|it| it.keys());
        let is_deleted = |key: &&String| {
            let id = key.split_once('/').and_then(|(id, _)| id.parse().ok());
            id.is_some_and(|id| image.topics.by_id(id).is_none())
        };
        keys.filter(is_deleted).map(|key| record(TOPIC_RESTORES_RESOURCE, key, None))
    }

    fn key(topic_id: Uuid, partition: usize) -> String {
        format!("{topic_id}/{}", partition / LOGS_PER_ENTRY)
    }
}

fn entries<'a>(image: &'a Image, resource: &str) -> Option<&'a ResourceConfigs> {
    configs_of(image, resource).or_else(|| configs_of(image, numeric_name(resource)?))
}

fn configs_of<'a>(image: &'a Image, resource: &str) -> Option<&'a ResourceConfigs> {
    let resource_type = ConfigResourceType::Broker;
    let resource = ConfigResource { resource_type, name: resource.to_owned() };
    image.configs.get(&resource).map(AsRef::as_ref)
}
