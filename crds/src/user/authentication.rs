//! Authentication settings of a `KafkaUser`.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The authentication mechanism and credentials of a user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new("!has(self.passwordFrom) || self.type.startsWith('scram-')")
        .message(
            "passwordFrom requires SCRAM authentication: remove it, or set type: scram-sha-512"
        ),
    validation = Rule::new("!has(self.rotation) || self.type.startsWith('scram-')")
        .message("rotation requires SCRAM authentication: remove it, or set type: scram-sha-512"),
    validation = Rule::new(
        "!has(self.rotation) || !has(self.passwordFrom) || \
         !(has(self.rotation.everyDays) || has(self.rotation.request))"
    )
    .message(
        "the operator does not rotate a password from passwordFrom: remove everyDays and request \
         from rotation. overlapHours sets how long the old password stays valid"
    ),
    validation = Rule::new(
        "!has(self.rotation) || has(self.passwordFrom) || has(self.rotation.everyDays) || \
         has(self.rotation.request)"
    )
    .message("rotation needs a trigger: set everyDays or request"),
    validation = Rule::new(
        "!has(self.revoke) || self.type == 'tls' || self.type.startsWith('scram-')"
    )
    .message(
        "revoke requires a credential that the operator issues: remove it, and revoke the \
         credential at its issuer, or delete the KafkaUser"
    ),
    validation = Rule::new("!has(self.serviceAccounts) || self.type == 'service-account'")
        .message(
            "serviceAccounts requires ServiceAccount authentication: remove it, or create a \
             KafkaUser with type: service-account"
        ),
    validation = Rule::new("has(self.provider) == self.type.startsWith('oauth')").message(
        "provider is required for types oauth and oauth-group and not allowed otherwise: it must \
         equal authentication.oauth.provider of a listener"
    )
)]
pub struct Authentication {
    /// The authentication mechanism: `scram-sha-512` or `scram-sha-256` (password), `tls`
    /// (certificate issued by the operator), `tls-external` (certificate issued elsewhere),
    /// `service-account` (Kubernetes ServiceAccount token) or `oauth` (access token of an identity
    /// provider). The KafkaCluster needs a listener of the same type; both certificate types use
    /// `tls`. `oauth-group` gives the ACLs to all members of a group of the identity provider, and
    /// needs an `oauth` listener with a `groupsClaim`.
    #[serde(rename = "type")]
    pub type_: AuthenticationType,

    /// Reads the password from a Secret instead of generating it. Changes to the Secret are
    /// detected within a minute. If `secretTemplate` has labels or annotations, the Secret needs
    /// the label `kafka.barnabas.dev/password-source: "true"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_from: Option<PasswordSource>,

    /// Configures password rotation. By default, generated passwords are never rotated. With
    /// `passwordFrom`, you rotate the password and only `overlapHours` can be set; without
    /// `rotation`, the old password is rejected immediately.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rotation: Option<Rotation>,

    /// Raise this number to lock out a leaked password or certificate. The brokers reject all
    /// earlier credentials of the user and close their connections, so its clients fail until they
    /// reload the Secret. With `passwordFrom`, also change that password. Lowering the number has
    /// no effect. Only for the SCRAM types and `tls`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub revoke: Option<i64>,

    /// For type `service-account`, the ServiceAccounts in this namespace that the KafkaUser applies
    /// to. Each gets the same ACLs and quotas. Defaults to the ServiceAccount with the user's name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 64), inner(length(min = 1, max = 253)))]
    #[x_kube(
        merge_strategy = ListMerge::Set,
        validation = Rule::new("self.all(s, s.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$'))")
            .message("entries must be plain ServiceAccount names, such as orders-app, from the \
                 namespace of the KafkaUser")
    )]
    pub service_accounts: Vec<String>,

    /// The identity provider that issues the user's tokens: `authentication.oauth.provider` of a
    /// listener. Required for types `oauth` and `oauth-group`. Immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 32), regex(pattern = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))]
    pub provider: Option<String>,
}

/// Password rotation. The old password stays valid during an overlap period.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new(
        "!has(self.everyDays) || !has(self.overlapHours) || \
         self.overlapHours <= self.everyDays * 24"
    )
    .message("at most two passwords can be valid at a time: lower overlapHours, or raise everyDays")
)]
pub struct Rotation {
    /// The rotation interval in days.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 3650))]
    pub every_days: Option<i32>,

    /// Set or change this number to rotate the password immediately.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<i64>,

    /// The number of hours for which the old password stays valid. Defaults to 24.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 720))]
    pub overlap_hours: Option<i32>,
}

/// The authentication mechanism of a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum AuthenticationType {
    /// SASL/SCRAM-SHA-512.
    #[serde(rename = "scram-sha-512")]
    ScramSha512,
    /// SASL/SCRAM-SHA-256.
    #[serde(rename = "scram-sha-256")]
    ScramSha256,
    /// A client certificate that the operator issues and renews.
    #[serde(rename = "tls")]
    Tls,
    /// A client certificate issued outside the operator.
    #[serde(rename = "tls-external")]
    TlsExternal,
    /// A Kubernetes ServiceAccount token.
    #[serde(rename = "service-account")]
    ServiceAccount,
    /// An access token of an OAuth 2.0 or OIDC provider.
    #[serde(rename = "oauth")]
    Oauth,
    /// Any access token whose groups claim contains `userName`.
    #[serde(rename = "oauth-group")]
    OauthGroup,
}

/// A key of a Secret in the namespace of the KafkaUser.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
pub struct PasswordSource {
    /// Name of the Secret.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub name: String,

    /// The key that holds the password. Defaults to `password`.
    #[serde(default = "password")]
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[-._a-zA-Z0-9]+$"))]
    pub key: String,
}

fn password() -> String {
    "password".to_owned()
}

/// Validates a password that a user provides.
///
/// # Errors
///
/// Fails if clients could not use it. The message never contains the password.
pub fn check_password(bytes: &[u8]) -> Result<&str, &'static str> {
    const LENGTH_MAX: usize = 256;
    let text = std::str::from_utf8(bytes).unwrap_or_default();
    if bytes.is_empty() {
        Err("is empty")
    } else if bytes.len() > LENGTH_MAX {
        Err("has more than 256 characters")
    } else if bytes.ends_with(b"\n") {
        Err("ends with a line break: write it with `printf`, or with `echo -n`")
    } else if text.is_empty() || text.bytes().any(|byte| !(b' '..=b'~').contains(&byte)) {
        Err("has characters that clients encode differently: use printable ASCII")
    } else {
        Ok(text)
    }
}
