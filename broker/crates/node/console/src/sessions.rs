//! Sign-in, sign-out and the authentication of every console request.
//!
//! A session lives in an encrypted cookie, so any broker can serve it. Only `GET /auth/session`
//! refreshes a token: a refresh token may be valid only once, and the browser, unlike the brokers,
//! can serialize its uses.

mod attempts;
mod cookies;
mod cross_site;
mod groups;
mod identity;
mod oidc;
mod pending;
mod session;
mod sign_outs;

use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_http_api::header::{CONTENT_TYPE, HeaderValue, LOCATION};
use barnabas_http_api::{
    ApiError, ApiRequest, ApiResponse, Principal, Revocations, SessionLayer, StatusCode, Visitor,
};
use barnabas_runtime::{Clock, Unpoisoned, machine};
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use serde_json::json;

use attempts::Attempts;
use cookies::{CHUNK_BYTES, Cookie, CookieKey};
use identity::{Grant, User};
use oidc::Provider;
use pending::PendingSignIn;
use session::{Ended, Proof, Session};
use sign_outs::SignOuts;

pub use identity::OidcSignIn;

/// The configuration of [`Sessions`]. No `Debug`: it holds the key.
pub struct SessionConfig {
    /// The content of `console.session.key.file`.
    pub key: Vec<u8>,
    /// Separates the sessions of clusters that share a key.
    pub cluster_id: String,
    /// `console.session.timeout.ms`.
    pub timeout: Duration,
    /// `console.url`.
    pub url: Option<String>,
    /// `None` allows only passwords.
    pub oidc: Option<OidcSignIn>,
    /// Stores sign-outs.
    pub revocations: Arc<dyn Revocations>,
    /// The node's clock.
    pub clock: Arc<dyn Clock>,
}

/// Serves the front end and `/auth/*`, and authenticates `/api/*`.
pub struct Sessions {
    key: Mutex<Arc<CookieKey>>,
    cluster_id: String,
    timeout_ms: i64,
    url: Option<String>,
    provider: Option<Provider>,
    sign_outs: Arc<SignOuts>,
    clock: Arc<dyn Clock>,
    attempts: Mutex<Attempts>,
}

#[derive(Deserialize)]
struct Login {
    username: String,
    password: String,
}

type Reply = Result<ApiResponse, ApiError>;

impl SessionLayer for Sessions {
    fn admit(
        &self,
        visitor: &dyn Visitor,
        request: &ApiRequest,
    ) -> Result<Option<Principal>, ApiError> {
        cross_site::check(request, self.url.as_deref())?;
        if !request.path.starts_with("/api/") {
            return Ok(None);
        }
        self.sign_outs.check_current()?;
        Ok(Some(self.principal(visitor, &self.session(request)?)?))
    }

    fn serve<'a>(
        &'a self,
        visitor: &'a dyn Visitor,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, ApiResponse> {
        Box::pin(async move {
            // A navigation cannot display an error, so it returns to the sign-in page.
            let back = |error: ApiError| self.store(redirect("/")?, Cookie::Notice, &error.message);
            let reply = match (request.method.as_str(), request.path.as_str()) {
                ("GET", "/auth/session") => self.resume(visitor, request).await,
                ("POST", "/auth/login") => self.sign_in(visitor, request).await,
                ("POST", "/auth/logout") => self.sign_out(visitor, request).await,
                ("GET", "/auth/oidc") => self.start_oidc(visitor, request).await.or_else(back),
                ("GET", "/auth/callback") => self.finish_oidc(visitor, request).await.or_else(back),
                ("GET" | "HEAD", path) => asset(path, request),
                _ => Err(not_found()),
            };
            reply.unwrap_or_else(ApiResponse::from)
        })
    }

    fn finish(&self, response: &mut ApiResponse) {
        if !response.status.is_success()
            && let Ok(error) = serde_json::from_slice::<ApiError>(&response.body)
        {
            let text = HeaderValue::from_static("text/plain; charset=utf-8");
            response.headers.insert(CONTENT_TYPE, text);
            response.body = error.message.into();
        }
        barnabas_ui::secure(&mut response.headers);
    }
}

