//! Coordinator benchmarks: transactions, rebalances, share groups, and many groups.

use std::time::{Duration, Instant};

use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::group_members::{self, Member};
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::system::System;
use barnabas_testkit::{ensure, fail, usage};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use barnabas_wire::api::end_txn::EndTxnRequest;
use barnabas_wire::api::find_coordinator::FindCoordinatorRequest;
use barnabas_wire::api::init_producer_id::InitProducerIdRequest;
use barnabas_wire::api::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};

use crate::load::{Latencies, PARTITIONS};
use crate::measure::{Durations, LARGE, PACED, create_ready_topic, timed, tool};
use crate::measurements::{GB, Measurements, as_f64, median, name};
use crate::server::Server;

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

const MEMBERS: usize = 100;
const ROUNDS: u8 = 20;

/// The number of records that the share group consumes.
const SHARE_RECORDS: usize = 250_000;
const GROUP: &str = "sharing";
/// Total time limit of ShareConsumerPerformance. The default of 10 s is too short for Apache Kafka.
const SHARING_MAX_MS: &str = "120000";

/// The number of concurrent consumer groups.
const GROUPS: usize = 10_000;
const HEARTBEAT_VERSION: i16 = 1;
/// Long session timeouts, so that members need no second heartbeat.
const SESSIONS: &[(&str, &str)] = &[
    ("group.consumer.max.session.timeout.ms", "600000"),
    ("group.consumer.session.timeout.ms", "600000"),
];

/// Measures back-to-back transactions from several producers, each with one batch per partition.
///
/// # Errors
///
/// Fails if the broker cannot be started or rejects a transaction.
pub(super) fn transactions(system: &System, durations: Durations) -> Result<Measurements> {
    let server = Server::start(system, &[])?;
    let address = server.bootstrap();
    create_ready_topic(&mut Connection::open(&address)?, TOPIC)?;
    commit_repeatedly(&address, durations.warm_up)?;
    let (commits, seconds, cpu) =
        timed(&server, || commit_repeatedly(&address, durations.measure))?;
    let bytes = PACED.bytes(commits.batches);
    let p99 = as_f64(commits.histogram.value_at_quantile(0.99)) / 1e3;
    Ok(Measurements::from([
        (name::TRANSACTIONS_PEAK, bytes / 1e6 / seconds),
        (name::TRANSACTIONS_CPU, cpu / (bytes / GB)),
        (name::COMMIT_P99, p99),
    ]))
}

/// Measures the time until all members of a group have rejoined and received their assignments.
///
/// # Errors
///
/// Fails if the broker cannot be started, or rejects a member.
pub(super) fn rebalance(system: &System, _: Durations) -> Result<Measurements> {
    // The delay lets all members join the first generation.
    let server = Server::start(system, &[("group.initial.rebalance.delay.ms", "3000")])?;
    let address = server.bootstrap();
    // A successful commit proves that the coordinator is available.
    let mut connection = Connection::open(&address)?;
    connection.create_topic(TOPIC, 1, &[])?;
    connection.commit(group_members::GROUP, TOPIC, 0, 0)?;
    let mut members: Vec<Member> =
        (0..MEMBERS).map(|_| Member::open(&address)).collect::<Result<_>>()?;
    let mut milliseconds = Vec::new();
    for round in 0..=ROUNDS {
        let started_at = Instant::now();
        members.iter_mut().try_for_each(|member| member.join(round))?;
        group_members::assign(&mut members)?;
        if round > 0 {
            milliseconds.push(started_at.elapsed().as_secs_f64() * 1e3);
        }
    }
    Ok(Measurements::from([(name::REBALANCE, median(&milliseconds))]))
}

/// Measures Apache Kafka's share consumer reading a backlog.
///
/// # Errors
///
/// Fails if the broker cannot be started, or the consumer fails.
pub(super) fn share(system: &System, _: Durations) -> Result<Measurements> {
    let state_topic_configs = [
        ("share.coordinator.state.topic.replication.factor", "1"),
        ("share.coordinator.state.topic.min.isr", "1"),
    ];
    let server = Server::start(system, &state_topic_configs)?;
    let address = server.bootstrap();
    let mut connection = Connection::open(&address)?;
    create_ready_topic(&mut connection, TOPIC)?;
    let value = vec![7; LARGE.record_bytes];
    let values = std::iter::repeat_n(value.as_slice(), LARGE.batch_records);
    let batch = kafka::batch(kafka::now_ms(), values);
    for partition in (0..PARTITIONS).cycle().take(SHARE_RECORDS.div_ceil(LARGE.batch_records)) {
        connection.produce(TOPIC, partition, batch.clone())?;
    }
    connection.set_group_config(GROUP, "share.auto.offset.reset", "earliest")?;
    let records = SHARE_RECORDS.to_string();
    let arguments = ["--topic", TOPIC, "--group", GROUP, "--num-records", &records];
    let arguments = [&arguments[..], &["--timeout", SHARING_MAX_MS]].concat();
    let output = tool("ShareConsumerPerformance", &address, &arguments)?;
    ensure!(!output.contains("WARNING"), "the group did not read everything: {output}");
    let speed = output.lines().find_map(|line| line.split(", ").nth(3)?.parse::<f64>().ok());
    let speed = speed.context("no throughput in the output of share-consumer-perf")?;
    Ok(Measurements::from([(name::JAVA_SHARE, speed)]))
}

/// The memory of a broker with many consumer groups, each with a member and a committed offset.
///
/// # Errors
///
/// Fails if the broker cannot be started, or rejects a member or an offset.
pub(super) fn groups(system: &System, _: Durations) -> Result<Measurements> {
    let server = Server::start(system, SESSIONS)?;
    let mut connection = Connection::open(&server.bootstrap())?;
    connection.create_topic(TOPIC, 1, &[])?;
    for number in 0..GROUPS {
        let group = format!("group-{number}");
        connection.commit(&group, TOPIC, 0, 1)?;
        let join = ConsumerGroupHeartbeatRequest {
            member_id: format!("member-of-{group}"),
            group_id: group,
            rebalance_timeout_ms: 60_000,
            subscribed_topic_names: Some(vec![TOPIC.to_owned()]),
            topic_partitions: Some(Vec::new()),
            ..ConsumerGroupHeartbeatRequest::default()
        };
        let response = connection.request(&join, HEARTBEAT_VERSION)?;
        ensure!(response.error_code == ErrorCode::NONE, "failed to join the group: {response:?}");
    }
    std::thread::sleep(Duration::from_secs(3));
    Ok(Measurements::from([(name::RSS_GROUPS, usage::resident_mib(server.pid())?)]))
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
