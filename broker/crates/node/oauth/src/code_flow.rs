//! The authorization code flow (RFC 6749 4.1) with PKCE (RFC 7636) and OIDC discovery.
//!
//! The caller validates the tokens.

mod error;
mod transport;

use std::path::PathBuf;
use std::time::Duration;

use barnabas_client::read_token;
use barnabas_http::client::Url;
use barnabas_runtime::Machine;
use barnabas_security::sasl::Secret;
use barnabas_tls::TlsSettings;
use bytes::Bytes;
use oauth2::basic::{
    BasicErrorResponse, BasicRevocationErrorResponse, BasicTokenIntrospectionResponse,
    BasicTokenType,
};
use oauth2::{
    AuthType, AuthUrl, AuthorizationCode, ClientId, ClientSecret, CsrfToken, EndpointNotSet,
    EndpointSet, ExtraTokenFields, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, RefreshToken,
    RequestTokenError, RevocationUrl, Scope, StandardRevocableToken, StandardTokenResponse,
    TokenResponse, TokenUrl,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::{OnceCell, Semaphore};
use tokio::time::timeout;

use crate::issuer::{IssuerClient, IssuerError, IssuerPolicy, IssuerRequest, REQUEST_TIMEOUT};
use error::unavailable;
use transport::{RESPONSE_BYTES_MAX, Transport};

pub use error::{FlowError, provider_error};

/// Maximum number of concurrent code exchanges, which unauthenticated clients can start.
const EXCHANGES_MAX: usize = 32;

type Tokens = StandardTokenResponse<IdTokenField, BasicTokenType>;
type Client<Endpoints = EndpointSet> = oauth2::Client<
    BasicErrorResponse,
    Tokens,
    BasicTokenIntrospectionResponse,
    StandardRevocableToken,
    BasicRevocationErrorResponse,
    Endpoints,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    Endpoints,
>;

#[derive(Clone, Debug, Deserialize, Serialize)]
struct IdTokenField {
    id_token: Option<String>,
}

impl ExtraTokenFields for IdTokenField {}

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
    /// Further parameters of the authorization request.
    pub parameters: Vec<(String, String)>,
    /// TLS settings. `None` for plain HTTP.
    pub tls: Option<TlsSettings>,
    /// Allowed URLs and additional CAs.
    pub policy: IssuerPolicy,
}

/// Obtains and refreshes the tokens of users.
#[derive(Debug)]
pub struct CodeFlow {
    issuer: IssuerClient,
    token_issuer: Option<String>,
    client_id: String,
    client_secret_file: Option<PathBuf>,
    scopes: Vec<String>,
    parameters: Vec<(String, String)>,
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
    token_url: Url,
    revocation_url: Option<Url>,
    user_info_url: Option<Url>,
}

