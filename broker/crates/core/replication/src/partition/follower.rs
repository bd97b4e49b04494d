//! The leader's view of one follower (`kafka.cluster.Replica`).

use barnabas_bugs::{Bug, is_seeded};

use super::{Brokers, FollowerFetch, FollowerFetchError, UNKNOWN_OFFSET};
use crate::ids::{BrokerEpoch, NodeId};

/// Follower state derived from its fetches in this leader epoch.
#[derive(Debug, Default)]
pub(super) struct Follower {
    end_offset: Option<i64>,
    log_start_offset: i64,
    cleaned_offset: Option<i64>,
    last_caught_up_ms: i64,
    last_fetch_ms: i64,
    leader_end_at_last_fetch: i64,
    /// Whether its last fetch [kept up](Self::keeps_up).
    kept_up: bool,
    broker_epoch: Option<BrokerEpoch>,
    eligible: bool,
}

impl Follower {
    /// Initial state under a new leader. ISR members are assumed to be caught up.
    pub(super) fn new(in_sync: bool, now_ms: i64) -> Self {
        Self {
            last_caught_up_ms: if in_sync { now_ms } else { 0 },
            last_fetch_ms: now_ms,
            ..Self::default()
        }
    }

    pub(super) fn fetched(
        &mut self,
        fetch: &FollowerFetch,
        now_ms: i64,
    ) -> Result<(), FollowerFetchError> {
        if let Some(current_epoch) = self.broker_epoch
            && fetch.broker_epoch.0 >= 0
            && fetch.broker_epoch < current_epoch
        {
            return Err(FollowerFetchError::StaleBrokerEpoch);
        }
        self.kept_up = self.keeps_up(fetch.fetch_offset, fetch.leader_end_offset);
        if fetch.fetch_offset >= fetch.leader_end_offset {
            self.last_caught_up_ms = self.last_caught_up_ms.max(now_ms);
        } else if self.kept_up {
            self.last_caught_up_ms = self.last_caught_up_ms.max(self.last_fetch_ms);
        }
        self.end_offset = Some(fetch.fetch_offset);
        self.log_start_offset = fetch.log_start_offset;
        self.cleaned_offset =
            Some(fetch.cleaned_offset.clamp(UNKNOWN_OFFSET, fetch.fetch_offset.max(0)));
        self.leader_end_at_last_fetch = fetch.leader_end_offset;
        self.last_fetch_ms = now_ms;
        self.broker_epoch = Some(fetch.broker_epoch);
        Ok(())
    }

    /// Records a repeated fetch at the log end that skipped this idle partition.
    pub(super) fn fetched_idle(&mut self, at_ms: i64) {
        self.last_caught_up_ms = self.last_caught_up_ms.max(at_ms);
        self.last_fetch_ms = self.last_fetch_ms.max(at_ms);
    }

    /// Whether the last fetch had this offset and broker epoch.
    pub(super) fn is_at(&self, offset: i64, broker_epoch: BrokerEpoch) -> bool {
        self.end_offset == Some(offset) && self.broker_epoch == Some(broker_epoch)
    }

    /// Whether `fetch_offset` has reached the leader's log end, now or as of the previous fetch.
    pub(super) fn keeps_up(&self, fetch_offset: i64, leader_end: i64) -> bool {
        fetch_offset >= leader_end
            || self.end_offset.is_some() && fetch_offset >= self.leader_end_at_last_fetch
    }

    /// Whether the follower is within one or two fetches of joining the ISR.
    pub(super) fn is_nearly_caught_up(&self) -> bool {
        self.kept_up
    }

    /// Updates ISR eligibility from the broker's registration.
    pub(super) fn refresh_eligibility(&mut self, node: NodeId, brokers: &dyn Brokers) {
        let registered = brokers.active_epoch(node);
        let fetched = self.broker_epoch;
        self.eligible = registered.is_some_and(|registered| {
            fetched.is_some_and(|fetched| fetched.0 == -1 || fetched == registered)
        });
        // Leader and controller both check the registration; either check would mask this bug.
        self.eligible |= is_seeded(Bug::IgnoreBrokerEpochs);
    }

    /// ISR eligibility as of the last [`Self::refresh_eligibility`].
    pub(super) fn is_eligible(&self) -> bool {
        self.eligible
    }

    /// The follower's log end, -1 before its first fetch.
    pub(super) fn end_offset(&self) -> i64 {
        self.end_offset.unwrap_or(-1)
    }

    /// The start of the follower's log, `None` before its first fetch.
    pub(super) fn log_start_offset(&self) -> Option<i64> {
        self.end_offset.map(|_| self.log_start_offset)
    }

    /// The cleaned offset reported in the follower's last fetch.
    pub(super) fn cleaned_offset(&self) -> i64 {
        self.cleaned_offset.unwrap_or(UNKNOWN_OFFSET)
    }

    pub(super) fn broker_epoch(&self) -> Option<BrokerEpoch> {
        self.broker_epoch
    }

    pub(super) fn last_caught_up_ms(&self) -> i64 {
        self.last_caught_up_ms
    }

    pub(super) fn is_caught_up(&self, leader_end: i64, now_ms: i64, lag_max_ms: i64) -> bool {
        self.end_offset == Some(leader_end) || now_ms - self.last_caught_up_ms <= lag_max_ms
    }

    /// Whether the follower is behind and has not fetched since `since_ms`.
    pub(super) fn is_silent(&self, leader_end: i64, since_ms: i64) -> bool {
        self.end_offset != Some(leader_end) && self.last_fetch_ms < since_ms
    }
}
