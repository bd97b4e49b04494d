//! Property test: members join, leave, crash and restart in random order.
//!
//! Invariants checked after every event: each assignment is from the leader of the member's
//! generation; every request gets exactly one response; and replaying the log yields the same
//! groups and offsets.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::api::join_group::JoinGroupResponse;
use barnabas_wire::{ErrorCode, Uuid};
use proptest::prelude::*;

use crate::Ticket;
use crate::fixture::{Fixture, GROUP, join, join_static, sync};

const CLIENTS: usize = 5;
/// Upper bound on convergence time: session expiry, two rebalance timeouts and the longest initial
/// delay.
const CONVERGENCE_MS: i64 = 400_000;

#[derive(Clone, Copy, Debug)]
enum Event {
    Run(usize),
    Leave(usize),
    Crash(usize),
    Commit(usize),
    Wait(i64),
    Restart,
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        8 => (0..CLIENTS).prop_map(Event::Run),
        1 => (0..CLIENTS).prop_map(Event::Leave),
        1 => (0..CLIENTS).prop_map(Event::Crash),
        2 => (0..CLIENTS).prop_map(Event::Commit),
        4 => (1..4_000_i64).prop_map(Event::Wait),
        1 => Just(Event::Restart),
    ]
}

#[derive(Debug, Default)]
struct Member {
    id: String,
    instance: Option<String>,
    generation: i32,
    waiting: Waiting,
    stable: bool,
}

#[derive(Debug, Default)]
enum Waiting {
    #[default]
    Nothing,
    Join(Ticket),
    Sync(Ticket),
}

struct Simulation {
    fixture: Fixture,
    members: Vec<Member>,
    /// The members that got an assignment in each generation. A generation that was not persisted
    /// before a failover is reused, so it may have had two leaders.
    assigned: BTreeMap<i32, BTreeSet<String>>,
}

impl Simulation {
    fn new() -> Self {
        let member = |index: usize| Member {
            // Two of the five are static.
            instance: (index < 2).then(|| format!("i{index}")),
            ..Member::default()
        };
        let members = (0..CLIENTS).map(member).collect();
        Self { fixture: Fixture::new(), members, assigned: BTreeMap::new() }
    }

    fn apply(&mut self, event: Event) {
        match event {
            Event::Run(index) => self.run(index),
            Event::Leave(index) => {
                let id = self.members[index].id.clone();
                if !id.is_empty() {
                    self.fixture.leave(&[(&id, None)]);
                    self.run(index);
                    self.reset(index);
                }
            }
            Event::Crash(index) => self.reset(index),
            Event::Commit(index) => {
                let Member { id, generation, .. } = &self.members[index];
                let (id, generation) = (id.clone(), *generation);
                self.fixture.commit(&id, generation, i64::from(generation));
            }
            Event::Wait(ms) => self.fixture.advance(ms),
            Event::Restart => self.restart(),
        }
    }

    /// Polls for the client's response, then takes a consumer's next action.
    fn run(&mut self, index: usize) {
        match std::mem::take(&mut self.members[index].waiting) {
            Waiting::Nothing => self.heartbeat_or_join(index),
            Waiting::Join(ticket) => match self.fixture.joined(ticket) {
                None => self.members[index].waiting = Waiting::Join(ticket),
                Some(response) => self.joined(index, &response),
            },
            Waiting::Sync(ticket) => match self.fixture.synced(ticket) {
                None => self.members[index].waiting = Waiting::Sync(ticket),
                Some(response) if response.error_code == ErrorCode::NONE => {
                    self.assigned(index, &response.assignment);
                }
                Some(response) => self.handle_error(index, response.error_code),
            },
        }
    }

    fn heartbeat_or_join(&mut self, index: usize) {
        let Member { id, generation, stable, .. } = &self.members[index];
        if *stable {
            let error = self.fixture.heartbeat(&id.clone(), *generation);
            if error != ErrorCode::NONE {
                self.handle_error(index, error);
            }
            return;
        }
        let request = match &self.members[index].instance {
            Some(instance) => join_static(id, instance),
            None => join(id),
        };
        let ticket = self.fixture.send_join(&request, 9);
        self.members[index].waiting = Waiting::Join(ticket);
    }

