//! Three stopped nodes of 0.1.0 (c054489) start with this release.
//!
//! They have a static quorum, the topic `orders`, and groups that committed offset 2.

use crate::TIMEOUT;
use crate::nodes::TestCluster;
use crate::support::eventually;
use crate::support::process::CLUSTER;

const ARCHIVE: &[u8] = include_bytes!("release-c054489.tar.gz");
/// Group IDs with both positive and negative hashes.
const GROUPS: [&str; 4] = ["simple", "exactly-once", "console-consumer-1", "billing"];

#[test]
fn keeps_records_and_offsets_after_stop_of_all_nodes() {
    // A node that stopped last is replaced once its session has expired.
    let settings = "offsets.retention.minutes=2147483647\nbroker.session.timeout.ms=3000\n\
                    broker.heartbeat.interval.ms=500\n";
    let mut nodes = TestCluster::stopped(CLUSTER, ["broker,controller"; 3], settings, true, None);
    let mut archive = tar::Archive::new(flate2::read::GzDecoder::new(ARCHIVE));
    archive.unpack(nodes.data(0).parent().unwrap()).unwrap();
    // The second start has no registration of 0.1.0 to go by.
    for _ in 0..2 {
        (0..3).for_each(|id| nodes.run(id));
        let mut any = nodes.client(0);
        eventually(TIMEOUT, || any.feature_level("barnabas.format.version") == Some(1));
        for group in GROUPS {
            eventually(TIMEOUT, || {
                let coordinator = any.coordinator(group);
                coordinator.is_some_and(|id| nodes.client(id).committed(group, "orders") == [2])
            });
        }
        eventually(TIMEOUT, || {
            any.leader("orders").is_some_and(|id| nodes.client(id).offset("orders", -1) == 3)
        });
        assert_eq!(nodes.terminate_all(), [Some(0); 3]);
    }
}
