//! The StatefulSet of a node pool. It provides stable names and PVCs and recreates pods. The
//! operator controls rolling updates.

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::{
    StatefulSet, StatefulSetOrdinals, StatefulSetPersistentVolumeClaimRetentionPolicy,
    StatefulSetSpec, StatefulSetUpdateStrategy,
};
use k8s_openapi::api::core::v1::{
    PersistentVolumeClaim, PersistentVolumeClaimSpec, VolumeResourceRequirements,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde_json::json;

use super::{CLAIM_METADATA, CLUSTER_ID, NOMINAL_BROKERS, REPLICAS, labels, pod, pool_record};
use crate::cluster::spec::Pool;
use crate::cluster::spec::image::DEFAULTS;
use crate::cluster::target::Target;

/// The StatefulSet of a pool. The ordinal of a pod is the id of its node.
pub(super) fn build(target: &Target, pool: &Pool) -> StatefulSet {
    let mut metadata = pool_record::metadata(target, pool);
    let annotations = metadata.annotations.get_or_insert_default();
    annotations.insert(REPLICAS.to_owned(), pool.replicas.to_string());
    annotations.insert(NOMINAL_BROKERS.to_owned(), target.nominal_brokers().to_string());
    if !pool.default_images.is_empty() {
        annotations.insert(DEFAULTS.to_owned(), pool.default_images.join(" "));
    }
    StatefulSet {
        metadata,
        spec: Some(StatefulSetSpec {
            service_name: Some(target.headless_service()),
            replicas: Some(pool.replicas - (pool.first_own_id - pool.first_node_id)),
            ordinals: Some(StatefulSetOrdinals { start: Some(pool.first_own_id) }),
            pod_management_policy: Some("Parallel".to_owned()),
            update_strategy: Some(StatefulSetUpdateStrategy {
                type_: Some("OnDelete".to_owned()),
                rolling_update: None,
            }),
            persistent_volume_claim_retention_policy: Some(
                StatefulSetPersistentVolumeClaimRetentionPolicy {
                    when_deleted: Some("Retain".to_owned()),
                    when_scaled: Some("Retain".to_owned()),
                },
            ),
            revision_history_limit: Some(3),
            selector: labels::selector(target, Some(pool)),
            template: pod::template(target, pool),
            volume_claim_templates: Some(vec![claim(target, pool)]),
            ..StatefulSetSpec::default()
        }),
        ..StatefulSet::default()
    }
}

/// Builds the PVC template. It records the cluster ID, so that a recreated cluster reuses the data.
fn claim(target: &Target, pool: &Pool) -> PersistentVolumeClaim {
    let size = BTreeMap::from([("storage".to_owned(), pool.volume_size.clone())]);
    let custom = pool.claim_metadata.as_ref();
    let mut annotations = BTreeMap::from([(CLUSTER_ID.to_owned(), target.id.clone())]);
    annotations.extend(custom.map(|it| (CLAIM_METADATA.to_owned(), json!(it).to_string())));
    let mut labels = labels::without_instance(target, pool);
    labels.extend(target.layout.node_labels(&target.name));
    let metadata = ObjectMeta {
        name: Some(pool.volume()),
        labels: Some(labels),
        annotations: Some(annotations),
        ..ObjectMeta::default()
    };
    PersistentVolumeClaim {
        metadata: super::with_custom(metadata, custom),
        spec: Some(PersistentVolumeClaimSpec {
            access_modes: Some(vec!["ReadWriteOnce".to_owned()]),
            storage_class_name: pool.class.clone(),
            resources: Some(VolumeResourceRequirements { requests: Some(size), limits: None }),
            ..PersistentVolumeClaimSpec::default()
        }),
        ..PersistentVolumeClaim::default()
    }
}
