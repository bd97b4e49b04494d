use std::io;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use barnabas_http::client::Url;
use barnabas_runtime::network::{Dialer, PeerStream, Stream};
use barnabas_security::sasl::{InvalidToken, RefreshIntervals, TokenRules};
use barnabas_tls::{TlsListener, TlsSettings};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures::future::BoxFuture;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::Instant;

use super::super::known::KeySource;
use super::*;
use crate::issuer::IssuerPolicy;

/// An issuer in memory: what it answers, and what it was asked.
#[derive(Clone, Debug, Default)]
struct Issuer {
    answer: Arc<Mutex<String>>,
    requests: Arc<Mutex<Vec<String>>>,
    tls: Option<Arc<TlsListener>>,
}

impl Issuer {
    fn answer(&self, status: &str, body: &str) {
        let text = format!("HTTP/1.1 {status}\r\nContent-Length: {}\r\n\r\n{body}", body.len());
        *self.answer.lock().unwrap() = text;
    }

    /// Publishes a key with this id, and no other.
    fn publish(&self, id: &str) {
        let key = format!(r#"{{"kty": "RSA", "kid": "{id}", "n": "AQAB", "e": "AQAB"}}"#);
        self.answer("200 OK", &format!(r#"{{"keys": [{key}]}}"#));
    }

    fn requests(&self) -> usize {
        self.requests.lock().unwrap().len()
    }
}

impl Dialer for Issuer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        assert_eq!((host, port), ("localhost", if self.tls.is_some() { 443 } else { 80 }));
        let (near, far) = tokio::io::duplex(1 << 10);
        let tls = self.tls.clone();
        let (answer, requests) = (self.answer.lock().unwrap().clone(), Arc::clone(&self.requests));
        tokio::spawn(async move {
            let mut far: Box<dyn Stream> = Box::new(far);
            if let Some(tls) = tls {
                // The client may not trust this certificate.
                let Ok(accepted) = tls.accept(far).await else { return };
                far = accepted.stream;
            }
            let mut request = Vec::new();
            while !request.ends_with(b"\r\n\r\n") {
                request.push(far.read_u8().await.unwrap());
            }
            requests.lock().unwrap().push(String::from_utf8(request).unwrap());
            // The client may have seen enough before the end.
            let _ = far.write_all(answer.as_bytes()).await;
            let _ = far.flush().await;
        });
        Box::pin(async { Ok(Box::new(near) as Box<dyn PeerStream>) })
    }
}

#[derive(Debug)]
struct PausedClock(Instant);

impl Clock for PausedClock {
    fn wall_ms(&self) -> i64 {
        0
    }

