//! Spreads partitions and memory over a link's connections, and paces their fetches.

use barnabas_wire::Uuid;

/// Connections per source broker. Kafka's send buffer limits each to a few MB/s between regions.
const LANES: u32 = 4;
/// The record bytes that all lanes of a link request at a time.
const IN_FLIGHT_BYTES: u64 = 16 << 20;
const RESPONSE_MIN_BYTES: u64 = 64 << 10;
const RESPONSE_MAX_BYTES: u64 = 4 << 20;
const PARTITION_MIN_BYTES: i32 = 1 << 20;
/// The shortest average time between the fetches of a lane that has caught up.
const FETCH_INTERVAL_MS: i64 = 2;
/// The time for which a lane saves up unused fetches.
const BURST_MS: i64 = 50;

/// Limits the fetch rate of a lane that has caught up, because fewer, larger appends cost less CPU.
/// A minimum time between fetches would also delay each batch that closely follows another, which
/// determines the tail of the lag even at a low rate.
#[derive(Clone, Copy, Debug, Default)]
pub struct Pace {
    due_ms: Option<i64>,
}

impl Pace {
    /// Counts a fetch, and returns the pause before the next one.
    pub fn pause_ms(&mut self, now_ms: i64) -> i64 {
        let due_ms = self.due_ms.unwrap_or(i64::MIN).max(now_ms - BURST_MS) + FETCH_INTERVAL_MS;
        self.due_ms = Some(due_ms);
        (due_ms - now_ms).max(0)
    }
}

/// Selects one of the connections to a partition's source leader.
#[must_use]
pub fn lane_of(topic: Uuid, partition: i32) -> u32 {
    // Hashed, because the partitions that two brokers share have a regular stride.
    let index = partition.unsigned_abs() + u32::from(topic.0[15]);
    index.wrapping_mul(0x9E37_79B9) / (u32::MAX / LANES + 1)
}

/// `max_bytes` of each lane's fetches. Together they hold at most one second of the throttle.
#[must_use]
pub fn response_max_bytes(lanes: usize, throttle_bytes_per_second: Option<u64>) -> i32 {
    let lanes = lanes.max(1) as u64;
    let share = (IN_FLIGHT_BYTES / lanes).clamp(RESPONSE_MIN_BYTES, RESPONSE_MAX_BYTES);
    throttle_bytes_per_second.map_or(share, |rate| (rate / lanes).clamp(1, share)) as i32
}

/// A partition's share of a response, which is all that it copies per round trip.
#[must_use]
pub fn partition_max_bytes(response_bytes: i32, partitions: usize) -> i32 {
    let partitions = i32::try_from(partitions.max(1)).unwrap_or(i32::MAX);
    (response_bytes / partitions).max(PARTITION_MIN_BYTES)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn strided_partitions_use_all_lanes() {
        for stride in [1, 3, 4, 12] {
            let used: BTreeSet<u32> = (0..12).map(|n| lane_of(Uuid::ONE, n * stride)).collect();
            assert_eq!(used, BTreeSet::from([0, 1, 2, 3]));
        }
    }

    #[test]
    fn lanes_share_memory_and_throttle() {
        assert_eq!(response_max_bytes(1, None), 4 << 20);
        assert_eq!(response_max_bytes(32, None), 512 << 10);
        assert_eq!(response_max_bytes(4, Some(4_000)), 1_000);
    }

    #[test]
    fn pauses_only_above_the_average_rate() {
        let mut pace = Pace::default();
        for burst_ms in (0..1_000).step_by(25) {
            assert_eq!([burst_ms; 10].map(|ms| pace.pause_ms(ms)), [0; 10]);
        }
        let (mut now_ms, mut fetches) = (60_000, 0);
        while now_ms < 61_000 {
            let pause_ms = pace.pause_ms(now_ms);
            assert!(pause_ms <= FETCH_INTERVAL_MS);
            (now_ms, fetches) = (now_ms + pause_ms, fetches + 1);
        }
        assert_eq!(fetches, 525);
    }

    #[test]
    fn few_partitions_fill_response() {
        assert_eq!(partition_max_bytes(4 << 20, 1), 4 << 20);
        assert_eq!(partition_max_bytes(4 << 20, 100), 1 << 20);
    }
}
