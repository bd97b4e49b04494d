//! Restores metadata from a backup.
//!
//! Restored partitions are created without a leader. The first replica that reports a complete log
//! is elected.

mod links;
mod records;
#[cfg(test)]
mod tests;
mod topics;

pub use barnabas_metadata::restore::restore_warning;

use std::ops::Range;
use std::sync::Arc;

use barnabas_metadata::EXTENSIONS_FEATURE;
use barnabas_metadata::image::{Image, ResourceConfigs};
use barnabas_metadata::record::MetadataRecord;
use barnabas_metadata::restore::{
    ClusterRestore, RestorePhase, TopicRestore, end_time_ms, end_time_record, holds_listeners,
    use_numeric_names, warning_record,
};
use barnabas_wire::{ErrorCode, Uuid};

use crate::{ApiError, Controller, ControllerResult};

/// A step of a restore. Sent within the process of the active controller; not a Kafka API.
#[derive(Clone, Debug, PartialEq)]
pub enum RestoreRequest {
    /// Writes the next batch of a cluster's metadata. Repeat until the phase is past
    /// [`RestorePhase::Metadata`].
    Cluster(Arc<RestoredCluster>),
    /// Stores a later phase.
    Advance(RestorePhase),
    /// Creates one topic with a new id.
    Topic {
        /// The topic under its new name.
        topic: RestoredTopic,
        /// The generation that has its records.
        generation: u64,
        /// Only checks the request.
        validate_only: bool,
    },
}

/// The outcome of a [`RestoreRequest`]: the new id if a single topic was created.
pub type RestoreResponse = Result<Option<Uuid>, ApiError>;

/// The metadata of a backup.
#[derive(Debug, PartialEq)]
pub struct RestoredCluster {
    /// The backup.
    pub source: ClusterRestore,
    /// The source of ACLs, credentials, quotas, producer ids, links and configs other than those
    /// of topics.
    pub image: Image,
    /// The topics whose records are in the backup.
    pub topics: Vec<RestoredTopic>,
    /// The source's cleanup policy and retention for topics without overrides.
    pub topic_defaults: ResourceConfigs,
    /// The number of active brokers that placement waits for.
    pub brokers: usize,
    /// What the user should know about this backup. See [`restore_warning`].
    pub warning: Option<String>,
}

/// A topic of a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestoredTopic {
    /// The name to create.
    pub name: String,
    /// The id in the backup.
    pub id: Uuid,
    /// Config overrides.
    pub configs: ResourceConfigs,
    /// Capped at the number of registered brokers.
    pub replication_factor: i16,
    /// The last leader epoch of each partition.
    pub leader_epochs: Vec<i32>,
    /// The offsets of each partition.
    pub offsets: Vec<Range<i64>>,
    /// Until this wall time, a group without an offset starts at the first restored record.
    pub rewind_until_ms: i64,
    /// The end offset of each partition, if the logs may have producers of a link's source.
    pub copy_ends: Option<Vec<i64>>,
}

impl Controller {
    pub(crate) fn restore(
        &mut self,
        request: &RestoreRequest,
    ) -> ControllerResult<RestoreResponse> {
        let outcome = match request {
            RestoreRequest::Cluster(backup) => {
                self.restore_cluster(backup).map(|records| (records, None))
            }
            RestoreRequest::Advance(phase) => {
                self.advance_restore(*phase).map(|records| (records, None))
            }
            RestoreRequest::Topic { topic, generation, validate_only } => {
                let source = TopicRestore { generation: *generation, source_topic_id: topic.id };
                self.restore_topic(topic, source).map(|(records, id)| {
                    if *validate_only { (Vec::new(), None) } else { (records, Some(id)) }
                })
            }
        };
        match outcome {
            Ok((mut records, id)) => {
                use_numeric_names(&self.state, &mut records);
                ControllerResult::new(records, Ok(id))
            }
            Err(error) => ControllerResult::new(Vec::new(), Err(error)),
        }
    }

