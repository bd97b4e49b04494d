//! The brokers' tenants. Each operation covers the names with a `prefix`, which its keys omit.

use std::collections::BTreeMap;

use barnabas_metadata::reserved::{TENANT_RESOURCE, TENANT_USAGE_RESOURCE};
use barnabas_metadata::tenant::{DEFINITION_KEY, Tenant};
use barnabas_metadata::usage::TenantUsage;

use super::{Admin, ConfigChange, Error, ResultsByName};

/// Maximum number of tenants per write.
const BATCH_MAX: usize = 100;

impl Admin {
    /// Omits definitions that this release cannot parse.
    pub(crate) async fn tenants(&self, prefix: &str) -> Result<BTreeMap<String, Tenant>, Error> {
        let entries = self.describe_entries(TENANT_RESOURCE, &[]).await?;
        let all = entries.iter().filter_map(|(name, value)| {
            Some((name.strip_prefix(prefix)?.to_owned(), Tenant::parse(name, value).ok()?))
        });
        Ok(all.collect())
    }

    /// Returns the usage as one broker sees it.
    pub(crate) async fn tenant_usage(
        &self,
        prefix: &str,
    ) -> Result<BTreeMap<String, TenantUsage>, Error> {
        let entries = self.describe_entries(TENANT_USAGE_RESOURCE, &[]).await?;
        let all = entries.iter().filter_map(|(name, value)| {
            let mut usage = TenantUsage { name: name.as_str().into(), ..TenantUsage::default() };
            usage.merge(value);
            Some((name.strip_prefix(prefix)?.to_owned(), usage))
        });
        Ok(all.collect())
    }

    /// Replaces (`Some`) or deletes (`None`) tenants.
    pub(crate) async fn set_tenants(
        &self,
        prefix: &str,
        changes: &BTreeMap<String, Option<Tenant>>,
    ) -> Result<ResultsByName<()>, Error> {
        let (changes, mut results) = (Vec::from_iter(changes), BTreeMap::new());
        for batch in changes.chunks(BATCH_MAX) {
            let mut resources = BTreeMap::new();
            for (name, tenant) in batch {
                let entry = (DEFINITION_KEY.to_owned(), tenant.as_ref().map(Tenant::definition));
                resources.insert(format!("{prefix}{name}"), ConfigChange::from([entry]));
            }
            for (name, result) in self.alter_configs_of(TENANT_RESOURCE, &resources).await? {
                results.insert(name.trim_start_matches(prefix).to_owned(), result);
            }
        }
        Ok(results)
    }

    pub(super) async fn describe_entries(
        &self,
        resource_type: i8,
        keys: &[String],
    ) -> Result<Vec<(String, String)>, Error> {
        let entries = Box::pin(self.client.describe_entries(resource_type, "", keys)).await;
        entries.map_err(Error::of_request)
    }
}
