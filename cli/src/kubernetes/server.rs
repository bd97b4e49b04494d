//! The API server that is meant, and the way to it.

use std::net::IpAddr;
use std::path::Path;

use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::{Client, Config};

use super::failed;
use crate::error::{Error, Result};

/// In every pod, the address of its own API server.
const OWN_SERVER: &str = "KUBERNETES_SERVICE_HOST";
/// In every pod, the name of its own API server, with or without the domain of the cluster.
const OWN_NAME: &str = "kubernetes.default.svc";

/// An API server.
#[derive(Clone)]
pub(super) struct Server {
    pub client: Client,
    /// Whether this program is in one of its pods, and reaches the others directly.
    pub is_own: bool,
}

impl Server {
    /// Finds it as kubectl does with `--kubeconfig` and `--context`.
    pub(super) async fn find(kubeconfig: Option<&Path>, context: Option<String>) -> Result<Self> {
        let mut config = load(kubeconfig, context).await.map_err(|error| {
            Error::Usage(format!("cannot tell which Kubernetes is meant: {error}"))
        })?;
        let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
        let host = config.cluster_url.host().unwrap_or_default().trim_matches(['[', ']']);
        let host = host.to_ascii_lowercase();
        let no_proxy = variable("NO_PROXY").or_else(|| variable("no_proxy")).unwrap_or_default();
        let port = config.cluster_url.port_u16().unwrap_or(443);
        // The address of a proxy is not shown: it may have a password.
        if config.proxy_url.take().is_some() && !needs_no_proxy(&host, port, &no_proxy) {
            return Err(Error::Failed(format!(
                "HTTPS_PROXY or the kubeconfig names a proxy, and this program cannot use one: add \
                 {host} to NO_PROXY if it can be reached directly"
            )));
        }
        let client = Client::try_from(config);
        let client = client.map_err(|error| failed("the Kubernetes API", &error))?;
        Ok(Self { client, is_own: is_own(&host, variable(OWN_SERVER).as_deref()) })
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

/// A pod may have the kubeconfig of another Kubernetes, as that of a pipeline has.
fn is_own(host: &str, own: Option<&str>) -> bool {
    own.is_some_and(|own| host == own || host.starts_with(OWN_NAME))
}

/// As kubectl reads `NO_PROXY`: `*`, names with all names below them, addresses, and networks.
fn needs_no_proxy(host: &str, port: u16, no_proxy: &str) -> bool {
    let address = host.parse::<IpAddr>().ok();
    let covers = |entry: &str| {
        if let Some((network, bits)) = entry.split_once('/') {
            return address.is_some_and(|address| is_in(address, network, bits) == Some(true));
        }
        let name = entry.strip_suffix(&format!(":{port}")).filter(|_| entry != host);
        let name = name.unwrap_or(entry).trim_matches(['[', ']']);
        let domain = name.trim_start_matches("*.").trim_start_matches('.');
        let is_below = address.is_none() && host.ends_with(&format!(".{domain}"));
        entry == "*" || name == host || is_below
    };
    let no_proxy = no_proxy.to_ascii_lowercase();
    let is_local = host == "localhost" || address.is_some_and(|address| address.is_loopback());
    is_local || no_proxy.split(',').map(str::trim).filter(|it| !it.is_empty()).any(covers)
}

/// `None` if that is no network, or one of the other kind of addresses.
fn is_in(address: IpAddr, network: &str, bits: &str) -> Option<bool> {
    let same = match (address, network.parse().ok()?) {
        (IpAddr::V4(it), IpAddr::V4(network)) => (it.to_bits() ^ network.to_bits()).leading_zeros(),
        (IpAddr::V6(it), IpAddr::V6(network)) => (it.to_bits() ^ network.to_bits()).leading_zeros(),
        _ => return None,
    };
    Some(same >= bits.parse().ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_pods_of_its_own_kubernetes_are_reached_directly() {
        let own = Some("10.96.0.1");
        assert!(is_own("10.96.0.1", own) && is_own("kubernetes.default.svc.cluster.local", own));
        assert!(!is_own("other.example.com", own) && !is_own("10.96.0.1", None));
    }

    #[test]
    fn a_proxy_is_not_for_this_machine_nor_for_what_is_excepted() {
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
            assert!(needs_no_proxy(host, 6443, no_proxy), "{host} with {no_proxy}");
        }
        let by_proxy = [
            ("api.example.com", ""),
            ("api.example.com", "ample.com,,"),
            ("api.example.com", "example.com:443"),
            ("example.com", ".example.com"),
            ("192.168.49.2", "49.2,192.168.0.0/24,192.168.0.0/x"),
        ];
        for (host, no_proxy) in by_proxy {
            assert!(!needs_no_proxy(host, 6443, no_proxy), "{host} with {no_proxy}");
        }
    }

    #[tokio::test]
    async fn a_kubeconfig_can_be_named() {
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
