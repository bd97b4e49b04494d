//! Per-entity usage tracking for one quota type.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use crate::waits::ThrottleTimes;
use crate::{Client, Limits, NamedRate, RecentCache, TokenBucket, Window};

/// How long an idle, overdrawn bucket is retained
/// (`ClientQuotaManager.INACTIVE_SENSOR_EXPIRATION_TIME_SECONDS`).
const BUCKET_TTL_MS: i64 = 3_600_000;

/// Measures usage against a limit in units per second.
pub trait Meter {
    /// Creates an empty meter for a quota entity.
    fn new(entity: Client<'_>) -> Self;

    /// How long an idle meter must be retained, in milliseconds.
    fn ttl_ms(window: Window) -> i64;

    /// Records usage.
    fn record(&mut self, window: Window, limit: f64, amount: f64, now_ms: i64);

    /// The throttle time needed to get back within the limit.
    fn excess(&mut self, window: Window, limit: f64, now_ms: i64) -> Duration;
}

impl Meter for NamedRate {
    fn new(entity: Client<'_>) -> Self {
        Self::for_entity(entity)
    }

    fn ttl_ms(window: Window) -> i64 {
        window.length_ms().max(ThrottleTimes::TTL_MS)
    }

    fn record(&mut self, window: Window, _: f64, amount: f64, now_ms: i64) {
        self.rate.record(window, amount, now_ms);
    }

    fn excess(&mut self, window: Window, limit: f64, now_ms: i64) -> Duration {
        self.rate.excess(window, limit, now_ms)
    }
}

impl Meter for TokenBucket {
    fn new(_: Client<'_>) -> Self {
        Self::default()
    }

    fn ttl_ms(window: Window) -> i64 {
        window.length_ms().max(BUCKET_TTL_MS)
    }

    fn record(&mut self, window: Window, limit: f64, amount: f64, now_ms: i64) {
        self.take(window, limit, amount, now_ms);
    }

    fn excess(&mut self, window: Window, limit: f64, now_ms: i64) -> Duration {
        TokenBucket::excess(self, window, limit, now_ms)
    }
}

/// The limits of one quota type, with a meter per quota entity.
#[derive(Debug)]
pub struct Meters<M> {
    limits: Limits,
    window: Window,
    /// Keyed by the entity's hash, because names may be long.
    by_entity: RecentCache<u64, M>,
    hasher: RandomState,
}

impl<M: Meter> Meters<M> {
    /// Creates an empty set without limits.
    #[must_use]
    pub fn new(window: Window) -> Self {
        let (limits, by_entity, hasher) =
            (Limits::default(), RecentCache::default(), RandomState::new());
        Self { limits, window, by_entity, hasher }
    }

    /// The limits, for a change. Recorded usage is kept.
    pub fn limits_mut(&mut self) -> &mut Limits {
        &mut self.limits
    }

    /// Records a client's usage and returns its throttle time.
    pub fn record(&mut self, client: Client<'_>, amount: f64, now_ms: i64) -> Duration {
        let window = self.window;
        self.find(client, now_ms).map_or(Duration::ZERO, |(meter, limit)| {
            meter.record(window, limit, amount, now_ms);
            meter.excess(window, limit, now_ms)
        })
    }

    /// The client's current throttle time.
    pub fn excess(&mut self, client: Client<'_>, now_ms: i64) -> Duration {
        let window = self.window;
        let entry = self.find(client, now_ms);
        entry.map_or(Duration::ZERO, |(meter, limit)| meter.excess(window, limit, now_ms))
    }

    /// The largest burst that an otherwise idle client can use without being throttled.
    #[must_use]
    pub fn max_burst(&self, client: Client<'_>) -> Option<f64> {
        self.limits.find(client).map(|(_, limit)| self.window.max_burst(limit))
    }

    /// The meter and the limit of a client that has a quota. Counts as a use of the meter.
    pub fn find(&mut self, client: Client<'_>, now_ms: i64) -> Option<(&mut M, f64)> {
        let (entity, limit) = self.limits.find(client)?;
        let key = self.hasher.hash_one(entity);
        let ttl_ms = M::ttl_ms(self.window);
        let meter = self.by_entity.get_or_insert_with(key, now_ms, ttl_ms, || M::new(entity));
        Some((meter, limit))
    }

    /// The recently used meters, unordered.
    pub fn recent(&mut self, now_ms: i64) -> impl Iterator<Item = &mut M> {
        self.by_entity.values_mut(now_ms, M::ttl_ms(self.window))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Entity, Name, busiest};

    const WINDOW: Window = Window { samples: 11, sample: Duration::from_secs(1) };

