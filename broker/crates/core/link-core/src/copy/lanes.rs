//! Spreads partitions and memory over a link's connections.

use barnabas_wire::Uuid;

/// Connections per source broker. Kafka's send buffer limits each to a few MB/s between regions.
const LANES: u32 = 4;
/// The record bytes that all lanes of a link request at a time.
const IN_FLIGHT_BYTES: u64 = 16 << 20;
const RESPONSE_MIN_BYTES: u64 = 64 << 10;
const RESPONSE_MAX_BYTES: u64 = 4 << 20;
const PARTITION_MIN_BYTES: i32 = 1 << 20;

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
    fn few_partitions_fill_response() {
        assert_eq!(partition_max_bytes(4 << 20, 1), 4 << 20);
        assert_eq!(partition_max_bytes(4 << 20, 100), 1 << 20);
    }
}
