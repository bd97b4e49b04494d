//! A connection's cached quota lookups.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use barnabas_metadata::tenant::{Limit, Tenant};
use barnabas_quotas::Client;
use barnabas_runtime::Unpoisoned;
use barnabas_security::Principal;

use super::metered::RateHandle;
use super::tenant_rates::PRODUCE_THROTTLE_MAX;
use super::tenants::{TenantAccount, TenantAccounts};

/// The meters that a connection used last, so that a steady request locks no broker-wide table.
#[derive(Debug, Default)]
pub struct QuotaHandles {
    client: Mutex<ClientHandles>,
    tenant: Mutex<Option<TenantHandle>>,
}

#[derive(Debug, Default)]
pub(super) struct ClientHandles {
    user: Box<str>,
    client_id: Box<str>,
    pub(super) produced: RateHandle,
    pub(super) fetched: RateHandle,
    pub(super) busy: RateHandle,
}

#[derive(Debug)]
pub(super) struct TenantHandle {
    version: u64,
    definition: Arc<Tenant>,
    pub(super) account: Arc<TenantAccount>,
}

impl QuotaHandles {
    /// A limit of the principal's tenant.
    pub(crate) fn tenant_limit(
        &self,
        accounts: &TenantAccounts,
        principal: &Principal,
        limit: Limit,
    ) -> Option<u64> {
        self.with_tenant(accounts, principal, |tenant| tenant.definition.limit(limit))?
    }

    /// The throttle time for a Produce request that must be retried, because throttling alone has
    /// not kept the principal near its share of `sharedProducerByteRate`.
    pub(crate) fn produce_backoff(
        &self,
        accounts: &TenantAccounts,
        principal: &Principal,
        now_ms: i64,
    ) -> Option<Duration> {
        self.with_tenant(accounts, principal, |tenant| {
            let debt = tenant.account.rates().produce_debt(principal.name(), now_ms);
            (debt > PRODUCE_THROTTLE_MAX).then(|| {
                tenant.account.counters.rejected(Limit::SharedProducerByteRate);
                PRODUCE_THROTTLE_MAX
            })
        })?
    }

    /// Each request can have another client id.
    pub(super) fn client(&self, client: Client<'_>) -> MutexGuard<'_, ClientHandles> {
        let mut handles = self.client.lock().unpoisoned();
        if (&*handles.user, &*handles.client_id) != (client.user, client.client_id) {
            let (user, client_id) = (client.user.into(), client.client_id.into());
            *handles = ClientHandles { user, client_id, ..ClientHandles::default() };
        }
        handles
    }

    /// Returns `None` if the principal has no tenant, or the tenant was deleted.
    pub(super) fn with_tenant<T>(
        &self,
        accounts: &TenantAccounts,
        principal: &Principal,
        action: impl FnOnce(&TenantHandle) -> T,
    ) -> Option<T> {
        let (name, version) = (principal.tenant()?, accounts.version()?);
        let mut handle = self.tenant.lock().unpoisoned();
        if handle.as_ref().is_none_or(|it| it.version != version || it.definition.name != *name) {
            let found = accounts.definition(name).zip(accounts.get(name));
            *handle =
                found.map(|(definition, account)| TenantHandle { version, definition, account });
        }
        handle.as_ref().map(action)
    }
}