    fn meters<M: Meter>(entity: Entity<'_>, limit: f64) -> Meters<M> {
        let mut meters = Meters::new(WINDOW);
        meters.limits_mut().set(entity, limit);
        meters
    }

    #[test]
    fn shares_user_limit_across_client_ids() {
        let mut meters: Meters<NamedRate> =
            meters(Entity { user: Some(Name::Default), client_id: None }, 100.0);
        let client = |user, client_id| Client { user, client_id };
        assert!(meters.record(client("ann", "a"), 1_000.0, 0).is_zero());
        assert!(meters.record(client("bob", "a"), 1_000.0, 0).is_zero());
        assert_eq!(meters.record(client("ann", "b"), 100.0, 0), Duration::from_secs(1));
        assert_eq!(meters.excess(client("ann", "c"), 0), Duration::from_secs(1));
    }

    #[test]
    fn max_burst_is_not_throttled() {
        let entity = Entity { user: None, client_id: Some(Name::Exact("app")) };
        let mut meters: Meters<NamedRate> = meters(entity, 100.0);
        let app = Client { user: "ann", client_id: "app" };
        let max = meters.max_burst(app).unwrap();
        assert!(meters.record(app, max, 0).is_zero());
        assert!(!meters.record(app, 1.0, 0).is_zero());
        assert_eq!(meters.max_burst(Client { client_id: "other", ..app }), None);
    }

    #[test]
    fn new_limits_apply_to_recorded_usage() {
        let entity = Entity { user: None, client_id: Some(Name::Default) };
        let mut meters: Meters<TokenBucket> = meters(entity, 1.0);
        let app = Client { user: "ann", client_id: "app" };
        assert_eq!(meters.record(app, 13.0, 0), Duration::from_secs(2));
        meters.limits_mut().set(entity, 2.0);
        assert_eq!(meters.excess(app, 0), Duration::from_secs(1));
    }

    #[test]
    fn idle_overdrawn_bucket_is_retained_and_refills() {
        let entity = Entity { user: Some(Name::Default), client_id: None };
        let mut meters: Meters<TokenBucket> = meters(entity, 1.0);
        let ann = Client { user: "ann", client_id: "app" };
        let bob = Client { user: "bob", ..ann };
        assert_eq!(meters.record(ann, 111.0, 0), Duration::from_secs(100));
        for second in 1..=60 {
            meters.record(bob, 1.0, second * 1_000);
        }
        assert_eq!(meters.excess(ann, 60_000), Duration::from_secs(40));
    }

    /// Returns the user, rate and throttle time of each reading, sorted by user.
    fn snapshot(meters: &mut Meters<NamedRate>, max: usize, now_ms: i64) -> Vec<(&str, f64, f64)> {
        let readings =
            busiest(meters.recent(now_ms).map(|it| it.read(WINDOW, now_ms)), max).into_iter();
        let mut snapshot: Vec<_> =
            readings.map(|it| (it.client.user, it.rate, it.wait_ms)).collect();
        snapshot.sort_unstable_by_key(|(user, ..)| *user);
        snapshot
    }

    #[test]
    fn ranks_by_throttle_time_before_rate() {
        let entity = Entity { user: Some(Name::Default), client_id: None };
        let mut meters: Meters<NamedRate> = meters(entity, 100.0);
        let client = |user| Client { user, client_id: "app" };
        for (user, bytes) in [("ann", 10.0), ("bob", 400.0), ("eve", 300.0), ("joe", 200.0)] {
            assert!(meters.record(client(user), bytes, 0).is_zero());
        }
        meters.find(client("ann"), 0).unwrap().0.record_throttle(Duration::from_millis(70), 0);
        let [ann, bob] = [("ann", 1.0, 70.0), ("bob", 40.0, 0.0)];
        assert_eq!(snapshot(&mut meters, 2, 0), [("", 50.0, 0.0), ann, bob]);
        assert_eq!(snapshot(&mut meters, 4, 0), [ann, bob, ("eve", 30.0, 0.0), ("joe", 20.0, 0.0)]);
        assert_eq!(snapshot(&mut meters, 4, 60_000)[0], ("ann", 0.0, 0.0));
        assert!(snapshot(&mut meters, 4, 120_000).is_empty(), "idle meters should be evicted");
    }

    #[test]
    fn long_names_are_aggregated() {
        let entity = Entity { user: Some(Name::Default), client_id: None };
        let mut meters: Meters<NamedRate> = meters(entity, 100.0);
        let long = "u".repeat(1_000);
        meters.record(Client { user: &long, client_id: "app" }, 500.0, 0);
        meters.record(Client { user: "ann", client_id: "app" }, 100.0, 0);
        assert_eq!(snapshot(&mut meters, 9, 0), [("", 50.0, 0.0), ("ann", 10.0, 0.0)]);
    }
}
