//! Two clusters whose pools make the same name are created at once: one gets it and serves, the
//! status of the other says whose it is.

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;

use crate::scenario::context::{READY_MAX, Stage, cluster_of};

/// Clusters with their pools.
const CLUSTERS: [(&str, &str); 2] = [("shop", "eu-brokers"), ("shop-eu", "brokers")];
/// What both make of that.
const NAME: &str = "configmap/shop-eu-brokers";

/// Either may be the first.
pub(super) fn run(stage: &Stage<'_>) -> Result<()> {
    let manifests = CLUSTERS.map(|(cluster, pool)| {
        cluster_of(cluster, &format!("  - {{name: {pool}, storage: {{size: 1Gi}}}}\n"))
    });
    stage.apply(&manifests.join("---\n"))?;
    let mut owner = String::new();
    stage.kubernetes.until_object(&stage.namespace, NAME, "it is there", READY_MAX, |object| {
        let name = object["metadata"]["ownerReferences"][0]["name"].as_str();
        name.unwrap_or_default().clone_into(&mut owner);
        Ok(!owner.is_empty())
    })?;
    let other = if owner == "shop" { "shop-eu" } else { "shop" };
    let message = stage.until_condition(other, "Stalled", "NameTaken", READY_MAX)?;
    ensure!(message.contains(&format!("belongs to KafkaCluster {owner}:")), "{message}");
    stage.settled(&owner, READY_MAX)?;
    Ok(())
}
