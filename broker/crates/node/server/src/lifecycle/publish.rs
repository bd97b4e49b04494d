//! Applies committed metadata to this broker.

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_metadata::image::PublishedImage;
use barnabas_runtime::machine;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until};

use crate::cluster_events::ClusterEventLog;
use crate::node::Node;

/// Pause before partitions that could not be opened are tried again.
const REOPEN: Duration = Duration::from_secs(5);

/// Applies images in order and publishes the end offset in `applied`. Stops when another process
/// registers with this broker's id.
pub(super) fn start(
    node: Arc<Node>,
    events: Arc<ClusterEventLog>,
    mut published: mpsc::Receiver<PublishedImage>,
    applied: watch::Sender<i64>,
    replaced: watch::Sender<bool>,
) {
    machine::spawn(async move {
        let mut reopen = Instant::now();
        while let Some(published) = next(&node, &mut published, &mut reopen).await {
            let PublishedImage { image, changes } = published;
            if is_replaced(&node, &image) {
                node.replicas.partitions.step_down();
                replaced.send_replace(true);
                return;
            }
            let end_offset = image.provenance.end_offset();
            node.monitoring.health.set_fenced_in_image(is_fenced(&node, &image));
            events.record(&node.cluster.image.load(), &image, &changes);
            node.apply(&image, &changes).await;
            applied.send_replace(end_offset);
        }
    });
}

/// Whether a later process has registered as this broker. The directory lock does not prevent that
/// if it uses another volume.
fn is_replaced(node: &Node, image: &Image) -> bool {
    let local_epoch = *node.cluster.broker_epoch.borrow();
    let registered = image.cluster.broker(node.cluster.identity.node_id);
    local_epoch >= 0 && registered.is_some_and(|broker| broker.epoch > local_epoch)
}

/// Whether this process has registered, but is fenced or missing in the image.
fn is_fenced(node: &Node, image: &Image) -> bool {
    let registered = image.cluster.broker(node.cluster.identity.node_id);
    *node.cluster.broker_epoch.borrow() >= 0 && registered.is_none_or(|broker| broker.fenced)
}

/// The next image, or the current one again to retry partitions that failed to open.
async fn next(
    node: &Node,
    published: &mut mpsc::Receiver<PublishedImage>,
    reopen: &mut Instant,
) -> Option<PublishedImage> {
    tokio::select! {
        biased;
        // New images come first: an attempt may take longer than the pause.
        published = published.recv() => published,
        () = sleep_until(*reopen + REOPEN), if node.replicas.partitions.has_open_failures() => {
            *reopen = Instant::now();
            let changes = node.replicas.partitions.failed_changes();
            Some(PublishedImage { image: node.cluster.image.load_full(), changes })
        }
    }
}
