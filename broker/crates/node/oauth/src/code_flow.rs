//! The authorization code flow (RFC 6749 4.1) with PKCE (RFC 7636) and OIDC discovery.
//!
//! The ID token is ignored. The caller validates the access token.

use std::fmt::Display;
use std::path::PathBuf;

use barnabas_client::read_token;
use barnabas_http::client::{GetError, Url};
use barnabas_runtime::Machine;
use barnabas_security::sasl::Secret;
use barnabas_tls::TlsSettings;
use futures::future::BoxFuture;
use oauth2::basic::{BasicClient, BasicErrorResponse, BasicTokenResponse};
use oauth2::{
    AsyncHttpClient, AuthType, AuthUrl, AuthorizationCode, ClientId, ClientSecret, CsrfToken,
    EndpointNotSet, EndpointSet, HttpRequest, HttpResponse, PkceCodeChallenge, PkceCodeVerifier,
    RedirectUrl, RefreshToken, RequestTokenError, Scope, TokenResponse, TokenUrl,
};
use serde_json::Value;
use tokio::sync::{OnceCell, Semaphore};
use tokio::time::timeout;

use crate::issuer::{
    ALLOWED_URLS, IssuerClient, IssuerError, IssuerPolicy, IssuerRequest, REQUEST_TIMEOUT,
};

/// Maximum size of a discovery document or token response.
const RESPONSE_BYTES_MAX: usize = 256 << 10;
/// Maximum number of concurrent code exchanges, which unauthenticated clients can start.
const EXCHANGES_MAX: usize = 32;

type Client = BasicClient<EndpointSet, EndpointNotSet, EndpointNotSet, EndpointNotSet, EndpointSet>;

/// An OIDC provider and the client that is registered there.
#[derive(Clone, Debug)]
pub struct CodeFlowConfig {
    /// The URL below which the discovery document is published.
    pub issuer: Url,
    /// The issuer of valid tokens. The document names this one if `issuer` is an internal address.
    pub token_issuer: Option<String>,
    /// The client id.
    pub client_id: String,
    /// Read at each use, so the secret can be rotated. `None` for a public client.
    pub client_secret_file: Option<PathBuf>,
    /// The scopes to request.
    pub scopes: Vec<String>,
    /// TLS settings. `None` for plain HTTP.
    pub tls: Option<TlsSettings>,
    /// Allowed URLs and additional CAs.
    pub policy: IssuerPolicy,
}

/// Obtains and refreshes the tokens of users.
#[derive(Debug)]
pub struct CodeFlow {
    transport: Transport,
    token_issuer: Option<String>,
    client_id: String,
    client_secret_file: Option<PathBuf>,
    scopes: Vec<String>,
    redirect_url: RedirectUrl,
    discovered: OnceCell<Discovered>,
    exchanges: Semaphore,
}

#[derive(Debug)]
struct Discovered {
    /// The client without its secret.
    client: Client,
    issuer: String,
    /// Whether every authorization response has the `iss` parameter.
    sends_issuer: bool,
}

/// A user's tokens, not yet validated.
#[derive(Clone, Debug)]
pub struct UserTokens {
    /// The access token.
    pub access: Secret,
    /// The refresh token, if the provider issued one.
    pub refresh: Option<Secret>,
}

/// A failed request to the provider. The text contains no secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FlowError {
    /// The grant or the client is invalid, so a retry cannot succeed.
    #[error(
        "the identity provider rejected the token request with HTTP status {0}: if this affects \
         all users, check the client id and the client secret"
    )]
    Rejected(u16),
    /// The provider is unreachable or misconfigured.
    #[error("the request to the identity provider failed: {0}")]
    Unavailable(String),
}

