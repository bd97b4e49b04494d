//! The parts of a node that use the cluster's bucket.

use std::sync::Arc;

use barnabas_backups::Backups;
use barnabas_metadata::LiveConfig;
use barnabas_metadata::image::{ImageChanges, TopicChange};
use barnabas_restore::{ListenerGate, Restorer};
use barnabas_tiered_storage::{ClusterBucket, TieredStorage};

/// Tiered storage, backups and restores. [`open`](crate::tiered_storage::open) fills them in.
#[derive(Debug)]
pub(crate) struct BucketServices {
    pub(crate) bucket: Option<Arc<ClusterBucket>>,
    /// Uploads and remote retention. Only on brokers.
    pub(crate) tiered_storage: Option<Arc<TieredStorage>>,
    /// Backups and the sweeper. Only on brokers.
    pub(crate) backups: Option<Arc<Backups>>,
    pub(crate) restorer: Option<Arc<Restorer>>,
    /// Also exists without a bucket, so that removing the settings does not end a restore's hold.
    pub(crate) listener_gate: Arc<ListenerGate>,
}

impl BucketServices {
    /// The state of a node without a bucket.
    pub(super) fn new(static_config: &LiveConfig) -> Self {
        Self {
            bucket: None,
            tiered_storage: None,
            backups: None,
            restorer: None,
            listener_gate: Arc::new(ListenerGate::new(static_config)),
        }
    }

    /// Wakes the tasks that `changes` may give work. Call after the image is stored.
    pub(super) fn metadata_changed(&self, changes: &ImageChanges) {
        let affects_topics = !(changes.topics.is_empty() && changes.configs.is_empty());
        if let Some(tiered_storage) = &self.tiered_storage
            && affects_topics
        {
            tiered_storage.metadata_changed();
        }
        for change in changes.topics.values() {
            if let (Some(backups), TopicChange::Removed(topic)) = (&self.backups, change) {
                backups.topic_deleted(topic.id);
            }
        }
        // Fencing a broker passes its loads to other replicas.
        if let Some(restorer) = &self.restorer
            && (affects_topics || !changes.brokers.is_empty())
        {
            restorer.metadata_changed();
        }
    }

    /// Updates the gauges. Call before each scrape.
    pub(super) fn update_metrics(&self) {
        if let Some(tiered_storage) = &self.tiered_storage {
            tiered_storage.update_metrics();
        }
        if let Some(backups) = &self.backups {
            backups.update_metrics();
        }
    }

    /// The JSON status at an HTTP path, if this node has one.
    pub(super) fn status(&self, path: &str) -> Option<String> {
        match path {
            barnabas_backups::STATUS_PATH => {
                serde_json::to_string(&self.backups.as_ref()?.status()).ok()
            }
            barnabas_tiering::status::PATH => {
                serde_json::to_string(&self.tiered_storage.as_ref()?.status()).ok()
            }
            barnabas_tiering::restore_status::PATH => {
                serde_json::to_string(&self.restorer.as_ref()?.status()?).ok()
            }
            _ => None,
        }
    }
}
