//! The delegation tokens that clients log in with (`DelegationTokenCache`).

use std::collections::{BTreeMap, HashMap};
use std::sync::Mutex;

use barnabas_controller::TokenPrincipal;
use barnabas_metadata::image::TokensImage;
use barnabas_runtime::Unpoisoned;
use barnabas_security::sasl::{DelegationKey, DelegationToken, ScramCredential, ScramMechanism};

/// Credentials that are kept.
const CREDENTIALS_MAX: usize = 10_000;

/// What clients prove that log in with a delegation token.
#[derive(Debug, Default)]
pub struct DelegationTokens {
    key: Option<DelegationKey>,
    /// Those that were needed, by token: it takes milliseconds to make one.
    credentials: Mutex<HashMap<(ScramMechanism, String), ScramCredential>>,
}

impl DelegationTokens {
    /// Tokens of the key in the properties file; none without one.
    #[must_use]
    pub fn new(properties: &BTreeMap<String, String>) -> Self {
        let secret = properties.get("delegation.token.secret.key");
        let key = secret.and_then(|secret| DelegationKey::new(secret));
        Self { key, credentials: Mutex::default() }
    }

    /// What the HMACs of tokens are made with; none if there are no tokens.
    #[must_use]
    pub fn key(&self) -> Option<&DelegationKey> {
        self.key.as_ref()
    }

    /// The token with this id, if it is valid at `now_ms`, milliseconds since the epoch. What a
    /// client is asked is made of `seed`.
    #[must_use]
    pub fn find(
        &self,
        tokens: &TokensImage,
        (mechanism, id): (ScramMechanism, &str),
        seed: &[u8],
        now_ms: i64,
    ) -> Option<DelegationToken> {
        let key = self.key.as_ref()?;
        let record = tokens.get(id)?;
        let (owner, life_ms) = (TokenPrincipal::of_record(&record.owner), record.life_ms(now_ms));
        if life_ms <= 0 || !owner.is_user() {
            return None;
        }
        let known = (mechanism, id.to_owned());
        let credential = self.credentials.lock().unpoisoned().get(&known).cloned();
        let credential = credential.unwrap_or_else(|| {
            let credential = key.credential(mechanism, id, seed);
            let mut credentials = self.credentials.lock().unpoisoned();
            if credentials.len() >= CREDENTIALS_MAX {
                credentials.clear();
            }
            credentials.insert(known, credential.clone());
            credential
        });
        Some(DelegationToken { owner: owner.name, credential, life_ms })
    }
}
