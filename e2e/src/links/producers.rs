//! Producers whose ids the source has used too write to a copy after its cut-over.
//!
//! A log that remembers the source's producers would acknowledge the idempotent batches as
//! duplicates, and fence the transactional ones.

use std::path::Path;

use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};
use barnabas_testkit::broker::CLUSTER_ID;
use barnabas_testkit::cluster::until;
use barnabas_testkit::error::Result;
use barnabas_testkit::{ensure, kafka};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::end_txn::EndTxnRequest;
use barnabas_wire::api::find_coordinator::FindCoordinatorRequest;
use tempfile::TempDir;

use super::target::{TARGET_ID, TIMEOUT, Target, bucket};
use crate::tiered_storage::requests::{self, EARLIEST_LOCAL, INTERVALS};

/// Each topic has a link of its name. The source has an open transaction in the second one.
const PROMOTED: &str = "promoted";
const FAILED_OVER: &str = "failed-over";
/// The transactional producers get their ids by writing here.
const SCRATCH: &str = "scratch";
/// Each step has its own idempotent and transactional producer.
const STEPS: usize = 8;
const FIRST_IDEMPOTENT_ID: i64 = 1_000_000;
/// The source's epoch for the ids of the target's transactional producers.
const FENCING_EPOCH: i16 = 100;
const TRANSACTION_KEY_TYPE: i8 = 1;
const TIERED: &str =
    "--set remote.storage.enable=true --set local.retention.ms=1 --set segment.ms=1";

/// Cuts over three nodes, and writes after crashes, moves, tiering and restores.
///
/// # Errors
///
/// Fails if a record is lost, duplicated or rejected, or if an aborted one is read as committed.
pub fn run(cli: &Path, broker: &Path) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-link-producers-")?;
    let url = bucket(&dir, "target")?;
    let configs = [
        ("barnabas.bucket.url", url.as_str()),
        ("remote.log.storage.system.enable", "true"),
        ("barnabas.backup.enable", "true"),
        ("barnabas.backup.interval.ms", "1000"),
        ("barnabas.backup.generations", "1000"),
    ];
    let source = Target::start_as(cli, broker, CLUSTER_ID, &[])?;
    let configs = [&configs[..], &INTERVALS].concat();
    let mut target = Target::start_nodes(cli, broker, TARGET_ID, 3, &configs)?;
    target.cluster.create_topic(SCRATCH, 1, &[])?;
    let ids = (0..STEPS).map(|step| commit(&target, step, SCRATCH, "first"));
    let ids: Vec<i64> = ids.collect::<Result<_>>()?;
    for topic in [PROMOTED, FAILED_OVER] {
        println!("    {topic}");
        let outcome = fill(&source, topic, &ids).and_then(|it| check(&source, &mut target, it));
        outcome.map_err(|error| target.explain(topic, &error))?;
    }
    Ok(())
}

/// A topic of the target, and its committed values.
#[derive(Clone)]
struct Topic {
    name: String,
    values: Vec<String>,
    /// The number of steps so far.
    steps: usize,
    /// The id and the offset of each idempotent producer that has written to this topic.
    offsets: Vec<(i64, i64)>,
}

fn fill(source: &Target, topic: &str, transactional_ids: &[i64]) -> Result<Topic> {
    source.cluster.create_topic(topic, 1, &[])?;
    let idempotent = (FIRST_IDEMPOTENT_ID..).take(STEPS).map(|id| (id, 0));
    let mut values = Vec::new();
    for (id, epoch) in idempotent.chain(transactional_ids.iter().map(|id| (*id, FENCING_EPOCH))) {
        let value = format!("source {id}");
        source.write_as(topic, id, epoch, &value)?;
        values.push(value);
    }
    if topic == FAILED_OVER {
        let mut connection = source.connect()?;
        // Skips the ids that are fenced now.
        (0..STEPS).try_for_each(|it| connection.init_producer(&format!("unused-{it}")))?;
        connection.produce_uncommitted("open", topic, b"never committed")?;
    }
    Ok(Topic { name: topic.to_owned(), values, steps: 0, offsets: Vec::new() })
}

