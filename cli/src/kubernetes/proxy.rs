//! Reaches the API server through an HTTP or SOCKS5 proxy.
//!
//! kube's `http-proxy` and `socks5` features use the same connectors, but must stay disabled in the
//! whole workspace. With them, kube 5.0 matches `NO_PROXY` against the proxy instead of the server,
//! and fails to load a kubeconfig if `NO_PROXY` has an empty entry.

use barnabas_http::exchange::error_chain;
use hyper::Uri;
use hyper::rt::{Read, Write};
use hyper_timeout::TimeoutConnector;
use hyper_util::client::legacy;
use hyper_util::client::legacy::connect::proxy::{SocksV5, Tunnel};
use hyper_util::client::legacy::connect::{Connection, HttpConnector};
use hyper_util::client::proxy::matcher::Matcher;
use hyper_util::rt::TokioExecutor;
use kube::client::retry::RetryPolicy;
use kube::client::{Body, ConfigExt};
use kube::{Client, Config};
use tower::retry::RetryLayer;
use tower::{BoxError, Service, ServiceBuilder};

/// Omits the proxy URL, which may contain a password.
const ADVICE: &str =
    "check HTTPS_PROXY or the kubeconfig's proxy-url, or add the API server to NO_PROXY";

/// Whether `server` is on loopback or in `NO_PROXY`.
pub(super) fn is_bypassed(server: &Uri, no_proxy: &str) -> bool {
    let port = format!(":{}", server.port_u16().unwrap_or(443));
    // Translate kubectl's syntax: ports, wildcards, and a leading dot for subdomains only.
    let mut hosts = vec!["localhost,127.0.0.0/8,::1"];
    for entry in no_proxy.split(',').map(str::trim) {
        let host = entry.strip_suffix(&port).unwrap_or(entry).trim_matches(['[', ']', '*']);
        if entry == "*" {
            return true;
        }
        if host.strip_prefix('.') != server.host() {
            hosts.extend([entry, host]);
        }
    }
    let matcher = Matcher::builder().all("http://proxy.invalid").no(hosts.join(",")).build_lossy();
    matcher.intercept(server).is_none()
}

/// Creates a client that tunnels every connection through `proxy`. TLS is end to end.
pub(super) fn client(config: &Config, proxy: &Uri) -> kube::Result<Client> {
    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    match Matcher::builder().all(proxy.to_string()).build_lossy().intercept(&config.cluster_url) {
        Some(proxy) if proxy.uri().scheme_str() == Some("http") => {
            let mut tunnel = Tunnel::new(proxy.uri().clone(), tcp);
            if let Some(credentials) = proxy.basic_auth() {
                tunnel = tunnel.with_auth(credentials.clone());
            }
            with_connector(config, tunnel)
        }
        Some(proxy) if matches!(proxy.uri().scheme_str(), Some("socks5" | "socks5h")) => {
            let mut tunnel = SocksV5::new(proxy.uri().clone(), tcp);
            if let Some((user, password)) = proxy.raw_auth() {
                tunnel = tunnel.with_auth(user.to_owned(), password.to_owned());
            }
            with_connector(config, tunnel)
        }
        _ => Err(kube::Error::Service(format!("the proxy is not http or socks5: {ADVICE}").into())),
    }
}

fn with_connector<C>(config: &Config, tunnel: C) -> kube::Result<Client>
where
    C: Service<Uri> + Clone + Send + Sync + 'static,
    C::Response: Connection + Read + Write + Send + Unpin + 'static,
    C::Future: Send + 'static,
    C::Error: std::error::Error + Send + Sync + 'static,
{
    // Fails only if a provider is already installed.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let mut tls = TimeoutConnector::new(config.rustls_https_connector_with_connector(tunnel)?);
    tls.set_connect_timeout(config.connect_timeout);
    tls.set_write_timeout(config.write_timeout);
    let http: legacy::Client<_, Body> = legacy::Builder::new(TokioExecutor::new()).build(tls);
    let advise = |it: legacy::Error| BoxError::from(format!("{}: {ADVICE}", error_chain(&it)));
    let service = ServiceBuilder::new()
        .layer(config.base_uri_layer())
        .layer(RetryLayer::new(RetryPolicy::server_retry()))
        .option_layer(config.auth_layer()?)
        .layer(config.extra_headers_layer()?)
        .map_err(advise)
        .service(http);
    Ok(Client::new(service, config.default_namespace.clone()))
}

#[cfg(test)]
mod tests;
