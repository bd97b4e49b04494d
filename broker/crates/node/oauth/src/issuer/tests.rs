//! Redirects and proxies, with an issuer in memory: no test opens a socket.

use std::sync::Mutex;

use barnabas_runtime::network::Stream;
use barnabas_tls::TlsListener;
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::*;

const DOCUMENT: IssuerRequest<'_> = IssuerRequest::Document { token: Some("hunter2") };
const FORM: IssuerRequest<'_> = IssuerRequest::Form { authorization: "Basic hunter2", form: "" };

/// Serves `a.test` and `b.test`, and the proxies `proxy.test`, `denying.test` and `silent.test`.
/// The path `/final` has a document; all others redirect to `location`.
#[derive(Clone, Debug)]
struct MockNetwork {
    tls: Arc<TlsListener>,
    location: &'static str,
    /// The dialed host and HTTP head of each request.
    requests: Arc<Mutex<Vec<String>>>,
}

impl MockNetwork {
    async fn read_head(&self, host: &str, stream: &mut Box<dyn Stream>) -> String {
        let mut head = format!("{host} ");
        while !head.ends_with("\r\n\r\n") {
            head.push(char::from(stream.read_u8().await.unwrap()));
        }
        self.requests.lock().unwrap().push(head.clone());
        head
    }

    async fn serve(self, host: String, mut stream: Box<dyn Stream>) {
        if host == "silent.test" {
            return std::future::pending().await;
        }
        if host == "denying.test" {
            self.read_head(&host, &mut stream).await;
            return stream.write_all(b"HTTP/1.1 403 Forbidden\r\n\r\n").await.unwrap();
        }
        if host == "proxy.test" {
            self.read_head(&host, &mut stream).await;
            stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
        }
        // The client rejects the certificate for any other host.
        let Ok(accepted) = self.tls.accept(stream).await else { return };
        let mut stream = accepted.stream;
        let response = if self.read_head(&host, &mut stream).await.contains(" /final ") {
            "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}".to_owned()
        } else {
            format!(
                "HTTP/1.1 307 Moved\r\nLocation: {}\r\nContent-Length: 0\r\n\r\n",
                self.location
            )
        };
        // The client may disconnect early.
        let _ = stream.write_all(response.as_bytes()).await;
        let _ = stream.flush().await;
    }
}

impl Dialer for MockNetwork {
    fn dial(&self, host: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let (near, far) = tokio::io::duplex(1 << 14);
        tokio::spawn(self.clone().serve(host.to_owned(), Box::new(far)));
        Box::pin(async { Ok(Box::new(near) as Box<dyn PeerStream>) })
    }
}

/// Requests `https://a.test/start`; returns the result and the requests that were sent.
async fn follow(
    request: IssuerRequest<'_>,
    location: &'static str,
    https_proxy: &str,
) -> (Result<Bytes, String>, Vec<String>) {
    let mut params = rcgen::CertificateParams::new(Vec::new()).unwrap();
    params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    let ca = rcgen::CertifiedIssuer::self_signed(params, rcgen::KeyPair::generate().unwrap());
    let (ca, key) = (ca.unwrap(), rcgen::KeyPair::generate().unwrap());
    let params = rcgen::CertificateParams::new(vec!["a.test".to_owned(), "b.test".to_owned()]);
    let certificate = params.unwrap().signed_by(&key, &ca).unwrap();
    let settings = TlsSettings::read(|name| match name {
        "ssl.endpoint.identification.algorithm" => Some("https".to_owned()),
        "ssl.keystore.key" => Some(key.serialize_pem()),
        "ssl.keystore.certificate.chain" => Some(certificate.pem()),
        "ssl.truststore.certificates" => Some(ca.pem()),
        _ => None,
    });
    let settings = settings.unwrap();
    let tls = Arc::new(TlsListener::new(settings.clone()).unwrap());
    let network = MockNetwork { tls, location, requests: Arc::default() };
    let allowed = [
        "https://a.test/start",
        "https://a.test/final",
        "https://B.test:443/final",
        "https://c.test/final",
        "http://localhost/final",
    ];
    let allowed_urls = allowed.map(|url| Url::parse(url).unwrap()).to_vec();
    let url = allowed_urls[0].clone();
    let policy = IssuerPolicy { allowed_urls, adds_system_roots: true };
    let machine = Machine { dialer: Arc::new(network.clone()), ..Machine::real() };
    let mut host = IssuerClient::new(url, Some(settings), policy, &machine).unwrap();
    host.proxies = Proxies::new(https_proxy, "b.test");
    let result = host.request(request, 10).await.map_err(|error| error.to_string());
    let requests = network.requests.lock().unwrap().clone();
    (result, requests)
}

#[tokio::test]
async fn credentials_follow_redirect_only_within_origin() {
    for (request, location, has_credentials) in
        [(DOCUMENT, "/final", true), (FORM, "final", true), (DOCUMENT, "//b.test/final", false)]
    {
        let (result, requests) = follow(request, location, "").await;
        assert_eq!(result.unwrap(), "{}");
        assert!(requests[0].contains("hunter2"), "{requests:?}");
        assert_eq!(requests[1].contains("hunter2"), has_credentials, "{requests:?}");
    }
}

#[tokio::test]
async fn rejects_unsafe_redirects_and_loops() {
    for (request, location, expected, sent) in [
        (DOCUMENT, "/other", ALLOWED_URLS, 1),
        (DOCUMENT, "/final?a=b", ALLOWED_URLS, 1),
        (DOCUMENT, "https://a.test:8443/final", ALLOWED_URLS, 1),
        (DOCUMENT, "http://localhost/final", "between https and http", 1),
        (FORM, "https://b.test/final", "another origin", 1),
        (DOCUMENT, "https://c.test/final", "certificate", 1),
        (DOCUMENT, "/start", "more than 5 redirects", REDIRECTS_MAX + 1),
    ] {
        let (result, requests) = follow(request, location, "").await;
        let error = result.unwrap_err();
        assert!(error.contains(expected), "{location}: {error}");
        assert_eq!(requests.len(), sent, "{requests:?}");
    }
}

#[tokio::test]
async fn uses_proxy_unless_host_is_exempt() {
    let (result, requests) = follow(DOCUMENT, "https://b.test/final", "proxy.test:3128").await;
    assert_eq!(result.unwrap(), "{}");
    let lines: Vec<_> = requests.iter().filter_map(|head| head.lines().next()).collect();
    let expected = [
        "proxy.test CONNECT a.test:443 HTTP/1.1",
        "proxy.test GET /start HTTP/1.1",
        "b.test GET /final HTTP/1.1",
    ];
    assert_eq!(lines, expected);
    assert!(!requests[0].contains("hunter2"), "{requests:?}");
}

#[tokio::test(start_paused = true)]
async fn never_bypasses_a_failing_proxy() {
    for proxy in ["denying.test:3128", "silent.test:3128", "socks5://proxy.test:1080"] {
        let followed = timeout(REQUEST_TIMEOUT, follow(FORM, "/final", proxy)).await;
        let (result, requests) = followed.unwrap();
        let error = result.unwrap_err();
        assert!(error.contains("add the host to NO_PROXY"), "{proxy}: {error}");
        assert!(!requests.iter().any(|head| head.starts_with("a.test ")), "{requests:?}");
    }
}
