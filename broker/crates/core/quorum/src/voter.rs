//! Voters and voter sets.

use std::collections::BTreeMap;

use crate::{Endpoint, NodeId, ReplicaKey};

/// One voter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Voter {
    /// The voter's identity. Static voters have no directory id.
    pub key: ReplicaKey,
    /// The voter's controller endpoints.
    pub endpoints: Vec<Endpoint>,
    /// The lowest kraft.version that it supports.
    pub kraft_version_min: i16,
    /// The highest kraft.version that it supports.
    pub kraft_version_max: i16,
}

impl Voter {
    /// The endpoint on a listener.
    #[must_use]
    pub fn endpoint(&self, listener: &str) -> Option<&Endpoint> {
        self.endpoints.iter().find(|endpoint| endpoint.listener == listener)
    }
}

/// The nodes that elect leaders and commit records.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VoterSet {
    voters: BTreeMap<NodeId, Voter>,
}

impl VoterSet {
    /// Creates a set. If ids repeat, the last voter wins.
    #[must_use]
    pub fn new(voters: impl IntoIterator<Item = Voter>) -> Self {
        Self { voters: voters.into_iter().map(|voter| (voter.key.id, voter)).collect() }
    }

    /// The set with a voter added, or replaced if its id is there.
    #[must_use]
    pub fn with(mut self, voter: Voter) -> Self {
        self.voters.insert(voter.key.id, voter);
        self
    }

    /// The set without a voter.
    #[must_use]
    pub fn without(mut self, id: NodeId) -> Self {
        self.voters.remove(&id);
        self
    }

    /// All voters in the order of their ids.
    pub fn iter(&self) -> impl Iterator<Item = &Voter> {
        self.voters.values()
    }

    /// The number of voters.
    #[must_use]
    pub fn len(&self) -> usize {
        self.voters.len()
    }

    /// Whether the set is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.voters.is_empty()
    }

    /// The voter with that id, whatever its directory.
    #[must_use]
    pub fn by_id(&self, id: NodeId) -> Option<&Voter> {
        self.voters.get(&id)
    }

    /// Whether the replica is a voter. An entry without a directory matches by id alone.
    #[must_use]
    pub fn contains(&self, key: &ReplicaKey) -> bool {
        self.voters
            .get(&key.id)
            .is_some_and(|voter| voter.key.directory.is_none() || voter.key == *key)
    }

    /// Whether the replica is the one and only voter.
    #[must_use]
    pub fn is_only(&self, key: &ReplicaKey) -> bool {
        self.len() == 1 && self.contains(key)
    }

    /// The size of a majority.
    #[must_use]
    pub fn majority(&self) -> usize {
        self.len() / 2 + 1
    }
}
