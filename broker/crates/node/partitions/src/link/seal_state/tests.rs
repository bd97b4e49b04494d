//! Compares the rules with the true state of every short log, wherever it ends and starts.

use std::collections::BTreeMap;

use super::*;

const FLOOR: i32 = 100;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Batch {
    Idempotent(u8),
    Transactional(u8),
    Commit(u8),
    Abort(u8),
    Reset,
}

#[derive(Clone, Copy, Debug)]
struct Producer {
    last_offset: Option<i64>,
    open_from: Option<i64>,
}

/// A log with one offset per batch, whose first `copied` batches are the source's.
#[derive(Debug)]
struct History {
    form: SealForm,
    batches: Vec<Batch>,
    copied: usize,
    /// The number of copied batches and of those of the seal.
    sealed: usize,
}

/// Every sequence of up to `length` batches of two producers, whose ids both clusters use.
fn workloads(length: usize) -> Vec<Vec<Batch>> {
    use Batch::{Commit, Idempotent, Transactional};
    let Some(shorter) = length.checked_sub(1).map(workloads) else { return vec![Vec::new()] };
    let kinds = [Idempotent(0), Transactional(1), Transactional(2), Commit(1)];
    let longer = shorter.iter().flat_map(|rest| kinds.map(|first| [&[first], &rest[..]].concat()));
    std::iter::once(Vec::new()).chain(longer).collect()
}

impl History {
    fn new(form: SealForm, copied: &[Batch], local: &[Batch]) -> Self {
        let mut history = Self { form, batches: copied.to_vec(), copied: copied.len(), sealed: 0 };
        let open =
            history.producers(copied.len()).into_iter().filter(|it| it.1.open_from.is_some());
        history.batches.extend(open.map(|(id, _)| Batch::Abort(id)));
        history.batches.extend((form == SealForm::Record).then_some(Batch::Reset));
        history.sealed = history.batches.len();
        history.batches.extend(local);
        history
    }

    /// The producer state of a log that ends at `end`.
    fn producers(&self, end: usize) -> BTreeMap<u8, Producer> {
        let mut producers = BTreeMap::new();
        for (offset, batch) in (0..).zip(&self.batches[..end]) {
            if offset == self.copied as i64 && self.sealed == self.copied {
                producers.clear();
            }
            let (last_offset, open_from) = (Some(offset), Some(offset));
            let idle = Producer { last_offset: None, open_from: None };
            match *batch {
                Batch::Idempotent(id) => {
                    producers.entry(id).or_insert(idle).last_offset = last_offset;
                }
                Batch::Transactional(id) => {
                    let it = producers.entry(id).or_insert(idle);
                    *it = Producer { last_offset, open_from: it.open_from.or(open_from) };
                }
                Batch::Commit(id) | Batch::Abort(id) => *producers.entry(id).or_insert(idle) = idle,
                Batch::Reset => {}
            }
            if offset + 1 == self.sealed as i64 && self.sealed > self.copied {
                producers.clear();
            }
        }
        producers
    }

    fn summary(&self, start: usize, end: usize) -> LogSummary {
        let (producers, copied) = (self.producers(end), self.copied as i64);
        let open = || producers.values().filter(|it| it.open_from.is_some());
        LogSummary {
            start_offset: start as i64,
            end_offset: end as i64,
            first_local_offset: (end > self.copied).then_some(copied.max(start as i64)),
            has_epochs: end > 0,
            has_local_batch: end > self.copied,
            producers: producers.len(),
            last_produced_offset: producers.values().filter_map(|it| it.last_offset).max(),
            first_open_offset: open().filter_map(|it| it.open_from).min(),
            has_copied_transaction: open().any(|it| it.last_offset < Some(copied)),
        }
    }

    fn link(&self, access: TopicAccess) -> LinkSettings {
        let cutover_offset = (access == TopicAccess::Released).then_some(self.copied as i64);
        LinkSettings { access, epoch_floor: FLOOR, cutover_offset, seal: self.form }
    }

    fn expected(&self, end: usize) -> SealState {
        let is_open = self.producers(end).values().any(|it| it.open_from.is_some());
        match self.form {
            _ if end >= self.sealed && end > self.copied => SealState::Complete,
            SealForm::Epoch if !is_open => SealState::Implied,
            _ => SealState::Missing,
        }
    }
}

fn for_each_history(check: impl Fn(&History)) {
    for form in [SealForm::Record, SealForm::Epoch] {
        for copied in workloads(3) {
            workloads(2).iter().for_each(|local| check(&History::new(form, &copied, local)));
        }
    }
}

#[test]
fn finds_seal_wherever_log_ends() {
    for_each_history(|history| {
        for end in 0..=history.batches.len() {
            let (log, expected) = (history.summary(0, end), history.expected(end));
            let state = |access| seal_state(history.link(access), &log);
            assert_eq!(state(TopicAccess::Released), expected, "{history:?} to {end}");
            if end <= history.sealed {
                assert_eq!(state(TopicAccess::Sealing), expected, "{history:?} to {end}");
            }
            let copying = [TopicAccess::Claiming, TopicAccess::Mirroring].map(state);
            assert_eq!(copying, [SealState::Copying; 2]);
        }
    });
}

#[test]
fn finds_seal_wherever_log_starts() {
    for_each_history(|history| {
        let link = history.link(TopicAccess::Released);
        for end in 0..=history.batches.len() {
            // A leader appends a seal at once, and the log start does not pass the high watermark.
            let is_partial = (history.copied..history.sealed).contains(&end);
            for start in 0..=if is_partial { history.copied } else { end } {
                let log = history.summary(start, end);
                assert_eq!(seal_state(link, &log), history.expected(end), "{history:?}, {log:?}");
                let cutover = cutover_offset(link, log.start_offset, log.first_local_offset);
                let is_retained = (start..end).contains(&history.copied);
                assert_eq!(cutover, is_retained.then_some(history.copied as i64), "{log:?}");
            }
        }
    });
}

#[test]
fn follower_restarts_only_without_records_and_with_source_producers() {
    for_each_history(|history| {
        for end in 0..=history.batches.len() {
            let log = history.summary(0, end);
            let is_foreign = end <= history.copied && log.producers > 0;
            assert_eq!(may_miss_seal(&log, log.end_offset), is_foreign, "{log:?}");
            assert!(!may_miss_seal(&log, log.end_offset - 1), "{log:?}");
        }
    });
}
