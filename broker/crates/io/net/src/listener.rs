//! Sockets that accept connections.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use barnabas_quotas::ConnectionDecision;
use barnabas_runtime::machine;
use barnabas_runtime::network::{Acceptor, BoundSocket, Network, SocketBuffers, Stream};
use barnabas_security::Principal;
use tokio::sync::watch;

use crate::connection::{serve, stopped};
use crate::{
    AddressLimits, BusyTime, Closer, ConnectionContext, ConnectionRejection, Connections,
    Encryption, ListenerRole, Service,
};

/// Pause when there are no descriptors or no memory for a connection.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// A listener's configuration.
#[derive(Clone, Debug)]
pub struct ListenerConfig {
    /// Name, as in `listeners`.
    pub name: Arc<str>,
    /// Address to bind; port 0 selects a free port.
    pub address: SocketAddr,
    /// Broker or controller.
    pub role: ListenerRole,
    /// Whether the listener is dedicated to inter-node traffic, which client load must not block.
    pub is_internal: bool,
    /// Socket buffer sizes of each connection.
    pub buffers: SocketBuffers,
}

/// A bound listener. The address is reserved, but connections are refused.
#[derive(Debug)]
pub struct BoundListener {
    config: ListenerConfig,
    socket: Box<dyn BoundSocket>,
    encryption: Option<Encryption>,
}

/// A listening socket that is not accepting yet. Connections wait in the backlog.
#[derive(Debug)]
pub struct Listening {
    config: ListenerConfig,
    acceptor: Box<dyn Acceptor>,
    encryption: Option<Encryption>,
}

/// Binds a listener.
///
/// # Errors
///
/// Fails if the address cannot be bound, usually because the port is in use.
pub fn bind(network: &dyn Network, config: ListenerConfig) -> io::Result<BoundListener> {
    let socket = network.bind(config.address, config.buffers)?;
    Ok(BoundListener { config, socket, encryption: None })
}

impl BoundListener {
    /// Enables TLS on the listener.
    #[must_use]
    pub fn with_encryption(self, encryption: Encryption) -> Self {
        Self { encryption: Some(encryption), ..self }
    }

    /// The bound address, with the actual port.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.socket.address()
    }

    /// The listener's name.
    #[must_use]
    pub fn name(&self) -> &Arc<str> {
        &self.config.name
    }

    /// Starts listening.
    ///
    /// # Errors
    ///
    /// Fails on a socket error.
    pub fn listen(self) -> io::Result<Listening> {
        let Self { config, socket, encryption } = self;
        Ok(Listening { config, acceptor: socket.listen()?, encryption })
    }
}

impl Listening {
    /// Accepts connections for `service` until `stop` becomes true.
    pub async fn run(
        self,
        connections: Arc<Connections>,
        service: Arc<dyn Service>,
        stop: watch::Receiver<bool>,
    ) {
        let handler = |stream, context| {
            let (connections, service) = (Arc::clone(&connections), Arc::clone(&service));
            let (encryption, mut stop) = (self.encryption.clone(), stop.clone());
            async move {
                let ready = match encryption {
                    None => Some((stream, context)),
                    Some(encryption) => tokio::select! {
                        biased;
                        ready = encryption.apply((stream, context), &connections, |peer, reason| {
                            service.handshake_failed(peer, reason);
                        }) => ready,
                        () = stopped(&mut stop) => None,
                    },
                };
                if let Some((stream, context)) = ready {
                    serve(stream, context, &connections, service.as_ref(), stop).await;
                }
            }
        };
        self.accept(&connections, handler, stop.clone()).await;
    }

    /// The TLS configuration, which the handler of [`Listening::accept`] must apply.
    #[must_use]
    pub fn encryption(&self) -> Option<&Encryption> {
        self.encryption.as_ref()
    }

    /// Spawns `handler` for each connection within the limits, until `stop` becomes true.
    pub async fn accept<F: Future<Output = ()> + Send + 'static>(
        &self,
        connections: &Arc<Connections>,
        handler: impl Fn(Box<dyn Stream>, ConnectionContext) -> F,
        mut stop: watch::Receiver<bool>,
    ) {
        loop {
            let accepted = tokio::select! {
                biased;
                accepted = self.acceptor.accept() => accepted,
                () = stopped(&mut stop) => return,
            };
            match accepted {
                Ok((stream, peer)) => {
                    match connections.rate_limiter.add(&self.config.name, self.client(peer)) {
                        ConnectionDecision::Admitted(wait) if wait.is_zero() => {}
                        ConnectionDecision::Admitted(wait) => tokio::time::sleep(wait).await,
                        ConnectionDecision::Rejected(wait) => {
                            self.close_after(connections, stream, peer, wait);
                            continue;
                        }
                    }
                    if let Err(rejection) = self.admit(connections, &handler, stream, peer) {
                        self.log_rejection(connections, peer, rejection);
                        if rejection == ConnectionRejection::Files {
                            tokio::time::sleep(ACCEPT_PAUSE).await;
                        }
                    }
                }
                Err(error) => {
                    tracing::warn!(listener = %self.config.name, %error, "failed to accept");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    }

    /// Returns the client IP, or `None` on an internal listener.
    fn client(&self, peer: SocketAddr) -> Option<IpAddr> {
        (!self.config.is_internal).then(|| peer.ip().to_canonical())
    }

    /// Closes a connection after `wait`, or immediately if no permit is available.
    fn close_after(
        &self,
        connections: &Connections,
        stream: Box<dyn Stream>,
        peer: SocketAddr,
        wait: Duration,
    ) {
        let listener = &self.config.name;
        self.log_rejection(connections, peer, ConnectionRejection::Rate);
        if let Ok(permit) = connections.gate.enter(listener, self.client(peer)) {
            machine::spawn(async move {
                tokio::time::sleep(wait).await;
                drop((stream, permit));
            });
        }
    }

    fn log_rejection(
        &self,
        connections: &Connections,
        peer: SocketAddr,
        rejection: ConnectionRejection,
    ) {
        let listener = &self.config.name;
        if let Some(left_out) = connections.admit_warning(peer.ip()) {
            tracing::warn!(%listener, %peer, %rejection, left_out, "connection rejected");
        } else {
            tracing::info!(%listener, %peer, %rejection, "connection rejected");
        }
    }

    fn admit<F: Future<Output = ()> + Send + 'static>(
        &self,
        connections: &Arc<Connections>,
        handler: impl Fn(Box<dyn Stream>, ConnectionContext) -> F,
        stream: Box<dyn Stream>,
        peer: SocketAddr,
    ) -> Result<(), ConnectionRejection> {
        let permit = connections.gate.enter(&self.config.name, self.client(peer))?;
        let address_limits = if self.config.is_internal && self.config.role == ListenerRole::Broker
        {
            AddressLimits::deferred(connections, peer.ip().to_canonical())
        } else {
            AddressLimits::default()
        };
        let context = ConnectionContext {
            listener: Arc::clone(&self.config.name),
            role: self.config.role,
            is_internal: self.config.is_internal,
            address_limits,
            peer,
            is_encrypted: false,
            principal: Principal::anonymous(),
            certificate: None,
            closer: Closer::default(),
            software: OnceLock::new(),
            busy: BusyTime::default(),
        };
        // Boxed, because the task would otherwise store the future twice.
        let serving = Box::pin(handler(stream, context));
        machine::spawn(async move {
            serving.await;
            drop(permit);
        });
        Ok(())
    }
}
