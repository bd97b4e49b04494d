//! What coordinators do for clients: transactions, rebalances, share groups, and many groups.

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
use crate::measure::{LARGE, PACED, Times, counted, ready_topic, tool};
use crate::measurements::{Figures, GB, as_f64, middle, name};
use crate::server::Server;

const TOPIC: &str = "coordinated";
/// Who writes transactions at the same time.
const PRODUCERS: usize = 4;
/// From these versions on, records add their partitions to the transaction by themselves, and each
/// transaction has an epoch of its own (KIP-890).
const PRODUCE_VERSION: i16 = 12;
const END_VERSION: i16 = 5;
const FIND_COORDINATOR_VERSION: i16 = 3;
const INIT_VERSION: i16 = 4;
/// `FindCoordinatorRequest.CoordinatorType.TRANSACTION`.
const OF_TRANSACTIONS: i8 = 1;
/// How long a coordinator may take until it is there.
const READY_MAX: Duration = Duration::from_secs(60);

const MEMBERS: usize = 100;
const ROUNDS: u8 = 20;

/// Records that a share group reads.
const SHARED: usize = 250_000;
const GROUP: &str = "sharing";
/// ShareConsumerPerformance ends after this time, whether or not records still come: by default
/// after 10 s, which is too short for Apache Kafka.
const SHARING_MAX_MS: &str = "120000";

/// Groups that a broker holds at once.
const GROUPS: usize = 10_000;
const HEARTBEAT_VERSION: i16 = 1;
/// Their members stay without a second heartbeat.
const SESSIONS: &[(&str, &str)] = &[
    ("group.consumer.max.session.timeout.ms", "600000"),
    ("group.consumer.session.timeout.ms", "600000"),
];

/// Transactions with a batch in every partition, one after the other from each of some producers.
///
/// # Errors
/// When the broker cannot be started, or refuses one.
pub(super) fn transactions(system: &System, times: Times) -> Result<Figures> {
    let server = Server::start(system, &[])?;
    let address = server.bootstrap();
    ready_topic(&mut Connection::open(&address)?, TOPIC)?;
    commit_at_will(&address, times.warm_up)?;
    let (commits, seconds, cpu) = counted(&server, || commit_at_will(&address, times.measure))?;
    let bytes = PACED.bytes(commits.batches);
    let p99 = as_f64(commits.histogram.value_at_quantile(0.99)) / 1e3;
    Ok(Figures::from([
        (name::TRANSACTIONS_PEAK, bytes / 1e6 / seconds),
        (name::TRANSACTIONS_CPU, cpu / (bytes / GB)),
        (name::COMMIT_P99, p99),
    ]))
}

/// How long it takes until all members of a group have joined again and have their assignments.
///
/// # Errors
/// When the broker cannot be started, or refuses a member.
pub(super) fn rebalance(system: &System, _: Times) -> Result<Figures> {
    // All are to be in the first generation.
    let server = Server::start(system, &[("group.initial.rebalance.delay.ms", "3000")])?;
    let address = server.bootstrap();
    // Once the group has an offset, its coordinator is there.
    let mut connection = Connection::open(&address)?;
    connection.create_topic(TOPIC, 1, &[])?;
    connection.commit(group_members::GROUP, TOPIC, 0, 0)?;
    let mut members: Vec<Member> =
        (0..MEMBERS).map(|_| Member::open(&address)).collect::<Result<_>>()?;
    let mut milliseconds = Vec::new();
    for round in 0..=ROUNDS {
        let begun = Instant::now();
        members.iter_mut().try_for_each(|member| member.join(round))?;
        group_members::assign(&mut members)?;
        if round > 0 {
            milliseconds.push(begun.elapsed().as_secs_f64() * 1e3);
        }
    }
    Ok(Figures::from([(name::REBALANCE, middle(&milliseconds))]))
}

/// Apache Kafka's own share consumer reads a backlog.
///
/// # Errors
/// When the broker cannot be started, or the consumer fails.
pub(super) fn share(system: &System, _: Times) -> Result<Figures> {
    let of_state = [
        ("share.coordinator.state.topic.replication.factor", "1"),
        ("share.coordinator.state.topic.min.isr", "1"),
    ];
    let server = Server::start(system, &of_state)?;
    let address = server.bootstrap();
    let mut connection = Connection::open(&address)?;
    ready_topic(&mut connection, TOPIC)?;
    let value = vec![7; LARGE.record_bytes];
    let values = std::iter::repeat_n(value.as_slice(), LARGE.batch_records);
    let batch = kafka::batch(kafka::now_ms(), values);
    for partition in (0..PARTITIONS).cycle().take(SHARED.div_ceil(LARGE.batch_records)) {
        connection.produce(TOPIC, partition, batch.clone())?;
    }
    connection.set_group_config(GROUP, "share.auto.offset.reset", "earliest")?;
    let records = SHARED.to_string();
    let arguments = ["--topic", TOPIC, "--group", GROUP, "--num-records", &records];
    let arguments = [&arguments[..], &["--timeout", SHARING_MAX_MS]].concat();
    let printed = tool("ShareConsumerPerformance", &address, &arguments)?;
    ensure!(!printed.contains("WARNING"), "the group did not read everything: {printed}");
    let speed = printed.lines().find_map(|line| line.split(", ").nth(3)?.parse::<f64>().ok());
    let speed = speed.context("share-consumer-perf prints no speed")?;
    Ok(Figures::from([(name::JAVA_SHARE, speed)]))
}

