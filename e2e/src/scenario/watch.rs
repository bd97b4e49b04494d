//! Records every state of watched objects, including those that polling would miss.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::ops::RangeInclusive;
use std::pin::pin;
use std::sync::mpsc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use barnabas_crds::KafkaCluster;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::kubernetes::Kubernetes;
use futures::StreamExt;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::core::NamespaceResourceScope;
use kube::runtime::watcher::{self, Event};
use kube::{Api, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use tokio::sync::oneshot;

/// How long the first list may take.
const LIST_TIMEOUT: Duration = Duration::from_secs(30);
/// HTTP status for a watch that resumes from an expired resource version.
const GONE: u16 = 410;

/// A state of an object.
#[derive(Clone, Debug)]
pub(super) struct WatchEvent<K> {
    pub at: Instant,
    /// The object, or its last state if it was deleted.
    pub object: K,
    pub is_deleted: bool,
}

/// A running watch.
pub(super) struct Watch<K> {
    stop: oneshot::Sender<()>,
    thread: JoinHandle<Result<Vec<WatchEvent<K>>>>,
}

impl<K> Watch<K>
where
    K: Resource<Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned + Send + 'static,
    K::DynamicType: Default,
{
    /// Watches the objects that match `labels`, and returns after the initial list.
    pub(super) fn start(kubernetes: &Kubernetes, namespace: &str, labels: &str) -> Result<Self> {
        let (stop, stopped) = oneshot::channel();
        let (listed, has_listed) = mpsc::channel();
        let kubernetes = kubernetes.clone();
        let (namespace, labels) = (namespace.to_owned(), labels.to_owned());
        let thread = std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(async {
                let api: Api<K> = Api::namespaced(kubernetes.client().await?, &namespace);
                follow(api, &labels, &listed, stopped).await
            })
        });
        match has_listed.recv_timeout(LIST_TIMEOUT) {
            Ok(()) => Ok(Self { stop, thread }),
            Err(_) if thread.is_finished() => Err(join_error(thread)),
            Err(_) => Err(Failure::new("the initial list timed out")),
        }
    }

    /// Stops the watch and returns its events. Fails if the watch had already ended.
    pub(super) fn finish(self) -> Result<Vec<WatchEvent<K>>> {
        // If the watch has already ended, its result has the reason.
        let _ignored = self.stop.send(());
        self.thread.join().map_err(|_| Failure::new("the watch panicked"))?
    }
}

fn join_error<K>(thread: JoinHandle<Result<Vec<WatchEvent<K>>>>) -> Failure {
    match thread.join() {
        Ok(Err(error)) => error,
        _ => Failure::new("the watch has ended"),
    }
}

async fn follow<K>(
    api: Api<K>,
    labels: &str,
    listed: &mpsc::Sender<()>,
    mut stopped: oneshot::Receiver<()>,
) -> Result<Vec<WatchEvent<K>>>
where
    K: Resource + Clone + Debug + DeserializeOwned + Send + 'static,
{
    let mut changes = Vec::new();
    let mut events = pin!(watcher::watcher(api, watcher::Config::default().labels(labels)));
    loop {
        let event = tokio::select! {
            biased;
            _ = &mut stopped => return Ok(changes),
            event = events.next() => event.context("the watch has ended")?,
        };
        let event = match event {
            // The CRD was updated, and the watcher relists.
            Err(watcher::Error::WatchError(status)) if status.code == GONE => continue,
            event => event?,
        };
        let (object, is_deleted) = match event {
            Event::Apply(object) | Event::InitApply(object) => (object, false),
            Event::Delete(object) => (object, true),
            Event::Init => continue,
            Event::InitDone => {
                // Only the first list has a receiver.
                let _waiting = listed.send(());
                continue;
            }
        };
        changes.push(WatchEvent { at: Instant::now(), object, is_deleted });
    }
}

/// The replacement history of pods with stable names.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct PodHistory {
    /// The pods that were replaced, each when it began to stop.
    pub replaced: Vec<(Instant, String)>,
    /// The largest set of pods that were unavailable at the same time.
    pub max_unavailable: BTreeSet<String>,
    /// Every such set.
    pub unavailable: BTreeSet<BTreeSet<String>>,
}

