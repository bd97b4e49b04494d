//! A quiet tenant, alone and during a flood.

use std::thread;
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::system::System;
use barnabas_testkit::{cgroup, ensure, registry};

use super::brokers::{Brokers, NOISY, QUIET, USERS};
use super::client::{COLD_READS, Client, FLOODS, Flood};
use crate::cases::watchdog;
use crate::load;
use crate::measure::SINGLE;
use crate::measurements::as_f64;
use crate::report::{Metric, Report, Side};

const QUIET_RECORDS_PER_SECOND: f64 = 300.0;
/// The part of a flood's operations that must succeed in time.
const ACHIEVED_MIN: f64 = 0.95;
/// Well below the time in which a user reads its backlog.
const EVICTION_PERIOD: Duration = Duration::from_millis(250);

/// One flood on new brokers.
pub(super) struct Turn {
    brokers: Brokers,
    flood: Flood,
    time: Duration,
    quiet: Client,
    noisy: Vec<Client>,
    alone_ms: f64,
}

impl Turn {
    /// Starts the brokers and measures the quiet tenant alone.
    pub(super) fn prepare(system: &System, flood: Flood, time: Duration) -> Result<Self> {
        let brokers = Brokers::start(system, 3)?;
        if brokers.supports_tenants()? {
            brokers.create_tenants(2)?;
        }
        let mut quiet = Client::open(&brokers, QUIET, 0)?;
        let mut noisy: Vec<Client> =
            (0..USERS).map(|user| Client::open(&brokers, NOISY, user)).collect::<Result<_>>()?;
        if flood.name == COLD_READS {
            noisy.iter_mut().try_for_each(Client::write_backlog)?;
        }
        rustix::fs::sync();
        let alone_ms = brokers.supervise(time, || quiet_p99_ms(&brokers, &mut quiet, time / 2))?;
        Ok(Self { brokers, flood, time, quiet, noisy, alone_ms })
    }

    pub(super) fn run(self, report: &mut Report, side: Side) -> Result<()> {
        let Self { brokers, flood, time, mut quiet, mut noisy, alone_ms } = self;
        let mut record = |metric, value| report.record(side, flood.name, metric, value);
        let data = brokers.cluster.node(brokers.target)?.data();
        let mut cold = brokers.route(brokers.target, NOISY, 0)?.partitions;
        cold.retain(|_| flood.name == COLD_READS);
        let evict = || {
            let mut dirs = cold.iter().map(|index| data.join(format!("{NOISY}-{index}")));
            dirs.try_for_each(|dir| cgroup::evict_from_page_cache(&dir))
        };
        evict()?;
        let (epochs, disk) = (leader_epochs(&brokers)?, disk_read_mib(&brokers)?);
        let cpu = brokers.cluster.cpu_seconds()?;
        let (p99_ms, rate) = brokers.supervise(time, || {
            watchdog::with_periodic(EVICTION_PERIOD, evict, || {
                during(flood, &mut noisy, time, || quiet_p99_ms(&brokers, &mut quiet, time))
            })
        })?;
        let cores = (brokers.cluster.cpu_seconds()? - cpu) / time.as_secs_f64();
        let disk = (disk_read_mib(&brokers)? - disk) / time.as_secs_f64();
        let changes = leader_epochs(&brokers)? - epochs;
        record(Metric::context("duration", "s"), time.as_secs_f64())?;
        record(Metric::context("scheduled rate", "1/s"), flood.rate)?;
        record(Metric::check("achieved rate", "1/s"), rate)?;
        record(Metric::context("broker CPU", "cores"), cores)?;
        record(Metric::context("disk reads", "MiB/s"), disk)?;
        record(Metric::context("leader changes", "epochs"), f64::from(changes))?;
        record(Metric::context("quiet p99 alone", "ms"), alone_ms)?;
        let p99_ms = p99_ms.context("the quiet tenant saw an error")?;
        record(Metric::cost("quiet p99", "ms"), p99_ms)?;
        ensure!(changes == 0, "leaders changed {changes} times");
        ensure!(
            rate >= ACHIEVED_MIN * flood.rate,
            "the flood reached {rate:.0}/s of {}/s: use an idle machine or lower --rate-percent",
            flood.rate
        );
        // A fetch returns about 1 MiB.
        ensure!(
            cold.is_empty() || disk >= rate / 2.0,
            "only {disk:.0} MiB/s came from disk: set XDG_CACHE_HOME to a disk"
        );
        Ok(())
    }
}

