//! Members that join, leave and miss answers in an order that a seed decides, while the topic grows
//! and the coordinator moves.

use std::sync::Arc;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::consumer_group_heartbeat::ConsumerGroupHeartbeatResponse;
use proptest::collection::vec;
use proptest::prelude::*;

use super::{Consumer, Topics, check_log, describe, send};
use crate::Step;
use crate::bench::Bench;

const MEMBERS: [&str; 5] = ["a", "b", "c", "d", "e"];

#[derive(Clone, Copy, Debug)]
enum Event {
    Beat(usize),
    /// A heartbeat whose answer is lost.
    Miss(usize),
    Leave(usize),
    Extend,
    Restart,
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        12 => (0..MEMBERS.len()).prop_map(Event::Beat),
        2 => (0..MEMBERS.len()).prop_map(Event::Miss),
        1 => (0..MEMBERS.len()).prop_map(Event::Leave),
        1 => Just(Event::Extend),
        1 => Just(Event::Restart),
    ]
}

struct World {
    bench: Bench,
    members: Vec<Consumer>,
    /// Who did not hear the last answer: these say everything again.
    missed: [bool; MEMBERS.len()],
    partitions: i32,
}

impl World {
    fn new() -> Self {
        let members = MEMBERS.map(Consumer::new).into();
        let missed = [false; MEMBERS.len()];
        let mut world = Self { bench: Bench::new(), members, missed, partitions: 4 };
        world.publish();
        world
    }

    fn publish(&mut self) {
        let (version, topics) = (i64::from(self.partitions), vec![("t", self.partitions)]);
        self.bench.coordinator.set_cluster(Arc::new(Topics { version, topics }));
    }

    fn apply(&mut self, event: Event) {
        match event {
            Event::Beat(index) => self.beat(index),
            Event::Miss(index) => {
                self.send(index);
                self.missed[index] = true;
            }
            Event::Leave(index) => {
                self.members[index].leave(&mut self.bench, -1);
                self.members[index].abandon();
            }
            Event::Extend => {
                self.partitions += 1;
                self.publish();
            }
            Event::Restart => {
                self.bench.coordinator = self.bench.replayed();
                self.publish();
                let mut step = Step::default();
                self.bench.coordinator.loaded(self.bench.now_ms, &mut step);
                self.bench.take(step);
            }
        }
        self.bench.wait(100);
    }

    fn send(&mut self, index: usize) -> ConsumerGroupHeartbeatResponse {
        let member = &self.members[index];
        let says_all = member.epoch == 0 || self.missed[index];
        let request = if says_all { member.complete() } else { member.short() };
        send(&mut self.bench, &request).response
    }

    fn beat(&mut self, index: usize) {
        let response = self.send(index);
        self.missed[index] = false;
        if response.error_code == ErrorCode::NONE {
            self.members[index].take(&response);
        } else {
            self.members[index].abandon();
        }
    }

    /// How many partitions the members have together.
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
    /// Gives up everything, to join again.
    fn abandon(&mut self) {
        self.epoch = 0;
        self.owned.clear();
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn nobody_has_a_partition_of_another_and_in_the_end_all_are_assigned(
        events in vec(event(), 1..80),
    ) {
        let mut world = World::new();
        for event in events {
            world.apply(event);
            world.owned();
        }
        for _ in 0..10 {
            (0..MEMBERS.len()).for_each(|index| world.beat(index));
            world.owned();
            world.bench.wait(1_000);
        }
        prop_assert_eq!(world.owned(), usize::try_from(world.partitions).unwrap());
        prop_assert_eq!(describe(&world.bench).group_state, "Stable");
        check_log(&world.bench);
    }
}
