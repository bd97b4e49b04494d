//! The broker's limit on the upload rate (KIP-956).

use std::sync::{Mutex, OnceLock};
use std::time::Duration;

use barnabas_metadata::LiveConfig;
use barnabas_metadata::live::key;
use barnabas_metrics::ThrottleTimes;
use barnabas_quotas::{TokenBucket, Window};
use barnabas_runtime::{Clock, Unpoisoned};

/// The longest sleep, so that a raised quota takes effect soon.
const SLEEP_MAX: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct CopyQuota {
    /// The window and the bytes per second, if there is a limit.
    limit: Mutex<Option<(Window, f64)>>,
    /// Held while waiting, so that uploads take turns.
    tokens: tokio::sync::Mutex<TokenBucket>,
    times: OnceLock<ThrottleTimes>,
}

impl CopyQuota {
    pub(crate) fn configure(&self, config: &LiveConfig, times: &ThrottleTimes) {
        self.times.get_or_init(|| times.clone());
        let rate = config.get(&key::REMOTE_COPY_MAX_BYTES_PER_SECOND);
        let seconds = config.get(&key::REMOTE_COPY_QUOTA_WINDOW_SECONDS).unsigned_abs();
        let samples = u32::try_from(config.get(&key::REMOTE_COPY_QUOTA_WINDOW_NUM)).unwrap_or(1);
        let window = Window { samples, sample: Duration::from_secs(seconds) };
        *self.limit.lock().unpoisoned() = (rate < i64::MAX).then_some((window, rate as f64));
    }

    /// Waits until the quota is not exceeded, and charges `bytes`.
    pub(crate) async fn acquire(&self, bytes: u64, clock: &dyn Clock) {
        let start_ms = clock.monotonic_ms();
        self.take(bytes, clock).await;
        if let Some(times) = self.times.get() {
            times.record(clock.monotonic_ms() - start_ms);
        }
    }

    async fn take(&self, bytes: u64, clock: &dyn Clock) {
        let mut tokens = self.tokens.lock().await;
        while let Some((window, rate)) = self.limit() {
            let now_ms = clock.monotonic_ms();
            let wait = tokens.excess(window, rate, now_ms);
            if wait.is_zero() {
                return tokens.take(window, rate, bytes as f64, now_ms);
            }
            tokio::time::sleep(wait.min(SLEEP_MAX)).await;
        }
    }

    fn limit(&self) -> Option<(Window, f64)> {
        *self.limit.lock().unpoisoned()
    }
}
