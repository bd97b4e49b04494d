//! Runs `barnabas adopt strimzi`.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::{self, ChildGuard};
use barnabas_testkit::{ensure, fail};

use super::{CLUSTER, TIMEOUT};
use crate::scenario::context::Fixture;
use crate::scenario::operator;

/// The beginnings of the lines with which the command announces a step.
const STEPS: [&str; 8] = [
    "replacing",
    "returning",
    "running the preflight",
    "taking over the Services",
    "taking over",
    "waiting for Strimzi's Entity Operator",
    "waiting for the StatefulSet controller",
    "waiting for the StrimziPodSet controller",
];

fn command(fixture: &Fixture<'_>, options: &[&str]) -> Result<Command> {
    let barnabas = fixture.barnabas()?;
    let mut command = Command::new("timeout");
    // The command waits without a limit. With `--foreground`, it gets the signals.
    command.args(["--foreground", &TIMEOUT.as_secs().to_string()]);
    command.arg(barnabas.get_program()).args(barnabas.get_args());
    command.env("KUBECONFIG", fixture.local_cluster.kubeconfig());
    command.args(["adopt", "strimzi", CLUSTER]).args(options);
    Ok(command)
}

pub(super) fn run(fixture: &Fixture<'_>, options: &[&str]) -> Result<String> {
    process::output(&mut command(fixture, options)?)
}

/// Neither the plan nor a step succeeds.
pub(super) fn ensure_blocked(fixture: &Fixture<'_>, blocker: &str) -> Result<()> {
    for options in [&[][..], &["--nodes=1"], &["--confirm"]] {
        let error = run(fixture, options).err().context("a blocker is ignored")?;
        ensure!(error.to_string().contains(blocker), "{error}");
    }
    Ok(())
}

/// Kills the command and the operator when each kind of step first appears, and repeats the command
/// until it succeeds. Returns its output.
pub(super) fn run_interrupted(fixture: &Fixture<'_>, options: &[&str]) -> Result<String> {
    let mut seen = BTreeSet::new();
    loop {
        let output = tempfile::NamedTempFile::new()?;
        let mut command = command(fixture, options)?;
        let mut child =
            ChildGuard(command.stdout(output.reopen()?).stderr(Stdio::piped()).spawn()?);
        let lines = BufReader::new(child.0.stderr.take().context("no pipe")?).lines();
        let mut log = Vec::new();
        let step = lines.map_while(std::result::Result::ok).find_map(|line| {
            let step = STEPS.into_iter().find(|it| line.contains(it));
            log.push(line);
            step.filter(|it| seen.insert(*it))
        });
        let Some(step) = step else {
            if !child.0.wait()?.success() {
                fail!("adopt {options:?} failed:\n{}", log.join("\n"));
            }
            return Ok(std::fs::read_to_string(output)?);
        };
        // The command has no handler for this signal, and may have finished.
        Command::new("kill").arg(child.0.id().to_string()).status()?;
        child.0.wait()?;
        operator::kill_without_lease(fixture)?;
        fixture.log(&format!("killed {} at \"{step}\"", options.join(" ")));
    }
}
