//! What is under way to end transactions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use barnabas_runtime::Unpoisoned;
use barnabas_transactions::TopicPartition;

/// Partitions in which transactions are to end, each with the id of the producer.
pub(super) type Endings = BTreeSet<(i64, TopicPartition)>;

/// Something that is done once at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Errand {
    /// To look which transactions of a shard are decided.
    Look { shard: i32 },
    /// To have the markers of a shard's transactions written by a leader.
    Write { shard: i32, leader: i32 },
    /// To wait until partitions without a leader may have one.
    Wait { shard: i32 },
}

#[derive(Debug, Default)]
pub(super) struct Errands {
    /// Each with whether more of the same has come up since it began.
    under_way: Mutex<BTreeMap<Errand, bool>>,
    /// What leaders have refused. They are asked again after a pause, and meanwhile for the others.
    refused: Mutex<Endings>,
    /// Shards and leaders: the shard has taken note of markers there since the last look at it.
    noted: Mutex<BTreeSet<(i32, i32)>>,
}

impl Errands {
    /// Begins an errand. One that is under way is noted to be due again.
    pub(super) fn begin(&self, errand: Errand) -> bool {
        let mut errands = self.under_way.lock().unpoisoned();
        let before = errands.insert(errand, false);
        if before.is_some() {
            errands.insert(errand, true);
        }
        before.is_none()
    }

    /// Begins to write at a leader what the look that is under way has found.
    ///
    /// A look waits for replicas, and meanwhile its markers may be written. Then it is repeated
    /// instead: a second marker would end the next transaction of a client that keeps its epoch.
    pub(super) fn begin_write(&self, shard: i32, leader: i32) -> bool {
        let write = Errand::Write { shard, leader };
        if !self.begin(write) {
            return false;
        }
        // The errand before this one has ended, so that it takes no more notes.
        let is_outdated = self.noted.lock().unpoisoned().contains(&(shard, leader));
        if is_outdated {
            self.end(write);
            self.begin(Errand::Look { shard });
        }
        !is_outdated
    }

    /// A look finds the markers that a shard lacks. The caller has the shard's lock.
    pub(super) fn looked(&self, shard: i32) {
        self.noted.lock().unpoisoned().retain(|(of, _)| *of != shard);
    }

    /// A shard takes note of markers that a leader has written. The caller has the shard's lock.
    pub(super) fn noted(&self, shard: i32, leader: i32) {
        self.noted.lock().unpoisoned().insert((shard, leader));
    }

    /// Ends an errand. Returns whether it is due again.
    pub(super) fn end(&self, errand: Errand) -> bool {
        self.under_way.lock().unpoisoned().remove(&errand).unwrap_or(false)
    }

    /// Puts aside what a leader has refused. Returns what was not put aside before: the caller has
    /// to [`Self::retry`] that after a pause.
    pub(super) fn put_aside(&self, refused: Endings) -> Endings {
        let mut aside = self.refused.lock().unpoisoned();
        refused.into_iter().filter(|ending| aside.insert(ending.clone())).collect()
    }

    pub(super) fn retry(&self, refused: &Endings) {
        self.refused.lock().unpoisoned().retain(|ending| !refused.contains(ending));
    }

    pub(super) fn is_put_aside(&self, ending: &(i64, TopicPartition)) -> bool {
        self.refused.lock().unpoisoned().contains(ending)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_errand_is_done_once_at_a_time_and_again_for_what_came_meanwhile() {
        let errands = Errands::default();
        let errand = Errand::Look { shard: 1 };
        assert!(errands.begin(errand) && !errands.begin(errand));
        assert!(errands.begin(Errand::Write { shard: 1, leader: 2 }));
        assert!(errands.end(errand), "asked for while it was under way");
        assert!(errands.begin(errand));
        assert!(!errands.end(errand));
    }

    #[test]
    fn markers_that_were_written_during_a_look_are_not_written_again() {
        let errands = Errands::default();
        let (shard, leader) = (1, 2);
        let (look, write) = (Errand::Look { shard }, Errand::Write { shard, leader });
        assert!(errands.begin(write) && errands.begin(look));
        errands.looked(shard);
        errands.noted(shard, leader);
        assert!(!errands.end(write));
        assert!(!errands.begin_write(shard, leader));
        assert!(errands.begin_write(shard, 3), "other leaders do not wait");
        assert!(errands.end(look), "the look may have found new markers, too");
        assert!(errands.begin(look));
        errands.looked(shard);
        assert!(errands.begin_write(shard, leader));
        assert!(!errands.end(look));
    }

    #[test]
    fn what_was_refused_has_one_who_tries_it_again() {
        let errands = Errands::default();
        let ending = |partition| (7, TopicPartition { topic: "t".into(), partition });
        let first = errands.put_aside(Endings::from([ending(0)]));
        let second = errands.put_aside(Endings::from([ending(0), ending(1)]));
        assert_eq!(first, Endings::from([ending(0)]));
        assert_eq!(second, Endings::from([ending(1)]), "the other has somebody already");
        errands.retry(&first);
        assert!(!errands.is_put_aside(&ending(0)) && errands.is_put_aside(&ending(1)));
    }
}
