//! Listeners with SASL: a connection proves who it is before it may ask for anything
//! (`SaslServerAuthenticator`).

use std::future::{Ready, pending, ready};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_net::{Answered, BadRequest, ConnectionContext, Outgoing, Pending};
use barnabas_runtime::{Unpoisoned, machine};
use barnabas_security::sasl::{
    Authenticator, BearerToken, DelegationToken, Handshake, InvalidToken, Reauthentication,
    ScramCredential, ScramMechanism, ScramUsers, Secret, Unexpected, Users, Verdict, random_text,
};
use barnabas_wire::api::{
    ApiVersionsRequest, ApiVersionsResponse, SaslAuthenticateRequest, SaslAuthenticateResponse,
    SaslHandshakeRequest, SaslHandshakeResponse,
};
use barnabas_wire::{ApiKey, ErrorCode, Frame, SecretBytes};
use bytes::Bytes;

use super::call::Call;
use super::dispatch;
use super::reply::Reply;
use crate::access::Principal;
use crate::config::SaslListener;
use crate::node::Node;

/// A session that ended is not served, but may be renewed.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("the session has ended and the client did not authenticate again")]
struct SessionEnded;

/// The authentication of one connection.
#[derive(Debug)]
pub(super) struct Authentication {
    listener: Arc<SaslListener>,
    progress: Mutex<Progress>,
}

#[derive(Debug)]
struct Progress {
    authenticator: Authenticator,
    /// Whether messages of the mechanism come in SaslAuthenticate, not as they are (KIP-152).
    are_wrapped: bool,
}

/// What is done with a request.
pub(super) enum Turn {
    /// It is served to whoever sent it.
    Serve(Principal),
    /// It is part of the authentication, and answered.
    Answered(Pending),
}

impl Authentication {
    /// That of a new connection; none for one without SASL.
    pub(super) fn new(node: &Node, connection: &ConnectionContext) -> Option<Self> {
        let listener = Arc::clone(node.security.sasl.listeners.get(&*connection.listener)?);
        if listener.is_encrypted.is_some_and(|needed| needed != connection.is_encrypted) {
            return None;
        }
        let authenticator = Authenticator::new(Arc::clone(&listener.mechanisms));
        let progress = Mutex::new(Progress { authenticator, are_wrapped: false });
        Some(Self { listener, progress })
    }

    /// The largest request that may come next.
    pub(super) fn max_frame_bytes(&self, node: &Node) -> usize {
        let is_somebody = self.progress().authenticator.principal().is_some();
        if is_somebody { usize::MAX } else { node.security.sasl.max_message_bytes }
    }

    /// Takes the next request.
    ///
    /// # Errors
    /// It must not come now, or is malformed: the connection ends without an answer.
    pub(super) fn take(
        &self,
        node: &Arc<Node>,
        connection: &Arc<ConnectionContext>,
        frame: &Bytes,
    ) -> Result<Turn, BadRequest> {
        let mut progress = self.progress();
        let authenticator = &mut progress.authenticator;
        if authenticator.has_failed() {
            // The connection ends with the answer that is under way.
            return Ok(Turn::Answered(Box::pin(pending())));
        }
        let now_ms = node.clock.monotonic_ms();
        if let Some(principal) = authenticator.principal().cloned() {
            let begins = is_handshake(frame)
                && authenticator.reauthenticate(now_ms) == Reauthentication::Begun;
            if !begins {
                let has_ended = authenticator.has_ended(now_ms);
                return if has_ended {
                    Err(SessionEnded.into())
                } else {
                    Ok(Turn::Serve(principal))
                };
            }
        }
        let exchange = Exchange { authentication: self, node, connection, now_ms };
        if authenticator.expects_token() && !progress.are_wrapped {
            return Ok(Turn::Answered(exchange.raw(&mut progress, frame)?));
        }
        let mut call = dispatch::open(node, connection, &Principal::anonymous(), frame.clone())?;
        call.context.is_login = true;
        exchange.answer(&mut progress, call).map(Turn::Answered)
    }

    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().unpoisoned()
    }
}

fn is_handshake(frame: &Bytes) -> bool {
    frame.first_chunk() == Some(&(ApiKey::SaslHandshake as i16).to_be_bytes())
}

/// One request of an authentication.
struct Exchange<'a> {
    authentication: &'a Authentication,
    node: &'a Arc<Node>,
    connection: &'a ConnectionContext,
    now_ms: i64,
}

