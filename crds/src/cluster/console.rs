//! The web console that the brokers serve.

use std::collections::BTreeMap;

use barnabas_metadata::config::OIDC_RESERVED_PARAMETERS;
use kube::KubeSchema;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::listener::{Listener, ListenerAuthenticationType, https_url};
use crate::pod::OBJECT_NAME;

/// The host becomes a name in the brokers' certificate.
const ORIGIN: &str = "^https://([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?[.])*\
    [a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?\
    (:([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?/?$";

const NEEDS_SIGN_IN: &str = "console needs a way to sign in: set listener, oidc or both";
const NEEDS_URL: &str = "console.oidc needs console.url, the address that browsers open";
const NEEDS_SCRAM: &str = "console.listener must name a listener with SCRAM authentication and \
    TLS; for an oauth listener, use console.oidc";
const NEEDS_OAUTH: &str =
    "console.oidc.listener must name a listener with authentication type oauth";

/// Configures the web console.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new("has(self.listener) || has(self.oidc)").message(NEEDS_SIGN_IN),
    validation = Rule::new("!has(self.oidc) || has(self.url)").message(NEEDS_URL),
    validation = Rule::new(format!("!has(self.url) || self.url.matches('{ORIGIN}')"))
        .message("console.url must be https://HOST or https://HOST:PORT, in lower case")
)]
pub struct Console {
    /// A listener with SCRAM authentication, whose users sign in with their passwords. Its
    /// certificate and `networkPolicy` apply.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 15))]
    pub listener: Option<String>,

    /// Enables sign-in through the identity provider of an `oauth` listener. Requires `url`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oidc: Option<ConsoleOidc>,

    /// The address that browsers open, without a path, such as `https://kafka.example.com`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253))]
    pub url: Option<String>,

    /// The changes that users may make, within their ACLs. By default, the console is read-only.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4))]
    pub actions: Vec<ConsoleAction>,

    /// The time from sign-in until a session expires. Defaults to 480.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 10_080))]
    pub session_timeout_minutes: Option<i32>,
}

/// The console's client at an identity provider.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConsoleOidc {
    /// The `oauth` listener that validates tokens. Its `networkPolicy` applies, and its
    /// certificate unless `console.listener` is set.
    #[schemars(length(min = 1, max = 15))]
    pub listener: String,

    /// The ID of a client with the redirect URI `<url>/auth/callback`.
    #[schemars(length(max = 255), regex(pattern = r"^[-A-Za-z0-9._~%/:@=+]+$"))]
    pub client_id: String,

    /// The secret of a confidential client. A new value needs no restart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_secret: Option<ClientSecretRef>,

    /// The scopes to request. Defaults to `openid`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 16),
        inner(length(max = 255), regex(pattern = r"^[-A-Za-z0-9._~%/:@=+]+$"))
    )]
    pub scopes: Vec<String>,

    /// Further parameters of the sign-in request, such as `audience` or `access_type`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "parameters")]
    pub parameters: BTreeMap<String, String>,

    /// The token that identifies a user. With `id-token`, access tokens may be opaque, and the
    /// listener's audience does not apply. Defaults to `access-token`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "ConsoleIdentity")]
    pub identity: Option<ConsoleIdentity>,

    /// Allows the provider's `userinfo_endpoint` if it is not on the issuer's host and port. With
    /// `id-token`, brokers request it when a token lacks a claim.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "https_url")]
    pub user_info_url: Option<String>,
}

/// The token that identifies a console user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ConsoleIdentity {
    /// The access token, which the listener must accept.
    AccessToken,
    /// The ID token, with the listener's issuer and claim names.
    IdToken,
}

/// A key of a Secret in the cluster's namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClientSecretRef {
    /// Name of the Secret, in the cluster's namespace.
    #[schemars(length(max = 253), regex(pattern = OBJECT_NAME))]
    pub name: String,

    /// The key in the Secret.
    #[schemars(length(max = 253), regex(pattern = r"^[-._a-zA-Z0-9]+$"))]
    pub key: String,
}

