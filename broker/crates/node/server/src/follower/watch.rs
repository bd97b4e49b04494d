//! Checks for lagging followers on the schedule of [`FollowerChecks`].

use std::time::Duration;

use barnabas_partitions::ImageBrokers;
use barnabas_replication::{DiskState, FollowerChecks, StallCredit};

use crate::node::Node;

/// Runs as long as the broker.
pub(super) async fn watch_followers(node: &Node) {
    let lag_ms = node.replicas.partitions.replica_lag_time_max_ms();
    let silence_ms = node.replicas.replication.silence_max_ms();
    let mut checks = FollowerChecks::new(lag_ms, silence_ms, node.clock.monotonic_ms());
    let mut credit = StallCredit::new(silence_ms, node.replicas.replication.stall_credit_max_ms);
    loop {
        let left_ms = checks.deadline() - node.clock.monotonic_ms();
        tokio::time::sleep(Duration::from_millis(u64::try_from(left_ms).unwrap_or(0))).await;
        let check = checks.begin(node.clock.monotonic_ms());
        if credit.postpones(disk_state(node), node.clock.monotonic_ms()) {
            continue;
        }
        let since_ms = credit.responsive_since_ms(check.awake_since_ms);
        let image = node.cluster.image.load_full();
        let brokers = ImageBrokers(&image);
        node.replicas.partitions.check_followers(&brokers, since_ms);
        if check.all {
            node.replicas.partitions.check_all_followers(&brokers, since_ms);
        }
    }
}

fn disk_state(node: &Node) -> DiskState {
    match node.replicas.partitions.write_stall() {
        None if node.replicas.partitions.has_slow_sync() => DiskState::Stalled,
        None => DiskState::Healthy,
        Some(_) if node.monitoring.health.is_stalled() => DiskState::Resigning,
        Some(_) => DiskState::Stalled,
    }
}
