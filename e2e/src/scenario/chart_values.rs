//! Renders the operator's Deployment with the values that decide how it survives a lost node.

use barnabas_testkit::error::Result;
use barnabas_testkit::{ensure, repository};
use serde_json::{Value, json};

use crate::scenario::context::Fixture;

const UNREACHABLE: &str = "node.kubernetes.io/unreachable";

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    check_tolerations(fixture)?;
    check_affinity(fixture)?;
    check_lease(fixture)
}

fn check_tolerations(fixture: &Fixture<'_>) -> Result<()> {
    let defaults = pod(fixture, "replicas=1")?["tolerations"].take();
    let (not_ready, unreachable) = (&defaults[0], &defaults[1]);
    let dedicated = json!({"key": "dedicated", "operator": "Exists"});
    let patient = json!({"key": UNREACHABLE, "operator": "Exists", "tolerationSeconds": 90});
    let all = json!({"operator": "Exists"});
    for (own, expected) in [
        (&dedicated, json!([dedicated, not_ready, unreachable])),
        (&patient, json!([patient, not_ready])),
        (&all, json!([all])),
    ] {
        let found = pod(fixture, &format!("tolerations=[{own}]"))?["tolerations"].take();
        ensure!(found == expected, "with the toleration {own}, the pod has {found}");
    }
    let found = pod(fixture, "leaderElection=false")?["tolerations"].take();
    ensure!(found.is_null(), "without leader election, the pod has {found}");
    Ok(())
}

fn check_affinity(fixture: &Fixture<'_>) -> Result<()> {
    let found = pod(fixture, "replicas=2")?["affinity"].take();
    let term = &found["podAntiAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"][0];
    let spreads = term["podAffinityTerm"]["topologyKey"] == "kubernetes.io/hostname";
    ensure!(spreads && found["nodeAffinity"].is_object(), "two replicas have {found}");
    let found = pod(fixture, r#"replicas=2,affinity={"podAntiAffinity": {}}"#)?["affinity"].take();
    ensure!(found["podAntiAffinity"] == json!({}), "the user's affinity became {found}");
    Ok(())
}

fn check_lease(fixture: &Fixture<'_>) -> Result<()> {
    let variables = |values| pod(fixture, values).map(|mut it| it["containers"][0]["env"].take());
    // As after `helm upgrade --reuse-values` from a chart without these values.
    let found = variables("lease=null")?;
    ensure!(found == variables("replicas=1")?, "without lease values, the pod has {found}");
    let found = variables("lease.durationSeconds=60")?;
    let expected = json!({"name": "BARNABAS_LEASE_DURATION_SECONDS", "value": "60"});
    ensure!(found.as_array().is_some_and(|all| all.contains(&expected)), "the pod has {found}");
    for (values, cause) in [
        ("lease.durationSeconds=12", "must be less than"),
        ("lease.renewIntervalSeconds=7", "must be at most half"),
    ] {
        let error = variables(values).err().map_or_default(|error| error.to_string());
        ensure!(error.contains(cause), "{values} was not rejected as expected: {error}");
    }
    Ok(())
}

/// The spec of the operator's pod. `values` has the form of `--set-json`.
fn pod(fixture: &Fixture<'_>, values: &str) -> Result<Value> {
    let chart = repository().join("charts/barnabas-operator").display().to_string();
    let only = "--show-only=templates/deployment.yaml";
    let arguments = ["template", &chart, only, "--kube-version=1.34", "--set-json", values];
    let mut deployment: Value = serde_yaml::from_str(&fixture.kubernetes.helm(&arguments)?)?;
    Ok(deployment["spec"]["template"]["spec"].take())
}
