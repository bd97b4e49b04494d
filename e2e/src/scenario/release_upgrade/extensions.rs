//! An upgraded cluster enables extensions, and returns to brokers that lack them.

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use serde_json::{Value, json};

use super::{CLUSTER, IMAGE_0_3_0, ROLLOUT_TIMEOUT};
use crate::scenario::context::READY_TIMEOUT;
use crate::scenario::tenant::{CREATED, Tenant};
use crate::scenario::user::User;

/// Follows the upgrade guide, but leaves `Create` in the KafkaUser for the operator to revoke.
pub(super) fn enable_and_roll_back(tenant: &Tenant<'_>, app: &User<'_>) -> Result<()> {
    let (owner, access) = (tenant.owner, tenant.access()?);
    tenant.await_extensions("Disabled")?;
    tenant.use_create(app)?;
    app.send(CREATED, "kept\n")?;
    let pods = tenant.brokers().list()?;

    let set = format!("statefulset/{CLUSTER}-brokers");
    let is_old =
        |set: &Value| set["spec"]["template"]["spec"]["containers"][0]["image"] == IMAGE_0_3_0;
    owner.patch_spec(CLUSTER, &json!({"image": IMAGE_0_3_0}))?;
    owner.until_condition(CLUSTER, "Stalled", "ImageCheckFailed", READY_TIMEOUT)?;
    ensure!(!is_old(&owner.get(&set)?), "the StatefulSet has the held image");
    ensure!(tenant.brokers().list()? == pods, "a broker has restarted");

    // No old node can start before the StatefulSet has its image.
    owner.patch_spec(CLUSTER, &json!({"extensions": "Disabled"}))?;
    let what = "the image is released";
    owner
        .kubernetes
        .until_object(&owner.namespace, &set, what, READY_TIMEOUT, |it| Ok(is_old(it)))?;
    tenant.ensure_access(&access).context(what)?;

    owner.await_reconciled(CLUSTER, ROLLOUT_TIMEOUT)?;
    let (label, path) = (tenant.brokers().label(), "jsonpath={.items[*].spec.containers[0].image}");
    let images = owner.kubectl(&["get", "pods", "-l", &label, "-o", path])?;
    ensure!(images.split_whitespace().eq([IMAGE_0_3_0; 3]), "the brokers run {images}");
    tenant.ensure_create_revoked(app)?;
    ensure!(app.receive(CREATED)? == "kept\n", "the rollback lost a record");
    tenant.ensure_access(&access)
}
