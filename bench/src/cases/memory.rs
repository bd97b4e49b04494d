//! The smallest memory limit at which a broker sustains 50 MB/s with a p99 under 50 ms.

use std::time::{Duration, Instant};

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::system::System;

use super::deployment::{Deployment, Resources};
use super::session::Session;
use super::traffic::{Consumer, LIVE, Outcome, Traffic};
use super::watchdog;
use crate::cluster::ready_topic;
use crate::measure::LARGE;
use crate::measurements::median;
use crate::report::{Metric, Side, Trial};

/// Bisecting these takes four trials.
const LIMITS_MIB: &[u32] =
    &[24, 32, 48, 64, 96, 128, 192, 256, 384, 512, 640, 768, 1_024, 1_536, 2_048];
const QUICK_LIMITS_MIB: &[u32] = &[768];
const MB_PER_SECOND: f64 = 50.0;
const P99_MAX_MS: f64 = 50.0;
/// Unmeasured windows of either system, including the warm-up.
const WINDOWS_MIN: u32 = 4;
/// Ends the trial of a thrashing broker.
const TRIAL_TIMEOUT: Duration = Duration::from_secs(150);
/// cgroup v1 starts no writeback for a cgroup's dirty pages until it is out of memory. Without
/// regular flushes, the case would measure that stall.
const FLUSH_PERIOD: Duration = Duration::from_millis(200);

/// A binary search for the smallest sufficient limit.
#[derive(Clone, Copy)]
struct Search {
    undecided: &'static [u32],
    sufficient: Option<u32>,
}

impl Search {
    fn candidate(self) -> Option<u32> {
        self.undecided.get(self.undecided.len() / 2).copied()
    }

    /// Records the result of trying [`Search::candidate`].
    fn record(&mut self, has_passed: bool) {
        let middle = self.undecided.len() / 2;
        if has_passed {
            self.sufficient = self.candidate();
            self.undecided = &self.undecided[..middle];
        } else {
            self.undecided = &self.undecided[middle + 1..];
        }
    }
}

pub(super) fn run(session: &mut Session) -> Result<()> {
    let start =
        Search { undecided: session.scaled(LIMITS_MIB, QUICK_LIMITS_MIB), sufficient: None };
    let mut searches: Vec<_> = session.systems.iter().map(|it| (it.clone(), start)).collect();
    while searches.iter().any(|(_, search)| search.candidate().is_some()) {
        for ((side, system), search) in &mut searches {
            if let Some(limit_mib) = search.candidate() {
                let what = format!("{limit_mib} MiB");
                match session.attempt(*side, &what, |it| trial(it, *side, system, limit_mib)) {
                    Some(has_passed) => search.record(has_passed),
                    None => search.undecided = &[],
                }
            }
        }
        searches.reverse();
    }
    for ((side, _), search) in searches {
        if let Some(limit) = search.sufficient {
            let metric = Metric::cost("smallest memory limit", "MiB");
            session.report.record(side, "50 MB/s, p99 under 50 ms", metric, f64::from(limit))?;
        } else {
            let failure = format!("{}: no trial passed", session.report.name(side));
            session.report.failures.push(failure);
        }
    }
    Ok(())
}

/// Whether a new broker sustains the load within `memory_mib`.
fn trial(session: &mut Session, side: Side, system: &System, memory_mib: u32) -> Result<bool> {
    // Leaves room for the JVM's native memory and the page cache.
    let heap_mib = (memory_mib.saturating_sub(192) / 2).max(64);
    // With a journal, each flush would force a commit, which stalls appends at any memory limit.
    let resources = Resources {
        memory_mib,
        heap_mib,
        volume_gib: 10,
        has_journal: false,
        ..Resources::ONE_BROKER
    };
    let deadline = session.deadline().min(Instant::now() + TRIAL_TIMEOUT);
    let mut deployment =
        Deployment::launch(side, system, resources, session.configs(side), deadline)?;
    let outcome = deployment.await_ready().and_then(|()| {
        let volume = &deployment.volume;
        let load = || sustain(session, &deployment, memory_mib);
        watchdog::with_periodic(FLUSH_PERIOD, || volume.flush(), load)
    });
    ensure!(Instant::now() < session.deadline(), "the time limit of the case was exceeded");
    let heap_errors = deployment.cluster.node(0)?.count_logged(|it| it.contains("OutOfMemory"))?;
    let is_out_of_memory = heap_errors > 0 || deployment.cgroup()?.oom_kills()? > 0;
    let (has_passed, detail) = match outcome {
        _ if is_out_of_memory => (false, "out of memory".to_owned()),
        Ok(windows) => judge(&windows),
        Err(error) => (false, error.to_string().lines().next().unwrap_or_default().to_owned()),
    };
    let system = session.report.name(side).to_owned();
    println!("    {detail}");
    session.report.trials.push(Trial { system, memory_mib, has_passed, detail });
    Ok(has_passed)
}

