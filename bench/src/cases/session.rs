//! The procedure that all cases share: deploy, warm up, and measure in turns within a time limit.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::progress::step;
use barnabas_testkit::system::System;
use barnabas_testkit::{cache, ensure};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use super::deployment::{Deployment, Resources};
use super::jit;
use crate::comparison::{Baseline, Contender, Options};
use crate::measurements::{highest, lowest};
use crate::report::{
    Disk, Environment, JIT_PERCENT_MAX, Metric, Report, SYNCED_KAFKA, Side, WarmUp, files,
};

/// Leaves half a minute of a case's 15 for cleaning up.
const TIME_LIMIT: Duration = Duration::from_secs(870);
/// A warm-up is stable when this many consecutive windows agree within [`STABLE_SPREAD`].
const STABLE_WINDOWS: usize = 3;
const STABLE_SPREAD: f64 = 1.1;
/// Keeps the request threads of a cold JVM from starving its compiler during a warm-up.
const JIT_NICE: i32 = -10;
const WARM_UP_FAILURES_MAX: u32 = 5;
/// A turn starts once all brokers together use at most this many cores for a [`SETTLE_PERIOD`].
const SETTLED_CORES: f64 = 0.25;
const SETTLE_PERIOD: Duration = Duration::from_millis(150);
const SETTLE_PERIODS_MAX: u32 = 12;
/// Warms up the client and the caches of a system without a JIT compiler.
const NATIVE_WINDOWS: usize = 2;
/// A system that fails this often in a workload gets no further attempt at it.
const FAILURES_MAX: u32 = 2;

/// The measurements of one turn.
pub(super) type Samples = Vec<(Metric, f64)>;

/// One run of a case.
pub(super) struct Session {
    pub report: Report,
    pub systems: Vec<(Side, System)>,
    pub time_limit: Duration,
    /// Whether the run only compares two binaries, for which smaller workloads suffice.
    pub is_brief: bool,
    /// The clusters of [`Session::on_shared_clusters`].
    pub shared: Vec<Deployment>,
    /// See [`Options::configs`].
    configs: Vec<String>,
    /// Receives the report after every turn, in case the run is interrupted.
    dir: PathBuf,
    started_at: Instant,
}

impl Session {
    pub(super) fn new(
        case: &str,
        options: &Options,
        barnabas_only: bool,
        dir: &Path,
    ) -> Result<Self> {
        // Brokers inherit the hard limit, as in a container. A JVM would raise its own in any case.
        let files = getrlimit(Resource::Nofile);
        setrlimit(Resource::Nofile, Rlimit { current: files.maximum, ..files })?;
        let mut report = Report {
            case: case.to_owned(),
            is_quick: options.quick,
            environment: Environment::detect(),
            ..Report::default()
        };
        let disk = Disk::probe(&cache::root());
        report.environment.disk =
            disk.inspect_err(|it| println!("cannot probe the disk: {it}")).ok();
        if options.broker.is_some() {
            report.environment.commit = options.commit.as_deref().unwrap_or("unknown").into();
        }
        let mut systems = Vec::new();
        for (side, Contender { name, system }) in options.contenders(barnabas_only)? {
            match side {
                Side::Baseline => report.baseline = Some(name),
                Side::Candidate => report.candidate = name,
                Side::Previous => report.previous = Some(name),
                Side::Synced => report.synced = Some(name),
            }
            systems.push((side, system));
        }
        Ok(Self {
            report,
            systems,
            is_brief: matches!(options.against, Baseline::Binary(_)),
            shared: Vec::new(),
            time_limit: TIME_LIMIT,
            configs: options.configs.clone(),
            dir: dir.to_owned(),
            started_at: Instant::now(),
        })
    }

    /// Chooses a parameter for a full or a quick run.
    pub(super) fn scaled<T>(&self, full: T, quick: T) -> T {
        if self.report.is_quick { quick } else { full }
    }

    /// The length of a measurement: `seconds`, or one second in a quick run. A brief run halves it.
    pub(super) fn window(&self, seconds: u64) -> Duration {
        Duration::from_secs(self.scaled(seconds, 1)) / if self.is_brief { 2 } else { 1 }
    }

    pub(super) fn without_kafka(&mut self) {
        self.systems.retain(|(side, _)| *side != Side::Baseline);
        self.report.baseline = None;
    }

    /// Gives Apache Kafka a second turn in each round, as [`Side::Synced`].
    pub(super) fn add_synced_kafka(&mut self) {
        self.report.synced = self.report.baseline.as_ref().map(|_| SYNCED_KAFKA.to_owned());
    }

    /// Restores Apache Kafka's default after a step as [`Side::Synced`].
    pub(super) fn stop_syncing(&mut self, deployment: &mut Deployment) {
        if deployment.side == Side::Synced {
            self.attempt(Side::Baseline, "stop syncing", |_| deployment.switch_to(Side::Baseline));
        }
    }

    /// The additional broker configs of a system.
    pub(super) fn configs(&self, side: Side) -> &[String] {
        if side == Side::Candidate { &self.configs } else { &[] }
    }

