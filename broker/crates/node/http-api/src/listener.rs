//! Accepts connections and turns their HTTP/1.1 requests into calls of an [`ApiService`].

use std::fmt;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::{Arc, OnceLock};

use barnabas_http::with_path;
use barnabas_net::{ConnectionContext, Connections, Encryption, Listening, stopped};
use barnabas_runtime::cpu::CpuPool;
use barnabas_runtime::network::Stream;
use barnabas_security::Principal;
use futures::FutureExt;
use futures::future::BoxFuture;
use hyper::header::{
    AUTHORIZATION, CACHE_CONTROL, COOKIE, HeaderValue, PROXY_AUTHORIZATION, WWW_AUTHENTICATE,
    X_CONTENT_TYPE_OPTIONS,
};
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper::{HeaderMap, Method, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::sync::watch;
use tokio::time::Instant;
use warp::Filter;
use warp::filters::BoxedFilter;
use warp::path::FullPath;
use warp::reply::Response;

use crate::authentication::HttpAuthenticator;
use crate::body::{RequestBody, declared_length};
use crate::memory::Reservation;
use crate::meter::ConnectionMeter;
use crate::slots::{ConnectionSlot, ConnectionSlots};
use crate::transfer::{Transfer, Unsent};
use crate::write_deadline::WriteDeadline;
use crate::{
    ApiError, ApiRequest, ApiResponse, ApiService, Caller, ListenerEvents, SessionLayer, UserStore,
    Visitor, browsers,
};

/// Maximum size of the request line and headers.
const HEAD_BYTES_MAX: usize = 32 << 10;
/// Maximum body of a request without a principal, which the memory pool does not count.
const PUBLIC_BODY_BYTES_MAX: usize = 8 << 10;

/// The HTTP listener of one API.
pub struct HttpListener {
    service: Arc<ApiService>,
    authenticator: HttpAuthenticator,
    sessions: OnceLock<Arc<dyn SessionLayer>>,
    events: Arc<dyn ListenerEvents>,
    allowed_hosts: Vec<String>,
    slots: Arc<ConnectionSlots>,
    connections: Arc<Connections>,
}

struct HttpConnection {
    listener: Arc<HttpListener>,
    context: ConnectionContext,
    slot: Arc<ConnectionSlot>,
    unsent: Unsent,
    meter: Arc<dyn ConnectionMeter>,
}

impl HttpListener {
    /// Creates a listener that also counts against the broker's `connections`. `allowed_hosts` are
    /// lowercase names or `*.` patterns for connections without TLS or SASL.
    #[must_use]
    pub fn new(
        service: Arc<ApiService>,
        users: Arc<dyn UserStore>,
        events: Arc<dyn ListenerEvents>,
        allowed_hosts: Vec<String>,
        connections: Arc<Connections>,
        cpu: CpuPool,
    ) -> Arc<Self> {
        let authenticator = HttpAuthenticator::new(users, Arc::clone(&events), cpu);
        let slots = ConnectionSlots::new(service.limits.max_connections);
        Arc::new(Self {
            service,
            authenticator,
            sessions: OnceLock::new(),
            events,
            allowed_hosts,
            slots,
            connections,
        })
    }

    /// Accepts connections until `stop` becomes true. Each connection then finishes its request and
    /// drops its clone of `stop`, so [`watch::Sender::closed`] waits for the drain.
    pub async fn run(self: Arc<Self>, socket: Listening, stop: watch::Receiver<bool>) {
        let handler = |stream, context| {
            Arc::clone(&self).serve(stream, context, socket.encryption().cloned(), stop.clone())
        };
        socket.accept(&self.connections, handler, stop.clone()).await;
    }

    /// As [`HttpListener::run`], with `sessions` in place of the `Authorization` header.
    pub async fn run_with_sessions(
        self: Arc<Self>,
        sessions: Arc<dyn SessionLayer>,
        socket: Listening,
        stop: watch::Receiver<bool>,
    ) {
        self.sessions.get_or_init(|| sessions);
        self.run(socket, stop).await;
    }

    async fn serve(
        self: Arc<Self>,
        stream: Box<dyn Stream>,
        context: ConnectionContext,
        encryption: Option<Encryption>,
        mut stop: watch::Receiver<bool>,
    ) {
        let Some(slot) = self.slots.acquire() else {
            return self
                .events
                .connection_rejected(&context, &"http.api.max.connections is reached");
        };
        let ready = match encryption {
            None => Some((stream, context)),
            Some(encryption) => {
                let handshake =
                    encryption.apply((stream, context), &self.connections, |peer, why| {
                        self.events.connection_rejected(peer, why);
                    });
                tokio::select! {
                    biased;
                    () = slot.evicted() => None,
                    () = stopped(&mut stop) => None,
                    ready = Box::pin(handshake) => ready,
                }
            }
        };
        let Some((stream, context)) = ready else { return };
        let (slot, unsent) = (Arc::new(slot), Unsent::default());
        let meter = self.service.access.meter(&context);
        HttpConnection { listener: self, context, slot, unsent, meter }.serve(stream, stop).await;
    }
}

impl HttpConnection {
    async fn serve(self, stream: Box<dyn Stream>, mut stop: watch::Receiver<bool>) {
        let (limits, peer) = (self.listener.service.limits, self.context.peer);
        let (slot, unsent) = (Arc::clone(&self.slot), self.unsent.clone());
        let closer = self.context.closer.clone();
        let mut http = http1::Builder::new();
        // `Date` would come from the real clock, also in a simulation.
        http.timer(TokioTimer::new())
            .header_read_timeout(limits.idle_timeout)
            .max_buf_size(HEAD_BYTES_MAX)
            .auto_date_header(false);
        let meter = Arc::clone(&self.meter);
        let stream = TokioIo::new(WriteDeadline::new(
            stream,
            limits.transfer_timeout,
            unsent.clone(),
            meter,
        ));
        let service = TowerToHyperService::new(warp::service(self.into_filter()));
        let service = service_fn(move |request| service.call(with_path(request)));
        let mut connection = pin!(http.serve_connection(stream, service));
        let serving = async {
            tokio::select! {
                biased;
                () = slot.evicted() => {
                    connection.as_mut().graceful_shutdown();
                    if slot.is_authenticated() { connection.await } else { Ok(()) }
                }
                () = stopped(&mut stop) => {
                    connection.as_mut().graceful_shutdown();
                    connection.await
                }
                closed = &mut connection => closed,
            }
        };
        let closed = tokio::select! {
            biased;
            () = closer.closed() => Ok(()),
            closed = serving => closed,
        };
        if let Err(error) = closed {
            tracing::debug!(%peer, %error, "HTTP connection closed");
        }
        unsent.fail().await;
    }

    fn into_filter(self) -> BoxedFilter<(Response,)> {
        let is_encrypted = self.context.is_encrypted;
        let request = move |method: Method, path: FullPath, query: String, headers: HeaderMap| {
            let path = path.as_str().to_owned();
            ApiRequest { method, path, query, headers, is_encrypted, ..ApiRequest::default() }
        };
        let connection = Arc::new(self);
        warp::method()
            .and(warp::path::full())
            .and(warp::query::raw().or(warp::any().map(String::new)).unify())
            .and(warp::header::headers_cloned())
            .map(request)
            .and(warp::body::stream().map(RequestBody::new))
            .then(move |request, body| Arc::clone(&connection).respond(request, body).boxed())
            .boxed()
    }

    async fn respond(self: Arc<Self>, mut request: ApiRequest, mut body: RequestBody) -> Response {
        let HttpListener { authenticator, events, sessions, .. } = &*self.listener;
        let (started, method) = (Instant::now(), request.method.clone());
        let mut reply = match self.dispatch(&mut request, &mut body).await {
            Ok(reply) => reply,
            Err(error) => {
                body.discard(&request.headers).await;
                error.into()
            }
        };
        events.request_completed(&method, reply.status, started.elapsed());
        if let Some(sessions) = sessions.get() {
            sessions.finish(&mut reply);
        } else if reply.status == StatusCode::UNAUTHORIZED {
            for challenge in authenticator.challenges(&self.context) {
                reply.headers.append(WWW_AUTHENTICATE, challenge);
            }
        }
        reply.headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
        reply.headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        let mut response = Response::new(reply.body.into());
        *response.status_mut() = reply.status;
        *response.headers_mut() = reply.headers;
        response
    }

    /// Authenticates a request and runs it.
    async fn dispatch(
        &self,
        request: &mut ApiRequest,
        body: &mut RequestBody,
    ) -> Result<ApiResponse, ApiError> {
        let HttpListener { service, authenticator, allowed_hosts, sessions, .. } = &*self.listener;
        self.meter.start_request();
        let principal = if let Some(sessions) = sessions.get() {
            let Some(principal) = sessions.admit(self, request)? else {
                request.body = body.read(&service.limits, check_public_length).await?;
                return Ok(sessions.serve(self, request).await);
            };
            principal
        } else {
            browsers::check_origin(&request.headers)?;
            if authenticator.is_open(&self.context) {
                browsers::check_host(&request.headers, allowed_hosts)?;
            }
            authenticator.authenticate(&self.context, &request.headers).await?
        };
        let (caller, reservation) = self.receive(principal, request, body).await?;
        let (outcome, transfer) = Transfer::start();
        request.transfer = transfer;
        // While the meter lives, the broker does not confirm a revocation of its user.
        let meter = Arc::clone(&self.meter);
        let reply = service.run(caller, std::mem::take(request), Some(reservation), meter).await;
        self.unsent.push(outcome);
        Ok(reply)
    }

    /// Admits a request, and only then buffers its body.
    async fn receive(
        &self,
        principal: Principal,
        request: &mut ApiRequest,
        body: &mut RequestBody,
    ) -> Result<(Caller, Reservation), ApiError> {
        let service = &self.listener.service;
        self.meter.admit(&principal)?;
        let caller = service.caller(principal, self.context.peer.ip());
        self.slot.mark_authenticated(caller.principal());
        for name in [AUTHORIZATION, PROXY_AUTHORIZATION, COOKIE] {
            request.headers.remove(name);
        }
        let length = declared_length(&request.headers, &service.limits)?;
        let mut reservation = service.admit(&caller, length)?;
        request.body = body.read(&service.limits, |bytes| reservation.grow_to(bytes)).await?;
        Ok((caller, reservation))
    }
}

impl Visitor for HttpConnection {
    fn address(&self) -> IpAddr {
        self.context.peer.ip().to_canonical()
    }

    fn accepts_passwords(&self) -> bool {
        self.listener.authenticator.accepts_passwords(&self.context)
    }

    fn verify_password<'a>(
        &'a self,
        user: &'a str,
        password: &'a str,
    ) -> BoxFuture<'a, Result<Principal, ApiError>> {
        Box::pin(self.listener.authenticator.sign_in(&self.context, user, password))
    }

    fn stored_credentials(&self, user: &str) -> Vec<Vec<u8>> {
        let stored = self.listener.authenticator.credentials(&self.context, user);
        let plain = stored.plain.map(|password| password.reveal().as_bytes().to_vec());
        let scram = stored.scram.into_iter().filter_map(|(_, it)| it.map(|it| it.stored_key));
        scram.chain(plain).collect()
    }

    fn audit(&self, principal: Principal, action: &str, target: &str) {
        self.listener.service.caller(principal, self.address()).audit_change(action, target);
    }

    fn audit_failure(&self, reason: &str) {
        self.listener.events.authentication_failed(&self.context, &reason);
    }
}

impl fmt::Debug for HttpListener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HttpListener").field("service", &self.service).finish_non_exhaustive()
    }
}

fn check_public_length(bytes: usize) -> Result<(), ApiError> {
    if bytes <= PUBLIC_BODY_BYTES_MAX {
        return Ok(());
    }
    let message = format!("A sign-in request is limited to {PUBLIC_BODY_BYTES_MAX} bytes.");
    Err(ApiError::new(413, message))
}

#[cfg(test)]
mod tests;