impl Sessions {
    /// Creates the session layer of a broker.
    ///
    /// # Errors
    ///
    /// Fails if the key is too short.
    pub fn new(config: SessionConfig) -> Result<Self, String> {
        Ok(Self {
            key: Mutex::new(Arc::new(CookieKey::new(&config.key, &config.cluster_id)?)),
            cluster_id: config.cluster_id,
            timeout_ms: i64::try_from(config.timeout.as_millis()).unwrap_or(i64::MAX),
            url: config.url,
            provider: config.oidc.map(Provider::new),
            sign_outs: SignOuts::new(config.revocations, Arc::clone(&config.clock)),
            clock: config.clock,
            attempts: Mutex::default(),
        })
    }

    /// Replaces the session key. A different key ends all sessions.
    ///
    /// # Errors
    ///
    /// Fails if the key is too short. The previous key then stays in use.
    pub fn set_key(&self, key: &[u8]) -> Result<(), String> {
        *self.key.lock().unpoisoned() = Arc::new(CookieKey::new(key, &self.cluster_id)?);
        Ok(())
    }

    fn key(&self) -> Arc<CookieKey> {
        self.key.lock().unpoisoned().clone()
    }

    /// The request's session, with its proof still unchecked.
    fn session(&self, request: &ApiRequest) -> Result<Session, Ended> {
        let session: Session = self.key().open(Cookie::Session, request).ok_or(Ended::Missing)?;
        if session.has_expired(self.clock.wall_ms(), self.timeout_ms) {
            return Err(Ended::Expired);
        }
        if self.sign_outs.contains(&session.reference(&self.key())) {
            return Err(Ended::SignedOut);
        }
        Ok(session)
    }

    fn principal(&self, visitor: &dyn Visitor, session: &Session) -> Result<Principal, Ended> {
        if !matches!(session.proof, Proof::Password(_)) {
            let config = &self.provider.as_ref().ok_or(Ended::Token)?.config;
            let principal = config.principal(&session.user, &session.proof, self.clock.wall_ms());
            return principal.ok_or(Ended::Token);
        }
        let current = Proof::password(&self.key(), visitor.stored_credentials(&session.user));
        if current.as_ref() == Some(&session.proof) {
            Ok(Principal::user(&session.user))
        } else {
            Err(Ended::PasswordChanged)
        }
    }

    async fn resume(&self, visitor: &dyn Visitor, request: &ApiRequest) -> Reply {
        self.sign_outs.check_current()?;
        match self.session(request) {
            Ok(session) => match self.principal(visitor, &session) {
                Ok(_) => {
                    Ok(self.status(visitor, Some((&session.user, session.name.as_deref())), None))
                }
                Err(Ended::Token) => self.refresh(visitor, session).await,
                Err(ended) => self.end(visitor, ended),
            },
            Err(Ended::Missing) => {
                let notice: Option<String> = self.key().open(Cookie::Notice, request);
                Ok(self.status(visitor, None, notice.as_deref()))
            }
            Err(ended) => self.end(visitor, ended),
        }
    }

    async fn refresh(&self, visitor: &dyn Visitor, mut session: Session) -> Reply {
        let Some(provider) = &self.provider else { return self.end(visitor, Ended::Token) };
        // A key that is replaced during the refresh must still end the session.
        let (key, now_ms) = (self.key(), self.clock.monotonic_ms());
        let Some(tokens) = provider.refresh(visitor, &session.proof, now_ms).await? else {
            return self.end(visitor, Ended::Token);
        };
        let grant = Grant::Refresh(&session.proof);
        let response = match provider.validate(visitor, &tokens, grant, self.clock.wall_ms()).await
        {
            Ok(User { principal, proof, name }) if principal.name() == session.user => {
                (session.proof, session.name) = (proof, name.or(session.name));
                self.status(visitor, Some((&session.user, session.name.as_deref())), None)
            }
            Err(error) if error.status().is_server_error() => {
                session.proof = OidcSignIn::postpone(&session.proof, &tokens);
                error.into()
            }
            _ => return self.end(visitor, Ended::Token),
        };
        key.store(response, Cookie::Session, &session, machine::random())
            .or_else(|_| self.end(visitor, Ended::Token))
    }

