//! A restartable single-node cluster with a real metadata log.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_metadata_log::MetadataOptions;
use barnabas_partitions::LogDir;
use barnabas_server::Node;
use barnabas_server::lifecycle::{self, Lifecycle, LifecycleOptions, Registration};
use barnabas_server::node::NodeParts;
use barnabas_wire::api::broker_registration::Listener;
use barnabas_wire::api::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use barnabas_wire::{ErrorCode, Uuid};
use tokio::task::JoinSet;

use super::{Builder, TIMEOUT, broker, parts, poll, requests};

/// Longer than any test, so that no test depends on periodic heartbeats and no session expires.
const NEVER: Duration = Duration::from_secs(24 * 3600);

pub(crate) struct StandaloneBroker {
    pub node: Arc<Node>,
    pub lifecycle: Lifecycle,
    tasks: JoinSet<()>,
}

impl StandaloneBroker {
    /// Starts the broker. Log directories that cannot be opened are treated as offline.
    pub(crate) async fn start(dirs: &[(&Path, Uuid)], mut metadata: MetadataOptions) -> Self {
        metadata.controller.session_timeout_ms = NEVER.as_secs() * 1000;
        let clock = Arc::clone(&metadata.clock);
        let mut builder = Builder::new(NodeParts { clock, ..parts() });
        for (path, id) in dirs {
            builder = builder.log_dir(Arc::clone(&metadata.disk), path, *id);
        }
        let node = builder.build();
        let registration = registration(node.replicas.partitions.dirs());
        let tasks = broker::tasks(&node);
        let options = LifecycleOptions {
            registration: Some(registration),
            controller_listeners: Vec::new(),
            inter_broker_listener: String::new(),
            silence_timeout: Duration::from_millis(2_500),
            heartbeat_interval: NEVER,
            registration_timeout: TIMEOUT,
            controlled_shutdown: true,
            health: Arc::clone(&node.monitoring.health),
        };
        let thread = barnabas_metadata_log::start(metadata).unwrap();
        let joining = lifecycle::start(Arc::clone(&node), thread, options).await.unwrap();
        let lifecycle = joining.start_serving().await.unwrap();
        Self { node, lifecycle, tasks }
    }

    pub(crate) async fn create(&self, name: &str, num_partitions: i32) -> ErrorCode {
        self.create_with(name, num_partitions, &[]).await
    }

    pub(crate) async fn create_with(
        &self,
        name: &str,
        num_partitions: i32,
        configs: &[(&str, &str)],
    ) -> ErrorCode {
        let request = requests::create_topics([requests::topic(name, num_partitions, 1, configs)]);
        self.node.cluster.controller.call(request).await.unwrap().topics[0].error_code
    }

    pub(crate) async fn delete(&self, name: &str) {
        let topics = vec![DeleteTopicState { name: Some(name.into()), topic_id: Uuid::ZERO }];
        let request = DeleteTopicsRequest { topics, ..DeleteTopicsRequest::default() };
        self.node.cluster.controller.call(request).await.unwrap();
    }

    /// Waits until the metadata image satisfies the condition.
    pub(crate) async fn until(&self, condition: impl Fn(&Image) -> bool) {
        let holds = async || condition(&self.node.cluster.image.load()).then_some(());
        poll(TIMEOUT, "the metadata", holds).await;
    }

    /// Shuts down gracefully.
    pub(crate) async fn stop(mut self) {
        self.lifecycle.controlled_shutdown().await;
        let epoch = self.lifecycle.broker_epoch();
        self.lifecycle.stop().await;
        self.node.replicas.partitions.close(epoch).await.unwrap();
        // The tasks hold the log directory locks, which a restart needs.
        self.tasks.shutdown().await;
    }
}

/// The registration of broker 1.
pub(crate) fn registration(dirs: &[Arc<LogDir>]) -> Registration {
    let epoch = |dir: &Arc<LogDir>| dir.clean_shutdown()?.broker_epoch;
    Registration {
        broker_id: 1,
        cluster_id: "cluster".into(),
        listeners: vec![Listener {
            name: "PLAINTEXT".into(),
            host: "127.0.0.1".into(),
            port: 9092,
            security_protocol: 0,
        }],
        rack: None,
        log_dirs: dirs.iter().map(|dir| dir.id).collect(),
        previous_broker_epoch: dirs.first().and_then(epoch).unwrap_or(-1),
        is_durable_by_default: true,
        has_durable_logs: dirs.iter().all(|dir| dir.has_recovered_crash()),
    }
}
