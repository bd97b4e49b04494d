//! Forces elections in which two candidates of the same epoch request the same vote.
//!
//! Pre-votes and staggered timeouts make that rare. So fetches are withheld until the leader
//! resigns, while all Vote responses are delayed. Two controllers then win their pre-votes at once.

use std::time::Duration;

use tokio::time::Instant;

use super::links::shape;
use crate::cluster::Cluster;
use crate::network::{Apis, Effect};
use crate::random::Random;
use crate::scenario::Scenario;

/// How long the voter neither becomes a candidate itself nor learns of the winner by a fetch.
const UNDECIDED: Duration = Duration::from_millis(300);

/// Splits the vote every few seconds.
#[derive(Debug)]
pub(super) struct SplitVotes {
    random: Random,
    /// The time after which all voters are usually in a pre-vote of the same epoch.
    buildup: Duration,
    next: Instant,
}

impl SplitVotes {
    /// `None` if the scenario does not have this fault.
    pub(super) fn new(scenario: &Scenario) -> Option<Self> {
        let millis = |name: &str, default: u64| -> u64 {
            scenario.setting(name).and_then(|value| value.parse().ok()).unwrap_or(default)
        };
        let fetch_ms = millis("controller.quorum.fetch.timeout.ms", 2_000);
        let election_ms = millis("controller.quorum.election.timeout.ms", 1_000);
        // The leader resigns, begins the next epoch, and the timers of the others run out.
        let buildup = Duration::from_millis(fetch_ms * 3 / 2 + election_ms * 3 + 500);
        let random = scenario.choice("times of split votes");
        let next = Instant::now() + random.millis(1_000..4_000);
        scenario.faults.split_votes.then_some(Self { random, buildup, next })
    }

    /// Begins the next split vote if it is due.
    pub(super) fn poll(&mut self, cluster: &Cluster) {
        let now = Instant::now();
        if now < self.next {
            return;
        }
        self.next = now + self.buildup + self.random.millis(1_500..5_000);
        let hosts = &cluster.hosts;
        let controllers: Vec<usize> =
            (0..hosts.len()).filter(|index| hosts[*index].is_controller()).collect();
        // The leader has the longest log, so it would reject the other candidates.
        let leader = cluster.world().network.quorum_leader();
        let mut followers = controllers.clone();
        followers.retain(|index| Some(hosts[*index].id) != leader);
        let voter = self.random.pick(&followers);
        let longer = self.buildup + UNDECIDED;
        shape(cluster, None, Apis::METADATA_FETCHES, Effect::Held, longer);
        for index in controllers {
            let duration = if index == voter { longer } else { self.buildup };
            shape(cluster, Some(index), Apis::VOTES, Effect::Stalled, duration);
        }
    }
}
