//! Watches which Kubernetes nodes are cordoned, or tainted for removal.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::time::Duration;

use futures::StreamExt;
use futures::channel::mpsc::Sender;
use k8s_openapi::api::core::v1::Node;
use kube::runtime::watcher::Event;
use kube::runtime::{WatchStreamExt, watcher};
use kube::{Api, Client, ResourceExt};
use tokio::sync::Notify;
use tokio::time::timeout;

use crate::cluster::state::healing::HealingState;
use crate::k8s::api_server::watcher_config;
use crate::poison::Unpoisoned;

const FIRST_LIST_TIMEOUT: Duration = Duration::from_secs(2);
/// The taints that Karpenter, its beta releases and the Cluster Autoscaler set instead of a cordon.
const REMOVAL_TAINTS: [&str; 3] =
    ["karpenter.sh/disrupted", "karpenter.sh/disruption", "ToBeDeletedByClusterAutoscaler"];
/// Nodes are large, and no selector matches taints.
const PAGE_SIZE: u32 = 20;

/// The names of the cordoned Nodes, once the operator has listed them.
#[derive(Debug, Default)]
pub(crate) struct CordonedNodes(Mutex<Option<BTreeSet<String>>>);

impl CordonedNodes {
    pub(crate) fn get(&self) -> HealingState {
        let names = self.0.lock().unpoisoned().clone();
        HealingState {
            are_cordons_unknown: names.is_none(),
            cordoned: names.unwrap_or_default(),
            ..HealingState::default()
        }
    }

    /// Runs `controller` and signals `changed` whenever the set changes. The controller waits for
    /// the first list, so that an operator restart does not move leaders back.
    pub(crate) async fn watch_during(
        &self,
        client: Client,
        mut changed: Sender<()>,
        controller: impl Future<Output = ()>,
    ) {
        let has_listed = Notify::new();
        let watch = async {
            let (api, config) = (Api::<Node>::all(client), watcher_config().page_size(PAGE_SIZE));
            let mut events = watcher(api, config).default_backoff().boxed();
            let mut listed = BTreeSet::new();
            while let Some(event) = events.next().await {
                if matches!(event, Ok(Event::InitDone) | Err(_)) {
                    has_listed.notify_one();
                }
                match event.map(|event| self.record(event, &mut listed)) {
                    // A full channel already holds a signal.
                    Ok(true) => _ = changed.try_send(()),
                    Ok(false) => {}
                    Err(error) => tracing::debug!(%error, "failed to watch Nodes"),
                }
            }
        };
        let reconcile = async {
            let _ = timeout(FIRST_LIST_TIMEOUT, has_listed.notified()).await;
            controller.await;
        };
        tokio::select! {
            () = watch => {}
            () = reconcile => {}
        }
    }

    /// Returns whether the set changed. `listed` collects the names during a list.
    pub(crate) fn record(&self, event: Event<Node>, listed: &mut BTreeSet<String>) -> bool {
        let mut names = self.0.lock().unpoisoned();
        match event {
            Event::Apply(node) if is_cordoned(&node) => {
                return names.get_or_insert_default().insert(node.name_any());
            }
            Event::Apply(node) | Event::Delete(node) => {
                return names.get_or_insert_default().remove(&node.name_any());
            }
            Event::Init => listed.clear(),
            Event::InitApply(node) => listed.extend(is_cordoned(&node).then(|| node.name_any())),
            Event::InitDone => return names.replace(listed.clone()).unwrap_or_default() != *listed,
        }
        false
    }
}

fn is_cordoned(node: &Node) -> bool {
    node.spec.as_ref().is_some_and(|spec| {
        spec.unschedulable == Some(true)
            || spec.taints.iter().flatten().any(|it| REMOVAL_TAINTS.contains(&it.key.as_str()))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn signals_only_changes_and_applies_a_list_atomically() {
        let with = |name: &str, spec| -> Node {
            serde_json::from_value(json!({"metadata": {"name": name}, "spec": spec})).unwrap()
        };
        let node = |name| with(name, json!({"unschedulable": true}));
        let tainted = |key| with("c", json!({"taints": [{"key": key, "effect": "NoSchedule"}]}));
        let (nodes, mut listed) = (CordonedNodes::default(), BTreeSet::new());
        assert!(nodes.get().are_cordons_unknown);
        let steps = [
            (Event::Apply(node("a")), true, "a"),
            (Event::Apply(node("a")), false, "a"),
            (Event::Init, false, "a"),
            (Event::InitApply(node("b")), false, "a"),
            (Event::InitApply(tainted("dedicated")), false, "a"),
            (Event::InitDone, true, "b"),
            (Event::Apply(tainted("karpenter.sh/disrupted")), true, "bc"),
            (Event::Apply(tainted("dedicated")), true, "b"),
            (Event::Delete(node("b")), true, ""),
        ];
        for (event, is_change, names) in steps {
            assert_eq!(nodes.record(event, &mut listed), is_change);
            assert_eq!(String::from_iter(nodes.get().cordoned), names);
        }
    }
}
