//! A user's machine: a copy of the checkout, and a home directory with a kubeconfig.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kind::{Engine, KindHost};
use barnabas_testkit::{ensure, process, repository};
use tempfile::TempDir;

/// The timeout of a command that compiles.
const BUILD_TIMEOUT: &str = "2h";
const COMMAND_TIMEOUT: &str = "10m";
/// Nothing listens on this port in the sandbox, so a command that uses the context fails.
const USER_KUBECONFIG: &str = "\
apiVersion: v1
kind: Config
current-context: production
contexts: [{name: production, context: {cluster: production}}]
clusters: [{name: production, cluster: {server: 'http://127.0.0.1:1'}}]
";
/// kubectl for the samples of `make kind`.
pub(super) const KUBECTL: &str = "kubectl --kubeconfig .barnabas/kind/kubeconfig -n kafka";

pub(super) struct Laptop {
    host: KindHost,
    home: TempDir,
}

impl Laptop {
    pub(super) fn start(engine: Engine) -> Result<Self> {
        let laptop = Self { host: KindHost::start(engine)?, home: tempfile::tempdir()? };
        fs::create_dir(laptop.home.path().join(".kube"))?;
        fs::write(laptop.user_kubeconfig(), USER_KUBECONFIG)?;
        copy_checkout(&laptop.checkout())?;
        Ok(laptop)
    }

    pub(super) fn checkout(&self) -> PathBuf {
        self.home.path().join("barnabas")
    }

    /// Runs shell commands in the checkout and returns their stdout.
    pub(super) fn run(&self, commands: &str) -> Result<String> {
        process::output(&mut self.shell(commands, COMMAND_TIMEOUT)).context(commands.trim())
    }

    pub(super) fn kubectl(&self, arguments: &str) -> Result<String> {
        self.run(&format!("{KUBECTL} {arguments}"))
    }

    /// Runs a make command, shows its progress, and returns its stdout and stderr.
    pub(super) fn make(&self, command: &str) -> Result<String> {
        let mut printed = String::new();
        let mut shell = self.shell(&format!("exec >&2; {command}"), BUILD_TIMEOUT);
        let outcome = process::watch(&mut shell, |line| {
            if line.starts_with("==> ") || line.contains(" Finished ") {
                println!("    {line}");
            }
            printed.extend([line, "\n"]);
        });
        outcome.context(command.trim()).map(|()| printed)
    }

    /// Starts a command that writes to `output`. It ends with the sandbox at the latest.
    pub(super) fn run_in_background(&self, command: &str, output: &Path) -> Result<()> {
        let mut shell = self.shell(&format!(r#"{command} >"$0" 2>&1 &"#), COMMAND_TIMEOUT);
        process::run(shell.arg(output))
    }

    pub(super) fn check_user_kubeconfig(&self) -> Result<()> {
        let found = fs::read_to_string(self.user_kubeconfig())?;
        ensure!(found == USER_KUBECONFIG, "the user's kubeconfig has changed");
        let context = self.run("kubectl config current-context")?;
        ensure!(context.trim() == "production", "the current context is {context}");
        Ok(())
    }

    fn user_kubeconfig(&self) -> PathBuf {
        self.home.path().join(".kube/config")
    }

    fn shell(&self, commands: &str, timeout: &str) -> Command {
        let mut shell = self.host.command("timeout");
        shell.args(["--kill-after=1m", timeout, "bash", "-euo", "pipefail", "-c", commands]);
        shell.env("HOME", self.home.path()).env("KUBECONFIG", self.user_kubeconfig());
        shell.current_dir(self.checkout());
        shell
    }
}

/// Copies the files that git does not ignore, with uncommitted changes.
fn copy_checkout(destination: &Path) -> Result<()> {
    for name in &barnabas_checks::files("*")? {
        let copy = destination.join(name);
        fs::create_dir_all(copy.parent().unwrap_or(destination))?;
        fs::copy(repository().join(name), copy).context(name)?;
    }
    Ok(())
}
