//! The rate limits that all users of a tenant share on one broker. No I/O and no clock.

use std::time::Duration;

use barnabas_metadata::tenant::{Limit, Tenant};
use barnabas_quotas::{FairRate, Rate, RecentCache, Window};

use super::usage::Usage;

/// How long an admitted producer may start to write to further partitions without counting again.
const PRODUCER_TTL_MS: i64 = 600_000;
/// Half of the time in which clients expect a connection to be set up.
const INHERITED_THROTTLE_MAX: Duration = Duration::from_secs(5);
/// The longest throttle time of a producer. Clients give up a connection after 30 s. They then send
/// their requests again, or with acks=0 lose those in the socket's buffer.
pub(crate) const PRODUCE_THROTTLE_MAX: Duration = Duration::from_secs(20);
/// Producers with acks=0 can outrun a rate. A user must recover soon after they have stopped.
const DEBT_MAX: Duration = Duration::from_secs(300);
/// Such a user's new connections wait this long at most: until clients give up and try again.
const UNACKNOWLEDGED_THROTTLE_MAX: Duration = Duration::from_secs(35);

#[derive(Debug)]
pub(super) struct TenantRates {
    window: Window,
    produced: LimitedRate,
    fetched: LimitedRate,
    busy: LimitedRate,
    /// InitProducerId requests. Measured separately, or each producer would count twice.
    requested_ids: LimitedRate,
    /// New producer ids in Produce requests.
    used_ids: LimitedRate,
    admitted_ids: RecentCache<i64, ()>,
    /// For users that have outrun their rate with acks=0, the time by which that debt is repaid.
    outrunning: RecentCache<String, i64>,
}

impl TenantRates {
    pub(super) fn new(window: Window) -> Self {
        Self {
            window,
            produced: LimitedRate::default(),
            fetched: LimitedRate::default(),
            busy: LimitedRate::default(),
            requested_ids: LimitedRate::default(),
            used_ids: LimitedRate::default(),
            admitted_ids: RecentCache::default(),
            outrunning: RecentCache::default(),
        }
    }

    /// Replaces the limits. A rate restarts when its limit changes, because usage that was allowed
    /// could otherwise mute clients for hours.
    pub(super) fn set_limits(&mut self, tenant: &Tenant) {
        for (rate, limit) in [
            (&mut self.produced, Limit::SharedProducerByteRate),
            (&mut self.fetched, Limit::SharedConsumerByteRate),
            (&mut self.busy, Limit::SharedRequestPercentage),
            (&mut self.requested_ids, Limit::ProducerIdRate),
            (&mut self.used_ids, Limit::ProducerIdRate),
        ] {
            let limit = tenant.limit(limit).map(|limit| limit as f64);
            if limit != rate.limit {
                let shares = limit.map(|limit| FairRate::new(self.window, limit));
                *rate = LimitedRate { limit, rate: Rate::default(), shares };
            }
        }
    }

    /// Records everything except fetched bytes, and returns the user's throttle time.
    ///
    /// A fetch is throttled for earlier usage only. If its own size counted, the small fetches of
    /// other users could hold back a large batch forever.
    pub(super) fn charge(&mut self, user: &str, usage: Usage, now_ms: i64) -> Duration {
        let window = self.window;
        let busy = self.busy.charge_briefly(window, user, usage.busy.as_secs_f64() * 100.0, now_ms);
        let ids =
            self.requested_ids.charge_briefly(window, user, usage.producer_ids.into(), now_ms);
        let produced = self.produced.charge(window, user, usage.produced_bytes as f64, now_ms);
        if usage.is_unacknowledged && produced > PRODUCE_THROTTLE_MAX {
            *self.outrunning.get(user.to_owned(), now_ms, PRODUCER_TTL_MS) =
                now_ms.saturating_add_unsigned(produced.as_millis() as u64);
        }
        let wait = busy.max(ids).max(produced.min(PRODUCE_THROTTLE_MAX));
        if usage.fetched_bytes == 0 { wait } else { wait.max(self.fetched.excess(user, now_ms)) }
    }

