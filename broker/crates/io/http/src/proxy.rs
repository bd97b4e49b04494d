//! HTTPS requests through the HTTP proxy in `HTTPS_PROXY` (`CONNECT`, RFC 9110 9.3.6).

use std::io;

use hyper::header::HeaderValue;
use hyper::{StatusCode, Uri};
use hyper_util::client::proxy::matcher::Matcher;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use crate::client::Url;

/// Largest head of a proxy's response, bytes.
const HEAD_BYTES_MAX: usize = 16 << 10;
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
    #[error("the connection to the proxy in HTTPS_PROXY failed: {0}")]
    Io(#[from] io::Error),
    /// The proxy rejected the `CONNECT` request.
    #[error(
        "the proxy responded with {0}: check HTTPS_PROXY and its credentials, or add the host to \
         NO_PROXY"
    )]
    Status(StatusCode),
    /// The response is not HTTP, or too long.
    #[error("HTTPS_PROXY names no HTTP proxy: its response is malformed")]
    Malformed,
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
        let target = format!("https://{}", host_and_port(url)).parse::<Uri>();
        if target.is_ok_and(|target| rules.hosts.intercept(&target).is_none()) {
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
    pub async fn tunnel<S>(&self, stream: &mut S, url: &Url) -> Result<(), ProxyError>
    where
        S: AsyncRead + AsyncWrite + Send + Unpin,
    {
        let target = host_and_port(url);
        let mut request = format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n").into_bytes();
        if let Some(authorization) = &self.authorization {
            request.extend_from_slice(b"Proxy-Authorization: ");
            request.extend_from_slice(authorization.as_bytes());
            request.extend_from_slice(b"\r\n");
        }
        request.extend_from_slice(b"\r\n");
        stream.write_all(&request).await?;
        stream.flush().await?;
        // Read one byte at a time to avoid consuming tunneled data.
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") && !head.ends_with(b"\n\n") {
            if head.len() == HEAD_BYTES_MAX {
                return Err(ProxyError::Malformed);
            }
            head.push(stream.read_u8().await?);
        }
        match status(&head).ok_or(ProxyError::Malformed)? {
            status if status.is_success() => Ok(()),
            status => Err(ProxyError::Status(status)),
        }
    }
}

fn host_and_port(url: &Url) -> String {
    let Url { host, port, .. } = url;
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

fn status(head: &[u8]) -> Option<StatusCode> {
    let code = head.strip_prefix(b"HTTP/1.")?.split(u8::is_ascii_whitespace).nth(1)?;
    StatusCode::from_bytes(code).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const PROXY: &str = "http://ann:hunter%32@proxy.test:3128";

    fn proxy_of(proxies: &Proxies, url: &str) -> Option<String> {
        proxies.for_url(&Url::parse(url).unwrap()).unwrap().map(|proxy| host_and_port(&proxy.url))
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

    /// Returns the result, the request, and what is left to read in the tunnel.
    async fn connect(response: &str) -> (Result<(), ProxyError>, String, String) {
        let (mut near, mut far) = tokio::io::duplex(2 * HEAD_BYTES_MAX);
        far.write_all(response.as_bytes()).await.unwrap();
        far.shutdown().await.unwrap();
        let url = Url::parse("https://issuer.test/keys").unwrap();
        let result = Proxy::parse(PROXY).unwrap().tunnel(&mut near, &url).await;
        let (mut request, mut rest) = (String::new(), String::new());
        near.read_to_string(&mut rest).await.unwrap();
        drop(near);
        far.read_to_string(&mut request).await.unwrap();
        (result, request, rest)
    }

    #[tokio::test]
    async fn opens_tunnel_or_reports_cause() {
        let (result, request, rest) = connect("HTTP/1.0 200 OK\r\nVia: a\r\n\r\nhello").await;
        result.unwrap();
        let expected = "CONNECT issuer.test:443 HTTP/1.1\r\nHost: issuer.test:443\r\n\
            Proxy-Authorization: Basic YW5uOmh1bnRlcjI=\r\n\r\n";
        assert_eq!((request.as_str(), rest.as_str()), (expected, "hello"));
        let endless = "a".repeat(HEAD_BYTES_MAX + 1);
        for (response, expected) in [
            ("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n", "407"),
            ("SSH-2.0\r\n\r\n", "malformed"),
            (endless.as_str(), "malformed"),
            ("HTTP/1.1 200", "failed"),
        ] {
            let error = connect(response).await.0.unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
