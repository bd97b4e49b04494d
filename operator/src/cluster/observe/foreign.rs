//! Reads the pods that Strimzi runs during an adoption.

use k8s_openapi::api::core::v1::{Pod, PodSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::{Api, Client};

use crate::cluster::resources::labels;
use crate::cluster::spec::{Pool, Spec, image};
use crate::cluster::state::observed::Observed;

/// Adds the pods of the foreign nodes, so that the status and the checks of restarts include them.
pub(super) async fn add_pods(
    client: &Client,
    spec: &Spec,
    observed: &mut Observed,
) -> kube::Result<()> {
    let api: Api<Pod> = Api::namespaced(client.clone(), &spec.namespace);
    for (id, pool) in spec.nodes().filter(|(id, pool)| pool.is_foreign(*id)) {
        let name = pool.pod(id);
        if !observed.pods.contains_key(&name)
            && let Some(pod) = api.get_opt(&name).await?
        {
            observed.pods.insert(name, as_own(pod, pool));
        }
    }
    Ok(())
}

/// Keeps the pod's state, under the operator's names. Every write to a pod has its UID as a
/// precondition, so none can affect this one.
fn as_own(mut pod: Pod, pool: &Pool) -> Pod {
    let containers =
        pod.status.iter_mut().flat_map(|it| it.container_statuses.iter_mut().flatten());
    for container in containers.filter(|it| it.name == "kafka") {
        image::CONTAINER.clone_into(&mut container.name);
    }
    let ObjectMeta { name, creation_timestamp, deletion_timestamp, .. } = pod.metadata;
    let PodSpec { node_name, volumes, .. } = pod.spec.unwrap_or_default();
    let (uid, labels) = (Some("foreign".to_owned()), Some(labels::roles(pool)));
    Pod {
        metadata: ObjectMeta {
            name,
            uid,
            labels,
            creation_timestamp,
            deletion_timestamp,
            ..ObjectMeta::default()
        },
        spec: Some(PodSpec { node_name, volumes, ..PodSpec::default() }),
        status: pod.status,
    }
}
