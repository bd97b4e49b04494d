//! A browser, a cluster and an identity provider in memory: no test opens a socket.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard};
use std::time::Duration;

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair};
use barnabas_http::client::Url;
use barnabas_http_api::{
    ApiError, ApiRequest, ApiResponse, Method, Principal, Revocations, SessionLayer, SessionRef,
    UserStore, Visitor,
};
use barnabas_oauth::IssuerPolicy;
use barnabas_oauth::code_flow::{CodeFlow, CodeFlowConfig};
use barnabas_oauth::token_keys::{KeySource, KnownKeys, TokenKeysReader};
use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_runtime::{Clock, Machine, machine};
use barnabas_security::sasl::{
    InvalidToken, Mechanism, ScramCredential, ScramMechanism, Secret, TokenRules,
};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures::future::{BoxFuture, ready};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};

use crate::sessions::{OidcSignIn, SessionConfig, Sessions};

const ISSUER: &str = "http://localhost/realm";
static SIGNER: LazyLock<EcdsaKeyPair> =
    LazyLock::new(|| EcdsaKeyPair::generate(&ECDSA_P256_SHA256_FIXED_SIGNING).unwrap());

#[derive(Debug, Default)]
pub(super) struct State {
    pub now_ms: i64,
    /// The password of every user.
    pub password: Option<&'static str>,
    pub password_checks: usize,
    pub audit: Vec<String>,
    pub revoked: Vec<SessionRef>,
    pub lacks_quorum: bool,
    pub lacks_keys: bool,
    pub staleness: Option<&'static str>,
    /// Overrides the discovered issuer, and makes the provider advertise RFC 9207.
    pub issuer: Option<&'static str>,
    pub client_secret_file: Option<PathBuf>,
    /// The `Authorization` header of the last token request.
    pub authorization: Option<String>,
    /// The only valid access token, which the provider also issues: `USER.ANYTHING`.
    pub token: String,
    pub token_endpoint: Option<&'static str>,
    pub token_status: Option<u16>,
    /// The bodies of the token requests. The nth is issued the refresh token `rN`.
    pub grants: Vec<String>,
    /// The bodies of the revocation requests.
    pub revocations: Vec<String>,
    pub parameters: Vec<(String, String)>,
    /// The groups of the access token.
    pub groups: Vec<String>,
    pub uses_id_token: bool,
    /// Of the last authorization request.
    pub nonce: Option<String>,
    /// The claims of the ID token besides the standard ones. `None` omits the token.
    pub id_claims: Option<Value>,
    pub user_info: Value,
    pub user_info_endpoint: Option<&'static str>,
    /// Replaces fields of the token response.
    pub token_fields: Value,
    /// Whether new brokers trust another key than the provider's.
    pub has_other_key: bool,
    /// Whether the token's user also has a password.
    pub is_name_shared: bool,
}

fn id_token(state: &State) -> Option<String> {
    let now_s = state.now_ms / 1000;
    let mut claims = json!({
        "iss": ISSUER, "aud": "console", "sub": "s1", "iat": now_s, "exp": now_s + 60,
        "nonce": state.nonce,
    });
    claims.as_object_mut()?.extend(state.id_claims.clone()?.as_object()?.clone());
    let parts = [json!({"alg": "ES256"}), claims];
    let signed = parts.map(|it| URL_SAFE_NO_PAD.encode(it.to_string())).join(".");
    let signature = SIGNER.sign(&SystemRandom::new(), signed.as_bytes()).unwrap();
    Some(format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature)))
}

fn keys(has_other: bool) -> Arc<KnownKeys> {
    let other = EcdsaKeyPair::generate(&ECDSA_P256_SHA256_FIXED_SIGNING).unwrap();
    let point = if has_other { &other } else { &*SIGNER }.public_key().as_ref();
    let [x, y] = [&point[1..33], &point[33..]].map(|it| URL_SAFE_NO_PAD.encode(it));
    let file = tempfile::NamedTempFile::new().unwrap();
    let jwks = json!({"keys": [{"kty": "EC", "crv": "P-256", "x": x, "y": y}]});
    std::fs::write(file.path(), jwks.to_string()).unwrap();
    let keys = Arc::new(KnownKeys::new(KeySource::File(file.path().into())));
    TokenKeysReader::open(vec![Arc::clone(&keys)], &Machine::real()).unwrap();
    keys
}