/// Runs `work` during a flood. Also returns the flood's successful operations per second.
fn during<T>(
    flood: Flood,
    users: &mut [Client],
    time: Duration,
    work: impl FnOnce() -> T,
) -> Result<(T, f64)> {
    let gap = Duration::from_secs_f64(f64::from(flood.burst) / flood.rate);
    let start = Instant::now();
    thread::scope(|scope| {
        let mut workers = Vec::new();
        for (index, user) in (0..USERS).zip(users) {
            let send = move || (flood.send)(user);
            let first = start + gap * index;
            workers.push(scope.spawn(move || repeat(first, gap * USERS, start + time, send)));
        }
        let result = work();
        let mut operations = 0;
        for worker in workers {
            let (successes, outcome) = worker.join().ok().context("a flood panicked")?;
            operations += successes * flood.burst;
            if let Err(error) = outcome {
                println!("    a noisy user saw: {error}");
            }
        }
        Ok((result, f64::from(operations) / time.as_secs_f64()))
    })
}

/// Calls `send` every `period` until `end`, catching up after delays. Returns the number of
/// successes and the first error.
fn repeat(
    mut due: Instant,
    period: Duration,
    end: Instant,
    mut send: impl FnMut() -> Result<()>,
) -> (u32, Result<()>) {
    let (mut successes, mut outcome) = (0, Ok(()));
    while due.max(Instant::now()) < end {
        thread::sleep(due.saturating_duration_since(Instant::now()));
        let result = send();
        successes += u32::from(result.is_ok());
        outcome = outcome.and(result);
        due += period;
    }
    (successes, outcome)
}

/// Produces to all brokers, while `probe` performs the operation of every flood every two seconds.
fn quiet_p99_ms(brokers: &Brokers, probe: &mut Client, time: Duration) -> Result<f64> {
    let routes = brokers.cluster.brokers().into_iter().map(|id| brokers.route(id, QUIET, 1));
    let routes = routes.collect::<Result<Vec<_>>>()?;
    let send = move || FLOODS.iter().try_for_each(|it| (it.send)(probe).context(it.name));
    let start = Instant::now();
    thread::scope(|scope| {
        let probing =
            scope.spawn(move || repeat(start, Duration::from_secs(2), start + time, send));
        let rate = QUIET_RECORDS_PER_SECOND;
        let latencies = load::produce_at_rate(&routes, QUIET, SINGLE, rate, Duration::ZERO, time)?;
        probing.join().ok().context("the probe panicked")?.1?;
        Ok(as_f64(latencies.histogram.value_at_quantile(0.99)) / 1e3)
    })
}

/// The sum of the epochs that the quiet tenant depends on. It also reveals a leader that returned.
fn leader_epochs(brokers: &Brokers) -> Result<i32> {
    let quorum = brokers.cluster.quorum()?;
    let mut connection = brokers.cluster.connect(quorum.leader)?;
    let mut sum = quorum.epoch;
    for topic in [QUIET, "__consumer_offsets", registry::TOPIC] {
        sum += connection.topic_state(topic)?.iter().map(|it| it.epoch).sum::<i32>();
    }
    Ok(sum)
}

fn disk_read_mib(brokers: &Brokers) -> Result<f64> {
    let pid = brokers.cluster.node(brokers.target)?.pid().context("the broker is not running")?;
    let path = format!("/proc/{pid}/io");
    let text = std::fs::read_to_string(&path).context(&path)?;
    let bytes = text.lines().find_map(|line| line.strip_prefix("read_bytes: "));
    Ok(bytes.context(format!("{path} has no read_bytes"))?.parse::<f64>()? / as_f64(1 << 20))
}
