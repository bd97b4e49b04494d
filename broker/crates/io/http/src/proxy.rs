//! HTTPS requests through the HTTP proxy in `HTTPS_PROXY` (`CONNECT`, RFC 9110 9.3.6).

use std::future::ready;
use std::io;

use hyper::Uri;
use hyper::header::HeaderValue;
use hyper::http::uri::InvalidUri;
use hyper_util::client::legacy::connect::proxy::Tunnel;
use hyper_util::client::proxy::matcher::Matcher;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tower::{Service, service_fn};

use crate::client::Url;

/// Kubernetes Services, whose names a proxy outside the cluster cannot resolve.
const CLUSTER_DOMAINS: &str = ".svc,.cluster.local";

/// Decides which requests go through a proxy. The default has none.
#[derive(Debug, Default)]
pub struct Proxies(Option<Box<Rules>>);

#[derive(Debug)]
struct Rules {
    /// None if `HTTPS_PROXY` names no supported proxy.
    proxy: Option<Proxy>,
    /// Intercepts the hosts that are not in `NO_PROXY`.
    hosts: Matcher,
}

/// An HTTP proxy.
#[derive(Debug)]
pub struct Proxy {
    /// Proxy address, without credentials.
    pub url: Url,
    /// Marked as sensitive, so that `Debug` hides it.
    authorization: Option<HeaderValue>,
}

/// Failure to open a tunnel, caused by the proxy or its configuration.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ProxyError {
    /// The message omits the value, which may contain a password.
    #[error(
        "HTTPS_PROXY is not supported: set it to http://[USER:PASSWORD@]HOST:PORT with special \
         characters percent-encoded, or add the host to NO_PROXY"
    )]
    Unsupported,
    /// The proxy cannot be reached, or the connection broke.
    #[error(
        "the connection to the proxy in HTTPS_PROXY failed: {0}; to connect directly, add the host \
         to NO_PROXY"
    )]
    Io(#[from] io::Error),
    /// The proxy rejected the `CONNECT` request, or is not an HTTP proxy.
    #[error("{0}: check HTTPS_PROXY and its credentials, or add the host to NO_PROXY")]
    Tunnel(Box<dyn std::error::Error + Send + Sync>),
}

impl Proxies {
    /// Reads `HTTPS_PROXY` and `NO_PROXY`, or else their lower-case forms.
    #[must_use]
    pub fn from_environment() -> Self {
        let read = |names: [&str; 2]| {
            let value = names.into_iter().filter_map(std::env::var_os).find(|it| !it.is_empty());
            value.unwrap_or_default().to_string_lossy().into_owned()
        };
        Self::new(&read(["HTTPS_PROXY", "https_proxy"]), &read(["NO_PROXY", "no_proxy"]))
    }

    /// Takes the values of the two variables. `no_proxy` lists domains, addresses and CIDR ranges.
    #[must_use]
    pub fn new(https_proxy: &str, no_proxy: &str) -> Self {
        let https_proxy = https_proxy.trim();
        if https_proxy.is_empty() || no_proxy.split(',').any(|host| host.trim() == "*") {
            return Self(None);
        }
        let no_proxy = format!("{CLUSTER_DOMAINS},{no_proxy}");
        // `Matcher` silently ignores a malformed proxy URL. Use a placeholder for host matching,
        // and parse the real URL separately.
        let hosts = Matcher::builder().https("http://proxy.invalid").no(no_proxy).build_lossy();
        Self(Some(Box::new(Rules { proxy: Proxy::parse(https_proxy), hosts })))
    }

    /// The proxy for a URL; none for a direct connection. As in Java, loopback is never proxied.
    ///
    /// # Errors
    /// [`ProxyError::Unsupported`].
    pub fn for_url(&self, url: &Url) -> Result<Option<&Proxy>, ProxyError> {
        let rules = self.0.as_ref().filter(|_| url.is_encrypted && !url.is_local());
        let Some(rules) = rules else { return Ok(None) };
        if origin(url).is_ok_and(|target| rules.hosts.intercept(&target).is_none()) {
            return Ok(None);
        }
        rules.proxy.as_ref().map(Some).ok_or(ProxyError::Unsupported)
    }
}

impl Proxy {
    fn parse(text: &str) -> Option<Self> {
        let any = Uri::from_static("https://any.invalid");
        let found = Matcher::builder().https(text).build_lossy().intercept(&any)?;
        let url = Url::parse(&found.uri().to_string()).filter(|url| !url.is_encrypted)?;
        Some(Self { url, authorization: found.basic_auth().cloned() })
    }