    /// The time until the user's produced bytes are within its rate again.
    pub(super) fn produce_debt(&self, user: &str, now_ms: i64) -> Duration {
        self.produced.excess(user, now_ms)
    }

    /// The throttle time of a user's new connection.
    pub(super) fn inherited_throttle(&self, user: &str, now_ms: i64) -> Duration {
        let busy = self.busy.excess(user, now_ms).min(self.window.sample);
        let debt = self.produce_debt(user, now_ms);
        // Records that cannot be rejected can only be kept from being sent.
        let is_held = debt > PRODUCE_THROTTLE_MAX
            && self.outrunning.peek(&user.to_owned()).is_some_and(|until_ms| now_ms < *until_ms);
        busy.max(debt).min(if is_held {
            UNACKNOWLEDGED_THROTTLE_MAX
        } else {
            INHERITED_THROTTLE_MAX
        })
    }

    /// Records bytes that are sent to a consumer.
    pub(super) fn record_fetched(&mut self, user: &str, bytes: usize, now_ms: i64) {
        self.fetched.charge(self.window, user, bytes as f64, now_ms);
    }

    /// Whether a producer may write to a partition that does not know its id.
    pub(super) fn admit_producer(&mut self, id: i64, now_ms: i64) -> bool {
        let Some(limit) = self.used_ids.limit else { return true };
        if !self.admitted_ids.contains(&id) {
            if self.used_ids.rate.average(self.window, now_ms) >= limit {
                return false;
            }
            self.used_ids.rate.record(self.window, 1.0, now_ms);
        }
        self.admitted_ids.get(id, now_ms, PRODUCER_TTL_MS);
        true
    }

    /// The average of a rate, and at least its limit while a burst is being repaid. Producer ids
    /// are tracked only while they have a limit.
    pub(super) fn average(&mut self, limit: Limit, now_ms: i64) -> Option<u64> {
        let LimitedRate { rate, shares, limit: max } = match limit {
            Limit::SharedProducerByteRate => &mut self.produced,
            Limit::SharedConsumerByteRate => &mut self.fetched,
            Limit::SharedRequestPercentage => &mut self.busy,
            Limit::ProducerIdRate if self.used_ids.limit.is_some() => &mut self.used_ids,
            _ => return None,
        };
        let floor = max.filter(|_| shares.as_ref().is_some_and(|it| it.has_debt(now_ms)));
        Some(rate.average(self.window, now_ms).max(floor.unwrap_or(0.0)).round() as u64)
    }
}

#[derive(Debug, Default)]
struct LimitedRate {
    limit: Option<f64>,
    /// The recent usage.
    rate: Rate,
    /// Enforces `limit`.
    shares: Option<FairRate>,
}

impl LimitedRate {
    /// Zero usage is never throttled.
    fn charge(&mut self, window: Window, user: &str, amount: f64, now_ms: i64) -> Duration {
        if amount == 0.0 {
            return Duration::ZERO;
        }
        self.rate.record(window, amount, now_ms);
        if let Some(shares) = &mut self.shares {
            shares.take(user, amount, now_ms);
            shares.limit_debt(DEBT_MAX, now_ms);
        }
        self.excess(user, now_ms)
    }

    /// Throttles for at most one sample, so that heartbeats get through. Clients may then exceed
    /// the limit, which is forgiven after one window.
    fn charge_briefly(&mut self, window: Window, user: &str, amount: f64, now_ms: i64) -> Duration {
        let wait = self.charge(window, user, amount, now_ms);
        if let Some(shares) = self.shares.as_mut().filter(|_| !wait.is_zero()) {
            shares.limit_debt(window.sample * window.samples, now_ms);
        }
        wait.min(window.sample)
    }

