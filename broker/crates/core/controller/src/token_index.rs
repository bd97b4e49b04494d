//! Indexes delegation tokens by HMAC and by owner.

use std::collections::BTreeMap;

use barnabas_metadata::image::TokensImage;
use barnabas_metadata::record::DelegationTokenRecord;
use barnabas_security::sasl::DelegationKey;

/// An index that is updated incrementally from a [`TokensImage`].
#[derive(Default)]
pub(crate) struct TokenIndex {
    image: TokensImage,
    /// Token ids by HMAC fingerprint.
    ids: BTreeMap<Vec<u8>, String>,
    /// How many tokens each owner has.
    owners: BTreeMap<String, usize>,
}

impl TokenIndex {
    /// Applies the changes since the last indexed image.
    pub(crate) fn update(&mut self, key: &DelegationKey, image: &TokensImage) {
        let fingerprint = |token: &DelegationTokenRecord| {
            let hmac = key.hmac(&token.token_id);
            key.fingerprint(&hmac)
        };
        let (removed, added) = image.changes_since(&self.image);
        for token in removed {
            self.ids.remove(&fingerprint(token));
            if let Some(count) = self.owners.get_mut(&token.owner) {
                *count -= 1;
                if *count == 0 {
                    self.owners.remove(&token.owner);
                }
            }
        }
        for token in added {
            self.ids.insert(fingerprint(token), token.token_id.clone());
            *self.owners.entry(token.owner.clone()).or_default() += 1;
        }
        self.image = image.clone();
    }

    /// The token with this HMAC.
    pub(crate) fn find(&self, key: &DelegationKey, hmac: &[u8]) -> Option<&DelegationTokenRecord> {
        self.image.get(self.ids.get(&key.fingerprint(hmac))?)
    }

    /// How many tokens an owner has.
    pub(crate) fn owned_by(&self, owner: &str) -> usize {
        self.owners.get(owner).copied().unwrap_or_default()
    }
}

impl std::fmt::Debug for TokenIndex {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TokenIndex").field("owners", &self.owners).finish_non_exhaustive()
    }
}
