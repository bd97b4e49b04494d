//! Back-to-back transactions from several producers, each with one batch per partition.

use std::time::{Duration, Instant};

use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};
use barnabas_testkit::error::Result;
use barnabas_testkit::fail;
use barnabas_testkit::kafka::{self, Connection};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::end_txn::EndTxnRequest;
use barnabas_wire::api::find_coordinator::FindCoordinatorRequest;
use barnabas_wire::api::init_producer_id::InitProducerIdRequest;
use barnabas_wire::api::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};

use super::deployment::{Deployment, Resources};
use super::session::Session;
use crate::load::{Latencies, PARTITIONS};
use crate::measure::PACED;
use crate::measurements::{GB, as_f64};
use crate::report::Metric;

const TOPIC: &str = "coordinated";
/// The number of concurrent transactional producers.
const PRODUCERS: usize = 4;
/// From these versions on, Produce adds partitions to the transaction implicitly, and each
/// transaction bumps the epoch (KIP-890).
const PRODUCE_VERSION: i16 = 12;
const END_VERSION: i16 = 5;
const FIND_COORDINATOR_VERSION: i16 = 3;
const INIT_VERSION: i16 = 4;
/// `FindCoordinatorRequest.CoordinatorType.TRANSACTION`.
const TRANSACTION_KEY_TYPE: i8 = 1;
/// Timeout for a coordinator to become available.
const READY_TIMEOUT: Duration = Duration::from_secs(60);

const WORKLOAD: &str = "transactions of 192 KiB";

pub(super) fn run(session: &mut Session) -> Result<()> {
    let mut deployments = session.deploy(Resources::ONE_BROKER, |_| Ok(()))?;
    let time = session.window(3);
    session.warm_up_all(&deployments, WORKLOAD, Duration::from_secs(120), |deployment| {
        Ok(window(deployment, time)?.1)
    });
    session.take_turns(&mut deployments, WORKLOAD, 3, session.time_share(1), |deployment| {
        let (Latencies { histogram, batches }, _) = window(deployment, time)?;
        let speed = PACED.bytes(batches) / 1e6 / time.as_secs_f64();
        let p99 = as_f64(histogram.value_at_quantile(0.99)) / 1e3;
        Ok(vec![
            (Metric::rate("peak", "MB/s"), speed),
            (Metric::cost("commit p99 at the peak", "ms"), p99),
        ])
    });
    Ok(())
}

/// Uses a new topic, so that the volume does not fill. Also returns CPU seconds per GB.
fn window(deployment: &Deployment, time: Duration) -> Result<(Latencies, f64)> {
    let cluster = &deployment.cluster;
    crate::cluster::ready_topic(cluster, TOPIC)?;
    let before = cluster.cpu_seconds()?;
    let commits = commit_repeatedly(&deployment.address()?, time);
    let cpu = cluster.cpu_seconds()? - before;
    cluster.query(|connection| connection.delete_topic(TOPIC))?;
    std::thread::sleep(Duration::from_secs(1));
    let commits = commits?;
    let cost = cpu * GB / PACED.bytes(commits.batches);
    Ok((commits, cost))
}

/// Commits transactions for `time`. Returns the commit latencies and the batch count.
fn commit_repeatedly(address: &str, time: Duration) -> Result<Latencies> {
    std::thread::scope(|scope| {
        let work = |number: usize| -> Result<Latencies> {
            let mut producer = Producer::open(address, number)?;
            let mut commits = Latencies::empty()?;
            let deadline = Instant::now() + time;
            while Instant::now() < deadline {
                let micros = u64::try_from(producer.transact()?.as_micros()).unwrap_or(u64::MAX);
                commits.histogram.saturating_record(micros.max(1));
                commits.batches += u64::from(PARTITIONS.unsigned_abs());
            }
            Ok(commits)
        };
        let workers = (0..PRODUCERS).map(|number| scope.spawn(move || work(number)));
        Latencies::merge(workers.collect())
    })
}

struct Producer {
    connection: Connection,
    transactional_id: String,
    /// Producer ID, epoch and sequence for the next transaction.
    fields: ProducerFields,
    value: Vec<u8>,
}

impl Producer {
    fn open(address: &str, number: usize) -> Result<Self> {
        let mut connection = Connection::open(address)?;
        let transactional_id = format!("producer-{number}");
        let find = FindCoordinatorRequest {
            key: transactional_id.clone(),
            key_type: TRANSACTION_KEY_TYPE,
            ..FindCoordinatorRequest::default()
        };
        with_retries(|| {
            let response = connection.request(&find, FIND_COORDINATOR_VERSION)?;
            Ok((response.error_code, ()))
        })?;
        let init = InitProducerIdRequest {
            transactional_id: Some(transactional_id.clone()),
            transaction_timeout_ms: 60_000,
            ..InitProducerIdRequest::default()
        };
        let fields = with_retries(|| {
            let response = connection.request(&init, INIT_VERSION)?;
            let (id, epoch) = (response.producer_id, response.producer_epoch);
            Ok((response.error_code, ProducerFields { id, epoch, base_sequence: 0 }))
        })?;
        Ok(Self { connection, transactional_id, fields, value: vec![7; PACED.record_bytes] })
    }

    /// Writes a transaction, and returns how long its commit took.
    fn transact(&mut self) -> Result<Duration> {
        let produce = self.produce_request();
        with_retries(|| {
            let response = self.connection.request(&produce, PRODUCE_VERSION)?;
            Ok((kafka::acknowledged(&response).err().unwrap_or(ErrorCode::NONE), ()))
        })?;
        let end = EndTxnRequest {
            transactional_id: self.transactional_id.clone(),
            producer_id: self.fields.id,
            producer_epoch: self.fields.epoch,
            committed: true,
        };
        let started_at = Instant::now();
        self.fields = with_retries(|| {
            let response = self.connection.request(&end, END_VERSION)?;
            let (id, epoch) = (response.producer_id, response.producer_epoch);
            Ok((response.error_code, ProducerFields { id, epoch, base_sequence: 0 }))
        })?;
        Ok(started_at.elapsed())
    }

    /// The first batch of a transaction for every partition.
    fn produce_request(&self) -> ProduceRequest {
        let mut builder = BatchBuilder::new(BatchOptions {
            producer: self.fields,
            transactional: true,
            ..BatchOptions::default()
        });
        let now_ms = kafka::now_ms();
        (0..PACED.batch_records).for_each(|_| builder.append(now_ms, None, Some(&self.value)));
        let batch = builder.build().to_bytes();
        let partitions = (0..PARTITIONS)
            .map(|index| PartitionProduceData { index, records: Some(batch.clone()) });
        ProduceRequest {
            transactional_id: Some(self.transactional_id.clone()),
            acks: -1,
            timeout_ms: 30_000,
            topic_data: vec![TopicProduceData {
                name: TOPIC.to_owned(),
                partition_data: partitions.collect(),
                ..TopicProduceData::default()
            }],
        }
    }
}

/// Retries a request on retriable errors, for up to [`READY_TIMEOUT`].
fn with_retries<T>(mut send: impl FnMut() -> Result<(ErrorCode, T)>) -> Result<T> {
    let started_at = Instant::now();
    loop {
        match send()? {
            (ErrorCode::NONE, response) => return Ok(response),
            (code, _) if !code.is_retriable() || started_at.elapsed() > READY_TIMEOUT => {
                fail!("transactional request failed: {code:?}");
            }
            _ => std::thread::sleep(Duration::from_millis(1)),
        }
    }
}
