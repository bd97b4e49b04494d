//! The consumer instances of this broker, their limits and their expiry.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use barnabas_http_api::ApiError;
use barnabas_metadata::usage::Occupancy;
use barnabas_metrics::RestProxyMetrics;
use barnabas_runtime::{Unpoisoned, machine};
use futures::future::join_all;
use tokio::time::sleep;

use super::instance::{Instance, InstanceId};
use crate::context::ProxyConfig;
use crate::error::{INSTANCE_EXISTS, Result};

/// How often an instance checks whether it has expired or needs a heartbeat.
const TICK: Duration = Duration::from_millis(500);

#[derive(Debug)]
pub(crate) struct Instances {
    config: ProxyConfig,
    metrics: RestProxyMetrics,
    by_id: Mutex<BTreeMap<InstanceId, Arc<Instance>>>,
}

impl Instances {
    pub(crate) fn new(config: ProxyConfig, metrics: RestProxyMetrics) -> Self {
        Self { config, metrics, by_id: Mutex::default() }
    }

    pub(crate) async fn close_all(&self) {
        let all: Vec<_> = self.by_id.lock().unpoisoned().values().cloned().collect();
        join_all(all.iter().map(|instance| self.close(instance))).await;
    }

    pub(super) fn find(&self, id: &InstanceId) -> Option<Arc<Instance>> {
        self.by_id.lock().unpoisoned().get(id).cloned()
    }

    pub(super) fn insert(self: &Arc<Self>, instance: Instance) -> Result<()> {
        let mut by_id = self.by_id.lock().unpoisoned();
        if by_id.contains_key(&instance.id) {
            return Err(already_exists());
        }
        let of_user = by_id.keys().filter(|id| id.principal == instance.id.principal).count();
        let of_tenant = by_id.values().filter(|it| it.tenant == instance.tenant).count();
        let share = tenant_max(instance.tenant.as_deref(), by_id.len(), self.config.max_instances);
        for (count, max, config) in [
            (of_user, self.config.max_instances_per_user, "instances.per.user.max"),
            (by_id.len(), self.config.max_instances, "instances.max"),
            (of_tenant, share, "instances.max, whose remainder is reserved for other tenants"),
        ] {
            if count >= max {
                let message = format!(
                    "The limit of {max} consumer instances is reached. Delete unused instances, or \
                     raise rest.proxy.consumer.{config}."
                );
                return Err(ApiError::new(429, message).with_retry_after(Duration::from_secs(10)));
            }
        }
        let instance = Arc::new(instance);
        machine::spawn(maintain(Arc::downgrade(self), Arc::downgrade(&instance)));
        by_id.insert(instance.id.clone(), instance);
        self.metrics.instances.inc();
        Ok(())
    }

    /// Returns false if the instance was already closed.
    pub(super) async fn close(&self, instance: &Arc<Instance>) -> bool {
        {
            let mut by_id = self.by_id.lock().unpoisoned();
            if !by_id.get(&instance.id).is_some_and(|current| Arc::ptr_eq(current, instance)) {
                return false;
            }
            by_id.remove(&instance.id);
        }
        self.metrics.instances.dec();
        instance.close().await;
        true
    }
}

pub(super) fn already_exists() -> ApiError {
    let message = "A consumer instance with this name already exists in the group.";
    ApiError::new(INSTANCE_EXISTS, message)
}

/// The number of instances at which a tenant must leave the remaining ones to others.
fn tenant_max(tenant: Option<&str>, used: usize, capacity: usize) -> usize {
    tenant.and(Occupancy::reserving_within(used, capacity).share()).unwrap_or(usize::MAX)
}

async fn maintain(instances: Weak<Instances>, instance: Weak<Instance>) {
    loop {
        sleep(TICK).await;
        let Some((instances, instance)) = instances.upgrade().zip(instance.upgrade()) else {
            return;
        };
        if instance.creator.is_revoked() {
            instances.close(&instance).await;
            return;
        }
        let has_expired = instance.keep_alive().await >= instances.config.instance_timeout;
        if has_expired && instances.close(&instance).await {
            let InstanceId { principal, group, name } = &instance.id;
            tracing::warn!(?principal, ?group, ?name, "REST consumer instance expired");
            instances.metrics.expired_instances.inc();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_instances_for_quiet_tenants() {
        for (tenant, expected) in [(Some("noisy"), Some(14)), (None, None)] {
            assert_eq!((0..16).find(|held| *held >= tenant_max(tenant, *held, 16)), expected);
        }
        assert!(tenant_max(Some("quiet"), 14, 16) > 0);
    }
}
