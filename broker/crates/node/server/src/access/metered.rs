//! The meters of one quota, and a connection's handle to its own.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_metrics::QuotaUse;
use barnabas_quotas::{Client, Entity, Limits, Meter, Meters, NamedRate, Window, busiest};
use barnabas_runtime::Unpoisoned;

/// Maximum clients with individual metrics, per quota. The rest are aggregated.
const SHOWN_MAX: usize = 1_000;
/// How often a handle in use looks its meter up again, which protects the meter from eviction.
const RENEWAL_MS: i64 = 1_000;

/// The table of a quota's meters. Its lock is not taken while no limit is set.
#[derive(Debug)]
pub(super) struct Metered<M> {
    window: Window,
    /// The table's `changes`, or 0 while no limit is set.
    version: AtomicU64,
    table: Mutex<MeterTable<M>>,
}

#[derive(Debug)]
struct MeterTable<M> {
    meters: Meters<M>,
    changes: u64,
}

/// The rate of one quota entity, shared by its connections.
#[derive(Clone, Debug)]
pub(super) struct SharedRate(Arc<Mutex<NamedRate>>);

/// The cached lookup of one client in a [`Metered`].
#[derive(Debug, Default)]
pub(super) struct RateHandle {
    version: u64,
    renew_ms: i64,
    /// The rate and its limit. `None` for a client without this quota.
    found: Option<(SharedRate, f64)>,
    max_burst: Option<f64>,
}

impl<M: Meter> Metered<M> {
    pub(super) fn new(window: Window) -> Self {
        let table = Mutex::new(MeterTable { meters: Meters::new(window), changes: 0 });
        Self { window, version: AtomicU64::new(0), table }
    }

    pub(super) fn is_limited(&self) -> bool {
        self.version.load(Ordering::Relaxed) != 0
    }

    /// Sets an entity's limit, or with `None` removes it.
    pub(super) fn set_limit(&self, entity: Entity<'_>, limit: Option<f64>) {
        self.change_limits(|limits| match limit {
            Some(limit) => limits.set(entity, limit),
            None => limits.remove(entity),
        });
    }

    /// See [`Limits::set_cap`].
    pub(super) fn set_cap(&self, user: &str, cap: Option<f64>) {
        self.change_limits(|limits| limits.set_cap(user, cap));
    }

    fn change_limits(&self, change: impl FnOnce(&mut Limits)) {
        let MeterTable { meters, changes } = &mut *self.table.lock().unpoisoned();
        let limits = meters.limits_mut();
        change(limits);
        *changes += 1;
        self.version.store(if limits.is_empty() { 0 } else { *changes }, Ordering::Release);
    }

    pub(super) fn when_limited<T>(&self, action: impl FnOnce(&mut Meters<M>) -> T) -> Option<T> {
        self.is_limited().then(|| action(&mut self.table.lock().unpoisoned().meters))
    }
}

impl Metered<SharedRate> {
    /// Records usage and returns the throttle time. Zero usage is never throttled.
    pub(super) fn record(
        &self,
        handle: &mut RateHandle,
        client: Client<'_>,
        amount: f64,
        now_ms: i64,
    ) -> Duration {
        if amount == 0.0 {
            return Duration::ZERO;
        }
        self.renew(handle, client, now_ms);
        let Some((SharedRate(rate), limit)) = &handle.found else { return Duration::ZERO };
        let mut rate = rate.lock().unpoisoned();
        rate.record(self.window, *limit, amount, now_ms);
        rate.excess(self.window, *limit, now_ms)
    }

    /// See [`Meters::max_burst`].
    pub(super) fn max_burst(
        &self,
        handle: &mut RateHandle,
        client: Client<'_>,
        now_ms: i64,
    ) -> usize {
        self.renew(handle, client, now_ms);
        handle.max_burst.map_or(usize::MAX, |max| max as usize)
    }

