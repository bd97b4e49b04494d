//! The owner of a share group's dead-letter topic (KIP-1191).

use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::image::ConfigResource;
use barnabas_records::{Batches, Record};
use barnabas_wire::ErrorCode;
use tokio::sync::watch;

use super::admin::alter_configs;
use super::consumer::fetch_partition;
use super::{Router, ShareGroup, TopicSpec, configure_group, create_topics};
use crate::history::{History, Partition, Value};

const TOPIC: &str = "dlq.queue";
const ENABLE: &str = "errors.deadletterqueue.group.enable";
const PAUSE: Duration = Duration::from_secs(1);

/// Reads dead letters. Enables their topic at a random time, so that leaders change while dead
/// letters are pending.
#[derive(Debug)]
pub struct DeadLetterReader {
    router: Router,
    history: Arc<History>,
    offset: i64,
}

impl DeadLetterReader {
    /// Creates a dead-letter topic with the settings of `source`, and assigns it to the group.
    pub async fn prepare(router: &mut Router, group: &ShareGroup, source: &TopicSpec) {
        let topic = TopicSpec { name: TOPIC.to_owned(), partitions: 1, ..source.clone() };
        create_topics(router, &[topic]).await;
        let group = &group.name;
        configure_group(router, group, "errors.deadletterqueue.topic.name", TOPIC).await;
        configure_group(router, group, "errors.deadletterqueue.copy.record.enable", "true").await;
    }

    /// Creates a reader, and makes the history expect the group's dead letters.
    #[must_use]
    pub fn new(router: Router, history: Arc<History>, group: &ShareGroup) -> Self {
        for partition in &group.partitions {
            history.expect_dead_letters(partition);
        }
        Self { router, history, offset: 0 }
    }

    /// Runs until aborted. Enables the topic at `stop` at the latest.
    pub async fn run(mut self, stop: watch::Receiver<bool>) {
        while !*stop.borrow() && !self.router.random().chance(0.1) {
            tokio::time::sleep(PAUSE).await;
        }
        while !self.try_enable().await {
            tokio::time::sleep(PAUSE).await;
        }
        let partition = Partition::new(TOPIC, 0);
        loop {
            if self.read(&partition).await.is_none() {
                self.router.invalidate_leader(&partition);
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    async fn try_enable(&mut self) -> bool {
        let broker = self.router.random().pick(self.router.bootstrap());
        let (topic, configs) = (ConfigResource::topic(TOPIC), [(ENABLE, Some("true"))]);
        alter_configs(&mut self.router, broker, &topic, &configs).await == Ok(ErrorCode::NONE)
    }

    /// Reads up to the high watermark. Returns `None` on any error.
    async fn read(&mut self, partition: &Partition) -> Option<()> {
        loop {
            let start = self.offset;
            let data = fetch_partition(&mut self.router, partition, start, 0, 0).await.ok()?;
            let bytes = data.records.as_ref().and_then(|records| records.bytes().cloned());
            for batch in Batches::new(bytes.unwrap_or_default()) {
                let batch = batch.ok()?;
                let payload = batch.decompress(1 << 20).ok()?;
                for record in batch.records(&payload).flatten() {
                    // The final probe writes a record without headers.
                    if let Some((source, offset)) = origin(&record) {
                        let value = record.value.and_then(Value::parse);
                        self.history.dead_lettered(&source, offset, value);
                    }
                }
                self.offset = batch.header.next_offset();
            }
            if self.offset == start {
                return Some(());
            }
        }
    }
}

fn origin(record: &Record<'_>) -> Option<(Partition, i64)> {
    let topic: String = header(record, "__dlq.errors.topic")?;
    let partition = Partition::new(&topic, header(record, "__dlq.errors.partition")?);
    Some((partition, header(record, "__dlq.errors.offset")?))
}

fn header<T: FromStr>(record: &Record<'_>, name: &str) -> Option<T> {
    let header = record.headers().find(|header| header.key == name.as_bytes())?;
    std::str::from_utf8(header.value?).ok()?.parse().ok()
}