/// The memory of a broker with many consumer groups, each with a member and a committed offset.
///
/// # Errors
/// When the broker cannot be started, or refuses a member or an offset.
pub(super) fn groups(system: &System, _: Times) -> Result<Figures> {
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
        let answer = connection.request(&join, HEARTBEAT_VERSION)?;
        ensure!(answer.error_code == ErrorCode::NONE, "a member is refused: {answer:?}");
    }
    std::thread::sleep(Duration::from_secs(3));
    Ok(Figures::from([(name::RSS_GROUPS, usage::resident_mib(server.pid())?)]))
}

/// The time that each commit took, and how many batches were committed.
fn commit_at_will(address: &str, time: Duration) -> Result<Latencies> {
    std::thread::scope(|scope| {
        let work = |number: usize| -> Result<Latencies> {
            let mut producer = Producer::open(address, number)?;
            let mut commits = Latencies::none()?;
            let deadline = Instant::now() + time;
            while Instant::now() < deadline {
                let micros = u64::try_from(producer.transact()?.as_micros()).unwrap_or(u64::MAX);
                commits.histogram.saturating_record(micros.max(1));
                commits.batches += u64::from(PARTITIONS.unsigned_abs());
            }
            Ok(commits)
        };
        let workers = (0..PRODUCERS).map(|number| scope.spawn(move || work(number)));
        Latencies::of_all(workers.collect())
    })
}

struct Producer {
    connection: Connection,
    transactional_id: String,
    /// Of the next transaction.
    fields: ProducerFields,
    value: Vec<u8>,
}

impl Producer {
    fn open(address: &str, number: usize) -> Result<Self> {
        let mut connection = Connection::open(address)?;
        let transactional_id = format!("producer-{number}");
        let find = FindCoordinatorRequest {
            key: transactional_id.clone(),
            key_type: OF_TRANSACTIONS,
            ..FindCoordinatorRequest::default()
        };
        until_taken(|| {
            let response = connection.request(&find, FIND_COORDINATOR_VERSION)?;
            Ok((response.error_code, ()))
        })?;
        let init = InitProducerIdRequest {
            transactional_id: Some(transactional_id.clone()),
            transaction_timeout_ms: 60_000,
            ..InitProducerIdRequest::default()
        };
        let fields = until_taken(|| {
            let response = connection.request(&init, INIT_VERSION)?;
            let (id, epoch) = (response.producer_id, response.producer_epoch);
            Ok((response.error_code, ProducerFields { id, epoch, base_sequence: 0 }))
        })?;
        Ok(Self { connection, transactional_id, fields, value: vec![7; PACED.record_bytes] })
    }

    /// Writes a transaction, and returns how long its commit took.
    fn transact(&mut self) -> Result<Duration> {
        let produce = self.produce_request();
        until_taken(|| {
            let response = self.connection.request(&produce, PRODUCE_VERSION)?;
            Ok((kafka::acknowledged(&response).err().unwrap_or(ErrorCode::NONE), ()))
        })?;
        let end = EndTxnRequest {
            transactional_id: self.transactional_id.clone(),
            producer_id: self.fields.id,
            producer_epoch: self.fields.epoch,
            committed: true,
        };
        let begun = Instant::now();
        self.fields = until_taken(|| {
            let response = self.connection.request(&end, END_VERSION)?;
            let (id, epoch) = (response.producer_id, response.producer_epoch);
            Ok((response.error_code, ProducerFields { id, epoch, base_sequence: 0 }))
        })?;
        Ok(begun.elapsed())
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

/// Asks until there is a coordinator that has done what was asked before.
fn until_taken<T>(mut ask: impl FnMut() -> Result<(ErrorCode, T)>) -> Result<T> {
    let begun = Instant::now();
    loop {
        match ask()? {
            (ErrorCode::NONE, answer) => return Ok(answer),
            (code, _) if !code.is_retriable() || begun.elapsed() > READY_MAX => {
                fail!("a transaction is refused: {code:?}");
            }
            _ => std::thread::sleep(Duration::from_millis(1)),
        }
    }
}
