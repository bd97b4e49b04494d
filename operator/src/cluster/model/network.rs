//! Connects the operator to the [`World`], and interrupts it between requests.

use std::convert::Infallible;
use std::future::{pending, ready};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use futures::future::BoxFuture;
use hyper::{Response, StatusCode};
use jiff::Timestamp;
use kube::Client;
use kube::client::Body;
use serde_json::json;
use tokio::sync::Notify;

use super::api::{Request, annotation};
use super::world::World;
use super::{protocol, rules};
use crate::cluster::io::{Io, ProbeKind};
use crate::cluster::resources::pod::CONFIG;
use crate::connections::Connections;
use crate::fake::broker::{Call, FakeBroker};
use crate::kafka::Admin;
use crate::kafka::probe::ProbeError;
use crate::key::ClusterKey;
use crate::usage::{BrokerUsage, Targets, Usage, UsageCache};

/// What happens just before one of the operator's writes.
#[derive(Clone, Copy)]
pub(super) enum Interruption {
    Kill,
    /// The world changes, so that the operator acts on stale reads.
    Change(fn(&mut World)),
}

#[derive(Default)]
pub(super) struct Traffic {
    pub writes: usize,
    /// Applies once `writes` has this value.
    pub interruption: Option<(usize, Interruption)>,
}

#[derive(Clone, Default)]
pub(super) struct Network {
    world: Arc<Mutex<World>>,
    traffic: Arc<Mutex<Traffic>>,
    pub killed: Arc<Notify>,
}

impl Network {
    pub(super) fn world(&self) -> MutexGuard<'_, World> {
        self.world.lock().unwrap()
    }

    pub(super) fn traffic(&self) -> MutexGuard<'_, Traffic> {
        self.traffic.lock().unwrap()
    }

    async fn before_write(&self) {
        let writes = self.traffic().writes;
        let due = self.traffic().interruption.take_if(|(at, _)| *at == writes);
        match due {
            Some((_, Interruption::Kill)) => {
                self.killed.notify_one();
                pending::<()>().await;
            }
            Some((_, Interruption::Change(change))) => change(&mut self.world()),
            None => {}
        }
        self.traffic().writes += 1;
    }

    async fn serve_kubernetes(
        self,
        request: hyper::Request<Body>,
    ) -> Result<Response<Body>, Infallible> {
        let (head, body) = request.into_parts();
        let path = head.uri.path().replace("/namespaces/kafka", "");
        // The pod of a check is no node, so the kubelets must not see it.
        let path = path.replace("pods/events-bucket-check", "checks/events-bucket-check");
        let path = path.replace("pods/events-image-check", "checks/events-image-check");
        let mut path =
            path.split('/').skip_while(|it| !it.starts_with("v1")).skip(1).map(str::to_owned);
        let query = head.uri.query().unwrap_or_default();
        let request = Request {
            method: head.method.to_string(),
            kind: path.next().unwrap(),
            name: path.next(),
            query: query.replace("%2F", "/").replace("%3D", "=").replace("%2C", ","),
            is_apply: head
                .headers
                .get("content-type")
                .is_some_and(|it| it == "application/apply-patch+yaml"),
            body: serde_json::from_slice(&body.collect_bytes().await.unwrap()).unwrap_or_default(),
        };
        if request.is_write() {
            self.before_write().await;
        }
        let (code, body) = match rules::check_and_handle(&mut self.world(), &request) {
            Ok(body) => (200, body),
            Err((code, why)) => {
                (code, json!({"status": "Failure", "code": code, "reason": why, "message": why}))
            }
        };
        let mut response = Response::new(Body::from(body.to_string().into_bytes()));
        *response.status_mut() = StatusCode::from_u16(code).unwrap();
        Ok(response)
    }
}

impl FakeBroker for Network {
    async fn respond(&self, call: Call) -> Option<Bytes> {
        if protocol::WRITES.contains(&call.key()) {
            self.before_write().await;
        }
        protocol::respond(&mut self.world().kafka, &call)
    }
}

impl Io for Network {
    fn now(&self) -> Timestamp {
        self.world().api.now
    }

    fn kubernetes(&self) -> Client {
        let network = self.clone();
        Client::new(tower::service_fn(move |it| network.clone().serve_kubernetes(it)), "kafka")
    }

    fn kafka(&self, _: &Connections, _: &ClusterKey) -> Admin {
        self.admin()
    }

    fn usage(&self, _: &UsageCache, _: (&ClusterKey, &Arc<Admin>), targets: Targets) -> Arc<Usage> {
        let brokers = targets.brokers.into_keys().map(|id| (id, BrokerUsage::default()));
        Arc::new(Usage { at: Some(self.now()), brokers: brokers.collect(), ..Usage::default() })
    }

    fn resolve(&self, _: String) -> BoxFuture<'_, Vec<IpAddr>> {
        unreachable!("the pods list no IPs to compare with")
    }

    fn get(&self, _: SocketAddr, _: &str, _: usize) -> BoxFuture<'_, Option<Vec<u8>>> {
        Box::pin(ready(Some(Vec::new())))
    }

    fn probe<'a>(
        &self,
        address: SocketAddr,
        _: ProbeKind<'a>,
    ) -> BoxFuture<'a, Result<(), ProbeError>> {
        let id = address.ip().to_string().rsplit('.').next().unwrap().parse().unwrap();
        let fails = self
            .world()
            .pod(id)
            .is_none_or(|it| annotation(it, CONFIG).contains("num.partitions=14"));
        Box::pin(ready(if fails { Err(ProbeError::Disconnected) } else { Ok(()) }))
    }
}