fn sustain(session: &mut Session, deployment: &Deployment, limit_mib: u32) -> Result<Vec<Outcome>> {
    let requests_per_second = MB_PER_SECOND * 1e6 / LARGE.bytes(1);
    let traffic = Traffic { shape: LARGE, requests_per_second, time: session.window(5) };
    deployment.supervise(|| ready_topic(&deployment.cluster, LIVE))?;
    let mut consumers = Consumer::group(&deployment.address()?, LIVE, 1)?;
    let mut windows = 0;
    session.warm_up(deployment, &format!("{limit_mib} MiB"), Duration::from_secs(60), || {
        windows += 1;
        Ok(traffic.run(deployment, &mut consumers)?.cpu_seconds_per_gb)
    })?;
    // The limit takes effect only once the page cache has filled it.
    let window_mib = MB_PER_SECOND * 1e6 * traffic.time.as_secs_f64() / f64::from(1 << 20);
    while windows < session.scaled(WINDOWS_MIN, 0)
        || f64::from(windows) * window_mib < f64::from(session.scaled(limit_mib, 0))
    {
        traffic.run(deployment, &mut consumers)?;
        windows += 1;
    }
    let mut measure = || -> Result<Vec<Outcome>> {
        (0..session.scaled(3, 1)).map(|_| traffic.run(deployment, &mut consumers)).collect()
    };
    // A failure rules out all smaller limits, so it must occur twice.
    let first = measure()?;
    if judge(&first).0 { Ok(first) } else { measure() }
}

/// Judges by medians, so that one disturbed window does not misdirect the search.
fn judge(windows: &[Outcome]) -> (bool, String) {
    let of = |value: fn(&Outcome) -> f64| median(&windows.iter().map(value).collect::<Vec<_>>());
    let p99_ms = of(|window| window.p99_ms);
    let produced = of(|window| window.requests_per_second) * LARGE.bytes(1) / 1e6;
    let consumed = of(|window| window.consumed_mb_per_second);
    let has_passed = p99_ms < P99_MAX_MS && produced.min(consumed) >= 0.95 * MB_PER_SECOND;
    (has_passed, format!("p99 {p99_ms:.1} ms, {produced:.0} MB/s in, {consumed:.0} MB/s out"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_smallest_sufficient_limit_in_four_trials() {
        for needed in 0..2_100 {
            let mut search = Search { undecided: LIMITS_MIB, sufficient: None };
            for _ in 0..4 {
                search.record(search.candidate().unwrap() >= needed);
            }
            assert_eq!(search.candidate(), None);
            assert_eq!(search.sufficient, LIMITS_MIB.iter().copied().find(|it| *it >= needed));
        }
    }

    #[test]
    fn requires_latency_and_both_rates() {
        let window = |p99_ms, requests_per_second, consumed_mb_per_second| Outcome {
            requests: 0,
            p50_ms: 1.0,
            request_bytes: 1.0,
            p99_ms,
            requests_per_second,
            consumed_mb_per_second,
            cpu_seconds_per_gb: 1.0,
        };
        assert!(judge(&[window(49.0, 763.0, 50.0)]).0);
        assert!(!judge(&[window(50.0, 763.0, 50.0)]).0);
        assert!(!judge(&[window(1.0, 700.0, 50.0)]).0);
        assert!(!judge(&[window(1.0, 763.0, 45.0)]).0);
    }
}
