//! Discovers a KafkaCluster's brokers and a KafkaUser's credentials in Kubernetes.
//!
//! From outside Kubernetes, brokers are reached by port-forwarding under their advertised names.
//! The names match the certificates and need no DNS resolution.

mod connect;
pub(crate) mod connectors;
mod edit;
pub(crate) mod manifest;
mod mirror;
#[cfg(test)]
pub(crate) mod mock;
mod namespace;
mod pods;
mod proxy;
mod registry;
mod resource;
mod secret;
mod server;
mod services;
pub(crate) mod status;
mod tunnel;

pub(crate) use connect::ConnectResources;
pub(crate) use namespace::{
    ApiKind, CLAIM, EVENT, KAFKA_CLUSTER, KAFKA_CLUSTER_LINK, KAFKA_CONNECT, KAFKA_CONNECTOR,
    KAFKA_MIRROR, KAFKA_SCHEMA, KAFKA_TENANT, KAFKA_TOPIC, KAFKA_USER, Namespace, POD, SECRET,
    SERVICE,
};
pub(crate) use pods::is_ready;
pub(crate) use resource::{Node, condition, items, nodes};

use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use barnabas_crds::cluster::{Layout, ListenerAuthenticationType};
use barnabas_runtime::network::{Dialer, TcpDialer};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use kube::ResourceExt;
use kube::api::DynamicObject;
use kube::config::Kubeconfig;
use serde::Deserialize;
use serde_json::Value;
use tokio::sync::OnceCell;

use self::pods::PodDialer;
use self::resource::{
    broker_pods, has_credentials, is_service, limits_anonymous, open_port, port_for, shared_cluster,
};
use self::server::Server;
use crate::error::{Error, Result};
use crate::kubernetes::manifest::ManifestCluster;
use crate::properties::Properties;
use crate::text::print_note;

/// The key of the Java client properties in a KafkaUser Secret.
const PROPERTIES: &str = "client.properties";
/// Maximum number of candidates listed in an error.
const NAMES_MAX: usize = 20;
/// Shared per process: each new client would rerun the kubeconfig's credential plugin.
static SERVER: OnceCell<Server> = OnceCell::const_new();
/// The kubeconfig's current context when [`SERVER`] was resolved.
static CURRENT_CONTEXT: OnceLock<Option<String>> = OnceLock::new();

/// Kubernetes connection flags.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Kubernetes connection")]
pub(crate) struct KubernetesArguments {
    /// KafkaCluster name. Optional if the namespace has only one.
    #[arg(short, long, global = true, value_name = "NAME")]
    cluster: Option<String>,
    /// Kubernetes namespace (default: the context's namespace).
    #[arg(short, long, global = true, value_name = "NAME")]
    namespace: Option<String>,
    /// Kubeconfig context to use (default: the current context).
    #[arg(long, global = true, value_name = "NAME")]
    context: Option<String>,
    /// Path to the kubeconfig file (default: $KUBECONFIG or ~/.kube/config).
    #[arg(long, global = true, value_name = "FILE")]
    kubeconfig: Option<PathBuf>,
    /// KafkaUser to authenticate as, using its Secret. If the cluster requires authentication and
    /// has only one KafkaUser, that user is the default.
    #[arg(long = "user", global = true, value_name = "NAME")]
    kafka_user: Option<String>,
}

/// The transport, client properties and bootstrap addresses of a cluster.
pub(crate) struct ResolvedConnection {
    pub dialer: Arc<dyn Dialer>,
    pub properties: Properties,
    pub bootstrap: Vec<String>,
}

impl KubernetesArguments {
    /// Whether any Kubernetes flag is set.
    pub(crate) fn is_any_set(&self) -> bool {
        self.first_flag().is_some()
    }

