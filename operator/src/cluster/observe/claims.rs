//! Finds a cluster's PVCs.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::KafkaCluster;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::api::{Api, ListParams};
use kube::{Client, ResourceExt};

use crate::cluster::plan::unbound_claims::never_bound;
use crate::cluster::resources::labels;
use crate::cluster::spec::{claim_name, set_name};

#[derive(Default)]
pub(super) struct Claims {
    pub usable: BTreeMap<String, PersistentVolumeClaim>,
    /// PVCs that are being deleted, or that the garbage collector is about to delete.
    pub terminating: BTreeSet<String>,
    /// PVCs that a user created and that have no volume yet.
    pub unbound: BTreeSet<String>,
}

/// Lists the PVCs by label. Also reads those of the spec's nodes by name, as their StatefulSets do.
pub(super) async fn read(
    client: &Client,
    cluster: &KafkaCluster,
    sets: &BTreeMap<String, String>,
) -> kube::Result<Claims> {
    let (name, namespace) = (cluster.name_any(), cluster.namespace().unwrap_or_default());
    let api: Api<PersistentVolumeClaim> = Api::namespaced(client.clone(), &namespace);
    let selector = ListParams::default().labels(&format!("{}={name}", labels::CLUSTER));
    let mut all = api.list(&selector).await?.items;
    let listed: BTreeSet<String> = all.iter().map(ResourceExt::name_any).collect();
    let mut claims = Claims::default();
    for pool in &cluster.spec.node_pools {
        for id in pool.first_node_id..pool.first_node_id + pool.replicas {
            let claim = claim_name(pool.storage.volume_id, &set_name(&name, &pool.name), id);
            let found = if listed.contains(&claim) { None } else { api.get_opt(&claim).await? };
            // The operator replaces unbound PVCs, but a user's may have a data source.
            match found.filter(|it| !it.labels().contains_key(labels::CLUSTER)) {
                Some(found) if never_bound(&found) => claims.unbound.extend([claim]),
                found => all.extend(found),
            }
        }
    }
    for claim in all {
        let has_former_owner = claim.owner_references().iter().any(|it| match it.kind.as_str() {
            "KafkaCluster" => Some(&it.uid) != cluster.metadata.uid.as_ref(),
            "StatefulSet" => !sets.contains_key(&it.uid),
            _ => false,
        });
        if has_former_owner || claim.metadata.deletion_timestamp.is_some() {
            claims.terminating.insert(claim.name_any());
        } else {
            claims.usable.insert(claim.name_any(), claim);
        }
    }
    Ok(claims)
}
