//! Assigns racks to brokers. No I/O.
//!
//! Brokers may not read Nodes. The operator annotates each scheduled pod with its Node's zone, and
//! the broker waits for the annotation before it registers.

use std::collections::BTreeMap;

use kube::ResourceExt;

use super::roll::Node;
use super::step::KubeAction;
use crate::cluster::resources::{NO_RACK, RACK};
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::k8s::pods::PodState;

/// Restart reason for a broker that registered without a rack.
const LATE: &str = "it started before its rack was known";

/// Returns the actions that annotate waiting pods with their racks.
#[must_use]
pub(crate) fn rack_actions(target: &Target, observed: &Observed) -> Vec<KubeAction> {
    let waiting = target.nodes().filter(|(_, pool)| pool.broker && pool.rack.is_none());
    let rack = |pod: &k8s_openapi::api::core::v1::Pod| {
        if pod.annotations().contains_key(RACK) || pod.metadata.deletion_timestamp.is_some() {
            return None;
        }
        let node = pod.spec.as_ref()?.node_name.as_ref()?;
        let rack = observed.racks.get(node)?.clone();
        // Kubernetes may have copied the label to the pod, which needs no permission on Nodes.
        let rack = rack.or_else(|| pod.labels().get(&target.topology_key).cloned());
        Some(KubeAction::SetRack {
            pod: pod.name_any(),
            uid: pod.uid().unwrap_or_default(),
            rack: rack.unwrap_or_default(),
        })
    };
    waiting.filter_map(|(id, pool)| rack(observed.pods.get(&pool.pod(id))?)).collect()
}

/// Returns the rack of each node that has one.
pub(crate) fn of_nodes<'a>(
    target: &'a Target,
    observed: &'a Observed,
    live: &'a KafkaState,
) -> BTreeMap<i32, &'a str> {
    let of_host = |pod: &str| {
        let pod = observed.pods.get(pod)?;
        let label = observed.racks.get(pod.spec.as_ref()?.node_name.as_ref()?)?;
        label.as_ref().or_else(|| pod.labels().get(&target.topology_key))
    };
    let racks = target.nodes().filter_map(|(id, pool)| {
        let rack = if pool.broker {
            live.brokers.get(&id)?.rack.as_ref()
        } else {
            pool.rack.as_ref().or_else(|| of_host(&pool.pod(id)))
        };
        Some((id, rack?.as_str()))
    });
    racks.collect()
}

/// Returns a message listing the brokers without a rack if `spec.rack` is set.
#[must_use]
pub(crate) fn missing_label_message(target: &Target, observed: &Observed) -> Option<String> {
    let has_no_rack = |pod: &str| {
        let rack = observed.pods.get(pod).and_then(|pod| pod.annotations().get(RACK));
        rack.is_some_and(|rack| rack.is_empty() || rack == NO_RACK)
    };
    let dynamic_rack = target.nodes().filter(|(_, pool)| pool.broker && pool.rack.is_none());
    let rackless = dynamic_rack.filter(|(id, pool)| has_no_rack(&pool.pod(*id)));
    let rackless: Vec<String> = rackless.map(|(id, _)| id.to_string()).collect();
    (target.rack_configured && !rackless.is_empty()).then(|| {
        format!(
            "brokers {} have no rack: their Kubernetes nodes have no label {} \
             (spec.rack.topologyKey)",
            rackless.join(", "),
            target.topology_key
        )
    })
}