    /// The first Kubernetes flag that is set.
    pub(crate) fn first_flag(&self) -> Option<&'static str> {
        let flags = [
            self.cluster.as_ref().map(|_| "--cluster"),
            self.namespace.as_ref().map(|_| "--namespace"),
            self.context.as_ref().map(|_| "--context"),
            self.kubeconfig.as_ref().map(|_| "--kubeconfig"),
            self.kafka_user.as_ref().map(|_| "--user"),
        ];
        flags.into_iter().flatten().next()
    }

    /// Returns the flags with the context and namespace that were used, so that they outlast a
    /// context switch. `None` if the command does not involve Kubernetes.
    pub(crate) fn resolved_flags(&self) -> Option<Vec<(&'static str, Option<String>)>> {
        let namespace = SERVER.get().map(|it| it.client.default_namespace().to_owned());
        if namespace.is_none() && !self.is_any_set() {
            return None;
        }
        let context = CURRENT_CONTEXT.get().cloned().flatten().filter(|it| !it.is_empty());
        let file = self.kubeconfig.clone().map(|path| std::path::absolute(&path).unwrap_or(path));
        Some(vec![
            ("kubeconfig", file.map(|path| path.display().to_string())),
            ("context", self.context.clone().or(context)),
            ("namespace", self.namespace.clone().or(namespace)),
            ("cluster", self.cluster.clone()),
            ("user", self.kafka_user.clone()),
        ])
    }

    /// Whether `--cluster` or `--user` is set.
    pub(crate) fn has_cluster_or_user(&self) -> bool {
        self.cluster.is_some() || self.kafka_user.is_some()
    }

    /// Returns the KafkaCluster given by `--cluster`, if any.
    pub(crate) fn manifest_cluster(&self) -> Option<ManifestCluster<'_>> {
        let cluster = self.cluster.as_deref()?;
        Some(ManifestCluster { cluster, namespace: self.namespace.as_deref() })
    }

    /// The name and namespace of the selected KafkaCluster, which a tenant need not be able to get.
    pub(crate) async fn cluster_ref(&self) -> Result<(String, String)> {
        let namespace = self.namespace().await?;
        Ok(match self.tenant_cluster(&namespace).await? {
            Some((_, name, home)) => (name, home.name),
            None => (self.cluster_in(&namespace).await?.name_any(), namespace.name.clone()),
        })
    }

    /// Resolves the connection to the selected KafkaCluster.
    pub(crate) async fn resolve(&self) -> Result<ResolvedConnection> {
        let namespace = self.namespace().await?;
        if let Some(found) = Box::pin(self.find_as_tenant(&namespace)).await? {
            return Ok(found);
        }
        let cluster = self.cluster_in(&namespace).await?;
        let name = cluster.name_any();
        let (properties, port) = match (&self.kafka_user, open_port(&cluster.data)) {
            (Some(user), _) => login(&namespace, user, &cluster).await?,
            (None, Some(port)) => {
                if limits_anonymous(&cluster.data) {
                    print_note(
                        "connecting without authentication: for tenants' topics and for \
                         administration, select a KafkaUser with --user, or set \
                         anonymousAccess: Full in the KafkaCluster",
                    );
                }
                (Properties::default(), port)
            }
            (None, None) => {
                let user = only_user(&namespace, &name).await?;
                // Explains to interactive users why some topics may be hidden.
                if io::stderr().is_terminal() {
                    print_note(&format!("connecting as the KafkaUser {user}"));
                }
                login(&namespace, &user, &cluster).await?
            }
        };
        self.brokers(namespace, &cluster, properties, port).await
    }

    /// Looks up the cluster of a KafkaUser in a tenant's namespace; `None` for other users. Only
    /// a port-forward needs permissions in the cluster's namespace.
    async fn find_as_tenant(&self, namespace: &Namespace) -> Result<Option<ResolvedConnection>> {
        let Some((user, name, home)) = self.tenant_cluster(namespace).await? else {
            return Ok(None);
        };
        let properties = login_properties(namespace, user).await?;
        let bootstrap = properties.bootstrap().unwrap_or_default();
        let service = bootstrap.iter().find(|address| is_service(address)).cloned();
        let is_outside = !Box::pin(self.server()).await?.is_in_cluster;
        if let Some(service) = service.filter(|_| is_outside) {
            match home.get(KAFKA_CLUSTER, &name).await {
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
        Ok(Some(ResolvedConnection { dialer: Arc::new(TcpDialer), properties, bootstrap }))
    }

    /// If `--user` belongs to a tenant: that user, and the name and namespace of its cluster.
    async fn tenant_cluster(
        &self,
        namespace: &Namespace,
    ) -> Result<Option<(&str, String, Namespace)>> {
        let Some(user) = &self.kafka_user else { return Ok(None) };
        // Other users need no permission to read their KafkaUser.
        let Ok(resource) = namespace.get(KAFKA_USER, user).await else { return Ok(None) };
        let Some((name, home)) = shared_cluster(&resource.data, &namespace.name) else {
            return Ok(None);
        };
        if !self.matches_cluster(name) {
            let text = format!("KafkaUser {user} belongs to KafkaCluster {name}: omit -c");
            return Err(Error::Usage(text));
        }
        let home = Namespace { client: namespace.client.clone(), name: home.to_owned() };
        Ok(Some((user, name.to_owned(), home)))
    }

    /// Resolves the connection to a listener port: direct inside Kubernetes, else port-forwarded.
    async fn brokers(
        &self,
        namespace: Namespace,
        cluster: &DynamicObject,
        properties: Properties,
        port: u16,
    ) -> Result<ResolvedConnection> {
        let name = cluster.name_any();
        let layout = Layout::deserialize(&cluster.data["spec"]["layout"]).unwrap_or_default();
        let Namespace { client, name: namespace } = namespace;
        if Box::pin(self.server()).await?.is_in_cluster {
            let service = layout.bootstrap_service(&name);
            let bootstrap = vec![format!("{service}.{namespace}.svc:{port}")];
            return Ok(ResolvedConnection { dialer: Arc::new(TcpDialer), properties, bootstrap });
        }
        let pods = broker_pods(&cluster.data);
        if pods.is_empty() {
            let text = format!(
                "KafkaCluster {name} has no running brokers: see `kubectl describe kafkacluster \
                 {name} -n {namespace}`"
            );
            return Err(Error::NotFound(text));
        }
        let service = layout.headless_service(&name);
        let host = |pod: String| format!("{pod}.{service}.{namespace}.svc:{port}");
        let bootstrap = pods.into_iter().map(host).collect();
        Ok(ResolvedConnection { dialer: Arc::new(PodDialer::new(client)), properties, bootstrap })
    }

    /// Returns the client properties of `user`, defaulting to `--user` and then to the only
    /// KafkaUser. Broker addresses are not rewritten for port-forwarding.
    pub(crate) async fn settings(&self, user: Option<&str>) -> Result<Properties> {
        let namespace = self.namespace().await?;
        let user = match user.or(self.kafka_user.as_deref()) {
            Some(user) => user.to_owned(),
            None => {
                let cluster = self.cluster_in(&namespace).await?;
                only_user(&namespace, &cluster.name_any()).await?
            }
        };
        user_properties(&namespace, &user).await
    }

    /// Returns a copy that selects the KafkaCluster `name`.
    pub(crate) fn with_cluster(&self, name: &str) -> Self {
        Self { cluster: Some(name.to_owned()), ..self.clone() }
    }

    /// Returns a copy that selects the namespace `name`.
    pub(crate) fn with_namespace(&self, name: &str) -> Self {
        Self { namespace: Some(name.to_owned()), ..self.clone() }
    }

    /// Returns the selected namespace.
    pub(crate) async fn namespace(&self) -> Result<Namespace> {
        let client = Box::pin(self.server()).await?.client.clone();
        let name = self.namespace.as_deref().unwrap_or(client.default_namespace()).to_owned();
        Ok(Namespace { client, name })
    }

    /// Returns the namespace that a manifest declares, or else the selected one.
    pub(crate) async fn namespace_of_manifest(&self, declared: Option<&str>) -> Result<Namespace> {
        match (declared.filter(|it| !it.is_empty()), &self.namespace) {
            (Some(declared), Some(flag)) if declared != flag => Err(Error::Usage(format!(
                "the manifest is for namespace {declared}, not {flag}: omit -n"
            ))),
            (Some(name), _) => Ok(Namespace { name: name.to_owned(), ..self.namespace().await? }),
            (None, _) => self.namespace().await,
        }
    }

    /// Fetches the selected KafkaCluster from `namespace`.
    pub(crate) async fn cluster_in(&self, namespace: &Namespace) -> Result<DynamicObject> {
        if let Some(name) = &self.cluster {
            return namespace.get(KAFKA_CLUSTER, name).await;
        }
        let found = namespace.list(KAFKA_CLUSTER, None).await?;
        let name = &namespace.name;
        let none = format!(
            "no KafkaCluster found in namespace {name}: select another namespace with -n. \
             Tenants connect to a shared cluster with --user, which requires `get` permission on \
             the KafkaUser"
        );
        exactly_one(found, "specify a KafkaCluster with -c", none)
    }

    /// Whether `--cluster` is unset or equals `cluster`.
    pub(crate) fn matches_cluster(&self, cluster: &str) -> bool {
        self.cluster.as_deref().is_none_or(|selected| selected == cluster)
    }

    async fn server(&self) -> Result<&'static Server> {
        CURRENT_CONTEXT.get_or_init(|| {
            let file = self.kubeconfig.as_ref();
            file.map_or_else(Kubeconfig::read, Kubeconfig::read_from).ok()?.current_context
        });
        let find = || Server::find(self.kubeconfig.as_deref(), self.context.clone());
        SERVER.get_or_try_init(find).await
    }
}