    async fn sign_in(&self, visitor: &dyn Visitor, request: &ApiRequest) -> Reply {
        if !visitor.accepts_passwords() {
            return Err(ApiError::new(403, "Passwords are not enabled. Use single sign-on."));
        }
        self.sign_outs.check_current()?;
        // The parser's message could quote the password.
        let malformed = |_| ApiError::new(400, "Send a JSON object with username and password.");
        let Login { username, password } = request.json::<Login>().map_err(malformed)?;
        let client = self.key().digest("attempt", &[&username, &visitor.address().to_string()]);
        let admitted = self.attempts.lock().unpoisoned().start(client, self.clock.monotonic_ms());
        if let Err(wait) = admitted {
            visitor.audit_failure("too many failed sign-ins");
            let message = format!("Too many failed sign-ins. Retry in {} s.", wait.as_secs());
            return Err(ApiError::new(429, message).with_retry_after(wait));
        }
        // Read first, so that a password change during the check ends the session.
        let proof = Proof::password(&self.key(), visitor.stored_credentials(&username));
        let principal = visitor.verify_password(&username, &password).await?;
        self.attempts.lock().unpoisoned().succeed(client);
        let response = self.status(visitor, Some((&username, None)), None);
        let proof = proof.ok_or(Ended::PasswordChanged)?;
        self.begin(visitor, User { principal, proof, name: None }, response)
    }

    /// Always signs the browser out, because its user may walk away.
    async fn sign_out(&self, visitor: &dyn Visitor, request: &ApiRequest) -> Reply {
        let mut response = self.key().clear(ApiResponse::no_content(), Cookie::Session);
        let session = self.session(request);
        let has_password = matches!(session, Ok(Session { proof: Proof::Password(_), .. }));
        if self.provider.is_some() && !has_password {
            response = self.store(response, Cookie::Reauthenticate, &true)?;
        }
        if let Ok(session) = session {
            if let Err(cause) = self.sign_outs.store(session.reference(&self.key())).await {
                tracing::warn!(session = %session.id, %cause, "failed to store a console sign-out");
                let notice = format!(
                    "A copy of this browser's session may still work, because the cluster has not \
                     stored the sign-out: {cause:.500}"
                );
                response = self.store(response, Cookie::Notice, &notice)?;
            }
            let principal = self.principal(visitor, &session);
            let principal = principal.unwrap_or_else(|_| Principal::user(&session.user));
            visitor.audit(principal, "SignOut", &session.id);
        }
        // The refresh token can outlast its session.
        let stored: Option<Session> = self.key().open(Cookie::Session, request);
        if let Some((provider, session)) = self.provider.as_ref().zip(stored) {
            provider.revoke(&session.proof).await;
        }
        Ok(response)
    }

    async fn start_oidc(&self, visitor: &dyn Visitor, request: &ApiRequest) -> Reply {
        let (query, current) = (request.parameters()?, self.key().open(Cookie::Pending, request));
        let pending = PendingSignIn::new(query.get("next"), current, self.clock.wall_ms());
        let provider = self.provider()?;
        let reauthenticate = self.key().open(Cookie::Reauthenticate, request).unwrap_or(false);
        let url = provider.authorize(visitor, &pending, reauthenticate).await?;
        self.store(redirect(&url)?, Cookie::Pending, &pending)
    }

