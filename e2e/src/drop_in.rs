//! Builds the drop-in image and runs the checks in `e2e/drop-in` on it, with podman, Docker Compose
//! and Testcontainers. Also tests `make publish`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use barnabas_testkit::artifacts::{self, Architecture};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::go_tool::COMPOSE;
use barnabas_testkit::podman::Podman;
use barnabas_testkit::release::{self, LOCAL_REGISTRY, ReleaseBinaries, VERSION};
use barnabas_testkit::results::Tally;
use barnabas_testkit::test_cluster::{binaries, packages};
use barnabas_testkit::{clients, process, progress, repository};

use crate::docs::{DocTest, Page};

/// Timeout of one script, in seconds.
const TIMEOUT: &str = "900";
/// The registry that `publish.sh` starts in the sandbox.
const REGISTRY: &str = "127.0.0.1:5000/acme";

/// Runs the stage `drop-in`.
///
/// # Errors
///
/// Fails if the image cannot be built.
pub fn run() -> Result<Tally> {
    packages::ensure(&["jq", "kcat", "openssl", "skopeo"].map(|name| (name, name)))?;
    let programs = [artifacts::broker()?, artifacts::cli()?];
    let podman = Podman::start("dropin")?;
    let base = podman.runtime_image()?;
    let script = |name: &str| {
        let mut command = podman.command("timeout");
        command.args([TIMEOUT, &format!("e2e/drop-in/{name}.sh")]).current_dir(repository());
        command.env("BARNABAS_PODMAN_SANDBOX", "1");
        command.env("IMAGE", format!("{LOCAL_REGISTRY}/kafka:{VERSION}"));
        command.env("RUNTIME_IMAGE", &base).env_remove("MAKEFLAGS").env_remove("REGISTRY");
        command
    };
    let mut page = Page::open("docs/start/local.md", DocTest::DropIn)?;
    let make_image = page.take("make image")?.text;
    progress::step("build the drop-in image", || {
        let netcat = packages::unpacked("netcat-traditional")?.join("bin/nc.traditional");
        process::output(
            script("build").env("NETCAT", netcat).env("MAKE_IMAGE", make_image).args(programs),
        )
    })?;
    let mut tally = Tally::default();
    for name in ["tools", "lifecycle"] {
        tally.check(name, || process::output(&mut script(name)));
    }
    tally.check("Docker Compose", || {
        let mut compose = script("compose");
        for part in ["docker run", "create-topics", "kafka-console-producer.sh", "down"] {
            compose.arg(page.take(part)?.text);
        }
        page.finish()?;
        process::output(compose.env("COMPOSE", COMPOSE.find()?))
    });
    tally.check("Testcontainers", || {
        process::output(script("testcontainers").arg(clients::testcontainers_libs()?))
    });
    tally.check("make publish", || publish(script("publish")));
    Ok(tally)
}

fn publish(mut script: Command) -> Result<String> {
    let dir = tempfile::tempdir()?;
    let [amd64, arm64] =
        [Architecture::Amd64, Architecture::Arm64].map(|it| placeholders(dir.path(), it));
    let files = dir.path().join("release");
    release::write(&files, REGISTRY, &[amd64?, arm64?])?;
    // Installing the package would start a registry service.
    let registry = packages::unpacked("docker-registry")?.join("usr/bin/docker-registry");
    let path = std::env::var("PATH").unwrap_or_default();
    script.env("PATH", format!("{}:{path}", binaries::dir()?.display()));
    process::output(script.env("BARNABAS_RELEASE", files).arg(registry))
}

/// Files that contain their name and architecture, which shows where each one is published.
fn placeholders(dir: &Path, architecture: Architecture) -> Result<ReleaseBinaries> {
    let write = |name: &str| -> Result<PathBuf> {
        let content = format!("{name} {}", architecture.name());
        let path = dir.join(&content);
        fs::write(&path, content).context(path.display())?;
        Ok(path)
    };
    let (broker, operator, cli) = (write("broker")?, write("operator")?, write("cli")?);
    Ok(ReleaseBinaries { architecture, broker, operator, cli, macos_cli: None })
}
