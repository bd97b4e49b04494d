//! Leader bookkeeping: flushed offset, high watermark and check quorum.

use super::Raft;
use crate::role::Role;
use crate::{Action, ControlRecord, LogView, ReplicaKey};

impl Raft {
    pub(super) fn on_log_changed(
        &mut self,
        now_ms: u64,
        log: &impl LogView,
        control: &[(i64, ControlRecord)],
    ) {
        for (offset, record) in control {
            self.history.apply(*offset, record);
        }
        if !control.is_empty() {
            self.voters_changed(now_ms);
        }
        self.flushed_end_offset = self.flushed_end_offset.min(log.end().offset);
        match &mut self.role {
            Role::Leader(leader) => {
                leader.voters_appended |= !control.is_empty();
                if control.iter().any(|(_, record)| matches!(record, ControlRecord::Voters(_))) {
                    self.change_appended();
                }
                self.complete_parked(log, false);
            }
            Role::Follower(role) => role.log_busy = false,
            _ => {}
        }
        if matches!(self.role, Role::Follower(_)) {
            self.follow_log_change(log);
        }
    }

    /// Resets the timers that depend on the voter set. They applied to the previous set, or were
    /// unused while the leader was the only voter.
    fn voters_changed(&mut self, now_ms: u64) {
        let voter = self.is_voter();
        let timeout = self.election_timeout();
        let check_quorum_ms = self.check_quorum_ms();
        match &mut self.role {
            Role::Unattached(role) if !voter => role.election_at_ms = u64::MAX,
            Role::Unattached(role) if role.election_at_ms == u64::MAX => {
                role.election_at_ms = now_ms + timeout;
            }
            Role::Leader(leader) => {
                leader.fetched_voters.clear();
                leader.check_quorum_at_ms = now_ms + check_quorum_ms;
            }
            _ => {}
        }
    }

    pub(super) fn on_flushed(&mut self, now_ms: u64, log: &impl LogView, end_offset: i64) {
        self.flushed_end_offset = end_offset.min(log.end().offset);
        match &self.role {
            Role::Leader(_) => self.advance_high_watermark(log),
            Role::Follower(_) => self.follow_flushed(now_ms, log),
            _ => {}
        }
    }

    /// Commits the records that are durable on a majority, once they include a record of the
    /// current epoch. Records of older epochs alone could still be overwritten (Raft, figure 8).
    pub(super) fn advance_high_watermark(&mut self, log: &impl LogView) {
        let voters = self.history.voters();
        let Role::Leader(leader) = &mut self.role else { return };
        let committed =
            leader.progress.committed(voters, self.config.node, self.flushed_end_offset);
        let advanced = committed > leader.epoch_start_offset
            && self.high_watermark.is_none_or(|current| committed > current);
        if !advanced {
            return;
        }
        let first = !std::mem::replace(&mut leader.established, true);
        self.high_watermark = Some(committed);
        self.out.push(Action::HighWatermark { offset: committed });
        if first {
            self.out.push(Action::LeadershipEstablished { epoch: self.epoch });
        }
        self.complete_parked(log, true);
    }

    /// A leader that was removed from the voters leads until that is committed.
    pub(super) fn resign_if_removed(&mut self, now_ms: u64) {
        let removed = matches!(&self.role, Role::Leader(leader) if leader.voters_appended)
            && !self.history.voters().contains(&self.key())
            && self.history.voters_offset() < self.high_watermark;
        if removed {
            self.become_resigned(now_ms);
        }
    }

    /// Records contact with a voter for check quorum. A leader without contact to a majority
    /// resigns, so that its clients find the new leader.
    pub(super) fn record_contact(&mut self, now_ms: u64, key: ReplicaKey) {
        let voters = self.history.voters();
        if !voters.contains(&key) {
            return;
        }
        let leader_count = usize::from(voters.contains(&self.config.key()));
        let majority = voters.majority();
        let timeout = self.check_quorum_ms();
        let Role::Leader(leader) = &mut self.role else { return };
        leader.fetched_voters.insert(key.id);
        if leader.fetched_voters.len() + leader_count >= majority {
            leader.fetched_voters.clear();
            leader.check_quorum_at_ms = now_ms + timeout;
        }
    }

    pub(super) fn check_quorum_applies(&self) -> bool {
        !self.history.voters().is_only(&self.config.key())
    }
}
