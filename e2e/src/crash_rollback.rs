//! A broker is rolled back after a crash, and upgraded after another. The earlier release ignores
//! the journal and truncates a log, so the journal's entries must not be replayed afterwards.

use std::fs;
use std::path::Path;

use barnabas_testkit::cluster::{Cluster, ClusterOptions, Controllers, until};
use barnabas_testkit::earlier_release::EarlierRelease;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, PRODUCE_VERSION};
use barnabas_testkit::system::System;
use barnabas_wire::api::elect_leaders::{ElectLeadersRequest, TopicPartitions};

use crate::frameworks::{TIMEOUT, write};

/// The prefix of the journal's files in a log directory.
const JOURNAL: &str = ".barnabas-journal";
const TOPIC: &str = "diverging";
/// Labels the records that only the first leader gets.
const DIVERGENT: &str = "divergent";
/// More than all later records, so that a replay would both overwrite and extend the log.
const DIVERGENT_RECORDS: usize = 50;
const RECORDS_PER_STEP: usize = 10;

/// Runs the test with `broker` and the last release without a journal.
///
/// # Errors
///
/// Fails if a truncated record returns, a committed one is lost, or the replicas differ.
pub fn run(broker: &Path) -> Result<()> {
    let old = System::Barnabas(EarlierRelease::build()?.binaries().broker);
    let new = System::Barnabas(broker.to_owned());
    // The quorum must outlive two stopped brokers.
    let controllers = Controllers::Separate(1);
    let cluster =
        Cluster::start(&ClusterOptions { controllers, ..ClusterOptions::three_nodes(&new) })?;
    cluster.create_topic(TOPIC, 1, &[])?;
    let canary = cluster.topic(TOPIC)?.first().context("no partition")?.leader;
    let peers = cluster.brokers().into_iter().filter(|id| *id != canary).collect();
    let mut test = Rollback { cluster, canary, peers, committed: Vec::new() };
    test.check(old, new).map_err(|error| test.cluster.with_log_tails(&error))
}

struct Rollback {
    cluster: Cluster,
    /// The preferred leader, which changes its release.
    canary: i32,
    peers: Vec<i32>,
    committed: Vec<String>,
}

impl Rollback {
    fn check(&mut self, old: System, new: System) -> Result<()> {
        self.commit("first")?;
        self.crash_with_divergent_tail()?;
        self.start_peers()?;
        self.cluster.await_partitions(TOPIC, "the peers take over", TIMEOUT, |it| {
            it.in_sync.len() == self.peers.len() && !it.in_sync.contains(&self.canary)
        })?;
        self.commit("failover")?;

        self.start_canary(old)?;
        self.cluster.await_in_sync(TOPIC, TIMEOUT)?;
        self.commit("rollback")?;
        self.cluster.node_mut(self.canary)?.kill();
        let truncated = self.log(self.canary)?;
        ensure!(!contains(&truncated, DIVERGENT), "the earlier release did not truncate the log");
        ensure!(contains(&self.journal(self.canary)?, DIVERGENT), "the journal has no stale entry");

        // Without a leader to fetch from, the canary cannot repair a wrong replay.
        self.stop_peers()?;
        self.start_canary(new)?;
        self.cluster.await_brokers(1, TIMEOUT)?;
        let recovered = self.log(self.canary)?;
        ensure!(!contains(&recovered, DIVERGENT), "truncated records have returned");
        ensure!(recovered == truncated, "the recovery has changed the log");
        self.start_peers()?;
        self.cluster.await_in_sync(TOPIC, TIMEOUT)?;
        self.elect_canary()?;
        self.commit("upgrade")?;
        self.compare_replicas()
    }

