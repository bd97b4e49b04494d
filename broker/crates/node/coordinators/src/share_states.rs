//! The state of share partitions that this broker coordinates: the shards of `__share_group_state`
//! (`ShareCoordinatorService`).

mod persister;
mod requests;
mod settings;
mod state_machine;
mod topic;

pub use self::persister::{Persister, StateRequest};
pub use self::settings::ShareSettings;
pub use self::topic::{SHARE_STATE_TOPIC, share_coordinator_of, share_state_partition_for};

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_metadata::image::{ImageChanges, TopicChange};
use barnabas_partitions::Partitions;
use barnabas_shares::{Coordinator, ShareKey};
use barnabas_wire::api::create_topics::CreatableTopic;
use barnabas_wire::{ErrorCode, Uuid};

use crate::Shard;
use crate::shards::Shards;

/// All share partitions whose state this broker keeps.
#[derive(Debug)]
pub struct ShareCoordinator {
    settings: ShareSettings,
    partitions: Arc<Partitions>,
    shards: Shards<Coordinator>,
}

impl ShareCoordinator {
    /// Creates a coordinator without shards. [`Self::apply`] adds them.
    #[must_use]
    pub fn new(node_id: i32, settings: ShareSettings, partitions: Arc<Partitions>) -> Self {
        let (core, log) = (settings.core, settings.log);
        let shards = Shards::new(SHARE_STATE_TOPIC, node_id, Arc::clone(&partitions), core, log);
        Self { settings, partitions, shards }
    }

    /// The creation request for `__share_group_state`.
    #[must_use]
    pub fn topic(&self) -> CreatableTopic {
        topic::definition(&self.settings)
    }

    /// Applies `__share_group_state` leadership changes and topic deletions. Call with every
    /// published image, in order, after applying it to the partitions.
    pub fn apply(&self, image: &Image, changes: &ImageChanges) {
        self.shards.apply(image);
        let deleted = changes.topics.values().filter_map(|change| match change {
            TopicChange::Removed(topic) => Some(topic.id),
            TopicChange::Changed(_) => None,
        });
        let deleted: BTreeSet<Uuid> = deleted.collect();
        if !deleted.is_empty() {
            for shard in self.shards.all() {
                shard.run_internal(|core, _, records| core.topics_deleted(&deleted, records));
            }
        }
    }

    /// All shards, in order of their partitions.
    #[must_use]
    pub fn all(&self) -> Vec<Arc<Shard<Coordinator>>> {
        self.shards.all()
    }

    /// Unloads all shards at shutdown.
    pub fn stop(&self) {
        self.shards.stop();
    }

    /// Runs timers, and deletes old records, for as long as the broker runs.
    pub async fn run(self: Arc<Self>) {
        tokio::join!(self.shards.run_timers(), self.prune_loop());
    }

    fn shard_of(
        &self,
        image: &Image,
        key: &ShareKey,
    ) -> Result<Arc<Shard<Coordinator>>, ErrorCode> {
        let number = share_state_partition_for(image, key);
        self.shards.get(image, number.ok_or(ErrorCode::NOT_COORDINATOR)?)
    }

    async fn prune_loop(&self) {
        let mut pruned: BTreeMap<i32, i64> = BTreeMap::new();
        loop {
            tokio::time::sleep(self.settings.prune_interval).await;
            for shard in self.shards.all() {
                // This waits until the superseding records are committed.
                let redundant = shard.query(|core, _| core.redundant_below()).await;
                let Ok(below) = redundant else { continue };
                if pruned.insert(shard.partition(), below) != Some(below) {
                    shard.prune(below).await;
                }
            }
        }
    }
}
