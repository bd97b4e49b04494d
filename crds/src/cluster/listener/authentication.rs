//! Client authentication on a listener.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::oauth::ListenerOauth;

/// Client authentication on a listener.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new("has(self.oauth) == (self.type == 'oauth')").message(
        "oauth is required for type oauth and not allowed otherwise: it holds provider, issuer, \
         jwksUrl, audience and principalClaim"
    )
)]
pub struct ListenerAuthentication {
    /// The authentication mechanism: `scram-sha-512` or `scram-sha-256` (password), `tls` (mTLS
    /// client certificate), `service-account` (Kubernetes ServiceAccount token) or `oauth` (access
    /// token of an OAuth 2.0 or OIDC provider).
    #[serde(rename = "type")]
    pub type_: ListenerAuthenticationType,

    /// Name of a Secret in this namespace whose `ca.crt` is trusted for client certificates, in
    /// addition to the operator's CA. Its optional `ca.crl` revokes certificates. Requires type
    /// `tls`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), regex(pattern = r"^[-a-z0-9.]+$"))]
    pub client_ca_secret_name: Option<String>,

    /// Deprecated: use `clientCaSecretName`. If both are set, they must be equal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), regex(pattern = r"^[-a-z0-9.]+$"))]
    pub authority: Option<String>,

    /// The identity provider whose tokens are accepted. Required for type `oauth`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oauth: Option<ListenerOauth>,
}

/// The authentication mechanism of a listener.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ListenerAuthenticationType {
    /// SASL/SCRAM-SHA-512.
    #[serde(rename = "scram-sha-512")]
    ScramSha512,
    /// SASL/SCRAM-SHA-256.
    #[serde(rename = "scram-sha-256")]
    ScramSha256,
    /// A client certificate (mTLS).
    #[serde(rename = "tls")]
    Tls,
    /// The token of a ServiceAccount (OAUTHBEARER).
    #[serde(rename = "service-account")]
    ServiceAccount,
    /// An access token of an OAuth 2.0 or OIDC provider (OAUTHBEARER).
    #[serde(rename = "oauth")]
    Oauth,
}

impl ListenerAuthentication {
    /// `clientCaSecretName`, or its deprecated alias.
    #[must_use]
    pub fn client_ca_secret(&self) -> Option<&str> {
        self.client_ca_secret_name.as_deref().or(self.authority.as_deref())
    }

    /// Returns a form that is equal for both spellings of the client CA. It uses `authority`,
    /// because that field name is hashed into the fingerprint of existing pods.
    #[must_use]
    pub fn normalized(&self) -> Self {
        let authority = self.client_ca_secret().map(str::to_owned);
        Self { client_ca_secret_name: None, authority, ..self.clone() }
    }
}

impl ListenerAuthenticationType {
    /// The listener types that accept a credential of this type, the preferred one first. A
    /// password rotation changes the SCRAM mechanism, so listeners for passwords accept both.
    #[must_use]
    pub fn accepted_by(self) -> &'static [Self] {
        match self {
            Self::ScramSha512 => &[Self::ScramSha512, Self::ScramSha256],
            Self::ScramSha256 => &[Self::ScramSha256, Self::ScramSha512],
            Self::Tls => &[Self::Tls],
            Self::ServiceAccount => &[Self::ServiceAccount],
            Self::Oauth => &[Self::Oauth],
        }
    }

    /// The value as written in a spec.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::ScramSha512 => "scram-sha-512",
            Self::ScramSha256 => "scram-sha-256",
            Self::Tls => "tls",
            Self::ServiceAccount => "service-account",
            Self::Oauth => "oauth",
        }
    }
}
