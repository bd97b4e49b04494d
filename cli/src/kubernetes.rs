//! A KafkaCluster, found in Kubernetes: where its brokers are, and what a KafkaUser needs.
//!
//! From outside, brokers are reached through the API server, by their advertised names:
//! the certificates are for these names, and no name has to be resolved.

mod namespace;
mod pods;
mod resource;
mod server;
mod tunnel;

pub(crate) use namespace::{
    EVENT, KAFKA_CLUSTER, KAFKA_TENANT, KAFKA_TOPIC, KAFKA_USER, Kind, Namespace, POD,
};
pub(crate) use resource::{Node, condition, items, nodes};

use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::sync::Arc;

use barnabas_runtime::network::{Dialer, TcpDialer};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use kube::ResourceExt;
use kube::api::DynamicObject;
use serde_json::Value;
use tokio::sync::OnceCell;

use self::namespace::SECRET;
use self::pods::PodDialer;
use self::resource::{
    broker_pods, has_credentials, is_service, open_port, port_for, shared_cluster,
};
use self::server::Server;
use crate::error::{Error, Result};
use crate::manifest::Home;
use crate::properties::Properties;
use crate::text::remark;

/// The key of a KafkaUser's Secret with what a Java client needs.
const PROPERTIES: &str = "client.properties";
/// Most names that an error lists to choose from.
const NAMES_MAX: usize = 20;
/// One process has one Kubernetes. Another client would run the login program of the kubeconfig
/// again.
static SERVER: OnceCell<Server> = OnceCell::const_new();

/// Options for clusters in Kubernetes.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Connection in Kubernetes")]
pub(crate) struct KubernetesArguments {
    /// The KafkaCluster; by default the only one in the namespace.
    #[arg(short, long, global = true, value_name = "NAME")]
    #[arg(conflicts_with_all = ["bootstrap", "properties", "profile"])]
    cluster: Option<String>,
    /// The namespace; by default the one of the context.
    #[arg(short, long, global = true, value_name = "NAME")]
    #[arg(conflicts_with_all = ["bootstrap", "properties", "profile"])]
    namespace: Option<String>,
    /// The context of the kubeconfig; by default the current one.
    #[arg(long, global = true, value_name = "NAME")]
    #[arg(conflicts_with_all = ["bootstrap", "properties", "profile"])]
    context: Option<String>,
    /// The kubeconfig; by default the one of KUBECONFIG, or ~/.kube/config.
    #[arg(long, global = true, value_name = "FILE")]
    #[arg(conflicts_with_all = ["bootstrap", "properties", "profile"])]
    kubeconfig: Option<PathBuf>,
    /// The KafkaUser to connect as, by its Secret; by default the only one, if the cluster lets
    /// nobody else in.
    #[arg(long = "user", global = true, value_name = "NAME")]
    #[arg(conflicts_with_all = ["bootstrap", "properties", "profile"])]
    kafka_user: Option<String>,
}

/// How to connect to the brokers of a KafkaCluster.
pub(crate) struct Found {
    pub dialer: Arc<dyn Dialer>,
    pub properties: Properties,
    pub bootstrap: Vec<String>,
}

impl KubernetesArguments {
    /// Whether any of them is set.
    pub(crate) fn are_given(&self) -> bool {
        let all = [&self.cluster, &self.namespace, &self.context, &self.kafka_user];
        all.into_iter().any(Option::is_some) || self.kubeconfig.is_some()
    }

    /// Whether a KafkaCluster or a KafkaUser is named.
    pub(crate) fn name_a_resource(&self) -> bool {
        self.cluster.is_some() || self.kafka_user.is_some()
    }

