//! The boundary between a reconciliation and everything outside the operator.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use barnabas_http::client::{GetError, Url, get};
use futures::future::BoxFuture;
use jiff::Timestamp;
use kube::Client;
use tokio::net::{TcpStream, lookup_host};

use super::spec::rollout::PROBE_TOPIC;
use crate::connections::Connections;
use crate::kafka::Admin;
use crate::kafka::probe::{ProbeError, check_listener};
use crate::key::ClusterKey;
use crate::usage::{Targets, Usage, UsageCache};

/// A check of one broker during a rollout.
#[derive(Clone, Copy)]
pub(crate) enum ProbeKind<'a> {
    /// See [`Admin::round_trip`].
    Records {
        broker: &'a Admin,
        partition: Option<i32>,
        bytes: usize,
    },
    Listener {
        has_tls: bool,
    },
}

/// Kubernetes, Kafka, DNS and the clock. The model test simulates them.
pub(crate) trait Io: Send + Sync {
    fn now(&self) -> Timestamp;

    fn kubernetes(&self) -> Client;

    fn kafka(&self, connections: &Connections, key: &ClusterKey) -> Admin;

    /// Keeps sampling `targets`, and returns the last sample.
    fn usage(
        &self,
        cache: &UsageCache,
        key: &ClusterKey,
        admin: &Arc<Admin>,
        targets: Targets,
    ) -> Arc<Usage>;

    fn resolve(&self, host: String) -> BoxFuture<'_, Vec<IpAddr>>;

    /// Returns the body of an HTTP response. It is empty for an error status.
    fn get(
        &self,
        address: SocketAddr,
        path: &str,
        bytes_max: usize,
    ) -> BoxFuture<'_, Option<Vec<u8>>>;

    fn probe<'a>(
        &self,
        address: SocketAddr,
        kind: ProbeKind<'a>,
    ) -> BoxFuture<'a, Result<(), ProbeError>>;
}

/// The real network and clock.
pub(crate) struct SystemIo(pub Client);

impl Io for SystemIo {
    fn now(&self) -> Timestamp {
        Timestamp::now()
    }

    fn kubernetes(&self) -> Client {
        self.0.clone()
    }

    fn kafka(&self, connections: &Connections, key: &ClusterKey) -> Admin {
        connections.admin(key)
    }

    fn usage(
        &self,
        cache: &UsageCache,
        key: &ClusterKey,
        admin: &Arc<Admin>,
        targets: Targets,
    ) -> Arc<Usage> {
        cache.track(key, admin, targets);
        cache.get(key)
    }

    fn resolve(&self, host: String) -> BoxFuture<'_, Vec<IpAddr>> {
        Box::pin(async move {
            lookup_host((host, 0)).await.into_iter().flatten().map(|it| it.ip()).collect()
        })
    }

    fn get(
        &self,
        address: SocketAddr,
        path: &str,
        bytes_max: usize,
    ) -> BoxFuture<'_, Option<Vec<u8>>> {
        let url = Url::parse(&format!("http://{address}{path}"));
        Box::pin(async move {
            match get(TcpStream::connect(address).await.ok()?, &url?, None, bytes_max).await {
                Ok(body) => Some(body.into()),
                Err(GetError::Status(_)) => Some(Vec::new()),
                Err(_) => None,
            }
        })
    }

    fn probe<'a>(
        &self,
        address: SocketAddr,
        kind: ProbeKind<'a>,
    ) -> BoxFuture<'a, Result<(), ProbeError>> {
        match kind {
            ProbeKind::Records { broker, partition, bytes } => {
                Box::pin(broker.round_trip(PROBE_TOPIC, partition, bytes))
            }
            ProbeKind::Listener { has_tls } => Box::pin(check_listener(address, has_tls)),
        }
    }
}