/// A user's tokens, not yet validated.
#[derive(Clone, Debug)]
pub struct UserTokens {
    /// The access token.
    pub access: Secret,
    /// The refresh token, if the provider issued one.
    pub refresh: Option<Secret>,
    /// The ID token. A refresh need not return one.
    pub id: Option<Secret>,
    /// The lifetime of the access token, if the provider states it.
    pub lifetime: Option<Duration>,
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
            issuer: client,
            token_issuer: config.token_issuer,
            client_id,
            client_secret_file,
            scopes,
            parameters: config.parameters,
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
        nonce: Option<&str>,
        reauthenticate: bool,
    ) -> Result<String, FlowError> {
        let client = &self.discovered().await?.client;
        let mut request = client
            .authorize_url(|| CsrfToken::new(state.to_owned()))
            .add_scopes(self.scopes.iter().cloned().map(Scope::new))
            .set_pkce_challenge(PkceCodeChallenge::from_code_verifier_sha256(&pkce(verifier)));
        let adds_to_login = |prompt: &str| !matches!(prompt, "login" | "none");
        let mut prompts = Vec::from_iter(reauthenticate.then_some("login"));
        for (name, value) in &self.parameters {
            if name == "prompt" {
                prompts.extend(value.split(' ').filter(|it| !reauthenticate || adds_to_login(it)));
            } else {
                request = request.add_extra_param(name, value);
            }
        }
        if !prompts.is_empty() {
            request = request.add_extra_param("prompt", prompts.join(" "));
        }
        if let Some(nonce) = nonce {
            request = request.add_extra_param("nonce", nonce);
        }
        Ok(request.url().0.into())
    }

    /// The issuer that the provider names.
    ///
    /// # Errors
    ///
    /// Fails if discovery does.
    pub async fn issuer(&self) -> Result<&str, FlowError> {
        Ok(&self.discovered().await?.issuer)
    }

    /// The id of this client.
    #[must_use]
    pub fn client_id(&self) -> &str {
        &self.client_id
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
        let (client, transport) = self.client(code).await?;
        let request = client.exchange_code(AuthorizationCode::new(code.to_owned()));
        tokens(request.set_pkce_verifier(pkce(verifier)).request_async(&transport).await)
    }

    /// Redeems a refresh token, which is returned again unless the provider rotates it.
    ///
    /// # Errors
    ///
    /// See [`FlowError`].
    pub async fn refresh(&self, token: Secret) -> Result<UserTokens, FlowError> {
        let (client, transport) = self.client(token.reveal()).await?;
        let grant = RefreshToken::new(token.reveal().to_owned());
        let tokens = tokens(client.exchange_refresh_token(&grant).request_async(&transport).await)?;
        Ok(UserTokens { refresh: tokens.refresh.or(Some(token)), ..tokens })
    }

    /// Revokes a refresh token (RFC 7009), if the provider offers that.
    ///
    /// # Errors
    ///
    /// See [`FlowError`].
    pub async fn revoke(&self, token: &str) -> Result<(), FlowError> {
        let provider = self.discovered().await?;
        let Some(url) = &provider.revocation_url else { return Ok(()) };
        let (client, transport) = self.client(token).await?;
        // The crate rejects http:// even on loopback, and the transport ignores this URL.
        let named = RevocationUrl::new(url.to_string().replacen("http:", "https:", 1));
        let client = client.set_revocation_url(named.map_err(unavailable)?);
        let request = client.revoke_token(RefreshToken::new(token.to_owned()).into());
        match request.map_err(unavailable)?.request_async(&Transport { url, ..transport }).await {
            Err(RequestTokenError::Request(error)) => Err(error),
            result => result.map_err(|_| unavailable("the revocation response is malformed")),
        }
    }

    /// Reads the user's claims, if the provider has a UserInfo endpoint.
    ///
    /// # Errors
    ///
    /// See [`FlowError`].
    pub async fn user_info(&self, access: &Secret) -> Result<Option<Bytes>, FlowError> {
        let provider = self.discovered().await?;
        let Some(url) = &provider.user_info_url else { return Ok(None) };
        let request = IssuerRequest::Document { token: Some(access.reveal()) };
        self.transport(provider, url).send(request).await.map(Some)
    }

    /// The client with its secret, and a transport to the token endpoint for redeeming `grant`.
    async fn client(&self, grant: &str) -> Result<(Client, Transport<'_>), FlowError> {
        let provider = self.discovered().await?;
        let mut transport = self.transport(provider, &provider.token_url);
        transport.secrets.push(Secret::new(grant));
        let mut client = provider.client.clone();
        if let Some(path) = &self.client_secret_file {
            let secret = read_token(path).map_err(unavailable)?;
            client = client.set_client_secret(ClientSecret::new(secret.reveal().to_owned()));
            transport.secrets.push(secret);
        }
        Ok((client, transport))
    }

    fn transport<'a>(&'a self, provider: &'a Discovered, url: &'a Url) -> Transport<'a> {
        Transport { issuer: &self.issuer, token_url: &provider.token_url, url, secrets: Vec::new() }
    }

    async fn discovered(&self) -> Result<&Discovered, FlowError> {
        let discovery = self.discovered.get_or_try_init(|| Box::pin(self.discover()));
        let result = timeout(REQUEST_TIMEOUT, discovery).await;
        let result = result.unwrap_or_else(|_| Err(IssuerError::Timeout.to_string()));
        result.map_err(|error| unavailable(format!("{}: {error}", self.issuer.url())))
    }

    async fn discover(&self) -> Result<Discovered, String> {
        let request = IssuerRequest::Document { token: None };
        let body = self.issuer.request(request, RESPONSE_BYTES_MAX).await;
        let body = body.map_err(|error| error.to_string())?;
        let document: Value = serde_json::from_slice(&body).unwrap_or_default();
        let issuer = document["issuer"].as_str().unwrap_or_default();
        let is_own = discovery_url(issuer).as_ref() == Some(self.issuer.url());
        if !is_own && self.token_issuer.as_deref() != Some(issuer) {
            return Err(format!(
                "the document names the issuer \"{issuer:.200}\": check console.oidc.issuer and \
                 sasl.oauthbearer.expected.issuer"
            ));
        }
        let url = |name: &str| document[name].as_str().and_then(secure_url);
        let endpoint = |name: &str| {
            let parsed = document[name].as_str().and_then(|it| oauth2::url::Url::parse(it).ok());
            let missing = || format!("the document has no https:// {name}: check the issuer");
            parsed.zip(url(name)).ok_or_else(missing)
        };
        let (token_endpoint, token_url) = endpoint("token_endpoint")?;
        let methods = document["token_endpoint_auth_methods_supported"].as_array();
        let has_basic = methods.is_none_or(|it| it.contains(&Value::from("client_secret_basic")));
        let client = Client::<EndpointNotSet>::new(ClientId::new(self.client_id.clone()))
            .set_auth_uri(AuthUrl::from_url(endpoint("authorization_endpoint")?.0))
            .set_token_uri(TokenUrl::from_url(token_endpoint))
            .set_auth_type(if has_basic { AuthType::BasicAuth } else { AuthType::RequestBody })
            .set_redirect_uri(self.redirect_url.clone());
        let sends_issuer =
            document["authorization_response_iss_parameter_supported"].as_bool().unwrap_or(false);
        Ok(Discovered {
            client,
            issuer: issuer.to_owned(),
            sends_issuer,
            token_url,
            revocation_url: url("revocation_endpoint"),
            user_info_url: url("userinfo_endpoint"),
        })
    }
}

fn tokens(
    response: Result<Tokens, RequestTokenError<FlowError, BasicErrorResponse>>,
) -> Result<UserTokens, FlowError> {
    match response {
        Ok(response) => Ok(UserTokens {
            access: Secret::new(response.access_token().secret()),
            refresh: response.refresh_token().map(|token| Secret::new(token.secret())),
            id: response.extra_fields().id_token.as_deref().map(Secret::new),
            lifetime: response.expires_in(),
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
