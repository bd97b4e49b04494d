//! Every replica's device must complete a flush between a request and its acknowledgement. The
//! power cuts cannot show this, because a copied image keeps writes that were never flushed.

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::find_coordinator::FindCoordinatorRequest;

use super::machines::Machines;
use crate::frameworks::TIMEOUT;
use crate::tiered_storage::requests::delete_records;

const TOPIC: &str = "flushed";
const OFFSETS: &str = "__consumer_offsets";
/// The group and the transactional ID.
const CLIENT: &str = "flusher";
/// Requests of each kind, sent one at a time to an otherwise idle cluster.
const REQUESTS: i64 = 25;
/// Large enough to be synced directly instead of through the journal.
const LARGE_BYTES: usize = 900_000;

/// Sends the request with this number, counted from 0. The first one is not measured.
type Request = fn(&mut Connection, i64) -> Result<()>;

/// Each kind of request, with the topic that stores its result.
const KINDS: [(&str, &str, Request); 5] = [
    ("small batches", TOPIC, |broker, _| produce(broker, 100)),
    ("large batches", TOPIC, |broker, _| produce(broker, LARGE_BYTES)),
    ("DeleteRecords", TOPIC, |broker, number| {
        let (code, _) = delete_records(broker, TOPIC, number + 1)?;
        ensure!(code == ErrorCode::NONE, "{code:?}");
        Ok(())
    }),
    ("offset commits", OFFSETS, |broker, number| broker.commit(CLIENT, TOPIC, 0, number)),
    ("producer epochs", "__transaction_state", |broker, _| broker.init_producer(CLIENT)),
];

pub(super) fn check(machines: &Machines) -> Result<()> {
    machines.cluster.create_topic(TOPIC, 1, &[])?;
    let mut failures = Vec::new();
    for (kind, topic, request) in KINDS {
        let mut broker = connect(machines, topic, request).context(kind)?;
        let start = machines.counters()?;
        let mut unflushed = 0;
        for number in 1..=REQUESTS {
            let before = machines.counters()?;
            request(&mut broker, number).context(kind)?;
            let mut devices = machines.counters()?.into_iter().zip(before);
            unflushed += i64::from(devices.any(|(now, before)| now.since(before).flushes == 0));
        }
        let devices = machines.counters()?.into_iter().zip(start);
        let flushes: Vec<u64> = devices.map(|(now, start)| now.since(start).flushes).collect();
        println!("    {REQUESTS} {kind}: {flushes:?} flushes");
        if unflushed > 0 {
            failures.push(format!("{unflushed} of {REQUESTS} {kind}"));
        }
    }
    ensure!(failures.is_empty(), "acknowledged before every device had flushed: {failures:?}");
    Ok(())
}

/// Connects to the leader or coordinator once all replicas are in sync, and sends request 0.
fn connect(machines: &Machines, topic: &str, request: Request) -> Result<Connection> {
    let cluster = &machines.cluster;
    let id = match topic {
        TOPIC => cluster.topic(TOPIC)?.first().context("no partition")?.leader,
        _ => coordinator(machines, topic)?,
    };
    machines.await_in_sync(&[topic])?;
    let mut broker = cluster.connect(id)?;
    broker.set_read_timeout(TIMEOUT)?;
    request(&mut broker, 0)?;
    Ok(broker)
}

/// Finds the coordinator of [`CLIENT`], which creates its topic.
fn coordinator(machines: &Machines, topic: &str) -> Result<i32> {
    let (key, key_type, mut id) = (CLIENT.to_owned(), i8::from(topic != OFFSETS), -1);
    let request = FindCoordinatorRequest { key, key_type, ..FindCoordinatorRequest::default() };
    until("the coordinator is available", TIMEOUT, || {
        let response = machines.cluster.query(|broker| broker.request(&request, 3))?;
        id = response.node_id;
        Ok((response.error_code != ErrorCode::NONE).then(|| format!("{response:?}")))
    })?;
    Ok(id)
}

fn produce(broker: &mut Connection, bytes: usize) -> Result<()> {
    broker.produce(TOPIC, 0, kafka::batch(kafka::now_ms(), [vec![0; bytes].as_slice()])).map(drop)
}