fn check(source: &Target, target: &mut Target, mut topic: Topic) -> Result<()> {
    let name = topic.name.clone();
    target.create(&name, &source.address(), &["--topic", &name, "--replicas", "2"])?;
    target.await_end(&name, 0, source.connect()?.end_offset(&name, 0)?)?;
    let (copied, copy_generation) = (topic.clone(), target.cluster.await_backup(TIMEOUT)?);
    target.link(&if name == PROMOTED {
        ["promote", &name, "--wait=2m"]
    } else {
        ["failover", &name, "--yes"]
    })?;

    // The first crash precedes the first local record, and the second one follows it.
    for _ in 0..2 {
        target.cluster.kill_all();
        target.cluster.start_all()?;
        target.cluster.await_in_sync(&name, TIMEOUT)?;
        topic.step(target)?;
    }
    let partition = target.cluster.topic(&name)?.remove(0);
    let follower = partition.replicas.iter().copied().filter(|id| *id != partition.leader);
    let others = target.cluster.brokers().into_iter().filter(|id| !partition.replicas.contains(id));
    for id in follower.chain(others) {
        topic.move_to(target, id)?;
        topic.step(target)?;
    }

    target.cli(&format!("topic alter {name} {TIERED}"))?;
    topic.step(target)?;
    until("the copied records and the first local ones are only in the bucket", TIMEOUT, || {
        let mut leader = target.cluster.connect_to_leader(&name)?;
        let start = requests::list_offset(&mut leader, &name, EARLIEST_LOCAL)?.offset;
        Ok((start <= topic.offsets[0].1).then(|| format!("the local log starts at {start}")))
    })?;
    topic.move_to(target, partition.leader)?;
    topic.step(target)?;

    let generation = target.cluster.await_backup(TIMEOUT)?;
    topic.restore(target, generation)?.step(target)?;
    copied.restore(target, copy_generation)?.step(target)
}

impl Topic {
    /// Writes as the next two producers, retries the earlier batches, and reads everything.
    fn step(&mut self, target: &Target) -> Result<()> {
        let (name, step) = (self.name.as_str(), self.steps);
        self.steps += 1;
        let values = ["idempotent", "transactional"].map(|it| format!("{it} {step}"));
        let id = FIRST_IDEMPOTENT_ID + i64::try_from(step)?;
        self.offsets.push((id, target.write_as(name, id, 0, &values[0])?));
        commit(target, step, name, &values[1])?;
        self.values.extend(values);
        for &(id, first) in &self.offsets {
            let offset = target.write_as(name, id, 0, "a retry")?;
            ensure!(offset == first, "step {step}: {name} stored a retry of producer {id}");
        }
        let read = target.values(name)?;
        ensure!(read == self.values, "step {step}: {name} has {read:?}, not {:?}", self.values);
        Ok(())
    }

    /// Makes `broker` the only replica.
    fn move_to(&self, target: &Target, broker: i32) -> Result<()> {
        target.cluster.query(|it| it.reassign(&self.name, &[(0, vec![broker])]))?;
        let moved = target.cluster.await_partitions(&self.name, "it has moved", TIMEOUT, |it| {
            it.leader == broker && it.replicas == [broker]
        });
        moved.map(drop)
    }

    fn restore(self, target: &Target, generation: u64) -> Result<Self> {
        let name = format!("{}-{generation}", self.name);
        target
            .cli(&format!("topic restore {} --to {name} --generation {generation}", self.name))?;
        Ok(Self { name, offsets: Vec::new(), ..self })
    }
}

/// Commits a record as the transactional producer of `step`, and returns the producer's id.
fn commit(target: &Target, step: usize, topic: &str, value: &str) -> Result<i64> {
    let (transactional_id, mut producer_id) = (format!("producer-{step}"), -1);
    // A new attempt aborts the previous one.
    until(&format!("{value:?} is committed to {topic}"), TIMEOUT, || {
        let find = FindCoordinatorRequest {
            key: transactional_id.clone(),
            key_type: TRANSACTION_KEY_TYPE,
            ..FindCoordinatorRequest::default()
        };
        let found = target.connect()?.request(&find, 3)?;
        ensure!(found.error_code == ErrorCode::NONE, "{found:?}");
        let mut coordinator = target.cluster.connect(found.node_id)?;
        coordinator.set_read_timeout(TIMEOUT)?;
        let (id, epoch) = coordinator.begin_transaction(&transactional_id, topic, 60_000)?;
        let mut batch = BatchBuilder::new(BatchOptions {
            producer: ProducerFields { id, epoch, base_sequence: 0 },
            transactional: true,
            ..BatchOptions::default()
        });
        batch.append(kafka::now_ms(), None, Some(value.as_bytes()));
        let mut request = kafka::produce_request(topic, 0, batch.build().to_bytes());
        request.transactional_id = Some(transactional_id.clone());
        let mut leader = target.cluster.connect_to_leader(topic)?;
        let result = kafka::acknowledged(&leader.request(&request, kafka::PRODUCE_VERSION)?);
        ensure!(result.is_ok(), "producer {id} got {result:?}");
        let end = EndTxnRequest {
            transactional_id: transactional_id.clone(),
            producer_id: id,
            producer_epoch: epoch,
            committed: true,
        };
        let code = coordinator.request(&end, 3)?.error_code;
        producer_id = id;
        Ok((code != ErrorCode::NONE).then(|| format!("EndTxn returned {code:?}")))
    })?;
    Ok(producer_id)
}
