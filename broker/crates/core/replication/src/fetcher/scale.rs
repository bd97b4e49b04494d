//! The number of fetchers for one leader while `num.replica.fetchers` is not set.

/// Fetchers for a busy leader.
const BUSY_FETCHERS: u8 = 4;
/// The most fetchers for one leader.
const FETCHERS_MAX: u8 = 32;
/// The period over which the fetchers' busy time is measured.
const BUSY_WINDOW_MS: i64 = 1_000;
/// A response is large from this fraction of the response limit: 2 MiB by default.
const LARGE_DIVISOR: usize = 5;
/// A response is small below this fraction: 256 KiB by default.
const SMALL_DIVISOR: usize = 40;
/// This many consecutive large responses make a leader busy.
const BUSY_ROUNDS: u32 = 8;
/// Longer rounds suggest a saturated link or disk, which more connections would not help.
const ROUND_MAX_MS: i64 = 1_000;
/// A leader is no longer busy after only small responses for this long.
const QUIET_MS: i64 = 10_000;
/// The time with one fetcher after an additional one has failed. Each failure delays commits.
const RETRY_MS: i64 = 300_000;

/// Chooses between one fetcher, which needs the fewest rounds, and several, which each have a TCP
/// window and can use a core.
#[derive(Clone, Copy, Debug, Default)]
pub struct FetcherScale {
    partition_max_bytes: i32,
    response_max_bytes: i32,
    /// Busy time alone adds no fetchers beyond this number.
    cores: u8,
    fetchers: u8,
    /// One bit for each fetcher that has yet to reassign its partitions.
    unbalanced: u32,
    large_rounds: u32,
    window_start_ms: i64,
    /// The time that all fetchers have spent appending in this window.
    busy_ms: i64,
    /// When the last response arrived that was not small.
    loaded_ms: i64,
    /// When an additional fetcher last failed.
    failed_ms: Option<i64>,
    next_index: usize,
}

impl FetcherScale {
    /// Takes `replica.fetch.max.bytes`, `replica.fetch.response.max.bytes` and the broker's cores.
    #[must_use]
    pub fn new(partition_max_bytes: i32, response_max_bytes: i32, cores: usize) -> Self {
        let cores = u8::try_from(cores).unwrap_or(u8::MAX).min(FETCHERS_MAX);
        Self { partition_max_bytes, response_max_bytes, cores, fetchers: 1, ..Self::default() }
    }

    /// Records that a fetcher has spent `busy_ms` on a response with `partitions`. Appending is
    /// about half of its work, so fetchers that append for 40 % of the time are doubled.
    pub fn record_busy(&mut self, partitions: usize, busy_ms: i64, now_ms: i64) {
        self.busy_ms += busy_ms;
        let window_ms = now_ms - self.window_start_ms;
        if window_ms < BUSY_WINDOW_MS {
            return;
        }
        let percent = 100 * std::mem::take(&mut self.busy_ms) / window_ms;
        self.window_start_ms = now_ms;
        if percent >= 20 {
            self.loaded_ms = now_ms;
        }
        if partitions > 1 && percent >= 40 * i64::from(self.fetchers) {
            self.grow((2 * self.fetchers).min(self.cores), now_ms);
        }
    }

    /// Records a response to fetcher `index` with `bytes` of records in `partitions` partitions.
    /// Returns whether that fetcher must reassign its partitions.
    pub fn record(&mut self, index: usize, partitions: usize, bytes: usize, now_ms: i64) -> bool {
        let limit = self.response_max_bytes.unsigned_abs() as usize;
        let is_prompt = now_ms - self.loaded_ms <= ROUND_MAX_MS;
        if bytes > limit / SMALL_DIVISOR {
            self.loaded_ms = now_ms;
        }
        if now_ms - self.loaded_ms >= QUIET_MS {
            self.reset();
        }
        if index >= usize::from(self.fetchers) {
            return true;
        }
        let is_large = partitions > 1 && bytes >= limit / LARGE_DIVISOR && !self.has_failed(now_ms);
        self.large_rounds = if is_large && is_prompt { self.large_rounds + 1 } else { 0 };
        if self.large_rounds >= BUSY_ROUNDS {
            self.large_rounds = 0;
            self.grow(BUSY_FETCHERS, now_ms);
        }
        let unbalanced = self.unbalanced;
        self.unbalanced &= !(1 << index);
        self.unbalanced != unbalanced
    }

