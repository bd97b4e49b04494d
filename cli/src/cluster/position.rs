//! Resolves position arguments to offsets, and waits for open transactions.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_ui::position;
pub(crate) use barnabas_ui::position::{OffsetRange, Position};
use jiff::Timestamp;
use tokio::time::{Instant, sleep};

use crate::cluster::{Cluster, Isolation, LATEST, Metadata, Partition};
use crate::error::Result;
use crate::text::print_note;

/// Where a read stops.
#[derive(Debug)]
pub(crate) struct Ends {
    /// The first offset not to read in each partition.
    pub offsets: BTreeMap<Partition, i64>,
    /// Describes the open transaction of each partition in which one hides requested records.
    pub blocked: BTreeMap<Partition, String>,
}

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Resolves `position` to an offset in each partition.
pub(crate) async fn locate(
    cluster: &Cluster,
    metadata: &Metadata,
    partitions: &[Partition],
    position: Position,
    isolation: Isolation,
) -> Result<BTreeMap<Partition, OffsetRange>> {
    let now_ms = Timestamp::now().as_millisecond();
    Ok(position::locate(cluster, metadata, partitions, position, isolation, now_ms).await?)
}

/// Resolves `until`, then waits up to `wait` for the transactions before it to end. An open
/// transaction hides all later records of its partition, including those of other producers.
pub(crate) async fn await_ends(
    cluster: &Cluster,
    metadata: &Metadata,
    partitions: &[Partition],
    until: Position,
    isolation: Isolation,
    wait: Duration,
) -> Result<Ends> {
    // Fixed first, so that new transactions cannot prolong the wait.
    let wanted = locate(cluster, metadata, partitions, until, Isolation::Uncommitted).await?;
    let wanted = wanted.into_iter().map(|(partition, range)| (partition, range.start)).collect();
    let mut ends = Box::pin(await_stable(cluster, metadata, &wanted, isolation, wait)).await?;
    if until != Position::End {
        ends.offsets.extend(wanted.into_iter().filter(|(it, _)| !ends.blocked.contains_key(it)));
    }
    Ok(ends)
}

/// Waits up to `wait` until the records before `wanted` are readable. Returns the readable ends.
pub(crate) async fn await_stable(
    cluster: &Cluster,
    metadata: &Metadata,
    wanted: &BTreeMap<Partition, i64>,
    isolation: Isolation,
    wait: Duration,
) -> Result<Ends> {
    let latest = wanted.keys().map(|partition| (partition.clone(), LATEST)).collect();
    let (started, mut has_noted) = (Instant::now(), false);
    loop {
        let mut offsets = cluster.offsets(metadata, &latest, isolation).await?;
        let mut blocked = BTreeMap::new();
        for (partition, end) in wanted {
            let stable = *offsets.entry(partition.clone()).or_default();
            if stable < *end {
                let ((topic, index), last) = (partition, end - 1);
                let reason = format!(
                    "an open transaction in {topic}-{index} hides offsets {stable} to {last}"
                );
                blocked.insert(partition.clone(), reason);
            }
        }
        if blocked.is_empty() || started.elapsed() >= wait {
            return Ok(Ends { offsets, blocked });
        }
        if !std::mem::replace(&mut has_noted, true) {
            print_note(&format!("waiting up to {} s for open transactions", wait.as_secs()));
        }
        sleep(POLL_INTERVAL).await;
    }
}
