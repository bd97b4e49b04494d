//! Delegation token authentication (`DelegationTokenCache`).

use std::collections::HashMap;
use std::sync::Mutex;

use barnabas_controller::TokenPrincipal;
use barnabas_metadata::LiveConfig;
use barnabas_metadata::image::TokensImage;
use barnabas_runtime::Unpoisoned;
use barnabas_security::sasl::{DelegationKey, DelegationToken, ScramCredential, ScramMechanism};

/// Maximum number of cached credentials.
const CREDENTIALS_MAX: usize = 10_000;

/// Derives the SCRAM credentials of delegation tokens.
#[derive(Debug, Default)]
pub struct DelegationTokens {
    key: Option<DelegationKey>,
    /// Cached by token, because deriving a credential takes milliseconds.
    credentials: Mutex<HashMap<(ScramMechanism, String), ScramCredential>>,
}

impl DelegationTokens {
    /// Reads the secret key. Tokens are disabled without it.
    #[must_use]
    pub fn new(config: &LiveConfig) -> Self {
        let key = DelegationKey::new(&config.text("delegation.token.secret.key"));
        Self { key, credentials: Mutex::default() }
    }

    /// The HMAC key, or `None` if tokens are disabled.
    #[must_use]
    pub fn key(&self) -> Option<&DelegationKey> {
        self.key.as_ref()
    }

    /// Returns the token if it is valid at `now_ms` (Unix time). The SCRAM challenge is derived
    /// from `seed`.
    #[must_use]
    pub fn find(
        &self,
        tokens: &TokensImage,
        mechanism: ScramMechanism,
        id: &str,
        seed: &[u8],
        now_ms: i64,
    ) -> Option<DelegationToken> {
        let key = self.key.as_ref()?;
        let record = tokens.get(id)?;
        let (owner, life_ms) = (TokenPrincipal::parse(&record.owner), record.remaining_ms(now_ms));
        if life_ms <= 0 || !owner.is_user() {
            return None;
        }
        let cache_key = (mechanism, id.to_owned());
        let credential = self.credentials.lock().unpoisoned().get(&cache_key).cloned();
        let credential = credential.unwrap_or_else(|| {
            let credential = key.credential(mechanism, id, seed);
            let mut credentials = self.credentials.lock().unpoisoned();
            if credentials.len() >= CREDENTIALS_MAX {
                credentials.clear();
            }
            credentials.insert(cache_key, credential.clone());
            credential
        });
        Some(DelegationToken { owner: owner.name, credential, lifetime_ms: life_ms })
    }
}
