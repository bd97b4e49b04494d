//! Decides what owns the PVCs, and takes over those that a user created. No I/O.
//!
//! A StatefulSet is disposable, so it never owns a PVC. With `deleteClaim`, the KafkaCluster does.

use barnabas_crds::cluster::PodMetadata;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::ResourceExt;
use serde_json::{Value, json};

use super::quorum::formed_before;
use super::step::{KubeAction, PlanStep};
use crate::cluster::resources::{CLAIM_METADATA, CLUSTER_ID, QUORUM_FORMED, labels};
use crate::cluster::spec::{Pool, Spec};
use crate::cluster::state::observed::Observed;
use crate::k8s::pods::is_serving;

/// Returns the steps that run before anything can block the reconciliation.
pub(crate) fn steps(spec: &Spec, observed: &Observed) -> Vec<PlanStep> {
    if spec.adoption.is_some() {
        return Vec::new();
    }
    let sets = observed.stateful_sets.values().filter(|set| deletes_claims(set)).map(|set| {
        let policy = json!({"whenDeleted": "Retain", "whenScaled": "Retain"});
        let patch = json!({"spec": {"persistentVolumeClaimRetentionPolicy": policy}});
        KubeAction::patch(set, "PVC retention policy", patch)
    });
    let claims = observed.claims.iter().filter_map(|(name, claim)| {
        let pool = spec.pools.iter().find(|pool| pool.node_of_claim(name).is_some())?;
        let patch = metadata_patch(spec, pool, claim, observed)?;
        Some(KubeAction::patch(claim, "metadata", json!({"metadata": patch})))
    });
    sets.chain(claims).map(PlanStep::Kubernetes).collect()
}

/// Releases up to 0.3.0 implemented `deleteClaim` with this policy.
fn deletes_claims(set: &StatefulSet) -> bool {
    let spec = set.spec.as_ref();
    let policy = spec.and_then(|it| it.persistent_volume_claim_retention_policy.as_ref());
    policy.is_some_and(|it| it.when_deleted.iter().chain(&it.when_scaled).any(|it| it == "Delete"))
}

fn metadata_patch(
    spec: &Spec,
    pool: &Pool,
    claim: &PersistentVolumeClaim,
    observed: &Observed,
) -> Option<Value> {
    let mut patch = Value::Null;
    let set = observed.stateful_sets.get(&pool.full_name);
    let mut owners = claim.owner_references().to_vec();
    // Strimzi restores its reference if it is unpaused before its resources are deleted.
    owners
        .retain(|it| !(spec.layout.inherits_volumes() && it.api_version.contains(".strimzi.io/")));
    // The StatefulSet controller would restore its reference.
    if !set.is_some_and(deletes_claims) {
        owners.retain(|owner| !observed.sets.contains_key(&owner.uid));
    }
    let pod = pool.node_of_claim(&claim.name_any()).and_then(|id| observed.pods.get(&pool.pod(id)));
    // A node only becomes ready on a volume of its own cluster.
    let is_confirmed = pod.is_some_and(is_serving);
    let has_id = claim.annotations().get(CLUSTER_ID) == Some(&spec.id);
    if is_confirmed && !has_id {
        patch["annotations"][CLUSTER_ID] = json!(spec.id);
    }
    // If only brokers keep their PVCs, a new quorum would make them discard all partitions.
    if is_confirmed
        && !pool.controller
        && !claim.annotations().contains_key(QUORUM_FORMED)
        && formed_before(observed)
    {
        patch["annotations"][QUORUM_FORMED] = json!("true");
    }
    let is_cluster = |owner: &OwnerReference| owner.uid == spec.owner.uid;
    if !pool.delete_claim {
        owners.retain(|owner| !is_cluster(owner));
    } else if set.is_some() && has_id && !owners.iter().any(is_cluster) {
        owners.push(OwnerReference { controller: None, ..spec.owner.clone() });
    }
    if owners != claim.owner_references() {
        patch["ownerReferences"] = json!(owners);
    }
    if set.is_some() && !claim.labels().contains_key(labels::CLUSTER) {
        for (name, value) in labels::without_instance(spec, pool) {
            patch["labels"][name] = json!(value);
        }
    }
    // Separate patches, so that an invalid label cannot keep a PVC from being released.
    [patch, custom_metadata(pool, claim)].into_iter().find(|it| !it.is_null())
}

/// Returns the patch for a change of `storage.metadata`, or null.
fn custom_metadata(pool: &Pool, claim: &PersistentVolumeClaim) -> Value {
    let recorded = claim.annotations().get(CLAIM_METADATA);
    let old: Option<PodMetadata> = recorded.and_then(|it| serde_json::from_str(it).ok());
    if old == pool.claim_metadata {
        return Value::Null;
    }
    let mut patch = json!(pool.claim_metadata);
    let PodMetadata { labels, annotations } = old.unwrap_or_default();
    for (kind, entries) in [("labels", labels), ("annotations", annotations)] {
        for name in entries.keys() {
            if patch[kind].get(name).is_none() {
                patch[kind][name] = Value::Null;
            }
        }
    }
    patch["annotations"][CLAIM_METADATA] =
        json!(pool.claim_metadata.as_ref().map(|it| json!(it).to_string()));
    patch
}
