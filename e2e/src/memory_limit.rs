//! One broker with 10,000 topics, groups and users in a 256 MiB cgroup. Admin tools must see all of
//! them, and a small producer no error, while other clients overload the broker.

mod loads;
mod state;
mod tools;

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, ScopedJoinHandle};
use std::time::{Duration, Instant};

use barnabas_testkit::cgroup::Cgroup;
use barnabas_testkit::cluster::{Cluster, ClusterOptions};
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::kafka::{self, Connection, PRODUCE_VERSION};
use barnabas_testkit::progress::step;
use barnabas_testkit::results::Tally;
use barnabas_testkit::system::System;
use barnabas_testkit::{ensure, usage};

use loads::{Load, Loads};
use state::SMALL;
use tools::TOOLS;

const LIMIT_MIB: u32 = 256;
const START_TIMEOUT: Duration = Duration::from_secs(300);
const SAMPLE_PERIOD: Duration = Duration::from_millis(5);
const PRODUCE_PAUSE: Duration = Duration::from_millis(20);
const CONFIGS: &str = "documented configs of all topics";
/// The name of the trial with all tools and loads.
const TOGETHER: &str = "together";

/// Runs each tool and each load alone, which shows the cause of a failure, and then all together.
/// `only` selects trials by the start of their names. Needs root.
///
/// # Errors
///
/// Fails if the broker cannot be started and filled, or `only` matches nothing.
pub fn run(cli: &Path, broker: &Path, only: &[String]) -> Result<Tally> {
    let is_selected = |name: &str| only.is_empty() || only.iter().any(|it| name.starts_with(it));
    let mut cluster = start(broker)?;
    let address = &cluster.node(0)?.address().context("the node is not a broker")?;
    step("create the topics, groups and users", || state::create(address))
        .map_err(|error| cluster.with_log_tails(&error))?;
    let loads = Loads::encode()?;
    let mut tally = Tally::default();
    for tool in TOOLS.iter().filter(|it| is_selected(it.name)) {
        tally.check(tool.name, || trial(&mut cluster, &[], |_| tool.check(cli, address)));
    }
    if is_selected(CONFIGS) {
        tally.check(CONFIGS, || trial(&mut cluster, &[], |_| loads::read_all_configs(address)));
    }
    for load in loads.required.iter().chain(&loads.variants).filter(|it| is_selected(it.name)) {
        tally.check(load.name, || trial(&mut cluster, std::slice::from_ref(load), |_| Ok(())));
    }
    if is_selected(TOGETHER) {
        let outcome = trial(&mut cluster, &loads.required, |pid| {
            for tool in &TOOLS {
                tally.check(&format!("{TOGETHER}: {}", tool.name), || {
                    usage::resident_mib(pid).context("the broker is down")?;
                    tool.check(cli, address)
                });
            }
            Ok(())
        });
        tally.check(&format!("{TOGETHER}: the broker and the producer"), || outcome);
    }
    ensure!(tally.passed + tally.failed > 0, "no check starts with one of {only:?}");
    Ok(tally)
}

fn start(broker: &Path) -> Result<Cluster> {
    let system = System::Barnabas(broker.to_owned());
    let options = ClusterOptions { brokers: 1, ..ClusterOptions::three_nodes(&system) };
    Cluster::start_with(&options, |node| {
        let cgroup = Cgroup::create()?;
        cgroup.limit_memory(u64::from(LIMIT_MIB) << 20)?;
        cgroup.count_sockets()?;
        node.set_cgroup(cgroup);
        Ok(())
    })
}

