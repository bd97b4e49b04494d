//! The group coordinator: this broker's shards of `__consumer_offsets`.

mod cluster;
mod placement;
mod settings;
mod state_machine;
mod topic;

pub use settings::GroupSettings;
pub use topic::{OFFSETS_TOPIC, partition_for};

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_groups::{Coordinator, GroupProgress, GroupStats};
use barnabas_metadata::Image;
use barnabas_metadata::image::{ImageChanges, TopicChange};
use barnabas_metadata::reserved::is_restore_resource;
use barnabas_partitions::{PartitionKey, Partitions};
use barnabas_wire::api::create_topics::CreatableTopic;
use barnabas_wire::{ErrorCode, Uuid};

use crate::Shard;
use crate::shards::Shards;
use cluster::CurrentCluster;
use state_machine::ShardConfig;

/// A partition of `__consumer_offsets` that this broker leads.
pub type GroupShard = Shard<Coordinator>;

/// All groups that this broker coordinates.
#[derive(Debug)]
pub struct GroupCoordinator {
    settings: GroupSettings,
    partitions: Arc<Partitions>,
    cluster: CurrentCluster,
    shards: Shards<Coordinator>,
}

impl GroupCoordinator {
    /// Creates a coordinator without shards. [`Self::apply`] adds them.
    #[must_use]
    pub fn new(node_id: i32, settings: GroupSettings, partitions: Arc<Partitions>) -> Self {
        let usage = Arc::clone(&partitions.usage);
        let (cluster, log) = (CurrentCluster::new(node_id, &settings.config, usage), settings.log);
        let config = ShardConfig { core: settings.core.clone(), cluster: cluster.clone() };
        let shards = Shards::new(OFFSETS_TOPIC, node_id, Arc::clone(&partitions), config, log);
        Self { settings, partitions, cluster, shards }
    }

    /// The creation request for `__consumer_offsets`.
    #[must_use]
    pub fn topic(&self) -> CreatableTopic {
        topic::definition(&self.settings)
    }

    /// Applies `__consumer_offsets` leadership changes and topic changes. Call with every published
    /// image, in order, after applying it to the partitions.
    pub fn apply(&self, image: &Arc<Image>, changes: &ImageChanges) {
        self.cluster.set(image, changes);
        self.shards.apply(image);
        let deleted: BTreeMap<Uuid, String> = changes
            .topics
            .values()
            .filter_map(|change| match change {
                TopicChange::Removed(topic) => Some((topic.id, topic.name.to_string())),
                TopicChange::Changed(_) => None,
            })
            .collect();
        if !deleted.is_empty() {
            for shard in self.all() {
                shard.run_internal(|core, now_ms, output| {
                    core.topics_deleted(&deleted, now_ms, output);
                    core.share_topics_deleted(&deleted, now_ms, output);
                });
            }
        }
        if changes.configs.iter().any(|it| is_restore_resource(&it.name)) {
            for shard in self.all() {
                shard.run_internal(|core, now_ms, output| {
                    core.restore_offsets(None, now_ms, output);
                });
            }
        }
    }

    /// The last applied image. Later operations of shards see this image or a newer one.
    #[must_use]
    pub fn image(&self) -> Arc<Image> {
        self.cluster.image()
    }

    /// Returns the shard of a group.
    ///
    /// # Errors
    ///
    /// Fails with NOT_COORDINATOR if another broker leads it, COORDINATOR_NOT_AVAILABLE if the
    /// topic does not exist, or COORDINATOR_LOAD_IN_PROGRESS while its log is being opened.
    pub fn shard_of(&self, image: &Image, group: &str) -> Result<Arc<GroupShard>, ErrorCode> {
        let number = partition_for(image, group).ok_or(ErrorCode::COORDINATOR_NOT_AVAILABLE)?;
        self.shards.get(image, number)
    }

    /// All shards, in order of their partitions.
    #[must_use]
    pub fn all(&self) -> Vec<Arc<GroupShard>> {
        self.shards.all()
    }

    /// Unloads all shards at shutdown.
    pub fn stop(&self) {
        self.shards.stop();
    }

    /// Runs the timers of all groups for as long as the broker runs.
    pub async fn run_timers(self: Arc<Self>) {
        self.shards.run_timers().await;
    }

    /// Applies a transaction marker appended to `__consumer_offsets` up to `end_offset`, which
    /// commits or discards the producer's pending offsets.
    pub(crate) fn transaction_ended(
        &self,
        partition: &PartitionKey,
        producer_id: i64,
        is_committed: bool,
        end_offset: i64,
    ) {
        if let Some(shard) = self.all().iter().find(|shard| shard.is_current(partition)) {
            shard.transaction_ended(producer_id, is_committed, end_offset);
        }
    }
}

impl GroupShard {
    /// Group and offset counts. Empty while the shard is inactive.
    #[must_use]
    pub fn stats(&self) -> GroupStats {
        self.inspect(Coordinator::stats).unwrap_or_default()
    }

    /// The offsets of the groups whose ids sort after `after`. Empty while the shard is inactive.
    /// Blocks the shard's requests while it runs.
    #[must_use]
    pub fn progress(&self, after: Option<&str>, groups_max: usize) -> Vec<GroupProgress> {
        self.inspect(|core| core.progress(after, groups_max)).unwrap_or_default()
    }

    /// See [`Coordinator::share_groups`]. Empty while the shard is inactive. Blocks the shard's
    /// requests while it runs.
    #[must_use]
    pub fn share_groups(
        &self,
        groups_max: usize,
        partitions_max: usize,
    ) -> Vec<(String, barnabas_groups::Partitions)> {
        self.inspect(|core| core.share_groups(groups_max, partitions_max)).unwrap_or_default()
    }
}
