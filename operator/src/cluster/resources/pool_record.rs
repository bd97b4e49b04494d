//! What a pool's StatefulSet and ConfigMap both record, so that either can be deleted.

use barnabas_crds::cluster::{NodePool, Storage};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde_json::json;

use super::{ADMITTED, POOL_SPEC};
use crate::cluster::spec::Pool;
use crate::cluster::target::Target;

pub(super) fn metadata(target: &Target, pool: &Pool) -> ObjectMeta {
    let mut metadata = super::metadata(target, &pool.full_name, Some(pool));
    let annotations = metadata.annotations.get_or_insert_default();
    annotations.insert(POOL_SPEC.to_owned(), json!(record(pool)).to_string());
    annotations
        .extend(target.admitted.as_ref().map(|it| (ADMITTED.to_owned(), it.annotation(pool))));
    metadata
}

/// Returns the spec that applies once the pool is removed: the same pods, scaled to zero.
fn record(pool: &Pool) -> NodePool {
    NodePool {
        name: pool.name.clone(),
        roles: pool.roles(),
        replicas: 0,
        first_node_id: pool.first_node_id,
        storage: Storage {
            size: pool.volume_size.clone(),
            class: pool.class.clone(),
            delete_claim: pool.delete_claim,
            auto_expand: pool.auto_expand.clone(),
            volume_id: pool.volume_id,
            metadata: pool.claim_metadata.clone(),
        },
        resources: Some(pool.resources.clone()),
        rack: pool.rack.clone(),
        config: pool.config.clone(),
        template: Some(pool.template.clone()),
    }
}
