//! The source cluster of a `KafkaMirror`.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::pod::OBJECT_NAME;

pub(crate) const KEY: &str = r"^[-._a-zA-Z0-9]+$";
pub(crate) const ADDRESSES: &str =
    r"^[-_.:\[\]a-zA-Z0-9]+:[0-9]{1,5}( *, *[-_.:\[\]a-zA-Z0-9]+:[0-9]{1,5})*$";

/// The address and credentials of any Kafka cluster. The KafkaConnect must list the Secrets in
/// `secrets`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new(
        "!has(self.authentication) || self.authentication.type != 'tls' || has(self.tls)"
    )
    .message("a client certificate requires TLS: set source.tls"),
    validation = Rule::new(
        "!has(self.authentication) || self.authentication.type != 'plain' || has(self.tls) || \
         (has(self.allowPlaintext) && self.allowPlaintext)"
    )
    .message("SASL/PLAIN would send the password unencrypted: set source.tls, or \
              source.allowPlaintext: true")
)]
pub struct MirrorSource {
    /// Comma-separated `host:port` addresses.
    #[schemars(length(min = 1, max = 4096), regex(pattern = ADDRESSES))]
    pub bootstrap_servers: String,

    /// Enables TLS. `{}` trusts the public CAs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<SourceTls>,

    /// The credentials. By default, the connection is not authenticated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authentication: Option<SourceAuthentication>,

    /// Allows the authentication type `plain` without `tls`, which exposes the password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub allow_plaintext: Option<bool>,
}

/// TLS settings for the source.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SourceTls {
    /// The PEM certificates of the CAs to trust instead of the public ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<SecretKey>,
}

/// A key of a Secret in this namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SecretKey {
    /// Name of the Secret.
    #[schemars(length(min = 1, max = 253), regex(pattern = OBJECT_NAME))]
    pub secret_name: String,

    /// The key in the Secret.
    #[serde(default = "ca_key")]
    #[schemars(length(min = 1, max = 253), regex(pattern = KEY))]
    pub key: String,
}

/// Credentials for the source, from a Secret in this namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SourceAuthentication {
    /// The mechanism.
    #[serde(rename = "type")]
    pub type_: SourceMechanism,

    /// Name of the Secret.
    #[schemars(length(min = 1, max = 253), regex(pattern = OBJECT_NAME))]
    pub secret_name: String,

    /// The SASL user name. Defaults to the Secret's key `username`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 255), regex(pattern = r"^[^\x00-\x1f]+$"))]
    pub username: Option<String>,

    /// The key with the SASL password. Defaults to `password`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = KEY))]
    pub password_key: Option<String>,

    /// The key with the PEM client certificate. Defaults to `tls.crt`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = KEY))]
    pub certificate_key: Option<String>,

    /// The key with the PEM private key, in PKCS#8 format. Defaults to `tls.key`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = KEY))]
    pub private_key_key: Option<String>,
}

/// The authentication mechanism: `scram-sha-512`, `scram-sha-256`, `plain`, or `tls` for a client
/// certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum SourceMechanism {
    /// SASL/SCRAM-SHA-512.
    #[serde(rename = "scram-sha-512")]
    ScramSha512,
    /// SASL/SCRAM-SHA-256.
    #[serde(rename = "scram-sha-256")]
    ScramSha256,
    /// SASL/PLAIN.
    #[serde(rename = "plain")]
    Plain,
    /// A client certificate.
    #[serde(rename = "tls")]
    Tls,
}

impl MirrorSource {
    /// The value of `security.protocol`.
    #[must_use]
    pub fn security_protocol(&self) -> &'static str {
        let has_sasl = self.authentication.as_ref().is_some_and(|it| it.type_.sasl().is_some());
        match (has_sasl, self.tls.is_some()) {
            (true, true) => "SASL_SSL",
            (true, false) => "SASL_PLAINTEXT",
            (false, true) => "SSL",
            (false, false) => "PLAINTEXT",
        }
    }
}

impl SourceAuthentication {
    /// The key of the Secret with the user name, if `username` is not set.
    pub const USERNAME_KEY: &str = "username";

    /// `passwordKey`, or its default.
    #[must_use]
    pub fn effective_password_key(&self) -> &str {
        self.password_key.as_deref().unwrap_or("password")
    }

    /// `certificateKey`, or its default.
    #[must_use]
    pub fn effective_certificate_key(&self) -> &str {
        self.certificate_key.as_deref().unwrap_or("tls.crt")
    }

    /// `privateKeyKey`, or its default.
    #[must_use]
    pub fn effective_private_key_key(&self) -> &str {
        self.private_key_key.as_deref().unwrap_or("tls.key")
    }
}

impl SourceMechanism {
    /// The value of `sasl.mechanism`, unless this is a client certificate.
    #[must_use]
    pub fn sasl(self) -> Option<&'static str> {
        match self {
            Self::ScramSha512 => Some("SCRAM-SHA-512"),
            Self::ScramSha256 => Some("SCRAM-SHA-256"),
            Self::Plain => Some("PLAIN"),
            Self::Tls => None,
        }
    }
}

fn ca_key() -> String {
    "ca.crt".to_owned()
}
