//! Decides what happens to each object store request.

use std::time::Duration;

use tokio::time::Instant;

use crate::random::Random;

/// Whether a request takes effect, and whether its sender learns of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Served,
    /// The HTTP client repeats a request whose response was lost.
    Retried,
    RequestLost,
    ResponseLost,
    /// The request fails, and takes effect after this time.
    Late(Duration),
}

/// The outcome and timing of one request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fate {
    pub(super) outcome: Outcome,
    pub(super) request_delay: Duration,
    pub(super) response_delay: Duration,
    /// Whether a failure shows only when the sender's deadline passes.
    pub(super) hangs: bool,
}

/// The state of the store for a few seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Health {
    Normal,
    Slow,
    Flaky,
    Down,
    Hung,
}

/// Whether some writes take seconds in this seed while reads stay fast. The sweeper then scans
/// several times between an upload and its commit.
#[must_use]
pub fn has_slow_writes(seed: u64) -> bool {
    seed % 4 == 3
}

#[derive(Debug)]
pub(super) struct StoreFaults {
    random: Random,
    is_enabled: bool,
    has_slow_writes: bool,
    /// The share of requests that fail in any state.
    failure_rate: f64,
    health: Health,
    /// The only node that `health` affects, or `None` for all.
    node: Option<i32>,
    /// `health` affects only keys that end with this.
    suffix: &'static str,
    until: Instant,
}

impl StoreFaults {
    pub(super) fn new(seed: u64) -> Self {
        let random = Random::named(seed, "object store");
        let failure_rate = random.pick(&[0.0, 0.005, 0.03]);
        let (health, until) = (Health::Normal, Instant::now());
        Self {
            random,
            is_enabled: false,
            has_slow_writes: has_slow_writes(seed),
            failure_rate,
            health,
            node: None,
            suffix: "",
            until,
        }
    }

    pub(super) fn set_enabled(&mut self, is_enabled: bool) {
        self.is_enabled = is_enabled;
    }

    /// Draws the fate of a request from `node`.
    pub(super) fn next(&mut self, node: i32, key: &str, is_put: bool) -> Fate {
        let health = self.health_for(node, key);
        let random = &self.random;
        let failure_rate = match health {
            _ if !self.is_enabled => 0.0,
            Health::Normal | Health::Slow => self.failure_rate,
            Health::Flaky => 0.25,
            Health::Down | Health::Hung => 1.0,
        };
        let late = Outcome::Late(random.millis(100..10_000));
        let outcome = match health {
            _ if !random.chance(failure_rate) => Outcome::Served,
            Health::Down => Outcome::RequestLost,
            Health::Hung => random.pick(&[Outcome::RequestLost, Outcome::ResponseLost, late]),
            _ => {
                random.pick(&[Outcome::RequestLost, Outcome::ResponseLost, Outcome::Retried, late])
            }
        };
        let delay_ms = if health == Health::Slow { 20..900 } else { 1..10 };
        let is_slow = is_put && self.is_enabled && self.has_slow_writes && random.chance(0.05);
        Fate {
            outcome,
            request_delay: random.millis(if is_slow { 1_000..4_000 } else { delay_ms.clone() }),
            response_delay: random.millis(delay_ms),
            hangs: health == Health::Hung || random.chance(0.1),
        }
    }

    fn health_for(&mut self, node: i32, key: &str) -> Health {
        if Instant::now() >= self.until {
            let faults = [Health::Slow, Health::Flaky, Health::Flaky, Health::Down, Health::Hung];
            let is_normal = self.random.chance(0.5);
            self.health = if is_normal { Health::Normal } else { self.random.pick(&faults) };
            self.node = self.random.chance(0.5).then_some(node);
            self.suffix =
                self.random.pick(&["", "", "", "", ".log", "manifest.json", "catalog.json"]);
            self.until = Instant::now() + self.random.millis(500..6_000);
        }
        let is_affected = self.is_enabled
            && key.ends_with(self.suffix)
            && self.node.is_none_or(|only| only == node);
        if is_affected { self.health } else { Health::Normal }
    }
}
