//! Stops tenants' workers that are outside their grant, or that no KafkaConnect accounts for.

use std::collections::BTreeMap;

use barnabas_crds::KafkaConnect;
use barnabas_crds::connect::{ConnectNames, LABEL};
use barnabas_crds::tenant::PodSetting;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::api::{Api, ListParams};
use kube::{Client, ResourceExt};
use serde_json::json;

use super::needs::Needs;
use crate::connect::context::Stores;
use crate::connect::runtime::AccessScope;
use crate::event::error_text;
use crate::k8s::api_server::api;
use crate::k8s::apply::merge_patch;
use crate::k8s::ownership::MANAGED;

/// Annotation of the StatefulSet: `NAMESPACE/NAME` of the KafkaCluster. Orphaned workers must not
/// be taken over by a KafkaConnect of another cluster, to which another grant or none applies.
pub(super) const CLUSTER: &str = "kafka.barnabas.dev/connect-cluster";
/// Pod annotation with the [`Needs`]. The pod's spec does not tell them, because admission webhooks
/// add containers and rewrite images.
pub(super) const NEEDS: &str = "kafka.barnabas.dev/needs";

/// The value of [`CLUSTER`].
pub(super) fn cluster_of(connect: &KafkaConnect) -> String {
    let cluster = &connect.spec.cluster_ref;
    let namespace = cluster.namespace.clone().or_else(|| connect.namespace());
    format!("{}/{}", namespace.unwrap_or_default(), cluster.name)
}

/// The value of [`NEEDS`].
pub(super) fn needs_of(connect: &KafkaConnect, default_image: &str) -> String {
    json!(Needs::new(&connect.spec, default_image)).to_string()
}

/// Whether a pod or a pod template is still within the grant.
pub(super) fn is_granted(pod: Option<&ObjectMeta>, scope: &AccessScope) -> bool {
    let text = pod.and_then(|pod| pod.annotations.as_ref()?.get(NEEDS));
    let needs: Option<Needs> = text.and_then(|text| serde_json::from_str(text).ok());
    scope.allows(|grant| {
        needs
            .zip(grant.tenant.spec.connect.as_ref())
            .is_some_and(|(needs, rules)| needs.is_within(rules))
    })
}

/// Whether the workers' ServiceAccount may have annotations.
pub(super) fn may_annotate_account(scope: &AccessScope) -> bool {
    scope.allows(|grant| {
        let rules = grant.tenant.spec.connect.as_ref();
        rules.is_some_and(|it| it.pod_settings.contains(&PodSetting::ServiceAccountAnnotations))
    })
}

/// The requested number of pods.
pub(super) fn replicas(stateful_set: &StatefulSet) -> i32 {
    stateful_set.spec.as_ref().and_then(|spec| spec.replicas).unwrap_or(0)
}

/// Scales a StatefulSet to zero.
pub(super) async fn stop(client: &Client, stateful_set: &StatefulSet) -> kube::Result<()> {
    let api: Api<StatefulSet> = api(client, stateful_set.metadata.namespace.as_deref());
    let (name, uid) = (stateful_set.name_any(), stateful_set.metadata.uid.as_deref());
    merge_patch(&api, &name, uid, json!({"spec": {"replicas": 0}})).await
}

/// Stops the tenants' workers in `scope` whose KafkaConnect was deleted without them, or is held by
/// a finalizer. They would otherwise escape the grant and its replica limit.
pub(in crate::connect) async fn stop_orphans(
    client: &Client,
    scope: Option<&str>,
    stores: &Stores,
) -> kube::Result<()> {
    let parameters = ListParams::default().labels(&format!("{MANAGED},{LABEL}"));
    for stateful_set in api::<StatefulSet>(client, scope).list(&parameters).await? {
        let (namespace, labels) = (stateful_set.namespace(), stateful_set.labels());
        let name = labels.get(LABEL).cloned().unwrap_or_default();
        let names = ConnectNames { namespace: namespace.unwrap_or_default(), name };
        let owner = stores.connect(&names);
        if replicas(&stateful_set) > 0
            && is_orphan(stateful_set.annotations(), &names.namespace, owner.as_deref())
        {
            tracing::info!(names.namespace, names.name, "stopping workers without a KafkaConnect");
            // One rejected patch must not shield the other orphans.
            if let Err(error) = stop(client, &stateful_set).await {
                let error = error_text(&error);
                tracing::warn!(names.namespace, names.name, error, "failed to stop the workers");
            }
        }
    }
    Ok(())
}

