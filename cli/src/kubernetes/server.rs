//! Loads the kubeconfig and creates the Kubernetes client.

use std::path::Path;

use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::{Client, Config};

use super::{api_error, proxy};
use crate::error::{Error, Result};

/// The environment variable that holds the API server address in every pod.
const SERVICE_HOST_ENV: &str = "KUBERNETES_SERVICE_HOST";
/// The in-cluster DNS name of the API server, without the cluster domain.
const IN_CLUSTER_HOST: &str = "kubernetes.default.svc";

/// An API server.
#[derive(Clone)]
pub(super) struct Server {
    pub client: Client,
    /// Whether the CLI runs in a pod of this Kubernetes cluster and can reach pods directly.
    pub is_in_cluster: bool,
}

impl Server {
    /// Resolves `--kubeconfig` and `--context` like kubectl.
    pub(super) async fn find(kubeconfig: Option<&Path>, context: Option<String>) -> Result<Self> {
        let mut config = load(kubeconfig, context).await.map_err(|error| {
            Error::Usage(format!("failed to load the Kubernetes config: {error}"))
        })?;
        let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
        let host = config.cluster_url.host().unwrap_or_default().trim_matches(['[', ']']);
        let host = host.to_ascii_lowercase();
        let no_proxy = variable("NO_PROXY").or_else(|| variable("no_proxy")).unwrap_or_default();
        let is_in_cluster = is_in_cluster(&host, variable(SERVICE_HOST_ENV).as_deref());
        let is_direct = is_in_cluster || proxy::is_bypassed(&config.cluster_url, &no_proxy);
        let client = match config.proxy_url.take() {
            Some(url) if !is_direct => proxy::client(&config, &url),
            _ => Client::try_from(config),
        };
        let client =
            client.map_err(|error| api_error("failed to create the Kubernetes client", &error))?;
        Ok(Self { client, is_in_cluster })
    }
}

async fn load(file: Option<&Path>, context: Option<String>) -> std::result::Result<Config, String> {
    let options = KubeConfigOptions { context, ..KubeConfigOptions::default() };
    let config = match file {
        Some(file) => {
            let kubeconfig = Kubeconfig::read_from(file).map_err(|error| error.to_string())?;
            Config::from_custom_kubeconfig(kubeconfig, &options).await
        }
        None if options.context.is_some() => Config::from_kubeconfig(&options).await,
        None => return Config::infer().await.map_err(|error| error.to_string()),
    };
    config.map_err(|error| error.to_string())
}

/// Whether `host` is this pod's API server. A CI pod, for example, may target another cluster.
fn is_in_cluster(host: &str, service_host: Option<&str>) -> bool {
    service_host
        .is_some_and(|service_host| host == service_host || host.starts_with(IN_CLUSTER_HOST))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_in_cluster_api_server() {
        let service_host = Some("10.96.0.1");
        assert!(
            is_in_cluster("10.96.0.1", service_host)
                && is_in_cluster("kubernetes.default.svc.cluster.local", service_host)
        );
        assert!(
            !is_in_cluster("other.example.com", service_host) && !is_in_cluster("10.96.0.1", None)
        );
    }

    #[tokio::test]
    async fn loads_explicit_kubeconfig() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let kubeconfig = serde_json::json!({
            "clusters": [{"name": "a", "cluster": {"server": "https://127.0.0.1:1"}}],
            "contexts": [{"name": "b", "context": {"cluster": "a", "namespace": "kafka"}}],
        });
        std::fs::write(&file, kubeconfig.to_string()).unwrap();
        let config = load(Some(file.path()), Some("b".to_owned())).await.unwrap();
        assert_eq!(config.default_namespace, "kafka");
        assert!(load(Some(file.path()), Some("c".to_owned())).await.is_err());
    }
}
