//! Finds the volumes whose Kubernetes node was deleted.

use k8s_openapi::api::core::v1::{
    Node, NodeSelectorRequirement, PersistentVolume, PersistentVolumeClaim,
};
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt};

use crate::cluster::Context;
use crate::cluster::spec::Spec;
use crate::cluster::state::healing::{HealingState, SELECTED_NODE};
use crate::cluster::state::observed::Observed;
use crate::k8s::pods::unschedulable;

const HOSTNAME: &str = "kubernetes.io/hostname";
const NAME_FIELD: &str = "metadata.name";

/// Sends requests only for unschedulable pods. A failure does not stop the reconciliation.
pub(crate) async fn read(context: &Context, spec: &Spec, observed: &Observed) -> HealingState {
    let mut state = context.cordoned.get();
    if !spec.self_healing.rebuild_lost_brokers {
        return state;
    }
    for (name, pod) in &observed.pods {
        let node = spec.pools.iter().find_map(|pool| Some((pool.node_id(name)?, pool)));
        let Some((id, pool)) = node.filter(|_| unschedulable(pod).is_some()) else { continue };
        let Some(claim) = observed.claims.get(&pool.claim(id)) else { continue };
        match Box::pin(deleted_node(&context.client, claim)).await {
            Ok(node) => state.lost.extend(node.map(|node| (id, node))),
            Err(error) => {
                state.error = Some(match error {
                    kube::Error::Api(status) => status.message.clone(),
                    error => error.to_string(),
                });
                break;
            }
        }
    }
    state
}

/// Returns the Node that the claim's volume is tied to, if that Node no longer exists. Only
/// successful, consistent and empty lists count as proof.
async fn deleted_node(
    client: &Client,
    claim: &PersistentVolumeClaim,
) -> kube::Result<Option<String>> {
    let Some(name) = claim.spec.as_ref().and_then(|spec| spec.volume_name.as_ref()) else {
        return Ok(None);
    };
    let volume = Api::<PersistentVolume>::all(client.clone()).get(name).await?;
    let Some((key, node)) = node_requirement(&volume, claim) else { return Ok(None) };
    // A Node's name may differ from its hostname label, and labels can be removed.
    let by_name = |name: &str| ListParams::default().fields(&format!("{NAME_FIELD}={name}"));
    let queries = [
        Some(by_name(node)),
        claim.annotations().get(SELECTED_NODE).filter(|it| *it != node).map(|it| by_name(it)),
        (key != NAME_FIELD).then(|| ListParams::default().labels(&format!("{key}={node}"))),
    ];
    let nodes = Api::<Node>::all(client.clone());
    for query in queries.into_iter().flatten() {
        if !nodes.list_metadata(&query).await?.items.is_empty() {
            return Ok(None);
        }
    }
    Ok(Some(node.to_owned()))
}

/// Returns the key and value that tie a volume to a single Node. Zonal volumes have none.
fn node_requirement<'a>(
    volume: &'a PersistentVolume,
    claim: &PersistentVolumeClaim,
) -> Option<(&'a str, &'a str)> {
    let spec = volume.spec.as_ref()?;
    spec.claim_ref.as_ref().filter(|bound| bound.uid == claim.metadata.uid)?;
    let [term] = &spec.node_affinity.as_ref()?.required.as_ref()?.node_selector_terms[..] else {
        return None;
    };
    let names_a_node = |it: &'a NodeSelectorRequirement| {
        let [value] = it.values.as_deref()? else { return None };
        // CSI drivers for local disks use their own key, with the Node's name as the value.
        let is_node = [HOSTNAME, NAME_FIELD].contains(&it.key.as_str())
            || claim.annotations().get(SELECTED_NODE) == Some(value);
        (is_node && it.operator == "In").then_some((it.key.as_str(), value.as_str()))
    };
    term.match_expressions.iter().chain(&term.match_fields).flatten().find_map(names_a_node)
}

#[cfg(test)]
mod tests;
