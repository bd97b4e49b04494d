//! Backups in a cluster that has Apache Kafka brokers.

use std::sync::Arc;
use std::time::Duration;

use barnabas_backups::{BackupSettings, Backups, Metadata};
use barnabas_objects::{Bucket, MemoryStore};
use barnabas_storage::SimDisk;
use barnabas_tiered_storage::ClusterBucket;
use tokio::task::JoinSet;

use crate::support::{Builder, TIMEOUT, parts, poll, records};

#[tokio::test]
async fn pauses_while_kafka_broker_serves() {
    let broker = Builder::new(parts()).start(&[]).await;
    let store = Bucket::new(Arc::new(MemoryStore::default()), TIMEOUT);
    let bucket = ClusterBucket::new("cluster".into(), store, None, parts().clock).unwrap();
    let metadata: Arc<dyn Metadata> = broker.node.clone();
    Box::pin(bucket.claim(&metadata.image(), &[])).await.unwrap();
    let settings = BackupSettings {
        enabled: true,
        interval: Duration::from_millis(200),
        position_topics: Vec::new(),
        key_file: None,
        secrets_dir: None,
        orphan_grace: TIMEOUT,
    };
    let (partitions, disk) = (Arc::clone(&broker.node.replicas.partitions), SimDisk::new(1));
    let backups = Arc::new(Backups::new(1, settings, Arc::new(bucket), partitions, Arc::new(disk)));
    let mut tasks = JoinSet::new();
    barnabas_backups::start(&mut tasks, &backups, &metadata);
    let is_paused = || backups.status().error.is_some_and(|it| it.contains("nodes (broker 0)"));
    for fenced in [false, true] {
        broker.commit(&[records::kafka_broker(0, fenced).into()]).await;
        poll(TIMEOUT, "the status", async || (is_paused() != fenced).then_some(())).await;
    }
}
