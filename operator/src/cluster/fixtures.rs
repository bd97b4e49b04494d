//! Clusters for tests.

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::Role;
use k8s_openapi::api::apps::v1::{StatefulSet, StatefulSetStatus};
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use serde_json::json;

use super::remembered::Remembered;
use super::resources::{CLUSTER_ID, build, labels};
use super::spec::settings::SharedSettings;
use super::spec::{Defaults, Spec, SpecError, check, parse};
use super::state::observed::Observed;
use crate::cluster::target::Target;

/// The Kafka cluster ID.
pub(crate) const ID: &str = "4L6g3nShT-eMCtK--X86sw";

const RESOURCE: &str = "\
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events, namespace: kafka, uid: 0b5ad2f0, generation: 1}
spec:
  nodePools:
  - {name: brokers, roles: [controller, broker], replicas: 1, storage: {size: 1Gi}}
  listeners:
  - {name: clients, port: 9092}
";

/// A single-node resource, as returned by the API server.
pub(crate) fn resource() -> KafkaCluster {
    serde_yaml::from_str(RESOURCE).unwrap()
}

/// Adds `tieredStorage` with encrypted backups.
pub(crate) fn with_bucket(raw: &mut KafkaCluster) {
    let storage = json!({
        "url": "s3://kafka/new", "endpoint": "http://store.kafka.svc:8333",
        "credentialsSecretName": "store", "backup": {"encryptionKeySecretName": "backup-key"},
    });
    raw.spec.tiered_storage = serde_json::from_value(storage).unwrap();
}

/// Like [`with_bucket`], with `restoreFrom`.
pub(crate) fn with_restore(raw: &mut KafkaCluster) {
    with_bucket(raw);
    raw.spec.restore_from = serde_json::from_value(json!({"url": "s3://kafka/old"})).unwrap();
}

/// Applies `edit` to [`resource`] and validates it.
pub(crate) fn spec(edit: impl FnOnce(&mut KafkaCluster)) -> Spec {
    let mut raw = resource();
    edit(&mut raw);
    validate(&raw, ID, &defaults()).unwrap()
}

impl Spec {
    pub(crate) fn with(mut self, edit: impl FnOnce(&mut SharedSettings)) -> Self {
        edit(&mut self.settings);
        self
    }
}

pub(crate) fn defaults() -> Defaults {
    let broker_image = "barnabas/broker:test".to_owned();
    let operator_namespace = Some("barnabas-system".to_owned());
    Defaults {
        broker_image,
        client_dns_cache_seconds: 0,
        architecture: "amd64".to_owned(),
        assigned_users: false,
        operator_namespace,
    }
}

/// The cluster of [`spec`].
pub(crate) fn cluster(edit: impl FnOnce(&mut KafkaCluster)) -> Target {
    let mut raw = resource();
    edit(&mut raw);
    let (gate, rollout_outcome) = Default::default();
    Target::draft(
        &validate(&raw, ID, &defaults()).unwrap(),
        &Remembered { gate, rollout_outcome, ..Remembered::of(&raw) },
    )
}

pub(super) fn validate(
    cluster: &KafkaCluster,
    id: &str,
    defaults: &Defaults,
) -> Result<Spec, SpecError> {
    let spec = parse(cluster, id, defaults)?;
    check(&spec).map(|()| spec)
}

/// Three nodes, each broker and controller.
pub(crate) fn three_node_cluster() -> Target {
    cluster(|raw| raw.spec.node_pools[0].replicas = 3)
}

/// Three controllers, ids 0 to 2, and three brokers, ids 10 to 12.
pub(crate) fn dedicated_controller_cluster() -> Target {
    cluster(|raw| {
        let pools = &mut raw.spec.node_pools;
        pools.push(pools[0].clone());
        (pools[0].name, pools[0].replicas) = ("control".to_owned(), 3);
        pools[0].roles = vec![Role::Controller];
        (pools[1].replicas, pools[1].first_node_id) = (3, 10);
        pools[1].roles = vec![Role::Broker];
    })
}

/// The Kubernetes state of a running `target`.
pub(crate) fn running(target: &Target) -> Observed {
    let mut observed = Observed::default();
    for rendered in build(target) {
        let mut value = rendered.value.clone();
        if rendered.api.kind == "StatefulSet" {
            let mut set: StatefulSet = serde_json::from_value(value.clone()).unwrap();
            set.metadata.generation = Some(1);
            set.metadata.uid = Some("set".to_owned());
            set.status = Some(StatefulSetStatus {
                replicas: set.spec.as_ref().unwrap().replicas.unwrap(),
                observed_generation: Some(1),
                update_revision: Some("one".to_owned()),
                ..StatefulSetStatus::default()
            });
            value = serde_json::to_value(&set).unwrap();
            observed.stateful_sets.insert(rendered.name.clone(), set);
        }
        // Fields added by the API server are not drift.
        value["metadata"]["resourceVersion"] = json!("1");
        observed.objects.insert((rendered.api.kind.clone(), rendered.name.clone()), value);
    }
    for (id, pool) in target.nodes() {
        observed.pods.insert(pool.pod(id), pod(&pool.pod(id), "one"));
    }
    observed.claims.insert("data-events-brokers-0".to_owned(), claim("1Gi"));
    observed
}

/// A ready pod at the given StatefulSet revision.
pub(crate) fn pod(name: &str, revision: &str) -> Pod {
    serde_json::from_value(json!({
        "metadata": {
            "name": name,
            "uid": "pod",
            "labels": {"controller-revision-hash": revision},
        },
        "spec": {"containers": [{"name": "broker", "image": "barnabas/broker:test"}]},
        "status": {"conditions": [{"type": "Ready", "status": "True"}]},
    }))
    .unwrap()
}

fn claim(size: &str) -> PersistentVolumeClaim {
    serde_json::from_value(json!({
        "metadata": {
            "name": "data-events-brokers-0",
            "labels": {labels::CLUSTER: "events"},
            "annotations": {CLUSTER_ID: ID},
        },
        "spec": {"resources": {"requests": {"storage": size}}},
        "status": {"capacity": {"storage": size}},
    }))
    .unwrap()
}
