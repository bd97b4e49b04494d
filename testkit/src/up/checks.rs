//! Tests of `make up` and `make down` on a test cluster.

use std::fs;
use std::process::Command;

use super::{CHANGES_HEADING, NAMESPACE, build_and_start, remove_cluster, start_local, teardown};
use crate::artifacts::Binaries;
use crate::deployment::OPERATOR_NAMESPACE;
use crate::error::{Context, Result};
use crate::kubernetes::Kubernetes;
use crate::test_cluster::{LocalCluster, packages};
use crate::{ensure, process};

/// Timeout in seconds for the suggested commands that do not modify the samples.
const COMMANDS_TIMEOUT_S: &str = "120";

/// Tests `up` and `down` on the named test cluster. In between, runs the suggested commands that do
/// not modify the samples.
///
/// # Errors
///
/// Fails if any step fails.
pub fn smoke_test(name: &str) -> Result<()> {
    let outcome =
        build_and_start(name, Binaries::build).and_then(|suggested| run_suggested(&suggested));
    let removed = remove_cluster(name);
    outcome?;
    removed
}

/// Like [`smoke_test`], but with the unoptimized build of `make up`. Then repeats `up` with the
/// same broker and with a changed one.
///
/// # Errors
///
/// Fails unless `up` replaces the brokers exactly when their binary changes.
pub fn redeploy_test(name: &str) -> Result<()> {
    let outcome = redeploy(name);
    let removed = remove_cluster(name);
    outcome?;
    removed
}

fn redeploy(name: &str) -> Result<()> {
    let binaries = Binaries::build_unoptimized()?;
    run_suggested(&start_local(name, &binaries)?)?;
    let local = LocalCluster::find(name)?.context("the test cluster is gone")?;
    let kubernetes = Kubernetes::for_local_cluster(&local);
    let list = |namespace: &str, kind: &str, field: &str| -> Result<Vec<String>> {
        let path = format!("-o=jsonpath={{.items[*].{field}}}");
        let listed = kubernetes.kubectl(&["get", kind, "-n", namespace, &path])?;
        Ok(listed.split_whitespace().map(str::to_owned).collect())
    };
    let pods = || list(NAMESPACE, "pods", "metadata.uid");
    let brokers = || list(NAMESPACE, "pods", "status.containerStatuses[0].imageID");
    let operator = || list(OPERATOR_NAMESPACE, "deploy", "spec.template.spec.containers[0].image");
    let (old_pods, old_brokers, old_operator) = (pods()?, brokers()?, operator()?);

    let patch = r#"{"spec":{"partitions":6}}"#;
    kubernetes.kubectl(&[
        "patch",
        "-n",
        NAMESPACE,
        "kafkatopic/orders",
        "--type=merge",
        "-p",
        patch,
    ])?;
    start_local(name, &binaries)?;
    ensure!(pods()? == old_pods, "unchanged brokers were restarted");
    ensure!(list(NAMESPACE, "kafkatopics", "spec.partitions")? == ["6"], "an edit was reverted");

    // Trailing bytes change the image, but not the behaviour of an ELF file.
    let changed = tempfile::NamedTempFile::new()?;
    fs::write(&changed, [fs::read(&binaries.broker)?, b"changed".to_vec()].concat())?;
    start_local(name, &Binaries { broker: changed.path().to_owned(), ..binaries })?;
    let new_brokers = brokers()?;
    ensure!(
        new_brokers.len() == 3 && new_brokers.iter().all(|id| !old_brokers.contains(id)),
        "not all brokers were upgraded: from {old_brokers:?} to {new_brokers:?}"
    );
    ensure!(operator()? == old_operator, "the unchanged operator got a new image");

    teardown::run(&kubernetes, NAMESPACE)?;
    let volumes = list(NAMESPACE, "persistentvolumes", "metadata.name")?;
    ensure!(volumes.is_empty(), "volumes remain after `down`: {volumes:?}");
    Ok(())
}

fn run_suggested(suggested: &str) -> Result<()> {
    packages::ensure(&[("curl", "curl")])?;
    let (harmless, _) = suggested
        .split_once(CHANGES_HEADING)
        .context("no heading for changes in the suggested commands")?;
    let commands = harmless.lines().filter_map(|line| line.strip_prefix("  "));
    let script = commands.collect::<Vec<_>>().join("\n");
    let printed =
        process::output(Command::new("timeout").args([COMMANDS_TIMEOUT_S, "sh", "-ec", &script]))?;
    ensure!(
        printed.lines().any(|line| line == "hello") && printed.contains(r#""error_code":null"#),
        "unexpected output of the suggested commands:\n{printed}"
    );
    Ok(())
}
