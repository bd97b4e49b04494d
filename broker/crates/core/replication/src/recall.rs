//! What a surviving broker does for librdkafka clients when another broker fails.
//!
//! librdkafka refreshes its metadata when a connection breaks, and otherwise waits for timers. See
//! `docs/internals/failover.md`.

mod connection;

pub use connection::{ClientRequest, Recall};

use std::collections::BTreeMap;

use crate::ids::NodeId;

/// The longest wait of a Metadata request for the fencing of a leader that seems to have crashed.
const HOLD_MS: i64 = 500;
/// A broker has crashed, not fallen silent, if a connection to it broke this recently.
const CRASH_MS: i64 = 30_000;
/// The time from the fencing to the first close, in which the other survivors learn of it.
const FIRST_CLOSE_MS: i64 = 300;
/// The time that each survivor has to itself: to close, and for its clients to refresh.
const TURN_MS: i64 = 500;
/// The client may send its refresh to the silent broker, so few survivors take several turns each.
const TURNS_MIN: u32 = 6;
/// The part of a turn over which the closes are spread.
pub const CLOSE_SPREAD_MS: i64 = 250;
/// The part of a turn in which a connection may close.
pub const CLOSE_WINDOW_MS: i64 = 450;
/// One broker causes at most this many rounds of closes per [`ROUNDS_WINDOW_MS`].
const ROUNDS_MAX: usize = 3;
const ROUNDS_WINDOW_MS: i64 = 300_000;
/// From this version on, librdkafka drops a broker that Metadata omits and resends its requests,
/// and forgets which brokers were down once any connection succeeds.
const CLOSES_SINCE: [u32; 3] = [2, 11, 1];

/// What helps a client library to fail over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// After a crash, Metadata waits for the election.
    Hold,
    /// Also, the connection is closed if a broker falls silent.
    HoldAndClose,
}

impl Remedy {
    /// The remedy for the software of an ApiVersions request. `None` unless it is librdkafka.
    #[must_use]
    pub fn for_client(name: &str, version: &str) -> Option<Self> {
        // Bindings with versions of their own append that of librdkafka.
        let version = match (name, version.rsplit_once("librdkafka-")) {
            (_, Some((_, version))) => version,
            ("confluent-kafka-python", _) => version.rsplit("rdkafka-").next()?,
            ("librdkafka" | "confluent-kafka-dotnet" | "confluent-kafka-go", _) => version,
            _ => return None,
        };
        let mut numbers = version.trim_start_matches('v').split(|it: char| !it.is_ascii_digit());
        let version = [(); 3].map(|()| numbers.next().and_then(|it| it.parse().ok()).unwrap_or(0));
        Some(if version >= CLOSES_SINCE { Self::HoldAndClose } else { Self::Hold })
    }
}

/// The recent failures of other brokers.
#[derive(Debug, Default)]
pub struct BrokerFailures {
    /// When the replica connection to each broker last broke.
    broken_ms: BTreeMap<NodeId, i64>,
    /// The brokers that have caused closes, and when.
    rounds: Vec<(NodeId, i64)>,
}

impl BrokerFailures {
    /// Records that a working replica connection to `broker` broke.
    pub fn connection_broke(&mut self, broker: NodeId, now_ms: i64) {
        self.broken_ms.insert(broker, now_ms);
    }

    /// The brokers that may be about to be fenced, with the time to wait for that.
    pub fn suspects(&self, now_ms: i64) -> impl Iterator<Item = (NodeId, i64)> {
        let waits = self.broken_ms.iter().map(move |(id, at_ms)| (*id, at_ms + HOLD_MS - now_ms));
        waits.filter(|(_, left_ms)| *left_ms > 0)
    }

    /// Whether clients have probably lost their connections to `broker`, too. Closing another one
    /// could then leave them with none, and they report that all brokers are down.
    #[must_use]
    pub fn has_crashed(&self, broker: NodeId, now_ms: i64) -> bool {
        self.broken_ms.get(&broker).is_some_and(|at_ms| now_ms - at_ms < CRASH_MS)
    }

    /// Records the unplanned fencing of a leader that this broker follows. `rank` is its place
    /// among the `survivors`. Returns the starts of its turns: none if the leader has crashed or is
    /// flapping.
    pub fn fenced(&mut self, broker: NodeId, rank: u32, survivors: u32, now_ms: i64) -> Vec<i64> {
        if survivors < 2 || self.has_crashed(broker, now_ms) {
            return Vec::new();
        }
        self.rounds.retain(|(_, at_ms)| now_ms - at_ms < ROUNDS_WINDOW_MS);
        if self.rounds.iter().filter(|(id, _)| *id == broker).count() >= ROUNDS_MAX {
            return Vec::new();
        }
        self.rounds.push((broker, now_ms));
        let turns = (0..TURNS_MIN.div_ceil(survivors)).map(|pass| pass * survivors + rank);
        turns.map(|turn| now_ms + FIRST_CLOSE_MS + i64::from(turn) * TURN_MS).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recognizes_librdkafka_and_its_bindings() {
        use Remedy::{Hold, HoldAndClose};
        for (name, version, expected) in [
            ("librdkafka", "2.16.0", Some(HoldAndClose)),
            ("librdkafka", "3.0.0-RC1", Some(HoldAndClose)),
            ("librdkafka", "2.11.0", Some(Hold)),
            ("librdkafka", "2.0.2", Some(Hold)),
            ("librdkafka", "unknown", Some(Hold)),
            ("confluent-kafka-python", "2.16.0-rdkafka-2.16.0", Some(HoldAndClose)),
            ("confluent-kafka-python", "2.16.0-rdkafka-2.9.0", Some(Hold)),
            ("confluent-kafka-go", "v2.11.1", Some(HoldAndClose)),
            ("confluent-kafka-javascript", "1.5.0-librdkafka-2.11.1", Some(HoldAndClose)),
            ("apache-kafka-java", "4.4.0", None),
            ("kgo", "2.16.0", None),
        ] {
            assert_eq!(Remedy::for_client(name, version), expected, "{name} {version}");
        }
    }

    #[test]
    fn holds_briefly_after_a_crash_but_closes_nothing() {
        let mut failures = BrokerFailures::default();
        failures.connection_broke(NodeId(3), 1_000);
        assert_eq!(Vec::from_iter(failures.suspects(1_100)), [(NodeId(3), 400)]);
        assert_eq!(failures.suspects(1_500).count(), 0);
        assert!(failures.fenced(NodeId(3), 0, 2, 1_100).is_empty());
        assert!(!failures.fenced(NodeId(2), 0, 2, 1_100).is_empty(), "2 is silent");
    }

    #[test]
    fn survivors_take_turns() {
        let turns =
            |rank, survivors| BrokerFailures::default().fenced(NodeId(3), rank, survivors, 0);
        assert_eq!([turns(0, 2), turns(1, 2)], [[300, 1_300, 2_300], [800, 1_800, 2_800]]);
        assert_eq!((turns(0, 1), turns(7, 9)), (vec![], vec![3_800]));
    }

    #[test]
    fn flapping_broker_causes_few_closes_and_does_not_hide_another() {
        let mut failures = BrokerFailures::default();
        let rounds = (0..60).flat_map(|step| failures.fenced(NodeId(3), 0, 9, step * 10_000));
        assert_eq!(rounds.count(), 2 * ROUNDS_MAX);
        assert!(!failures.fenced(NodeId(2), 0, 9, 590_000).is_empty());
    }
}
