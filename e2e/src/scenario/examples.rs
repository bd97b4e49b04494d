//! The files in `examples/`, and the sample cluster that they need.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{ensure, pip, repository};

use crate::scenario::context::Fixture;

/// The name of the sample cluster.
pub(super) const SAMPLE: &str = "events";

/// The path of a file in `examples/`.
pub(super) fn example_path(name: &str) -> PathBuf {
    repository().join("examples").join(name)
}

/// The content of a file in `examples/`.
pub(super) fn example(name: &str) -> Result<String> {
    fs::read_to_string(example_path(name)).context(name)
}

/// Like [`example`], with `from` replaced. Fails if the file does not contain it.
pub(super) fn example_with(name: &str, from: &str, to: &str) -> Result<String> {
    let text = example(name)?;
    ensure!(text.contains(from), "examples/{name} no longer contains {from:?}");
    Ok(text.replace(from, to))
}

/// Creates the sample cluster and the KafkaTenant of the example in `dir`.
pub(super) fn onboard(platform: &Fixture<'_>, dir: &str) -> Result<()> {
    platform.apply(&fs::read_to_string(repository().join("manifests/samples/cluster.yaml"))?)?;
    platform.apply(&example(&format!("{dir}/tenant.yaml"))?)?;
    platform.await_ready(&format!("kafkacluster/{SAMPLE}"))
}

/// Applies a team's file, for the cluster in the namespace of `platform`.
pub(super) fn apply_as_team(team: &Fixture<'_>, platform: &Fixture<'_>, name: &str) -> Result<()> {
    let namespace = format!("namespace: {}", platform.namespace);
    team.apply(&example_with(name, "namespace: kafka", &namespace)?)
}

/// Runs a script of the example in `dir` with its requirements, in the test cluster's network.
pub(super) fn python(fixture: &Fixture<'_>, dir: &str, script: &str) -> Result<Command> {
    let sources = example_path(dir);
    let packages = pip::cached(dir, &sources.join("requirements.txt"))?;
    let mut python = fixture.local_cluster.command_in_namespace("python3");
    python.current_dir(&sources).arg(sources.join(script)).env("PYTHONPATH", packages);
    Ok(python)
}
