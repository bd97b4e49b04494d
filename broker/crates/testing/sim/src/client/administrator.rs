//! Admin client that creates topics and partitions, changes configs and elects leaders.

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::image::ConfigResource;
use barnabas_wire::{ErrorCode, Uuid};
use tokio::sync::watch;
use tokio::time::Instant;

use super::admin::{alter_configs, create_partitions, create_topic, elect_preferred};
use super::{NoResponse, Router, TopicSpec};
use crate::history::{History, MetadataFact};

/// Maximum number of partitions to create. Further requests are validate-only.
const PARTITIONS_MAX: usize = 8;
/// Long enough for the observer to sample the nodes.
const OBSERVED: Duration = Duration::from_millis(300);
/// Topic configs without an effect on a simulation.
const TOPIC_CONFIGS: [&str; 3] = ["retention.bytes", "max.message.bytes", "flush.ms"];

/// Changes the metadata during faults, and records what was acknowledged. Each config is written
/// once only: a request that timed out may take effect at any later time.
#[derive(Debug)]
pub struct Administrator {
    router: Router,
    history: Arc<History>,
    /// Minimum replication factor and configs of new topics.
    template: TopicSpec,
    brokers: i16,
    topics: Vec<Created>,
    requested_partitions: usize,
    /// Makes names and values unique.
    serial: u32,
}

#[derive(Debug)]
struct Created {
    name: String,
    id: Uuid,
    partitions: i32,
    unset_configs: Vec<&'static str>,
}

impl Administrator {
    /// Creates a client for a cluster of `brokers` brokers. New topics are based on `template`.
    #[must_use]
    pub fn new(router: Router, history: Arc<History>, template: TopicSpec, brokers: i16) -> Self {
        let topics = Vec::new();
        Self { router, history, template, brokers, topics, requested_partitions: 0, serial: 0 }
    }

    /// Runs until stopped.
    pub async fn run(mut self, stop: watch::Receiver<bool>) {
        while !*stop.borrow() {
            let pause = self.router.random().millis(100..1_500);
            tokio::time::sleep(pause).await;
            self.serial += 1;
            // A request without a response guarantees nothing.
            let _ = match self.router.random().index(10) {
                0..5 => self.create_topic().await,
                5 => self.add_partition().await,
                6..8 => self.configure_topic().await,
                8 => self.configure_group().await,
                _ => elect_preferred(&mut self.router, None).await,
            };
        }
    }

    async fn create_topic(&mut self) -> Result<(), NoResponse> {
        let random = self.router.random();
        let replication = random.pick(&[self.template.replication, self.brokers]);
        let is_real = self.requested_partitions < PARTITIONS_MAX && random.chance(0.5);
        self.requested_partitions += usize::from(is_real);
        let name = format!("created{}", self.serial);
        let spec = TopicSpec { name, partitions: 1, replication, ..self.template.clone() };
        let since = Instant::now();
        let result = create_topic(&mut self.router, &spec, !is_real).await?;
        match result.error_code {
            ErrorCode::NONE if is_real => {
                let (name, id) = (spec.name, result.topic_id);
                let topic =
                    Created { name, id, partitions: 1, unset_configs: TOPIC_CONFIGS.into() };
                self.history.metadata_acknowledged(topic.fact());
                self.topics.push(topic);
            }
            ErrorCode::INVALID_REPLICATION_FACTOR => {
                // Wait for a later change, so that some node has published the state behind the
                // rejection.
                self.configure_group().await?;
                tokio::time::sleep(OBSERVED).await;
                self.history.placement_rejected(since, &result.error_message.unwrap_or_default());
            }
            _ => {}
        }
        Ok(())
    }

    async fn add_partition(&mut self) -> Result<(), NoResponse> {
        if self.topics.is_empty() || self.requested_partitions >= PARTITIONS_MAX {
            return Ok(());
        }
        self.requested_partitions += 1;
        let index = self.router.random().index(self.topics.len());
        let topic = &mut self.topics[index];
        topic.partitions += 1;
        let (name, count) = (topic.name.clone(), topic.partitions);
        if create_partitions(&mut self.router, name, count).await? == ErrorCode::NONE {
            self.history.metadata_acknowledged(topic.fact());
        }
        Ok(())
    }

    async fn configure_topic(&mut self) -> Result<(), NoResponse> {
        let mut topics = self.topics.iter_mut();
        let unset = topics.find_map(|topic| Some((topic.unset_configs.pop()?, topic.name.clone())));
        let Some((name, topic)) = unset else { return Ok(()) };
        let value = (1_000_000_000 + self.serial).to_string();
        self.configure(ConfigResource::topic(topic), name, value).await
    }

    async fn configure_group(&mut self) -> Result<(), NoResponse> {
        let group = ConfigResource::group(format!("configured{}", self.serial));
        self.configure(group, "share.auto.offset.reset", "earliest".to_owned()).await
    }

    /// Fails unless the change is acknowledged.
    async fn configure(
        &mut self,
        resource: ConfigResource,
        name: &str,
        value: String,
    ) -> Result<(), NoResponse> {
        let broker = self.router.random().pick(self.router.bootstrap());
        let configs = [(name, Some(value.as_str()))];
        if alter_configs(&mut self.router, broker, &resource, &configs).await? != ErrorCode::NONE {
            return Err(NoResponse);
        }
        self.history.metadata_acknowledged(MetadataFact::Config {
            resource,
            name: name.to_owned(),
            value,
        });
        Ok(())
    }
}

impl Created {
    fn fact(&self) -> MetadataFact {
        MetadataFact::Partition {
            topic: self.name.clone(),
            id: self.id.0,
            number: self.partitions - 1,
        }
    }
}
