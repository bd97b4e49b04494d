//! Resolves the connection to the source cluster of a KafkaMirror or KafkaClusterLink.

use std::sync::Arc;

use barnabas_crds::condition::{READY, RECONCILING, STALLED};
use barnabas_crds::mirror::{MirrorSource, NameFilter, SourceAuthentication};
use barnabas_runtime::network::{Dialer, TcpDialer};
use barnabas_security::sasl::{Mechanism, Secret};
use kube::ResourceExt;
use kube::api::DynamicObject;

use super::services::ClusterDialer;
use super::{
    KAFKA_CLUSTER_LINK, KubernetesArguments, Namespace, ResolvedConnection, condition, items,
};
use crate::error::{Error, Result};
use crate::properties::{Properties, from_password};

/// Reasons of `Reconciling` that the operator reports only for an accepted spec.
const ACCEPTED_REASONS: [&str; 2] = ["Rolling", "Starting"];

impl KubernetesArguments {
    /// Reads only Secrets that the KafkaConnect `connect` may use.
    pub(crate) async fn mirror_source(
        &self,
        source: &MirrorSource,
        connect: &DynamicObject,
    ) -> Result<ResolvedConnection> {
        let namespace = self.namespace().await?;
        let properties = properties(&namespace, source, Some(connect)).await?;
        self.reach(namespace, properties).await
    }

    /// Reads the Secrets of the KafkaClusterLink `name`, whose brokers connect to `bootstrap`.
    pub(crate) async fn link_source(
        &self,
        name: &str,
        bootstrap: &[String],
    ) -> Result<ResolvedConnection> {
        let namespace = self.namespace().await?;
        let source = applied_source(&namespace.get(KAFKA_CLUSTER_LINK, name).await?, bootstrap)?;
        let properties = properties(&namespace, &source, None).await?;
        self.reach(namespace, properties).await
    }

    async fn reach(
        &self,
        namespace: Namespace,
        properties: Properties,
    ) -> Result<ResolvedConnection> {
        let dialer: Arc<dyn Dialer> = if Box::pin(self.server()).await?.is_in_cluster {
            Arc::new(TcpDialer)
        } else {
            Arc::new(ClusterDialer::new(namespace.client))
        };
        let bootstrap = properties.bootstrap().unwrap_or_default();
        Ok(ResolvedConnection { dialer, properties, bootstrap })
    }
}

/// Returns a link's source if the operator has accepted it, so that Secrets go only where the
/// brokers send them too.
fn applied_source(link: &DynamicObject, bootstrap: &[String]) -> Result<MirrorSource> {
    let fail = |text: &str| Error::Failed(format!("KafkaClusterLink {} {text}", link.name_any()));
    let source = &link.data["spec"]["source"];
    if source["oauth"].is_object() {
        return Err(fail("uses OAuth, for which the CLI needs a token file"));
    }
    let source: MirrorSource = serde_json::from_value(source.clone())
        .map_err(|error| fail(&format!("cannot be read: {error}: upgrade this CLI")))?;
    let cluster = link.data["spec"]["clusterRef"]["name"].as_str().unwrap_or_default();
    let secret = source.authentication.as_ref().and_then(|it| it.secret_name.strip_prefix(cluster));
    if matches!(secret, Some("-tls" | "-authorities")) {
        return Err(fail("names a Secret with the cluster's own keys, which is not allowed"));
    }
    let addresses = source.bootstrap_servers.split(',').map(str::trim);
    let is_applied = addresses.eq(bootstrap.iter().map(String::as_str))
        && link.data["status"]["observedGeneration"].as_i64() == link.metadata.generation
        && condition(&link.data, STALLED).is_none();
    if !is_applied {
        return Err(fail("is stalled or not applied yet, so its Secrets are not used"));
    }
    Ok(source)
}

