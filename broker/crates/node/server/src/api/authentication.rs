//! SASL authentication, which must complete before requests are served (`SaslServerAuthenticator`).

use std::cell::OnceCell;
use std::future::{Ready, pending, ready};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use barnabas_metadata::image::{RevocationsImage, ScramImage};
use barnabas_net::{BadRequest, CompletedRequest, ConnectionContext, Outgoing, Pending};
use barnabas_runtime::{Unpoisoned, machine};
use barnabas_security::sasl::{
    Authenticator, HandshakeOutcome, Mechanism, ReauthenticationOutcome, SaslOutcome,
    UnexpectedRequest, random_text,
};
use barnabas_wire::api::{
    ApiVersionsRequest, ApiVersionsResponse, SaslAuthenticateRequest, SaslAuthenticateResponse,
    SaslHandshakeRequest, SaslHandshakeResponse,
};
use barnabas_wire::{ApiKey, ErrorCode, Frame, SecretBytes};
use bytes::Bytes;

use super::call::Call;
use super::dispatch;
use super::listener_users::ListenerUsers;
use super::reply::Reply;
use crate::access::Principal;
use crate::config::SaslListener;
use crate::logins::{Identity, Proof, Registration};
use crate::node::Node;

/// An expired session accepts only re-authentication.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("the session expired and the client did not re-authenticate")]
struct SessionExpired;

/// The authentication of one connection.
#[derive(Debug)]
pub(super) struct Authentication {
    listener: Arc<SaslListener>,
    state: Mutex<SaslState>,
}

#[derive(Debug)]
struct SaslState {
    authenticator: Authenticator,
    /// Whether SASL tokens are wrapped in SaslAuthenticate requests (KIP-152).
    are_wrapped: bool,
    /// The mechanism of the last handshake.
    mechanism: Option<Mechanism>,
    source: Option<Source>,
}

/// Where the running exchange took its credential from.
#[derive(Debug)]
struct Source {
    revocations: RevocationsImage,
    scram: ScramImage,
    token_requester: Option<String>,
}

/// How a request on a SASL connection is handled.
pub(super) enum SaslAction {
    /// Serve the request as this principal.
    Serve(Principal),
    /// The request was part of the SASL exchange, and this is its response.
    Respond(Pending),
}

impl Authentication {
    /// Returns `None` if the connection does not use SASL.
    pub(super) fn new(node: &Node, connection: &ConnectionContext) -> Option<Self> {
        let listener = Arc::clone(node.security.sasl.listeners.get(&*connection.listener)?);
        if listener.is_encrypted.is_some_and(|needed| needed != connection.is_encrypted) {
            return None;
        }
        let authenticator = Authenticator::new(Arc::clone(&listener.mechanisms));
        let state = Mutex::new(SaslState {
            authenticator,
            are_wrapped: false,
            mechanism: None,
            source: None,
        });
        Some(Self { listener, state })
    }

    /// The authenticated principal.
    pub(super) fn principal(&self) -> Option<Principal> {
        self.state().authenticator.principal().cloned()
    }

    /// The size limit for the next request.
    pub(super) fn max_frame_bytes(&self, node: &Node) -> usize {
        let is_authenticated = self.state().authenticator.principal().is_some();
        if is_authenticated { usize::MAX } else { node.security.sasl.max_message_bytes }
    }

    /// Processes the next request. A successful authentication sets `registration`.
    ///
    /// # Errors
    ///
    /// Fails if the request is unexpected or malformed. The connection is then closed without a
    /// response.
    pub(super) fn process(
        &self,
        node: &Arc<Node>,
        connection: &Arc<ConnectionContext>,
        registration: &OnceLock<Registration>,
        frame: &Bytes,
    ) -> Result<SaslAction, BadRequest> {
        let mut state = self.state();
        let authenticator = &mut state.authenticator;
        if authenticator.has_failed() {
            // The connection closes once the pending failure response is sent.
            return Ok(SaslAction::Respond(Box::pin(pending())));
        }
        let now_ms = node.clock.monotonic_ms();
        if let Some(principal) = authenticator.principal().cloned() {
            let is_reauthenticating = is_handshake(frame)
                && authenticator.reauthenticate(now_ms) == ReauthenticationOutcome::Started;
            if !is_reauthenticating {
                let is_expired = authenticator.has_expired(now_ms);
                return if is_expired {
                    Err(SessionExpired.into())
                } else {
                    Ok(SaslAction::Serve(principal))
                };
            }
        }
        let exchange = Exchange { authentication: self, node, connection, registration, now_ms };
        if authenticator.expects_token() && !state.are_wrapped {
            return Ok(SaslAction::Respond(exchange.handle_raw_token(&mut state, frame)?));
        }
        let mut call = dispatch::open(
            node,
            connection,
            &Principal::anonymous(),
            Arc::default(),
            frame.clone(),
        )?;
        call.context.is_sasl_exchange = true;
        exchange.respond(&mut state, call).map(SaslAction::Respond)
    }