impl CodeFlow {
    /// Loads the trust store. The provider is first contacted when a user signs in.
    ///
    /// # Errors
    ///
    /// Fails if a URL is invalid or a file cannot be loaded.
    pub fn new(
        config: CodeFlowConfig,
        redirect_url: &str,
        machine: &Machine,
    ) -> Result<Self, String> {
        let CodeFlowConfig { issuer, client_id, client_secret_file, scopes, tls, policy, .. } =
            config;
        let issuer = issuer.to_string();
        let url =
            discovery_url(&issuer).ok_or_else(|| format!("{issuer} is not an https:// URL"))?;
        let client = IssuerClient::new(url, tls, policy, machine)
            .map_err(|error| format!("invalid TLS settings for {issuer}: {error}"))?;
        if let Some(path) = &client_secret_file {
            read_token(path).map_err(|error| format!("invalid client secret: {error}"))?;
        }
        Ok(Self {
            transport: Transport(client),
            token_issuer: config.token_issuer,
            client_id,
            client_secret_file,
            scopes,
            redirect_url: RedirectUrl::new(redirect_url.to_owned())
                .map_err(|error| format!("invalid redirect URL {redirect_url}: {error}"))?,
            discovered: OnceCell::new(),
            exchanges: Semaphore::new(EXCHANGES_MAX),
        })
    }

    /// The URL of the provider's sign-in page. `state` and `verifier` must be random. With
    /// `reauthenticate`, the provider asks for credentials even if it has a session.
    ///
    /// # Errors
    ///
    /// Fails if discovery does.
    pub async fn authorize(
        &self,
        state: &str,
        verifier: [u64; 4],
        reauthenticate: bool,
    ) -> Result<String, FlowError> {
        let client = &self.discovered().await?.client;
        let mut request = client
            .authorize_url(|| CsrfToken::new(state.to_owned()))
            .add_scopes(self.scopes.iter().cloned().map(Scope::new))
            .set_pkce_challenge(PkceCodeChallenge::from_code_verifier_sha256(&pkce(verifier)));
        if reauthenticate {
            request = request.add_extra_param("prompt", "login");
        }
        Ok(request.url().0.into())
    }

    /// Whether an authorization response with this `iss` parameter is the provider's (RFC 9207).
    ///
    /// # Errors
    ///
    /// Fails if discovery does.
    pub async fn accepts_issuer(&self, issuer: Option<&str>) -> Result<bool, FlowError> {
        let provider = self.discovered().await?;
        Ok(issuer.map_or(!provider.sends_issuer, |it| it == provider.issuer))
    }

    /// Redeems an authorization code.
    ///
    /// # Errors
    ///
    /// See [`FlowError`].
    pub async fn exchange(&self, code: &str, verifier: [u64; 4]) -> Result<UserTokens, FlowError> {
        let busy = |_| unavailable("too many sign-ins are in progress");
        let _permit = timeout(REQUEST_TIMEOUT, self.exchanges.acquire()).await.map_err(busy)?;
        let client = self.client().await?;
        let request = client.exchange_code(AuthorizationCode::new(code.to_owned()));
        tokens(request.set_pkce_verifier(pkce(verifier)).request_async(&self.transport).await)
    }

    /// Redeems a refresh token, which is returned again unless the provider rotates it.
    ///
    /// # Errors
    ///
    /// See [`FlowError`].
    pub async fn refresh(&self, token: Secret) -> Result<UserTokens, FlowError> {
        let client = self.client().await?;
        let grant = RefreshToken::new(token.reveal().to_owned());
        let response = client.exchange_refresh_token(&grant).request_async(&self.transport).await;
        let UserTokens { access, refresh } = tokens(response)?;
        Ok(UserTokens { access, refresh: refresh.or(Some(token)) })
    }

    async fn client(&self) -> Result<Client, FlowError> {
        let client = self.discovered().await?.client.clone();
        let Some(path) = &self.client_secret_file else { return Ok(client) };
        let secret = read_token(path).map_err(unavailable)?;
        Ok(client.set_client_secret(ClientSecret::new(secret.reveal().to_owned())))
    }

    async fn discovered(&self) -> Result<&Discovered, FlowError> {
        let discovery = self.discovered.get_or_try_init(|| Box::pin(self.discover()));
        let result = timeout(REQUEST_TIMEOUT, discovery).await;
        let result = result.unwrap_or_else(|_| Err(IssuerError::Timeout.to_string()));
        result.map_err(|error| unavailable(format!("{}: {error}", self.transport.0.url())))
    }