    pub(super) fn candidate(&self) -> Result<System> {
        let found = self.systems.iter().find(|(side, _)| *side == Side::Candidate);
        found.map(|(_, system)| system.clone()).context("no system to measure")
    }

    pub(super) fn deadline(&self) -> Instant {
        self.started_at + self.time_limit
    }

    /// One of `parts` equal parts of the remaining time, less a reserve.
    pub(super) fn time_share(&self, parts: usize) -> Duration {
        self.deadline().saturating_duration_since(Instant::now()).mul_f64(0.9 / parts as f64)
    }

    /// Runs a step. A failure is recorded in the report, so that the case can continue.
    pub(super) fn attempt<T>(
        &mut self,
        side: Side,
        what: &str,
        work: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Option<T> {
        let what = format!("{}: {what}", self.report.name(side));
        let outcome = step(&what, || {
            ensure!(Instant::now() < self.deadline(), "skipped at the time limit");
            work(self)
        });
        if let Err(error) = &outcome {
            let failure = format!("{what}: {error}");
            println!("  FAILED: {failure}");
            self.report.failures.extend(failure.lines().next().map(str::to_owned));
        }
        if let Err(error) = files::save(&self.report, &self.dir) {
            println!("  cannot save the results so far: {error}");
        }
        outcome.ok()
    }

    /// Starts every system with the same resources, and returns those that `prepare` succeeds on.
    pub(super) fn deploy(
        &mut self,
        resources: Resources,
        prepare: impl Fn(&Deployment) -> Result<()>,
    ) -> Result<Vec<Deployment>> {
        let mut deployments = Vec::new();
        for (side, system) in self.systems.clone() {
            if self.shared.iter().any(|running| running.side == side) {
                continue;
            }
            let mut deployment =
                Deployment::launch(side, &system, resources, self.configs(side), self.deadline())?;
            deployments.extend(self.attempt(side, "start and prepare", |_| {
                deployment.await_ready()?;
                deployment.supervise(|| prepare(&deployment))?;
                deployment.volume.flush()?;
                Ok(deployment)
            }));
        }
        Ok(deployments)
    }

    /// Runs `work` on three brokers of each system, which stay up for the next case.
    pub(super) fn on_shared_clusters(
        &mut self,
        work: impl FnOnce(&mut Self, &mut [Deployment]),
    ) -> Result<()> {
        self.shared.retain_mut(Deployment::is_alive);
        let mut deployments = self.deploy(Resources::THREE_BROKERS, |_| Ok(()))?;
        deployments.append(&mut self.shared);
        for deployment in &mut deployments {
            deployment.deadline = self.deadline();
        }
        work(self, &mut deployments);
        self.shared = deployments;
        Ok(())
    }

    /// Attempts a step on each deployment.
    pub(super) fn attempt_all(
        &mut self,
        deployments: &[Deployment],
        what: &str,
        mut work: impl FnMut(&Deployment) -> Result<()>,
    ) {
        for deployment in deployments {
            self.attempt(deployment.side, what, |_| work(deployment));
        }
    }

    /// Calls [`Session::warm_up`] for each deployment.
    pub(super) fn warm_up_all(
        &mut self,
        deployments: &[Deployment],
        workload: &str,
        limit: Duration,
        mut window: impl FnMut(&Deployment) -> Result<f64>,
    ) {
        for deployment in deployments {
            self.attempt(deployment.side, &format!("{workload}, warm-up"), |session| {
                session.warm_up(deployment, workload, limit, || window(deployment))
            });
        }
    }

    /// Repeats `window`, which returns CPU seconds per GB, until the JVMs are warm or `limit`
    /// elapses. A quick run has one window.
    pub(super) fn warm_up(
        &mut self,
        deployment: &Deployment,
        workload: &str,
        limit: Duration,
        mut window: impl FnMut() -> Result<f64>,
    ) -> Result<()> {
        if !deployment.has_jvm() {
            (0..self.scaled(NATIVE_WINDOWS, 1)).try_for_each(|_| window().map(drop))?;
            return deployment.volume.flush();
        }
        let started_at = Instant::now();
        let (mut costs, mut failures) = (Vec::new(), 0);
        jit::renice(&deployment.pids(), JIT_NICE);
        let outcome = loop {
            match jit::observe(&deployment.pids(), &mut window) {
                Ok((cost, jit_percent)) => {
                    println!("    {cost:.2} CPU s/GB, {jit_percent:.0} % in the JIT compiler");
                    costs.extend(cost.is_finite().then_some(cost));
                    let is_over = self.report.is_quick || started_at.elapsed() >= limit;
                    if is_over || is_stable(&costs, jit_percent) {
                        break Ok(jit_percent);
                    }
                }
                // Cold JVMs can be slow enough to time out or lose a leadership.
                Err(error) => {
                    failures += 1;
                    if failures == WARM_UP_FAILURES_MAX {
                        break Err(error);
                    }
                    println!("    repeating a window: {error}");
                    std::thread::sleep(Duration::from_secs(1));
                }
            }
        };
        jit::renice(&deployment.pids(), 0);
        let jit_percent = *outcome.as_ref().unwrap_or(&0.0);
        self.report.warm_ups.push(WarmUp {
            system: self.report.name(deployment.side).to_owned(),
            workload: workload.to_owned(),
            seconds: started_at.elapsed().as_secs(),
            is_stable: outcome.is_ok() && is_stable(&costs, jit_percent),
            cpu_seconds_per_gb: costs,
            jit_percent,
        });
        outcome?;
        deployment.volume.flush()
    }

    /// Gives each deployment a turn per round, in alternating order, and records the samples.
    /// Omits further rounds that would exceed `budget`.
    pub(super) fn take_turns(
        &mut self,
        deployments: &mut [Deployment],
        workload: &str,
        rounds: u32,
        budget: Duration,
        mut turn: impl FnMut(&mut Deployment) -> Result<Samples>,
    ) {
        let started_at = Instant::now();
        let mut order = Vec::new();
        for (index, &Deployment { side, .. }) in deployments.iter().enumerate() {
            order.push((index, side, 0));
            if side == Side::Baseline && self.report.synced.is_some() {
                order.push((index, Side::Synced, 0));
            }
        }
        for round in 1..=self.scaled(rounds, 1) {
            for &mut (index, side, ref mut failures) in &mut order {
                let idle_cores = settle(deployments, self.scaled(SETTLE_PERIODS_MAX, 1));
                let deployment = &mut deployments[index];
                let outcome = self.attempt(side, &format!("{workload}, turn {round}"), |session| {
                    deployment.switch_to(side)?;
                    for (metric, value) in turn(deployment)? {
                        println!("    {}: {value:.2} {}", metric.name, metric.unit);
                        session.report.record(side, workload, metric, value)?;
                    }
                    let idle = Metric::context("all brokers before the turn", "cores");
                    session.report.record(side, workload, idle, idle_cores)?;
                    // Keeps this system's writeback out of the other's turn.
                    deployment.volume.flush()
                });
                self.stop_syncing(deployment);
                *failures += u32::from(outcome.is_none());
            }
            order.retain(|(.., failures)| *failures < FAILURES_MAX);
            order.reverse();
            if started_at.elapsed() / round * (round + 1) > budget {
                break;
            }
        }
    }

    pub(super) fn finish(self, is_complete: bool) -> Report {
        Report { is_complete, seconds: self.started_at.elapsed().as_secs(), ..self.report }
    }
}

/// Waits for background work to end, such as JIT compilation. Returns the cores still in use.
/// Suspending the idle systems instead would expire their sessions and move their leaders.
fn settle(deployments: &[Deployment], periods: u32) -> f64 {
    let cpu = || deployments.iter().filter_map(|it| it.cpu_seconds().ok()).sum::<f64>();
    let mut cores = 0.0;
    for _ in 0..periods {
        let before = cpu();
        std::thread::sleep(SETTLE_PERIOD);
        cores = (cpu() - before) / SETTLE_PERIOD.as_secs_f64();
        if cores <= SETTLED_CORES {
            break;
        }
    }
    cores
}

fn is_stable(costs: &[f64], jit_percent: f64) -> bool {
    let last = costs.last_chunk::<STABLE_WINDOWS>();
    jit_percent <= JIT_PERCENT_MAX
        && last.is_some_and(|last| highest(last) <= STABLE_SPREAD * lowest(last))
}

#[cfg(test)]
mod tests {
    use barnabas_testkit::error::Failure;

