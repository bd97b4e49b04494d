//! Connects the backup tasks to a node.

use std::sync::Arc;
use std::time::Duration;

use barnabas_backups::Metadata;
use barnabas_metadata::restore::RestorePhase;
use barnabas_metadata::{Image, LiveConfig};
use futures::future::BoxFuture;

use crate::Node;
use crate::producer_ids::ProducerIds;

const IMAGE_TIMEOUT: Duration = Duration::from_secs(10);
const IMAGE_POLL: Duration = Duration::from_millis(10);

impl Metadata for Node {
    fn image(&self) -> Arc<Image> {
        self.cluster.image.load_full()
    }

    /// Allocates an unused block of producer ids as a read barrier. Unlike a read, this write fails
    /// on a deposed controller, and it is recognizable in the image.
    fn current_image(&self) -> BoxFuture<'_, Option<Arc<Image>>> {
        let cluster = &self.cluster;
        let barrier = async move {
            let (ids, node_id) = (ProducerIds::default(), cluster.identity.node_id);
            let id = ids.next(node_id, &cluster.image, &cluster.controller).await.ok()?;
            while cluster.image.load().producer_ids.next_producer_id <= id {
                tokio::time::sleep(IMAGE_POLL).await;
            }
            Some(cluster.image.load_full())
        };
        Box::pin(async move { tokio::time::timeout(IMAGE_TIMEOUT, barrier).await.ok()? })
    }

    fn static_config(&self) -> &LiveConfig {
        &self.cluster.static_config
    }

    fn is_restoring(&self) -> bool {
        let phase = RestorePhase::of(&self.cluster.image.load(), self.cluster.static_config.file());
        phase.is_some_and(|phase| phase < RestorePhase::Independent)
    }
}