async fn properties(
    namespace: &Namespace,
    source: &MirrorSource,
    connect: Option<&DynamicObject>,
) -> Result<Properties> {
    // The KafkaMirror's author must not get other Secrets sent to an address of their choice.
    let read = async |name: &str| {
        if let Some(connect) = connect
            && !allowed_secrets(connect)?.selects(name)
        {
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

/// Returns `spec.secrets` if the operator has accepted it. A tenant can write any list there, and
/// only the status shows whether its KafkaTenant allows that list.
fn allowed_secrets(connect: &DynamicObject) -> Result<NameFilter> {
    let observed = connect.data["status"]["observedGeneration"].as_i64();
    let active = |kind| condition(&connect.data, kind).filter(|it| it["status"] == "True");
    let is_accepted = observed.is_some()
        && observed == connect.metadata.generation
        && active(READY).is_some()
        && active(STALLED).is_none()
        && active(RECONCILING).is_none_or(|it| ACCEPTED_REASONS.iter().any(|r| it["reason"] == *r));
    if !is_accepted {
        let name = connect.name_any();
        return Err(Error::Failed(format!(
            "KafkaConnect {name} is not ready with its current spec, so its Secrets are not used: \
             fix what `barnabas why kafkaconnect/{name}` reports"
        )));
    }
    let names = items(&connect.data["spec"]["secrets"]).filter_map(serde_json::Value::as_str);
    Ok(NameFilter { include: names.map(str::to_owned).collect(), exclude: Vec::new() })
}

#[cfg(test)]
mod tests {
    use base64::Engine;
    use base64::engine::general_purpose::STANDARD;
    use serde_json::{Value, json};

    use super::*;
    use crate::kubernetes::mock::serve;

    const RUNNING: [&str; 3] = [READY, "True", "Running"];

    /// A KafkaConnect of generation 2.
    fn connect(allowed: &str, observed: Option<i64>, conditions: &[[&str; 3]]) -> DynamicObject {
        let entry = |it: &[&str; 3]| json!({"type": it[0], "status": it[1], "reason": it[2]});
        let conditions: Value = conditions.iter().map(entry).collect();
        let object = json!({
            "metadata": {"name": "cdc", "generation": 2},
            "spec": {"secrets": [allowed]},
            "status": {"observedGeneration": observed, "conditions": conditions},
        });
        serde_json::from_value(object).unwrap()
    }

    async fn resolved(authentication: Value, allowed: &str) -> Result<Properties> {
        resolved_for(authentication, &connect(allowed, Some(2), &[RUNNING])).await
    }

    async fn resolved_for(authentication: Value, connect: &DynamicObject) -> Result<Properties> {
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
        properties(&namespace, &source, Some(connect)).await
    }

    #[test]
    fn uses_only_applied_link_source() {
        let is_used = |address: &str, observed, conditions: &[[&str; 3]]| {
            let mut link = connect("", Some(observed), conditions);
            link.data["spec"] = json!({"source": {"bootstrapServers": address}});
            applied_source(&link, &["a:1".to_owned()]).is_ok()
        };
        assert!(is_used("a:1", 2, &[]));
        assert!(!is_used("b:1", 2, &[]) && !is_used("a:1", 1, &[]));
        assert!(!is_used("a:1", 2, &[[STALLED, "True", "NotAllowed"]]));
    }

    #[tokio::test]
    async fn reads_secrets_only_for_accepted_spec() {
        let reconciling = |reason| vec![RUNNING, [RECONCILING, "True", reason]];
        for (observed, conditions, is_accepted) in [
            (Some(2), reconciling("Rolling"), true),
            (Some(2), reconciling("Starting"), true),
            (Some(2), reconciling("WaitingForCluster"), false),
            (Some(2), vec![RUNNING, [STALLED, "True", "NotAllowed"]], false),
            (Some(2), vec![[READY, "False", "Starting"]], false),
            (Some(2), vec![[READY, "Unknown", "Unreachable"]], false),
            (Some(2), vec![], false),
            (Some(1), vec![RUNNING], false),
            (None, vec![RUNNING], false),
        ] {
            let login = json!({"type": "plain", "secretName": "old"});
            let error = resolved_for(login, &connect("*", observed, &conditions)).await.err();
            assert_eq!(error.is_none(), is_accepted, "{observed:?} {conditions:?}");
            assert!(error.is_none_or(|it| it.to_string().contains("why kafkaconnect/cdc")));
        }
    }

    #[tokio::test]
    async fn source_without_secrets_needs_no_ready_workers() {
        let source = serde_json::from_value(json!({"bootstrapServers": "a:1"})).unwrap();
        let found =
            properties(&serve(json!({})).await, &source, Some(&connect("*", None, &[]))).await;
        assert_eq!(found.unwrap().bootstrap().unwrap(), ["a:1"]);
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
