//! The metadata log: every node shortens it, and who was away too long gets a snapshot.

use std::time::{Duration, Instant};

use barnabas_wire::ErrorCode;
use barnabas_wire::api::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use barnabas_wire::api::metadata::{MetadataRequest, MetadataRequestTopic};
use barnabas_wire::api::remove_raft_voter::RemoveRaftVoterRequest;

use crate::PATIENCE;
use crate::client::Client;
use crate::nodes::{CLUSTER, Nodes, eventually};

fn delete(client: &mut Client, topic: &str) -> ErrorCode {
    let named = DeleteTopicState { name: Some(topic.to_owned()), ..DeleteTopicState::default() };
    let request =
        DeleteTopicsRequest { topics: vec![named], timeout_ms: 30_000, ..Default::default() };
    client.ask(6, &request).responses[0].error_code
}

#[test]
fn a_node_that_was_away_too_long_learns_from_a_snapshot_what_is_gone() {
    let short = "metadata.log.max.record.bytes.between.snapshots=3000\n\
                 metadata.max.retention.bytes=6000\n";
    let mut nodes = Nodes::start(short);
    let mut client = nodes.client(0);
    assert_eq!(client.create("gone"), ErrorCode::NONE);
    assert_eq!(client.create("made-anew"), ErrorCode::NONE);
    for n in 0..20 {
        assert_eq!(client.create(&format!("first-{n}")), ErrorCode::NONE);
    }
    for id in 0..3 {
        eventually(PATIENCE, || nodes.has_snapshot(id));
    }
    let away = (client.quorum().leader_id + 1) % 3;
    let stayed = (away + 1) % 3;
    nodes.kill(away);
    let mut client = nodes.client(stayed);
    // From now on, topics are placed on the two others.
    eventually(PATIENCE, || client.brokers() == 2);
    for topic in ["gone", "made-anew"] {
        assert_eq!(delete(&mut client, topic), ErrorCode::NONE);
    }
    assert_eq!(client.create_with("made-anew", 2), ErrorCode::NONE);
    for n in 0..40 {
        assert_eq!(client.create_with(&format!("second-{n}"), 2), ErrorCode::NONE);
    }
    let wanted = client.topics();
    nodes.run(away);
    let mut back = nodes.client(away);
    eventually(PATIENCE, || back.topics() == wanted);
    eventually(PATIENCE, || !nodes.has_log(away, "gone-0") && !nodes.has_log(away, "made-anew-0"));
}

#[test]
fn without_a_controller_nobody_waits_for_a_topic_that_is_missing() {
    let mut nodes = Nodes::start("");
    let mut client = nodes.client(0);
    nodes.kill(1);
    nodes.kill(2);
    let requests: [_; 30] = std::array::from_fn(|number| {
        let name = Some(format!("missing-{number}"));
        let topics = Some(vec![MetadataRequestTopic { name, ..Default::default() }]);
        MetadataRequest { topics, allow_auto_topic_creation: true, ..MetadataRequest::default() }
    });
    let begun = Instant::now();
    for answer in client.ask_all(9, &requests) {
        assert_eq!(answer.topics[0].error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    }
    assert!(begun.elapsed() < Duration::from_secs(10), "{:?}", begun.elapsed());
}

#[test]
fn a_new_topic_is_not_missing_in_a_later_answer() {
    let nodes = Nodes::start("");
    let mut client = nodes.client(0);
    let mut number = 0;
    for (second_creates, second_names_it) in [(true, true), (false, true), (false, false)] {
        // On a slow machine the first answer may come before the topic is there.
        eventually(PATIENCE, || {
            number += 1;
            let name = Some(format!("new-{number}"));
            let topic = MetadataRequestTopic { name: name.clone(), ..Default::default() };
            let both = [(true, true), (second_creates, second_names_it)];
            let both = both.map(|(allow_auto_topic_creation, names_it)| MetadataRequest {
                topics: names_it.then(|| vec![topic.clone()]),
                allow_auto_topic_creation,
                ..MetadataRequest::default()
            });
            let is_known = client.ask_all(9, &both).map(|answer| {
                answer.topics.iter().any(|it| it.name == name && !it.partitions.is_empty())
            });
            assert_ne!(is_known, [true, false]);
            is_known[0]
        });
    }
}

#[test]
fn a_leader_that_has_left_the_quorum_does_not_answer_from_what_it_knew() {
    let nodes = Nodes::start("");
    let quorum = nodes.client(0).quorum();
    let leader = quorum.current_voters.iter().find(|voter| voter.replica_id == quorum.leader_id);
    let remove = RemoveRaftVoterRequest {
        cluster_id: Some(CLUSTER.to_owned()),
        voter_id: quorum.leader_id,
        voter_directory_id: leader.expect("the leader votes").replica_directory_id,
    };
    let mut former = nodes.client(quorum.leader_id);
    let mut other = nodes.client((quorum.leader_id + 1) % 3);
    let removed = [ErrorCode::NONE, ErrorCode::VOTER_NOT_FOUND];
    eventually(PATIENCE, || removed.contains(&former.ask(0, &remove).error_code));
    eventually(PATIENCE, || other.quorum().leader_id != quorum.leader_id);
    assert_eq!(other.create_with("new", 1), ErrorCode::NONE);
    assert_eq!(delete(&mut former, "new"), ErrorCode::NONE);
}
