//! Who has which partition, in groups whose coordinator assigns them (KIP-848).
//!
//! A coordinator gives a partition to another member when the one before has given it up, has left
//! or was silent for a session. A member cannot know when its session ends. So it counts only for a
//! short while after each heartbeat that was answered.

use std::collections::BTreeMap;

use tokio::time::Instant;

use super::{History, Kind, Partition};

/// By group and partition: the members that have it, and until when that is certain.
#[derive(Debug, Default)]
pub(super) struct Holders(BTreeMap<(String, Partition), BTreeMap<String, Instant>>);

impl History {
    /// A member has a partition, and nobody else may get it before `until`.
    pub fn holds(&self, group: &str, partition: &Partition, member: &str, until: Instant) {
        let now = Instant::now();
        if until <= now {
            // The answer took too long to say anything.
            return;
        }
        let mut state = self.state();
        let holders = state.holders.0.entry((group.to_owned(), partition.clone())).or_default();
        holders.retain(|_, until| *until > now);
        let is_new = holders.insert(member.to_owned(), until).is_none();
        let other = holders.keys().find(|holder| holder.as_str() != member).cloned();
        // A coordinator that forgot the group gives everything out anew.
        if let Some(other) = other.filter(|_| is_new && self.promise.durable) {
            let text = format!("{group}: {member} was given {partition}, which {other} has");
            state.accuse(Kind::TwoOwners, text);
        }
    }

    /// A member gives up a partition, and is about to say so.
    pub fn gives_up(&self, group: &str, partition: &Partition, member: &str) {
        let key = (group.to_owned(), partition.clone());
        if let Some(holders) = self.state().holders.0.get_mut(&key) {
            holders.remove(member);
        }
    }

    /// Whether somebody has each of the partitions.
    #[must_use]
    pub fn are_held(&self, group: &str, partitions: &[Partition]) -> bool {
        let (state, now) = (self.state(), Instant::now());
        partitions.iter().all(|partition| {
            let holders = state.holders.0.get(&(group.to_owned(), partition.clone()));
            holders.is_some_and(|holders| holders.values().any(|until| *until > now))
        })
    }

    /// A member's request of an epoch that is over was answered.
    pub fn answered_old_epoch(&self, group: &str, what: &str, epoch: i32, newest: i32) {
        if self.promise.durable {
            let text = format!("{group}: {what} of epoch {epoch} was accepted in epoch {newest}");
            self.violation(Kind::NotFenced, text);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::history::Promise;
    use crate::trace::Trace;

    const LONG: Duration = Duration::from_secs(2);

    #[tokio::test(start_paused = true)]
    async fn a_partition_has_one_member_until_that_gives_it_up_or_is_silent() {
        let history = History::new(Trace::new(false), Promise { durable: true });
        let partition = Partition::new("t", 0);
        let holds =
            |member: &str| history.holds("group", &partition, member, Instant::now() + LONG);
        let is_held = || history.are_held("group", std::slice::from_ref(&partition));
        assert!(!is_held());
        holds("a");
        holds("a");
        history.gives_up("group", &partition, "a");
        assert!(!is_held());
        holds("b");
        assert!(is_held());
        tokio::time::sleep(LONG).await;
        assert!(!is_held());
        holds("c");
        assert_eq!(history.violations(), []);
        holds("d");
        holds("d");
        let kinds: Vec<Kind> = history.violations().iter().map(|found| found.kind).collect();
        assert_eq!(kinds, [Kind::TwoOwners]);
    }
}
