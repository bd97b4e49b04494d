//! Discovers the Schema Registry of a KafkaCluster.

use std::sync::Arc;

use barnabas_runtime::network::Dialer;
use k8s_openapi::api::core::v1::Pod;
use kube::{Api, ResourceExt};

use super::namespace::KAFKA_CLUSTER;
use super::pods::ServiceDialer;
use super::resource::{broker_pods, items};
use super::{KubernetesArguments, login_properties, only_user};
use crate::error::{Error, Result};
use crate::properties::Properties;
use crate::registry::{Endpoint, URL};

impl KubernetesArguments {
    /// Resolves the registry: direct inside Kubernetes, else port-forwarded.
    pub(crate) async fn registry(&self) -> Result<Endpoint> {
        let namespace = self.namespace().await?;
        let is_in_cluster = Box::pin(self.server()).await?.is_in_cluster;
        let cluster = match self.tenant_cluster(&namespace).await? {
            Some((user, ..)) if is_in_cluster => {
                return Ok(Endpoint::direct(login_properties(&namespace, user).await?));
            }
            Some((_, name, home)) => home.get(KAFKA_CLUSTER, &name).await.map_err(|error| {
                Error::Failed(format!(
                    "{error}\nRun this command in a pod, or ask for `get` of kafkaclusters and \
                     `get` and `create` of pods/portforward in the namespace {}.",
                    home.name
                ))
            })?,
            None => self.cluster_in(&namespace).await?,
        };
        let (name, status) = (cluster.name_any(), &cluster.data["status"]["schemaRegistry"]);
        let url = status["url"].as_str().ok_or_else(|| {
            Error::Failed(format!(
                "KafkaCluster {name} serves no Schema Registry: set spec.schemaRegistry and wait \
                 for the rollout, or use --registry"
            ))
        })?;
        let is_open = url.starts_with("http:")
            && items(&cluster.data["spec"]["listeners"])
                .all(|it| it["name"] != status["listener"] || it["authentication"].is_null());
        let properties = match &self.kafka_user {
            _ if is_open => Properties::default().with(URL, url.to_owned()),
            Some(user) => login_properties(&namespace, user).await?,
            None => login_properties(&namespace, &only_user(&namespace, &name).await?).await?,
        };
        if properties.get(URL) != Some(url) {
            return Err(Error::Usage(format!(
                "the KafkaUser has no credentials for {url}: select a --user of KafkaCluster \
                 {name} with the authentication type of listener {}",
                status["listener"]
            )));
        }
        if is_in_cluster {
            return Ok(Endpoint::direct(properties));
        }
        let pods: Api<Pod> =
            Api::namespaced(namespace.client, &cluster.namespace().unwrap_or(namespace.name));
        let dialer = |pod| Arc::new(ServiceDialer { pods: pods.clone(), pod }) as Arc<dyn Dialer>;
        let dialers: Vec<_> = broker_pods(&cluster.data).into_iter().map(dialer).collect();
        if dialers.is_empty() {
            return Err(Error::Failed(format!("KafkaCluster {name} has no running brokers")));
        }
        Ok(Endpoint { properties, dialers })
    }
}
