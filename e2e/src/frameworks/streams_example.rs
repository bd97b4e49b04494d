//! Kills `examples/kafka-streams` under load. Its totals must be exact.

use std::collections::BTreeMap;
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use barnabas_testkit::cluster::{Cluster, until};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{FETCH_VERSION, fetch_request};
use barnabas_testkit::{artifacts, ensure, process};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::ListGroupsRequest;

use super::example::{Example, Project};
use super::jvm::Jvm;
use super::reader::{Reader, Record};
use super::{TIMEOUT, write};
use crate::faults::RunOptions;

pub(crate) const PROJECT: Project = Project {
    directory: "kafka-streams",
    name: "order-counts",
    sources: &["java/example/OrderCounts.java"],
};
const INPUT: &str = "orders";
const OUTPUT: &str = "order-counts";
const REPARTITION: &str = "order-counts-items-repartition";
const FAST_PURGE: &str = "repartition.purge.interval.ms=500";
/// The example's two topics and two internal topics have 12 partitions.
const CREATE_TENANT: &str = "tenant create shop --principal order-counts --prefix order \
                             --limit partitions=12 --limit storedBytes=100000000";
/// Enough items to cover every partition of [`REPARTITION`].
const ITEMS: usize = 30;
/// Pause between writes. A transaction lasts 100 ms, so one is nearly always open.
const PAUSE: Duration = Duration::from_millis(10);
/// Number of new committed totals after which the application is killed.
const KILL_AFTER: usize = 20 * ITEMS;

/// The number of orders by item.
type Totals = BTreeMap<String, usize>;

/// Kills the application once in a short run, otherwise four times.
pub(super) fn run(options: RunOptions<'_>) -> Result<()> {
    let kills = if options.is_short { 1 } else { 4 };
    let example = Example::prepare(options.system, &PROJECT, FAST_PURGE)?;
    count(&example, kills).map_err(|error| example.cluster.with_log_tails(&error))
}

/// Runs the application with each group protocol, in a tenant that has no partition to spare.
pub(super) fn run_in_tenant(options: RunOptions<'_>) -> Result<()> {
    if !options.system.is_barnabas() {
        println!("    skipped: Apache Kafka has no tenants");
        return Ok(());
    }
    for protocol in ["classic", "streams"] {
        let overrides = format!("{FAST_PURGE}\ngroup.protocol={protocol}");
        let example = Example::prepare(options.system, &PROJECT, &overrides)?;
        let outcome = count_in_tenant(&example, protocol).context(protocol);
        outcome.map_err(|error| example.cluster.with_log_tails(&error))?;
    }
    Ok(())
}

fn count_in_tenant(example: &Example, protocol: &str) -> Result<()> {
    let mut cli = Command::new(artifacts::cli()?);
    cli.arg("--bootstrap").arg(example.cluster.bootstrap().join(","));
    process::output(cli.args(CREATE_TENANT.split(' ')))?;
    count(example, 1)?;

    let mut admin = example.cluster.connect(0)?;
    let list = ListGroupsRequest { types_filter: vec![protocol.to_owned()], ..Default::default() };
    let groups = admin.request(&list, 5)?.groups;
    ensure!(groups.iter().any(|it| it.group_id == PROJECT.name), "the group has another protocol");
    let error = admin.create_topic("order-extra", 1, &[]).err().context("the limit is ignored")?;
    ensure!(error.to_string().contains("POLICY_VIOLATION"), "{error}");
    Ok(())
}

fn count(example: &Example, kills: usize) -> Result<()> {
    let cluster = &example.cluster;
    let mut app = example.start(&[])?;
    let mut reader = Reader::start(cluster, example.dir.path(), OUTPUT)?;
    let mut ordered = Totals::new();
    for round in 0..kills {
        catch_up(cluster, round, &mut ordered, &mut app, &reader)?;
        let (kill_at, deadline) = (reader.count()? + KILL_AFTER, Instant::now() + TIMEOUT);
        while reader.count()? < kill_at {
            ensure!(Instant::now() < deadline, "no progress under load\n{}", app.tail());
            app.ensure_alive()?;
            order(cluster, "item", &mut ordered)?;
            thread::sleep(PAUSE);
        }
        app.kill();
        let counted = sum(&latest(&reader.so_far()?)?);
        println!("    killed after {counted} of {} orders", sum(&ordered));
        app.restart()?;
    }
    catch_up(cluster, kills, &mut ordered, &mut app, &reader)?;
    await_purge(cluster)?;
    app.terminate()?;
    let counted = latest(&reader.end(cluster)?)?;
    ensure!(counted == ordered, "counted {counted:?} instead of {ordered:?}");
    println!("    {} orders are counted once", sum(&counted));
    Ok(())
}

/// Orders new items and waits for their totals, which follow those of all earlier orders.
fn catch_up(
    cluster: &Cluster,
    round: usize,
    ordered: &mut Totals,
    app: &mut Jvm,
    reader: &Reader,
) -> Result<()> {
    let prefix = format!("marker{round}");
    order(cluster, &prefix, ordered)?;
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let counted = latest(&reader.so_far()?)?;
        let mut markers = ordered.iter().filter(|(item, _)| item.starts_with(&prefix));
        if markers.all(|(item, total)| counted.get(item) >= Some(total)) {
            return Ok(());
        }
        app.ensure_alive()?;
        ensure!(Instant::now() < deadline, "counted {counted:?} of {ordered:?}\n{}", app.tail());
        thread::sleep(10 * PAUSE);
    }
}

/// Writes one order of each of [`ITEMS`] items to every partition.
fn order(cluster: &Cluster, prefix: &str, ordered: &mut Totals) -> Result<()> {
    let items: Vec<String> = (0..ITEMS).map(|number| format!("{prefix}-{number}")).collect();
    for partition in cluster.topic(INPUT)? {
        write(cluster, INPUT, partition.index, &items)?;
        for item in &items {
            *ordered.entry(item.clone()).or_default() += 1;
        }
    }
    Ok(())
}

/// Kafka Streams keeps running if its ACLs do not allow purging, and the topic then grows forever.
fn await_purge(cluster: &Cluster) -> Result<()> {
    let request = fetch_request(REPARTITION, &[(0, 0)]);
    until("the repartition topic is purged", TIMEOUT, || {
        let response = cluster.connect(0)?.request(&request, FETCH_VERSION)?;
        let mut partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
        let is_purged = partitions.any(|it| it.error_code == ErrorCode::OFFSET_OUT_OF_RANGE);
        Ok((!is_purged).then(|| "offset 0 still exists".to_owned()))
    })
    .map(drop)
}

/// Returns the last total of each item. Fails unless its totals increase.
fn latest(records: &[Record]) -> Result<Totals> {
    let mut totals = Totals::new();
    for Record { key, value, .. } in records {
        let total = value.parse()?;
        let previous = totals.insert(key.clone(), total).unwrap_or(0);
        ensure!(total > previous, "the total of {key} went from {previous} to {total}");
    }
    Ok(totals)
}

fn sum(totals: &Totals) -> usize {
    totals.values().sum()
}
