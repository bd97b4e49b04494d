//! Freezes the log directory of one of three brokers, each with a single worker thread.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::time::{Duration, Instant};

use barnabas_testkit::broker::wrapper_script;
use barnabas_testkit::cluster::{Cluster, ClusterOptions, until};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection, PRODUCE_VERSION};
use barnabas_testkit::loop_volume::LoopVolume;
use barnabas_testkit::system::System;
use barnabas_testkit::{ensure, ports};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::find_coordinator::FindCoordinatorRequest;
use barnabas_wire::api::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
    OffsetCommitResponse,
};
use barnabas_wire::api::produce::ProduceRequest;
use bytes::Bytes;

const TOPIC: &str = "stalled";
/// The broker whose log directory is frozen.
const VICTIM: i32 = 0;
const OTHER: i32 = 1;
/// Producers, and as many clients that commit offsets.
const CLIENTS: usize = 100;
const PIPELINED: usize = 3;
const COMMIT_VERSION: i16 = 8;
/// Longer than a follower may be silent, and shorter than the stall timeout.
const SHORT_STALL: Duration = Duration::from_secs(3);
const TIMEOUT: Duration = Duration::from_secs(60);

struct Setup<'a> {
    cluster: &'a Cluster,
    volume: &'a LoopVolume,
    http_port: u16,
}

/// Checks a short stall and a hung disk. Needs root.
pub(super) fn run(binary: &Path) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let volume = LoopVolume::mount(dir.path(), super::VOLUME_BYTES)?;
    let [http_port] = ports::free()?;
    let script = wrapper_script("export TOKIO_WORKER_THREADS=1", binary, dir.path())?;
    let system = System::Barnabas(script);
    let properties = [("offsets.topic.num.partitions", "3")];
    let options = ClusterOptions::three_nodes(&system).with_properties(&properties);
    let cluster = Cluster::start_with(&options, |node| {
        if node.id() != VICTIM {
            return Ok(());
        }
        node.append_configs(&[
            format!("log.dirs={}", volume.path().join("logs").display()),
            format!("metadata.log.dir={}", node.data().display()),
            format!("barnabas.http.listener=127.0.0.1:{http_port}"),
        ])
    })?;
    cluster.create_topic(TOPIC, 3, &[])?;
    let setup = Setup { cluster: &cluster, volume: &volume, http_port };
    let checked = setup.serves_during_stall().and_then(|()| setup.resigns_with_hung_disk());
    checked.map_err(|error| cluster.with_log_tails(&error))
}