    use super::*;

    #[test]
    fn warm_up_is_stable_after_three_similar_windows() {
        assert!(is_stable(&[300.0, 105.0, 100.0, 108.0], 1.0));
        assert!(!is_stable(&[100.0, 100.0], 1.0));
        assert!(!is_stable(&[116.0, 108.0, 100.0], 1.0), "small steps add up to a trend");
        assert!(!is_stable(&[100.0; 3], 30.0), "the compiler is still busy");
    }

    #[test]
    fn saves_results_before_and_after_failed_step() {
        let dir = tempfile::tempdir().unwrap();
        let mut session = Session {
            report: Report { case: "case".to_owned(), ..Report::default() },
            systems: Vec::new(),
            is_brief: false,
            shared: Vec::new(),
            time_limit: TIME_LIMIT,
            configs: Vec::new(),
            dir: dir.path().to_owned(),
            started_at: Instant::now(),
        };
        let side = Side::Baseline;
        let record = |it: &mut Session| it.report.record(side, "a", Metric::cost("b", "s"), 1.0);
        session.attempt(side, "first", record);
        session.attempt(side, "second", |_| Err::<(), _>(Failure::new("no leader\nlog tail")));
        session.attempt(side, "third", record);

        let saved = std::fs::read(dir.path().join("case.json")).unwrap();
        let saved: Report = serde_json::from_slice(&saved).unwrap();
        assert_eq!(saved.rows[0].baseline, [1.0, 1.0]);
        assert_eq!(saved.failures, ["Baseline: second: no leader"]);
        assert!(!saved.is_complete);
    }
}
