//! Delegation tokens.

use std::sync::Arc;

use imbl::OrdMap;
use imbl::ordmap::DiffItem;

use crate::record::{DelegationTokenRecord, MetadataRecord};

/// Delegation tokens by id (Kafka: `DelegationTokenImage`).
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TokensImage {
    tokens: OrdMap<String, Arc<DelegationTokenRecord>>,
}

impl TokensImage {
    /// A token by its id.
    #[must_use]
    pub fn get(&self, token_id: &str) -> Option<&DelegationTokenRecord> {
        self.tokens.get(token_id).map(AsRef::as_ref)
    }

    /// Every token, by id.
    pub fn iter(&self) -> impl Iterator<Item = &DelegationTokenRecord> {
        self.tokens.values().map(AsRef::as_ref)
    }

    /// How many there are.
    #[must_use]
    pub fn len(&self) -> usize {
        self.tokens.len()
    }

    /// Whether there is none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.tokens.is_empty()
    }

    /// The tokens that only one of two images has: those of the earlier one, then those of this
    /// one. A token that was renewed is in neither. It costs what the changes cost.
    #[must_use]
    pub fn changes_since<'a>(
        &'a self,
        earlier: &'a Self,
    ) -> (Vec<&'a DelegationTokenRecord>, Vec<&'a DelegationTokenRecord>) {
        let (mut removed, mut added) = (Vec::new(), Vec::new());
        for item in earlier.tokens.diff(&self.tokens) {
            match item {
                DiffItem::Add(_, token) => added.push(&**token),
                DiffItem::Remove(_, token) => removed.push(&**token),
                DiffItem::Update { .. } => {}
            }
        }
        (removed, added)
    }

    pub(super) fn set(&mut self, record: &DelegationTokenRecord) {
        self.tokens.insert(record.token_id.clone(), Arc::new(record.clone()));
    }

    /// Apache Kafka may write that a token is removed which it has removed already: its controller
    /// checks against what is committed, not against what it has written.
    pub(super) fn remove(&mut self, token_id: &str) {
        self.tokens.remove(token_id);
    }

    pub(super) fn write(&self, records: &mut Vec<MetadataRecord>) {
        records.extend(
            self.tokens
                .values()
                .map(|token| MetadataRecord::DelegationToken(DelegationTokenRecord::clone(token))),
        );
    }
}
