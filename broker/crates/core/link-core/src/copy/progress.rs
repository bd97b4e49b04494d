//! What a leader knows about the copy of one partition.

use std::collections::VecDeque;
use std::sync::Arc;

use barnabas_metadata::link::{CopyGaps, Cutover, Problem};

/// How long a fetch counts as evidence of the source's state.
const VERIFIED_MS: i64 = 5_000;
/// Shorter problems, such as leader elections, are not reported.
const PROBLEM_GRACE_MS: i64 = 5_000;
const SAMPLES_MAX: usize = 16;

/// The progress of a partition in one local leader epoch.
#[derive(Debug, Default)]
pub struct Progress {
    /// The source's last known high watermark.
    pub source_end: Option<i64>,
    /// The source's last known log start offset.
    pub source_start: i64,
    /// A source epoch that cannot be appended until the topic's epoch floor exceeds it.
    pub needed_epoch: Option<i32>,
    /// Why copying has stopped for good.
    pub fault: Option<Problem>,
    /// What the first copy went past, or waits to go past.
    pub gaps: CopyGaps,
    /// The committed seal.
    pub sealed: Option<Cutover>,
    verified_ms: Option<i64>,
    /// The copy has everything that the source had at this time.
    caught_up_ms: Option<i64>,
    /// When this leader fetched the first batch of a blank copy.
    started_ms: Option<i64>,
    last_batch_ms: Option<i64>,
    /// Times and source end offsets that the copy has not reached, oldest first.
    samples: VecDeque<(i64, i64)>,
    problem: Option<(i64, Arc<Problem>)>,
}

impl Progress {
    /// The state for the next local leader epoch, in which the log may differ.
    #[must_use]
    pub fn for_next_epoch(&self) -> Self {
        let Self { source_end, gaps, started_ms, .. } = *self;
        Self { source_end, gaps, started_ms, ..Self::default() }
    }

    /// Records that a fetch sent at `sent_ms` found the copy to be a prefix of the source.
    pub fn on_verified(&mut self, log_end: i64, source_end: i64, sent_ms: i64) {
        (self.source_end, self.verified_ms, self.problem) = (Some(source_end), Some(sent_ms), None);
        if log_end >= source_end {
            self.samples.clear();
            self.caught_up_ms = Some(sent_ms);
            return;
        }
        while let Some(&(at_ms, end)) = self.samples.front()
            && end <= log_end
        {
            self.caught_up_ms = Some(at_ms);
            self.samples.pop_front();
        }
        self.samples.push_back((sent_ms, source_end));
        if self.samples.len() > SAMPLES_MAX {
            // Dropping the sample with the closest neighbours keeps the rest evenly spaced.
            let span = |index: &usize| self.samples[index + 1].0 - self.samples[index - 1].0;
            let densest = (1..SAMPLES_MAX).min_by_key(span).unwrap_or(1);
            self.samples.remove(densest);
        }
    }

    /// Records an append. `batch_ms` is the last batch's timestamp, on the monotonic clock.
    pub fn on_appended(&mut self, was_blank: bool, batch_ms: Option<i64>, sent_ms: i64) {
        self.last_batch_ms = batch_ms;
        if was_blank {
            self.started_ms = Some(sent_ms);
        }
    }

    /// Records that the copy must be compared with the source again.
    pub fn on_unverified(&mut self) {
        self.verified_ms = None;
    }

    /// Records a transient problem, which lasts until the next verified fetch.
    pub fn on_problem(&mut self, problem: Arc<Problem>, now_ms: i64) {
        let since_ms = self.problem.as_ref().map_or(now_ms, |(since_ms, _)| *since_ms);
        (self.problem, self.verified_ms) = (Some((since_ms, problem)), None);
    }

