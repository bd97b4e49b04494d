//! Raises `metadata.version` on clusters that were created or formatted with an older one.

use barnabas_crds::cluster::{METADATA_VERSION, SHARE_VERSION};
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_wire::api::ApiVersionsRequest;
use serde_json::json;

use crate::scenario::brokers::Brokers;
use crate::scenario::context::{Fixture, READY_TIMEOUT};

const CLUSTER: &str = "older";
const CLUSTER_ID: &str = "4L6g3nShT-eMCtK--X86sw";

pub(super) fn run(fixture: &Fixture<'_>, image: &str) -> Result<()> {
    format_volume(fixture, image)?;
    fixture.cluster(CLUSTER)?;
    let pod = fixture.pod_uid(CLUSTER)?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;

    // A rolled-back edit must not raise the version.
    let config = json!({"group.share.assignment.interval.ms": 86_400_000});
    fixture.patch_spec(CLUSTER, &json!({"config": config, "metadataVersion": "4.3"}))?;
    fixture.kubernetes.until("the edit is rolled back", READY_TIMEOUT, || {
        let status = &fixture.get(&format!("kafkacluster/{CLUSTER}"))?["status"];
        ensure!(status["rollout"]["phase"] == "RolledBack", "{status}");
        Ok(true)
    })?;

    for (requested, expected) in [
        (None, json!({"current": "4.1-IV1", "available": "4.4-IV2"})),
        (Some("4.2"), json!({"current": "4.2-IV1", "available": "4.4-IV2"})),
        (Some("4.4-IV2"), json!({"current": "4.4-IV2"})),
    ] {
        fixture.patch_spec(CLUSTER, &json!({"config": null, "metadataVersion": requested}))?;
        fixture.kubernetes.until("the version is reported", READY_TIMEOUT, || {
            let cluster = fixture.await_reconciled_cluster(CLUSTER, READY_TIMEOUT)?;
            let found = &cluster["status"]["metadataVersion"];
            ensure!(*found == expected, "{requested:?} results in {found}");
            Ok(true)
        })?;
    }
    for (requested, reason) in
        [("4.2", "MetadataVersionDowngrade"), ("9.9", "MetadataVersionUnknown")]
    {
        fixture.patch_spec(CLUSTER, &json!({"metadataVersion": requested}))?;
        fixture.until_condition(CLUSTER, "Stalled", reason, READY_TIMEOUT)?;
    }
    fixture.patch_spec(CLUSTER, &json!({"metadataVersion": null, "formatVersion": 0}))?;
    let status = fixture.await_reconciled_cluster(CLUSTER, READY_TIMEOUT)?["status"].take();
    ensure!(status["formatVersion"] == 1, "{status}");
    ensure!(fixture.pod_uid(CLUSTER)? == pod, "a version change restarted the broker");
    Ok(())
}

/// Checks the levels of a cluster that was created with `metadataVersion: '4.3'`, and raises them.
pub(super) fn raise_to_4_4(fixture: &Fixture<'_>, cluster: &'static str) -> Result<()> {
    let request = ApiVersionsRequest {
        client_software_name: "barnabas-e2e".to_owned(),
        client_software_version: "1".to_owned(),
        ..ApiVersionsRequest::default()
    };
    let await_levels = |expected: [i16; 2]| {
        fixture.kubernetes.until("the feature levels are finalized", READY_TIMEOUT, || {
            let response = Brokers::new(fixture, cluster).query(|it| it.request(&request, 4))?;
            let found = [METADATA_VERSION, SHARE_VERSION].map(|name| {
                let feature = response.finalized_features.iter().find(|it| it.name == name);
                feature.map_or(0, |it| it.max_version_level)
            });
            ensure!(found == expected, "the levels are {found:?} instead of {expected:?}");
            Ok(true)
        })
    };
    await_levels([30, 1])?;
    fixture.patch_spec(cluster, &json!({"metadataVersion": "4.4"}))?;
    await_levels([33, 2])?;
    fixture.await_reconciled(cluster, READY_TIMEOUT).map(drop)
}

/// Creates the PVC of the cluster's only node, formatted for Kafka 4.1.
fn format_volume(fixture: &Fixture<'_>, image: &str) -> Result<()> {
    fixture.apply(&format!(
        "apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{CLUSTER}-brokers-0
  labels: {{kafka.barnabas.dev/cluster: {CLUSTER}, kafka.barnabas.dev/pool: brokers}}
  annotations: {{kafka.barnabas.dev/cluster-id: {CLUSTER_ID}}}
spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 1Gi}}}}}}
---
apiVersion: v1
kind: Pod
metadata: {{name: format}}
spec:
  restartPolicy: Never
  securityContext: {{runAsNonRoot: true, fsGroup: 65532, seccompProfile: {{type: RuntimeDefault}}}}
  volumes: [{{name: data, persistentVolumeClaim: {{claimName: data-{CLUSTER}-brokers-0}}}}]
  containers:
  - name: format
    image: {image}
    imagePullPolicy: Never
    securityContext:
      {{runAsUser: 65532, allowPrivilegeEscalation: false, capabilities: {{drop: [ALL]}}}}
    volumeMounts: [{{name: data, mountPath: /var/lib/barnabas}}]
    args:
    - format
    - --config=/dev/null
    - --cluster-id={CLUSTER_ID}
    - --release-version=4.1
    - --standalone
    - --override=node.id=0
    - --override=process.roles=controller
    - --override=listeners=CONTROLLER://localhost:9090
    - --override=controller.listener.names=CONTROLLER
    - --override=controller.quorum.bootstrap.servers=localhost:9090
    - --override=log.dirs=/var/lib/barnabas/data
"
    ))?;
    fixture.kubernetes.until("the volume is formatted", READY_TIMEOUT, || {
        let status = &fixture.get("pod/format")?["status"];
        ensure!(status["phase"] == "Succeeded", "{status}");
        Ok(true)
    })?;
    fixture.kubectl(&["delete", "pod", "format"]).map(|_| ())
}
