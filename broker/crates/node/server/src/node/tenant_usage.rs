//! The tenants' usage, for queries and gauges.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_metadata::tenant::policy::TopicUsage;
use barnabas_metadata::tenant::{Limit, Tenant};
use barnabas_metadata::usage::{Meter, TenantUsage};

use super::Node;

impl Node {
    /// The cluster-wide usage of `tenants`, and their traffic on this broker.
    pub(crate) fn tenant_usage(&self, image: &Image, tenants: &[&Arc<Tenant>]) -> Vec<TenantUsage> {
        tenants.iter().map(|tenant| self.cluster_usage(image, tenant)).collect()
    }

    /// Appends the usage gauges. Only the first unfenced broker exports cluster-wide values.
    pub(super) fn write_tenant_usage(&self, image: &Image, text: &mut String) {
        let id = self.cluster.identity.node_id;
        if image.tenants.is_empty() || image.cluster.broker(id).is_none() {
            return;
        }
        let first = image.cluster.brokers().filter(|it| !it.fenced).map(|it| it.id).min();
        let usages = image.tenants.iter().map(|tenant| {
            if first == Some(id) {
                self.cluster_usage(image, tenant)
            } else {
                self.broker_usage(tenant)
            }
        });
        barnabas_metrics::tenant_usage::write(text, &usages.collect::<Vec<_>>());
    }

    fn broker_usage(&self, tenant: &Tenant) -> TenantUsage {
        let now_ms = self.clock.monotonic_ms();
        let used = Limit::ALL.into_iter().filter_map(|limit| {
            Some((limit, self.security.tenants.usage(&tenant.name, limit, now_ms)?))
        });
        let (name, limits) = (Arc::clone(&tenant.name), tenant.limits.clone());
        let rejected = self.date_rejections(tenant);
        TenantUsage { name, limits, used: used.collect(), rejected, ..TenantUsage::default() }
    }

    /// The seconds since this broker last rejected a tenant's request, by reason.
    pub(crate) fn date_rejections(&self, tenant: &Tenant) -> BTreeMap<String, u64> {
        let counters = self.monitoring.metrics.tenants.get(&tenant.name);
        counters.map_or_default(|it| it.date_rejections(self.clock.monotonic_ms()))
    }

    fn cluster_usage(&self, image: &Image, tenant: &Tenant) -> TenantUsage {
        let mut usage = self.broker_usage(tenant);
        let declared = TopicUsage::of_tenant(image, tenant).by_limit();
        usage.used.extend(declared.map(|(limit, used)| (limit, used.unsigned_abs())));
        if let Some(registry) = self.schema_registry().filter(|it| it.stats().offset.is_some()) {
            usage.used.insert(Limit::Schemas, registry.image().versions_of(tenant) as u64);
        }
        let ledger = self.replicas.partitions.usage.ledger();
        let used = |meter: Meter| ledger.used(&tenant.name, meter);
        usage.used.extend(Meter::ALL.into_iter().filter_map(|it| it.limit().zip(used(it))));
        (usage.local_bytes, usage.remote_bytes) =
            (used(Meter::LocalBytes), used(Meter::RemoteBytes));
        usage
    }
}
