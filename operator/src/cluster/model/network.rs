//! Connects the operator to the [`World`], and interrupts it between requests.

use std::future::{pending, ready};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use futures::future::BoxFuture;
use jiff::Timestamp;
use kube::Client;
use serde_json::json;
use tokio::sync::Notify;

use super::api::annotation;
use super::world::World;
use super::{protocol, rules};
use crate::cluster::io::{Io, ProbeKind};
use crate::cluster::resources::pod::CONFIG;
use crate::connections::Connections;
use crate::fake::broker::{Call, FakeBroker};
use crate::fake::http::{self, Reply, Request};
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

    async fn serve_kubernetes(self, mut request: Request) -> Reply {
        if request.kind == "pods" && request.path.ends_with("-check") {
            run_check(&mut request);
        }
        if rules::is_write(&request) {
            self.before_write().await;
        }
        rules::check_and_handle(&mut self.world(), &request)
    }
}

/// Hides the pod of a bucket check from the kubelets, and lets it finish at once.
fn run_check(request: &mut Request) {
    "checks".clone_into(&mut request.kind);
    if request.is_apply {
        let pod = &mut request.body;
        let exit = json!({"exitCode": 0, "message": "checked"});
        let status = json!({"name": "broker", "state": {"terminated": exit}});
        pod["status"] = json!({"containerStatuses": [status]});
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
        http::client(move |request| network.serve_kubernetes(request))
    }

    fn kafka(&self, _: &Connections, _: &ClusterKey) -> Admin {
        self.admin()
    }

    fn usage(
        &self,
        _: &UsageCache,
        _: &ClusterKey,
        _: &Arc<Admin>,
        targets: Targets,
    ) -> Arc<Usage> {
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
