//! One connection per peer.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::Dialer;
use barnabas_wire::{Request, VersionRange};

use crate::link::LinkOptions;
use crate::setup::{Connector, SETUP_TIMEOUT};
use crate::{PeerAddress, PeerConnection, PeerError};

/// The maximum response size. Exceeds `replica.fetch.response.max.bytes` and
/// `controller.quorum.fetch.max.bytes` plus one batch of `message.max.bytes`.
pub(crate) const FRAME_MAX: usize = 100 << 20;

/// A connection pool for one kind of traffic.
#[derive(Debug)]
pub struct Peers {
    dialer: Arc<dyn Dialer>,
    client_id: String,
    setup: Duration,
    options: LinkOptions,
    /// Connections by node ID. A new address replaces the node's connection.
    open: Mutex<BTreeMap<i32, (PeerAddress, Arc<PeerConnection>)>>,
    /// The highest broker epoch seen, by node id.
    epochs: Mutex<BTreeMap<i32, i64>>,
}

impl Peers {
    /// Creates an empty pool. `client_id` identifies the sender and the kind of traffic.
    #[must_use]
    pub fn new(dialer: Arc<dyn Dialer>, client_id: String) -> Self {
        let setup = dialer.timeouts().setup.unwrap_or(SETUP_TIMEOUT);
        Self {
            dialer,
            client_id,
            setup,
            options: LinkOptions::new(FRAME_MAX),
            open: Mutex::default(),
            epochs: Mutex::default(),
        }
    }

    /// `request.timeout.ms` if it is set, else `default`.
    #[must_use]
    pub fn request_timeout_or(&self, default: Duration) -> Duration {
        self.dialer.timeouts().request.unwrap_or(default)
    }

    /// Sets the connection setup timeout, which includes version negotiation. The default suits a
    /// low-latency network.
    #[must_use]
    pub fn with_setup_timeout(self, setup: Duration) -> Self {
        Self { setup, ..self }
    }

    pub(crate) fn with_options(self, options: LinkOptions) -> Self {
        Self { options, ..self }
    }

    /// Sends a request to a peer. See [`PeerConnection::call`].
    pub async fn call<R: Request + Send + 'static>(
        &self,
        to: &PeerAddress,
        request: R,
        limit: Duration,
    ) -> Result<R::Response, PeerError> {
        self.connection(to).call(request, limit).await
    }

    /// Like [`Peers::call`], restricted to `versions`.
    pub async fn call_in<R: Request + Send + 'static>(
        &self,
        to: &PeerAddress,
        versions: VersionRange,
        request: R,
        limit: Duration,
    ) -> Result<R::Response, PeerError> {
        self.connection(to).call_in(versions, request, limit).await
    }

    /// Records a broker's epoch. If it has registered again, later requests use a new connection.
    /// A crashed host has not closed the old one, so a request on it would wait for its timeout.
    pub fn record_broker_epoch(&self, id: i32, epoch: i64) {
        let mut epochs = self.epochs.lock().unpoisoned();
        let latest_epoch = epochs.entry(id).or_insert(epoch);
        if *latest_epoch < epoch {
            *latest_epoch = epoch;
            self.close(id);
        }
    }

    /// Closes the connection to a peer once no call uses it. Later calls open a new one.
    pub fn close(&self, id: i32) {
        self.open.lock().unpoisoned().remove(&id);
    }

    /// The connection to a peer, which may not be open.
    #[must_use]
    pub fn connection(&self, to: &PeerAddress) -> Arc<PeerConnection> {
        let mut open = self.open.lock().unpoisoned();
        if let Some((address, connection)) = open.get(&to.id)
            && address == to
        {
            return Arc::clone(connection);
        }
        let (dialer, client_id) = (Arc::clone(&self.dialer), self.client_id.clone());
        let connector = Connector::new(dialer, to.clone(), self.options.clone(), self.setup);
        let connection = Arc::new(PeerConnection::spawn(connector, client_id));
        open.insert(to.id, (to.clone(), Arc::clone(&connection)));
        connection
    }
}
