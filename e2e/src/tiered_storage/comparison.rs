//! Runs one script on Barnabas, and on Apache Kafka with its `LocalTieredStorage` test plugin.

use std::path::Path;

use barnabas_objects::StoreSettings;
use barnabas_testkit::cluster::{Cluster, ClusterOptions, Controllers};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::seaweedfs::SeaweedFs;
use barnabas_testkit::system::System;
use barnabas_testkit::{clients, ensure, kafka};
use tempfile::TempDir;

use super::requests::{INTERVALS, TIMEOUT};
use super::script::{self, Transcript};
use crate::object_store::{bucket_properties, directory};

const PLUGIN: &str = "org.apache.kafka.server.log.remote.storage.LocalTieredStorage";

/// Prints each call whose results differ.
///
/// # Errors
///
/// Fails if an offset or an error code differs.
pub fn run(broker: &Path) -> Result<()> {
    let (dir, start_ms) = (TempDir::new()?, kafka::now_ms() - 60_000);
    let store = SeaweedFs::start(&dir.path().join("store"))?;
    let properties = store.properties("comparison", &store.endpoint());
    let ours = transcript(&System::Barnabas(broker.to_owned()), &properties, start_ms)?;
    let theirs = transcript(&System::Apache, &plugin_properties(dir.path())?, start_ms)?;
    compare(&ours, &theirs, "Apache Kafka")
}

/// Like [`run`], but the reference is Barnabas with a directory as its bucket.
pub(super) fn with_directory(broker: &Path, bucket: &StoreSettings) -> Result<()> {
    let (dir, start_ms) = (TempDir::with_prefix("barnabas-bucket-")?, kafka::now_ms() - 60_000);
    let system = System::Barnabas(broker.to_owned());
    let ours = transcript(&system, &bucket_properties(bucket), start_ms)?;
    let theirs = transcript(&system, &bucket_properties(&directory(dir.path())?), start_ms)?;
    compare(&ours, &theirs, "with a directory")
}

fn compare(ours: &[(String, String)], theirs: &[(String, String)], reference: &str) -> Result<()> {
    let mut differences = 0;
    for ((call, ours), (_, theirs)) in ours.iter().zip(theirs).filter(|(a, b)| a != b) {
        println!("  FAIL  {call}: Barnabas {ours}, {reference} {theirs}");
        differences += 1;
    }
    ensure!(ours == theirs, "{differences} of {} results differ", ours.len());
    println!("  {} results are equal", ours.len());
    Ok(())
}

fn plugin_properties(dir: &Path) -> Result<Vec<String>> {
    let libs = clients::tiered_storage_plugin()?;
    Ok(vec![
        "remote.log.storage.system.enable=true".to_owned(),
        format!("remote.log.storage.manager.class.name={PLUGIN}"),
        format!("remote.log.storage.manager.class.path={}/*", libs.display()),
        "remote.log.metadata.manager.listener.name=PLAINTEXT".to_owned(),
        format!("rsm.config.dir={}", dir.display()),
        "rlmm.config.remote.log.metadata.topic.replication.factor=1".to_owned(),
        "rlmm.config.remote.log.metadata.topic.min.isr=1".to_owned(),
        "rlmm.config.remote.log.metadata.topic.num.partitions=1".to_owned(),
    ])
}

fn transcript(system: &System, tiering: &[String], start_ms: i64) -> Result<Transcript> {
    let single_node = [
        ("transaction.state.log.replication.factor", "1"),
        ("transaction.state.log.min.isr", "1"),
        ("transaction.state.log.num.partitions", "1"),
    ];
    let properties = &[INTERVALS, single_node].concat();
    let options =
        ClusterOptions { system, brokers: 1, controllers: Controllers::Combined, properties };
    let cluster = Cluster::launch(&options, &std::env::temp_dir(), |node| {
        node.set_jvm_options("-XX:TieredStopAtLevel=1".to_owned());
        node.append_configs(tiering)
    })?;
    let run = || {
        cluster.await_brokers(1, TIMEOUT)?;
        let connection = cluster.connect(0)?;
        connection.set_read_timeout(TIMEOUT)?;
        script::run(connection, system, start_ms)
    };
    run().context(system.name()).map_err(|error| cluster.with_log_tails(&error))
}
