//! A history of a partition's end offset, used to estimate record ages without reading records.

/// Samples kept per partition. Older samples are sparser, so ages are accurate to about 20%, from
/// minutes to days.
const SAMPLES_MAX: usize = 24;

/// A period in which the end offset was constant.
#[derive(Clone, Copy, Debug)]
struct Sample {
    from_ms: i64,
    until_ms: i64,
    end: i64,
}

/// End offset samples, oldest first. Never empty.
#[derive(Debug)]
pub(super) struct History(Vec<Sample>);

impl History {
    pub(super) fn new(now_ms: i64, end: i64) -> Self {
        Self(vec![Sample { from_ms: now_ms, until_ms: now_ms, end }])
    }

    /// Records the current end offset.
    pub(super) fn record(&mut self, now_ms: i64, end: i64) {
        // Drop higher samples after a truncation or topic recreation.
        self.0.retain(|sample| sample.end <= end);
        match self.0.last_mut() {
            Some(last) if last.end == end => last.until_ms = now_ms,
            _ => self.0.push(Sample { from_ms: now_ms, until_ms: now_ms, end }),
        }
        if self.0.len() > SAMPLES_MAX {
            self.downsample(now_ms);
        }
    }

    /// The time of the latest sample.
    pub(super) fn sampled_ms(&self) -> i64 {
        self.0.last().map_or(i64::MIN, |last| last.until_ms)
    }

    /// Estimates the age of the record at `offset`. The result is a lower bound for records older
    /// than the first sample, and 0 for offsets not yet written.
    pub(super) fn age_ms(&self, offset: i64, now_ms: i64) -> i64 {
        let later = self.0.partition_point(|sample| sample.end <= offset);
        let Some(after) = self.0.get(later) else { return 0 };
        let before = later.checked_sub(1).and_then(|before| self.0.get(before));
        let appended_ms = before.map_or(after.from_ms, |before| {
            let part = (offset - before.end) as f64 / (after.end - before.end) as f64;
            before.until_ms + ((after.from_ms - before.until_ms) as f64 * part) as i64
        });
        (now_ms - appended_ms).max(0)
    }

    /// Drops the sample whose neighbours are closest relative to its age. Keeps the first and last.
    fn downsample(&mut self, now_ms: i64) {
        let gap = |index: &usize| {
            let (before, after) = (self.0[index - 1], self.0[index + 1]);
            let age_ms = (now_ms - self.0[*index].until_ms).max(1);
            (after.from_ms - before.until_ms) as f64 / age_ms as f64
        };
        let inner = 1..self.0.len() - 1;
        let densest = inner.min_by(|a, b| gap(a).total_cmp(&gap(b)));
        if let Some(densest) = densest {
            self.0.remove(densest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn interpolates_record_age() {
        let mut history = History::new(0, 100);
        for (now_ms, end) in [(10, 200), (20, 200), (30, 200), (40, 300)] {
            history.record(now_ms, end);
        }
        assert_eq!(history.age_ms(300, 50), 0, "unwritten offset should have age 0");
        assert_eq!(history.age_ms(250, 50), 15);
        assert_eq!(history.age_ms(200, 50), 20, "appended after the pause");
        assert_eq!(history.age_ms(150, 50), 45);
        assert_eq!(history.age_ms(7, 50), 50, "at least as old as the first sample");
    }

    #[test]
    fn error_stays_within_20_percent_for_days() {
        let (mut history, step_ms, steps) = (History::new(0, 0), 8_000, 30_000);
        let mut ends = vec![0];
        for step in 1..=steps {
            // The rate triples every other half hour.
            let records = if step / 225 % 2 == 0 { 1 } else { 3 };
            ends.push(ends.last().unwrap() + records);
            history.record(step * step_ms, *ends.last().unwrap());
        }
        assert!(history.0.len() <= SAMPLES_MAX);
        for ago in [10, 100, 1_000, 10_000] {
            let offset = ends[usize::try_from(steps - ago).unwrap()];
            let age_ms = history.age_ms(offset, steps * step_ms);
            let error_ms = (age_ms - ago * step_ms).abs();
            assert!(error_ms * 5 <= ago * step_ms, "{ago} steps ago: {age_ms} ms");
        }
    }

    #[test]
    fn truncation_drops_higher_samples() {
        let mut history = History::new(0, 100);
        history.record(10, 200);
        history.record(20, 50);
        history.record(30, 60);
        assert_eq!((history.0.len(), history.age_ms(50, 40)), (2, 20));
        assert_eq!(history.sampled_ms(), 30);
    }
}
