//! Logs peers that cannot be resolved or reached, and their recovery.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::{Dialer, PeerStream};
use futures::future::BoxFuture;
use tokio::time::Instant;

/// The minimum time between two warnings about the same address.
const LOG_INTERVAL: Duration = Duration::from_secs(60);
/// An attempt that is cancelled after this long is reported as a timeout.
const TIMEOUT_MIN: Duration = Duration::from_secs(1);
/// The most addresses that are tracked. The oldest outage is evicted first.
const OUTAGES_MAX: usize = 1024;

type Address = (String, u16);

/// Logs the start and the end of each outage once, however many connections it affects. A peer
/// that flaps is logged at most once a minute. Wrap the TCP dialer in it, below TLS and SASL.
#[derive(Debug)]
pub struct LoggingDialer {
    inner: Arc<dyn Dialer>,
    outages: Mutex<BTreeMap<Address, Outage>>,
}

/// The last logged outage of an address.
#[derive(Debug)]
struct Outage {
    since: Instant,
    recovered_at: Option<Instant>,
}

impl LoggingDialer {
    /// Wraps `inner`.
    #[must_use]
    pub fn wrap(inner: Arc<dyn Dialer>) -> Arc<dyn Dialer> {
        Arc::new(Self { inner, outages: Mutex::default() })
    }

    fn failed(&self, address: &Address, started: Instant, error: &io::Error) {
        let mut outages = self.outages.lock().unpoisoned();
        if let Some(last) = outages.get(address) {
            // An attempt from before the recovery belongs to the previous outage.
            let is_new = last.recovered_at.is_some_and(|recovered_at| recovered_at <= started);
            if !is_new || last.since.elapsed() < LOG_INTERVAL {
                return;
            }
        } else if outages.len() >= OUTAGES_MAX {
            let oldest = outages.values().map(|outage| outage.since).min();
            outages.retain(|_, outage| Some(outage.since) != oldest);
        }
        outages.insert(address.clone(), Outage { since: Instant::now(), recovered_at: None });
        let (host, port) = address;
        tracing::warn!(host, port, %error, "failed to connect to peer");
    }

    fn connected(&self, address: &Address) {
        if let Some(outage) = self.outages.lock().unpoisoned().get_mut(address)
            && outage.recovered_at.is_none()
        {
            outage.recovered_at = Some(Instant::now());
            let ((host, port), outage_secs) = (address, outage.since.elapsed().as_secs());
            // Logged at the level of the failure, so that no filter shows only one of the two.
            tracing::warn!(host, port, outage_secs, "peer is reachable again");
        }
    }
}

impl Dialer for LoggingDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let (connecting, address) = (self.inner.dial(host, port), (host.to_owned(), port));
        Box::pin(async move {
            let started = Instant::now();
            let mut guard = TimeoutGuard { dialer: self, address: Some(&address), started };
            let result = connecting.await;
            guard.address.take();
            match &result {
                Ok(_) => self.connected(&address),
                Err(error) => self.failed(&address, started, error),
            }
            result
        })
    }
}

/// Detects timeouts, which callers enforce by dropping the attempt.
struct TimeoutGuard<'a> {
    dialer: &'a LoggingDialer,
    /// `None` once the attempt has completed.
    address: Option<&'a Address>,
    started: Instant,
}

impl Drop for TimeoutGuard<'_> {
    fn drop(&mut self) {
        if let Some(address) = self.address
            && self.started.elapsed() >= TIMEOUT_MIN
        {
            self.dialer.failed(address, self.started, &io::ErrorKind::TimedOut.into());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use tokio::time::{sleep, timeout};

    use super::*;

    #[derive(Debug, Default)]
    struct MockNetwork {
        is_up: AtomicBool,
    }

    impl Dialer for MockNetwork {
        fn dial(&self, host: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
            if host == "silent" {
                return Box::pin(std::future::pending());
            }
            Box::pin(async {
                if !self.is_up.load(Ordering::Relaxed) {
                    return Err(io::Error::other("unknown host"));
                }
                Ok(Box::new(tokio::io::duplex(1).0) as Box<dyn PeerStream>)
            })
        }
    }

    #[tokio::test(start_paused = true)]
    async fn logs_each_outage_and_recovery_once() {
        let log = tempfile::NamedTempFile::new().unwrap();
        let subscriber = tracing_subscriber::fmt().with_max_level(tracing::Level::WARN);
        let subscriber = subscriber.with_writer(log.reopen().unwrap()).finish();
        let _guard = tracing::subscriber::set_default(subscriber);
        let count = |text: &str| std::fs::read_to_string(log.path()).unwrap().matches(text).count();
        let network = Arc::new(MockNetwork::default());
        let dialer = LoggingDialer::wrap(Arc::clone(&network) as _);
        let dial = async |is_up: bool| {
            network.is_up.store(is_up, Ordering::Relaxed);
            for _ in 0..3 {
                assert_eq!(dialer.dial("b1", 9092).await.is_ok(), is_up);
            }
            (count("unknown host"), count("reachable again"))
        };
        assert_eq!(dial(true).await, (0, 0));
        assert_eq!(dial(false).await, (1, 0));
        for is_up in [true, false, true, false] {
            assert_eq!(dial(is_up).await, (1, 1), "flapping must be rate-limited");
        }
        for _ in 0..2 {
            sleep(LOG_INTERVAL).await;
            assert_eq!(dial(false).await, (2, 1));
        }
        for (limit, warnings) in [(TIMEOUT_MIN / 2, 0), (TIMEOUT_MIN, 1)] {
            assert!(timeout(limit, dialer.dial("silent", 9092)).await.is_err());
            assert_eq!(count("timed out"), warnings);
        }
    }
}