    fn monotonic_ms(&self) -> i64 {
        i64::try_from(self.0.elapsed().as_millis()).unwrap()
    }
}

fn endpoint(issuer: &Issuer, token_file: Option<PathBuf>) -> Endpoint {
    with_tls(issuer, token_file, None)
}

fn with_tls(issuer: &Issuer, token_file: Option<PathBuf>, tls: Option<TlsSettings>) -> Endpoint {
    let scheme = if tls.is_some() { "https" } else { "http" };
    let url = Url::parse(&format!("{scheme}://localhost/keys")).unwrap();
    let intervals =
        RefreshIntervals { refresh_ms: 3_600_000, retry_ms: 1000, retry_max_ms: 60_000 };
    let settings = KeyEndpoint { url, token_file, intervals, tls, policy: IssuerPolicy::default() };
    let keys = Arc::new(KnownKeys::new(KeySource::Endpoint(Box::new(settings.clone()))));
    let machine = Machine {
        clock: Arc::new(PausedClock(Instant::now())),
        dialer: Arc::new(issuer.clone()),
        ..Machine::real()
    };
    Endpoint::new(settings, keys, &machine).unwrap()
}

/// Whether the key of this id is known: it has signed none of the tokens that are shown here.
fn knows(keys: &KnownKeys, id: &str) -> bool {
    let rules = TokenRules {
        audiences: Vec::new(),
        issuer: None,
        clock_skew_s: 0,
        user_claim: "sub".to_owned(),
        scope_claim: "scope".to_owned(),
    };
    let header = URL_SAFE_NO_PAD.encode(format!(r#"{{"alg": "RS256", "kid": "{id}"}}"#));
    match keys.check(&rules, &format!("{header}.e30.AA"), 0) {
        Err(InvalidToken::Key) => false,
        Err(InvalidToken::Signature) => true,
        other => panic!("{other:?}"),
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_key_is_fetched_when_it_is_used_but_not_for_every_guess() {
    let issuer = Issuer::default();
    issuer.publish("a");
    let mut endpoint = endpoint(&issuer, None);
    let keys = Arc::clone(&endpoint.keys);
    assert!(!knows(&keys, "a"));
    endpoint.refresh().await;
    assert!(knows(&keys, "a"));
    let running = tokio::spawn(endpoint.run());
    sleep(Duration::from_secs(60)).await;
    issuer.publish("b");
    assert!(!knows(&keys, "b"));
    sleep(Duration::from_secs(1)).await;
    assert!(knows(&keys, "b") && !knows(&keys, "a"));
    let before = issuer.requests();
    for guess in 0..50 {
        assert!(!knows(&keys, &guess.to_string()));
        sleep(Duration::from_millis(100)).await;
    }
    assert_eq!(issuer.requests(), before);
    sleep(Duration::from_secs(10)).await;
    assert_eq!(issuer.requests(), before + 1);
    issuer.publish("c");
    sleep(Duration::from_secs(3600)).await;
    assert!(knows(&keys, "c"), "keys are fetched without a reason, too");
    running.abort();
}

#[tokio::test(start_paused = true)]
async fn an_issuer_that_fails_is_asked_again_and_the_old_keys_stay() {
    let issuer = Issuer::default();
    issuer.publish("a");
    let mut endpoint = endpoint(&issuer, None);
    let keys = Arc::clone(&endpoint.keys);
    endpoint.refresh().await;
    let big = "a".repeat(KEYS_BYTES_MAX + 1);
    let failures = [
        ("302 Found", "", "302"),
        ("503 Service Unavailable", "", "503"),
        ("200 OK", "{}", "not a JSON Web Key Set"),
        ("200 OK", &big, "longer than"),
    ];
    for (status, body, reason) in failures {
        issuer.answer(status, body);
        endpoint.refresh().await;
        let failure = endpoint.failure.clone().expect(status);
        assert!(failure.contains(reason), "{failure}");
        assert!(knows(&keys, "a"));
    }
    issuer.publish("b");
    let running = tokio::spawn(endpoint.run());
    // After four failures the pause is 8 s.
    sleep(Duration::from_secs(9)).await;
    assert!(knows(&keys, "b"));
    running.abort();
}

#[tokio::test(start_paused = true)]
async fn the_issuer_sees_the_token_that_is_in_the_file() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("token");
    let issuer = Issuer::default();
    issuer.publish("a");
    let mut endpoint = endpoint(&issuer, Some(path.clone()));
    endpoint.refresh().await;
    assert_eq!(issuer.requests(), 0, "there is no token to show");
    for token in ["one", "two"] {
        std::fs::write(&path, format!("{token}\n")).unwrap();
        endpoint.refresh().await;
        let last = issuer.requests.lock().unwrap().pop().unwrap();
        assert!(last.contains(&format!("authorization: Bearer {token}\r\n")), "{last}");
    }
}

/// Writes an authority, and a key for a host that it vouches for.
fn write_certificates(dir: &Path, host: &str) {
    let mut params = CertificateParams::new(Vec::new()).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
    std::fs::write(dir.join("ca.pem"), authority.pem()).unwrap();
    let key = KeyPair::generate().unwrap();
    let params = CertificateParams::new(vec![host.to_owned()]).unwrap();
    let certificate = params.signed_by(&key, &authority).unwrap();
    std::fs::write(dir.join("key.pem"), key.serialize_pem() + &certificate.pem()).unwrap();
}

fn settings(config: &str, file: &Path) -> TlsSettings {
    let get = |name: &str| match name {
        "ssl.endpoint.identification.algorithm" => Some("https".to_owned()),
        name => (name == config).then(|| file.display().to_string()),
    };
    TlsSettings::read(get).unwrap()
}

#[tokio::test(start_paused = true)]
async fn an_issuer_is_believed_only_with_a_certificate_for_its_host() {
    let [issuer, other, elsewhere] = [(); 3].map(|()| tempfile::tempdir().unwrap());
    write_certificates(issuer.path(), "localhost");
    write_certificates(other.path(), "localhost");
    write_certificates(elsewhere.path(), "issuer.example.com");
    for (shown, trusted, is_believed) in
        [(&issuer, &issuer, true), (&issuer, &other, false), (&elsewhere, &elsewhere, false)]
    {
        let key = settings("ssl.keystore.location", &shown.path().join("key.pem"));
        let tls = Some(Arc::new(TlsListener::new(key).unwrap()));
        let issuer = Issuer { tls, ..Issuer::default() };
        issuer.publish("a");
        let tls = settings("ssl.truststore.location", &trusted.path().join("ca.pem"));
        let mut endpoint = with_tls(&issuer, None, Some(tls));
        endpoint.refresh().await;
        assert_eq!(knows(&endpoint.keys, "a"), is_believed, "{:?}", endpoint.failure);
        assert_eq!(issuer.requests(), usize::from(is_believed));
    }
}
