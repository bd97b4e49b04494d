//! Topics with data are moved to other brokers, then to other racks with fewer replicas, under the
//! load of a default client. The operator is killed on the way.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::{Duration, Instant};

use barnabas_crds::KafkaTopic;
use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::kafka::{self, Connection, Partition};
use serde_json::json;

use crate::scenario::brokers::{Broker, Brokers, ClientTimeout, PARTITIONS, TOPIC};
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with_pools, topic_manifest};
use crate::scenario::operator;
use crate::scenario::watch::{Watch, WatchEvent, reason};

const CLUSTER: &str = "moving";
/// The topic with the data.
const BULK: &str = "bulk";
const BULK_PARTITIONS: i32 = 3;
const BULK_REPLICAS: i32 = 2;
/// Batches per partition.
const BATCHES: usize = 8;
const BATCH_RECORDS: usize = 512;
const RECORD_BYTES: usize = 1024;
/// Reassignment throttle per broker, in bytes per second.
const THROTTLE: i32 = 1_000_000;
/// Tolerated overshoot of the throttle, which measures over windows.
const THROTTLE_SLACK: f64 = 1.5;
/// Timeout for seven nodes to start on a shared machine.
const START_TIMEOUT: Duration = Duration::from_secs(240);
/// Reassignment timeout. Other scenarios may restart the operator meanwhile.
const MOVE_TIMEOUT: Duration = Duration::from_secs(240);

/// Moves to another node pool with a throttle, then to two racks without one.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&manifest())?;
    fixture.await_reconciled(CLUSTER, START_TIMEOUT)?;
    let brokers = Brokers::new(fixture, CLUSTER);
    let all = brokers.list()?;
    fixture.apply(&bulk("{pools: [first]}"))?;
    fixture.await_ready(&format!("kafkatopic/{BULK}"))?;
    brokers.create_topic("  placement: {pools: [first]}\n")?;
    let first: BTreeSet<i32> = all.iter().map(|broker| broker.id).filter(|id| *id < 20).collect();
    check_placement(brokers, &first)?;
    fill(brokers, &all)?;
    let mut load = brokers.load(ClientTimeout::Default)?;

    let states: Watch<KafkaTopic> = Watch::start(&fixture.kubernetes, &fixture.namespace, "")?;
    load.mark()?;
    move_to_second_pool(fixture, &all)?;
    let wait = load.mark()?.as_secs_f64();
    fixture.log(&format!("longest wait of a send meanwhile {wait:.2} s"));
    let states = states.finish()?;
    verify_data(brokers, &all).context("after the move to another pool")?;

    fixture.patch_spec(CLUSTER, &json!({"replicationThrottle": null}))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    move_to_two_racks(fixture, &all)?;
    let wait = load.mark()?.as_secs_f64();
    fixture.log(&format!("longest wait of a send meanwhile {wait:.2} s"));
    verify_data(brokers, &all).context("after the move to two racks")?;
    brokers.verify(load)?;
    check_progress(fixture, &states)
}

/// Checks that the throttle is set, enforced and removed, even across an operator restart.
fn move_to_second_pool(fixture: &Fixture<'_>, all: &[Broker]) -> Result<()> {
    let brokers = Brokers::new(fixture, CLUSTER);
    let started_at = Instant::now();
    let broker = all.first().context("a cluster without brokers")?;
    thread::scope(|scope| {
        // Start watching first: on a busy machine, the reassignment can finish before kubectl
        // returns.
        let throttled = scope.spawn(|| until_throttled(broker, BULK, true));
        let reported = scope.spawn(|| until_reported(fixture));
        fixture.apply(&bulk("{pools: [second]}"))?;
        fixture.apply(&ledger(3, "{pools: [second]}"))?;
        [throttled, reported].into_iter().try_for_each(|waiting| {
            waiting.join().map_err(|_| Failure::new("a thread that waits for the move panicked"))?
        })
    })?;
    operator::kill(fixture)?;
    let second: BTreeSet<i32> = all.iter().map(|broker| broker.id).filter(|id| *id >= 20).collect();
    let arrived = |partition: &Partition| is_settled(partition) && is_within(partition, &second);
    brokers.until(BULK, "all replicas are in the second pool", MOVE_TIMEOUT, arrived)?;
    let moved = started_at.elapsed().as_secs_f64();
    brokers.until(TOPIC, "all replicas are in the second pool", MOVE_TIMEOUT, arrived)?;
    for topic in [BULK, TOPIC] {
        fixture.await_topic_reconciled(topic, MOVE_TIMEOUT)?;
        until_throttled(broker, topic, false)?;
    }
    let ended = started_at.elapsed().as_secs_f64();
    let bytes = BULK_REPLICAS as usize * BATCHES * BATCH_RECORDS * RECORD_BYTES;
    #[expect(clippy::cast_precision_loss, reason = "megabytes")]
    let least = bytes as f64 / f64::from(THROTTLE);
    fixture.log(&format!(
        "{} MB to each of three brokers in {moved:.1} s, at 1 MB/s at most; \
         reported after {ended:.1} s",
        bytes / 1_000_000
    ));
    ensure!(moved * THROTTLE_SLACK > least, "{moved:.1} s are too fast for the throttle");
    Ok(())
}

