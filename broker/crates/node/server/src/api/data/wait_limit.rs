//! How long a write waits to be committed.

use barnabas_partitions::Replica;

/// A leader without in-sync followers gets at least this long to sync.
const SYNC_LIMIT_MIN_MS: u32 = 5_000;

/// A request's timeout is meant for the followers. Clients expect a leader without any to succeed
/// even with a timeout of 0, as in Apache Kafka.
pub(super) fn wait_limit_ms(timeout_ms: i32, leader: &Replica) -> u32 {
    let timeout_ms = timeout_ms.max(0).unsigned_abs();
    if timeout_ms < SYNC_LIMIT_MIN_MS && leader.inspect(|core| core.isr().len() == 1) {
        SYNC_LIMIT_MIN_MS
    } else {
        timeout_ms
    }
}