    /// Recent usage of the [`SHOWN_MAX`] busiest clients, plus the total of the rest.
    pub(super) fn uses(&self, now_ms: i64) -> Vec<QuotaUse> {
        let shared: Option<Vec<_>> =
            self.when_limited(|meters| meters.recent(now_ms).map(|it| Arc::clone(&it.0)).collect());
        let mut rates: Vec<NamedRate> =
            shared.iter().flatten().map(|rate| rate.lock().unpoisoned().clone()).collect();
        let readings = busiest(rates.iter_mut().map(|it| it.read(self.window, now_ms)), SHOWN_MAX);
        let uses = readings.into_iter().map(|reading| QuotaUse {
            user: reading.client.user.to_owned(),
            client_id: reading.client.client_id.to_owned(),
            rate: reading.rate,
            throttle_ms: reading.wait_ms,
        });
        uses.collect()
    }

    fn renew(&self, handle: &mut RateHandle, client: Client<'_>, now_ms: i64) {
        let version = self.version.load(Ordering::Acquire);
        if handle.version != version || (handle.found.is_some() && now_ms >= handle.renew_ms) {
            let meters = &mut self.table.lock().unpoisoned().meters;
            let found = meters.find(client, now_ms).map(|(rate, limit)| (rate.clone(), limit));
            let max_burst = meters.max_burst(client);
            *handle = RateHandle { version, renew_ms: now_ms + RENEWAL_MS, found, max_burst };
        }
    }
}

impl RateHandle {
    pub(super) fn record_throttle(&self, wait: Duration, now_ms: i64) {
        if let Some((SharedRate(rate), _)) = &self.found {
            rate.lock().unpoisoned().record_throttle(wait, now_ms);
        }
    }
}

impl Meter for SharedRate {
    fn new(entity: Client<'_>) -> Self {
        Self(Arc::new(Mutex::new(NamedRate::new(entity))))
    }

    fn ttl_ms(window: Window) -> i64 {
        NamedRate::ttl_ms(window)
    }

    fn record(&mut self, window: Window, limit: f64, amount: f64, now_ms: i64) {
        self.0.lock().unpoisoned().record(window, limit, amount, now_ms);
    }

    fn excess(&mut self, window: Window, limit: f64, now_ms: i64) -> Duration {
        self.0.lock().unpoisoned().excess(window, limit, now_ms)
    }
}

#[cfg(test)]
mod tests {
    use barnabas_quotas::Name;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);
    const WINDOW: Window = Window { samples: 11, sample: SECOND };
    const ANN: Client<'static> = Client { user: "ann", client_id: "app" };
    const USER: Entity<'static> = Entity { user: Some(Name::Exact("ann")), client_id: None };

    fn limited() -> (Metered<SharedRate>, RateHandle) {
        let metered = Metered::new(WINDOW);
        metered.set_limit(USER, Some(100.0));
        (metered, RateHandle::default())
    }

    #[test]
    fn steady_requests_do_not_use_table() {
        let (metered, mut handle) = limited();
        assert!(metered.record(&mut handle, ANN, 1_000.0, 0).is_zero());
        metered.table.lock().unwrap().meters = Meters::new(WINDOW);
        assert_eq!(metered.record(&mut handle, ANN, 100.0, 0), SECOND);
        assert_eq!(metered.max_burst(&mut handle, ANN, 0), 1_000);
    }

    #[test]
    fn changed_limits_apply_to_next_request() {
        let (metered, mut handle) = limited();
        for (new, is_free) in
            [(Some(1.0), false), (Some(1e6), true), (Some(1.0), false), (None, true)]
        {
            metered.set_limit(USER, new);
            assert_eq!(metered.record(&mut handle, ANN, 100.0, 0).is_zero(), is_free);
        }
    }

    #[test]
    fn meter_in_use_stays_shared() {
        let (metered, mut handle) = limited();
        for second in 0..600 {
            metered.record(&mut handle, ANN, 1_000.0, second * 1_000);
            assert_eq!(metered.uses(second * 1_000).len(), 1);
        }
        assert!(!metered.record(&mut RateHandle::default(), ANN, 1.0, 600_000).is_zero());
    }
}
