//! The usage of tenants.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_metadata::reserved::TENANT_USAGE_RESOURCE;
use barnabas_metadata::usage::TenantUsage;
use futures::future::join_all;
use tokio::time::timeout;

use super::admin::describe_request;
use super::error::Result;
use super::{Client, ConnectionMode};

impl Client {
    /// Returns the usage of one tenant, or of all that the caller may describe, sorted by name.
    /// Also returns the brokers that did not respond in time, whose traffic is omitted.
    pub async fn tenant_usage(
        &self,
        name: Option<&str>,
        broker_timeout: Duration,
    ) -> Result<(Vec<TenantUsage>, Vec<i32>)> {
        let name = name.unwrap_or_default();
        let request = describe_request(TENANT_USAGE_RESOURCE, &[name.to_owned()], None);
        let (mut entries, mut silent) = (Vec::new(), Vec::new());
        if matches!(self.config.mode, ConnectionMode::PerBroker) {
            let metadata = self.metadata(Some(&[])).await?;
            let results = metadata.brokers.values().map(|broker| async {
                let response = timeout(broker_timeout, self.send(broker, request.clone())).await;
                response.ok()?.ok()?.results.pop()
            });
            for (id, result) in metadata.brokers.keys().zip(join_all(results).await) {
                silent.extend(result.is_none().then_some(*id));
                let configs = result.into_iter().flat_map(|it| it.configs);
                entries.extend(configs.map(|it| (it.name, it.value.unwrap_or_default())));
            }
        }
        if entries.is_empty() {
            // Also yields the error if all brokers have rejected the request.
            entries = self.describe_entries(TENANT_USAGE_RESOURCE, name, &[]).await?;
        }
        let mut tenants: BTreeMap<String, TenantUsage> = BTreeMap::new();
        for (name, value) in entries {
            tenants.entry(name).or_default().merge(&value);
        }
        let named = tenants.into_iter().map(|(name, it)| TenantUsage { name: name.into(), ..it });
        Ok((named.collect(), silent))
    }
}
