//! A follower's fetch acknowledges its position, which must therefore be durable.

use std::time::Duration;

use barnabas_partitions::PartitionKey;
use barnabas_partitions::follower::FetchSource;
use barnabas_replication::{FetchPosition, FetcherRequest};
use tokio::time::{Instant, timeout_at};

use crate::node::Node;

/// How long a fetcher waits for a sync before it continues with its other partitions.
const SYNC_WAIT: Duration = Duration::from_millis(20);
/// How often it then checks the partitions that it has left out, in milliseconds.
pub(super) const SYNC_POLL_MS: i32 = 10;

/// Plans the next request, with durable positions only.
pub(super) async fn plan(
    node: &Node,
    source: &FetchSource,
) -> Option<FetcherRequest<PartitionKey>> {
    let partitions = &node.replicas.partitions;
    let unsynced = |key, position: &FetchPosition| {
        partitions.get(&key).filter(|replica| !replica.is_durable_at(position))
    };
    let is_durable = |key, position: &FetchPosition| unsynced(key, position).is_none();
    let (mut deadline, mut may_wait) = (None, true);
    loop {
        let (replica, position) = {
            let (mut core, now_ms) = (source.core(), node.clock.monotonic_ms());
            core.resume_delayed(now_ms);
            core.resume_durable(|key, position| {
                unsynced(key, position).map(|replica| replica.resume_syncs()).is_none()
            });
            let first = core.unreported().find_map(|(key, it)| Some((unsynced(key, &it)?, it)));
            match first {
                Some(first) if may_wait => first,
                Some(_) => {
                    core.hold_until_durable(is_durable);
                    return core.request(now_ms);
                }
                None => return core.request(now_ms),
            }
        };
        let deadline = *deadline.get_or_insert_with(|| Instant::now() + SYNC_WAIT);
        let waited = timeout_at(deadline, replica.wait_for_position(&position)).await;
        may_wait = matches!(waited, Ok(Ok(())));
    }
}