    fn joined(&mut self, index: usize, response: &JoinGroupResponse) {
        match response.error_code {
            ErrorCode::NONE => {}
            ErrorCode::MEMBER_ID_REQUIRED => {
                self.members[index].id.clone_from(&response.member_id);
                return;
            }
            error => return self.handle_error(index, error),
        }
        let member = &mut self.members[index];
        member.id.clone_from(&response.member_id);
        member.generation = response.generation_id;
        let mut assigned = Vec::new();
        if response.leader == member.id && !response.skip_assignment {
            assigned = response.members.iter().map(|m| m.member_id.clone()).collect();
            self.assigned.entry(member.generation).or_default().extend(assigned.clone());
        }
        let request = sync(&member.id, member.generation, &assigned);
        let ticket = self.fixture.send_sync(&request);
        self.members[index].waiting = Waiting::Sync(ticket);
    }

    /// Asserts that the assignment was computed in this generation for this member or, if static,
    /// its earlier incarnation.
    fn assigned(&mut self, index: usize, assignment: &[u8]) {
        let member = &mut self.members[index];
        member.stable = true;
        let text = String::from_utf8(assignment.to_vec()).unwrap();
        let (generation, owner) =
            text.split_once(':').expect("assignment should be `generation:member`");
        assert_eq!(
            generation,
            member.generation.to_string(),
            "assignment is from another generation"
        );
        match &member.instance {
            Some(instance) => assert!(owner.starts_with(instance.as_str())),
            None => assert_eq!(owner, member.id),
        }
        assert!(self.assigned[&member.generation].contains(owner));
    }

    fn handle_error(&mut self, index: usize, error: ErrorCode) {
        let member = &mut self.members[index];
        member.stable = false;
        match error {
            ErrorCode::REBALANCE_IN_PROGRESS
            | ErrorCode::ILLEGAL_GENERATION
            | ErrorCode::NOT_COORDINATOR => {}
            ErrorCode::UNKNOWN_MEMBER_ID | ErrorCode::FENCED_INSTANCE_ID => member.id.clear(),
            other => panic!("fatal error for a consumer: {other:?}"),
        }
    }

    fn reset(&mut self, index: usize) {
        let instance = self.members[index].instance.take();
        self.members[index] = Member { instance, ..Member::default() };
    }

    /// Simulates a failover: fails pending requests and loads a new coordinator from the log.
    fn restart(&mut self) {
        let next = self.fixture.replayed();
        let before = std::mem::replace(&mut self.fixture.coordinator, next);
        let output = before.unload();
        assert!(output.records.is_empty());
        self.fixture.collect_output(output);
        let mut output = crate::GroupOutput::default();
        let now_ms = self.fixture.now_ms;
        self.fixture.coordinator.loaded(now_ms, &mut output);
        self.fixture.collect_output(output);
    }

    fn check_log(&self) {
        let replayed = self.fixture.replayed();
        let live = &self.fixture.coordinator;
        assert_eq!(
            replayed.latest_offsets(GROUP).fetch_all(|_| Uuid::ZERO),
            live.latest_offsets(GROUP).fetch_all(|_| Uuid::ZERO)
        );
        let state = self.fixture.state();
        if state == "Stable" || state == "Empty" {
            let mut expected = live.describe_group(GROUP, 5);
            let replayed = replayed.describe_group(GROUP, 5);
            if replayed.group_state == "Dead" {
                // A group without offsets and members that was never stable.
                expected.group_state = "Dead".into();
            }
            if expected.members.is_empty() && replayed.protocol_type.is_empty() {
                expected.protocol_type.clear();
            }
            assert_eq!(replayed, expected);
        }
    }

    /// Runs without faults and asserts that all clients converge on one generation.
    fn run_until_stable(&mut self) {
        let end = self.fixture.now_ms + CONVERGENCE_MS;
        while self.fixture.now_ms < end {
            for index in 0..CLIENTS {
                self.run(index);
            }
            self.fixture.advance(1_000);
        }
        let generations: Vec<_> = self.members.iter().map(|m| (m.stable, m.generation)).collect();
        assert!(
            generations.iter().all(|now| *now == (true, generations[0].1)),
            "group did not converge: {generations:?}"
        );
        let described = self.fixture.coordinator.describe_group(GROUP, 5);
        assert_eq!((described.group_state.as_str(), described.members.len()), ("Stable", CLIENTS));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn group_converges_after_any_history(events in prop::collection::vec(event(), 1..120)) {
        let mut simulation = Simulation::new();
        for event in events {
            simulation.apply(event);
            simulation.check_log();
        }
        simulation.run_until_stable();
        simulation.check_log();
    }
}
