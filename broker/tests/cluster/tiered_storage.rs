//! A tiered topic with three replicas.

use barnabas_wire::ErrorCode;
use tempfile::TempDir;

use crate::TIMEOUT;
use crate::nodes::TestCluster;
use crate::support::client::Client;
use crate::support::{eventually, poll};
use crate::tiered_replicas::{produce, producer_at};

#[test]
fn all_replicas_free_uploaded_segments_and_new_leader_continues() {
    let bucket = TempDir::new().unwrap();
    let mut nodes = TestCluster::start(&format!(
        "barnabas.bucket.url=file://{}\nremote.log.storage.system.enable=true\n\
         remote.log.manager.task.interval.ms=100\nlog.retention.check.interval.ms=100\n\
         log.initial.task.delay.ms=0\nlog.local.retention.bytes=1\n",
        bucket.path().display()
    ));
    assert_eq!(nodes.client(0).create("t"), ErrorCode::NONE);
    let (first, mut client) = leader(&nodes, &[0, 1, 2]);
    assert_eq!(set(&mut client, "internal.segment.bytes", "1500"), ErrorCode::NONE);
    assert_eq!(set(&mut client, "remote.storage.enable", "true"), ErrorCode::NONE);
    (0..6).for_each(|id| assert_eq!(produce(&mut client, "t", id), id));
    eventually(TIMEOUT, || client.offset("t", -1) == 6);

    nodes.kill(first);
    let (_, mut client) = leader(&nodes, &[(first + 1) % 3, (first + 2) % 3]);
    (6..12).for_each(|id| assert_eq!(produce(&mut client, "t", id), id));
    nodes.run(first);
    let has_segment = |id, base: i64| nodes.has_log(id, &format!("t-0/{base:020}.log"));
    eventually(TIMEOUT, || {
        (0..3).all(|id| (0..12).all(|base| has_segment(id, base) == (base == 11)))
    });
    for at in 0..12 {
        eventually(TIMEOUT, || producer_at(&mut client, "t", at) == Some(at));
    }

    assert_eq!(set(&mut client, "retention.bytes", "3000"), ErrorCode::NONE);
    eventually(TIMEOUT, || client.offset("t", -2) == 9);
    assert_eq!(set(&mut client, "remote.storage.enable", "false"), ErrorCode::INVALID_CONFIG);
    assert_eq!(set(&mut client, "remote.log.delete.on.disable", "true"), ErrorCode::NONE);
    assert_eq!(set(&mut client, "remote.storage.enable", "false"), ErrorCode::NONE);
    eventually(TIMEOUT, || client.offset("t", -2) == 11);
}

/// Waits until one of `candidates` leads the partition.
fn leader(nodes: &TestCluster, candidates: &[i32]) -> (i32, Client) {
    let leads = |id: &i32| nodes.client(*id).offset("t", -1) >= 0;
    let id = poll(TIMEOUT, || candidates.iter().copied().find(leads));
    (id, nodes.client(id))
}

fn set(client: &mut Client, name: &str, value: &str) -> ErrorCode {
    client.set_topic_config("t", name, value)
}