    /// The transient problem, if it has lasted long enough to be reported.
    #[must_use]
    pub fn problem(&self, now_ms: i64) -> Option<&Problem> {
        let (since_ms, problem) = self.problem.as_ref()?;
        (now_ms - since_ms >= PROBLEM_GRACE_MS).then_some(problem.as_ref())
    }

    /// Whether a recent fetch found the copy to be a prefix of the source.
    #[must_use]
    pub fn is_verified(&self, now_ms: i64) -> bool {
        self.fault.is_none() && self.verified_ms.is_some_and(|at_ms| now_ms - at_ms < VERIFIED_MS)
    }

    /// The time since the source ended where the copy ends now. Until the copy reaches an observed
    /// end offset, the age of its last batch serves as an estimate.
    #[must_use]
    pub fn lag_ms(&self, now_ms: i64) -> Option<i64> {
        if self.is_verified(now_ms) && self.samples.is_empty() {
            return Some(0);
        }
        let estimate = self.last_batch_ms.zip(self.samples.front());
        let estimate_ms = estimate.map(|(batch_ms, oldest)| batch_ms.min(oldest.0));
        self.caught_up_ms.or(estimate_ms).map(|at_ms| now_ms.saturating_sub(at_ms))
    }

    /// Whether the source may have removed a tombstone or marker for a record that the copy holds.
    /// `stored_ms` is the time at which the whole topic was started or last caught up.
    #[must_use]
    pub fn may_miss_removals(&self, stored_ms: i64, delete_retention_ms: i64, now_ms: i64) -> bool {
        let own_ms = self.caught_up_ms.max(self.started_ms).unwrap_or(i64::MIN);
        now_ms.saturating_sub(own_ms.max(stored_ms)) > delete_retention_ms
    }
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::link::Reason;

    use super::*;

    #[test]
    fn measures_steady_lag_with_bounded_samples() {
        let mut progress = Progress::default();
        for at_ms in (0..=600_000).step_by(100) {
            progress.on_verified(at_ms, at_ms + 60_000, at_ms);
            assert!(progress.samples.len() <= SAMPLES_MAX);
        }
        assert!((60_000..70_000).contains(&progress.lag_ms(600_000).unwrap()));
    }

    #[test]
    fn lag_grows_without_fetches() {
        let mut progress = Progress::default();
        assert_eq!(progress.lag_ms(0), None);
        progress.on_verified(5, 5, 0);
        assert_eq!((progress.lag_ms(900), progress.is_verified(900)), (Some(0), true));
        assert_eq!((progress.lag_ms(9_000), progress.is_verified(9_000)), (Some(9_000), false));
    }

    #[test]
    fn only_catching_up_extends_compaction_deadline() {
        let mut progress = Progress::default();
        progress.on_appended(false, Some(900), 900);
        progress.on_verified(4, 5, 900);
        assert!(!progress.may_miss_removals(0, 1_000, 1_000));
        assert!(progress.may_miss_removals(0, 1_000, 1_001));
        progress.on_verified(5, 9, 950);
        assert!(!progress.may_miss_removals(0, 1_000, 1_900));
    }

    #[test]
    fn start_of_copy_outlives_leader_epoch() {
        let mut progress = Progress::default();
        progress.on_appended(true, None, 5_000);
        assert!(!progress.for_next_epoch().may_miss_removals(0, 1_000, 6_000));
        assert!(progress.for_next_epoch().may_miss_removals(0, 1_000, 6_001));
    }

    #[test]
    fn reports_only_lasting_problems() {
        let (reason, mut progress) = (Reason::SourceUnreachable, Progress::default());
        let problem = Arc::new(Problem { reason, subject: String::new(), message: String::new() });
        progress.on_problem(Arc::clone(&problem), 0);
        progress.on_problem(problem, 4_000);
        assert!(progress.problem(4_000).is_none());
        assert!(progress.problem(5_000).is_some());
        progress.on_verified(0, 0, 6_000);
        assert!(progress.problem(6_000).is_none());
    }
}
