//! The store hangs under three brokers, which have the default request timeout.

use std::path::Path;
use std::time::{Duration, Instant};

use barnabas_testkit::cluster::{Cluster, ClusterOptions, until};
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection, PRODUCE_VERSION};
use barnabas_testkit::seaweedfs::SeaweedFs;
use barnabas_testkit::store_proxy::StoreProxy;
use barnabas_testkit::system::System;
use serde_json::Value;
use tempfile::TempDir;

use super::requests::{self, EARLIEST_LOCAL, INTERVALS, RECORD_BYTES, TIERED, TIMEOUT};

const TOPIC: &str = "events";
const REPORTED_WITHIN: Duration = Duration::from_secs(120);
/// Far below the store's request timeout, which a request that waited for the store would reach.
const ROUND_TRIP_MAX: Duration = Duration::from_secs(5);
const PRODUCE_INTERVAL: Duration = Duration::from_millis(500);

/// Hangs the store until the leader reports the partition, then reads everything from a new leader.
///
/// # Errors
///
/// Fails if clients notice the outage, it is not reported, uploads do not resume, or data is lost.
pub fn run(broker: &Path) -> Result<()> {
    let dir = TempDir::new()?;
    let store = SeaweedFs::start(dir.path())?;
    let proxy = StoreProxy::start(store.address(), Duration::ZERO)?;
    let properties = store.properties("outage", &proxy.endpoint());
    let system = System::Barnabas(broker.to_owned());
    let options = ClusterOptions::three_nodes(&system).with_properties(&INTERVALS);
    let mut cluster = Cluster::start_with(&options, |node| node.append_configs(&properties))?;
    check(&mut cluster, &proxy).map_err(|error| cluster.with_log_tails(&error))
}

fn check(cluster: &mut Cluster, proxy: &StoreProxy) -> Result<()> {
    cluster.create_topic(TOPIC, 1, &requests::pairs(TIERED).collect::<Vec<_>>())?;
    let id = leader(cluster)?;
    let mut broker = cluster.connect(id)?;
    broker.await_end_offset(TOPIC, 0)?;
    let mut end = 7;
    (0..end).try_for_each(|offset| round_trip(&mut broker, offset).map(drop))?;
    requests::await_offset(&mut broker, TOPIC, EARLIEST_LOCAL, 6)?;

    proxy.hang();
    let (hung_at, mut slowest) = (Instant::now(), Duration::ZERO);
    while status(cluster, id)?["stalled"][0]["topic"] != TOPIC {
        ensure!(hung_at.elapsed() < REPORTED_WITHIN, "the stalled partition was not reported");
        slowest = slowest.max(round_trip(&mut broker, end)?);
        end += 1;
        std::thread::sleep(PRODUCE_INTERVAL);
    }
    println!("  reported after {:.0?}; slowest produce and fetch {slowest:.0?}", hung_at.elapsed());
    ensure!(slowest < ROUND_TRIP_MAX, "clients waited for the store");
    let local_start = requests::list_offset(&mut broker, TOPIC, EARLIEST_LOCAL)?.offset;
    ensure!(local_start == 6, "records before {local_start} were deleted without an upload");
    let follower = cluster.node_mut((id + 1) % 3)?;
    follower.terminate()?;
    follower.start()?;
    cluster.await_in_sync(TOPIC, TIMEOUT).context("restart during the outage")?;

    proxy.resume();
    let elapsed = requests::await_offset(&mut broker, TOPIC, EARLIEST_LOCAL, end - 3)?;
    println!("  uploads caught up after {elapsed:.0?}");
    until("no partition is stalled", TIMEOUT, || {
        let status = status(cluster, id)?;
        Ok((status["stalledPartitions"] != 0).then(|| status.to_string()))
    })?;

    cluster.node_mut(id)?.kill();
    cluster
        .await_partitions(TOPIC, "a new leader", TIMEOUT, |it| ![id, -1].contains(&it.leader))?;
    let mut broker = cluster.connect(leader(cluster)?)?;
    requests::await_offset(&mut broker, TOPIC, EARLIEST_LOCAL, end - 3)?;
    (0..end).try_for_each(|offset| {
        requests::fetch(&mut broker, TOPIC, offset)?;
        verify(&mut broker, offset)
    })
}

fn leader(cluster: &Cluster) -> Result<i32> {
    Ok(cluster.topic(TOPIC)?.first().context("no partition")?.leader)
}

fn value(offset: i64) -> Vec<u8> {
    offset.to_be_bytes().repeat(RECORD_BYTES / 8)
}

/// Produces and reads one record, without retries.
fn round_trip(broker: &mut Connection, offset: i64) -> Result<Duration> {
    let batch = kafka::batch(kafka::now_ms(), [value(offset).as_slice()]);
    let started_at = Instant::now();
    let response = broker.request(&kafka::produce_request(TOPIC, 0, batch), PRODUCE_VERSION)?;
    let result = kafka::acknowledged(&response);
    ensure!(result == Ok(offset), "producing offset {offset}: {result:?}");
    verify(broker, offset)?;
    Ok(started_at.elapsed())
}

fn verify(broker: &mut Connection, offset: i64) -> Result<()> {
    let values = kafka::read_values(broker, TOPIC, 0, offset, offset + 1)?;
    ensure!(values.first() == Some(&value(offset)), "wrong record at offset {offset}");
    Ok(())
}

/// The status from which the operator derives its condition.
fn status(cluster: &Cluster, id: i32) -> Result<Value> {
    cluster.node(id)?.status("/tiered-storage")
}