    fn excess(&self, user: &str, now_ms: i64) -> Duration {
        self.shares.as_ref().map_or(Duration::ZERO, |shares| shares.excess(user, now_ms))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn limited(limit: Limit, value: u64) -> TenantRates {
        let mut rates = TenantRates::new(Window { samples: 11, sample: SECOND });
        let tenant = Tenant { limits: [(limit, value)].into(), ..Tenant::default() };
        // Usage from before the limit must not count.
        rates.record_fetched("a", 1 << 30, 0);
        rates.set_limits(&tenant);
        rates
    }

    #[test]
    fn small_fetches_do_not_starve_large_batch() {
        let mut rates = limited(Limit::SharedConsumerByteRate, 100);
        let large = Usage { fetched_bytes: 5_000, ..Usage::default() };
        rates.record_fetched("a", 100, 0);
        assert_eq!(rates.charge("a", large, 0), Duration::ZERO);
        rates.record_fetched("a", 5_000, 0);
        assert_eq!(rates.charge("a", large, 0), SECOND * 40);
        assert_eq!(rates.charge("a", Usage::default(), 0), Duration::ZERO);
    }

    #[test]
    fn throttles_request_time_and_id_requests_for_at_most_one_sample() {
        let usage = Usage { busy: SECOND, producer_ids: 100, ..Usage::default() };
        for limit in [Limit::SharedRequestPercentage, Limit::ProducerIdRate] {
            assert_eq!(limited(limit, 1).charge("a", usage, 0), SECOND);
        }
    }

    #[test]
    fn new_connections_inherit_bounded_throttle() {
        let mut rates = limited(Limit::SharedProducerByteRate, 100);
        for (produced_bytes, seconds) in [(1_000, 0), (300, 2), (9_000, 5)] {
            rates.charge("a", Usage { produced_bytes, ..Usage::default() }, 0);
            assert_eq!(rates.inherited_throttle("a", 0), SECOND * seconds);
            assert_eq!(rates.inherited_throttle("b", 0), Duration::ZERO);
        }
    }

    #[test]
    fn debt_is_bounded() {
        let mut rates = limited(Limit::SharedProducerByteRate, 1);
        let flood = Usage { produced_bytes: 1 << 30, ..Usage::default() };
        assert_eq!(rates.charge("a", flood, 0), PRODUCE_THROTTLE_MAX);
        assert_eq!(rates.produce_debt("a", 0), DEBT_MAX);
    }

    #[test]
    fn holds_new_connections_of_user_that_outruns_rate_without_acks() {
        let mut rates = limited(Limit::SharedProducerByteRate, 100);
        let flood = Usage { produced_bytes: 10_000, is_unacknowledged: true, ..Usage::default() };
        assert_eq!(rates.charge("a", flood, 0), PRODUCE_THROTTLE_MAX);
        let waits = [0, 60_000, 70_000, 90_000].map(|ms| rates.inherited_throttle("a", ms));
        assert_eq!(waits, [35, 29, 5, 0].map(Duration::from_secs));
        rates.charge("a", Usage { is_unacknowledged: false, ..flood }, 90_000);
        assert_eq!(rates.inherited_throttle("a", 90_000), INHERITED_THROTTLE_MAX);
    }

    #[test]
    fn rate_shows_limit_until_debt_is_repaid() {
        let mut rates = limited(Limit::SharedProducerByteRate, 100);
        rates.charge("a", Usage { produced_bytes: 10_000, ..Usage::default() }, 0);
        let shown = [60_000, 90_000].map(|ms| rates.average(Limit::SharedProducerByteRate, ms));
        assert_eq!(shown, [Some(100), Some(0)]);
    }

    #[test]
    fn counts_each_admitted_producer_once() {
        let mut rates = limited(Limit::ProducerIdRate, 2);
        assert_eq!((0..50_000).filter(|id| rates.admit_producer(*id, 0)).count(), 20);
        assert!(rates.admit_producer(0, 0), "rejected ids must not evict admitted ones");
        assert_eq!(rates.average(Limit::ProducerIdRate, 0), Some(2));
        assert!(rates.admit_producer(99, 11_000));
    }
}
