//! Control records of the metadata log, and their bytes (KIP-595, KIP-630, KIP-853).

mod codec;

#[cfg(test)]
mod tests;

use bytes::Bytes;

use crate::{NodeId, VoterSet};

/// The type in a control record's key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ControlType {
    /// The first record of an epoch.
    LeaderChange,
    /// The first record of a snapshot.
    SnapshotHeader,
    /// The last record of a snapshot.
    SnapshotFooter,
    /// The finalized kraft.version.
    KraftVersion,
    /// The voter set.
    Voters,
}

impl ControlType {
    /// The number in the key.
    #[must_use]
    pub fn code(self) -> i16 {
        match self {
            Self::LeaderChange => 2,
            Self::SnapshotHeader => 3,
            Self::SnapshotFooter => 4,
            Self::KraftVersion => 5,
            Self::Voters => 6,
        }
    }

    /// Converts from the type code. Returns `None` for types that the metadata log does not use.
    #[must_use]
    pub fn from_code(code: i16) -> Option<Self> {
        [
            Self::LeaderChange,
            Self::SnapshotHeader,
            Self::SnapshotFooter,
            Self::KraftVersion,
            Self::Voters,
        ]
        .into_iter()
        .find(|kind| kind.code() == code)
    }
}

/// A control record.
#[derive(Clone, Debug, PartialEq)]
pub enum ControlRecord {
    /// The first record of an epoch.
    LeaderChange(LeaderChange),
    /// The first record of a snapshot.
    SnapshotHeader(SnapshotHeader),
    /// The last record of a snapshot.
    SnapshotFooter,
    /// The finalized kraft.version.
    KraftVersion(i16),
    /// The voter set.
    Voters(VoterSet),
}

/// The result of an election.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LeaderChange {
    /// The node that won the election.
    pub leader: NodeId,
    /// All voters at the start of the epoch, however they voted.
    pub voters: Vec<NodeId>,
    /// The voters that granted their vote.
    pub granting: Vec<NodeId>,
}

/// The first record of a snapshot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SnapshotHeader {
    /// The append time of the last batch that the snapshot covers, in milliseconds.
    pub last_contained_log_timestamp_ms: i64,
}

/// A control record decoding error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ControlError {
    /// The record ends early.
    #[error("a control record ends early")]
    Truncated,
    /// The record type is not valid in the metadata log.
    #[error("control record type {0} is not valid in the metadata log")]
    UnknownType(i16),
    /// A version that this release cannot read.
    #[error("version {version} of control record type {kind} is not supported")]
    UnsupportedVersion {
        /// The type's number.
        kind: i16,
        /// The version that this release cannot read.
        version: i16,
    },
    /// A length or text is malformed.
    #[error("a control record is malformed")]
    Malformed,
}

impl ControlRecord {
    /// The record's type.
    #[must_use]
    pub fn kind(&self) -> ControlType {
        match self {
            Self::LeaderChange(_) => ControlType::LeaderChange,
            Self::SnapshotHeader(_) => ControlType::SnapshotHeader,
            Self::SnapshotFooter => ControlType::SnapshotFooter,
            Self::KraftVersion(_) => ControlType::KraftVersion,
            Self::Voters(_) => ControlType::Voters,
        }
    }

    /// The record's key: a version (0) and the type.
    #[must_use]
    pub fn key(&self) -> Bytes {
        let [high, low] = self.kind().code().to_be_bytes();
        Bytes::copy_from_slice(&[0, 0, high, low])
    }

    /// The record's value.
    #[must_use]
    pub fn value(&self) -> Bytes {
        codec::encode(self)
    }

    /// Decodes a control record.
    ///
    /// # Errors
    ///
    /// Fails if the bytes are malformed or have an unsupported type or version.
    pub fn decode(key: &[u8], value: &[u8]) -> Result<Self, ControlError> {
        let [_, _, high, low] = key.first_chunk::<4>().ok_or(ControlError::Truncated)?;
        let code = i16::from_be_bytes([*high, *low]);
        let kind = ControlType::from_code(code).ok_or(ControlError::UnknownType(code))?;
        codec::decode(kind, value)
    }
}