    /// The end time of a restore that an earlier release has finished. Its real one is unknown, and
    /// a later one only keeps group offsets for longer.
    pub(crate) fn missing_restore_end(&self) -> Vec<MetadataRecord> {
        let is_missing = RestorePhase::stored(&self.state) == Some(RestorePhase::Independent)
            && end_time_ms(&self.state).is_none();
        let mut records = Vec::from_iter(is_missing.then(|| end_time_record(self.wall_ms)));
        use_numeric_names(&self.state, &mut records);
        records
    }

    /// Each batch follows from the state alone, so a new controller resumes where this one stops.
    fn restore_cluster(&self, backup: &RestoredCluster) -> Result<Vec<MetadataRecord>, ApiError> {
        let phase = RestorePhase::of(&self.state, &self.config.file);
        if phase.is_none_or(|phase| phase > RestorePhase::Metadata) {
            return Ok(Vec::new());
        }
        self.check_unmixed("restores", ErrorCode::INVALID_REQUEST)?;
        self.check_restorable(backup)?;
        if phase == Some(RestorePhase::Pending) {
            let mut records = backup.source.records();
            records.extend(backup.warning.clone().map(warning_record));
            records.push(RestorePhase::Metadata.record());
            return Ok(records);
        }
        let is_held = holds_listeners(&self.state, &self.config.file);
        // No topic exists before the ACLs that protect it.
        let mut batch = records::missing(&self.state, &backup.image, is_held);
        if batch.is_empty() {
            batch = records::kept_defaults(self.layers(), &backup.topic_defaults);
        }
        if batch.is_empty() {
            batch = links::missing(&self.state, backup);
        }
        if batch.is_empty() {
            batch = self.missing_topics(backup)?;
        }
        if batch.is_empty() {
            batch.push(if is_held { RestorePhase::Held } else { RestorePhase::Serving }.record());
        }
        Ok(batch)
    }

    fn check_restorable(&self, backup: &RestoredCluster) -> Result<(), ApiError> {
        let version = backup.image.features.metadata_version_or_oldest();
        let active = self.state.cluster.brokers().filter(|broker| broker.is_active()).count();
        let pinned = ClusterRestore::of(&self.state);
        let message = if let Some(pinned) = pinned.filter(|pinned| *pinned != backup.source) {
            format!(
                "the restore started with generation {} of cluster {}: revert the changes to the \
                 source and the key, or start again with empty volumes",
                pinned.generation, pinned.source_cluster_id
            )
        } else if self.metadata_version().level() < version.level() {
            format!("the backup needs metadata.version {version}: format the cluster with it")
        } else if active < backup.brokers {
            format!(
                "waiting for brokers: {active} of {} are active; start the others or lower \
                 barnabas.restore.brokers",
                backup.brokers
            )
        } else if let level @ 1.. = backup.image.extensions_level()
            && let Err(reason) = self.check_supported(EXTENSIONS_FEATURE, level)
        {
            format!("the backup needs {EXTENSIONS_FEATURE} {level}, but {reason}")
        } else {
            return Ok(());
        };
        Err(ApiError::new(ErrorCode::INVALID_REQUEST, message))
    }

    fn advance_restore(&self, next: RestorePhase) -> Result<Vec<MetadataRecord>, ApiError> {
        // A partition may have started to load again since the coordinator's check.
        if next == RestorePhase::Independent
            && RestorePhase::stored(&self.state) == Some(RestorePhase::Serving)
            && let Some(topic) = self.state.topics.iter().find(|topic| topic.is_restoring())
        {
            let message = format!("topic {} is still loading: keep the source", topic.name);
            return Err(ApiError::new(ErrorCode::INVALID_REQUEST, message));
        }
        let is_allowed = match (RestorePhase::stored(&self.state), next) {
            (None, RestorePhase::Refused) => !self.state.topics.is_empty(),
            (Some(RestorePhase::Held), RestorePhase::Serving) => {
                !holds_listeners(&self.state, &self.config.file)
            }
            (Some(RestorePhase::Serving), RestorePhase::Independent) => {
                return Ok(vec![end_time_record(self.wall_ms), next.record()]);
            }
            _ => false,
        };
        Ok(if is_allowed { vec![next.record()] } else { Vec::new() })
    }
}
