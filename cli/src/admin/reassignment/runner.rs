//! Runs moves in batches under an adaptive throttle, and cleans up however that ends.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_balancer::{ADJUST_INTERVAL_SECONDS, Limits, Move, Plan, Signals, Throttle, batch};
use barnabas_wire::api::list_partition_reassignments::OngoingPartitionReassignment;
use clap::Args;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::cancellation::cancel;
use super::file::{restore, to_json};
use super::progress::Progress;
use super::requests::{Ongoing, elect, label, ongoing, reassign};
use super::snapshot::Snapshot;
use super::throttles::Throttles;
use crate::cluster::{Cluster, Partition};
use crate::error::{Error, Result};
use crate::input::interrupt::Interrupts;
use crate::input::rate;
use crate::output::{Report, Table};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long the cluster may be unavailable before the command gives up.
const OUTAGE_TIMEOUT: Duration = Duration::from_secs(120);
/// How long a broker's metadata may lag behind the controller's.
const METADATA_LAG: Duration = Duration::from_secs(10);
const LEFTOVERS: &str = "reassignments or throttles may remain: check `barnabas partition moves`, \
    then run `barnabas partition unthrottle`";

#[derive(Clone, Copy, Debug, Default, Args)]
pub(crate) struct MoveOptions {
    /// Show the moves without running them.
    #[arg(long)]
    pub dry_run: bool,
    /// Upper limit of the adaptive throttle, in bytes per second per broker, such as `50Mi`.
    #[arg(long, value_name = "RATE", value_parser = rate::parse)]
    pub throttle: Option<f64>,
    /// Cancel the unfinished moves and fail after this many seconds.
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..))]
    pub timeout: Option<u64>,
    /// With --dry-run, print the moves in the format of kafka-reassign-partitions.sh.
    #[arg(long, requires = "dry_run")]
    pub reassignment_json: bool,
}

/// Fails if any partition is being reassigned: a broker's throttle cannot serve two controllers.
pub(crate) async fn ensure_idle(cluster: &Cluster) -> Result<()> {
    let Some((topic, index)) = ongoing(cluster).await?.into_keys().next() else { return Ok(()) };
    Err(Error::Failed(format!(
        "{} is being reassigned: wait until `barnabas partition moves` lists nothing, or use \
         `barnabas partition cancel`",
        label(&topic, index)
    )))
}

/// Runs the plan and reports the result of each move. `reason` replaces the planner's reasons.
pub(crate) async fn execute(
    cluster: &Cluster,
    snapshot: &Snapshot,
    plan: &Plan,
    reason: Option<&str>,
    options: MoveOptions,
) -> Result<Report> {
    if options.reassignment_json {
        let targets = plan.moves.iter().map(|it| (key(it), it.to.clone())).collect();
        return Ok(Report::default().with_text(to_json(&targets)));
    }
    let (mut results, mut failures) = (BTreeMap::new(), Vec::new());
    if !options.dry_run && !plan.moves.is_empty() {
        let mut runner = Runner::new(cluster, snapshot, plan, options).await?;
        let (interrupts, mut ctrl_c) = (Interrupts::all()?, Interrupts::ctrl_c()?);
        let twice = async {
            ctrl_c.next().await;
            ctrl_c.another().await;
        };
        failures = tokio::select! {
            failures = Box::pin(runner.run(interrupts, options.timeout)) => failures,
            () = twice => vec![Error::Failed(LEFTOVERS.to_owned())],
        };
        results = runner.results;
    }
    let mut table = Table::new(&["topic", "partition", "from", "to", "bytes", "reason", "result"]);
    let untouched = if options.dry_run { "would be moved" } else { "not started" };
    for (key, it) in plan.moves.iter().map(|it| (key(it), it)).collect::<BTreeMap<_, _>>() {
        table.push([
            json!(key.0),
            json!(key.1),
            json!(it.from),
            json!(it.to),
            json!(it.bytes()),
            json!(reason.map_or_else(|| it.reason.to_string(), str::to_owned)),
            json!(results.get(&name(it)).unwrap_or(&untouched)),
        ]);
    }
    let mut report = Report::from_table("moves", table);
    report.failures = failures;
    let is_changed =
        |it: &&Move| matches!(results.get(&name(it)).copied(), Some("moved" | "unfinished"));
    let originals = plan.moves.iter().filter(is_changed).map(|it| (key(it), it.from.clone()));
    let undo = restore(&originals.collect());
    // The original replication factor may be below min.insync.replicas.
    let has_grown = plan.moves.iter().any(|it| it.to.len() > it.from.len());
    report.undo.extend(undo.map(|it| if has_grown { it.flag("ignore-min-isr") } else { it }));
    Ok(report)
}

