//! Per-address limits on the inter-broker listener.
//!
//! Applications may share that listener with the nodes, and a new connection does not show which
//! of them opened it. It counts against the limits of its address from its first client request
//! on, so that clients can never lock out a node on the same host.

use std::net::IpAddr;
use std::sync::{Arc, OnceLock};

use crate::limits::AddressPermit;
use crate::{ConnectionRejection, Connections};

/// The per-address limits that were not applied when a connection was accepted. The default has
/// none. The connection stops counting when the last clone is dropped.
#[derive(Clone, Debug, Default)]
pub struct AddressLimits(Option<Arc<Deferred>>);

#[derive(Debug)]
struct Deferred {
    connections: Arc<Connections>,
    address: IpAddr,
    permit: OnceLock<Result<AddressPermit, ConnectionRejection>>,
}

impl AddressLimits {
    pub(super) fn deferred(connections: &Arc<Connections>, address: IpAddr) -> Self {
        let connections = Arc::clone(connections);
        Self(Some(Arc::new(Deferred { connections, address, permit: OnceLock::new() })))
    }

    /// Counts the connection as a client's. Later calls repeat the first result.
    ///
    /// # Errors [`ConnectionRejection`]: the address is over a limit, and the caller must close the
    /// connection.
    pub fn admit_client(&self) -> Result<(), ConnectionRejection> {
        let Some(deferred) = &self.0 else { return Ok(()) };
        let permit = deferred.permit.get_or_init(|| {
            let address = deferred.address;
            let permit = if deferred.connections.rate_limiter.admits_address(address) {
                deferred.connections.admission.enter_address(address)
            } else {
                Err(ConnectionRejection::Rate)
            };
            permit.inspect_err(
                |rejection| tracing::info!(%address, %rejection, "connection rejected"),
            )
        });
        permit.as_ref().map(|_| ()).map_err(|rejection| *rejection)
    }
}

#[cfg(test)]
mod tests {
    use barnabas_quotas::ConnectionRates;

    use super::*;
    use crate::{ConnectionLimits, Limits};

    const HOST: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);

    fn connections(per_address: usize) -> Arc<Connections> {
        let admitted = ConnectionLimits { total: 0, per_address, ..Default::default() };
        Arc::new(Connections::new(Limits::default(), admitted))
    }

    #[test]
    fn a_connection_counts_once_from_its_first_client_request_until_it_closes() {
        let connections = connections(1);
        let connect = || AddressLimits::deferred(&connections, HOST);
        let (_node, client) = (connect(), connect());
        assert_eq!((client.admit_client(), client.admit_client()), (Ok(()), Ok(())));
        assert_eq!(connect().admit_client(), Err(ConnectionRejection::PerAddress));
        drop(client);
        assert_eq!(connect().admit_client(), Ok(()));
    }

    #[tokio::test(start_paused = true)]
    async fn the_connection_rate_of_the_address_applies() {
        let connections = connections(usize::MAX);
        let rates = ConnectionRates { default_address: Some(1.0), ..Default::default() };
        connections.rate_limiter.set_rates(rates);
        let admit = |_| AddressLimits::deferred(&connections, HOST).admit_client();
        let results: Vec<_> = (0..20).map(admit).collect();
        assert_eq!((results[0], results[19]), (Ok(()), Err(ConnectionRejection::Rate)));
    }
}