async fn resolves(address: &str) -> bool {
    tokio::net::lookup_host(address).await.is_ok()
}

/// Returns the name of the cluster's only KafkaUser with credentials in its Secret.
async fn only_user(namespace: &Namespace, cluster: &str) -> Result<String> {
    let found = namespace.list_for_cluster(KAFKA_USER, cluster).await;
    let mut found = found
        .map_err(|error| Error::Failed(format!("{error}\nSpecify a KafkaUser with --user.")))?;
    found.retain(|user| has_credentials(&user.data));
    let none = format!(
        "{cluster} requires authentication: create a KafkaUser with a password or a certificate"
    );
    Ok(exactly_one(found, "specify a KafkaUser with --user", none)?.name_any())
}

/// Returns the single object in `found`. Fails with `none` if there is none, or with `choose` and
/// the candidates if there are several.
fn exactly_one(mut found: Vec<DynamicObject>, choose: &str, none: String) -> Result<DynamicObject> {
    match (found.pop(), found.len()) {
        (Some(object), 0) => Ok(object),
        (None, _) => Err(Error::NotFound(none)),
        (Some(last), others) => {
            let names = found.iter().chain([&last]).take(NAMES_MAX).map(ResourceExt::name_any);
            let names = names.collect::<Vec<_>>().join(", ");
            let more = if others >= NAMES_MAX { " and others" } else { "" };
            Err(Error::Usage(format!("{choose}: found {names}{more}")))
        }
    }
}