    /// Kills the leader once its journal has records that no follower has.
    fn crash_with_divergent_tail(&mut self) -> Result<()> {
        self.stop_peers()?;
        let mut leader = self.cluster.connect(self.canary)?;
        for number in 0..DIVERGENT_RECORDS {
            let batch = kafka::batch(kafka::now_ms(), [value(DIVERGENT, number).as_bytes()]);
            let mut request = kafka::produce_request(TOPIC, 0, batch);
            request.acks = 1;
            let outcome = kafka::acknowledged(&leader.request(&request, PRODUCE_VERSION)?);
            ensure!(outcome.is_ok(), "failed to produce with acks=1: {outcome:?}");
        }
        let last = value(DIVERGENT, DIVERGENT_RECORDS - 1);
        until("the journal has the last record", TIMEOUT, || {
            let journal = self.journal(self.canary)?;
            Ok((!contains(&journal, &last)).then(|| format!("it has {} bytes", journal.len())))
        })?;
        self.cluster.node_mut(self.canary)?.kill();
        Ok(())
    }

    fn elect_canary(&self) -> Result<()> {
        let partitions = vec![TopicPartitions { topic: TOPIC.to_owned(), partitions: vec![0] }];
        let request = ElectLeadersRequest {
            topic_partitions: Some(partitions),
            timeout_ms: 30_000,
            ..ElectLeadersRequest::default()
        };
        self.cluster.query(|broker| broker.request(&request, 2))?;
        self.cluster
            .await_partitions(TOPIC, "the canary leads", TIMEOUT, |it| it.leader == self.canary)?;
        Ok(())
    }

    fn compare_replicas(&mut self) -> Result<()> {
        let mut leader = self.cluster.connect(self.canary)?;
        let end = leader.end_offset(TOPIC, 0)?;
        let values = kafka::read_values(&mut leader, TOPIC, 0, 0, end)?;
        let values: Vec<_> = values.iter().map(|it| String::from_utf8_lossy(it)).collect();
        ensure!(values == self.committed, "the canary serves {values:?}");
        for id in self.cluster.brokers() {
            self.cluster.node_mut(id)?.terminate()?;
            ensure!(self.journal(id)?.is_empty(), "broker {id} left a journal at a clean stop");
            ensure!(self.log(id)? == self.log(self.canary)?, "the log of broker {id} differs");
        }
        Ok(())
    }

    fn commit(&mut self, label: &str) -> Result<()> {
        for number in 0..RECORDS_PER_STEP {
            let values = [value(label, number)];
            write(&self.cluster, TOPIC, 0, &values).context(label)?;
            self.committed.extend(values);
        }
        Ok(())
    }

    fn start_canary(&mut self, system: System) -> Result<()> {
        let node = self.cluster.node_mut(self.canary)?;
        node.set_system(system);
        node.start()
    }

    fn start_peers(&mut self) -> Result<()> {
        self.peers.iter().try_for_each(|id| self.cluster.node_mut(*id)?.start())
    }

    fn stop_peers(&mut self) -> Result<()> {
        self.peers.iter().try_for_each(|id| self.cluster.node_mut(*id)?.terminate().map(drop))
    }

    fn journal(&self, id: i32) -> Result<Vec<u8>> {
        read_files(&self.cluster.node(id)?.data(), |name| name.starts_with(JOURNAL))
    }

    fn log(&self, id: i32) -> Result<Vec<u8>> {
        let dir = self.cluster.node(id)?.data().join(format!("{TOPIC}-0"));
        read_files(&dir, |name| Path::new(name).extension().is_some_and(|it| it == "log"))
    }
}

/// All values have one size, so that a stale batch fits exactly in the place of a later one.
fn value(label: &str, number: usize) -> String {
    format!("{label:>10} {number:03}")
}

/// Concatenates the selected files of `dir`, ordered by name.
fn read_files(dir: &Path, is_selected: impl Fn(&str) -> bool) -> Result<Vec<u8>> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(dir).context(dir.display())? {
        let entry = entry?;
        if is_selected(&entry.file_name().to_string_lossy()) {
            paths.push(entry.path());
        }
    }
    paths.sort();
    Ok(paths.iter().map(fs::read).collect::<std::io::Result<Vec<_>>>()?.concat())
}

fn contains(bytes: &[u8], text: &str) -> bool {
    String::from_utf8_lossy(bytes).contains(text)
}
