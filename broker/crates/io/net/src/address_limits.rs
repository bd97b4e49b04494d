//! Per-IP limits on the inter-broker listener.
//!
//! Clients and brokers may share this listener, so per-IP limits apply only after the first client
//! request. This prevents clients from locking out a broker on the same host.

use std::net::IpAddr;
use std::sync::{Arc, OnceLock};

use crate::limits::AddressPermit;
use crate::{ConnectionRejection, Connections};

/// Deferred per-IP limits. The default is unlimited. Dropping the last clone releases the
/// connection's permit.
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

    /// Applies the per-IP limits to this connection. Later calls return the first result.
    ///
    /// # Errors
    ///
    /// Fails if the address is over a limit. The caller must then close the connection.
    pub fn admit_client(&self) -> Result<(), ConnectionRejection> {
        let Some(deferred) = &self.0 else { return Ok(()) };
        let permit = deferred.permit.get_or_init(|| {
            let address = deferred.address;
            let permit = if deferred.connections.rate_limiter.admits_address(address) {
                deferred.connections.gate.enter_address(address)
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
    fn counts_client_connection_once_until_closed() {
        let connections = connections(1);
        let connect = || AddressLimits::deferred(&connections, HOST);
        let (_node, client) = (connect(), connect());
        assert_eq!((client.admit_client(), client.admit_client()), (Ok(()), Ok(())));
        assert_eq!(connect().admit_client(), Err(ConnectionRejection::PerAddress));
        drop(client);
        assert_eq!(connect().admit_client(), Ok(()));
    }

    #[tokio::test(start_paused = true)]
    async fn enforces_per_ip_connection_rate() {
        let connections = connections(usize::MAX);
        let rates = ConnectionRates { default_address: Some(1.0), ..Default::default() };
        connections.rate_limiter.set_rates(rates);
        let admit = |_| AddressLimits::deferred(&connections, HOST).admit_client();
        let results: Vec<_> = (0..20).map(admit).collect();
        assert_eq!((results[0], results[19]), (Ok(()), Err(ConnectionRejection::Rate)));
    }
}