/// Waits until the status reports `MovingReplicas`.
fn until_reported(fixture: &Fixture<'_>) -> Result<()> {
    let (object, what) = (format!("kafkatopic/{BULK}"), "the status reports MovingReplicas");
    let reported = fixture.kubernetes.until_object(
        &fixture.namespace,
        &object,
        what,
        READY_TIMEOUT,
        |topic| {
            let conditions = topic["status"]["conditions"].to_string();
            ensure!(conditions.contains("MovingReplicas"), "{conditions}");
            Ok(true)
        },
    );
    reported.map(drop)
}

/// Waits until a topic's throttle is set or removed. Brokers apply it after the controllers,
/// possibly after the status update.
fn until_throttled(broker: &Broker, topic: &str, is_expected: bool) -> Result<()> {
    let mut connection = connect(broker)?;
    let what = format!("{topic} is {}throttled", if is_expected { "" } else { "no longer " });
    let seen = until(&what, MOVE_TIMEOUT, || {
        for name in THROTTLED {
            let value = connection.topic_config(topic, name)?;
            if (value.as_deref() == Some("*")) != is_expected {
                return Ok(Some(format!("{name} is {value:?}")));
            }
        }
        Ok(None)
    });
    seen.map(drop)
}

/// Reduces the replication factor and restricts placement to two of three racks.
fn move_to_two_racks(fixture: &Fixture<'_>, all: &[Broker]) -> Result<()> {
    let brokers = Brokers::new(fixture, CLUSTER);
    let zones = zones(fixture, all)?;
    let started_at = Instant::now();
    fixture.apply(&bulk("{racks: [zone-1, zone-2]}"))?;
    fixture.apply(&ledger(2, "{racks: [zone-1, zone-2]}"))?;
    for topic in [BULK, TOPIC] {
        brokers.until(topic, "a replica in each of two racks", MOVE_TIMEOUT, |partition| {
            let racks: Vec<_> = partition.replicas.iter().filter_map(|id| zones.get(id)).collect();
            let racks: BTreeSet<&str> = racks.into_iter().map(String::as_str).collect();
            is_settled(partition)
                && partition.replicas.len() == 2
                && racks == BTreeSet::from(["zone-1", "zone-2"])
        })?;
        fixture.await_topic_reconciled(topic, MOVE_TIMEOUT)?;
    }
    let took = started_at.elapsed().as_secs_f64();
    fixture.log(&format!("in two racks, without a throttle, after {took:.1} s"));
    Ok(())
}

/// Checks that the status reported reassignment progress.
fn check_progress(fixture: &Fixture<'_>, states: &[WatchEvent<KafkaTopic>]) -> Result<()> {
    let mut progress: Vec<&str> = Vec::new();
    for WatchEvent { object, .. } in states {
        let is_bulk = object.metadata.name.as_deref() == Some(BULK);
        let Some(status) = object.status.as_ref().filter(|_| is_bulk) else { continue };
        let ready = status.conditions.iter().find(|condition| condition.type_ == "Ready");
        let ready = ready.context("a topic without Ready")?;
        // A broker with stale metadata makes the operator retry.
        let is_repeated = ["Changing", "TryingAgain"].contains(&ready.reason.as_str());
        let is_fine = ready.status == "True" || is_repeated || progress.is_empty();
        ensure!(is_fine, "not Ready meanwhile: {ready:?}");
        if reason(&status.conditions, "Reconciling") == Some("MovingReplicas") {
            progress.push(&ready.message);
        }
    }
    progress.dedup();
    ensure!(!progress.is_empty(), "the status never reported MovingReplicas");
    fixture.log(&format!("status of {BULK}: {}", progress.join("; ")));
    Ok(())
}

