//! Finds pod templates that Kubernetes would reject, before a running pod is deleted for them.

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{
    PersistentVolumeClaimVolumeSource, Pod, PodSpec, PodTemplateSpec, Volume,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::api::{Api, PostParams};
use kube::{Resource, ResourceExt};

use crate::cluster::plan::auto_join::runs_current_template;
use crate::cluster::retry::is_final;
use crate::cluster::state::observed::Observed;
use crate::k8s::apply::may_fit_quota;

/// Parts of the messages of validation, LimitRanges and Pod Security.
const FOR_ANY_CREATOR: [&str; 3] = [" is invalid: ", " usage per ", "violates PodSecurity"];

/// Returns the rejections by StatefulSet. Only templates that no pod runs yet are tried.
pub(super) async fn rejected(
    api: &Api<Pod>,
    observed: &Observed,
) -> kube::Result<BTreeMap<String, String>> {
    let mut rejections = BTreeMap::new();
    for (name, set) in &observed.stateful_sets {
        let is_own = |pod: &&Pod| pod.name_any().rsplit_once('-').is_some_and(|it| it.0 == name);
        let mut pods = observed.pods.values().filter(is_own);
        let Some((pod, spec)) = pods.clone().next().zip(set.spec.as_ref()) else { continue };
        if pods.any(|pod| runs_current_template(pod, observed)) {
            continue;
        }
        let Some(error) = dry_run(api, set, pod, &spec.template).await? else { continue };
        // A policy may reject any pod that the operator creates itself.
        let control = PodTemplateSpec {
            metadata: Some(pod.metadata.clone()),
            spec: pod.spec.clone().map(|it| PodSpec {
                ephemeral_containers: None,
                node_name: None,
                ..it
            }),
        };
        if FOR_ANY_CREATOR.iter().any(|it| error.contains(it))
            || dry_run(api, set, pod, &control).await?.is_none()
        {
            rejections.insert(name.clone(), error);
        }
    }
    Ok(rejections)
}

/// Returns the error for a pod from `template` in place of `predecessor`.
async fn dry_run(
    api: &Api<Pod>,
    set: &StatefulSet,
    predecessor: &Pod,
    template: &PodTemplateSpec,
) -> kube::Result<Option<String>> {
    let ObjectMeta { labels, annotations, .. } = template.metadata.clone().unwrap_or_default();
    // Admission runs before the API server notices that the name is taken.
    let metadata = ObjectMeta {
        name: predecessor.metadata.name.clone(),
        owner_references: set.controller_owner_ref(&()).map(|it| vec![it]),
        labels,
        annotations,
        ..ObjectMeta::default()
    };
    let mut pod = Box::new(Pod { metadata, spec: template.spec.clone(), status: None });
    let claims = set.spec.iter().flat_map(|it| it.volume_claim_templates.iter().flatten());
    let volume: String = claims.take(1).map(ResourceExt::name_any).collect();
    let claim = PersistentVolumeClaimVolumeSource {
        claim_name: format!("{volume}-{}", predecessor.name_any()),
        read_only: None,
    };
    let volumes = pod.spec.get_or_insert_default().volumes.get_or_insert_default();
    volumes.retain(|it| it.name != volume);
    volumes.push(Volume {
        name: volume,
        persistent_volume_claim: Some(claim),
        ..Volume::default()
    });
    match api.create(&PostParams { dry_run: true, field_manager: None }, &pod).await {
        Err(kube::Error::Api(status)) => {
            Ok(Some(status.message.clone())
                .filter(|it| is_final(status.code) && !may_fit_quota(it)))
        }
        result => result.map(|_| None),
    }
}