/// Returns a KafkaUser's client properties and the matching listener port. The Secret's own
/// addresses may belong to an external listener.
async fn login(
    namespace: &Namespace,
    user: &str,
    cluster: &DynamicObject,
) -> Result<(Properties, u16)> {
    let properties = login_properties(namespace, user).await?;
    let authentication = match properties.get("sasl.mechanism") {
        None => ListenerAuthenticationType::Tls,
        Some("OAUTHBEARER") => ListenerAuthenticationType::ServiceAccount,
        Some("SCRAM-SHA-256") => ListenerAuthenticationType::ScramSha256,
        Some(_) => ListenerAuthenticationType::ScramSha512,
    };
    let port = port_for(&cluster.data, authentication).ok_or_else(|| {
        let name = cluster.name_any();
        let text = format!("{name} has no listener for {user}: add one with authentication: ");
        Error::NotFound(format!("{text}{{type: {}}}", authentication.name()))
    })?;
    Ok((properties, port))
}

/// Like [`user_properties`], but fails if the CLI cannot authenticate with them.
async fn login_properties(namespace: &Namespace, user: &str) -> Result<Properties> {
    let properties = user_properties(namespace, user).await?;
    if properties.uses_identity_provider() {
        return Err(Error::Usage(format!(
            "KafkaUser {user} gets its tokens from an identity provider, so its Secret has no \
             credentials. Choose another --user, or save the output of `barnabas user config \
             {user}`, set sasl.oauthbearer.token.endpoint.url=file:///path/to/token in it, and \
             pass it with --properties"
        )));
    }
    Ok(properties)
}

/// Reads a KafkaUser's client properties from its Secret.
async fn user_properties(namespace: &Namespace, user: &str) -> Result<Properties> {
    let what = format!("Secret {user} of the KafkaUser");
    let secret = namespace.api(SECRET).get(user).await.map_err(|error| api_error(&what, &error))?;
    let text = secret_text(&secret.data, PROPERTIES);
    let text = text.ok_or_else(|| Error::NotFound(format!("{what} has no {PROPERTIES}")))?;
    let properties = Properties::parse(&text);
    properties.map_err(|error| Error::Failed(format!("{what}: {error}")))
}

/// Decodes a Secret value as UTF-8.
pub(crate) fn secret_text(secret: &Value, key: &str) -> Option<String> {
    let bytes = STANDARD.decode(secret["data"][key].as_str()?).ok()?;
    String::from_utf8(bytes).ok()
}

/// Converts a Kubernetes error, preserving the API server's message.
fn api_error(what: &str, error: &kube::Error) -> Error {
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
        exactly_one(found.collect(), "choose", "none".to_owned()).map(|object| object.name_any())
    }

    #[test]
    fn decodes_secret_values() {
        let secret = json!({"data": {"a": "Yj1jCg==", "binary": "/w==", "broken": "?"}});
        assert_eq!(secret_text(&secret, "a").as_deref(), Some("b=c\n"));
        for key in ["binary", "broken", "missing"] {
            assert_eq!(secret_text(&secret, key), None, "{key}");
        }
        assert_eq!(secret_text(&json!({}), "a"), None);
    }

    #[test]
    fn name_is_optional_only_with_one_candidate() {
        assert_eq!(chosen(1).unwrap(), "u0");
        assert_eq!(chosen(0).unwrap_err().exit_code(), 3);
        let several = chosen(3).unwrap_err();
        assert_eq!(
            (several.exit_code(), several.to_string().as_str()),
            (2, "choose: found u0, u1, u2")
        );
        let many = chosen(NAMES_MAX + 1).unwrap_err().to_string();
        assert!(many.ends_with("u19 and others"), "{many}");
    }
}