    /// The KafkaCluster that is named, if one is.
    pub(crate) fn home(&self) -> Option<Home<'_>> {
        let cluster = self.cluster.as_deref()?;
        Some(Home { cluster, namespace: self.namespace.as_deref() })
    }

    /// Looks a cluster up.
    pub(crate) async fn find(&self) -> Result<Found> {
        let namespace = self.namespace().await?;
        if let Some(user) = &self.kafka_user
            && let Some(found) = Box::pin(self.find_as_tenant(&namespace, user)).await?
        {
            return Ok(found);
        }
        let cluster = self.cluster_in(&namespace).await?;
        let name = cluster.name_any();
        let (properties, port) = match (&self.kafka_user, open_port(&cluster.data)) {
            (Some(user), _) => login(&namespace, user, &cluster).await?,
            (None, Some(port)) => (Properties::default(), port),
            (None, None) => {
                let user = only_user(&namespace, &name).await?;
                // People may wonder why they see only some topics. Scripts do not.
                if io::stderr().is_terminal() {
                    remark(&format!("connecting as the KafkaUser {user}"));
                }
                login(&namespace, &user, &cluster).await?
            }
        };
        self.brokers(namespace, &cluster, properties, port).await
    }

    /// Looks up the cluster of a KafkaUser in a tenant's namespace; `None` for other users. Only
    /// a port-forward needs permissions in the cluster's namespace.
    async fn find_as_tenant(&self, namespace: &Namespace, user: &str) -> Result<Option<Found>> {
        // Other users need no permission to read their KafkaUser.
        let Ok(resource) = namespace.get(KAFKA_USER, user).await else { return Ok(None) };
        let Some((name, home)) = shared_cluster(&resource.data, &namespace.name) else {
            return Ok(None);
        };
        if !self.may_mean(name) {
            let text = format!("the KafkaUser {user} is for the KafkaCluster {name}: leave out -c");
            return Err(Error::Usage(text));
        }
        let properties = of_user(namespace, user).await?;
        let bootstrap = properties.bootstrap().unwrap_or_default();
        let service = bootstrap.iter().find(|address| is_service(address)).cloned();
        let is_outside = !Box::pin(self.server()).await?.is_own;
        if let Some(service) = service.filter(|_| is_outside) {
            let home = Namespace { client: namespace.client.clone(), name: home.to_owned() };
            match home.get(KAFKA_CLUSTER, name).await {
                Ok(cluster) => {
                    let (properties, port) = login(namespace, user, &cluster).await?;
                    return self.brokers(home, &cluster, properties, port).await.map(Some);
                }
                // A VPN may make Services reachable.
                Err(_) if resolves(&service).await => {}
                Err(error) => {
                    return Err(Error::Failed(format!(
                        "{error}\nThe address in the Secret of {user}, {service}, works only \
                         inside Kubernetes. Run this command in a pod, or ask the cluster's \
                         administrator for an external listener, or for `get` of kafkaclusters \
                         and `get` and `create` of pods/portforward in the namespace {}.",
                        home.name
                    )));
                }
            }
        }
        Ok(Some(Found { dialer: Arc::new(TcpDialer), properties, bootstrap }))
    }

    /// The route to a listener's port on the brokers of a cluster in `namespace`.
    async fn brokers(
        &self,
        namespace: Namespace,
        cluster: &DynamicObject,
        properties: Properties,
        port: u16,
    ) -> Result<Found> {
        let name = cluster.name_any();
        let Namespace { client, name: namespace } = namespace;
        if Box::pin(self.server()).await?.is_own {
            let bootstrap = vec![format!("{name}-bootstrap.{namespace}.svc:{port}")];
            return Ok(Found { dialer: Arc::new(TcpDialer), properties, bootstrap });
        }
        let pods = broker_pods(&cluster.data);
        if pods.is_empty() {
            let text = format!(
                "no broker of {name} serves: `kubectl describe kafkacluster {name} -n {namespace}` \
                 says why"
            );
            return Err(Error::NotFound(text));
        }
        let host = |pod: String| format!("{pod}.{name}-brokers.{namespace}.svc:{port}");
        let bootstrap = pods.into_iter().map(host).collect();
        Ok(Found { dialer: Arc::new(PodDialer::new(client)), properties, bootstrap })
    }

    /// What a KafkaUser connects with, by default the one of these options, or the only one. Its
    /// brokers have the addresses that they have in Kubernetes.
    pub(crate) async fn settings(&self, user: Option<&str>) -> Result<Properties> {
        let namespace = self.namespace().await?;
        let user = match user.or(self.kafka_user.as_deref()) {
            Some(user) => user.to_owned(),
            None => {
                let cluster = self.cluster_in(&namespace).await?;
                only_user(&namespace, &cluster.name_any()).await?
            }
        };
        of_user(&namespace, &user).await
    }

    /// The same options for the KafkaCluster with this name.
    pub(crate) fn named(&self, name: &str) -> Self {
        Self { cluster: Some(name.to_owned()), ..self.clone() }
    }

    /// The namespace that is meant.
    pub(crate) async fn namespace(&self) -> Result<Namespace> {
        let client = Box::pin(self.server()).await?.client.clone();
        let name = self.namespace.as_deref().unwrap_or(client.default_namespace()).to_owned();
        Ok(Namespace { client, name })
    }

    /// The KafkaCluster that is meant, in that namespace.
    pub(crate) async fn cluster_in(&self, namespace: &Namespace) -> Result<DynamicObject> {
        if let Some(name) = &self.cluster {
            return namespace.get(KAFKA_CLUSTER, name).await;
        }
        let found = namespace.list(KAFKA_CLUSTER, None).await?;
        let name = &namespace.name;
        let none = format!(
            "there is no KafkaCluster in the namespace {name}: choose another -n. A tenant \
             connects to a shared cluster with --user, which needs `get` of that KafkaUser"
        );
        only(found, "choose a KafkaCluster with -c", none)
    }

    /// Whether something of this KafkaCluster is meant.
    pub(crate) fn may_mean(&self, cluster: &str) -> bool {
        self.cluster.as_deref().is_none_or(|meant| meant == cluster)
    }

    async fn server(&self) -> Result<&'static Server> {
        let find = || Server::find(self.kubeconfig.as_deref(), self.context.clone());
        SERVER.get_or_try_init(find).await
    }
}

