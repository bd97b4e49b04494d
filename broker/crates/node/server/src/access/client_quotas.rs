//! The quotas of users and client ids (`kafka.server.ClientQuotaManager`), and of their tenants.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_metadata::image::{QuotaEntity, QuotasImage, RevocationsImage};
use barnabas_metadata::tenant::Limit;
use barnabas_metadata::{Image, LiveConfig, quota};
use barnabas_metrics::QuotaUses;
use barnabas_quotas::{Client, Entity, Name, TokenBucket, Window};
use barnabas_runtime::{Clock, Unpoisoned};
use barnabas_security::Requester;

use super::handles::QuotaHandles;
use super::metered::{Metered, SharedRate};
use super::tenants::TenantAccounts;
use super::{Quotas, Usage};

/// Tracks client usage of this broker and computes throttle times.
#[derive(Debug)]
pub struct ClientQuotas {
    clock: Arc<dyn Clock>,
    /// Caps the request quota's throttle time at one sample window.
    busy_wait_max: Duration,
    produced: Metered<SharedRate>,
    fetched: Metered<SharedRate>,
    busy: Metered<SharedRate>,
    mutated: Metered<TokenBucket>,
    /// The quotas and the throttles that the limits above are from.
    applied: Mutex<(QuotasImage, RevocationsImage)>,
    pub(crate) tenants: Arc<TenantAccounts>,
}

impl ClientQuotas {
    /// Creates a quota manager with no limits set.
    #[must_use]
    pub fn new(clock: Arc<dyn Clock>, configs: &LiveConfig) -> Self {
        let mutation_window = window(configs, "controller.quota.window");
        let window = window(configs, "quota.window");
        Self {
            clock,
            busy_wait_max: window.sample,
            produced: Metered::new(window),
            fetched: Metered::new(window),
            busy: Metered::new(window),
            mutated: Metered::new(mutation_window),
            applied: Mutex::default(),
            tenants: Arc::new(TenantAccounts::new(window)),
        }
    }

    /// Charges the quotas of the user and client id. `is_throttled` means that the tenant's limits
    /// already withhold the fetched bytes.
    fn charge_client(
        &self,
        requester: Requester<'_>,
        usage: Usage,
        handles: &QuotaHandles,
        is_throttled: bool,
    ) -> Duration {
        if !(self.produced.is_limited() || self.fetched.is_limited() || self.busy.is_limited()) {
            return Duration::ZERO;
        }
        let (client, now_ms) = (client(requester), self.clock.monotonic_ms());
        let mut own = handles.client(client);
        let busy =
            self.busy.record(&mut own.busy, client, usage.busy.as_secs_f64() * 100.0, now_ms);
        let busy = busy.min(self.busy_wait_max);
        let produced =
            self.produced.record(&mut own.produced, client, usage.produced_bytes as f64, now_ms);
        // A single batch may exceed the quota of a whole window, but must be sent eventually.
        let bytes = match usage.fetched_bytes {
            0 => 0.0,
            all => all.min(self.fetched.max_burst(&mut own.fetched, client, now_ms)) as f64,
        };
        let fetched = self.fetched.record(&mut own.fetched, client, bytes, now_ms);
        let wait = busy.max(produced).max(fetched);
        if is_throttled || !wait.is_zero() {
            self.fetched.record(&mut own.fetched, client, -bytes, now_ms);
        }
        if !wait.is_zero() {
            // As in Apache Kafka, the throttle time is attributed to one quota only.
            let exceeded = if busy == wait {
                &own.busy
            } else if produced == wait {
                &own.produced
            } else {
                &own.fetched
            };
            exceeded.record_throttle(wait, now_ms);
        }
        wait
    }
}

