//! Partition ownership in groups with server-side assignment (KIP-848).
//!
//! A coordinator reassigns a partition once its owner has released it, left or timed out. A member
//! cannot tell when its session expires, so ownership is assumed only for a short time after each
//! successful heartbeat.

use std::collections::BTreeMap;

use tokio::time::Instant;

use super::{History, Partition, ViolationKind};

/// Owners by group and partition, with the time until which ownership is guaranteed.
#[derive(Debug, Default)]
pub(super) struct Holders(BTreeMap<(String, Partition), BTreeMap<String, Instant>>);

impl History {
    /// Records that a member owns a partition exclusively until `until`.
    pub fn record_ownership(
        &self,
        group: &str,
        partition: &Partition,
        member: &str,
        until: Instant,
    ) {
        let now = Instant::now();
        if until <= now {
            // The response arrived too late to guarantee anything.
            return;
        }
        let mut state = self.state();
        let holders = state.holders.0.entry((group.to_owned(), partition.clone())).or_default();
        holders.retain(|_, until| *until > now);
        let is_new = holders.insert(member.to_owned(), until).is_none();
        let other = holders.keys().find(|holder| holder.as_str() != member).cloned();
        // A coordinator that lost the group reassigns everything.
        if let Some(other) = other.filter(|_| is_new && self.guarantees.durable) {
            let text = format!("{group}: {member} was assigned {partition}, which {other} owns");
            state.report(ViolationKind::TwoOwners, text);
        }
    }

    /// Records that a member releases a partition, before it notifies the coordinator.
    pub fn record_release(&self, group: &str, partition: &Partition, member: &str) {
        let key = (group.to_owned(), partition.clone());
        if let Some(holders) = self.state().holders.0.get_mut(&key) {
            holders.remove(member);
        }
    }

    /// Whether every partition has an owner.
    #[must_use]
    pub fn are_all_owned(&self, group: &str, partitions: &[Partition]) -> bool {
        let (state, now) = (self.state(), Instant::now());
        partitions.iter().all(|partition| {
            let holders = state.holders.0.get(&(group.to_owned(), partition.clone()));
            holders.is_some_and(|holders| holders.values().any(|until| *until > now))
        })
    }

    /// Records that a request with a stale member epoch was accepted.
    pub fn accepted_stale_epoch(&self, group: &str, what: &str, epoch: i32, newest: i32) {
        if self.guarantees.durable {
            let text = format!("{group}: {what} of epoch {epoch} was accepted in epoch {newest}");
            self.violation(ViolationKind::NotFenced, text);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::history::ClusterGuarantees;
    use crate::trace::Trace;

    const LONG: Duration = Duration::from_secs(2);

    #[tokio::test(start_paused = true)]
    async fn ownership_is_exclusive_until_release_or_timeout() {
        let history = History::new(Trace::new(false), ClusterGuarantees { durable: true });
        let partition = Partition::new("t", 0);
        let holds = |member: &str| {
            history.record_ownership("group", &partition, member, Instant::now() + LONG);
        };
        let is_held = || history.are_all_owned("group", std::slice::from_ref(&partition));
        assert!(!is_held());
        holds("a");
        holds("a");
        history.record_release("group", &partition, "a");
        assert!(!is_held());
        holds("b");
        assert!(is_held());
        tokio::time::sleep(LONG).await;
        assert!(!is_held());
        holds("c");
        assert_eq!(history.violations(), []);
        holds("d");
        holds("d");
        let kinds: Vec<ViolationKind> =
            history.violations().iter().map(|found| found.kind).collect();
        assert_eq!(kinds, [ViolationKind::TwoOwners]);
    }
}
