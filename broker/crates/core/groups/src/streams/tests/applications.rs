//! Tests of topology and topic validation.

use super::*;

#[test]
fn internal_topics_get_source_partition_count() {
    let mut fixture = start();
    set_topics(&mut fixture, 2, &[("words", 3)]);
    let result = send(&mut fixture, &join_request("a"));
    assert_eq!(status(&result), [3]);
    let topic = &result.missing_topics[0];
    assert_eq!((topic.name.as_str(), topic.num_partitions), (CHANGELOG, 3));
    assert_eq!(topic.replication_factor, -1);
    assert_eq!(topic.configs[0].value.as_deref(), Some("compact"));
    assert_eq!(describe(&fixture).group_state, "NotReady");
    // Later heartbeats repeat the request in case the creation failed.
    let epoch = result.response.member_epoch;
    let mut thread = Thread { id: "a", epoch, active: Vec::new(), standby: Vec::new() };
    assert_eq!(thread.heartbeat(&mut fixture).missing_topics.len(), 1);
    set_topics(&mut fixture, 3, &[("words", 3), (CHANGELOG, 3)]);
    let result = thread.heartbeat(&mut fixture);
    assert!(status(&result).is_empty() && result.missing_topics.is_empty());
    assert_eq!(thread.partitions(), [0, 1, 2]);
}

#[test]
fn reports_missing_and_mispartitioned_topics() {
    let mut fixture = start();
    set_topics(&mut fixture, 2, &[]);
    let result = send(&mut fixture, &join_request("a"));
    assert_eq!(status(&result), [1]);
    let detail = &result.response.status.as_ref().unwrap()[0].status_detail;
    assert!(detail.contains("words"), "{detail}");
    let epoch = result.response.member_epoch;
    set_topics(&mut fixture, 3, &[("words", 3), (CHANGELOG, 4)]);
    assert_eq!(status(&send(&mut fixture, &heartbeat_request("a", epoch))), [2]);
}

/// Joins two topics; the second is a repartition topic, which another subtopology fills.
fn join_topology(partitions: i32) -> Topology {
    let topic = |name: &str| TopicInfo { name: name.into(), partitions, ..TopicInfo::default() };
    let reader = Subtopology {
        subtopology_id: "1".into(),
        source_topics: vec!["words".into()],
        repartition_source_topics: vec![topic("app-by-key-repartition")],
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
fn repartition_topic_is_copartitioned() {
    let mut fixture = start();
    set_topics(&mut fixture, 2, &[("words", 4), ("lines", 7)]);
    let request =
        StreamsGroupHeartbeatRequest { topology: Some(join_topology(0)), ..join_request("a") };
    let result = send(&mut fixture, &request);
    assert_eq!(result.missing_topics[0].num_partitions, 4);
    let mut fixture = start();
    set_topics(&mut fixture, 2, &[("words", 4), ("lines", 7)]);
    let request =
        StreamsGroupHeartbeatRequest { topology: Some(join_topology(5)), ..join_request("a") };
    assert_eq!(status(&send(&mut fixture, &request)), [2]);
}

#[test]
fn derives_repartition_count_from_largest_source() {
    // (subtopology id, source topic, repartition sources, repartition sink)
    let parts: [(&str, &str, &[&str], &str); 4] = [
        ("0", "words", &[], "few"),
        ("1", "", &["few", "many"], "result"),
        ("2", "lines", &[], "many"),
        ("3", "", &["result"], ""),
    ];
    let topic_names = |names: &[&str]| {
        let topics = names.iter().filter(|name| !name.is_empty());
        topics.map(|name| (*name).to_owned()).collect::<Vec<String>>()
    };
    let subtopologies = parts.map(|(id, source, repartitions, sink)| Subtopology {
        subtopology_id: id.into(),
        source_topics: topic_names(&[source]),
        repartition_source_topics: topic_names(repartitions)
            .into_iter()
            .map(|name| TopicInfo { name, ..TopicInfo::default() })
            .collect(),
        repartition_sink_topics: topic_names(&[sink]),
        ..Subtopology::default()
    });
    let mut fixture = start();
    set_topics(&mut fixture, 2, &[("words", 4), ("lines", 7)]);
    let topology = Some(Topology { epoch: 0, subtopologies: subtopologies.into() });
    let result =
        send(&mut fixture, &StreamsGroupHeartbeatRequest { topology, ..join_request("a") });
    let topics = result.missing_topics.iter().map(|it| (it.name.as_str(), it.num_partitions));
    assert_eq!(topics.collect::<Vec<_>>(), [("few", 4), ("many", 7), ("result", 7)]);
}

#[test]
fn rejects_repartition_topic_without_writer() {
    let mut fixture = start();
    let mut topology = join_topology(0);
    topology.subtopologies[0].repartition_sink_topics.clear();
    set_topics(&mut fixture, 2, &[("words", 4), ("lines", 7)]);
    let request = StreamsGroupHeartbeatRequest { topology: Some(topology), ..join_request("a") };
    assert_eq!(error(&mut fixture, &request), ErrorCode::STREAMS_INVALID_TOPOLOGY);
    assert_eq!(fixture.coordinator.groups_len(), 0);
    assert!(fixture.log.is_empty());
}

#[test]
fn rejects_topology_change() {
    let mut fixture = start();
    Thread::join(&mut fixture, "a");
    let mut other = topology();
    other.subtopologies[0].source_topics = vec!["lines".into()];
    let request = StreamsGroupHeartbeatRequest { topology: Some(other), ..join_request("b") };
    assert_eq!(error(&mut fixture, &request), ErrorCode::INVALID_REQUEST);
}

#[test]
fn reports_stale_topology() {
    let mut fixture = start();
    let newer = Some(Topology { epoch: 1, ..topology() });
    let request = StreamsGroupHeartbeatRequest { topology: newer, ..join_request("a") };
    assert!(status(&send(&mut fixture, &request)).is_empty());
    let late = send(&mut fixture, &join_request("b"));
    assert_eq!((late.response.error_code, status(&late)), (ErrorCode::NONE, vec![0]));
    let next = send(&mut fixture, &heartbeat_request("b", late.response.member_epoch));
    assert_eq!(status(&next), [0], "status should persist");
}

#[test]
fn propagates_shutdown_request() {
    let mut fixture = start();
    let mut threads = [Thread::join(&mut fixture, "a"), Thread::join(&mut fixture, "b")];
    run_until_stable(&mut fixture, &mut threads);
    let request =
        StreamsGroupHeartbeatRequest { shutdown_application: true, ..heartbeat_request("a", -1) };
    assert_eq!(error(&mut fixture, &request), ErrorCode::NONE);
    assert_eq!(status(&threads[1].heartbeat(&mut fixture)), [4]);
    assert_eq!(error(&mut fixture, &heartbeat_request("b", -1)), ErrorCode::NONE);
    assert!(status(&send(&mut fixture, &join_request("c"))).is_empty());
}
