//! What an application needs before it gets tasks.

use super::*;

#[test]
fn internal_topics_are_asked_for_with_the_partitions_of_the_sources() {
    let mut bench = start();
    set_topics(&mut bench, 2, &[("words", 3)]);
    let answer = send(&mut bench, &joining("a"));
    assert_eq!(status(&answer), [3]);
    let topic = &answer.missing_topics[0];
    assert_eq!((topic.name.as_str(), topic.num_partitions), (CHANGELOG, 3));
    assert_eq!(topic.replication_factor, -1);
    assert_eq!(topic.configs[0].value.as_deref(), Some("compact"));
    assert_eq!(describe(&bench).group_state, "NotReady");
    // A later heartbeat asks again, in case nothing came of it.
    let epoch = answer.response.member_epoch;
    let mut thread = Thread { id: "a", epoch, active: Vec::new(), standby: Vec::new() };
    assert_eq!(thread.beat(&mut bench).missing_topics.len(), 1);
    set_topics(&mut bench, 3, &[("words", 3), (CHANGELOG, 3)]);
    let answer = thread.beat(&mut bench);
    assert!(status(&answer).is_empty() && answer.missing_topics.is_empty());
    assert_eq!(thread.partitions(), [0, 1, 2]);
}

#[test]
fn an_application_learns_what_is_wrong_with_its_topics() {
    let mut bench = start();
    set_topics(&mut bench, 2, &[]);
    let answer = send(&mut bench, &joining("a"));
    assert_eq!(status(&answer), [1]);
    let detail = &answer.response.status.as_ref().unwrap()[0].status_detail;
    assert!(detail.contains("words"), "{detail}");
    let epoch = answer.response.member_epoch;
    set_topics(&mut bench, 3, &[("words", 3), (CHANGELOG, 4)]);
    assert_eq!(status(&send(&mut bench, &staying("a", epoch))), [2]);
}

/// Joins two topics; the second is a repartition topic, which another subtopology fills.
fn joined(partitions: i32) -> Topology {
    let named = |name: &str| TopicInfo { name: name.into(), partitions, ..TopicInfo::default() };
    let reader = Subtopology {
        subtopology_id: "1".into(),
        source_topics: vec!["words".into()],
        repartition_source_topics: vec![named("app-by-key-repartition")],
        copartition_groups: vec![barnabas_wire::api::streams_group_heartbeat::CopartitionGroup {
            source_topics: vec![0],
            source_topic_regex: Vec::new(),
            repartition_source_topics: vec![0],
        }],
        ..Subtopology::default()
    };
    let writer = Subtopology {
        subtopology_id: "0".into(),
        source_topics: vec!["lines".into()],
        repartition_sink_topics: vec!["app-by-key-repartition".into()],
        ..Subtopology::default()
    };
    Topology { epoch: 0, subtopologies: vec![writer, reader] }
}

#[test]
fn a_repartition_topic_fits_the_topic_that_it_is_joined_with() {
    let mut bench = start();
    set_topics(&mut bench, 2, &[("words", 4), ("lines", 7)]);
    let request = StreamsGroupHeartbeatRequest { topology: Some(joined(0)), ..joining("a") };
    let answer = send(&mut bench, &request);
    assert_eq!(answer.missing_topics[0].num_partitions, 4);
    let mut bench = start();
    set_topics(&mut bench, 2, &[("words", 4), ("lines", 7)]);
    let request = StreamsGroupHeartbeatRequest { topology: Some(joined(5)), ..joining("a") };
    assert_eq!(status(&send(&mut bench, &request)), [2]);
}

#[test]
fn a_repartition_topic_is_as_large_as_the_largest_source_of_its_writer() {
    // Each is an id, what the subtopology reads from outside and from others, and what it writes.
    let parts: [(&str, &str, &[&str], &str); 4] = [
        ("0", "words", &[], "few"),
        ("1", "", &["few", "many"], "result"),
        ("2", "lines", &[], "many"),
        ("3", "", &["result"], ""),
    ];
    let named = |names: &[&str]| {
        let topics = names.iter().filter(|name| !name.is_empty());
        topics.map(|name| (*name).to_owned()).collect::<Vec<String>>()
    };
    let subtopologies = parts.map(|(id, outside, inside, sink)| Subtopology {
        subtopology_id: id.into(),
        source_topics: named(&[outside]),
        repartition_source_topics: named(inside)
            .into_iter()
            .map(|name| TopicInfo { name, ..TopicInfo::default() })
            .collect(),
        repartition_sink_topics: named(&[sink]),
        ..Subtopology::default()
    });
    let mut bench = start();
    set_topics(&mut bench, 2, &[("words", 4), ("lines", 7)]);
    let topology = Some(Topology { epoch: 0, subtopologies: subtopologies.into() });
    let answer = send(&mut bench, &StreamsGroupHeartbeatRequest { topology, ..joining("a") });
    let topics = answer.missing_topics.iter().map(|it| (it.name.as_str(), it.num_partitions));
    assert_eq!(topics.collect::<Vec<_>>(), [("few", 4), ("many", 7), ("result", 7)]);
}

#[test]
fn a_topology_without_an_end_is_refused() {
    let mut bench = start();
    let mut topology = joined(0);
    topology.subtopologies[0].repartition_sink_topics.clear();
    set_topics(&mut bench, 2, &[("words", 4), ("lines", 7)]);
    let request = StreamsGroupHeartbeatRequest { topology: Some(topology), ..joining("a") };
    assert_eq!(error(&mut bench, &request), ErrorCode::STREAMS_INVALID_TOPOLOGY);
    assert_eq!(bench.coordinator.groups_len(), 0);
    assert!(bench.log.is_empty());
}

#[test]
fn the_topology_of_a_group_stays() {
    let mut bench = start();
    Thread::join(&mut bench, "a");
    let mut other = topology();
    other.subtopologies[0].source_topics = vec!["lines".into()];
    let request = StreamsGroupHeartbeatRequest { topology: Some(other), ..joining("b") };
    assert_eq!(error(&mut bench, &request), ErrorCode::INVALID_REQUEST);
}

#[test]
fn a_member_with_an_older_topology_gets_a_status_that_says_so() {
    let mut bench = start();
    let newer = Some(Topology { epoch: 1, ..topology() });
    let request = StreamsGroupHeartbeatRequest { topology: newer, ..joining("a") };
    assert!(status(&send(&mut bench, &request)).is_empty());
    let late = send(&mut bench, &joining("b"));
    assert_eq!((late.response.error_code, status(&late)), (ErrorCode::NONE, vec![0]));
    let again = send(&mut bench, &staying("b", late.response.member_epoch));
    assert_eq!(status(&again), [0], "until it is replaced");
}

#[test]
fn one_member_can_stop_the_application() {
    let mut bench = start();
    let mut threads = [Thread::join(&mut bench, "a"), Thread::join(&mut bench, "b")];
    settle(&mut bench, &mut threads);
    let request = StreamsGroupHeartbeatRequest { shutdown_application: true, ..staying("a", -1) };
    assert_eq!(error(&mut bench, &request), ErrorCode::NONE);
    assert_eq!(status(&threads[1].beat(&mut bench)), [4]);
    assert_eq!(error(&mut bench, &staying("b", -1)), ErrorCode::NONE);
    assert!(status(&send(&mut bench, &joining("c"))).is_empty());
}
