mod commits;
mod failover;
mod histories;
mod joining;
mod migration;
mod patterns;
mod rebalancing;
mod static_members;

use std::sync::Arc;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::consumer_group_describe::DescribedGroup;
use barnabas_wire::api::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, TopicPartitions,
};

use crate::fixture::{Fixture, GROUP, Topics, id, set_topics};
use crate::{Client, Config, ConsumerConfig, GroupOutput, MemberHeartbeat, Randomness};

const REBALANCE_MS: i32 = 60_000;

/// Creates a coordinator with no assignment interval and a topic `t` of four partitions.
fn start() -> Fixture {
    let consumer = ConsumerConfig { assignment_interval_ms: 0, ..ConsumerConfig::default() };
    let mut fixture = Fixture::with_config(Config { consumer, ..Config::default() });
    set_topics(&mut fixture, 1, &[("t", 4)]);
    fixture
}

fn send(fixture: &mut Fixture, request: &ConsumerGroupHeartbeatRequest) -> MemberHeartbeat {
    let client = Client { id: "app".into(), host: "/127.0.0.1".into(), version: 1 };
    let now_ms = fixture.now_ms;
    if let Some(response) = fixture.coordinator.try_fast_heartbeat(request, &client, now_ms) {
        return MemberHeartbeat { response, unmatched: Vec::new() };
    }
    let (random, mut output) = (Randomness([7; 16]), GroupOutput::default());
    let result =
        fixture.coordinator.member_heartbeat(request, &client, random, now_ms, &mut output);
    fixture.collect_output(output);
    result
}

fn describe(fixture: &Fixture) -> DescribedGroup {
    fixture.coordinator.describe_consumer_group(GROUP).expect("consumer group should exist")
}

/// Asserts that replaying the log reproduces the in-memory state.
fn assert_replay_matches(fixture: &Fixture) {
    let mut replayed = fixture.replayed();
    replayed.set_cluster(Arc::new(Topics {
        version: 1,
        topics: vec![("t", 4), ("u", 2)],
        restored: None,
    }));
    let replayed =
        replayed.describe_consumer_group(GROUP).expect("replay should restore the group");
    let live = describe(fixture);
    assert_eq!(
        (replayed.group_epoch, &replayed.group_state),
        (live.group_epoch, &live.group_state)
    );
    assert_eq!(replayed.members, live.members);
}

/// A consumer that follows the coordinator's instructions.
struct Consumer {
    id: &'static str,
    instance_id: Option<String>,
    topics: Vec<String>,
    pattern: Option<String>,
    epoch: i32,
    owned: Vec<TopicPartitions>,
}

impl Consumer {
    fn new(id: &'static str) -> Self {
        let topics = vec!["t".to_owned()];
        Self { id, instance_id: None, topics, pattern: None, epoch: 0, owned: Vec::new() }
    }

    fn new_static(id: &'static str, instance_id: &str) -> Self {
        Self { instance_id: Some(instance_id.to_owned()), ..Self::new(id) }
    }

    /// A heartbeat with all fields set, as sent when joining or after a change.
    fn full_heartbeat(&self) -> ConsumerGroupHeartbeatRequest {
        ConsumerGroupHeartbeatRequest {
            rebalance_timeout_ms: REBALANCE_MS,
            subscribed_topic_names: Some(self.topics.clone()),
            subscribed_topic_regex: self.pattern.clone(),
            ..self.minimal_heartbeat()
        }
    }

    fn minimal_heartbeat(&self) -> ConsumerGroupHeartbeatRequest {
        ConsumerGroupHeartbeatRequest {
            group_id: GROUP.into(),
            member_id: self.id.into(),
            member_epoch: self.epoch,
            instance_id: self.instance_id.clone(),
            topic_partitions: Some(self.owned.clone()),
            ..ConsumerGroupHeartbeatRequest::default()
        }
    }

    fn join(&mut self, fixture: &mut Fixture) -> ConsumerGroupHeartbeatResponse {
        self.epoch = 0;
        self.owned.clear();
        let result = send(fixture, &self.full_heartbeat());
        self.apply_response(&result.response);
        result.response
    }

    fn heartbeat(&mut self, fixture: &mut Fixture) -> ErrorCode {
        let result = send(fixture, &self.minimal_heartbeat());
        self.apply_response(&result.response);
        result.response.error_code
    }

    fn leave(&self, fixture: &mut Fixture, epoch: i32) -> ErrorCode {
        let request =
            ConsumerGroupHeartbeatRequest { member_epoch: epoch, ..self.minimal_heartbeat() };
        send(fixture, &request).response.error_code
    }

    fn apply_response(&mut self, response: &ConsumerGroupHeartbeatResponse) {
        if response.error_code != ErrorCode::NONE {
            return;
        }
        self.epoch = response.member_epoch;
        if let Some(assignment) = &response.assignment {
            self.owned.clone_from(&assignment.topic_partitions);
        }
    }

    /// The owned partitions of all topics.
    fn partitions(&self) -> Vec<i32> {
        self.owned.iter().flat_map(|topic| topic.partitions.iter().copied()).collect()
    }
}

/// Sends heartbeats until the group is stable, asserting that no partition ever has two owners.
fn run_until_stable(fixture: &mut Fixture, consumers: &mut [&mut Consumer]) {
    for _ in 0..5 {
        for index in 0..consumers.len() {
            assert_eq!(consumers[index].heartbeat(fixture), ErrorCode::NONE);
            let mut owned: Vec<_> = consumers
                .iter()
                .flat_map(|consumer| &consumer.owned)
                .flat_map(|topic| {
                    topic.partitions.iter().map(move |number| (topic.topic_id, *number))
                })
                .collect();
            let count = owned.len();
            owned.sort_unstable();
            owned.dedup();
            assert_eq!(owned.len(), count, "two members have the same partition");
        }
    }
    assert_eq!(describe(fixture).group_state, "Stable");
}
