//! Metadata consistency, retention and catch-up from snapshots.

use std::time::{Duration, Instant};

use barnabas_wire::ErrorCode;
use barnabas_wire::api::metadata::{MetadataRequest, MetadataRequestTopic};
use barnabas_wire::api::remove_raft_voter::RemoveRaftVoterRequest;

use crate::TIMEOUT;
use crate::nodes::TestCluster;
use crate::support::eventually;
use crate::support::process::CLUSTER;

#[test]
fn lagging_node_applies_deletions_from_snapshot() {
    let short_retention = "metadata.log.max.record.bytes.between.snapshots=3000\n\
                 metadata.max.retention.bytes=6000\n";
    let mut nodes = TestCluster::start(short_retention);
    let mut client = nodes.client(0);
    assert_eq!(client.create("gone"), ErrorCode::NONE);
    assert_eq!(client.create("recreated"), ErrorCode::NONE);
    for n in 0..20 {
        assert_eq!(client.create(&format!("first-{n}")), ErrorCode::NONE);
    }
    for id in 0..3 {
        eventually(TIMEOUT, || nodes.has_snapshot(id));
    }
    let lagging = (client.quorum().leader_id + 1) % 3;
    let survivor = (lagging + 1) % 3;
    nodes.kill(lagging);
    let mut client = nodes.client(survivor);
    // From now on, topics are placed on the two others.
    eventually(TIMEOUT, || client.brokers() == 2);
    for topic in ["gone", "recreated"] {
        assert_eq!(client.delete(&[topic]), ErrorCode::NONE);
    }
    assert_eq!(client.create_with("recreated", 2), ErrorCode::NONE);
    for n in 0..40 {
        assert_eq!(client.create_with(&format!("second-{n}"), 2), ErrorCode::NONE);
    }
    let expected_topics = client.topics();
    nodes.run(lagging);
    let mut restarted = nodes.client(lagging);
    eventually(TIMEOUT, || restarted.topics() == expected_topics);
    eventually(TIMEOUT, || {
        !nodes.has_log(lagging, "gone-0") && !nodes.has_log(lagging, "recreated-0")
    });
}

#[test]
fn auto_creation_does_not_block_without_controller() {
    let mut nodes = TestCluster::start("");
    let mut client = nodes.client(0);
    nodes.kill(1);
    nodes.kill(2);
    let requests: [_; 30] = std::array::from_fn(|number| {
        let name = Some(format!("missing-{number}"));
        let topics = Some(vec![MetadataRequestTopic { name, ..Default::default() }]);
        MetadataRequest { topics, allow_auto_topic_creation: true, ..MetadataRequest::default() }
    });
    let started = Instant::now();
    for response in client.call_all(9, &requests) {
        assert_eq!(response.topics[0].error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    }
    assert!(started.elapsed() < Duration::from_secs(10), "{:?}", started.elapsed());
}

#[test]
fn new_topic_appears_in_later_pipelined_responses() {
    let nodes = TestCluster::start("");
    let mut client = nodes.client(0);
    let mut number = 0;
    for (second_creates, second_names_it) in [(true, true), (false, true), (false, false)] {
        // On a slow machine, the first response may arrive before the topic exists.
        eventually(TIMEOUT, || {
            number += 1;
            let name = Some(format!("new-{number}"));
            let topic = MetadataRequestTopic { name: name.clone(), ..Default::default() };
            let both = [(true, true), (second_creates, second_names_it)];
            let both = both.map(|(allow_auto_topic_creation, names_it)| MetadataRequest {
                topics: names_it.then(|| vec![topic.clone()]),
                allow_auto_topic_creation,
                ..MetadataRequest::default()
            });
            let is_known = client.call_all(9, &both).map(|response| {
                response.topics.iter().any(|it| it.name == name && !it.partitions.is_empty())
            });
            assert_ne!(is_known, [true, false]);
            is_known[0]
        });
    }
}

#[test]
fn removed_leader_does_not_respond_from_stale_state() {
    let nodes = TestCluster::start("");
    let quorum = nodes.client(0).quorum();
    let leader = quorum.current_voters.iter().find(|voter| voter.replica_id == quorum.leader_id);
    let remove = RemoveRaftVoterRequest {
        cluster_id: Some(CLUSTER.to_owned()),
        voter_id: quorum.leader_id,
        voter_directory_id: leader.expect("leader should be a voter").replica_directory_id,
    };
    let mut former = nodes.client(quorum.leader_id);
    let mut other = nodes.client((quorum.leader_id + 1) % 3);
    let removed = [ErrorCode::NONE, ErrorCode::VOTER_NOT_FOUND];
    eventually(TIMEOUT, || removed.contains(&former.call(0, &remove).error_code));
    eventually(TIMEOUT, || other.quorum().leader_id != quorum.leader_id);
    assert_eq!(other.create_with("new", 1), ErrorCode::NONE);
    assert_eq!(former.delete(&["new"]), ErrorCode::NONE);
}
