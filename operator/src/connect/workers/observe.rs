//! Reads the workers' pods, and asks each new worker whether it has joined the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use barnabas_connect_client::{ConnectClient, ConnectorPlugin, HttpTransport};
use barnabas_crds::connect::{ConnectNames, ConnectorClass, REST_PORT};
use futures::future::join_all;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, ListParams};
use kube::{Client, ResourceExt};
use tokio::time::timeout;

use super::pod::WORKER_CONTAINER;
use crate::condition::Health;
use crate::connect::owned::failure;
use crate::connect::runtime::Worker;
use crate::k8s::ownership::controller_of;
use crate::k8s::pods;
use crate::kafka::Tls;

/// A starting worker holds a health check for 10 s. Giving up earlier keeps the status current.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// A worker that has lost Kafka still lists its connectors as running, so its health is checked
/// again after this long.
const RECHECK: SignedDuration = SignedDuration::from_secs(60);
/// How long after its last success a worker may fail the check, as it does in a slow rebalance.
const UNHEALTHY_AFTER: SignedDuration = SignedDuration::from_secs(100);

/// A pod, and its worker if that is healthy.
pub(super) struct ObservedPod {
    pub pod: Pod,
    pub worker: Option<Worker>,
    /// Why the worker of a ready pod is not healthy.
    pub error: Option<String>,
}

/// Remembers the workers that passed their health check, so that they are rarely polled at rest.
#[derive(Default)]
pub(super) struct Prober {
    /// By pod UID and restart count.
    healthy: BTreeMap<(String, i32), Healthy>,
}

#[derive(Clone)]
struct Healthy {
    classes: Vec<ConnectorClass>,
    checked_at: Timestamp,
}

/// Lists the pods of the StatefulSet. Any pod can have their label, so the owner is checked.
pub(super) async fn list_pods(
    client: &Client,
    names: &ConnectNames,
    stateful_set: &StatefulSet,
) -> Result<Vec<Pod>, Health> {
    let api = Api::<Pod>::namespaced(client.clone(), &names.namespace);
    let listed = api.list(&ListParams::default().labels(&names.selector())).await;
    let mut pods = listed.map_err(|error| failure("the workers' pods", &error))?.items;
    let owner = stateful_set.metadata.uid.as_ref();
    pods.retain(|pod| controller_of(&pod.metadata).map(|it| &it.uid) == owner);
    pods.sort_by_key(|pod| (pod.name_any().len(), pod.name_any()));
    Ok(pods)
}

impl Prober {
    /// Makes the next observation check all workers again.
    pub(super) fn forget(&mut self) {
        self.healthy.clear();
    }

    /// Checks the ready pods that are new or due.
    pub(super) async fn observe(
        &mut self,
        pods: Vec<Pod>,
        names: &ConnectNames,
        tls: Option<&Tls>,
        now: Timestamp,
    ) -> Vec<ObservedPod> {
        let known = std::mem::take(&mut self.healthy);
        let known = &known;
        let results = join_all(pods.into_iter().map(|pod| async move {
            let id = (pod.uid().unwrap_or_default(), pods::restart_count(&pod, WORKER_CONTAINER));
            let worker =
                tls.filter(|_| pods::is_serving(&pod)).and_then(|it| worker(&pod, names, it));
            let healthy = match (&worker, known.get(&id)) {
                (None, _) => Err(None),
                (Some(worker), known) => probe(&worker.client, known, now).await.map_err(Some),
            };
            (id, ObservedPod { pod, worker, error: None }, healthy)
        }));
        let results = results.await.into_iter().map(|(id, observed, healthy)| match healthy {
            Ok(healthy) => {
                self.healthy.insert(id, healthy);
                observed
            }
            Err(error) => ObservedPod { worker: None, error, ..observed },
        });
        results.collect()
    }

    /// The classes that all healthy workers have, so that any of them can run a new connector.
    pub(super) fn classes(&self) -> Vec<ConnectorClass> {
        let mut lists = self.healthy.values().map(|healthy| &healthy.classes);
        let mut common = lists.next().cloned().unwrap_or_default();
        for list in lists {
            let names: BTreeSet<&String> = list.iter().map(|it| &it.class).collect();
            common.retain(|it| names.contains(&it.class));
        }
        common.sort();
        common
    }
}

fn worker(pod: &Pod, names: &ConnectNames, tls: &Tls) -> Option<Worker> {
    let transport = HttpTransport {
        dialer: tls.clone().dialer(),
        address: (pod.status.as_ref()?.pod_ip.clone()?, REST_PORT),
        host: names.api_host(),
    };
    let client = ConnectClient::new(Arc::new(transport));
    Some(Worker { pod: pod.name_any(), pod_uid: pod.uid()?, client })
}

async fn probe(
    client: &ConnectClient,
    known: Option<&Healthy>,
    now: Timestamp,
) -> Result<Healthy, String> {
    let younger_than = |age| known.filter(|it| now.duration_since(it.checked_at) < age).cloned();
    if let Some(fresh) = younger_than(RECHECK) {
        return Ok(fresh);
    }
    let class =
        |ConnectorPlugin { class, type_, version }| ConnectorClass { class, type_, version };
    let check = async {
        client.health().await?;
        match known {
            Some(known) => Ok(known.classes.clone()),
            None => client.plugins().await.map(|plugins| plugins.into_iter().map(class).collect()),
        }
    };
    let checked = timeout(PROBE_TIMEOUT, check).await.map_err(|_| "no response".to_owned());
    match checked.and_then(|result| result.map_err(|error| error.to_string())) {
        Ok(classes) => Ok(Healthy { classes, checked_at: now }),
        Err(error) => younger_than(UNHEALTHY_AFTER).ok_or(error),
    }
}

#[cfg(test)]
mod tests {
    use barnabas_connect_client::{ConnectError, Request, Response, Transport};
    use futures::future::BoxFuture;

    use super::*;

    #[derive(Debug)]
    struct Hangs;

    impl Transport for Hangs {
        fn send(&self, _: Request) -> BoxFuture<'_, Result<Response, ConnectError>> {
            Box::pin(std::future::pending())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn reports_worker_that_stays_unhealthy() {
        let (client, start) = (ConnectClient::new(Arc::new(Hangs)), Timestamp::UNIX_EPOCH);
        let known = Healthy { classes: Vec::new(), checked_at: start };
        assert!(probe(&client, None, start).await.is_err());
        assert!(probe(&client, Some(&known), start + RECHECK).await.is_ok());
        assert!(probe(&client, Some(&known), start + UNHEALTHY_AFTER).await.is_err());
    }
}