/// Marks brokers for restart that registered without a rack while the operator was down and whose
/// pods now have one. Skips single-broker clusters, where racks have no effect.
pub(crate) fn mark_outdated(
    nodes: &mut [Node],
    target: &Target,
    observed: &Observed,
    live: Option<&KafkaState>,
) {
    let Some(live) = live.filter(|_| target.brokers() > 1) else { return };
    let has_rack = |pod: &str| {
        let rack = observed.pods.get(pod).and_then(|pod| pod.annotations().get(RACK));
        rack.is_some_and(|rack| !rack.is_empty() && rack != NO_RACK)
    };
    // A fenced broker may still be registered with its previous rack.
    let registered_without_rack =
        |id: i32| live.brokers.get(&id).is_some_and(|b| !b.fenced && b.rack.is_none());
    let dynamic_rack = target.nodes().map(|(_, pool)| pool.broker && pool.rack.is_none());
    for (node, _) in nodes.iter_mut().zip(dynamic_rack).filter(|(_, dynamic_rack)| *dynamic_rack) {
        let Some(pod) = node.pod.as_mut().filter(|pod| pod.phase == PodState::Ready) else {
            continue;
        };
        if pod.outdated.is_none() && registered_without_rack(node.id) && has_rack(&pod.name) {
            pod.outdated = Some(LATE);
        }
    }
}

#[cfg(test)]
mod tests {
    use barnabas_crds::cluster::Rack;

    use super::super::nodes::nodes;
    use super::super::roll::tests::healthy;
    use super::*;
    use crate::cluster::fixtures::{cluster, running, three_node_cluster};

    /// Returns the brokers marked for restart after all registered without a rack.
    fn restarted(target: &Target, written: &str, edit: impl FnOnce(&mut KafkaState)) -> Vec<i32> {
        let mut observed = running(target);
        for pod in observed.pods.values_mut() {
            pod.annotations_mut().insert(RACK.to_owned(), written.to_owned());
        }
        let mut live = healthy();
        for broker in live.brokers.values_mut() {
            (broker.rack, broker.fenced) = (None, false);
        }
        edit(&mut live);
        let mut nodes = nodes(target, &observed);
        mark_outdated(&mut nodes, target, &observed, Some(&live));
        let late = |node: &&Node| node.pod.as_ref().is_some_and(|p| p.outdated == Some(LATE));
        nodes.iter().filter(late).map(|node| node.id).collect()
    }

    #[test]
    fn restarts_broker_that_registered_without_rack() {
        let edit = |live: &mut KafkaState| {
            live.brokers.get_mut(&0).unwrap().rack = Some("zone-a".to_owned());
            live.brokers.get_mut(&1).unwrap().fenced = true;
        };
        assert_eq!(restarted(&three_node_cluster(), "zone-a", edit), [2]);
    }

    #[test]
    fn reports_missing_explicit_topology_label() {
        let reported = |key: Option<&str>, written: &str| {
            let target = cluster(|raw| {
                raw.spec.node_pools[0].replicas = 3;
                let rack = |key: &str| Rack { topology_key: key.to_owned() };
                raw.spec.rack = key.map(rack);
            });
            let mut observed = running(&target);
            let pods = observed.pods.values_mut().take(2);
            pods.for_each(|pod| {
                pod.annotations_mut().insert(RACK.to_owned(), written.to_owned());
            });
            missing_label_message(&target, &observed)
        };
        let message = reported(Some("example.com/rakc"), NO_RACK).unwrap();
        assert!(message.starts_with("brokers 0, 1 have no rack"), "{message}");
        assert!(message.contains("no label example.com/rakc"), "{message}");
        assert_eq!(reported(Some("example.com/rack"), "a"), None);
        assert_eq!(reported(None, NO_RACK), None, "racks are optional by default");
    }

    #[test]
    fn does_not_restart_if_rack_would_not_change() {
        assert!(restarted(&three_node_cluster(), NO_RACK, |_| {}).is_empty());
        assert!(restarted(&cluster(|_| {}), "zone-a", |_| {}).is_empty());
        let fixed = cluster(|raw| {
            raw.spec.node_pools[0].replicas = 3;
            raw.spec.node_pools[0].rack = Some("basement".to_owned());
        });
        assert!(restarted(&fixed, "zone-a", |_| {}).is_empty());
    }
}
