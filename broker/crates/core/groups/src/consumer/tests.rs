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

use crate::bench::{Bench, GROUP, Topics, id, set_topics};
use crate::{Client, Config, ConsumerConfig, MemberHeartbeat, Randomness, Step};

const REBALANCE_MS: i32 = 60_000;

/// A coordinator that assigns at once, with a topic `t` of four partitions.
fn start() -> Bench {
    let consumer = ConsumerConfig { assignment_interval_ms: 0, ..ConsumerConfig::default() };
    let mut bench = Bench::with(Config { consumer, ..Config::default() });
    set_topics(&mut bench, 1, &[("t", 4)]);
    bench
}

fn send(bench: &mut Bench, request: &ConsumerGroupHeartbeatRequest) -> MemberHeartbeat {
    let client = Client { id: "app".into(), host: "/127.0.0.1".into(), version: 1 };
    let now_ms = bench.now_ms;
    if let Some(response) = bench.coordinator.quiet_heartbeat(request, &client, now_ms) {
        return MemberHeartbeat { response, unmatched: Vec::new() };
    }
    let (random, mut step) = (Randomness([7; 16]), Step::default());
    let answer = bench.coordinator.member_heartbeat(request, &client, random, now_ms, &mut step);
    bench.take(step);
    answer
}

fn describe(bench: &Bench) -> DescribedGroup {
    bench.coordinator.describe_consumer_group(GROUP).expect("a consumer group")
}

/// What the log says, and what the coordinator knows, are the same.
fn check_log(bench: &Bench) {
    let mut replayed = bench.replayed();
    replayed.set_cluster(Arc::new(Topics { version: 1, topics: vec![("t", 4), ("u", 2)] }));
    let replayed = replayed.describe_consumer_group(GROUP).expect("in the log");
    let known = describe(bench);
    assert_eq!(
        (replayed.group_epoch, &replayed.group_state),
        (known.group_epoch, &known.group_state)
    );
    assert_eq!(replayed.members, known.members);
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

    fn fixed(id: &'static str, instance_id: &str) -> Self {
        Self { instance_id: Some(instance_id.to_owned()), ..Self::new(id) }
    }

    /// A heartbeat with all that there is to say: the first one, or one after a change.
    fn complete(&self) -> ConsumerGroupHeartbeatRequest {
        ConsumerGroupHeartbeatRequest {
            rebalance_timeout_ms: REBALANCE_MS,
            subscribed_topic_names: Some(self.topics.clone()),
            subscribed_topic_regex: self.pattern.clone(),
            ..self.short()
        }
    }

    fn short(&self) -> ConsumerGroupHeartbeatRequest {
        ConsumerGroupHeartbeatRequest {
            group_id: GROUP.into(),
            member_id: self.id.into(),
            member_epoch: self.epoch,
            instance_id: self.instance_id.clone(),
            topic_partitions: Some(self.owned.clone()),
            ..ConsumerGroupHeartbeatRequest::default()
        }
    }

    fn join(&mut self, bench: &mut Bench) -> ConsumerGroupHeartbeatResponse {
        self.epoch = 0;
        self.owned.clear();
        let answer = send(bench, &self.complete());
        self.take(&answer.response);
        answer.response
    }

    fn beat(&mut self, bench: &mut Bench) -> ErrorCode {
        let answer = send(bench, &self.short());
        self.take(&answer.response);
        answer.response.error_code
    }

    fn leave(&self, bench: &mut Bench, epoch: i32) -> ErrorCode {
        let request = ConsumerGroupHeartbeatRequest { member_epoch: epoch, ..self.short() };
        send(bench, &request).response.error_code
    }

    fn take(&mut self, response: &ConsumerGroupHeartbeatResponse) {
        if response.error_code != ErrorCode::NONE {
            return;
        }
        self.epoch = response.member_epoch;
        if let Some(assignment) = &response.assignment {
            self.owned.clone_from(&assignment.topic_partitions);
        }
    }

    /// Its partitions of all topics.
    fn partitions(&self) -> Vec<i32> {
        self.owned.iter().flat_map(|topic| topic.partitions.iter().copied()).collect()
    }
}

/// Lets all members send heartbeats until nothing moves any more. Nobody has a partition that
/// somebody else still has.
fn settle(bench: &mut Bench, consumers: &mut [&mut Consumer]) {
    for _ in 0..5 {
        for index in 0..consumers.len() {
            assert_eq!(consumers[index].beat(bench), ErrorCode::NONE);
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
    assert_eq!(describe(bench).group_state, "Stable");
}
