//! Replication progress tracked by the leader.

use std::collections::BTreeMap;

use crate::{NodeId, ReplicaKey, VoterSet};

/// The progress of one replica.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Replica {
    /// The last fetch offset, which is the replica's durable log end.
    pub(crate) end_offset: Option<i64>,
    pub(crate) last_fetch_ms: Option<u64>,
    pub(crate) last_caught_up_ms: Option<u64>,
    /// The leader's end at the replica's previous Fetch.
    leader_end_at_last_fetch: i64,
}

impl Replica {
    /// Records a Fetch. A replica that has reached the leader's end offset as of its previous Fetch
    /// was caught up at that time.
    fn fetched(&mut self, now_ms: u64, offset: i64, leader_end: i64) {
        if offset >= leader_end {
            self.last_caught_up_ms = Some(now_ms);
        } else if let Some(previous) = self.last_fetch_ms
            && offset >= self.leader_end_at_last_fetch
        {
            self.last_caught_up_ms = self.last_caught_up_ms.max(Some(previous));
        }
        self.end_offset = Some(offset);
        self.last_fetch_ms = Some(now_ms);
        self.leader_end_at_last_fetch = leader_end;
    }
}

/// The progress of all replicas except the leader.
#[derive(Debug, Default)]
pub(crate) struct ReplicaTracker {
    replicas: BTreeMap<ReplicaKey, Replica>,
}

impl ReplicaTracker {
    /// Records a Fetch. An unknown replica is added only if `remember` is set.
    pub(crate) fn fetched(
        &mut self,
        key: ReplicaKey,
        now_ms: u64,
        offset: i64,
        leader_end: i64,
        remember: bool,
    ) {
        if let Some(replica) = self.replicas.get_mut(&key) {
            replica.fetched(now_ms, offset, leader_end);
        } else if remember {
            self.replicas.entry(key).or_default().fetched(now_ms, offset, leader_end);
        }
    }

    /// The voter's progress. A voter without a directory id is matched by node id.
    pub(crate) fn voter_progress(&self, voter: &ReplicaKey) -> Replica {
        if voter.directory.is_some() {
            return self.replicas.get(voter).copied().unwrap_or_default();
        }
        self.replicas
            .iter()
            .filter(|(key, _)| key.id == voter.id)
            .max_by_key(|(_, replica)| replica.last_fetch_ms)
            .map_or_default(|(_, replica)| *replica)
    }

    /// The key of the replica that most recently fetched with this node id.
    pub(crate) fn latest_key(&self, id: NodeId) -> Option<ReplicaKey> {
        let any = |id| ReplicaKey { id, directory: None };
        let candidates = self.replicas.range(any(id)..any(NodeId(id.0.saturating_add(1))));
        candidates.max_by_key(|(_, replica)| replica.last_fetch_ms).map(|(key, _)| *key)
    }

    pub(crate) fn len(&self) -> usize {
        self.replicas.len()
    }

    pub(crate) fn observers<'a>(
        &'a self,
        voters: &'a VoterSet,
    ) -> impl Iterator<Item = (&'a ReplicaKey, &'a Replica)> {
        self.replicas.iter().filter(|(key, _)| !voters.contains(key))
    }

    /// Removes observers that have not fetched since `since_ms`.
    pub(crate) fn expire_observers(&mut self, voters: &VoterSet, since_ms: u64) {
        self.replicas.retain(|key, replica| {
            voters.contains(key) || replica.last_fetch_ms.is_some_and(|at| at > since_ms)
        });
    }

    /// The offset replicated to a majority of voters. The leader is included only if it is a voter.
    pub(crate) fn committed(&self, voters: &VoterSet, leader: NodeId, leader_end: i64) -> i64 {
        let mut ends: Vec<i64> = voters
            .iter()
            .map(|voter| {
                if voter.key.id == leader {
                    leader_end
                } else {
                    self.voter_progress(&voter.key).end_offset.unwrap_or(0)
                }
            })
            .collect();
        ends.sort_unstable_by(|a, b| b.cmp(a));
        ends.get(ends.len() / 2).copied().unwrap_or(0)
    }

    /// Voters but the leader, the most caught up first.
    pub(crate) fn successors(&self, voters: &VoterSet, leader: NodeId) -> Vec<ReplicaKey> {
        let mut others: Vec<ReplicaKey> =
            voters.iter().map(|voter| voter.key).filter(|key| key.id != leader).collect();
        others.sort_by_key(|key| (std::cmp::Reverse(self.voter_progress(key).end_offset), key.id));
        others
    }
}
