//! Executes the steps of a rebuild.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::api::{DeleteParams, Preconditions};
use kube::{Api, Client, ResourceExt};
use serde_json::json;

use crate::cluster::plan::rebuild_step::RebuildStep;
use crate::cluster::state::healing::NODE_LOST_AT;
use crate::cluster::state::observed::Observed;
use crate::k8s::apply::{merge_patch, restart_pod};

pub(super) async fn apply(
    client: &Client,
    namespace: &str,
    step: &RebuildStep,
    observed: &Observed,
) -> kube::Result<()> {
    let claims: Api<PersistentVolumeClaim> = Api::namespaced(client.clone(), namespace);
    let uid = |claim: &str| observed.claims.get(claim).and_then(ResourceExt::uid);
    let pod = match step {
        RebuildStep::Mark { claim, since } => {
            let since = since.map(|at| format!("{at:.0}"));
            let patch = json!({"metadata": {"annotations": {NODE_LOST_AT: since}}});
            return merge_patch(&claims, claim, uid(claim).as_deref(), patch).await;
        }
        RebuildStep::ReplaceVolume { claim, pod, .. } => {
            let Some(uid) = uid(claim) else { return Ok(()) };
            let preconditions = Preconditions { uid: Some(uid), resource_version: None };
            // A failed precondition is an error, so that the pod is kept.
            claims.delete(claim, &DeleteParams::default().preconditions(preconditions)).await?;
            pod
        }
        RebuildStep::RecreatePod { pod } => pod,
    };
    let Some(uid) = observed.pods.get(pod).and_then(ResourceExt::uid) else { return Ok(()) };
    restart_pod(client, namespace, pod, &uid).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fixtures::{running, three_node_cluster};
    use crate::fake::FakeApi;

    #[tokio::test]
    async fn deletes_by_uid_and_keeps_the_pod_of_a_replaced_claim() {
        let (claim, pod) = ("data-events-brokers-0".to_owned(), "events-brokers-0".to_owned());
        let mut observed = running(&three_node_cluster());
        observed.claims.get_mut(&claim).unwrap().metadata.uid = Some("claim".into());
        let step = RebuildStep::ReplaceVolume { claim, pod, node: "worker".into() };
        for (uid, expected) in [("claim", vec!["claim", "pod"]), ("replaced", vec!["claim"])] {
            let (api, id) = (FakeApi::default(), ("kafka", "data-events-brokers-0"));
            api.put("persistentvolumeclaims", id, json!({"metadata": {"uid": uid}}));
            let result = apply(&api.client(), "kafka", &step, &observed).await;
            assert_eq!(result.is_ok(), uid == "claim");
            let requests = api.take_requests();
            let uids = requests.iter().map(|it| it.body["preconditions"]["uid"].clone());
            assert_eq!(uids.collect::<Vec<_>>(), expected);
        }
    }
}