struct Runner<'a> {
    cluster: &'a Cluster,
    pending: Vec<Move>,
    active: Vec<Move>,
    /// The state of each move that is no longer pending, by label.
    results: BTreeMap<String, &'static str>,
    /// Since when an active move has been neither in progress nor complete.
    missing_since: BTreeMap<Partition, Instant>,
    throttles: Throttles,
    throttle: Throttle,
    /// The time of the last adjustment, and the bytes that were left.
    adjusted: (Instant, u64),
    speed: Option<u64>,
    /// The fewest out-of-sync replicas seen so far.
    fewest_lagging: usize,
    progress: Progress,
}

impl<'a> Runner<'a> {
    async fn new(
        cluster: &'a Cluster,
        snapshot: &Snapshot,
        plan: &Plan,
        options: MoveOptions,
    ) -> Result<Self> {
        let copying = plan.moves.iter().filter(|it| it.adding().next().is_some());
        if let Some(offline) = copying.clone().find(|it| it.leader.is_none()) {
            return Err(Error::Unhealthy(format!(
                "{} has no leader to copy from: start one of its brokers first",
                name(offline)
            )));
        }
        let brokers = copying.flat_map(|it| it.from.iter().chain(&it.to)).copied();
        let live = brokers.filter(|id| snapshot.metadata.brokers.contains_key(id)).collect();
        let throttles =
            Throttles::inspect(cluster, live, options.throttle.map(|it| it as u64)).await?;
        Ok(Self {
            cluster,
            pending: plan.moves.clone(),
            active: Vec::new(),
            results: BTreeMap::new(),
            missing_since: BTreeMap::new(),
            throttle: Throttle::start(&Signals { cap: throttles.cap, ..Signals::default() }),
            throttles,
            adjusted: (Instant::now(), plan.bytes()),
            speed: None,
            fewest_lagging: usize::MAX,
            progress: Progress::new(plan.moves.len(), plan.bytes()),
        })
    }

    async fn run(&mut self, interrupts: Interrupts, timeout: Option<u64>) -> Vec<Error> {
        let mut failures = Vec::from_iter(self.drive(interrupts, timeout).await.err());
        // Without their throttle, unfinished moves would continue at full speed.
        let mut leftovers = Vec::from_iter(self.cancel().await.err());
        leftovers.extend(self.throttles.remove(self.cluster).await);
        if !leftovers.is_empty() {
            failures.push(Error::Failed(LEFTOVERS.to_owned()));
            failures.extend(leftovers);
        }
        failures
    }

