//! Renders the client properties with which brokers connect to a link's source.

use barnabas_crds::KafkaClusterLink;
use barnabas_crds::link::SourceOauth;
use barnabas_crds::mirror::{SourceAuthentication, SourceMechanism};
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, ResourceExt};

use crate::condition::Health;
use crate::event::error_text;
use crate::reason::Reason;
use crate::{fingerprint, java};

const TRUSTED: &str = "ssl.truststore.certificates";

type Entries = Vec<(&'static str, String)>;

/// The start of all names that [`name`] returns for this link.
pub(super) fn prefix(link: &KafkaClusterLink) -> String {
    format!("link-{}-", fingerprint::compute(&link.name_any()))
}

/// The name of the link's credentials, unless it needs none.
///
/// Files reach the brokers later than definitions. The name therefore depends on the addresses, so
/// that a new source never receives the password of the previous one.
pub(super) fn name(link: &KafkaClusterLink) -> Option<String> {
    let source = &link.spec.source;
    let is_needed =
        source.tls.is_some() || source.authentication.is_some() || source.oauth.is_some();
    is_needed.then(|| prefix(link) + &fingerprint::compute(&source.bootstrap_servers))
}

/// Reads the Secrets of a link's source.
pub(super) struct SourceSecrets<'a> {
    pub api: &'a Api<Secret>,
    pub link: &'a KafkaClusterLink,
}

impl SourceSecrets<'_> {
    /// Returns the properties file. Errors contain no values of Secrets.
    pub(super) async fn render(&self) -> Result<String, Health> {
        let source = &self.link.spec.source;
        let mut entries = match (&source.oauth, &source.authentication) {
            (Some(oauth), _) => self.oauth(oauth).await?,
            (None, Some(authentication)) => self.login(authentication).await?,
            (None, None) => Vec::new(),
        };
        let has_sasl = entries.iter().any(|(name, _)| *name == "sasl.mechanism");
        let transport = if source.tls.is_some() { "SSL" } else { "PLAINTEXT" };
        let sasl = if has_sasl { "SASL_" } else { "" };
        entries.push(("security.protocol", format!("{sasl}{transport}")));
        if let Some(ca) = source.tls.as_ref().and_then(|tls| tls.ca.as_ref()) {
            entries.push((TRUSTED, value(&self.read(&ca.secret_name).await?, &ca.key)?));
        }
        Ok(java::properties(entries))
    }

    async fn login(&self, login: &SourceAuthentication) -> Result<Entries, Health> {
        let secret = self.read(&login.secret_name).await?;
        let Some(mechanism) = login.type_.sasl() else {
            let chain = value(&secret, login.effective_certificate_key())?;
            let key = value(&secret, login.effective_private_key_key())?;
            return Ok(vec![("ssl.keystore.certificate.chain", chain), ("ssl.keystore.key", key)]);
        };
        let username = match &login.username {
            Some(username) => username.clone(),
            None => value(&secret, SourceAuthentication::USERNAME_KEY)?,
        };
        let password = value(&secret, login.effective_password_key())?;
        let is_plain = login.type_ == SourceMechanism::Plain;
        let module = if is_plain { "plain.PlainLoginModule" } else { "scram.ScramLoginModule" };
        Ok(sasl(mechanism, module, &[("username", username), ("password", password)]))
    }

    async fn oauth(&self, oauth: &SourceOauth) -> Result<Entries, Health> {
        let key = oauth.client_secret_key.as_deref().unwrap_or("clientSecret");
        let secret = value(&self.read(&oauth.secret_name).await?, key)?;
        let mut options = vec![("clientId", oauth.client_id.clone()), ("clientSecret", secret)];
        options.extend(oauth.scope.clone().map(|scope| ("scope", scope)));
        if let Some(ca) = &oauth.ca {
            options.push((TRUSTED, value(&self.read(&ca.secret_name).await?, &ca.key)?));
        }
        let mut entries = sasl("OAUTHBEARER", "oauthbearer.OAuthBearerLoginModule", &options);
        entries.push(("sasl.oauthbearer.token.endpoint.url", oauth.token_url.clone()));
        Ok(entries)
    }

    async fn read(&self, name: &str) -> Result<Secret, Health> {
        let suffix = name.strip_prefix(self.link.spec.cluster_ref.name.as_str());
        if matches!(suffix, Some("-tls" | "-authorities")) {
            let message = format!(
                "Secret {name} holds the cluster's own keys: use credentials of the source"
            );
            return Err(Health::stalled(Reason::SecretUnusable, message));
        }
        let found = Box::pin(self.api.get_opt(name)).await;
        found.map_err(|error| request_failed(name, &error))?.ok_or_else(|| {
            let message = format!("there is no Secret {name}: create it, or correct spec.source");
            Health::stalled(Reason::SecretNotFound, message)
        })
    }
}

/// The health after a failed request for a Secret.
pub(super) fn request_failed(secret: &str, error: &kube::Error) -> Health {
    let message = format!("cannot access Secret {secret}: {}", error_text(error));
    Health::reconciling(Reason::TryingAgain, message)
}

fn value(secret: &Secret, key: &str) -> Result<String, Health> {
    let bytes = secret.data.as_ref().and_then(|data| data.get(key));
    let text = bytes.and_then(|it| String::from_utf8(it.0.clone()).ok());
    // A blank CA would select the public CAs.
    text.filter(|text| !text.trim().is_empty()).ok_or_else(|| {
        let name = secret.name_any();
        let message =
            format!("Secret {name} has no text in key {key}: add it, or correct spec.source");
        Health::stalled(Reason::SecretUnusable, message)
    })
}

fn sasl(mechanism: &str, module: &str, options: &[(&str, String)]) -> Entries {
    let options = options.iter().map(|(name, it)| format!("{name}=\"{}\"", java::escape_jaas(it)));
    let options = Vec::from_iter(options).join(" ");
    let jaas = format!("org.apache.kafka.common.security.{module} required {options};");
    vec![("sasl.mechanism", mechanism.to_owned()), ("sasl.jaas.config", jaas)]
}