impl Exchange<'_> {
    fn answer(&self, progress: &mut Progress, mut call: Call) -> Result<Pending, BadRequest> {
        match call.context.key {
            key if key != ApiKey::SaslAuthenticate && progress.authenticator.expects_token() => {
                self.out_of_turn(progress, &mut call)
            }
            ApiKey::ApiVersions => {
                progress.authenticator.may_ask_versions()?;
                Ok(dispatch::run(call)?)
            }
            ApiKey::SaslHandshake => {
                let request = call.decode::<SaslHandshakeRequest>()?;
                self.handshake(progress, &call, &request.mechanism)
            }
            ApiKey::SaslAuthenticate => {
                let SecretBytes(token) = call.decode::<SaslAuthenticateRequest>()?.auth_bytes;
                let verdict = self.token(progress, &token)?;
                self.authenticated(&call, verdict)
            }
            _ => Err(Unexpected.into()),
        }
    }

    /// Refuses a request that comes where a message of the mechanism has to, and ends the
    /// connection. Only requests that belong to a login get an answer.
    fn out_of_turn(&self, progress: &mut Progress, call: &mut Call) -> Result<Pending, BadRequest> {
        let error_code = ErrorCode::ILLEGAL_SASL_STATE;
        let answered = match call.context.key {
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
            _ => return Err(Unexpected.into()),
        };
        progress.authenticator.break_off();
        self.failed("it has begun to log in, and sends another request");
        Ok(self.last(answered))
    }

    fn handshake(
        &self,
        progress: &mut Progress,
        call: &Call,
        mechanism: &str,
    ) -> Result<Pending, BadRequest> {
        let handshake = progress.authenticator.handshake(mechanism)?;
        progress.are_wrapped = call.context.version >= 1;
        let enabled = self.authentication.listener.mechanisms.iter();
        let mut response = SaslHandshakeResponse {
            error_code: ErrorCode::NONE,
            mechanisms: enabled.map(|(mechanism, _)| mechanism.name().to_owned()).collect(),
        };
        if handshake == Handshake::Accepted {
            return Ok(now(call.encode::<SaslHandshakeRequest, _>(response)?));
        }
        response.error_code = ErrorCode::UNSUPPORTED_SASL_MECHANISM;
        self.failed("it asks for a mechanism that is not enabled");
        Ok(self.last(call.encode::<SaslHandshakeRequest, _>(last(response))?))
    }

    fn authenticated(&self, call: &Call, verdict: Verdict) -> Result<Pending, BadRequest> {
        let mut response = SaslAuthenticateResponse::default();
        match verdict {
            Verdict::Continue(message) => response.auth_bytes = SecretBytes(message.into()),
            Verdict::Accepted { message, lifetime_ms } => {
                response.auth_bytes = SecretBytes(message.into());
                response.session_lifetime_ms = lifetime_ms;
            }
            Verdict::Denied(error) => {
                response.error_code = ErrorCode::SASL_AUTHENTICATION_FAILED;
                response.error_message = Some(error.answer());
                return Ok(self.last(call.encode::<SaslAuthenticateRequest, _>(last(response))?));
            }
        }
        Ok(now(call.encode::<SaslAuthenticateRequest, _>(response)?))
    }

    /// A message without a header, after the first version of SaslHandshake: a failure has no
    /// answer.
    fn raw(&self, progress: &mut Progress, token: &[u8]) -> Result<Pending, BadRequest> {
        let answered = |outgoing, hang_up| Answered { outgoing, throttle: Duration::ZERO, hang_up };
        let message = match self.token(progress, token)? {
            Verdict::Continue(message) | Verdict::Accepted { message, .. } => message,
            Verdict::Denied(_) => return Ok(self.last(answered(None, true))),
        };
        let size = u32::try_from(message.len()).unwrap_or_default().to_be_bytes();
        let frame = Frame { bytes: [&size[..], &message].concat().into(), cuts: Vec::new() };
        Ok(now(answered(Some(Outgoing { frame, files: Vec::new() }), false)))
    }

    fn token(&self, progress: &mut Progress, token: &[u8]) -> Result<Verdict, Unexpected> {
        let nonce = random_text(&machine::random::<[u8; 26]>());
        let image = self.node.cluster.image.load();
        let users =
            Known { listener: &self.authentication.listener, image: &image, node: self.node };
        let verdict = progress.authenticator.token(self.now_ms, token, &nonce, &users)?;
        match &verdict {
            Verdict::Continue(_) => {}
            Verdict::Accepted { .. } => self.count(true),
            Verdict::Denied(error) => self.failed(error),
        }
        Ok(verdict)
    }

    /// The login is over: that is logged and counted.
    fn failed(&self, error: impl std::fmt::Display) {
        let audit = &self.node.security.audit;
        audit.turned_away(self.connection, "authentication failed", &error, self.now_ms);
        self.count(false);
    }

    fn count(&self, is_accepted: bool) {
        self.node.monitoring.metrics.access.authenticated(&self.connection.listener, is_accepted);
    }

    /// The answer to somebody who was not let in: late, so that guessing takes its time.
    fn last(&self, answered: Answered) -> Pending {
        let delay = self.node.security.sasl.failure_delay;
        Box::pin(async move {
            tokio::time::sleep(delay).await;
            Ok(answered)
        })
    }
}

fn now(answered: Answered) -> Pending {
    let answered: Ready<Result<Answered, BadRequest>> = ready(Ok(answered));
    Box::pin(answered)
}

/// A response after which the connection ends.
fn last<M>(message: M) -> Reply<M> {
    Reply { hang_up: true, ..Reply::new(message, Vec::new()) }
}

/// The users of a listener: those of PLAIN are in the configuration, those of SCRAM and
/// delegation tokens in the metadata.
struct Known<'a> {
    listener: &'a SaslListener,
    image: &'a Image,
    node: &'a Node,
}

impl Users for Known<'_> {
    fn password(&self, user: &str) -> Option<&Secret> {
        self.listener.passwords.get(user)
    }

    fn token(&self, token: &str) -> Result<BearerToken, InvalidToken> {
        let Some(tokens) = &self.listener.tokens else { return Err(InvalidToken::Form) };
        tokens.keys.check(&tokens.rules, token, self.node.clock.wall_ms() / 1000)
    }
}

impl ScramUsers for Known<'_> {
    fn credential(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential> {
        let record = self.image.scram.get(mechanism.id(), user)?;
        Some(ScramCredential {
            salt: record.salt.to_vec(),
            stored_key: record.stored_key.to_vec(),
            server_key: record.server_key.to_vec(),
            iterations: u32::try_from(record.iterations).ok()?,
        })
    }

    fn delegation_token(&self, mechanism: ScramMechanism, id: &str) -> Option<DelegationToken> {
        let now_ms = self.node.clock.wall_ms();
        self.node.security.tokens.find(&self.image.tokens, (mechanism, id), self.seed(), now_ms)
    }

    fn seed(&self) -> &[u8] {
        self.node.security.sasl.seed.reveal().as_bytes()
    }
}