    async fn discover(&self) -> Result<Discovered, String> {
        let request = IssuerRequest::Document { token: None };
        let body = self.transport.0.request(request, RESPONSE_BYTES_MAX).await;
        let body = body.map_err(|error| error.to_string())?;
        let document: Value = serde_json::from_slice(&body).unwrap_or_default();
        let issuer = document["issuer"].as_str().unwrap_or_default();
        let is_own = discovery_url(issuer).is_some_and(|it| it.is_same_as(self.transport.0.url()));
        if !is_own && self.token_issuer.as_deref() != Some(issuer) {
            return Err(format!(
                "the document names the issuer \"{issuer:.200}\": check console.oidc.issuer and \
                 sasl.oauthbearer.expected.issuer"
            ));
        }
        let endpoint = |name: &str| {
            let text = document[name].as_str().filter(|text| secure_url(text).is_some());
            let url = text.and_then(|text| oauth2::url::Url::parse(text).ok());
            url.ok_or_else(|| format!("the document has no https:// {name}: check the issuer"))
        };
        let methods = document["token_endpoint_auth_methods_supported"].as_array();
        let has_basic = methods.is_none_or(|it| it.contains(&Value::from("client_secret_basic")));
        let client = BasicClient::new(ClientId::new(self.client_id.clone()))
            .set_auth_uri(AuthUrl::from_url(endpoint("authorization_endpoint")?))
            .set_token_uri(TokenUrl::from_url(endpoint("token_endpoint")?))
            .set_auth_type(if has_basic { AuthType::BasicAuth } else { AuthType::RequestBody })
            .set_redirect_uri(self.redirect_url.clone());
        let sends_issuer =
            document["authorization_response_iss_parameter_supported"].as_bool().unwrap_or(false);
        Ok(Discovered { client, issuer: issuer.to_owned(), sends_issuer })
    }
}

/// Sends the token requests that the `oauth2` crate builds.
#[derive(Debug)]
struct Transport(IssuerClient);

impl<'c> AsyncHttpClient<'c> for Transport {
    type Error = FlowError;
    type Future = BoxFuture<'c, Result<HttpResponse, FlowError>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(async move {
            let uri = request.uri().to_string();
            let Some(url) = Url::parse(&uri).filter(|url| self.0.allows(url)) else {
                return Err(unavailable(format!("{uri} is not allowed: add it to {ALLOWED_URLS}")));
            };
            let header = request.headers().get("authorization");
            let form = IssuerRequest::Form {
                authorization: header.and_then(|it| it.to_str().ok()).unwrap_or_default(),
                form: std::str::from_utf8(request.body()).map_err(unavailable)?,
            };
            let sent = timeout(REQUEST_TIMEOUT, self.0.request_at(&url, form, RESPONSE_BYTES_MAX));
            match sent.await.unwrap_or(Err(IssuerError::Timeout)) {
                Ok(body) => Ok(HttpResponse::new(body.to_vec())),
                Err(IssuerError::Get(GetError::Status(status)))
                    if matches!(status.as_u16(), 400 | 401 | 403) =>
                {
                    Err(FlowError::Rejected(status.as_u16()))
                }
                Err(error) => Err(unavailable(format!("{url}: {error}"))),
            }
        })
    }
}

fn tokens(
    response: Result<BasicTokenResponse, RequestTokenError<FlowError, BasicErrorResponse>>,
) -> Result<UserTokens, FlowError> {
    match response {
        Ok(response) => Ok(UserTokens {
            access: Secret::new(response.access_token().secret()),
            refresh: response.refresh_token().map(|token| Secret::new(token.secret())),
        }),
        Err(RequestTokenError::Request(error)) => Err(error),
        Err(_) => Err(unavailable("the token response is malformed")),
    }
}

fn pkce(random: [u64; 4]) -> PkceCodeVerifier {
    PkceCodeVerifier::new(random.map(|part| format!("{part:016x}")).concat())
}

fn discovery_url(issuer: &str) -> Option<Url> {
    secure_url(&format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/')))
}

fn secure_url(text: &str) -> Option<Url> {
    Url::parse(text).filter(|url| url.is_encrypted || url.is_local())
}

fn unavailable(cause: impl Display) -> FlowError {
    FlowError::Unavailable(cause.to_string())
}
