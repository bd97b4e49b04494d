//! Measures lag. Unlike admin requests, these go to partition leaders and group coordinators, so
//! the dialers restrict the addresses that a cluster can advertise.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::IpAddr;
use std::sync::Arc;

use barnabas_client::cluster::{
    Client, ClientConfig, ClientError, ConnectionMode, EARLIEST, Isolation, LATEST, Metadata,
    Partition, Rejection,
};
use barnabas_client::{Credentials, SaslDialer};
use barnabas_runtime::network::{Dialer, PeerStream, TcpDialer};
use barnabas_security::sasl::SaslCredentials;
use barnabas_wire::api::OffsetFetchRequest;
use futures::future::BoxFuture;
use tokio::net::lookup_host;

use super::config::{client_config, split_address};
use super::transport::ClusterDialer;
use super::{Tls, Transport};

/// The last OffsetFetch version for a single group.
const OFFSET_FETCH_VERSION: i16 = 7;
/// The controller and replication ports. NetworkPolicies open them to the operator, but not to
/// whoever chooses a mirror's source.
const INTERNAL_PORTS: [u16; 2] = [9090, 9091];

/// The next offset to read in each partition.
pub(crate) type Positions = BTreeMap<Partition, i64>;

/// The lag of a reader, and the size of what it reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct SourceLag {
    pub records: i64,
    pub topics: usize,
    pub partitions: usize,
}

/// A client for one round of measurements.
#[derive(Debug)]
pub(crate) struct LagClient(Client);

impl LagClient {
    /// A client for a KafkaCluster, with the operator's certificate.
    pub(crate) fn for_cluster(bootstrap: &str, transport: Transport) -> Self {
        let service = split_address(bootstrap).map(|(host, _)| host).unwrap_or_default();
        let dialer = Arc::new(ServiceDialer { service, inner: ClusterDialer::new(transport) });
        let config = ClientConfig { mode: ConnectionMode::PerBroker, ..client_config(bootstrap) };
        Self(Client::new(dialer, config))
    }

    /// A client for the source of a mirror. `bootstrap` has comma-separated addresses.
    pub(crate) fn for_source(
        bootstrap: &str,
        tls: Option<Tls>,
        sasl: Option<SaslCredentials>,
    ) -> Self {
        let credentials = sasl.map(Credentials::Fixed);
        let dialer = SaslDialer::wrap(Arc::new(SourceDialer { tls }), credentials.as_ref());
        let config = ClientConfig {
            mode: ConnectionMode::PerBroker,
            bootstrap: bootstrap.split(',').filter_map(|it| split_address(it.trim())).collect(),
            ..client_config("")
        };
        Self(Client::new(dialer, config))
    }

    /// The committed offsets of a group.
    pub(crate) async fn committed(&self, group: &str) -> Result<Positions, ClientError> {
        let coordinator = self.0.coordinator(group).await?;
        let request = OffsetFetchRequest {
            group_id: group.to_owned(),
            topics: None,
            groups: Vec::new(),
            require_stable: false,
        };
        let response = self.0.send_in(&coordinator, 2, OFFSET_FETCH_VERSION, request).await?;
        Rejection::check(group, response.error_code, None)?;
        let mut positions = Positions::new();
        for topic in response.topics {
            for partition in topic.partitions.iter().filter(|it| it.committed_offset >= 0) {
                let key = (topic.name.clone(), partition.partition_index);
                positions.insert(key, partition.committed_offset);
            }
        }
        Ok(positions)
    }

    /// The lag of a reader of these topics. Unknown topics are skipped.
    pub(crate) async fn lag_of(
        &self,
        topics: BTreeSet<String>,
        positions: &Positions,
    ) -> Result<SourceLag, ClientError> {
        let metadata = self.0.metadata(Some(&Vec::from_iter(topics))).await?;
        self.measure(&metadata, |_| true, positions).await
    }

    /// The lag of a reader of all topics that `selects` accepts.
    pub(crate) async fn lag_where(
        &self,
        selects: impl Fn(&str) -> bool,
        positions: &Positions,
    ) -> Result<SourceLag, ClientError> {
        self.measure(&self.0.metadata(None).await?, selects, positions).await
    }

