//! Loads the kubeconfig and creates the Kubernetes client.

use std::net::IpAddr;
use std::path::Path;

use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::{Client, Config};

use super::api_error;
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
        let port = config.cluster_url.port_u16().unwrap_or(443);
        // Do not print the proxy URL: it may contain a password.
        if config.proxy_url.take().is_some() && !bypasses_proxy(&host, port, &no_proxy) {
            return Err(Error::Failed(format!(
                "a proxy is set in HTTPS_PROXY or the kubeconfig, but proxies are not supported: \
                 add {host} to NO_PROXY if it is directly reachable"
            )));
        }
        let client = Client::try_from(config);
        let client =
            client.map_err(|error| api_error("failed to create the Kubernetes client", &error))?;
        Ok(Self {
            client,
            is_in_cluster: is_in_cluster(&host, variable(SERVICE_HOST_ENV).as_deref()),
        })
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

/// Matches `NO_PROXY` like kubectl: `*`, domains with their subdomains, IP addresses and CIDRs.
fn bypasses_proxy(host: &str, port: u16, no_proxy: &str) -> bool {
    let address = host.parse::<IpAddr>().ok();
    let covers = |entry: &str| {
        if let Some((network, bits)) = entry.split_once('/') {
            return address.is_some_and(|address| is_in_cidr(address, network, bits) == Some(true));
        }
        let name = entry.strip_suffix(&format!(":{port}")).filter(|_| entry != host);
        let name = name.unwrap_or(entry).trim_matches(['[', ']']);
        let domain = name.trim_start_matches("*.").trim_start_matches('.');
        let is_subdomain = address.is_none() && host.ends_with(&format!(".{domain}"));
        entry == "*" || name == host || is_subdomain
    };
    let no_proxy = no_proxy.to_ascii_lowercase();
    let is_local = host == "localhost" || address.is_some_and(|address| address.is_loopback());
    is_local || no_proxy.split(',').map(str::trim).filter(|it| !it.is_empty()).any(covers)
}

/// Whether `address` is in a CIDR. Returns `None` if the CIDR is invalid or of another IP family.
fn is_in_cidr(address: IpAddr, network: &str, bits: &str) -> Option<bool> {
    let common_bits = match (address, network.parse().ok()?) {
        (IpAddr::V4(it), IpAddr::V4(network)) => (it.to_bits() ^ network.to_bits()).leading_zeros(),
        (IpAddr::V6(it), IpAddr::V6(network)) => (it.to_bits() ^ network.to_bits()).leading_zeros(),
        _ => return None,
    };
    Some(common_bits >= bits.parse().ok()?)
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

    #[test]
    fn loopback_and_no_proxy_hosts_bypass_the_proxy() {
        let direct = [
            ("127.0.0.1", ""),
            ("::1", ""),
            ("localhost", ""),
            ("api.example.com", "*"),
            ("api.example.com", "a.org, Example.com"),
            ("api.example.com", ".example.com"),
            ("api.example.com", "*.example.com:6443"),
            ("192.168.49.2", "192.168.49.2"),
            ("192.168.49.2", "fd00::/8,192.168.0.0/16"),
            ("fd00::1", "fd00::/8"),
            ("fd00::1", "[fd00::1]:6443"),
        ];
        for (host, no_proxy) in direct {
            assert!(bypasses_proxy(host, 6443, no_proxy), "{host} with {no_proxy}");
        }
        let by_proxy = [
            ("api.example.com", ""),
            ("api.example.com", "ample.com,,"),
            ("api.example.com", "example.com:443"),
            ("example.com", ".example.com"),
            ("192.168.49.2", "49.2,192.168.0.0/24,192.168.0.0/x"),
        ];
        for (host, no_proxy) in by_proxy {
            assert!(!bypasses_proxy(host, 6443, no_proxy), "{host} with {no_proxy}");
        }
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