fn is_orphan(
    annotations: &BTreeMap<String, String>,
    namespace: &str,
    owner: Option<&KafkaConnect>,
) -> bool {
    let Some(cluster) = annotations.get(CLUSTER) else { return false };
    let is_tenants = cluster.split('/').next() != Some(namespace);
    is_tenants && owner.is_none_or(|owner| cluster_of(owner) != *cluster)
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::connect::testing::{connect, grant};

    #[test]
    fn keeps_account_annotations_only_with_grant() {
        for (setting, expected) in [("ServiceAccountAnnotations", true), ("Env", false)] {
            let grant = grant(&json!({"connect": {"podSettings": [setting]}}));
            assert_eq!(may_annotate_account(&AccessScope::Tenant(grant)), expected);
        }
        assert!(!may_annotate_account(&AccessScope::Denied));
    }

    #[test]
    fn stops_pods_whose_images_or_pull_secrets_lost_their_grant() {
        let plugins = json!([{"name": "a", "image": "ok/a"}]);
        let spec =
            json!({"plugins": plugins, "image": "default", "imagePullSecrets": [{"name": "db"}]});
        let annotations = Some([(NEEDS.to_owned(), needs_of(&connect(&spec), "default"))].into());
        let pod = ObjectMeta { annotations, ..ObjectMeta::default() };
        let keeps = |rules: Value| {
            is_granted(Some(&pod), &AccessScope::Tenant(grant(&json!({"connect": rules}))))
        };
        assert!(keeps(json!({"maxReplicas": 0})));
        assert!(
            !keeps(json!({"images": ["ok/b"]}))
                && !keeps(json!({"secrets": []}))
                && !keeps(Value::Null)
        );
        assert!(!is_granted(Some(&pod), &AccessScope::Denied));
        assert!(!is_granted(None, &AccessScope::Tenant(grant(&json!({})))));
        assert!(is_granted(None, &AccessScope::Owner));
    }

    #[test]
    fn finds_tenant_workers_without_owner_of_same_cluster() {
        let (own, other) =
            (connect(&json!({})), connect(&json!({"clusterRef": {"namespace": null}})));
        let annotations = [(CLUSTER.to_owned(), cluster_of(&own))].into();
        assert!(
            !is_orphan(&annotations, "shop", Some(&own)) && !is_orphan(&annotations, "kafka", None)
        );
        assert!(
            is_orphan(&annotations, "shop", None) && is_orphan(&annotations, "shop", Some(&other))
        );
    }

    #[test]
    fn stops_pods_whose_settings_lost_their_grant() {
        let needs = |spec: Value| needs_of(&connect(&spec), "docker.io/apache/kafka");
        assert_eq!(needs(json!({"image": "apache/kafka"})), r#"{"images":[],"pullSecrets":[]}"#);
        let annotations = Some([(NEEDS.to_owned(), needs(json!({"jvmOptions": ["-Da"]})))].into());
        let pod = ObjectMeta { annotations, ..ObjectMeta::default() };
        for (setting, expected) in [("JvmOptions", true), ("Env", false)] {
            let grant = grant(&json!({"connect": {"podSettings": [setting]}}));
            assert_eq!(is_granted(Some(&pod), &AccessScope::Tenant(grant)), expected);
        }
    }
}
