//! The groups of this broker: the shards of `__consumer_offsets`.

mod cluster;
mod placement;
mod settings;
mod state_machine;
mod topic;

pub use settings::GroupSettings;
pub use topic::{OFFSETS_TOPIC, partition_for};

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_groups::{Census, Coordinator, Progress};
use barnabas_metadata::Image;
use barnabas_metadata::image::{Changes, TopicChange};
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
    /// A coordinator without shards: they come with the metadata, see [`Self::apply`].
    #[must_use]
    pub fn new(node_id: i32, settings: GroupSettings, partitions: Arc<Partitions>) -> Self {
        let (cluster, log) = (CurrentCluster::new(settings.bounds.clone()), settings.log);
        let config = ShardConfig { core: settings.core.clone(), cluster: cluster.clone() };
        let shards = Shards::new(OFFSETS_TOPIC, node_id, Arc::clone(&partitions), config, log);
        Self { settings, partitions, cluster, shards }
    }

    /// `__consumer_offsets`, as it is to be made.
    #[must_use]
    pub fn topic(&self) -> CreatableTopic {
        topic::definition(&self.settings)
    }

    /// Follows the leadership of `__consumer_offsets` and the topics. To be called with every
    /// published image in turn, after the partitions have been.
    pub fn apply(&self, image: &Arc<Image>, changes: &Changes) {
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
                shard.alone(|core, now_ms, step| {
                    core.topics_deleted(&deleted, step);
                    core.share_topics_deleted(&deleted, now_ms, step);
                });
            }
        }
    }

    /// The shard of a group.
    ///
    /// # Errors
    /// NOT_COORDINATOR when another broker has it, COORDINATOR_NOT_AVAILABLE before there is a
    /// topic, COORDINATOR_LOAD_IN_PROGRESS while its log is being opened.
    pub fn shard_of(&self, image: &Image, group: &str) -> Result<Arc<GroupShard>, ErrorCode> {
        let number = partition_for(image, group).ok_or(ErrorCode::COORDINATOR_NOT_AVAILABLE)?;
        self.shards.get(image, number)
    }

    /// All shards, in order of their partitions.
    #[must_use]
    pub fn all(&self) -> Vec<Arc<GroupShard>> {
        self.shards.all()
    }

    /// Gives up all groups, because the broker stops.
    pub fn stop(&self) {
        self.shards.stop();
    }

    /// Runs the timers of all groups for as long as the broker runs.
    pub async fn run_timers(self: Arc<Self>) {
        self.shards.run_timers().await;
    }

    /// A partition of `__consumer_offsets` has got a marker up to `end_offset`: the offsets of the
    /// transaction count from now on, or never.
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
    /// Its groups and offsets in numbers; none while it is not active.
    #[must_use]
    pub fn census(&self) -> Census {
        self.inspect(Coordinator::census).unwrap_or_default()
    }

    /// How far its next groups behind a name have read; nothing while it is not active. Clients
    /// wait meanwhile.
    #[must_use]
    pub fn progress(&self, behind: Option<&str>, groups_max: usize) -> Vec<Progress> {
        self.inspect(|core| core.progress(behind, groups_max)).unwrap_or_default()
    }

    /// Its share groups with their partitions, see [`Coordinator::share_groups`]; none while it is
    /// not active. Clients wait meanwhile.
    #[must_use]
    pub fn share_groups(
        &self,
        groups_max: usize,
        partitions_max: usize,
    ) -> Vec<(String, barnabas_groups::Partitions)> {
        self.inspect(|core| core.share_groups(groups_max, partitions_max)).unwrap_or_default()
    }
}