    /// Only reads are interrupted, so that no abandoned write can overtake the cleanup.
    async fn drive(&mut self, mut interrupts: Interrupts, timeout: Option<u64>) -> Result<()> {
        let (started_at, cluster) = (Instant::now(), self.cluster);
        self.throttles.set_rate(cluster, self.throttle.rate).await?;
        let (mut pause, mut observed_at) = (Duration::ZERO, started_at);
        let stopped = |cause| Error::Failed(format!("{cause}: run the command again to continue"));
        while !self.pending.is_empty() || !self.active.is_empty() {
            if timeout.is_some_and(|seconds| started_at.elapsed().as_secs() >= seconds) {
                return Err(stopped("timed out"));
            }
            let observe = async move {
                sleep(pause).await;
                Ok::<_, Error>((ongoing(cluster).await?, Snapshot::take(cluster).await?))
            };
            let observed = tokio::select! {
                biased;
                () = interrupts.next() => return Err(stopped("interrupted")),
                observed = observe => observed,
            };
            match observed {
                Ok((ongoing, snapshot)) => {
                    observed_at = Instant::now();
                    // A snapshot of a large cluster is expensive for the brokers.
                    pause = POLL_INTERVAL * (1 + snapshot.model.partitions.len() as u32 / 5000);
                    self.finish(&ongoing, &snapshot).await?;
                    self.start(&ongoing, &snapshot).await?;
                    self.adjust(&ongoing, &snapshot).await;
                }
                Err(error) if observed_at.elapsed() < OUTAGE_TIMEOUT => {
                    self.progress.note(&format!("retrying: {error}"));
                    pause = POLL_INTERVAL * 10;
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Unthrottles the completed moves and elects their preferred leaders.
    async fn finish(&mut self, ongoing: &Ongoing, snapshot: &Snapshot) -> Result<()> {
        let (mut finished, mut elections) = (Vec::new(), Vec::new());
        for it in self.active.iter().filter(|it| !is_running(it, ongoing)) {
            let result = match snapshot.partition(&it.topic, it.index) {
                None => "topic deleted",
                Some(now)
                    if now.replicas == it.to && it.adding().all(|id| now.isr.contains(&id)) =>
                {
                    elections.push(key(it));
                    "moved"
                }
                Some(now) => {
                    let since = self.missing_since.entry(key(it)).or_insert_with(Instant::now);
                    if since.elapsed() < METADATA_LAG {
                        continue;
                    } else if now.replicas != it.to {
                        return Err(conflict(it));
                    }
                    "moved"
                }
            };
            self.missing_since.remove(&key(it));
            self.results.insert(name(it), result);
            finished.push(it.clone());
        }
        self.active.retain(|it| !finished.contains(it));
        self.throttles.cover(self.cluster, &finished, &self.active).await?;
        for (_, outcome) in elect(self.cluster, elections, false).await? {
            if let Err(error) = outcome {
                self.progress.note(&format!("{error}\nRun `barnabas partition elect` later."));
            }
        }
        Ok(())
    }

    async fn start(&mut self, ongoing: &Ongoing, snapshot: &Snapshot) -> Result<()> {
        if !self.missing_since.is_empty() {
            return Ok(());
        }
        let mut started = Vec::new();
        for it in batch(&self.pending, &self.active, Limits::default()) {
            match snapshot.partition(&it.topic, it.index) {
                Some(now) if now.replicas != it.from || ongoing.contains_key(&key(it)) => {
                    return Err(conflict(it));
                }
                Some(_) => started.push(it.clone()),
                None => drop(self.results.insert(name(it), "topic deleted")),
            }
        }
        self.results.extend(started.iter().map(|it| (name(it), "unfinished")));
        self.pending.retain(|it| !self.results.contains_key(&name(it)));
        self.active.extend_from_slice(&started);
        self.throttles.cover(self.cluster, &started, &self.active).await?;
        let targets = started.iter().map(|it| (key(it), Some(it.to.clone()))).collect();
        reassign(self.cluster, targets).await?.into_iter().try_for_each(|(_, outcome)| outcome)
    }

    async fn adjust(&mut self, ongoing: &Ongoing, snapshot: &Snapshot) {
        let active = self.active.iter().filter_map(|it| {
            Some(snapshot.bytes_left(snapshot.partition(&it.topic, it.index)?, it.adding()))
        });
        let left = active.chain(self.pending.iter().map(Move::bytes)).fold(0, u64::saturating_add);
        let lagging = lagging_replicas(ongoing, snapshot);
        self.fewest_lagging = self.fewest_lagging.min(lagging);
        let elapsed = self.adjusted.0.elapsed();
        if elapsed.as_secs() >= ADJUST_INTERVAL_SECONDS {
            let speed =
                (self.adjusted.1.saturating_sub(left) as f64 / elapsed.as_secs_f64()) as u64;
            self.speed = Some(self.speed.map_or(speed, |earlier| earlier.midpoint(speed)));
            self.adjusted = (Instant::now(), left);
            let mut adding = self.active.iter().flat_map(Move::adding);
            if let Some(id) = adding.find(|id| !snapshot.metadata.brokers.contains_key(id)) {
                // A higher rate would not help, and would flood the broker when it returns.
                self.progress.note(&format!("waiting for broker {id}, which is down"));
            } else {
                let next = self.throttle.adjust(&Signals {
                    cap: self.throttles.cap,
                    progress_rate: Some(speed),
                    is_degraded: lagging > self.fewest_lagging,
                    ..Signals::default()
                });
                if std::mem::replace(&mut self.throttle, next).rate != next.rate
                    && let Err(error) = self.throttles.set_rate(self.cluster, next.rate).await
                {
                    self.progress.note(&format!("cannot adjust the throttle: {error}"));
                }
            }
        }
        self.progress.show(self.pending.len() + self.active.len(), left, self.speed);
    }

    /// Cancels the active moves, except those that another client has replaced.
    async fn cancel(&mut self) -> Result<()> {
        if self.active.is_empty() {
            return Ok(());
        }
        self.progress.note("cancelling unfinished moves and removing the throttle");
        let ongoing = ongoing(self.cluster).await?;
        let own = self.active.iter().filter(|it| is_running(it, &ongoing));
        let mut result = Ok(());
        for (name, outcome) in cancel(self.cluster, &ongoing, own.map(key).collect(), false).await?
        {
            if outcome.is_ok() {
                self.results.insert(name, "cancelled");
            }
            result = result.and(outcome);
        }
        // Cancelling restores the replicas, but not their order and thus the preferred leader.
        let cancelled =
            self.active.iter().filter(|it| self.results.get(&name(it)) == Some(&"cancelled"));
        let originals = cancelled.map(|it| (key(it), Some(it.from.clone()))).collect();
        for (_, outcome) in reassign(self.cluster, originals).await? {
            result = result.and(outcome);
        }
        // Report the moves that completed since the last poll. The command has already failed.
        if let Ok(snapshot) = Snapshot::take(self.cluster).await {
            self.finish(&ongoing, &snapshot).await.ok();
        }
        result
    }
}

fn key(it: &Move) -> Partition {
    (it.topic.clone(), it.index)
}

fn name(it: &Move) -> String {
    label(&it.topic, it.index)
}

/// Whether the controller is working towards this move's target.
fn is_running(it: &Move, ongoing: &Ongoing) -> bool {
    ongoing.get(&key(it)).is_some_and(
        |OngoingPartitionReassignment { replicas, removing_replicas, .. }| {
            replicas.iter().filter(|id| !removing_replicas.contains(id)).eq(&it.to)
        },
    )
}

/// Counts the out-of-sync replicas that are not being added.
fn lagging_replicas(ongoing: &Ongoing, snapshot: &Snapshot) -> usize {
    let partitions = snapshot.model.partitions.iter().filter(|it| it.isr.len() < it.replicas.len());
    let counts = partitions.map(|it| {
        let moving = ongoing.get(&(it.topic.clone(), it.index));
        let is_new = |id| moving.is_some_and(|it| it.adding_replicas.contains(id));
        it.replicas.iter().filter(|id| !it.isr.contains(id) && !is_new(*id)).count()
    });
    counts.sum()
}

fn conflict(it: &Move) -> Error {
    Error::Failed(format!(
        "another client reassigned {} or cancelled its move: check `barnabas partition moves`",
        name(it)
    ))
}