impl Setup<'_> {
    /// Stalls leader, follower and coordinator appends together.
    fn serves_during_stall(&self) -> Result<()> {
        let (led, followed) = (self.led_by(VICTIM)?, self.led_by(OTHER)?);
        let commit = kafka::frame(&self.coordinated_commit()?, COMMIT_VERSION)?;
        self.cluster.connect(VICTIM)?.produce(TOPIC, led, batch())?;
        let threads_before = self.threads()?;

        let frozen = self.volume.freeze()?;
        let _replicated = self.send(OTHER, &produce(followed)?, 1)?;
        let producers = self.send(VICTIM, &produce(led)?.repeat(PIPELINED), CLIENTS)?;
        let committers = self.send(VICTIM, &commit, CLIENTS)?;
        let (started, mut slowest) = (Instant::now(), Duration::ZERO);
        while started.elapsed() < SHORT_STALL {
            let sent = Instant::now();
            let values = kafka::read_values(&mut self.cluster.connect(VICTIM)?, TOPIC, led, 0, 1)?;
            ensure!(values.len() == 1, "read {} records instead of one", values.len());
            ensure!(self.is_ok("/readyz")?, "the broker is not ready during a short stall");
            slowest = slowest.max(sent.elapsed());
            std::thread::sleep(Duration::from_millis(20));
        }
        ensure!(self.is_ok("/metrics")?, "the metrics scrape failed");
        let end = self.cluster.connect(VICTIM)?.end_offset(TOPIC, led)?;
        ensure!(end == 1, "the log grew to {end} on a frozen volume");
        let added = self.threads()?.saturating_sub(threads_before);
        ensure!(added < CLIENTS / 4, "waiting clients added {added} threads");
        drop(frozen);

        for mut producer in producers {
            let mut last = 0;
            for _ in 0..PIPELINED {
                let response = producer.receive::<ProduceRequest>(PRODUCE_VERSION)?;
                let offset = kafka::acknowledged(&response).unwrap_or(-1);
                ensure!(offset > last, "expected an offset above {last}: {response:?}");
                last = offset;
            }
        }
        for mut committer in committers {
            let response = committer.receive::<OffsetCommitRequest>(COMMIT_VERSION)?;
            ensure!(is_committed(&response), "a commit failed: {response:?}");
        }
        println!("stalled writes: {added} more threads, slowest fetch and probe {slowest:.0?}");
        self.cluster.await_in_sync(TOPIC, TIMEOUT).map(drop)
    }

    fn resigns_with_hung_disk(&self) -> Result<()> {
        let led = self.led_by(VICTIM)?;
        let frozen = self.volume.freeze()?;
        let _hung = self.send(VICTIM, &produce(led)?, 1)?;
        let mut leader = VICTIM;
        let took = until("another replica leads", TIMEOUT, || {
            let partitions = self.cluster.connect(OTHER)?.topic_state(TOPIC)?;
            leader = partitions.iter().find(|it| it.index == led).context("no partition")?.leader;
            Ok([VICTIM, -1].contains(&leader).then(|| format!("the leader is {leader}")))
        })?;
        self.cluster.connect(leader)?.produce(TOPIC, led, batch())?;
        ensure!(self.is_ok("/livez")? && self.is_ok("/metrics")?, "the HTTP listener failed");
        ensure!(!self.is_ok("/readyz")?, "the broker is ready although its disk hangs");
        until("the fenced broker disconnects clients", TIMEOUT, || {
            let metadata = self.cluster.connect(VICTIM)?.topic_state(TOPIC);
            Ok(metadata.is_ok().then(|| "it returns metadata".to_owned()))
        })?;
        drop(frozen);
        until("the broker is back in sync", TIMEOUT, || {
            let partitions = self.cluster.connect(OTHER)?.topic_state(TOPIC)?;
            let behind = partitions.iter().find(|it| !it.in_sync.contains(&VICTIM));
            Ok(behind.map(|it| format!("the ISR is {:?}", it.in_sync)))
        })?;
        println!("hung disk: leadership moved after {took:.1?}");
        Ok(())
    }

    fn led_by(&self, broker: i32) -> Result<i32> {
        let led = self.cluster.topic(TOPIC)?.into_iter().find(|it| it.leader == broker);
        Ok(led.context(format!("broker {broker} leads no partition"))?.index)
    }

    /// A commit for a group that the victim coordinates.
    fn coordinated_commit(&self) -> Result<OffsetCommitRequest> {
        let topic = OffsetCommitRequestTopic {
            name: TOPIC.to_owned(),
            partitions: vec![OffsetCommitRequestPartition::default()],
            ..Default::default()
        };
        let mut commit = OffsetCommitRequest { topics: vec![topic], ..Default::default() };
        let mut attempts = 0;
        until("a commit succeeds", TIMEOUT, || {
            attempts += 1;
            commit.group_id = format!("group-{attempts}");
            let mut connection = self.cluster.connect(VICTIM)?;
            // The lookup creates the offsets topic.
            let key = commit.group_id.clone();
            connection.request(&FindCoordinatorRequest { key, ..Default::default() }, 3)?;
            let response = connection.request(&commit, COMMIT_VERSION)?;
            Ok((!is_committed(&response)).then(|| format!("{response:?}")))
        })?;
        Ok(commit)
    }

    /// Sends `frames` on each of `count` new connections.
    fn send(&self, broker: i32, frames: &[u8], count: usize) -> Result<Vec<Connection>> {
        let send = |_| {
            let mut connection = self.cluster.connect(broker)?;
            connection.send(frames).map(|()| connection)
        };
        (0..count).map(send).collect()
    }

    fn is_ok(&self, path: &str) -> Result<bool> {
        let mut stream = TcpStream::connect(("127.0.0.1", self.http_port))?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        write!(stream, "GET {path} HTTP/1.1\r\nHost: broker\r\nConnection: close\r\n\r\n")?;
        let mut response = Vec::new();
        stream.read_to_end(&mut response).context(path)?;
        Ok(response.starts_with(b"HTTP/1.1 200"))
    }

    fn threads(&self) -> Result<usize> {
        let pid = self.cluster.node(VICTIM)?.pid().context("the broker is not running")?;
        Ok(std::fs::read_dir(format!("/proc/{pid}/task"))?.count())
    }
}

fn batch() -> Bytes {
    kafka::batch(kafka::now_ms(), [&b"value"[..]])
}

fn produce(partition: i32) -> Result<Bytes> {
    kafka::frame(&kafka::produce_request(TOPIC, partition, batch()), PRODUCE_VERSION)
}

fn is_committed(response: &OffsetCommitResponse) -> bool {
    let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
    partitions.next().is_some_and(|partition| partition.error_code == ErrorCode::NONE)
}
