//! CLI output formats.

use std::io::{Read, Write};
use std::process::{Command, Stdio};

use barnabas_crds::{KafkaTopic, KafkaUser};
use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::{self, ChildGuard, signal_process};
use rustix::process::Signal;
use serde_json::Value;
use tempfile::TempDir;

use super::{Cli, VISIBLE_TIMEOUT};

/// Checks that YAML output parses to the same value as JSON output.
pub(super) fn yaml(cli: &Cli<'_>) -> Result<()> {
    cli.run("topic create yaml --partitions 2 --set retention.ms=3600000")?;
    for line in ["topic describe yaml", "config describe topic yaml --all"] {
        let text = cli.run(&format!("{line} --output yaml"))?;
        let found: Value = serde_yaml::from_str(&text).context(line)?;
        let expected = cli.json(line)?;
        ensure!(found == expected, "{line}: {found} is not {expected}");
    }
    cli.run_with_input("produce yaml -p 0", "no\n1e3\n- a: b #c\n\u{1b}[2J\u{feff}\"\\é\n\n")?;
    let text = cli.run("consume yaml -e --output yaml")?;
    let found: Vec<Value> = serde_yaml::from_str(&text).context("records")?;
    let lines = cli.run("consume yaml -e --output json")?;
    let expected: Vec<Value> = lines
        .lines()
        .map(serde_json::from_str)
        .collect::<std::result::Result<_, _>>()
        .context("lines")?;
    ensure!(found.len() == 5 && found == expected, "{found:?} is not {expected:?}");
    cli.run("topic delete yaml")?;
    Ok(())
}

/// Checks that printed manifests parse as the CRD types and that nothing is created.
pub(super) fn manifests(cli: &Cli<'_>) -> Result<()> {
    let print = |line: &str| {
        let mut command = Command::new(cli.program);
        process::output(command.args(["-c", "events"]).args(line.split(' ')).arg("--yaml"))
    };
    let text = print("topic create Orders_EU --partitions 3 --set retention.ms=3600000")?;
    let topic: KafkaTopic = serde_yaml::from_str(&text).context(&text)?;
    ensure!(topic.topic_name() == "Orders_EU", "the topic is {}", topic.topic_name());
    let name = topic.metadata.name.unwrap_or_default();
    ensure!(name.starts_with("orders-eu-"), "the resource is {name}");
    ensure!(topic.spec.partitions == Some(3) && topic.spec.config.len() == 1, "printed {text}");
    let text = print("user create shop")?;
    let user: KafkaUser = serde_yaml::from_str(&text).context(&text)?;
    ensure!(user.user_name() == "shop", "the user is {}", user.user_name());
    let topics = cli.json("topic list")?;
    ensure!(!topics.to_string().contains("Orders_EU"), "a topic was created: {topics}");
    Ok(())
}

/// Checks that the CLI accepts the Java properties it prints.
pub(super) fn settings(cli: &Cli<'_>) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-settings-")?;
    let file = dir.path().join("client.properties");
    std::fs::write(&file, cli.run("user config")?)?;
    let mut command = Command::new(cli.program);
    process::output(command.arg("--properties").arg(&file).args(["topic", "list"]))?;
    let script = cli.run("user config --for kafkajs")?;
    let first = cli.bootstrap.split(',').next().unwrap_or_default();
    ensure!(script.contains(&format!("\"{first}\"")), "{first} is not in {script}");
    ensure!(cli.exit_code("user config alice")? == Some(3), "printed another user's password");
    Ok(())
}

/// Checks shell completion of topics and groups from the cluster given in earlier arguments.
pub(super) fn names(cli: &Cli<'_>) -> Result<()> {
    cli.run("topic create completed --partitions 1")?;
    cli.run("group reset completers --topic completed --to start")?;
    let lines = [("topic describe compl", "completed"), ("group delete compl", "completers")];
    for (line, name) in lines {
        // Completion returns nothing if the broker takes over a second.
        until(line, VISIBLE_TIMEOUT, || {
            let mut command = Command::new(cli.program);
            command.args(["complete", "--", "--bootstrap", &cli.bootstrap]);
            let found = process::output(command.args(line.split(' ')))?;
            Ok((found.trim() != name).then_some(found))
        })?;
    }
    Ok(())
}

/// Checks `--watch` on a terminal and in a pipe.
pub(super) fn watch(cli: &Cli<'_>) -> Result<()> {
    let (program, bootstrap) = (cli.program.display(), &cli.bootstrap);
    // Without `exec`, the shell also receives Ctrl-C, and some shells then fail.
    let line = format!("exec '{program}' -b {bootstrap} status --watch");
    let mut terminal = Command::new("script");
    terminal.args(["-qec", &line, "/dev/null"]).env("SHELL", "/bin/sh");
    terminal.stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut running = ChildGuard(terminal.spawn().context("script")?);
    let mut keyboard = running.0.stdin.take().context("stdin should be piped")?;
    let mut screen = running.0.stdout.take().context("stdout should be piped")?;
    read_twice(&mut screen, "BROKER")?;
    // Ctrl-C.
    keyboard.write_all(b"\x03").context("keyboard")?;
    let mut rest = Vec::new();
    screen.read_to_end(&mut rest).context("screen")?;
    let rest = String::from_utf8_lossy(&rest);
    ensure!(rest.contains("\x1b[?1049l"), "the terminal is not restored: {rest:?}");
    ensure!(running.0.wait()?.success(), "nonzero exit status after Ctrl-C");

    let mut command = cli.command("status --watch --output json");
    let mut running = ChildGuard(command.stdout(Stdio::piped()).spawn().context("status")?);
    let mut pipe = running.0.stdout.take().context("stdout should be piped")?;
    let text = read_twice(&mut pipe, "underReplicated")?;
    ensure!(!text.contains('\x1b'), "escape sequences in a pipe: {text:?}");
    signal_process(running.0.id(), Signal::INT);
    ensure!(running.0.wait()?.success(), "nonzero exit status after SIGINT");
    Ok(())
}

/// Reads until `text` has appeared twice.
fn read_twice(from: &mut impl Read, text: &str) -> Result<String> {
    let (mut seen, mut buffer) = (String::new(), [0; 4096]);
    while seen.matches(text).count() < 2 {
        let size = from.read(&mut buffer).context("the output")?;
        ensure!(size > 0, "unexpected end of output: {seen:?}");
        seen.push_str(&String::from_utf8_lossy(&buffer[..size]));
    }
    Ok(seen)
}