/// A change that the console offers.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum ConsoleAction {
    /// Produce a record.
    Produce,
    /// Resend a dead letter.
    Resend,
    /// Reset the offsets of a group.
    ResetOffsets,
    /// Show the KafkaTopic for a new topic.
    CreateTopic,
}

impl ConsoleAction {
    /// The name in the broker config `console.actions`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Produce => "produce",
            Self::Resend => "resend",
            Self::ResetOffsets => "reset-offsets",
            Self::CreateTopic => "create-topic",
        }
    }
}

impl Console {
    /// The names of the listeners whose users can sign in. The first provides the certificate.
    pub fn listeners(&self) -> impl Iterator<Item = &String> {
        self.listener.iter().chain(self.oidc.iter().map(|it| &it.listener))
    }

    /// The host of `url`.
    #[must_use]
    pub fn host(&self) -> Option<&str> {
        self.url.as_ref()?.strip_prefix("https://")?.split([':', '/']).next()
    }

    /// Returns the message of a violated admission rule about sign-in.
    #[must_use]
    pub fn violation(&self, listeners: &[Listener]) -> Option<&'static str> {
        use ListenerAuthenticationType::{Oauth, ScramSha256, ScramSha512};
        let type_of = |name: &String| {
            listeners.iter().find(|it| it.name == *name && it.has_tls())?.authentication_type()
        };
        let lacks_scram = |name: &String| !matches!(type_of(name), Some(ScramSha256 | ScramSha512));
        let oidc = self.oidc.as_ref();
        let rules = [
            (self.listeners().next().is_none(), NEEDS_SIGN_IN),
            (self.listener.as_ref().is_some_and(lacks_scram), NEEDS_SCRAM),
            (oidc.is_some_and(|it| type_of(&it.listener) != Some(Oauth)), NEEDS_OAUTH),
            (oidc.is_some() && self.url.is_none(), NEEDS_URL),
        ];
        rules.into_iter().find_map(|(is_violated, message)| is_violated.then_some(message))
    }

    /// Sorts the actions, and writes `url` as browsers write an origin.
    pub(super) fn normalized(&self) -> Self {
        let origin = |url: &str| url.trim_end_matches('/').trim_end_matches(":443").to_owned();
        let mut console = Self { url: self.url.as_deref().map(origin), ..self.clone() };
        console.actions.sort_unstable();
        console.actions.dedup();
        console
    }
}

/// The broker config separates parameters with commas, and rejects the reserved ones at startup.
fn parameters(_: &mut SchemaGenerator) -> Schema {
    let reserved = OIDC_RESERVED_PARAMETERS.join(", ");
    json_schema!({
        "type": "object",
        "maxProperties": 16,
        "additionalProperties":
            {"type": "string", "maxLength": 255, "pattern": "^[-A-Za-z0-9._~%/:@=+* ]+$"},
        "x-kubernetes-validations": [{
            "rule": "self.all(k, k.matches('^[-A-Za-z0-9._]{1,63}$'))",
            "message": "a parameter's name can have up to 63 letters, digits, '-', '.' and '_'",
        }, {
            "rule": format!("!['{}'].exists(k, k in self)", OIDC_RESERVED_PARAMETERS.join("','")),
            "message": format!("remove the reserved parameters: {reserved}"),
        }],
    })
}

/// The rules of a KafkaCluster's spec for the listeners that the console names.
pub(super) fn listener_rules() -> [Value; 2] {
    let rule = |field: &str, name: &str, types: &str, message: &str| {
        let rule = format!(
            "!has(self.console) || !has(self.console.{field}) || self.listeners.exists(l, l.name \
             == self.console.{name} && has(l.tls) && l.tls && has(l.authentication) && \
             l.authentication.type in [{types}])"
        );
        json!({"rule": rule, "message": message})
    };
    [
        rule("listener", "listener", "'scram-sha-256', 'scram-sha-512'", NEEDS_SCRAM),
        rule("oidc", "oidc.listener", "'oauth'", NEEDS_OAUTH),
    ]
}
