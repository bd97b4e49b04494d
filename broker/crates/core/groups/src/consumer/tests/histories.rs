//! Property test: members join, leave and lose responses in random order while the topic gains
//! partitions and the coordinator fails over.

use std::sync::Arc;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::consumer_group_heartbeat::ConsumerGroupHeartbeatResponse;
use proptest::collection::vec;
use proptest::prelude::*;

use super::{Consumer, Topics, assert_replay_matches, describe, send};
use crate::GroupOutput;
use crate::fixture::Fixture;

const MEMBERS: [&str; 5] = ["a", "b", "c", "d", "e"];

#[derive(Clone, Copy, Debug)]
enum Event {
    Heartbeat(usize),
    /// A heartbeat whose response is lost.
    LostResponse(usize),
    Leave(usize),
    Extend,
    Restart,
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        12 => (0..MEMBERS.len()).prop_map(Event::Heartbeat),
        2 => (0..MEMBERS.len()).prop_map(Event::LostResponse),
        1 => (0..MEMBERS.len()).prop_map(Event::Leave),
        1 => Just(Event::Extend),
        1 => Just(Event::Restart),
    ]
}

struct Simulation {
    fixture: Fixture,
    members: Vec<Consumer>,
    /// Members that lost their last response and so send a full heartbeat next.
    missed: [bool; MEMBERS.len()],
    partitions: i32,
}

impl Simulation {
    fn new() -> Self {
        let members = MEMBERS.map(Consumer::new).into();
        let missed = [false; MEMBERS.len()];
        let mut simulation = Self { fixture: Fixture::new(), members, missed, partitions: 4 };
        simulation.publish();
        simulation
    }

    fn publish(&mut self) {
        let (version, topics) = (i64::from(self.partitions), vec![("t", self.partitions)]);
        self.fixture.coordinator.set_cluster(Arc::new(Topics { version, topics, restored: None }));
    }

    fn apply(&mut self, event: Event) {
        match event {
            Event::Heartbeat(index) => self.heartbeat(index),
            Event::LostResponse(index) => {
                self.send(index);
                self.missed[index] = true;
            }
            Event::Leave(index) => {
                self.members[index].leave(&mut self.fixture, -1);
                self.members[index].abandon();
            }
            Event::Extend => {
                self.partitions += 1;
                self.publish();
            }
            Event::Restart => {
                self.fixture.coordinator = self.fixture.replayed();
                self.publish();
                let mut output = GroupOutput::default();
                self.fixture.coordinator.loaded(self.fixture.now_ms, &mut output);
                self.fixture.collect_output(output);
            }
        }
        self.fixture.advance(100);
    }

    fn send(&mut self, index: usize) -> ConsumerGroupHeartbeatResponse {
        let member = &self.members[index];
        let is_full = member.epoch == 0 || self.missed[index];
        let request = if is_full { member.full_heartbeat() } else { member.minimal_heartbeat() };
        send(&mut self.fixture, &request).response
    }

    fn heartbeat(&mut self, index: usize) {
        let response = self.send(index);
        self.missed[index] = false;
        if response.error_code == ErrorCode::NONE {
            self.members[index].apply_response(&response);
        } else {
            self.members[index].abandon();
        }
    }

    /// Counts the owned partitions, asserting that none has two owners.
    fn owned(&self) -> usize {
        let owned = self.members.iter().flat_map(Consumer::partitions);
        let mut owned: Vec<i32> = owned.collect();
        let count = owned.len();
        owned.sort_unstable();
        owned.dedup();
        assert_eq!(owned.len(), count, "two members have the same partition");
        count
    }
}

impl Consumer {
    /// Drops all partitions in order to rejoin.
    fn abandon(&mut self) {
        self.epoch = 0;
        self.owned.clear();
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn ownership_is_exclusive_and_assignment_converges(
        events in vec(event(), 1..80),
    ) {
        let mut simulation = Simulation::new();
        for event in events {
            simulation.apply(event);
            simulation.owned();
        }
        for _ in 0..10 {
            (0..MEMBERS.len()).for_each(|index| simulation.heartbeat(index));
            simulation.owned();
            simulation.fixture.advance(1_000);
        }
        prop_assert_eq!(simulation.owned(), usize::try_from(simulation.partitions).unwrap());
        prop_assert_eq!(describe(&simulation.fixture).group_state, "Stable");
        assert_replay_matches(&simulation.fixture);
    }
}
