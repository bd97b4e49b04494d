//! A dedicated MirrorMaker 2 process with default client settings.

use std::process::Command;

use barnabas_testkit::clients;
use barnabas_testkit::error::Result;

use crate::cases::deployment::{Deployment, Resources};

/// Without heartbeats, no worker starts for the reverse direction.
const PROPERTIES: &str = "clusters=old,new
old->new.enabled=true
new.plugin.discovery=service_load
plugin.discovery=service_load
replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy
emit.heartbeats.enabled=false
sync.topic.acls.enabled=false
replication.factor=1
checkpoints.topic.replication.factor=1
heartbeats.topic.replication.factor=1
offset-syncs.topic.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
config.storage.replication.factor=1
offset.storage.partitions=1
status.storage.partitions=1
";

/// Starts copying `topic`, as the worker of `target`.
pub(super) fn start(source: &Deployment, target: &mut Deployment, topic: &str) -> Result<()> {
    let (old, new) = (source.address()?, target.address()?);
    let servers = format!("old.bootstrap.servers={old}\nnew.bootstrap.servers={new}");
    let file = target.volume.path().join("mirror-maker.properties");
    std::fs::write(&file, format!("{PROPERTIES}{servers}\nold->new.topics={topic}\n"))?;
    let mut java = Command::new("java");
    java.args(["-XX:+UseG1GC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp"]);
    java.arg(clients::previous_kafka_libs()?.join("*"));
    java.arg("org.apache.kafka.connect.mirror.MirrorMaker").arg(file);
    target.start_worker(java, Resources::ONE_BROKER)
}
