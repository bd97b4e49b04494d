//! The source cluster of a `KafkaClusterLink`.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::mirror::{ADDRESSES, KEY, SecretKey, SourceAuthentication, SourceTls};
use crate::pod::OBJECT_NAME;

/// The address and credentials of any Kafka cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new(
        "!has(self.authentication) || self.authentication.type != 'tls' || has(self.tls)"
    )
    .message("a client certificate requires TLS: set source.tls"),
    validation = Rule::new(
        "!(has(self.oauth) || has(self.authentication) && self.authentication.type == 'plain') || \
         has(self.tls) || (has(self.allowPlaintext) && self.allowPlaintext)"
    )
    .message("the password or token would be sent unencrypted: set source.tls, or \
              source.allowPlaintext: true"),
    validation = Rule::new("!has(self.oauth) || !has(self.authentication)")
        .message("oauth and authentication exclude each other: remove one")
)]
pub struct LinkSource {
    /// Comma-separated `host:port` addresses.
    #[schemars(length(min = 1, max = 4096), regex(pattern = ADDRESSES))]
    pub bootstrap_servers: String,

    /// Enables TLS. `{}` trusts the public CAs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<SourceTls>,

    /// A password or a client certificate. By default, the connection is not authenticated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authentication: Option<SourceAuthentication>,

    /// SASL/OAUTHBEARER with the client credentials grant, instead of `authentication`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oauth: Option<SourceOauth>,

    /// Allows `oauth` or the authentication type `plain` without `tls`, which exposes the token or
    /// password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub allow_plaintext: Option<bool>,
}

/// An OAuth client of the source.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SourceOauth {
    /// The HTTPS URL of the token endpoint.
    #[schemars(length(max = 2048), regex(pattern = r"^https://[!-~]+$"))]
    pub token_url: String,

    /// The client ID.
    #[schemars(length(min = 1, max = 255))]
    pub client_id: String,

    /// Name of the Secret with the client secret, in this namespace.
    #[schemars(length(min = 1, max = 253), regex(pattern = OBJECT_NAME))]
    pub secret_name: String,

    /// The key with the client secret. Defaults to `clientSecret`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = KEY))]
    pub client_secret_key: Option<String>,

    /// The space-separated scopes to request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 1024))]
    pub scope: Option<String>,

    /// The PEM certificates of the token endpoint's CAs. Defaults to the public CAs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<SecretKey>,
}

impl LinkSource {
    /// The `host:port` addresses.
    pub fn addresses(&self) -> impl Iterator<Item = &str> {
        self.bootstrap_servers.split(',').map(str::trim)
    }
}
