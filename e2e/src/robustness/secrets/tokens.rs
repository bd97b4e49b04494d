//! Canary OAUTHBEARER and delegation tokens.

use std::fs;
use std::path::{Path, PathBuf};

use barnabas_security::sasl::Mechanism;
use barnabas_testkit::clients::token::{self, Issuer};
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::Connection;
use barnabas_testkit::security_config::SecurityConfig;
use barnabas_wire::api::create_delegation_token::CreateDelegationTokenRequest;
use barnabas_wire::api::renew_delegation_token::RenewDelegationTokenRequest;
use barnabas_wire::{ErrorCode, SecretBytes};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;

use super::{PROTOCOL, rejection};

/// The HMAC key for delegation tokens.
pub(super) const KEY: &str = "canary-tokens-4fb3";
/// The node's OAuth client secret.
pub(super) const CLIENT_SECRET: &str = "canary-client-b27d";
/// Selects the broker's default period.
const DEFAULT: i64 = -1;

/// Tokens of OAUTHBEARER.
pub(super) struct Tokens {
    /// The trusted issuer's key file.
    keys: PathBuf,
    valid: String,
    /// A token from another issuer, which may be valid elsewhere.
    foreign: String,
}

impl Tokens {
    pub(super) fn create(dir: &Path) -> Result<Self> {
        let (issuer, other) = (Issuer::new()?, Issuer::new()?);
        let keys = dir.join("keys.json");
        fs::write(&keys, issuer.keys())?;
        Ok(Self { keys, valid: issuer.token("bob")?, foreign: other.token("bob")? })
    }

    /// Broker properties needed in addition to those of [`SecurityConfig`].
    pub(super) fn lines(&self) -> Vec<String> {
        let mechanisms = "PLAIN,SCRAM-SHA-512,OAUTHBEARER";
        let mut lines = vec![
            format!("listener.name.plaintext.sasl.enabled.mechanisms={mechanisms}"),
            format!("delegation.token.secret.key={KEY}"),
            format!("sasl.oauthbearer.client.credentials.client.secret={CLIENT_SECRET}"),
        ];
        lines.extend(token::properties("plaintext", &self.keys));
        lines
    }

    /// Authenticates with each token, then creates and renews a delegation token. Returns the
    /// authentication errors and the HMAC.
    pub(super) fn exercise(
        &self,
        secured: &SecurityConfig,
        address: &str,
    ) -> Result<(String, Bytes)> {
        let with_token = |token: &str| secured.access(PROTOCOL, Mechanism::OauthBearer, "", token);
        Connection::open_with(address, &with_token(&self.valid))?.brokers()?;
        let mut errors = rejection(address, &with_token(&self.foreign))?;
        let mut admin = Connection::open_with(address, &secured.admin(PROTOCOL))?;
        let request = CreateDelegationTokenRequest {
            owner_principal_type: None,
            owner_principal_name: None,
            renewers: Vec::new(),
            max_lifetime_ms: DEFAULT,
        };
        let created = admin.request(&request, 3)?;
        ensure!(created.error_code == ErrorCode::NONE, "no delegation token: {created:?}");
        let request =
            RenewDelegationTokenRequest { hmac: created.hmac.clone(), renew_period_ms: DEFAULT };
        let renewed = admin.request(&request, 2)?;
        ensure!(renewed.error_code == ErrorCode::NONE, "the token is not renewed: {renewed:?}");
        let SecretBytes(hmac) = created.hmac;
        // Delegation tokens are for SCRAM: with PLAIN, the HMAC itself is sent.
        let password = STANDARD.encode(&hmac);
        let mistake = secured.access(PROTOCOL, Mechanism::Plain, &created.token_id, &password);
        errors += &rejection(address, &mistake)?;
        Ok((errors, hmac))
    }

    /// Returns the token segments and the HMAC in its Base64 and `Debug` forms.
    pub(super) fn secrets(&self, hmac: &Bytes) -> Vec<String> {
        let parts = [&self.valid, &self.foreign].into_iter().flat_map(|token| token.split('.'));
        let mut secrets: Vec<String> = parts.map(str::to_owned).collect();
        let bytes = hmac.to_vec();
        secrets.extend([STANDARD.encode(hmac), format!("{hmac:?}"), format!("{bytes:?}")]);
        secrets
    }
}