    async fn measure(
        &self,
        metadata: &Metadata,
        selects: impl Fn(&str) -> bool,
        positions: &Positions,
    ) -> Result<SourceLag, ClientError> {
        let selected = metadata.topics.keys().filter(|name| selects(name));
        let topics: Vec<_> = selected.filter_map(|name| metadata.partitions(name).ok()).collect();
        let at = |time: i64| topics.iter().flatten().map(|it| (it.clone(), time)).collect();
        let (earliest, latest): (Positions, Positions) = (at(EARLIEST), at(LATEST));
        let starts = self.0.offsets(metadata, &earliest, Isolation::Committed).await?;
        let ends = self.0.offsets(metadata, &latest, Isolation::Committed).await?;
        let records = total_lag(&starts, &ends, positions);
        Ok(SourceLag { records, topics: topics.len(), partitions: ends.len() })
    }
}

/// A reader without a position, or behind the log start offset, reads from the start.
fn total_lag(starts: &Positions, ends: &Positions, positions: &Positions) -> i64 {
    let lags = ends.iter().map(|(partition, end)| {
        let next = starts.get(partition).max(positions.get(partition)).unwrap_or(&0);
        end.saturating_sub(*next).max(0)
    });
    lags.fold(0, i64::saturating_add)
}

/// Dials only a headless Service and its pods.
#[derive(Debug)]
struct ServiceDialer {
    service: String,
    inner: ClusterDialer,
}

impl Dialer for ServiceDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let is_pod = host.split_once('.').is_some_and(|(_, domain)| domain == self.service);
        if host == self.service || is_pod {
            return self.inner.dial(host, port);
        }
        Box::pin(std::future::ready(Err(not_allowed())))
    }
}

/// Dials addresses that a user chose, except those that only the operator can reach.
struct SourceDialer {
    tls: Option<Tls>,
}

impl Dialer for SourceDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let host = host.to_owned();
        Box::pin(async move {
            let addresses: Vec<_> = lookup_host((host.as_str(), port)).await?.collect();
            let mut connected = Err(not_allowed());
            for address in addresses.iter().filter(|it| is_allowed(it.ip(), port)) {
                connected = TcpDialer.dial(&address.ip().to_string(), port).await;
                if connected.is_ok() {
                    break;
                }
            }
            match self.tls.clone() {
                Some(tls) => tls.connect(host, connected?).await,
                None => connected,
            }
        })
    }
}

impl std::fmt::Debug for SourceDialer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SourceDialer").finish_non_exhaustive()
    }
}

fn is_allowed(address: IpAddr, port: u16) -> bool {
    let address = address.to_canonical();
    let is_link_local = match address {
        IpAddr::V4(address) => address.is_link_local(),
        IpAddr::V6(address) => address.is_unicast_link_local(),
    };
    !(is_link_local
        || address.is_loopback()
        || address.is_unspecified()
        || INTERNAL_PORTS.contains(&port))
}

fn not_allowed() -> io::Error {
    io::Error::new(io::ErrorKind::PermissionDenied, "the operator does not connect to this address")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lag_starts_at_position_or_log_start() {
        let offsets = |values: &[i64]| -> Positions {
            (0..).zip(values).map(|(index, it)| (("t".to_owned(), index), *it)).collect()
        };
        // Within the log, behind its start, ahead of its end, and without a position.
        let (starts, ends) = (offsets(&[0, 50, 0, 7]), offsets(&[10, 60, 5, 1007]));
        assert_eq!(total_lag(&starts, &ends, &offsets(&[9, 3, 6])), 1 + 10 + 1000);
    }

    #[test]
    fn sources_exclude_local_addresses_and_internal_ports() {
        let allows = |address: &str, port| is_allowed(address.parse().unwrap(), port);
        assert!(allows("10.0.0.1", 9092) && allows("fd00::1", 9092));
        assert!(!allows("10.0.0.1", 9091));
        for local in ["127.0.0.1", "::1", "0.0.0.0", "169.254.0.1", "::ffff:127.0.0.1", "fe80::1"] {
            assert!(!allows(local, 9092), "{local}");
        }
    }
}