    fn state(&self) -> MutexGuard<'_, SaslState> {
        self.state.lock().unpoisoned()
    }
}

fn is_handshake(frame: &Bytes) -> bool {
    frame.first_chunk() == Some(&(ApiKey::SaslHandshake as i16).to_be_bytes())
}

/// One step of a SASL exchange.
struct Exchange<'a> {
    authentication: &'a Authentication,
    node: &'a Arc<Node>,
    connection: &'a Arc<ConnectionContext>,
    registration: &'a OnceLock<Registration>,
    now_ms: i64,
}

impl Exchange<'_> {
    fn respond(&self, state: &mut SaslState, mut call: Call) -> Result<Pending, BadRequest> {
        match call.context.key {
            key if key != ApiKey::SaslAuthenticate && state.authenticator.expects_token() => {
                self.reject_unexpected(state, &mut call)
            }
            ApiKey::ApiVersions => {
                state.authenticator.check_api_versions()?;
                Ok(dispatch::run(call)?)
            }
            ApiKey::SaslHandshake => {
                let request = call.decode::<SaslHandshakeRequest>()?;
                self.handshake(state, &call, &request.mechanism)
            }
            ApiKey::SaslAuthenticate => {
                let SecretBytes(token) = call.decode::<SaslAuthenticateRequest>()?.auth_bytes;
                let outcome = self.token(state, &token)?;
                self.authenticate_response(&call, outcome)
            }
            _ => Err(UnexpectedRequest.into()),
        }
    }

    /// Rejects a request sent in place of a SASL token and closes the connection. Only ApiVersions
    /// and SaslHandshake get a response.
    fn reject_unexpected(
        &self,
        state: &mut SaslState,
        call: &mut Call,
    ) -> Result<Pending, BadRequest> {
        let error_code = ErrorCode::ILLEGAL_SASL_STATE;
        let completed = match call.context.key {
            ApiKey::ApiVersions => {
                call.decode::<ApiVersionsRequest>()?;
                let response = ApiVersionsResponse { error_code, ..ApiVersionsResponse::default() };
                call.encode::<ApiVersionsRequest, _>(last(response))?
            }
            ApiKey::SaslHandshake => {
                call.decode::<SaslHandshakeRequest>()?;
                let response = SaslHandshakeResponse { error_code, mechanisms: Vec::new() };
                call.encode::<SaslHandshakeRequest, _>(last(response))?
            }
            _ => return Err(UnexpectedRequest.into()),
        };
        state.authenticator.abort();
        self.record_failure("unexpected request during the SASL exchange");
        Ok(self.delay_failure(completed))
    }

    fn handshake(
        &self,
        state: &mut SaslState,
        call: &Call,
        mechanism: &str,
    ) -> Result<Pending, BadRequest> {
        let handshake = state.authenticator.handshake(mechanism)?;
        state.are_wrapped = call.context.version >= 1;
        let enabled = self.authentication.listener.mechanisms.iter();
        state.mechanism = enabled.clone().map(|it| it.0).find(|it| it.name() == mechanism);
        let mut response = SaslHandshakeResponse {
            error_code: ErrorCode::NONE,
            mechanisms: enabled.map(|(mechanism, _)| mechanism.name().to_owned()).collect(),
        };
        if handshake == HandshakeOutcome::Accepted {
            return Ok(now(call.encode::<SaslHandshakeRequest, _>(response)?));
        }
        response.error_code = ErrorCode::UNSUPPORTED_SASL_MECHANISM;
        self.record_failure("the client requested a mechanism that is not enabled");
        Ok(self.delay_failure(call.encode::<SaslHandshakeRequest, _>(last(response))?))
    }

    fn authenticate_response(
        &self,
        call: &Call,
        outcome: SaslOutcome,
    ) -> Result<Pending, BadRequest> {
        let mut response = SaslAuthenticateResponse::default();
        match outcome {
            SaslOutcome::Continue(message) => response.auth_bytes = SecretBytes(message.into()),
            SaslOutcome::Accepted { message, lifetime_ms } => {
                response.auth_bytes = SecretBytes(message.into());
                response.session_lifetime_ms = lifetime_ms;
            }
            SaslOutcome::Denied(error) => {
                response.error_code = ErrorCode::SASL_AUTHENTICATION_FAILED;
                response.error_message = Some(error.client_message());
                return Ok(
                    self.delay_failure(call.encode::<SaslAuthenticateRequest, _>(last(response))?)
                );
            }
        }
        Ok(now(call.encode::<SaslAuthenticateRequest, _>(response)?))
    }

    /// Handles a raw token after SaslHandshake v0. Failures get no response.
    fn handle_raw_token(&self, state: &mut SaslState, token: &[u8]) -> Result<Pending, BadRequest> {
        let completed = |outgoing, hang_up| CompletedRequest {
            outgoing,
            throttle: Duration::ZERO,
            close_connection: hang_up,
        };
        let message = match self.token(state, token)? {
            SaslOutcome::Continue(message) | SaslOutcome::Accepted { message, .. } => message,
            SaslOutcome::Denied(_) => return Ok(self.delay_failure(completed(None, true))),
        };
        let size = u32::try_from(message.len()).unwrap_or_default().to_be_bytes();
        let frame = Frame { bytes: [&size[..], &message].concat().into(), gaps: Vec::new() };
        Ok(now(completed(Some(Outgoing { frame, files: Vec::new() }), false)))
    }

    fn token(&self, state: &mut SaslState, token: &[u8]) -> Result<SaslOutcome, BadRequest> {
        let nonce = random_text(&machine::random::<[u8; 26]>());
        let image = self.node.cluster.image.load();
        let users = ListenerUsers {
            listener: &self.authentication.listener,
            image: &image,
            node: self.node,
            token_requester: OnceCell::new(),
        };
        let outcome = state.authenticator.token(self.now_ms, token, &nonce, &users)?;
        let source = state.source.take().unwrap_or_else(|| Source {
            revocations: image.revocations.clone(),
            scram: image.scram.clone(),
            token_requester: users.token_requester.into_inner(),
        });
        match &outcome {
            SaslOutcome::Continue(_) => state.source = Some(source),
            SaslOutcome::Accepted { .. } => {
                self.log_in(state, source).inspect_err(|_| self.count(false))?;
                self.count(true);
            }
            SaslOutcome::Denied(error) => self.record_failure(error),
        }
        Ok(outcome)
    }

    /// Fails if the user was revoked during the exchange.
    fn log_in(
        &self,
        state: &SaslState,
        Source { revocations, scram, token_requester }: Source,
    ) -> Result<(), BadRequest> {
        let principal = state.authenticator.principal().ok_or(UnexpectedRequest)?;
        let (mechanism, user) = (state.mechanism.ok_or(UnexpectedRequest)?, principal.name());
        let proof = match mechanism {
            Mechanism::Plain => Proof::Configured,
            Mechanism::Scram(it) if !principal.is_token_authenticated() => Proof::Scram(
                scram.get(it.id(), user).map(|it| it.salt.clone()).into_iter().collect(),
            ),
            Mechanism::Scram(_) | Mechanism::OauthBearer => {
                Proof::Token(token_requester.filter(|it| it != user).map(Arc::from))
            }
        };
        let identity =
            Identity { principal: principal.clone(), mechanism: mechanism.name(), proof };
        if let Some(registration) = self.registration.get() {
            // The login stays registered during a re-authentication, so a revocation closes it.
            *registration.login.identity() = identity;
        } else {
            let registration = self.node.log_in(
                self.connection,
                &self.connection.listener,
                identity,
                Some(&revocations),
            )?;
            self.registration.get_or_init(|| registration);
        }
        Ok(())
    }

    /// Logs and counts a failed authentication.
    fn record_failure(&self, error: impl std::fmt::Display) {
        let audit = &self.node.security.audit;
        audit.connection_rejected(self.connection, "authentication failed", &error, self.now_ms);
        self.count(false);
    }

    fn count(&self, is_accepted: bool) {
        self.node.monitoring.metrics.access.authenticated(&self.connection.listener, is_accepted);
    }

    /// Delays a failure response to slow down password guessing.
    fn delay_failure(&self, completed: CompletedRequest) -> Pending {
        let delay = self.node.security.sasl.failure_delay;
        Box::pin(async move {
            tokio::time::sleep(delay).await;
            Ok(completed)
        })
    }
}

fn now(completed: CompletedRequest) -> Pending {
    let completed: Ready<Result<CompletedRequest, BadRequest>> = ready(Ok(completed));
    Box::pin(completed)
}

/// A response after which the connection is closed.
fn last<M>(message: M) -> Reply<M> {
    Reply { hang_up: true, ..Reply::new(message, Vec::new()) }
}