impl PodHistory {
    /// Builds the history from watch events.
    pub(super) fn from_events(changes: &[WatchEvent<Pod>]) -> Self {
        let mut pods = Self::default();
        let mut serving: BTreeMap<String, bool> = BTreeMap::new();
        let mut stopped: BTreeSet<String> = BTreeSet::new();
        for WatchEvent { at, object, is_deleted } in changes {
            let name = object.name_any();
            let stops = *is_deleted || object.metadata.deletion_timestamp.is_some();
            if stops && stopped.insert(object.uid().unwrap_or_default()) {
                pods.replaced.push((*at, name.clone()));
            }
            serving.insert(name, !stops && is_ready(object));
            let unavailable = serving.iter().filter(|(_, serves)| !**serves).map(|(name, _)| name);
            let unavailable: BTreeSet<String> = unavailable.cloned().collect();
            if unavailable.len() > pods.max_unavailable.len() {
                pods.max_unavailable.clone_from(&unavailable);
            }
            pods.unavailable.insert(unavailable);
        }
        pods
    }

    /// The names of the replaced pods, in order.
    pub(super) fn names(&self) -> Vec<&str> {
        self.replaced.iter().map(|(_, name)| name.as_str()).collect()
    }

    /// Fails unless `count` pods were replaced one at a time, each as often as `times` allows.
    pub(super) fn ensure_each_replaced(
        &self,
        count: usize,
        times: &RangeInclusive<usize>,
    ) -> Result<()> {
        let unavailable = &self.max_unavailable;
        ensure!(unavailable.len() == 1, "unavailable at the same time: {unavailable:?}");
        let mut replaced: BTreeMap<&str, usize> = BTreeMap::new();
        for name in self.names() {
            *replaced.entry(name).or_default() += 1;
        }
        let is_right =
            replaced.len() == count && replaced.values().all(|found| times.contains(found));
        ensure!(is_right, "unexpected replacement counts: {replaced:?}");
        Ok(())
    }
}

fn is_ready(pod: &Pod) -> bool {
    let conditions = pod.status.as_ref().and_then(|status| status.conditions.as_ref());
    conditions.is_some_and(|all| all.iter().any(|one| one.type_ == "Ready" && one.status == "True"))
}

/// Fails unless the cluster was Ready in all `states`.
pub(super) fn ensure_always_ready(states: &[WatchEvent<KafkaCluster>]) -> Result<()> {
    for WatchEvent { object, .. } in states {
        let status = object.status.as_ref().context("a cluster without status")?;
        let conditions = &status.conditions;
        ensure!(reason(conditions, "Ready").is_some(), "not Ready meanwhile: {conditions:?}");
    }
    Ok(())
}

/// The reason of a condition that is true.
pub(super) fn reason<'a>(conditions: &'a [Condition], kind: &str) -> Option<&'a str> {
    let found = conditions.iter().find(|one| one.type_ == kind && one.status == "True");
    found.map(|condition| condition.reason.as_str())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn change(name: &str, uid: &str, state: &str) -> WatchEvent<Pod> {
        let ready = if state == "ready" { "True" } else { "False" };
        let stopping = (state == "stopping").then_some("2026-01-01T00:00:00Z");
        let object = json!({
            "metadata": {"name": name, "uid": uid, "deletionTimestamp": stopping},
            "status": {"conditions": [{"type": "Ready", "status": ready}]},
        });
        let object = serde_json::from_value(object).unwrap();
        WatchEvent { at: Instant::now(), object, is_deleted: state == "gone" }
    }

    #[test]
    fn sequential_replacement_has_one_unavailable_pod() {
        let states = [
            ("a", "1", "ready"),
            ("b", "2", "ready"),
            ("a", "1", "stopping"),
            ("a", "1", "gone"),
            ("a", "3", "starting"),
            ("a", "3", "ready"),
            ("b", "2", "stopping"),
            ("b", "2", "gone"),
            ("b", "4", "ready"),
        ];
        let pods =
            PodHistory::from_events(&states.map(|(name, uid, state)| change(name, uid, state)));
        assert_eq!(pods.names(), ["a", "b"]);
        assert_eq!(pods.max_unavailable.len(), 1);
    }

    #[test]
    fn detects_overlapping_unavailability() {
        let states = [
            ("a", "1", "ready"),
            ("b", "2", "ready"),
            ("a", "1", "gone"),
            ("a", "3", "starting"),
            ("b", "2", "stopping"),
            ("a", "3", "ready"),
            ("b", "4", "ready"),
        ];
        let pods =
            PodHistory::from_events(&states.map(|(name, uid, state)| change(name, uid, state)));
        assert_eq!(pods.max_unavailable, BTreeSet::from(["a".to_owned(), "b".to_owned()]));
    }
}
