//! Two clusters whose pools produce the same object name are created together. One becomes Ready,
//! and the other's status names the owner.

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;

use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with_pools};

/// Clusters with their pools.
const CLUSTERS: [(&str, &str); 2] = [("shop", "eu-brokers"), ("shop-eu", "brokers")];
/// The colliding object.
const NAME: &str = "configmap/shop-eu-brokers";

/// Either cluster may win.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let manifests = CLUSTERS.map(|(cluster, pool)| {
        cluster_with_pools(cluster, &format!("  - {{name: {pool}, storage: {{size: 1Gi}}}}\n"))
    });
    fixture.apply(&manifests.join("---\n"))?;
    let mut owner = String::new();
    fixture.kubernetes.until_object(
        &fixture.namespace,
        NAME,
        "the ConfigMap exists",
        READY_TIMEOUT,
        |object| {
            let name = object["metadata"]["ownerReferences"][0]["name"].as_str();
            name.unwrap_or_default().clone_into(&mut owner);
            Ok(!owner.is_empty())
        },
    )?;
    let other = if owner == "shop" { "shop-eu" } else { "shop" };
    let message = fixture.until_condition(other, "Stalled", "NameTaken", READY_TIMEOUT)?;
    ensure!(message.contains(&format!("belongs to KafkaCluster {owner}:")), "{message}");
    fixture.await_reconciled(&owner, READY_TIMEOUT)?;
    Ok(())
}
