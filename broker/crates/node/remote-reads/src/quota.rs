//! The broker-wide rate limit of remote fetches (KIP-956).

use std::time::Duration;

use barnabas_metrics::ThrottleTimes;
use barnabas_partitions::{Prefetch, RemoteMiss};
use barnabas_replication::Throttle;
use barnabas_runtime::machine;
use tokio::sync::watch;

/// Throttled reads check again after this time at the latest, because the rate may have changed.
const RECHECK_MS: i64 = 1_000;

#[derive(Debug, Default)]
pub(crate) struct FetchQuota {
    pub(crate) throttle: Throttle,
    /// The timer that all throttled reads share.
    pause: Option<Prefetch>,
}

impl FetchQuota {
    /// Fails with [`RemoteMiss::Pending`] while the rate is exceeded.
    pub(crate) fn check(&mut self, times: &ThrottleTimes, now_ms: i64) -> Result<(), RemoteMiss> {
        let wait_ms = self.throttle.wait_ms(now_ms);
        times.record(wait_ms);
        let wait_ms = wait_ms.min(RECHECK_MS);
        if wait_ms == 0 {
            return Ok(());
        }
        self.pause.take_if(|pause| pause.is_done());
        let pause = self.pause.get_or_insert_with(|| {
            let (running, done) = watch::channel(());
            machine::spawn(async move {
                tokio::time::sleep(Duration::from_millis(wait_ms.unsigned_abs())).await;
                drop(running);
            });
            Prefetch::until(done)
        });
        Err(RemoteMiss::Pending(pause.clone()))
    }
}