    /// Turns a connection to this proxy into a tunnel to the host of `url`. The caller bounds the
    /// time.
    ///
    /// # Errors
    /// [`ProxyError`].
    pub async fn tunnel<S>(&self, stream: S, url: &Url) -> Result<S, ProxyError>
    where
        S: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    {
        let target = origin(url).map_err(|error| ProxyError::Tunnel(error.into()))?;
        let mut stream = Some(TokioIo::new(stream));
        // The tunnel asks for one connection, which is open already.
        let connect = move |_: Uri| ready(stream.take().ok_or_else(|| io::Error::other("in use")));
        let mut tunnel = Tunnel::new(Uri::default(), service_fn(connect));
        if let Some(authorization) = &self.authorization {
            tunnel = tunnel.with_auth(authorization.clone());
        }
        let opened = tunnel.call(target).await;
        opened.map(TokioIo::into_inner).map_err(|error| ProxyError::Tunnel(error.into()))
    }
}

fn origin(url: &Url) -> Result<Uri, InvalidUri> {
    format!("https://{}", url.authority()).parse()
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    const PROXY: &str = "http://ann:hunter%32@proxy.test:3128";

    fn proxy_of(proxies: &Proxies, url: &str) -> Option<String> {
        proxies.for_url(&Url::parse(url).unwrap()).unwrap().map(|it| it.url.authority().to_owned())
    }

    #[test]
    fn no_proxy_and_loopback_are_reached_directly() {
        let proxies = Proxies::new(PROXY, ".lan, Corp.test,192.0.2.0/24");
        for url in ["https://issuer.test/keys", "https://notcorp.test", "https://[2001:db8::1]"] {
            assert_eq!(proxy_of(&proxies, url).as_deref(), Some("proxy.test:3128"), "{url}");
        }
        for host in ["a.b.lan", "corp.test", "id.corp.test:8443", "192.0.2.7", "localhost", "[::1]"]
        {
            assert_eq!(proxy_of(&proxies, &format!("https://{host}")), None, "{host}");
        }
        assert_eq!(proxy_of(&Proxies::new(PROXY, "*"), "https://192.0.2.7"), None);
        assert_eq!(proxy_of(&Proxies::new(" ", ""), "https://issuer.test"), None);
        assert!(proxy_of(&Proxies::new("proxy.test:3128", ""), "https://issuer.test").is_some());
        assert!(!format!("{proxies:?}").contains("ann"));
    }

    #[test]
    fn kubernetes_services_are_reached_directly() {
        let proxies = Proxies::new(PROXY, "");
        for url in ["https://kubernetes.default.svc", "https://id.auth.svc.cluster.local:8443"] {
            assert_eq!(proxy_of(&proxies, url), None, "{url}");
        }
        assert!(proxy_of(&proxies, "https://id.svc.test").is_some());
    }

    #[test]
    fn rejects_unsupported_proxy_only_when_used() {
        for text in ["socks5://proxy.test:1080", "https://proxy.test", "ftp://proxy.test", "a b"] {
            let proxies = Proxies::new(text, "corp.test");
            let found = proxies.for_url(&Url::parse("https://issuer.test").unwrap());
            assert!(matches!(found, Err(ProxyError::Unsupported)), "{text}");
            assert_eq!(proxy_of(&proxies, "https://corp.test"), None);
        }
    }

    /// Returns the result, and everything that the proxy received.
    async fn connect(response: &str) -> (Result<(), ProxyError>, String) {
        let (near, mut far) = tokio::io::duplex(64 << 10);
        far.write_all(response.as_bytes()).await.unwrap();
        far.shutdown().await.unwrap();
        let url = Url::parse("https://issuer.test/keys").unwrap();
        let result = match Proxy::parse(PROXY).unwrap().tunnel(near, &url).await {
            Ok(mut tunnel) => tunnel.write_all(b"hello").await.map_err(ProxyError::Io),
            Err(error) => Err(error),
        };
        let mut received = String::new();
        far.read_to_string(&mut received).await.unwrap();
        (result, received)
    }

    #[tokio::test]
    async fn opens_tunnel_or_reports_cause() {
        let (result, received) = connect("HTTP/1.0 200 OK\r\nVia: a\r\n\r\n").await;
        result.unwrap();
        let expected = "CONNECT issuer.test:443 HTTP/1.1\r\nHost: issuer.test:443\r\n\
            Proxy-Authorization: Basic YW5uOmh1bnRlcjI=\r\n\r\nhello";
        assert_eq!(received, expected);
        let endless = format!("HTTP/1.1 200 OK\r\nVia: {}", "a".repeat(16 << 10));
        for (response, expected) in [
            ("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n", "authorization required"),
            ("SSH-2.0\r\n\r\n", "unsuccessful"),
            (endless.as_str(), "too long"),
            ("HTTP/1.1 200", "end of file"),
        ] {
            let error = connect(response).await.0.unwrap_err().to_string();
            assert!(error.contains(expected) && error.contains("HTTPS_PROXY"), "{error}");
        }
    }
}
