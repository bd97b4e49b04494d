//! Checks quorum elections: one vote per voter and one leader per epoch.

use std::collections::BTreeMap;

use super::Finding;
use crate::history::ViolationKind;
use crate::network::VoterKey;

#[derive(Debug, Default)]
pub(super) struct ElectionChecker {
    /// The chosen candidate, by voter and epoch.
    votes: BTreeMap<(VoterKey, i32), VoterKey>,
    leaders: BTreeMap<i32, i32>,
}

impl ElectionChecker {
    /// Records a granted vote.
    pub(super) fn voted(
        &mut self,
        voter: VoterKey,
        epoch: i32,
        candidate: VoterKey,
    ) -> Option<Finding> {
        let first = *self.votes.entry((voter, epoch)).or_insert(candidate);
        (first != candidate).then(|| {
            let (voter, first, candidate) = (voter.0, first.0, candidate.0);
            let text = format!("{voter} voted for {first} and {candidate} in epoch {epoch}");
            (ViolationKind::VotedTwice, text)
        })
    }

    /// Records a leader announcement.
    pub(super) fn leads(&mut self, epoch: i32, leader: i32) -> Option<Finding> {
        let first = *self.leaders.entry(epoch).or_insert(leader);
        let text = || format!("{first} and {leader} are controllers of epoch {epoch}");
        (first != leader).then(|| (ViolationKind::TwoControllers, text()))
    }
}
