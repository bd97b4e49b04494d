//! Committed metadata becomes what this broker does.

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_metadata::image::Published;
use barnabas_runtime::machine;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until};

use crate::cluster_events::ClusterEventLog;
use crate::node::Node;

/// Pause before partitions that could not be opened are tried again.
const REOPEN: Duration = Duration::from_secs(5);

/// Applies images in turn and reports in `applied` where the last one ends. It stops when another
/// process has registered under this broker's id.
pub(super) fn start(
    node: Arc<Node>,
    events: Arc<ClusterEventLog>,
    mut published: mpsc::Receiver<Published>,
    applied: watch::Sender<i64>,
    replaced: watch::Sender<bool>,
) {
    machine::spawn(async move {
        let mut reopen = Instant::now();
        while let Some(published) = next(&node, &mut published, &mut reopen).await {
            let Published { image, changes } = published;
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

/// Whether a later process has registered as this broker: one with another disk, which no lock
/// keeps from running beside this one.
fn is_replaced(node: &Node, image: &Image) -> bool {
    let own = *node.cluster.broker_epoch.borrow();
    let registered = image.cluster.broker(node.cluster.identity.node_id);
    own >= 0 && registered.is_some_and(|broker| broker.epoch > own)
}

/// Whether this process has registered as a broker, and the image has it fenced or not at all.
fn is_fenced(node: &Node, image: &Image) -> bool {
    let registered = image.cluster.broker(node.cluster.identity.node_id);
    *node.cluster.broker_epoch.borrow() >= 0 && registered.is_none_or(|broker| broker.fenced)
}

/// The next image; or once more the last one, for partitions that could not be opened.
async fn next(
    node: &Node,
    published: &mut mpsc::Receiver<Published>,
    reopen: &mut Instant,
) -> Option<Published> {
    tokio::select! {
        biased;
        // New images come first: an attempt may take longer than the pause.
        published = published.recv() => published,
        () = sleep_until(*reopen + REOPEN), if node.replicas.partitions.have_failed() => {
            *reopen = Instant::now();
            let changes = node.replicas.partitions.failed_changes();
            Some(Published { image: node.cluster.image.load_full(), changes })
        }
    }
}
