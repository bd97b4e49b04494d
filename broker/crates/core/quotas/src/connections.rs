//! How fast connections come (`kafka.network.ConnectionQuotas`).

use std::collections::{BTreeMap, HashMap};
use std::net::IpAddr;
use std::time::Duration;

use crate::{Rate, Recent, Window};

/// Connections that may come, a second. Without an entry, as many as want to.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ConnectionRates {
    /// To all listeners for clients together.
    pub total: Option<f64>,
    /// To single listeners.
    pub by_listener: BTreeMap<String, f64>,
    /// From each address without an entry of its own.
    pub default_address: Option<f64>,
    /// From single addresses.
    pub by_address: HashMap<IpAddr, f64>,
}

/// What to do with a connection that has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arrival {
    /// Serve it, after a wait in which the listener accepts nobody.
    Admitted(Duration),
    /// Close it, after a wait that keeps the client from coming again at once.
    Refused(Duration),
}

/// Measures the connections that come. No wait is longer than a sample.
#[derive(Debug)]
pub struct Arrivals {
    rates: ConnectionRates,
    window: Window,
    total: Rate,
    by_listener: BTreeMap<String, Rate>,
    by_address: Recent<IpAddr, Rate>,
}

impl Arrivals {
    /// None has come yet.
    #[must_use]
    pub fn new(window: Window) -> Self {
        Self {
            rates: ConnectionRates::default(),
            window,
            total: Rate::default(),
            by_listener: BTreeMap::new(),
            by_address: Recent::default(),
        }
    }

    /// Changes the limits.
    pub fn set_rates(&mut self, rates: ConnectionRates) {
        self.by_listener.retain(|listener, _| rates.by_listener.contains_key(listener));
        self.rates = rates;
    }

    /// A connection has come to a listener. `client` is its address, none if nodes use the listener
    /// among themselves: then only the listener's own limit counts.
    pub fn add(&mut self, listener: &str, client: Option<IpAddr>, now_ms: i64) -> Arrival {
        let wait = client.map(|address| self.add_address(address, now_ms)).unwrap_or_default();
        if !wait.is_zero() {
            return Arrival::Refused(wait);
        }
        let window = self.window;
        let measure = |rate: &mut Rate, limit: f64| record(rate, window, limit, now_ms);
        let total = self.rates.total.filter(|_| client.is_some());
        let of_all = total.map(|limit| measure(&mut self.total, limit));
        let of_listener =
            self.rates.by_listener.get(listener).map(|limit| {
                measure(self.by_listener.entry(listener.to_owned()).or_default(), *limit)
            });
        Arrival::Admitted(of_all.max(of_listener).unwrap_or_default())
    }

    /// Counts a connection against the rate of its address only. Returns zero if it is admitted,
    /// and otherwise how long to wait before closing it.
    pub fn add_address(&mut self, address: IpAddr, now_ms: i64) -> Duration {
        let own = self.rates.by_address.get(&address).copied();
        let Some(limit) = own.or(self.rates.default_address) else { return Duration::ZERO };
        let window = self.window;
        let rate = self.by_address.get(address, now_ms, window.length_ms());
        let wait = record(rate, window, limit, now_ms);
        if !wait.is_zero() {
            // It did not come in.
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

    fn arrivals(rates: ConnectionRates) -> Arrivals {
        let mut arrivals = Arrivals::new(WINDOW);
        arrivals.set_rates(rates);
        arrivals
    }

    #[test]
    fn an_address_that_comes_too_often_is_refused_and_others_are_not() {
        let by_address = HashMap::from([(BOB, 2.0)]);
        let rates =
            ConnectionRates { default_address: Some(1.0), by_address, ..Default::default() };
        let mut arrivals = arrivals(rates);
        let mut admitted = |address| {
            let mut come = || arrivals.add("clients", Some(address), 0);
            (0..50).filter(|_| matches!(come(), Arrival::Admitted(_))).count()
        };
        assert_eq!((admitted(ANN), admitted(BOB)), (10, 20), "as many as in ten seconds");
        assert_eq!(arrivals.add("clients", Some(ANN), 0), Arrival::Refused(WINDOW.sample));
        assert_eq!(arrivals.add("clients", Some(ANN), 11_000), Arrival::Admitted(Duration::ZERO));
    }

    #[test]
    fn a_listener_waits_when_all_clients_come_too_often() {
        let by_listener = BTreeMap::from([("nodes".to_owned(), 1.0)]);
        let rates = ConnectionRates { total: Some(2.0), by_listener, ..Default::default() };
        let mut arrivals = arrivals(rates);
        let now = Arrival::Admitted(Duration::ZERO);
        assert!((0..20).all(|_| arrivals.add("clients", Some(ANN), 0) == now));
        let later = Arrival::Admitted(Duration::from_millis(500));
        assert_eq!(arrivals.add("clients", Some(BOB), 0), later);
        assert!((0..10).all(|_| arrivals.add("nodes", None, 0) == now), "theirs is apart");
        assert_eq!(arrivals.add("nodes", None, 0), Arrival::Admitted(WINDOW.sample));
    }

    #[test]
    fn without_limits_nothing_is_remembered() {
        let mut arrivals = arrivals(ConnectionRates::default());
        assert_eq!(arrivals.add("clients", Some(ANN), 0), Arrival::Admitted(Duration::ZERO));
        assert!(arrivals.by_address.is_empty() && arrivals.by_listener.is_empty());
    }
}