    /// Returns to one fetcher.
    pub fn reset(&mut self) {
        (self.fetchers, self.unbalanced, self.large_rounds) = (1, 0, 0);
    }

    /// Returns to one fetcher for a while, because the leader may not accept more connections.
    pub fn back_off(&mut self, now_ms: i64) {
        self.reset();
        self.failed_ms = Some(now_ms);
    }

    /// The fetcher for the next partition. Round robin, because the partition numbers of one leader
    /// often share a remainder.
    pub fn assign(&mut self) -> usize {
        self.next_index = (self.next_index + 1) % usize::from(self.fetchers);
        self.next_index
    }

    /// One fetcher's share of the response limit, but enough for one partition.
    #[must_use]
    pub fn max_bytes(&self) -> i32 {
        let share = self.response_max_bytes / i32::from(self.fetchers);
        share.max(self.partition_max_bytes.min(self.response_max_bytes))
    }

    fn grow(&mut self, fetchers: u8, now_ms: i64) {
        if fetchers > self.fetchers && !self.has_failed(now_ms) {
            self.unbalanced = (1 << self.fetchers) - 1;
            self.fetchers = fetchers;
        }
    }

    fn has_failed(&self, now_ms: i64) -> bool {
        self.failed_ms.is_some_and(|failed_ms| now_ms - failed_ms < RETRY_MS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spreads_partitions_while_busy() {
        let mut scale = FetcherScale::new(100, 1_000, 2);
        let moves: Vec<i64> = (1..20).filter(|ms| scale.record(0, 2, 200, *ms)).collect();
        assert_eq!(moves, [8]);
        assert_eq!(([(); 4].map(|()| scale.assign()), scale.max_bytes()), ([1, 2, 3, 0], 250));
        assert!(!scale.record(1, 1, 50, 9_000));
        assert!(!scale.record(2, 0, 0, 18_000), "another fetcher had load");
        assert!(!scale.record(0, 1, 10, 19_000));
        assert!(scale.record(1, 0, 0, 19_001) && scale.record(2, 2, 200, 19_002));
        assert_eq!(([(); 2].map(|()| scale.assign()), scale.max_bytes()), ([0, 0], 1_000));
    }

    #[test]
    fn doubles_busy_fetchers_up_to_the_cores() {
        // The load keeps this many tenths of a core appending, in responses of a few bytes.
        for (cores, load, expected) in
            [(1, 100, 1), (6, 100, 6), (64, 3, 1), (64, 20, 8), (64, 900, 32)]
        {
            let mut scale = FetcherScale::new(100, 1_000, cores);
            let mut moves = 0;
            for step in 1..3_000 {
                let now_ms = 10 * step;
                scale.record_busy(2, load, now_ms);
                moves += u32::from(scale.record(0, 2, 1, now_ms));
            }
            assert_eq!(scale.fetchers, expected, "{cores} cores, {load} tenths");
            assert_eq!(moves, expected.next_power_of_two().ilog2());
            assert!(scale.record(1, 0, 0, 50_000) && scale.fetchers == 1);
        }
    }

    #[test]
    fn waits_before_spreading_again_after_failure() {
        let mut scale = FetcherScale::new(100, 1_000, 2);
        assert!((1..20).any(|ms| scale.record(0, 2, 200, ms)));
        scale.back_off(20);
        assert!(scale.record(2, 2, 200, 21));
        let spread_ms = (22..2 * RETRY_MS).find(|ms| scale.record(0, 2, 200, *ms));
        assert_eq!(spread_ms, Some(RETRY_MS + 27));
    }

    #[test]
    fn keeps_one_fetcher_for_one_partition_light_load_or_slow_rounds() {
        for (partitions, bytes, round_ms) in [(1, 1_000, 1), (16, 199, 1), (16, 1_000, 1_001)] {
            let mut scale = FetcherScale::new(100, 1_000, 2);
            assert!(!(1..100).any(|round| scale.record(0, partitions, bytes, round * round_ms)));
        }
    }
}
