//! Log cleaner configuration.

use std::time::Duration;

use barnabas_metadata::LiveConfig;
use barnabas_metadata::live::key;

/// Minimum size of the read and write buffers, bytes.
const BUFFER_MIN: usize = 4096;
/// Maximum size of all threads' read and write buffers together, bytes.
const IO_BYTES_MAX: usize = 64 << 20;
/// Maximum concurrent cleanings.
const THREADS_MAX: usize = 128;

/// The cleaners' configs.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct CleanerSettings {
    /// `log.cleaner.threads`; 0 also stands for `log.cleaner.enable=false`.
    pub threads: usize,
    /// `log.cleaner.backoff.ms`.
    pub backoff: Duration,
    /// `log.cleaner.dedupe.buffer.size`, shared by all threads.
    pub key_bytes: u64,
    /// `log.cleaner.io.buffer.load.factor`.
    pub load_factor: f64,
    /// `log.cleaner.io.buffer.size`, shared by all threads.
    pub io_bytes: usize,
    /// `log.cleaner.io.max.bytes.per.second`; `i64::MAX` no limit.
    pub max_bytes_per_second: i64,
}

impl CleanerSettings {
    /// Reads the current settings.
    #[must_use]
    pub fn new(live: &LiveConfig) -> Self {
        let number = |key| live.get::<i64>(key).max(0).unsigned_abs();
        let size = |key| usize::try_from(number(key)).unwrap_or(usize::MAX);
        let is_enabled = live.get(&key::LOG_CLEANER_ENABLE);
        Self {
            threads: if is_enabled { size(&key::LOG_CLEANER_THREADS).min(THREADS_MAX) } else { 0 },
            backoff: Duration::from_millis(number(&key::LOG_CLEANER_BACKOFF_MS)),
            key_bytes: number(&key::LOG_CLEANER_DEDUPE_BUFFER_SIZE),
            load_factor: live.get(&key::LOG_CLEANER_IO_BUFFER_LOAD_FACTOR),
            io_bytes: size(&key::LOG_CLEANER_IO_BUFFER_SIZE).min(IO_BYTES_MAX),
            max_bytes_per_second: live.get(&key::LOG_CLEANER_IO_MAX_BYTES_PER_SECOND) as i64,
        }
    }

    /// Offset map size per thread, bytes.
    pub(crate) fn key_bytes(&self) -> u64 {
        self.key_bytes / self.threads.max(1) as u64
    }

    /// Size of each thread's read buffer and write buffer, bytes.
    pub(crate) fn buffer_bytes(&self) -> usize {
        (self.io_bytes / self.threads.max(1) / 2).max(BUFFER_MIN)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clamps_values_that_size_allocations() {
        let names = ["log.cleaner.threads", "log.cleaner.io.buffer.size"];
        let file = names.map(|name| (name.to_owned(), i32::MAX.to_string()));
        let settings = CleanerSettings::new(&LiveConfig::new(std::sync::Arc::new(file.into())));
        assert_eq!((settings.threads, settings.io_bytes), (THREADS_MAX, IO_BYTES_MAX));
    }
}
