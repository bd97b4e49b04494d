//! Seals copies, and advances the log start of those that follow the source's.

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::link::{Problem, TopicAccess};
use barnabas_partitions::Replica;
use futures::StreamExt;
use futures::stream::FuturesUnordered;

use super::plan::{LedPartition, Plan};
use super::state::CopierState;

/// Concurrent disk jobs. Other work shares the log directories' queues.
const JOBS_MAX: usize = 32;
const SEAL_INTERVAL: Duration = Duration::from_millis(100);
const LOG_START_INTERVAL: Duration = Duration::from_secs(1);

pub(super) async fn run(state: Arc<CopierState>) {
    let mut plans = state.plans.subscribe();
    loop {
        let plan = Arc::clone(&plans.borrow_and_update());
        write_seals(&state, &plan).await;
        let mut interval = None;
        let mut jobs = FuturesUnordered::new();
        for led in plan.partitions.values() {
            if awaits_seal(led) {
                interval = Some(SEAL_INTERVAL);
            } else if led.follows_log_start {
                interval = interval.or(Some(LOG_START_INTERVAL));
            } else {
                continue;
            }
            jobs.push(maintain(&state, led));
            if jobs.len() >= JOBS_MAX {
                jobs.next().await;
            }
        }
        while jobs.next().await.is_some() {}
        tokio::select! {
            biased;
            _ = plans.changed() => {}
            () = tokio::time::sleep(interval.unwrap_or_default()), if interval.is_some() => {}
        }
    }
}

fn awaits_seal(led: &LedPartition) -> bool {
    led.topic.access == TopicAccess::Sealing && led.progress().sealed.is_none()
}

/// Writes all seals before any is synced, so that they share one sync per volume while the
/// followers fetch them. [`seal`] repeats what fails here, and reports the cause.
async fn write_seals(state: &CopierState, plan: &Plan) {
    let (mut jobs, mut written) = (FuturesUnordered::new(), Vec::new());
    for led in plan.partitions.values() {
        if awaits_seal(led) {
            jobs.push(write_seal(state, led));
        }
        if jobs.len() >= JOBS_MAX {
            written.extend(jobs.next().await.flatten());
        }
    }
    while let Some(replica) = jobs.next().await {
        written.extend(replica);
    }
    state.context.partitions.sync_seals(&written).await;
}

async fn write_seal(state: &CopierState, led: &LedPartition) -> Option<Arc<Replica>> {
    let epoch = led.leader_epoch;
    let writing = state.on_disk(led, move |replica, partitions| {
        replica.write_seal(epoch, partitions.clock().as_ref())
    });
    writing.await.ok()?;
    state.context.partitions.get(&led.key)
}

async fn maintain(state: &CopierState, led: &LedPartition) {
    let result = if led.topic.access == TopicAccess::Sealing {
        seal(state, led).await
    } else {
        follow_log_start(state, led).await
    };
    if let Err(problem) = result {
        led.progress().on_problem(Arc::new(problem), state.now_ms());
    }
}

async fn seal(state: &CopierState, led: &LedPartition) -> Result<(), Problem> {
    let epoch = led.leader_epoch;
    let sealing = state.on_disk(led, move |replica, partitions| {
        replica.seal_copy(epoch, partitions.clock().as_ref(), &partitions.waiters)
    });
    let sealed = sealing.await?;
    led.progress().sealed = sealed;
    Ok(())
}

async fn follow_log_start(state: &CopierState, led: &LedPartition) -> Result<(), Problem> {
    let Some((_, copy)) = state.replica(led) else { return Ok(()) };
    let start = led.progress().source_start.min(copy.committed);
    if start > copy.log_start { state.advance_start(led, start).await } else { Ok(()) }
}
