//! Sockets that accept connections.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use barnabas_quotas::Arrival;
use barnabas_runtime::machine;
use barnabas_runtime::network::{Acceptor, Claim, Network, SocketBuffers, Stream};
use barnabas_security::Principal;
use tokio::sync::watch;

use crate::connection::{serve, stopped};
use crate::{
    AddressLimits, BusyTime, ConnectionContext, Connections, Encryption, ListenerRole, Refusal,
    Service,
};

/// Pause when there are no descriptors or no memory for a connection.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// A listener's configuration.
#[derive(Clone, Debug)]
pub struct ListenerConfig {
    /// Name, as in `listeners`.
    pub name: Arc<str>,
    /// Address to bind; port 0 takes a free one.
    pub address: SocketAddr,
    /// What it is for.
    pub role: ListenerRole,
    /// Whether nodes use it among themselves, and clients do not: what clients do must not keep
    /// nodes from talking.
    pub is_internal: bool,
    /// What the kernel may hold for each of its connections.
    pub buffers: SocketBuffers,
}

/// A listener that has its address: nobody else can take it, and nobody can connect.
#[derive(Debug)]
pub struct Bound {
    config: ListenerConfig,
    claim: Box<dyn Claim>,
    encryption: Option<Encryption>,
}

/// A listener that does not accept yet: clients may connect and wait.
#[derive(Debug)]
pub struct Listening {
    config: ListenerConfig,
    acceptor: Box<dyn Acceptor>,
    encryption: Option<Encryption>,
}

/// Binds a listener.
///
/// # Errors
/// Those of the network, mostly that the port is taken.
pub fn bind(network: &dyn Network, config: ListenerConfig) -> io::Result<Bound> {
    let claim = network.bind(config.address, config.buffers)?;
    Ok(Bound { config, claim, encryption: None })
}

impl Bound {
    /// The listener, with its connections encrypted.
    #[must_use]
    pub fn with_encryption(self, encryption: Encryption) -> Self {
        Self { encryption: Some(encryption), ..self }
    }

    /// The bound address, with the port that was taken.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.claim.address()
    }

    /// The listener's name.
    #[must_use]
    pub fn name(&self) -> &Arc<str> {
        &self.config.name
    }

    /// Lets clients connect.
    ///
    /// # Errors
    /// Those of the network.
    pub fn listen(self) -> io::Result<Listening> {
        let Self { config, claim, encryption } = self;
        Ok(Listening { config, acceptor: claim.listen()?, encryption })
    }
}

impl Listening {
    /// Accepts connections, which `service` answers, until `stop` turns true.
    pub async fn run(
        self,
        connections: Arc<Connections>,
        service: Arc<dyn Service>,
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
                    match connections.arrivals.add(&self.config.name, self.client(peer)) {
                        Arrival::Admitted(wait) if wait.is_zero() => {}
                        Arrival::Admitted(wait) => tokio::time::sleep(wait).await,
                        Arrival::Refused(wait) => {
                            self.turn_away(&connections, (stream, peer), wait);
                            continue;
                        }
                    }
                    if let Err(refusal) = self.admit(&connections, &service, (stream, peer), &stop)
                    {
                        self.refused(peer, refusal).await;
                    }
                }
                Err(error) => {
                    tracing::warn!(listener = %self.config.name, %error, "cannot accept");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    }

    /// The address of a client; none for another node.
    fn client(&self, peer: SocketAddr) -> Option<IpAddr> {
        (!self.config.is_internal).then(|| peer.ip().to_canonical())
    }

    /// Closes a connection after a while. It has a place until then, or is closed at once.
    fn turn_away(
        &self,
        connections: &Connections,
        (stream, peer): (Box<dyn Stream>, SocketAddr),
        wait: Duration,
    ) {
        let listener = &self.config.name;
        tracing::debug!(%listener, %peer, ?wait, "the address connects too often");
        if let Ok(place) = connections.admission.enter(listener, self.client(peer)) {
            machine::spawn(async move {
                tokio::time::sleep(wait).await;
                drop((stream, place));
            });
        }
    }

    async fn refused(&self, peer: SocketAddr, refusal: Refusal) {
        let listener = &self.config.name;
        if refusal != Refusal::Files {
            return tracing::info!(%listener, %peer, %refusal, "connection refused");
        }
        // No setting of the cluster says so, and who runs the broker has to know.
        tracing::warn!(%listener, %peer, %refusal, "connection refused");
        tokio::time::sleep(ACCEPT_PAUSE).await;
    }

    fn admit(
        &self,
        connections: &Arc<Connections>,
        service: &Arc<dyn Service>,
        (stream, peer): (Box<dyn Stream>, SocketAddr),
        stop: &watch::Receiver<bool>,
    ) -> Result<(), Refusal> {
        let place = connections.admission.enter(&self.config.name, self.client(peer))?;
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
            software: OnceLock::new(),
            busy: BusyTime::default(),
        };
        let (connections, service) = (Arc::clone(connections), Arc::clone(service));
        let (encryption, mut stop) = (self.encryption.clone(), stop.clone());
        machine::spawn(async move {
            let ready = match encryption {
                None => Some((stream, context)),
                Some(encryption) => tokio::select! {
                    biased;
                    ready = encryption.apply((stream, context), &connections, &*service) => ready,
                    () = stopped(&mut stop) => None,
                },
            };
            if let Some((stream, context)) = ready {
                serve(stream, context, &connections, service.as_ref(), stop).await;
            }
            drop(place);
        });
        Ok(())
    }
}
