//! The stored [`Revocation`] and [`Block`] of each user that has one.

use imbl::OrdMap;
use imbl::ordmap::DiffItem;

use crate::block::Block;
use crate::record::MetadataRecord;
use crate::reserved::StoredEntry;
use crate::revocation::{Revocation, certificate_number};

/// The least time for which an entry is kept.
const KEPT_MS: i64 = 24 * 3_600_000;

/// Revocations and blocks by user name.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RevocationsImage {
    users: OrdMap<String, Stored>,
    blocks: OrdMap<String, Block>,
}

/// Stored as `RAISED_MS REVOCATION`.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Stored {
    /// When the controller stored the number.
    raised_ms: i64,
    revocation: Revocation,
}

impl RevocationsImage {
    /// The number of users with a revocation.
    #[must_use]
    pub fn count(&self) -> usize {
        self.users.len()
    }

    /// A user's revocation.
    #[must_use]
    pub fn get(&self, user: &str) -> Option<Revocation> {
        self.users.get(user).map(|stored| stored.revocation)
    }

    /// A user's number, which is 0 without a revocation.
    #[must_use]
    pub fn number(&self, user: &str) -> i64 {
        self.get(user).map_or(0, |revocation| revocation.number)
    }

    /// When a user's number was last raised.
    #[must_use]
    pub fn raised_ms(&self, user: &str) -> Option<i64> {
        self.users.get(user).map(|stored| stored.raised_ms)
    }

    /// All revocations, in the order of their users.
    pub fn iter(&self) -> impl Iterator<Item = (&str, Revocation)> {
        self.users.iter().map(|(user, stored)| (user.as_str(), stored.revocation))
    }

    /// Whether the user's client certificate with this serial number is revoked.
    #[must_use]
    pub fn rejects(&self, user: &str, serial: &[u8], now_ms: i64) -> bool {
        self.users.get(user).is_some_and(|stored| {
            certificate_number(serial) < stored.revocation.certificates
                && !stored.is_expired(now_ms)
        })
    }

    /// The users whose entry is new or differs from `earlier`. Skips what the two share.
    pub fn changed_since<'a>(&'a self, earlier: &'a Self) -> impl Iterator<Item = &'a str> {
        earlier.users.diff(&self.users).filter_map(|item| match item {
            DiffItem::Add(user, _) | DiffItem::Update { new: (user, _), .. } => Some(user.as_str()),
            DiffItem::Remove(..) => None,
        })
    }

    /// The record that merges `revocation` into the user's, unless that covers it.
    #[must_use]
    pub fn record(
        &self,
        user: &str,
        revocation: Revocation,
        now_ms: i64,
    ) -> Option<MetadataRecord> {
        let old = self.users.get(user).copied().unwrap_or_default();
        let is_raised = revocation.number > old.revocation.number;
        let raised_ms = if is_raised { now_ms } else { old.raised_ms };
        let new = Stored { raised_ms, revocation: old.revocation.merge(revocation) };
        (new != old).then(|| new.record(user))
    }

    /// The users whose revocation can no longer affect anything.
    pub fn expired(&self, now_ms: i64) -> impl Iterator<Item = &str> {
        let expired = self.users.iter().filter(move |(_, stored)| stored.is_expired(now_ms));
        expired.map(|(user, _)| user.as_str())
    }

    /// The record that removes a user's entry.
    #[must_use]
    pub fn removal(user: &str) -> MetadataRecord {
        StoredEntry::Revocation.record(user, None)
    }

    /// A user's block.
    #[must_use]
    pub fn block(&self, user: &str) -> Option<&Block> {
        self.blocks.get(user)
    }

    /// Whether a block keeps the user from authenticating.
    #[must_use]
    pub fn is_locked_out(&self, user: &str) -> bool {
        self.block(user) == Some(&Block::Login)
    }

    /// The number of users with a block.
    #[must_use]
    pub fn block_count(&self) -> usize {
        self.blocks.len()
    }

    /// All blocks, in the order of their users.
    pub fn blocks(&self) -> impl Iterator<Item = (&str, &Block)> {
        self.blocks.iter().map(|(user, block)| (user.as_str(), block))
    }

    /// The users whose block is new, changed or lifted since `earlier`. Skips what the two share.
    pub fn blocks_changed_since<'a>(&'a self, earlier: &'a Self) -> impl Iterator<Item = &'a str> {
        earlier.blocks.diff(&self.blocks).map(|item| match item {
            DiffItem::Add(user, _)
            | DiffItem::Update { new: (user, _), .. }
            | DiffItem::Remove(user, _) => user.as_str(),
        })
    }

    /// The record that sets a user's block, or with `None` lifts it.
    #[must_use]
    pub fn block_record(user: &str, block: Option<&Block>) -> MetadataRecord {
        StoredEntry::Block.record(user, block.map(Block::to_string))
    }

    /// Returns `None` if the value is malformed.
    pub(super) fn replay_block(&mut self, user: &str, value: Option<&str>) -> Option<()> {
        match value {
            Some(value) => self.blocks.insert(user.to_owned(), Block::parse(value)?),
            None => self.blocks.remove(user),
        };
        Some(())
    }

    /// Returns `None` if the value is malformed.
    pub(super) fn replay(&mut self, user: &str, value: Option<&str>) -> Option<()> {
        match value {
            Some(value) => self.users.insert(user.to_owned(), Stored::parse(value)?),
            None => self.users.remove(user),
        };
        Some(())
    }

    pub(super) fn write(&self, records: &mut Vec<MetadataRecord>) {
        records.extend(self.users.iter().map(|(user, stored)| stored.record(user)));
        records.extend(self.blocks().map(|(user, block)| Self::block_record(user, Some(block))));
    }
}

impl Stored {
    fn parse(value: &str) -> Option<Self> {
        let (raised_ms, revocation) = value.split_once(' ')?;
        Some(Self {
            raised_ms: raised_ms.parse().ok()?,
            revocation: Revocation::parse(revocation)?,
        })
    }

    fn is_expired(&self, now_ms: i64) -> bool {
        now_ms > self.revocation.expires_ms.max(self.raised_ms.saturating_add(KEPT_MS))
    }

    fn record(&self, user: &str) -> MetadataRecord {
        let value = format!("{} {}", self.raised_ms, self.revocation);
        StoredEntry::Revocation.record(user, Some(value))
    }
}
