//! The CLI's `--user` for a tenant, with only the RBAC permissions listed in
//! docs/cli/connect.md#install-the-kubectl-plugin.

use std::fs;
use std::process::Command;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{artifacts, ensure, process};
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use crate::scenario::context::{Fixture, READY_TIMEOUT};

/// The tenant's ServiceAccount, and the name of its Roles.
const ACCOUNT: &str = "developer";
const IN_OWN_NAMESPACE: &str = "\
- {apiGroups: [kafka.barnabas.dev], resources: [kafkausers], resourceNames: [app], verbs: [get]}
- {apiGroups: [''], resources: [secrets], resourceNames: [app], verbs: [get]}";
const IN_CLUSTER_NAMESPACE: &str = "\
- {apiGroups: [kafka.barnabas.dev], resources: [kafkaclusters], verbs: [get]}
- {apiGroups: [''], resources: [pods/portforward], verbs: [get, create]}";

/// Connects as the KafkaUser `app` in `shop`, whose only `topic` has the record `ours`.
pub(super) fn run(fixture: &Fixture<'_>, shop: &Fixture<'_>, topic: &str) -> Result<()> {
    shop.kubectl(&["create", "serviceaccount", ACCOUNT])?;
    let kubeconfig = kubeconfig(shop)?;
    let cli = artifacts::cli()?.display().to_string();
    let as_tenant = |mut command: Command, line: &str| {
        command.arg("--kubeconfig").arg(kubeconfig.path());
        process::output(
            command.args(["-n", &shop.namespace, "--user", "app"]).args(line.split(' ')),
        )
    };

    // Inside the pod network, the address in the Secret is enough.
    grant(shop, shop, IN_OWN_NAMESPACE, "secrets/app")?;
    let listed =
        as_tenant(fixture.local_cluster.command_in_namespace(&cli), "topic list --output name")?;
    ensure!(listed.trim() == topic, "the tenant's CLI lists {listed:?}");
    let mismatch =
        as_tenant(fixture.local_cluster.command_in_namespace(&cli), "-c other topic list");
    let error = mismatch.err().context("-c with another cluster was accepted")?.to_string();
    ensure!(error.contains("omit -c"), "with another cluster: {error}");

    // From outside, the CLI needs a port-forward in the cluster's namespace.
    grant(fixture, shop, IN_CLUSTER_NAMESPACE, "kafkaclusters")?;
    let read = as_tenant(Command::new(&cli), &format!("consume {topic} --exit -f %s"))?;
    ensure!(read == "ours", "the tenant's CLI reads {read:?}");
    Ok(())
}

/// The test cluster's kubeconfig, with a token of the ServiceAccount as its only credential.
fn kubeconfig(shop: &Fixture<'_>) -> Result<NamedTempFile> {
    let token = shop.kubectl(&["create", "token", ACCOUNT])?;
    let mut config: Value =
        serde_yaml::from_str(&fs::read_to_string(shop.local_cluster.kubeconfig())?)?;
    config["users"][0]["user"] = json!({"token": token.trim()});
    let file = NamedTempFile::new()?;
    fs::write(file.path(), config.to_string())?;
    Ok(file)
}

/// Grants `rules` in the namespace of `target`, and waits until `get` of `object` is authorized.
fn grant(target: &Fixture<'_>, shop: &Fixture<'_>, rules: &str, object: &str) -> Result<()> {
    let tenant = &shop.namespace;
    target.apply(&format!(
        "apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{name: {ACCOUNT}}}
rules:
{rules}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{name: {ACCOUNT}}}
roleRef: {{apiGroup: rbac.authorization.k8s.io, kind: Role, name: {ACCOUNT}}}
subjects: [{{kind: ServiceAccount, name: {ACCOUNT}, namespace: {tenant}}}]
"
    ))?;
    let subject = format!("--as=system:serviceaccount:{tenant}:{ACCOUNT}");
    let is_authorized =
        || target.kubectl(&["auth", "can-i", "get", object, &subject]).map(|_| true);
    target.kubernetes.until("the Role is in effect", READY_TIMEOUT, is_authorized).map(|_| ())
}
