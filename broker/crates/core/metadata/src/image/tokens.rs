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

    /// The number of tokens.
    #[must_use]
    pub fn len(&self) -> usize {
        self.tokens.len()
    }

    /// Whether there are no tokens.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.tokens.is_empty()
    }

    /// Returns the tokens removed and added since `earlier`, in time proportional to the number of
    /// changes. Renewed tokens are in neither list.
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

    /// Ignores unknown ids. Apache Kafka may write duplicate removals, because its controller
    /// checks only committed state.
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
