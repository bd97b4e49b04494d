mod applications;
mod fencing;
mod offsets;
mod rebalancing;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::streams_group_describe::DescribedGroup;
use barnabas_wire::api::streams_group_heartbeat::{
    KeyValue, StreamsGroupHeartbeatRequest, Subtopology, TaskIds, TopicInfo, Topology,
};

use crate::bench::{Bench, GROUP, set_topics};
use crate::{Client, Config, Step, StreamsConfig, StreamsHeartbeat};

const REBALANCE_MS: i32 = 60_000;
const CHANGELOG: &str = "app-n-changelog";

/// A coordinator that assigns at once, with the topics of an application that counts words.
fn start() -> Bench {
    start_with_standbys(0)
}

fn start_with_standbys(num_standby_replicas: i32) -> Bench {
    let streams = StreamsConfig {
        initial_rebalance_delay_ms: 0,
        assignment_interval_ms: 0,
        num_standby_replicas,
        ..StreamsConfig::default()
    };
    let mut bench = Bench::with(Config { streams, ..Config::default() });
    set_topics(&mut bench, 1, &[("words", 4), (CHANGELOG, 4)]);
    bench
}

/// Counts words: one subtopology, with a state.
fn topology() -> Topology {
    let config = KeyValue { key: "cleanup.policy".into(), value: "compact".into() };
    let changelog =
        TopicInfo { name: CHANGELOG.into(), topic_configs: vec![config], ..TopicInfo::default() };
    let subtopology = Subtopology {
        subtopology_id: "0".into(),
        source_topics: vec!["words".into()],
        state_changelog_topics: vec![changelog],
        ..Subtopology::default()
    };
    Topology { epoch: 0, subtopologies: vec![subtopology] }
}

fn joining(member: &str) -> StreamsGroupHeartbeatRequest {
    StreamsGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: member.into(),
        rebalance_timeout_ms: REBALANCE_MS,
        topology: Some(topology()),
        active_tasks: Some(Vec::new()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        process_id: Some(format!("process of {member}")),
        ..StreamsGroupHeartbeatRequest::default()
    }
}

fn staying(member: &str, member_epoch: i32) -> StreamsGroupHeartbeatRequest {
    StreamsGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: member.into(),
        member_epoch,
        ..StreamsGroupHeartbeatRequest::default()
    }
}

fn send(bench: &mut Bench, request: &StreamsGroupHeartbeatRequest) -> StreamsHeartbeat {
    let client = Client { id: "app".into(), host: "/127.0.0.1".into(), version: 0 };
    let now_ms = bench.now_ms;
    if let Some(answer) = bench.coordinator.quiet_streams_heartbeat(request, &client, now_ms) {
        return answer;
    }
    let mut step = Step::default();
    let answer = bench.coordinator.streams_heartbeat(request, &client, now_ms, &mut step);
    bench.take(step);
    answer
}

fn error(bench: &mut Bench, request: &StreamsGroupHeartbeatRequest) -> ErrorCode {
    send(bench, request).response.error_code
}

/// The status codes in the response.
fn status(answer: &StreamsHeartbeat) -> Vec<i8> {
    answer.response.status.iter().flatten().map(|status| status.status_code).collect()
}

fn describe(bench: &Bench) -> DescribedGroup {
    bench.coordinator.describe_streams_group(GROUP).expect("a streams group")
}

/// Another broker takes over, with the default configs.
fn fail_over(bench: &mut Bench) {
    bench.coordinator = bench.replayed();
    set_topics(bench, 9, &[("words", 4), (CHANGELOG, 4)]);
    let mut step = Step::default();
    bench.coordinator.loaded(bench.now_ms, &mut step);
    bench.take(step);
}

/// A thread of the application that follows the coordinator's instructions.
struct Thread {
    id: &'static str,
    epoch: i32,
    active: Vec<TaskIds>,
    standby: Vec<TaskIds>,
}

impl Thread {
    fn join(bench: &mut Bench, id: &'static str) -> Self {
        let mut thread = Self { id, epoch: 0, active: Vec::new(), standby: Vec::new() };
        thread.take(&send(bench, &joining(id)));
        thread
    }

    fn beat(&mut self, bench: &mut Bench) -> StreamsHeartbeat {
        let request = StreamsGroupHeartbeatRequest {
            active_tasks: Some(self.active.clone()),
            standby_tasks: Some(self.standby.clone()),
            warmup_tasks: Some(Vec::new()),
            ..staying(self.id, self.epoch)
        };
        let answer = send(bench, &request);
        self.take(&answer);
        answer
    }

    fn take(&mut self, answer: &StreamsHeartbeat) {
        let response = &answer.response;
        assert_eq!(response.error_code, ErrorCode::NONE, "{:?}", response.error_message);
        self.epoch = response.member_epoch;
        if let Some(active) = &response.active_tasks {
            self.active.clone_from(active);
            self.standby = response.standby_tasks.clone().expect("sent together");
        }
    }

    fn partitions(&self) -> Vec<i32> {
        self.active.iter().flat_map(|task| task.partitions.clone()).collect()
    }
}

/// Heartbeats of all, until nothing changes any more.
fn settle(bench: &mut Bench, threads: &mut [Thread]) {
    for _ in 0..6 {
        for thread in &mut *threads {
            thread.beat(bench);
        }
    }
    assert_eq!(describe(bench).group_state, "Stable");
}
