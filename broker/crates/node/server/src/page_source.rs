//! Connects the developer page to a node.

use std::sync::Arc;

use barnabas_dev_page::PageSource;
use barnabas_metadata::Image;
use barnabas_metrics::GroupLag;
use barnabas_partitions::{PartitionKey, Replica};
use futures::future::BoxFuture;

use crate::lag::measure_some;
use crate::node::Node;

impl PageSource for Node {
    fn image(&self) -> Arc<Image> {
        self.cluster.image.load_full()
    }

    fn replica(&self, key: &PartitionKey) -> Option<Arc<Replica>> {
        self.replicas.partitions.get(key)
    }

    fn group_lags(self: Arc<Self>, groups_max: usize) -> BoxFuture<'static, Vec<GroupLag>> {
        Box::pin(async move { measure_some(&self, groups_max).await })
    }
}
