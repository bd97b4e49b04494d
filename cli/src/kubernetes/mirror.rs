//! Resolves the connection to the source cluster of a KafkaMirror.

use std::sync::Arc;

use barnabas_crds::mirror::{MirrorSource, NameFilter, SourceAuthentication};
use barnabas_runtime::network::{Dialer, TcpDialer};
use barnabas_security::sasl::{Mechanism, Secret};

use super::services::ClusterDialer;
use super::{KubernetesArguments, Namespace, ResolvedConnection};
use crate::error::{Error, Result};
use crate::properties::{Properties, from_password};

impl KubernetesArguments {
    /// `allowed` is `spec.secrets` of the KafkaConnect.
    pub(crate) async fn mirror_source(
        &self,
        source: &MirrorSource,
        allowed: &[String],
    ) -> Result<ResolvedConnection> {
        let namespace = self.namespace().await?;
        let properties = properties(&namespace, source, allowed).await?;
        let dialer: Arc<dyn Dialer> = if Box::pin(self.server()).await?.is_in_cluster {
            Arc::new(TcpDialer)
        } else {
            Arc::new(ClusterDialer::new(namespace.client))
        };
        let bootstrap = properties.bootstrap().unwrap_or_default();
        Ok(ResolvedConnection { dialer, properties, bootstrap })
    }
}

async fn properties(
    namespace: &Namespace,
    source: &MirrorSource,
    allowed: &[String],
) -> Result<Properties> {
    // The KafkaMirror's author must not get other Secrets sent to an address of their choice.
    let allowed = NameFilter { include: allowed.to_vec(), exclude: Vec::new() };
    let read = async |name: &str| {
        if !allowed.selects(name) {
            let text =
                format!("Secret {name} is not allowed: add it to the KafkaConnect's secrets");
            return Err(Error::Failed(text));
        }
        Box::pin(namespace.secret(name)).await
    };
    let mut properties = Properties::default();
    if let Some(login) = &source.authentication {
        let secret = read(&login.secret_name).await?;
        properties = match login.type_.sasl().and_then(Mechanism::from_name) {
            Some(mechanism) => {
                let user = match &login.username {
                    Some(user) => user.clone(),
                    None => secret.text(SourceAuthentication::USERNAME_KEY)?,
                };
                let password = secret.text(login.effective_password_key())?;
                from_password(mechanism, &user, &Secret::new(&password))
            }
            None => properties
                .with(
                    "ssl.keystore.certificate.chain",
                    secret.text(login.effective_certificate_key())?,
                )
                .with("ssl.keystore.key", secret.text(login.effective_private_key_key())?),
        };
    }
    if let Some(ca) = source.tls.as_ref().and_then(|tls| tls.ca.as_ref()) {
        let certificates = read(&ca.secret_name).await?.text(&ca.key)?;
        properties = properties.with("ssl.truststore.certificates", certificates);
    }
    Ok(properties
        .with("security.protocol", source.security_protocol().to_owned())
        .with("bootstrap.servers", source.bootstrap_servers.clone()))
}

#[cfg(test)]
mod tests {
    use base64::Engine;
    use base64::engine::general_purpose::STANDARD;
    use serde_json::{Value, json};

    use super::*;
    use crate::kubernetes::mock::serve;

    async fn resolved(authentication: Value, allowed: &str) -> Result<Properties> {
        let data = [
            ("username", "app"),
            ("password", "p\"w\n"),
            ("ca.crt", "CA"),
            ("tls.crt", "C"),
            ("k", "K"),
        ];
        let data: Value = data.into_iter().map(|(key, it)| (key, STANDARD.encode(it))).collect();
        let namespace = serve(json!({"secrets/old": {"metadata": {}, "data": data}})).await;
        let source = json!({
            "bootstrapServers": "a:1, b:2",
            "tls": {"ca": {"secretName": "old"}},
            "authentication": authentication,
        });
        let source = serde_json::from_value(source).unwrap();
        properties(&namespace, &source, &[allowed.to_owned()]).await
    }

    #[tokio::test]
    async fn reads_password_and_ca() {
        let found =
            resolved(json!({"type": "scram-sha-512", "secretName": "old"}), "o*").await.unwrap();
        assert!(found.logs_in_as("app", "p\"w"));
        assert_eq!(found.get("security.protocol"), Some("SASL_SSL"));
        assert_eq!(found.get("ssl.truststore.certificates"), Some("CA"));
        assert_eq!(found.bootstrap().unwrap(), ["a:1", "b:2"]);
    }

    #[tokio::test]
    async fn reads_client_certificate() {
        let login = json!({"type": "tls", "secretName": "old", "privateKeyKey": "k"});
        let found = resolved(login, "old").await.unwrap();
        let names = ["security.protocol", "ssl.keystore.certificate.chain", "ssl.keystore.key"];
        assert_eq!(names.map(|name| found.get(name).unwrap()), ["SSL", "C", "K"]);
    }

    #[tokio::test]
    async fn rejects_unlisted_secrets_and_absent_keys() {
        let login = json!({"type": "tls", "secretName": "old"});
        for (allowed, expected) in [("other", "is not allowed"), ("old", "has no key tls.key")] {
            let error = resolved(login.clone(), allowed).await.err().unwrap().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
