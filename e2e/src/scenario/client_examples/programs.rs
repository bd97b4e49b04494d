//! Builds and runs the programs. Go runs in the example's Deployment. Spring and Python have no
//! base image without internet access, so they run on the host, in the test cluster's network.

use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::image::Image;
use barnabas_testkit::process::ChildGuard;
use barnabas_testkit::user_secret::UserFiles;
use barnabas_testkit::{clients, ensure, kafka, pip, process, repository};
use tempfile::TempDir;

use super::USER;
use crate::frameworks::example::{self, Project};
use crate::scenario::context::Fixture;

const SPRING: Project = Project {
    directory: "clients/spring",
    name: "orders",
    sources: &[
        "java/example/Orders.java",
        "java/example/SecretReloader.java",
        "resources/application.properties",
    ],
};
/// The image and the pods of `deployment.yaml`.
const IMAGE: &str = "registry.example.com/orders-app:1";
const PODS: &str = "app.kubernetes.io/name=orders-app";
/// The symbolic link to the Secret's current files.
const SECRET_DIR: &str = "user";
const LOG_LINES_SHOWN: usize = 25;

/// The three running programs.
pub(super) struct Programs<'a> {
    fixture: &'a Fixture<'a>,
    on_host: Vec<(&'static str, ChildGuard)>,
    dir: TempDir,
}

impl<'a> Programs<'a> {
    pub(super) fn start(fixture: &'a Fixture<'a>) -> Result<Self> {
        let sources = repository().join("examples/clients");
        let dir = TempDir::with_prefix("barnabas-clients-")?;
        fixture.local_cluster.load_archive(&build_go_image(&sources.join("go"), dir.path())?)?;
        let mut java = fixture.local_cluster.command_in_namespace("java");
        java.args(["-XX:TieredStopAtLevel=1", "-Xmx256m", "-jar"]).arg(example::build(&SPRING)?);
        let site = pip::cached("python-example", &sources.join("python/requirements.txt"))?;
        let mut python = fixture.local_cluster.command_in_namespace("python3");
        python.env("PYTHONPATH", site).arg(sources.join("python/orders.py"));

        let mut programs = Self { fixture, on_host: Vec::new(), dir };
        programs.write_secret()?;
        fixture.apply(&fs::read_to_string(sources.join("deployment.yaml"))?)?;
        programs.spawn("Spring", &mut java)?;
        programs.spawn("Python", &mut python)?;
        Ok(programs)
    }

    /// Gives all programs the current Secret. The annotation makes the kubelet update the volume
    /// now, not up to a minute later.
    pub(super) fn update_secret(&self) -> Result<()> {
        self.write_secret()?;
        let touched = format!("touched={}", kafka::now_ms());
        self.fixture.kubectl(&["annotate", "pods", "-l", PODS, &touched, "--overwrite"]).map(drop)
    }

    /// Returns each program's name and its output so far.
    pub(super) fn outputs(&self) -> Result<Vec<(&'static str, String)>> {
        let mut outputs = vec![("Go", self.fixture.kubectl(&["logs", "-l", PODS, "--tail=-1"])?)];
        for (name, _) in &self.on_host {
            outputs.push((*name, fs::read_to_string(self.dir.path().join(name))?));
        }
        Ok(outputs)
    }

    /// Fails if Kubernetes has restarted the Go program. Nothing restarts the others.
    pub(super) fn stop(self) -> Result<()> {
        let path = "jsonpath={.items[*].status.containerStatuses[*].restartCount}";
        let restarts = self.fixture.kubectl(&["get", "pods", "-l", PODS, "-o", path])?;
        ensure!(restarts.trim() == "0", "the Go program restarted {restarts} times");
        self.fixture.kubectl(&["delete", "deployment", USER]).map(drop)
    }

    /// Replaces all files at once, as the kubelet does.
    fn write_secret(&self) -> Result<()> {
        let files = TempDir::new_in(&self.dir)?.keep();
        UserFiles::write(&self.fixture.get(&format!("secret/{USER}"))?, &files)?;
        let link = files.with_extension("link");
        symlink(&files, &link)?;
        Ok(fs::rename(link, self.dir.path().join(SECRET_DIR))?)
    }

    fn spawn(&mut self, name: &'static str, command: &mut Command) -> Result<()> {
        let output = File::create(self.dir.path().join(name))?;
        command.env("KAFKA_SECRET_DIR", self.dir.path().join(SECRET_DIR));
        command.env("KAFKA_GROUP", format!("{USER}-{name}"));
        command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output);
        self.on_host.push((name, ChildGuard(command.spawn().context(name)?)));
        Ok(())
    }
}

/// The last lines of a program's output.
pub(super) fn tail(output: &str) -> String {
    let lines: Vec<&str> = output.lines().collect();
    lines[lines.len().saturating_sub(LOG_LINES_SHOWN)..].join("\n")
}

/// Builds and lints the Go program, and returns the archive of its image.
fn build_go_image(sources: &Path, dir: &Path) -> Result<PathBuf> {
    let (binary, archive) = (dir.join("orders"), dir.join("image.tar"));
    let mut go = Command::new("go");
    go.current_dir(sources).env("CGO_ENABLED", "0").args(["build", "-o"]).arg(&binary);
    process::output(&mut go)?;
    ["main.go", "secret.go"].into_iter().try_for_each(|file| clients::lint_go(sources, file))?;
    Image::for_binary(IMAGE, &binary, "orders").write(&archive)?;
    Ok(archive)
}
