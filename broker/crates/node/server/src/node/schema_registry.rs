//! A broker's Schema Registry, and the rules for its topic.

mod local;
mod log;
mod remote;

use std::sync::Arc;

use arc_swap::ArcSwap;
use barnabas_http_api::ClusterAccess;
use barnabas_metadata::Image;
use barnabas_metadata::image::TenantsImage;
use barnabas_metadata::link::schemas_topic_configs;
use barnabas_metadata::tenant::Limit;
use barnabas_metrics::Metrics;
use barnabas_registry_api::{SchemaRegistry, Settings, TOPIC, Tenants};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::{CreatableTopic, CreatableTopicConfig};

use self::log::PartitionLog;
use super::Node;

#[derive(Debug)]
struct NodeTenants {
    image: Arc<ArcSwap<Image>>,
    metrics: Arc<Metrics>,
}

impl Tenants for NodeTenants {
    fn image(&self) -> TenantsImage {
        self.image.load().tenants.clone()
    }

    fn count_rejection(&self, tenant: &str) {
        self.metrics.tenants.rejected(tenant, Limit::Schemas);
    }
}

impl Node {
    /// The registry, if it is enabled and the broker has started.
    #[must_use]
    pub fn schema_registry(&self) -> Option<&SchemaRegistry> {
        self.schema_registry.get()
    }

    /// Creates the registry. The caller runs it.
    pub fn enable_schema_registry(
        &self,
        settings: Settings,
        cluster: Arc<dyn ClusterAccess>,
    ) -> SchemaRegistry {
        let log = Arc::new(PartitionLog::new(&self.cluster, &self.replicas, self.schemas_topic()));
        let tenants = Arc::new(NodeTenants {
            image: Arc::clone(&self.cluster.image),
            metrics: Arc::clone(&self.monitoring.metrics),
        });
        let clock = Arc::clone(&self.clock);
        let create =
            || SchemaRegistry::new(settings, log, cluster, tenants, clock, self.cpu.clone());
        self.schema_registry.get_or_init(create).clone()
    }

    /// Whether this broker's registry stores its data in `topic`.
    pub(crate) fn is_schemas_topic(&self, topic: &str) -> bool {
        topic == TOPIC && self.schema_registry().is_some()
    }

    /// Whether the registry owns `topic`, or is still loading it and cannot tell.
    pub(crate) fn is_owned_by_registry(&self, topic: &str) -> bool {
        topic == TOPIC
            && self.schema_registry().is_some_and(|it| it.accepts_producers() != Some(true))
    }

    /// Fences other writers once the registry owns its topic, because they could duplicate ids.
    pub(crate) fn check_schemas_producer(
        &self,
        topic: &str,
        may_import: impl FnOnce() -> bool,
    ) -> Result<(), ErrorCode> {
        let Some(registry) = self.schema_registry().filter(|_| topic == TOPIC) else {
            return Ok(());
        };
        // The partition's own check comes too late: a cut-over may end before the append.
        if self.cluster.image.load().is_read_only(TOPIC) {
            return Err(ErrorCode::POLICY_VIOLATION);
        }
        match registry.accepts_producers() {
            // The first foreign record chooses ids and makes the registry read-only.
            Some(true) => {
                let is_allowed = registry.image().is_foreign() || may_import();
                is_allowed.then_some(()).ok_or(ErrorCode::TOPIC_AUTHORIZATION_FAILED)
            }
            Some(false) => Err(ErrorCode::INVALID_TOPIC_EXCEPTION),
            None => Err(ErrorCode::LEADER_NOT_AVAILABLE),
        }
    }

    pub(super) fn update_schema_registry_metrics(&self) {
        let Some(registry) = self.schema_registry() else { return };
        let (image, stats) = (registry.image(), registry.stats());
        let metrics = self.monitoring.metrics.schema_registry();
        let count = |count: usize| i64::try_from(count).unwrap_or(i64::MAX);
        metrics.subjects.set(count(image.subject_count()));
        metrics.versions.set(count(image.version_count()));
        metrics.bytes.set(count(image.bytes()));
        metrics.max_bytes.set(count(stats.max_bytes));
        metrics.offset.set(stats.offset.unwrap_or(-1));
        metrics.leader.set(stats.is_leader.into());
        metrics.read_only.set(stats.is_read_only.into());
        let skipped = &metrics.skipped_records;
        skipped.inc_by(stats.skipped_records.saturating_sub(skipped.get()));
    }

    fn schemas_topic(&self) -> CreatableTopic {
        let replication_factor = self.coordinators.groups.topic().replication_factor;
        let configs = schemas_topic_configs(replication_factor).map(|(name, value)| {
            CreatableTopicConfig { name: name.to_owned(), value: Some(value.to_owned()) }
        });
        CreatableTopic {
            name: TOPIC.to_owned(),
            num_partitions: 1,
            replication_factor,
            configs: configs.collect(),
            ..CreatableTopic::default()
        }
    }
}