async fn resolves(address: &str) -> bool {
    tokio::net::lookup_host(address).await.is_ok()
}

/// The name of the only KafkaUser that can connect to a cluster from here.
async fn only_user(namespace: &Namespace, cluster: &str) -> Result<String> {
    let found = namespace.list_of(KAFKA_USER, cluster).await;
    let mut found = found.map_err(|error| {
        Error::Failed(format!("{error}\n--user names the KafkaUser to connect as."))
    })?;
    found.retain(|user| has_credentials(&user.data));
    let none = format!(
        "{cluster} lets only KafkaUsers in, and none of them has a password or a certificate: \
         create one"
    );
    Ok(only(found, "choose a KafkaUser with --user", none)?.name_any())
}

/// The only one of them. Of several, people have to choose one.
fn only(mut found: Vec<DynamicObject>, choose: &str, none: String) -> Result<DynamicObject> {
    match (found.pop(), found.len()) {
        (Some(only), 0) => Ok(only),
        (None, _) => Err(Error::NotFound(none)),
        (Some(last), others) => {
            let names = found.iter().chain([&last]).take(NAMES_MAX).map(ResourceExt::name_any);
            let names = names.collect::<Vec<_>>().join(", ");
            let more = if others >= NAMES_MAX { " and others" } else { "" };
            Err(Error::Usage(format!("{choose}: there are {names}{more}")))
        }
    }
}

/// What a KafkaUser connects with, and the port for that in Kubernetes. The addresses in its Secret
/// may be those of a listener for others.
async fn login(
    namespace: &Namespace,
    user: &str,
    cluster: &DynamicObject,
) -> Result<(Properties, u16)> {
    let properties = of_user(namespace, user).await?;
    let authentication = match properties.get("sasl.mechanism") {
        None => "tls".to_owned(),
        Some("OAUTHBEARER") => "service-account".to_owned(),
        Some(mechanism) => mechanism.to_ascii_lowercase(),
    };
    let port = port_for(&cluster.data, &authentication).ok_or_else(|| {
        let name = cluster.name_any();
        let text = format!("{name} has no listener for {user}: add one with authentication: ");
        Error::NotFound(format!("{text}{{type: {authentication}}}"))
    })?;
    Ok((properties, port))
}

/// What a KafkaUser connects with.
async fn of_user(namespace: &Namespace, user: &str) -> Result<Properties> {
    let what = format!("Secret {user} of the KafkaUser");
    let secret = namespace.api(SECRET).get(user).await.map_err(|error| failed(&what, &error))?;
    let text = text_of(&secret.data, PROPERTIES);
    let text = text.ok_or_else(|| Error::NotFound(format!("{what} has no {PROPERTIES}")))?;
    let properties = Properties::parse(&text);
    properties.map_err(|error| Error::Failed(format!("{what}: {error}")))
}

/// A text in a Secret.
fn text_of(secret: &Value, key: &str) -> Option<String> {
    let bytes = STANDARD.decode(secret["data"][key].as_str()?).ok()?;
    String::from_utf8(bytes).ok()
}

/// An error of the API server, in its own words.
fn failed(what: &str, error: &kube::Error) -> Error {
    match error {
        kube::Error::Api(status) if status.code == 404 => {
            Error::NotFound(format!("{what}: {}", status.message))
        }
        kube::Error::Api(status) => Error::Failed(format!("{what}: {}", status.message)),
        error => Error::Failed(format!("{what}: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn chosen(count: usize) -> Result<String> {
        let named = |number| json!({"metadata": {"name": format!("u{number}")}});
        let found = (0..count).map(|number| serde_json::from_value(named(number)).unwrap());
        only(found.collect(), "choose", "none".to_owned()).map(|only| only.name_any())
    }

    #[test]
    fn texts_of_secrets_are_in_base64() {
        let secret = json!({"data": {"a": "Yj1jCg==", "binary": "/w==", "broken": "?"}});
        assert_eq!(text_of(&secret, "a").as_deref(), Some("b=c\n"));
        for key in ["binary", "broken", "missing"] {
            assert_eq!(text_of(&secret, key), None, "{key}");
        }
        assert_eq!(text_of(&json!({}), "a"), None);
    }

    #[test]
    fn only_where_there_is_one_it_needs_no_name() {
        assert_eq!(chosen(1).unwrap(), "u0");
        assert_eq!(chosen(0).unwrap_err().exit_code(), 3);
        let several = chosen(3).unwrap_err();
        assert_eq!(
            (several.exit_code(), several.to_string().as_str()),
            (2, "choose: there are u0, u1, u2")
        );
        let many = chosen(NAMES_MAX + 1).unwrap_err().to_string();
        assert!(many.ends_with("u19 and others"), "{many}");
    }
}