impl Quotas for ClientQuotas {
    fn charge(&self, requester: Requester<'_>, usage: Usage, handles: &QuotaHandles) -> Duration {
        let charged = handles.with_tenant(&self.tenants, requester.principal, |tenant| {
            let (user, now_ms) = (requester.principal.name(), self.clock.monotonic_ms());
            let shared = tenant.account.charge(user, usage, now_ms);
            let is_throttled = !shared.is_zero() && !usage.is_acquired;
            let wait = shared.max(self.charge_client(requester, usage, handles, is_throttled));
            if usage.fetched_bytes > 0 && (wait.is_zero() || usage.is_acquired) {
                tenant.account.rates().record_fetched(user, usage.fetched_bytes, now_ms);
            }
            wait
        });
        charged.unwrap_or_else(|| self.charge_client(requester, usage, handles, false))
    }

    fn fetch_bytes_max(&self, requester: Requester<'_>, handles: &QuotaHandles) -> usize {
        // One second's worth, so that a tenant's consumers take turns.
        let shared = handles
            .tenant_limit(&self.tenants, requester.principal, Limit::SharedConsumerByteRate)
            .map_or(usize::MAX, |max| max as usize);
        if !self.fetched.is_limited() {
            return shared;
        }
        let (client, now_ms) = (client(requester), self.clock.monotonic_ms());
        shared.min(self.fetched.max_burst(&mut handles.client(client).fetched, client, now_ms))
    }

    fn record_mutations(&self, requester: Requester<'_>, partitions: f64) {
        if partitions != 0.0 {
            let now_ms = self.clock.monotonic_ms();
            self.mutated.when_limited(|it| it.record(client(requester), partitions, now_ms));
        }
    }

    fn mutation_wait(&self, requester: Requester<'_>) -> Duration {
        let now_ms = self.clock.monotonic_ms();
        let wait = self.mutated.when_limited(|meters| meters.excess(client(requester), now_ms));
        wait.unwrap_or_default()
    }

    fn uses(&self) -> QuotaUses {
        let now_ms = self.clock.monotonic_ms();
        QuotaUses {
            produced: self.produced.uses(now_ms),
            fetched: self.fetched.uses(now_ms),
            busy: self.busy.uses(now_ms),
        }
    }

    fn apply(&self, image: &Image) {
        let (applied, blocks) = &mut *self.applied.lock().unpoisoned();
        for changed in image.quotas.changed_since(applied) {
            let (user, client_id) = (part(changed, quota::USER), part(changed, quota::CLIENT_ID));
            let (entity, quotas) = (Entity { user, client_id }, image.quotas.get(changed));
            let limit = |key: &str| quotas?.get(key).copied();
            self.produced.set_limit(entity, limit(quota::PRODUCER_BYTE_RATE));
            self.fetched.set_limit(entity, limit(quota::CONSUMER_BYTE_RATE));
            self.busy.set_limit(entity, limit(quota::REQUEST_PERCENTAGE));
            self.mutated.set_limit(entity, limit(quota::CONTROLLER_MUTATION_RATE));
        }
        for user in image.revocations.blocks_changed_since(blocks) {
            let cap = |key: &str| Some(image.revocations.block(user)?.cap(key)? as f64);
            self.produced.set_cap(user, cap(quota::PRODUCER_BYTE_RATE));
            self.fetched.set_cap(user, cap(quota::CONSUMER_BYTE_RATE));
            self.busy.set_cap(user, cap(quota::REQUEST_PERCENTAGE));
        }
        applied.clone_from(&image.quotas);
        blocks.clone_from(&image.revocations);
    }
}

/// Reads the quota window from the static configs with this prefix.
fn window(configs: &LiveConfig, prefix: &str) -> Window {
    let number = |name| configs.int(&format!("{prefix}.{name}")).unsigned_abs();
    Window { samples: number("num"), sample: Duration::from_secs(number("size.seconds").into()) }
}

fn client(requester: Requester<'_>) -> Client<'_> {
    let client_id = requester.client_id.unwrap_or_default();
    Client { user: requester.principal.name(), client_id }
}

fn part<'a>(entity: &'a QuotaEntity, entity_type: &str) -> Option<Name<'a>> {
    entity.get(entity_type).map(|name| name.as_deref().map_or(Name::Default, Name::Exact))
}