fn rules() -> TokenRules {
    TokenRules {
        audiences: vec!["kafka".into()],
        allows_unverified_audience: false,
        issuer: Some(ISSUER.into()),
        clock_skew_s: 0,
        user_claim: "email".into(),
        scope_claim: "scope".into(),
        groups_claim: Some("groups".into()),
        checks_type: true,
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct World(Arc<Mutex<State>>);

#[derive(Clone)]
pub(super) struct Browser {
    world: World,
    pub broker: Arc<Sessions>,
    pub cookies: BTreeMap<String, String>,
}

impl World {
    pub(super) fn start() -> (Self, Browser) {
        let world = Self::default();
        world.state().password = Some("right");
        world.state().token = "carol.1".into();
        let broker = world.broker(3600);
        (world.clone(), Browser { world, broker, cookies: BTreeMap::new() })
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    pub(super) fn broker(&self, timeout_s: u64) -> Arc<Sessions> {
        let (parameters, uses_id_token) = {
            let state = self.state();
            (state.parameters.clone(), state.uses_id_token)
        };
        let config = CodeFlowConfig {
            parameters,
            issuer: Url::parse("http://localhost/realm/").unwrap(),
            client_id: "console".into(),
            token_issuer: Some("https://provider.test".into()),
            client_secret_file: self.state().client_secret_file.clone(),
            scopes: vec!["openid".into()],
            tls: None,
            policy: IssuerPolicy::default(),
        };
        let machine = Machine { dialer: Arc::new(self.clone()), ..Machine::real() };
        let flow = CodeFlow::new(config, "https://console.test/auth/callback", &machine).unwrap();
        let sessions = Sessions::new(SessionConfig {
            key: vec![1; 32],
            cluster_id: "cluster".into(),
            timeout: Duration::from_secs(timeout_s),
            url: None,
            oidc: Some(OidcSignIn {
                flow,
                users: Arc::new(self.clone()),
                rules: rules(),
                keys: keys(self.state().has_other_key),
                prefix: "corp:".into(),
                uses_id_token,
            }),
            revocations: Arc::new(self.clone()),
            clock: Arc::new(self.clone()),
        });
        Arc::new(sessions.unwrap())
    }

    async fn serve_provider(self, mut stream: DuplexStream) {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            head.push(stream.read_u8().await.unwrap().into());
        }
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
        let mut form = vec![0; length.map_or(0, |length| length.parse().unwrap())];
        stream.read_exact(&mut form).await.unwrap();
        let (status, body) = self.respond(&head, String::from_utf8(form).unwrap());
        let body = body.to_string();
        let text = format!("HTTP/1.1 {status} X\r\ncontent-length: {}\r\n\r\n{body}", body.len());
        stream.write_all(text.as_bytes()).await.unwrap();
    }

    fn respond(&self, head: &str, form: String) -> (u16, Value) {
        let mut state = self.state();
        if head.starts_with("GET /realm/.well-known/openid-configuration ") {
            let document = json!({
                "issuer": state.issuer.unwrap_or(ISSUER),
                "revocation_endpoint": "http://localhost/revoke",
                "userinfo_endpoint": state.user_info_endpoint.unwrap_or("http://localhost/me"),
                "authorization_response_iss_parameter_supported": state.issuer.is_some(),
                "authorization_endpoint": "https://provider.test/authorize",
                "token_endpoint": state.token_endpoint.unwrap_or("http://localhost/token"),
            });
            return (200, document);
        }
        if head.starts_with("GET /me ") {
            assert!(head.contains(&format!("authorization: Bearer {}", state.token)));
            return (
                state.user_info["status"].as_u64().map_or(200, |it| it as u16),
                state.user_info.clone(),
            );
        }
        if head.starts_with("POST /revoke ") {
            state.revocations.push(form);
            return (200, Value::Null);
        }
        assert!(head.starts_with("POST /token "));
        assert_eq!(head.contains("authorization"), state.client_secret_file.is_some());
        state.authorization =
            head.lines().find_map(|it| it.strip_prefix("authorization: ")).map(str::to_owned);
        state.grants.push(form.clone());
        if let Some(status @ 400) = state.token_status {
            return (status, json!({"error": "invalid_grant", "error_description": form}));
        }
        let mut tokens = json!({
            "token_type": "Bearer",
            "access_token": state.token,
            "id_token": id_token(&state),
            "refresh_token": format!("r{}", state.grants.len()),
        });
        for (name, value) in state.token_fields.as_object().into_iter().flatten() {
            tokens[name] = value.clone();
        }
        (state.token_status.unwrap_or(200), tokens)
    }
}

impl Browser {
    /// Sends a request as the listener would. The API responds with its caller and the groups.
    pub(super) async fn send(&mut self, method: Method, target: &str, body: &str) -> ApiResponse {
        let mut request = ApiRequest::new(method, target, body.to_owned());
        request.is_encrypted = true;
        let pairs: Vec<_> = self.cookies.iter().map(|(name, it)| format!("{name}={it}")).collect();
        request.headers.insert("cookie", pairs.join("; ").parse().unwrap());
        request.headers.insert("x-barnabas-ui", 1_u16.into());
        let mut response = match self.broker.admit(&self.world, &request) {
            Ok(Some(principal)) => {
                let groups = principal.groups().iter().map(|it| &**it);
                let names = Vec::from_iter([principal.name()].into_iter().chain(groups));
                ApiResponse::ok("text/plain", names.join(" "))
            }
            Ok(None) => self.broker.serve(&self.world, &request).await,
            Err(error) => error.into(),
        };
        self.broker.finish(&mut response);
        for line in response.headers.get_all("set-cookie") {
            let line = line.to_str().unwrap();
            assert!(line.starts_with("__Host-") && line.len() <= 4096);
            let (pair, _) = line.split_once("; Path=/; Secure; HttpOnly; SameSite=").unwrap();
            let (name, value) = pair.split_once('=').unwrap();
            self.cookies.insert(name.into(), value.into());
            if line.ends_with("Max-Age=0") {
                self.cookies.remove(name);
            }
        }
        response
    }

    pub(super) async fn get(&mut self, target: &str) -> ApiResponse {
        self.send(Method::GET, target, "").await
    }

    /// The caller of an API request, or the message of its 401 response.
    pub(super) async fn user(&mut self) -> Result<String, String> {
        let response = self.get("/api/topics").await;
        let text = String::from_utf8(response.body.to_vec()).unwrap();
        if response.status == 401 { Err(text) } else { Ok(text) }
    }

    /// A field of `/auth/session`, or the empty string.
    pub(super) async fn session(&mut self, field: &str) -> String {
        let status: Value = serde_json::from_slice(&self.get("/auth/session").await.body).unwrap();
        status[field].as_str().unwrap_or_default().to_owned()
    }

    pub(super) async fn login(&mut self, username: &str, password: &str) -> u16 {
        let body = json!({ "username": username, "password": password }).to_string();
        self.send(Method::POST, "/auth/login", &body).await.status.as_u16()
    }

    /// Starts a sign-in. Returns the URL of the callback and the PKCE challenge.
    pub(super) async fn authorize(&mut self, next: &str) -> (String, String) {
        let response = self.get(&format!("/auth/oidc?next={next}")).await;
        let request =
            ApiRequest::new(Method::GET, response.headers["location"].to_str().unwrap(), "");
        assert_eq!(request.path, "https://provider.test/authorize");
        let query = request.parameters().unwrap();
        self.world.state().nonce = query.get("nonce").map(str::to_owned);
        let callback = format!("/auth/callback?code=c&state={}", query.get("state").unwrap());
        (callback, query.get("code_challenge").unwrap().to_owned())
    }

    pub(super) async fn single_sign_on(&mut self, next: &str) -> ApiResponse {
        let (callback, _) = self.authorize(next).await;
        self.get(&callback).await
    }
}

impl Dialer for World {
    fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let (near, far) = tokio::io::duplex(1 << 16);
        machine::spawn(self.clone().serve_provider(far));
        Box::pin(async { Ok(Box::new(near) as Box<dyn PeerStream>) })
    }
}

impl Clock for World {
    fn wall_ms(&self) -> i64 {
        self.state().now_ms
    }

    fn monotonic_ms(&self) -> i64 {
        self.state().now_ms
    }
}

impl Revocations for World {
    fn staleness(&self) -> Option<&'static str> {
        self.state().staleness
    }

    fn is_revoked(&self, session: &SessionRef) -> bool {
        self.state().revoked.contains(session)
    }

    fn revoke<'a>(&'a self, session: &'a SessionRef) -> BoxFuture<'a, Result<(), String>> {
        if self.state().lacks_quorum {
            return Box::pin(ready(Err("no quorum".to_owned())));
        }
        self.state().revoked.push(session.clone());
        Box::pin(ready(Ok(())))
    }
}

