//! A change of the voters is acknowledged only after it is committed (KIP-853).
//!
//! A majority of two or more voters includes a follower, which confirms the change with a Fetch.
//! So some Fetch has to be sent between the request and its response.

use std::collections::BTreeSet;

use super::Finding;
use crate::history::ViolationKind;
use crate::network::VoterChange;

#[derive(Debug, Default)]
pub(super) struct Voters {
    /// The changes that were requested since the last Fetch of any node.
    unconfirmed: BTreeSet<VoterChange>,
}

impl Voters {
    pub(super) fn requested(&mut self, change: VoterChange) {
        self.unconfirmed.insert(change);
    }

    pub(super) fn fetched(&mut self) {
        self.unconfirmed.clear();
    }

    /// `removals`: the number of voters whose removal an administrator has ever requested. After
    /// two, the leader may be the only voter left, and commits alone.
    pub(super) fn changed(&self, change: VoterChange, removals: usize) -> Option<Finding> {
        let needs_follower = change.adds || removals < 2;
        (needs_follower && self.unconfirmed.contains(&change)).then(|| {
            let VoterChange { voter, adds, .. } = change;
            let what = if adds { "addition" } else { "removal" };
            let text = format!("the {what} of voter {voter} was acknowledged before any Fetch");
            (ViolationKind::VotersChangedEarly, text)
        })
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    #[test]
    fn requires_fetch_before_voter_change_ack() {
        let is_reported = |adds, removals, is_fetched| {
            let change = VoterChange { voter: 3, adds, sent: Instant::now() };
            let mut voters = Voters::default();
            voters.requested(change);
            if is_fetched {
                voters.fetched();
            }
            voters.changed(change, removals).is_some()
        };
        assert!(is_reported(true, 2, false) && is_reported(false, 1, false));
        assert!(!is_reported(true, 1, true) && !is_reported(false, 1, true));
        assert!(!is_reported(false, 2, false));
    }
}
