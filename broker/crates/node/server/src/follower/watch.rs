//! Checks for lagging followers on the schedule of [`FollowerChecks`].

use std::time::Duration;

use barnabas_partitions::ImageBrokers;
use barnabas_replication::FollowerChecks;

use crate::node::Node;

/// Runs as long as the broker.
pub(super) async fn watch_followers(node: &Node) {
    let lag_ms = node.replicas.partitions.replica_lag_time_max_ms();
    let silence_ms = node.replicas.replication.silence_max_ms();
    let mut checks = FollowerChecks::new(lag_ms, silence_ms, node.clock.monotonic_ms());
    loop {
        let left_ms = checks.deadline() - node.clock.monotonic_ms();
        tokio::time::sleep(Duration::from_millis(u64::try_from(left_ms).unwrap_or(0))).await;
        let check = checks.begin(node.clock.monotonic_ms());
        let image = node.cluster.image.load_full();
        let brokers = ImageBrokers(&image);
        node.replicas.partitions.check_followers(&brokers, check.awake_since_ms);
        if check.all {
            node.replicas.partitions.check_all_followers(&brokers, check.awake_since_ms);
        }
    }
}