/// Generates distinct record values.
fn values(partition: i32) -> impl Iterator<Item = Vec<u8>> {
    (0..BATCHES * BATCH_RECORDS).map(move |number| {
        let mut value = format!("{partition}-{number}-").into_bytes();
        let mut state = u32::try_from(number).unwrap_or_default() ^ partition.unsigned_abs() << 20;
        while value.len() < RECORD_BYTES {
            state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            value.extend(state.to_be_bytes());
        }
        value.truncate(RECORD_BYTES);
        value
    })
}

fn fill(brokers: Brokers<'_>, all: &[Broker]) -> Result<()> {
    for partition in brokers.topic(BULK)? {
        let mut connection = leader_of(&partition, all)?;
        let values: Vec<Vec<u8>> = values(partition.index).collect();
        for records in values.chunks(BATCH_RECORDS) {
            let batch = kafka::batch(kafka::now_ms(), records.iter().map(Vec::as_slice));
            connection.produce(BULK, partition.index, batch)?;
        }
    }
    Ok(())
}

fn verify_data(brokers: Brokers<'_>, all: &[Broker]) -> Result<()> {
    for partition in brokers.topic(BULK)? {
        let (mut connection, index) = (leader_of(&partition, all)?, partition.index);
        let end = connection.await_end_offset(BULK, index)?;
        let read = kafka::read_values(&mut connection, BULK, index, 0, end)?;
        ensure!(read.into_iter().eq(values(index)), "{BULK}-{index} has unexpected records");
    }
    Ok(())
}

fn leader_of(partition: &Partition, all: &[Broker]) -> Result<Connection> {
    let leader = all.iter().find(|broker| broker.id == partition.leader);
    connect(leader.context("a partition without leader")?)
}

fn connect(broker: &Broker) -> Result<Connection> {
    Connection::open(&format!("{}:9092", broker.address))
}

fn check_placement(brokers: Brokers<'_>, ids: &BTreeSet<i32>) -> Result<()> {
    for topic in [BULK, TOPIC] {
        let partitions = brokers.topic(topic)?;
        let is_placed = partitions.iter().all(|partition| is_within(partition, ids));
        ensure!(is_placed, "{topic} is not on {ids:?}: {partitions:?}");
    }
    Ok(())
}

fn is_within(partition: &Partition, ids: &BTreeSet<i32>) -> bool {
    partition.replicas.iter().all(|id| ids.contains(id))
}

fn is_settled(partition: &Partition) -> bool {
    partition.leader >= 0 && partition.in_sync.len() == partition.replicas.len()
}

/// The zone of each broker.
fn zones(fixture: &Fixture<'_>, all: &[Broker]) -> Result<BTreeMap<i32, String>> {
    let path = "jsonpath={range .items[*]}{.metadata.name} \
                {.metadata.labels.topology\\.kubernetes\\.io/zone}\n{end}";
    let listed = fixture.kubectl(&["get", "nodes", "-o", path])?;
    let zones: BTreeMap<&str, &str> =
        listed.lines().filter_map(|line| line.split_once(' ')).collect();
    let zone = |broker: &Broker| Some((broker.id, (*zones.get(broker.node.as_str())?).to_owned()));
    Ok(all.iter().filter_map(zone).collect())
}

/// Topic configs that list the throttled replicas.
const THROTTLED: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

fn bulk(placement: &str) -> String {
    let spec = format!(
        "  partitions: {BULK_PARTITIONS}\n  replicas: {BULK_REPLICAS}\n  placement: {placement}\n"
    );
    topic_manifest(CLUSTER, BULK, &spec)
}

fn ledger(replicas: usize, placement: &str) -> String {
    let spec =
        format!("  partitions: {PARTITIONS}\n  replicas: {replicas}\n  placement: {placement}\n");
    topic_manifest(CLUSTER, TOPIC, &spec)
}

fn manifest() -> String {
    let pools = format!(
        "  - {{name: control, roles: [controller], storage: {{size: 1Gi}}}}
  - {{name: first, roles: [broker], replicas: 3, firstNodeId: 10, storage: {{size: 1Gi}}}}
  - {{name: second, roles: [broker], replicas: 3, firstNodeId: 20, storage: {{size: 1Gi}}}}
  replicationThrottle: {THROTTLE}\n"
    );
    cluster_with_pools(CLUSTER, &pools)
}
