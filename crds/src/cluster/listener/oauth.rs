//! Validation of OAuth 2.0 access tokens on a listener.

use kube::KubeSchema;
use schemars::{Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// An `https://` URL without credentials or a fragment. Like [`WORD`], it excludes all characters
/// that are special in Kafka's configs: list separators, quotes, escapes and `${...}`.
const HTTPS_URL: &str = "^https://[A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?\
    (:([1-5]?[0-9]{1,4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?\
    (/[-A-Za-z0-9._~%/:@=&?+]*)?$";
/// An audience or a claim name. Both are often URIs.
const WORD: &str = "^[-A-Za-z0-9._~%/:@=&?+#|]+$";
const LENGTH_MAX: usize = 512;

/// The OAuth 2.0 or OIDC provider whose access tokens (JWTs) a listener accepts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ListenerOauth {
    /// A name of your choice for the identity provider, such as `keycloak`. KafkaUsers refer to it,
    /// and principals have the form `User:oauth:<provider>:<claim value>`.
    #[schemars(length(min = 1, max = 32), regex(pattern = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))]
    pub provider: String,

    /// The exact value of the `iss` claim, including any trailing slash. An HTTPS URL.
    #[schemars(schema_with = "https_url")]
    pub issuer: String,

    /// The HTTPS URL of the token signing keys: `jwks_uri` in the OIDC discovery document.
    #[schemars(schema_with = "https_url")]
    pub jwks_url: String,

    /// A value that the `aud` claim must contain. Use one that is specific to this cluster.
    #[schemars(schema_with = "word")]
    pub audience: String,

    /// The top-level claim that identifies the client, usually `sub`. Choose a claim that users of
    /// the provider cannot edit.
    #[schemars(schema_with = "word")]
    pub principal_claim: String,

    /// The claim that lists the client's groups: a top-level name such as `groups`, or a JSON
    /// pointer such as `/realm_access/roles`. Allow ACLs can then name
    /// `Group:oauth:<provider>:<group>`. By default, clients have no groups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "word")]
    pub groups_claim: Option<String>,

    /// Whether to reject tokens that are not marked as access tokens, such as ID tokens. Off by
    /// default, because some providers do not mark their tokens.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check_access_token_type: Option<bool>,

    /// The HTTPS URL from which clients request tokens: `token_endpoint` in the OIDC discovery
    /// document. Copied to the Secrets of KafkaUsers, and allowed for `console.oidc`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "https_url")]
    pub token_url: Option<String>,

    /// Name of a Secret in this namespace whose `ca.crt` holds the only CAs trusted for `jwksUrl`.
    /// By default, public CAs are trusted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), regex(pattern = r"^[-a-z0-9.]+$"))]
    pub ca_secret_name: Option<String>,
}

impl ListenerOauth {
    /// The prefix of a provider's user names in Kafka. No SCRAM KafkaUser, certificate,
    /// ServiceAccount or super user has such a name, and provider names contain no colon.
    #[must_use]
    pub fn user_prefix(provider: &str) -> String {
        format!("oauth:{provider}:")
    }

    /// Makes the schema reject unknown keys by counting them. Otherwise Helm would let the API
    /// server prune a misspelled `caSecretName`, or a claim check copied from another operator.
    pub(crate) fn reject_unknown_keys(schema: &mut Value) {
        let required = schema["required"].as_array().map_or(0, Vec::len);
        schema["x-kubernetes-preserve-unknown-fields"] = json!(true);
        let optional = ["tokenUrl", "caSecretName", "groupsClaim", "checkAccessTokenType"];
        let mut branches = vec![json!({"maxProperties": required})];
        for subset in 1..(1_usize << optional.len()) {
            let keys =
                optional.into_iter().enumerate().filter(|&(bit, _)| (subset >> bit) & 1 == 1);
            let keys: Vec<&str> = keys.map(|(_, key)| key).collect();
            branches.push(json!({"required": keys, "maxProperties": required + keys.len()}));
        }
        schema["anyOf"] = Value::Array(branches);
    }
}

pub(crate) fn https_url(_: &mut SchemaGenerator) -> Schema {
    let message = "must be an https:// URL without credentials or a fragment: percent-encode \
                   special characters";
    matching(HTTPS_URL, message)
}

fn word(_: &mut SchemaGenerator) -> Schema {
    matching(WORD, "must be a single value of letters, digits and -._~%/:@=&?+#|")
}

fn matching(pattern: &str, message: &str) -> Schema {
    schemars::json_schema!({
        "type": "string",
        "maxLength": LENGTH_MAX,
        "x-kubernetes-validations": [{
            "rule": format!("self.matches('{pattern}')"),
            "message": message,
        }],
    })
}
