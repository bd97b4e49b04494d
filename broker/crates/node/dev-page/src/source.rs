//! A read-only view of a broker.

use std::fmt::Debug;
use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_metrics::GroupLag;
use barnabas_partitions::{PartitionKey, Replica};
use futures::future::BoxFuture;

/// Provides the data of the summaries.
pub trait PageSource: Debug + Send + Sync {
    /// Returns the current metadata image.
    fn image(&self) -> Arc<Image>;

    /// Returns the local replica of a partition.
    fn replica(&self, key: &PartitionKey) -> Option<Arc<Replica>>;

    /// Measures the lag of up to `groups_max` groups that this broker coordinates.
    fn group_lags(self: Arc<Self>, groups_max: usize) -> BoxFuture<'static, Vec<GroupLag>>;
}
