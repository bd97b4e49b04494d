//! Connection creation rate quotas (`kafka.network.ConnectionQuotas`).

use std::collections::{BTreeMap, HashMap};
use std::net::IpAddr;
use std::time::Duration;

use crate::{Rate, RecentCache, Window};

/// Limits in connections per second. A missing entry means unlimited.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ConnectionRates {
    /// The combined limit for all client listeners.
    pub total: Option<f64>,
    /// Per-listener limits.
    pub by_listener: BTreeMap<String, f64>,
    /// The default per-IP limit.
    pub default_address: Option<f64>,
    /// Per-IP overrides.
    pub by_address: HashMap<IpAddr, f64>,
}

/// The decision on a new connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectionDecision {
    /// Serve the connection after pausing the listener for this duration.
    Admitted(Duration),
    /// Close the connection after this delay, which keeps the client from reconnecting immediately.
    Rejected(Duration),
}

/// Enforces connection rate limits. Delays are capped at one sample length.
#[derive(Debug)]
pub struct ConnectionRateLimiter {
    rates: ConnectionRates,
    window: Window,
    total: Rate,
    by_listener: BTreeMap<String, Rate>,
    by_address: RecentCache<IpAddr, Rate>,
}

impl ConnectionRateLimiter {
    /// Creates a limiter without limits.
    #[must_use]
    pub fn new(window: Window) -> Self {
        Self {
            rates: ConnectionRates::default(),
            window,
            total: Rate::default(),
            by_listener: BTreeMap::new(),
            by_address: RecentCache::default(),
        }
    }

    /// Changes the limits.
    pub fn set_rates(&mut self, rates: ConnectionRates) {
        self.by_listener.retain(|listener, _| rates.by_listener.contains_key(listener));
        self.rates = rates;
    }

    /// Records a new connection. `client` is its address, or `None` on an inter-node listener,
    /// where only the listener's own limit applies.
    pub fn add(
        &mut self,
        listener: &str,
        client: Option<IpAddr>,
        now_ms: i64,
    ) -> ConnectionDecision {
        let wait = client.map_or_default(|address| self.add_address(address, now_ms));
        if !wait.is_zero() {
            return ConnectionDecision::Rejected(wait);
        }
        let window = self.window;
        let measure = |rate: &mut Rate, limit: f64| record(rate, window, limit, now_ms);
        let total = self.rates.total.filter(|_| client.is_some());
        let broker_throttle = total.map(|limit| measure(&mut self.total, limit));
        let listener_throttle =
            self.rates.by_listener.get(listener).map(|limit| {
                measure(self.by_listener.entry(listener.to_owned()).or_default(), *limit)
            });
        ConnectionDecision::Admitted(broker_throttle.max(listener_throttle).unwrap_or_default())
    }

    /// Counts a connection against the rate of its address only. Returns zero if it is admitted,
    /// and otherwise how long to wait before closing it.
    pub fn add_address(&mut self, address: IpAddr, now_ms: i64) -> Duration {
        let ip_override = self.rates.by_address.get(&address).copied();
        let Some(limit) = ip_override.or(self.rates.default_address) else { return Duration::ZERO };
        let window = self.window;
        let rate = self.by_address.get(address, now_ms, window.length_ms());
        let wait = record(rate, window, limit, now_ms);
        if !wait.is_zero() {
            // A rejected connection does not use quota.
            rate.record(window, -1.0, now_ms);
        }
        wait
    }
}

/// Records one connection; returns the wait that brings the rate back to the limit.
fn record(rate: &mut Rate, window: Window, limit: f64, now_ms: i64) -> Duration {
    rate.record(window, 1.0, now_ms);
    rate.excess(window, limit, now_ms).min(window.sample)
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOW: Window = Window { samples: 11, sample: Duration::from_secs(1) };
    const ANN: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 0, 1));
    const BOB: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 0, 2));

    fn limiter(rates: ConnectionRates) -> ConnectionRateLimiter {
        let mut limiter = ConnectionRateLimiter::new(WINDOW);
        limiter.set_rates(rates);
        limiter
    }

    #[test]
    fn rejects_only_addresses_over_their_rate() {
        let by_address = HashMap::from([(BOB, 2.0)]);
        let rates =
            ConnectionRates { default_address: Some(1.0), by_address, ..Default::default() };
        let mut limiter = limiter(rates);
        let mut admitted = |address| {
            let mut connect = || limiter.add("clients", Some(address), 0);
            (0..50).filter(|_| matches!(connect(), ConnectionDecision::Admitted(_))).count()
        };
        assert_eq!((admitted(ANN), admitted(BOB)), (10, 20), "ten seconds of quota");
        assert_eq!(
            limiter.add("clients", Some(ANN), 0),
            ConnectionDecision::Rejected(WINDOW.sample)
        );
        assert_eq!(
            limiter.add("clients", Some(ANN), 11_000),
            ConnectionDecision::Admitted(Duration::ZERO)
        );
    }

    #[test]
    fn throttles_listener_over_total_rate() {
        let by_listener = BTreeMap::from([("nodes".to_owned(), 1.0)]);
        let rates = ConnectionRates { total: Some(2.0), by_listener, ..Default::default() };
        let mut limiter = limiter(rates);
        let now = ConnectionDecision::Admitted(Duration::ZERO);
        assert!((0..20).all(|_| limiter.add("clients", Some(ANN), 0) == now));
        let later = ConnectionDecision::Admitted(Duration::from_millis(500));
        assert_eq!(limiter.add("clients", Some(BOB), 0), later);
        assert!((0..10).all(|_| limiter.add("nodes", None, 0) == now), "the limit is separate");
        assert_eq!(limiter.add("nodes", None, 0), ConnectionDecision::Admitted(WINDOW.sample));
    }

    #[test]
    fn keeps_no_state_without_limits() {
        let mut limiter = limiter(ConnectionRates::default());
        assert_eq!(
            limiter.add("clients", Some(ANN), 0),
            ConnectionDecision::Admitted(Duration::ZERO)
        );
        assert!(limiter.by_address.is_empty() && limiter.by_listener.is_empty());
    }
}
