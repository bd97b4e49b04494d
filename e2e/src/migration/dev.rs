//! Hands the data of `barnabas-broker dev`, with its default bucket, to Apache Kafka.

use std::path::Path;
use std::time::Duration;

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::system::System;

use super::server::{Release, Server};

const TOPIC: &str = "greetings";
const VALUE: &[u8] = b"hello";
const TIMEOUT: Duration = Duration::from_secs(120);

pub(super) fn run(binary: &Path) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let server = Server::format(dir.path(), Release::Current)?;
    let mut dev = server.start_dev(binary)?;
    let connect = || Connection::open(&server.bootstrap());
    until("the topic is created", TIMEOUT, || {
        connect()?.create_replicated(TOPIC, 1, 1, &[])?;
        Ok(None)
    })?;
    connect()?.produce(TOPIC, 0, kafka::batch(kafka::now_ms(), [VALUE]))?;
    until("the bucket is claimed", TIMEOUT, || {
        server.partition("__cluster_metadata-0/bucket/cluster.json").map(|_| None)
    })?;
    dev.terminate()?;

    let mut apache = server.start(&System::Apache)?;
    until("Apache Kafka serves the record", TIMEOUT, || {
        let values = kafka::read_values(&mut connect()?, TOPIC, 0, 0, 1)?;
        ensure!(values == [VALUE], "read {values:?}");
        Ok(None)
    })
    .context(server.tail())?;
    apache.terminate()
}
