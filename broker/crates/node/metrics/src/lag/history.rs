//! A history of a partition's end offset, used to estimate record ages without reading records.

use std::collections::BTreeMap;

/// The largest lag that is checked for consisting of transaction markers only.
const MARKERS_MAX: usize = 32;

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

#[derive(Debug)]
pub(super) struct History {
    /// End offset samples, oldest first. Never empty.
    samples: Vec<Sample>,
    /// Whether there is a record at an offset, for the highest offsets that were probed.
    has_record: BTreeMap<i64, bool>,
}

impl History {
    pub(super) fn new(now_ms: i64, end: i64) -> Self {
        let samples = vec![Sample { from_ms: now_ms, until_ms: now_ms, end }];
        Self { samples, has_record: BTreeMap::new() }
    }

    /// The offset to probe for a group at `offset`. Only the end of an idle partition is probed.
    pub(super) fn next_probe(&self, offset: i64) -> Option<i64> {
        let last = self.samples.last().filter(|last| last.until_ms > last.from_ms)?;
        let next = self.skip_markers(offset);
        let is_near_end = next < last.end && last.end - offset <= MARKERS_MAX as i64;
        (is_near_end && !self.has_record.contains_key(&next)).then_some(next)
    }

    /// Notes that `markers` offsets from `offset` hold no record. With 0, `offset` holds one.
    pub(super) fn record_probe(&mut self, offset: i64, markers: usize) {
        let offsets = (offset..).take(markers.clamp(1, MARKERS_MAX));
        self.has_record.extend(offsets.map(|offset| (offset, markers == 0)));
        while self.has_record.len() > MARKERS_MAX {
            self.has_record.pop_first();
        }
    }

    fn skip_markers(&self, mut offset: i64) -> i64 {
        while self.has_record.get(&offset) == Some(&false) {
            offset += 1;
        }
        offset
    }

    /// Records the current end offset.
    pub(super) fn record(&mut self, now_ms: i64, end: i64) {
        // Drop higher samples after a truncation or topic recreation.
        self.samples.retain(|sample| sample.end <= end);
        self.has_record.retain(|offset, _| *offset < end);
        match self.samples.last_mut() {
            Some(last) if last.end == end => last.until_ms = now_ms,
            _ => self.samples.push(Sample { from_ms: now_ms, until_ms: now_ms, end }),
        }
        if self.samples.len() > SAMPLES_MAX {
            self.downsample(now_ms);
        }
    }

    /// The time of the latest sample.
    pub(super) fn sampled_ms(&self) -> i64 {
        self.samples.last().map_or(i64::MIN, |last| last.until_ms)
    }

    /// Estimates the age of the record at `offset`. The result is a lower bound for records older
    /// than the first sample, and 0 for offsets not yet written.
    pub(super) fn age_ms(&self, offset: i64, now_ms: i64) -> i64 {
        let offset = self.skip_markers(offset);
        let later = self.samples.partition_point(|sample| sample.end <= offset);
        let Some(after) = self.samples.get(later) else { return 0 };
        let before = later.checked_sub(1).and_then(|before| self.samples.get(before));
        let appended_ms = before.map_or(after.from_ms, |before| {
            let part = (offset - before.end) as f64 / (after.end - before.end) as f64;
            before.until_ms + ((after.from_ms - before.until_ms) as f64 * part) as i64
        });
        (now_ms - appended_ms).max(0)
    }

    /// Drops the sample whose neighbours are closest relative to its age. Keeps the first and last.
    fn downsample(&mut self, now_ms: i64) {
        let gap = |index: &usize| {
            let (before, after) = (self.samples[index - 1], self.samples[index + 1]);
            let age_ms = (now_ms - self.samples[*index].until_ms).max(1);
            (after.from_ms - before.until_ms) as f64 / age_ms as f64
        };
        let inner = 1..self.samples.len() - 1;
        let densest = inner.min_by(|a, b| gap(a).total_cmp(&gap(b)));
        if let Some(densest) = densest {
            self.samples.remove(densest);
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
        assert!(history.samples.len() <= SAMPLES_MAX);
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
        assert_eq!((history.samples.len(), history.age_ms(50, 40)), (2, 20));
        assert_eq!(history.sampled_ms(), 30);
    }

    #[test]
    fn markers_have_no_age() {
        let mut history = History::new(0, 2);
        assert_eq!(history.next_probe(1), None, "not known to be idle");
        history.record(10, 2);
        assert_eq!([0, 1, 2].map(|it| history.next_probe(it)), [Some(0), Some(1), None]);
        history.record_probe(0, 0);
        history.record_probe(1, 1);
        assert_eq!([0, 1].map(|it| history.next_probe(it)), [None, None]);
        assert_eq!([0, 1].map(|it| history.age_ms(it, 10)), [10, 0]);
        history.record(20, 3);
        assert_eq!(history.age_ms(1, 20), 10, "the age of the record after the marker");
    }
}