    async fn finish_oidc(&self, visitor: &dyn Visitor, request: &ApiRequest) -> Reply {
        let (provider, query) = (self.provider()?, request.parameters()?);
        let pending: Option<PendingSignIn> = self.key().open(Cookie::Pending, request);
        let state = query.get("state").unwrap_or_default();
        let Some((pending, others)) = pending.and_then(|it| it.take(state, self.clock.wall_ms()))
        else {
            visitor.audit_failure("the OIDC callback matches no pending sign-in");
            let message = "The sign-in expired or was started elsewhere. Sign in again.";
            return Err(ApiError::new(401, message));
        };
        let tokens = provider.exchange(visitor, &pending, &query).await?;
        let grant = Grant::SignIn { nonce: &pending.state };
        let user = provider.validate(visitor, &tokens, grant, self.clock.wall_ms()).await?;
        if tokens.refresh.is_none() {
            tracing::warn!(
                "the identity provider issued no refresh token, so this console session ends with \
                 its first token; most providers need the scope offline_access"
            );
        }
        let response = self.key().clear(redirect(&pending.location)?, Cookie::Reauthenticate);
        // A large session leaves them no room in a request header.
        let has_room = json!(user.proof).to_string().len() <= CHUNK_BYTES;
        let response = match others.filter(|_| has_room) {
            Some(others) => self.store(response, Cookie::Pending, &others)?,
            None => self.key().clear(response, Cookie::Pending),
        };
        self.begin(visitor, user, response)
    }

    fn provider(&self) -> Result<&Provider, ApiError> {
        let disabled = || ApiError::new(404, "Single sign-on is not enabled. Use a password.");
        self.provider.as_ref().ok_or_else(disabled)
    }

    fn begin(&self, visitor: &dyn Visitor, user: User, response: ApiResponse) -> Reply {
        let User { principal, proof, name } = user;
        let issued_ms = self.clock.wall_ms();
        let session = Session {
            id: format!("{:032x}", machine::random::<u128>()),
            user: principal.name().to_owned(),
            issued_ms,
            expires_ms: issued_ms.saturating_add(self.timeout_ms),
            proof,
            name,
        };
        let response = self.store(response, Cookie::Session, &session)?;
        visitor.audit(principal, "SignIn", &session.id);
        Ok(self.key().clear(response, Cookie::Notice))
    }

    /// Replaces the session with a notice, so that every open tab shows the reason.
    fn end(&self, visitor: &dyn Visitor, ended: Ended) -> Reply {
        let response = self.status(visitor, None, Some(ended.message()));
        self.store(self.key().clear(response, Cookie::Session), Cookie::Notice, &ended.message())
    }

    /// `user` has the principal and the name for display.
    fn status(
        &self,
        visitor: &dyn Visitor,
        user: Option<(&str, Option<&str>)>,
        message: Option<&str>,
    ) -> ApiResponse {
        let (password, oidc) = (visitor.accepts_passwords(), self.provider.is_some());
        let mut status = json!({ "user": user.map(|it| it.0), "password": password, "oidc": oidc });
        if let Some((_, Some(name))) = user {
            status["name"] = name.into();
        }
        if let Some(message) = message {
            status["message"] = message.into();
        }
        ApiResponse::json("application/json", &status)
    }

    fn store(&self, response: ApiResponse, cookie: Cookie, value: &impl Serialize) -> Reply {
        self.key().store(response, cookie, value, machine::random())
    }
}

impl fmt::Debug for Sessions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sessions").field("url", &self.url).finish_non_exhaustive()
    }
}

fn asset(path: &str, request: &ApiRequest) -> Reply {
    let (head, body) =
        barnabas_ui::asset(path, &request.headers).ok_or_else(not_found)?.into_parts();
    Ok(ApiResponse { status: head.status, headers: head.headers, body })
}

fn not_found() -> ApiError {
    ApiError::new(404, "There is no such page. The console is at /.")
}

fn redirect(location: &str) -> Reply {
    let invalid = |_| ApiError::new(500, "The redirect URL is invalid.");
    let location = HeaderValue::from_str(location).map_err(invalid)?;
    Ok(ApiResponse::default().with_status(StatusCode::SEE_OTHER).with_header(LOCATION, location))
}

#[cfg(test)]
mod tests;