/// Runs `work` with the broker's PID, while the small producer runs and `loads` repeat. Restarts a
/// broker that an earlier trial killed. The error lists everything that went wrong.
fn trial(
    cluster: &mut Cluster,
    loads: &[Load],
    work: impl FnOnce(u32) -> Result<()>,
) -> Result<()> {
    if cluster.node(0)?.pid().is_none() {
        step("restart the broker", || {
            cluster.start_all()?;
            cluster.await_brokers(1, START_TIMEOUT)?;
            state::await_loaded(&mut cluster.connect(0)?)
        })?;
    }
    let node = cluster.node(0)?;
    let (pid, cgroup) = node.pid().zip(node.cgroup()).context("the broker is not running")?;
    let address = &node.address().context("the node is not a broker")?;
    let kills = cgroup.oom_kills()?;
    let [has_worked, has_ended] = &[false; 2].map(AtomicBool::new);
    let mut outcomes = thread::scope(|scope| {
        let observers = [
            scope.spawn(|| watch_memory(pid, cgroup, has_ended)),
            scope.spawn(|| produce(address, has_ended).context("the small producer")),
        ];
        let repeat = |load: &Load| load.repeat(address, has_worked).context(load.name);
        let loads = Vec::from_iter(loads.iter().map(|load| scope.spawn(move || repeat(load))));
        let worked = work(pid);
        has_worked.store(true, Ordering::Relaxed);
        let loaded = Vec::from_iter(loads.into_iter().map(join));
        has_ended.store(true, Ordering::Relaxed);
        Vec::from_iter(observers.map(join).into_iter().chain([worked]).chain(loaded))
    });
    if cgroup.oom_kills()? > kills {
        cluster.node_mut(0)?.kill();
        outcomes.insert(0, Err(Failure::new("the broker was killed for lack of memory")));
    }
    outcomes.push(cluster.node_mut(0)?.ensure_alive());
    let errors = Vec::from_iter(outcomes.into_iter().filter_map(|it| Some(it.err()?.to_string())));
    ensure!(errors.is_empty(), "{}", errors.join("; "));
    Ok(())
}

/// Fails if the RSS and the socket buffers together exceed the limit, which cgroup v1 tolerates.
fn watch_memory(pid: u32, cgroup: &Cgroup, has_ended: &AtomicBool) -> Result<()> {
    let (mut peak, mut its_sockets) = (0.0, 0.0);
    while let Ok(resident) = usage::resident_mib(pid) {
        let sockets = f64::from(u32::try_from(cgroup.socket_bytes()? >> 10)?) / 1024.0;
        if resident + sockets > peak {
            (peak, its_sockets) = (resident + sockets, sockets);
        }
        if has_ended.load(Ordering::Relaxed) {
            break;
        }
        thread::sleep(SAMPLE_PERIOD);
    }
    let summary = format!("peak of {peak:.0} MiB, with {its_sockets:.0} MiB of socket buffers");
    println!("    {summary}");
    ensure!(peak <= f64::from(LIMIT_MIB), "{summary}");
    Ok(())
}

/// Produces without retries, which would hide errors, and then reads the records back.
fn produce(address: &str, has_ended: &AtomicBool) -> Result<()> {
    let mut connection = Connection::open(address)?;
    let start = connection.end_offset(SMALL, 0)?;
    let (mut values, mut longest) = (Vec::new(), Duration::ZERO);
    while values.is_empty() || !has_ended.load(Ordering::Relaxed) {
        let value = format!("{:0100}", values.len()).into_bytes();
        let request = kafka::produce_request(SMALL, 0, kafka::batch(kafka::now_ms(), [&value[..]]));
        let sent_at = Instant::now();
        let outcome = kafka::acknowledged(&connection.request(&request, PRODUCE_VERSION)?);
        ensure!(outcome.is_ok(), "{outcome:?}");
        longest = longest.max(sent_at.elapsed());
        values.push(value);
        thread::sleep(PRODUCE_PAUSE);
    }
    let end = connection.end_offset(SMALL, 0)?;
    let stored = kafka::read_values(&mut connection, SMALL, 0, start, end)?;
    ensure!(stored == values, "{} stored records differ from {} sent", stored.len(), values.len());
    println!("    {} small records, longest wait {longest:.1?}", values.len());
    Ok(())
}

fn join(thread: ScopedJoinHandle<'_, Result<()>>) -> Result<()> {
    thread.join().map_err(|_| Failure::new("a client panicked"))?
}