impl Visitor for World {
    fn address(&self) -> IpAddr {
        [127, 0, 0, 1].into()
    }

    fn accepts_passwords(&self) -> bool {
        true
    }

    fn verify_password<'a>(
        &'a self,
        user: &'a str,
        password: &'a str,
    ) -> BoxFuture<'a, Result<Principal, ApiError>> {
        self.state().password_checks += 1;
        let principal = (self.state().password == Some(password)).then(|| Principal::user(user));
        Box::pin(ready(principal.ok_or_else(|| ApiError::new(40101, "invalid"))))
    }

    fn stored_credentials(&self, _: &str) -> Vec<Vec<u8>> {
        self.state().password.into_iter().map(Vec::from).collect()
    }

    fn audit(&self, principal: Principal, action: &str, _: &str) {
        self.state().audit.push(format!("{action} {}", principal.name()));
    }

    fn audit_failure(&self, reason: &str) {
        self.state().audit.push(reason.to_owned());
    }
}

impl UserStore for World {
    fn mechanisms(&self, _: bool) -> Option<&[Mechanism]> {
        None
    }

    fn password(&self, _: &str) -> Option<&Secret> {
        None
    }

    fn credential(&self, _: ScramMechanism, _: &str) -> Option<ScramCredential> {
        None
    }

    fn token_user(&self, token: &str) -> Result<Principal, InvalidToken> {
        if self.state().lacks_keys {
            return Err(InvalidToken::Key);
        }
        let (user, _) = token.split_once('.').ok_or(InvalidToken::Malformed)?;
        let principal = Principal::user(user).with_groups(self.state().groups.clone());
        (self.state().token == token).then_some(principal).ok_or(InvalidToken::Expired)
    }

    fn check_token_user(&self, _: &str) -> Result<(), InvalidToken> {
        if self.state().is_name_shared { Err(InvalidToken::SharedName) } else { Ok(()) }
    }

    fn failure_delay(&self) -> Duration {
        Duration::ZERO
    }
}
