//! Takes snapshots on demand and shares them between browser tabs.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::backend::Backend;
use crate::rates::{Counters, Window};
use crate::sampler::Sampler;
use crate::snapshot::{Broker, Snapshot};
use crate::source::SourceError;

/// Minimum pause between snapshots. Shorter than the page's polling interval.
const PAUSE_MIN: Duration = Duration::from_millis(1_500);
/// Maximum pause, which bounds how long a snapshot outlives a revoked ACL.
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// Rates are averaged over this time, which covers two automatic commits of a default consumer.
const RATE_WINDOW: Duration = Duration::from_secs(10);
/// Older snapshots say nothing about current rates.
const AGE_MAX: Duration = Duration::from_secs(120);

#[derive(Default)]
pub(crate) struct Monitor {
    state: Mutex<State>,
    sampler: Mutex<Sampler>,
    /// Separate from `sampler`, which is locked for a whole snapshot.
    allowed_group: std::sync::Mutex<Option<String>>,
    is_outdated: AtomicBool,
    bytes: AtomicUsize,
}

#[derive(Default)]
struct State {
    /// The brokers of the last snapshot.
    brokers: BTreeMap<i32, Broker>,
    /// The counters of recent snapshots with their start times, oldest first.
    samples: VecDeque<(Instant, Arc<Counters>)>,
    /// The last result and its expiry time.
    cached: Option<(Result<Window, SourceError>, Instant)>,
}

impl Monitor {
    /// Returns the latest snapshot. The pause between snapshots grows with their duration.
    pub(crate) async fn window(&self, backend: &Backend) -> Result<Window, SourceError> {
        self.cached_or(async {
            let mut sampler = self.sampler.lock().await;
            let allowed = self.allowed_group.lock().unpoisoned().take();
            if let Some(group) = allowed {
                sampler.forget_denial(&group);
            }
            sampler.take(backend).await
        })
        .await
    }

    /// Records that the user may describe `group`, so that a new ACL applies to the next snapshot.
    pub(crate) fn allow_group(&self, group: &str) {
        *self.allowed_group.lock().unpoisoned() = Some(group.to_owned());
    }

    /// Ends the pause, so that the next window shows the result of an action.
    pub(crate) fn invalidate(&self) {
        self.is_outdated.store(true, Ordering::Relaxed);
    }

    /// The estimated memory that is kept between requests.
    pub(crate) fn retained_bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }

    async fn cached_or(
        &self,
        sampling: impl Future<Output = Result<Snapshot, SourceError>>,
    ) -> Result<Window, SourceError> {
        let mut state = self.state.lock().await;
        let started = Instant::now();
        if !self.is_outdated.swap(false, Ordering::Relaxed)
            && let Some((result, expiry)) = &state.cached
            && started < *expiry
        {
            return result.clone();
        }
        // Frees the old snapshot before the new one is built.
        state.cached = None;
        let result = sampling.await.map(|snapshot| state.push(started, snapshot));
        let pause = if result.is_ok() { started.elapsed() * 2 } else { PAUSE_MIN };
        state.cached = Some((result.clone(), Instant::now() + pause.clamp(PAUSE_MIN, PAUSE_MAX)));
        let counters: usize = state.samples.iter().map(|(_, it)| it.retained_bytes()).sum();
        let current = result.as_ref().map_or(0, |it| it.current.retained_bytes());
        self.bytes.store(current + counters, Ordering::Relaxed);
        result
    }
}

impl State {
    fn push(&mut self, now: Instant, mut snapshot: Snapshot) -> Window {
        add_offline_brokers(&mut snapshot, &self.brokers);
        self.brokers.clone_from(&snapshot.brokers);
        self.samples.retain(|(at, _)| (PAUSE_MIN..=AGE_MAX).contains(&(now - *at)));
        while self.samples.get(1).is_some_and(|(at, _)| now - *at >= RATE_WINDOW) {
            self.samples.pop_front();
        }
        let earlier = self.samples.iter().map(|(at, it)| (now - *at, Arc::clone(it))).collect();
        let current = Arc::new(snapshot);
        self.samples.push_back((now, Arc::new(Counters::new(&current))));
        Window { current, earlier }
    }
}

/// Adds the brokers that only replica lists name. Their racks come from the previous snapshot.
fn add_offline_brokers(snapshot: &mut Snapshot, previous: &BTreeMap<i32, Broker>) {
    let ids: BTreeSet<i32> =
        snapshot.partitions().flat_map(|(_, _, it)| it.replicas.iter().copied()).collect();
    for id in ids {
        snapshot.brokers.entry(id).or_insert_with(|| {
            let rack = previous.get(&id).and_then(|it| it.rack.clone());
            Broker { rack, ..Broker::default() }
        });
    }
}

#[cfg(test)]
mod tests;
