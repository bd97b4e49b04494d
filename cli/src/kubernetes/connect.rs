//! Finds the Kafka Connect resources of a namespace, and reaches their workers and cluster.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_connect_client::{ConnectClient, HttpTransport};
use barnabas_crds::connect::{ConnectNames, REST_PORT};
use barnabas_crds::topic::ClusterRef;
use kube::api::DynamicObject;
use kube::{Api, ResourceExt};

use super::pods::{ServiceDialer, is_ready};
use super::resource::belongs_to;
use super::{
    ApiKind, KAFKA_CONNECT, KAFKA_CONNECTOR, KAFKA_MIRROR, KAFKA_USER, KubernetesArguments,
    Namespace, POD, ResolvedConnection,
};
use crate::error::{Error, Result};
use crate::properties::Properties;

/// The KafkaConnects, KafkaConnectors and KafkaMirrors that the user may list.
#[derive(Debug, Default)]
pub(crate) struct ConnectResources {
    pub all: Vec<(ApiKind, DynamicObject)>,
    /// The kinds that could not be listed, and why.
    pub gaps: Vec<(ApiKind, String)>,
}

impl ConnectResources {
    pub(crate) fn of_kind(&self, kind: ApiKind) -> impl Iterator<Item = &DynamicObject> {
        self.all.iter().filter(move |it| it.0 == kind).map(|it| &it.1)
    }
}

impl Namespace {
    /// Lists the resources, without those that belong to a KafkaCluster other than `cluster`.
    pub(crate) async fn connect_resources(&self, cluster: Option<&str>) -> ConnectResources {
        let kinds = [KAFKA_CONNECT, KAFKA_CONNECTOR, KAFKA_MIRROR];
        let lists = futures::future::join_all(kinds.map(|kind| self.list_if_installed(kind))).await;
        let mut found = ConnectResources::default();
        for (kind, list) in kinds.into_iter().zip(lists) {
            match list {
                Ok(list) => found.all.extend(list.into_iter().map(|it| (kind, it))),
                Err(error) => found.gaps.push((kind, error.to_string())),
            }
        }
        let is_foreign = |connect: &&DynamicObject| {
            cluster.is_some_and(|cluster| !belongs_to(&connect.data, cluster, &self.name))
        };
        let foreign: BTreeSet<String> =
            found.of_kind(KAFKA_CONNECT).filter(is_foreign).map(ResourceExt::name_any).collect();
        found.all.retain(|(_, it)| {
            let referenced = it.data["spec"]["connectRef"]["name"].as_str();
            !referenced.or(it.metadata.name.as_deref()).is_some_and(|name| foreign.contains(name))
        });
        found
    }

    /// Lists the worker pods of the KafkaConnect `name`.
    pub(crate) async fn worker_pods(&self, name: &str) -> Result<Vec<DynamicObject>> {
        self.list(POD, Some(&self.connect_names(name).selector())).await
    }

    /// Returns a client for each ready worker. The clients port-forward even inside Kubernetes,
    /// because the workers' NetworkPolicy does not admit other pods.
    pub(crate) async fn connect_workers(&self, name: &str) -> Result<Vec<ConnectClient>> {
        let names = self.connect_names(name);
        let mut pods = self.worker_pods(name).await?;
        pods.retain(is_ready);
        if pods.is_empty() {
            return Ok(Vec::new());
        }
        let secret = self.secret(&names.tls_secret()).await?;
        let tls = Properties::default()
            .with("security.protocol", "SSL".to_owned())
            .with("ssl.truststore.certificates", secret.text("ca.crt")?)
            .with("ssl.keystore.certificate.chain", secret.text("tls.crt")?)
            .with("ssl.keystore.key", secret.text("tls.key")?);
        let client = |pod: &DynamicObject| {
            let pods = Api::namespaced(self.client.clone(), &self.name);
            let dialer = tls.dialer(Arc::new(ServiceDialer { pods, pod: pod.name_any() }))?;
            let (address, host) = ((names.api_host(), REST_PORT), names.api_host());
            Ok(ConnectClient::new(Arc::new(HttpTransport { dialer, address, host })))
        };
        pods.iter().map(client).collect()
    }

    fn connect_names(&self, name: &str) -> ConnectNames {
        ConnectNames { namespace: self.name.clone(), name: name.to_owned() }
    }
}

impl KubernetesArguments {
    /// Resolves the cluster of the KafkaConnect `name`, as `--user` or as the workers' KafkaUser.
    pub(crate) async fn connect_cluster(
        &self,
        name: &str,
        cluster: &ClusterRef,
    ) -> Result<ResolvedConnection> {
        if !self.matches_cluster(&cluster.name) {
            let text = format!("KafkaConnect {name} uses KafkaCluster {}: omit -c", cluster.name);
            return Err(Error::Usage(text));
        }
        let mut arguments = self.with_cluster(&cluster.name);
        if arguments.kafka_user.is_none() {
            let namespace = self.namespace().await?;
            let user = namespace.connect_names(name).workers();
            // Workers on an unauthenticated listener have no KafkaUser.
            let is_absent =
                matches!(namespace.get(KAFKA_USER, &user).await, Err(Error::NotFound(_)));
            if !is_absent {
                arguments.kafka_user = Some(user);
            } else if let Some(home) = &cluster.namespace {
                arguments = arguments.with_namespace(home);
            }
        }
        Box::pin(arguments.resolve()).await
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::kubernetes::mock::serve;

    fn object(name: &str, field: &str, referenced: &str) -> Value {
        json!({"metadata": {"name": name}, "spec": {field: {"name": referenced}}})
    }

    #[tokio::test]
    async fn omits_resources_of_other_clusters() {
        let connectors = [("c", "a"), ("d", "b"), ("b", "gone")];
        let routes = json!({
            "kafkaconnects": [object("a", "clusterRef", "events"), object("b", "clusterRef", "x")],
            "kafkaconnectors": connectors.map(|(name, it)| object(name, "connectRef", it)),
        });
        let namespace = serve(routes).await;
        for (cluster, expected) in [(Some("events"), "acb"), (None, "abcdb")] {
            let found = namespace.connect_resources(cluster).await;
            assert_eq!(found.all.iter().map(|it| it.1.name_any()).collect::<String>(), expected);
        }
    }

    #[tokio::test]
    async fn reports_forbidden_kinds_but_not_absent_ones() {
        let found = serve(json!({"kafkamirrors": 403})).await.connect_resources(None).await;
        assert_eq!(
            found.gaps,
            [(KAFKA_MIRROR, "failed to list KafkaMirrors: HTTP 403".to_owned())]
        );
    }

    #[tokio::test]
    async fn needs_tls_secret_only_for_ready_workers() {
        let workers = async |ready: &str| {
            let status = json!({"conditions": [{"type": "Ready", "status": ready}]});
            let namespace = serve(json!({"pods": [{"metadata": {}, "status": status}]})).await;
            namespace.connect_workers("cdc").await
        };
        assert!(workers("False").await.unwrap().is_empty());
        let error = workers("True").await.unwrap_err().to_string();
        assert_eq!(error, "Secret cdc-connect-tls: HTTP 404");
    }
}
