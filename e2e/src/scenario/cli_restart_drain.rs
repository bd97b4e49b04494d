//! Restarts, drains and uncordons a broker with the CLI, under load.

use std::process::{Command, Stdio};
use std::time::Instant;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Partition;
use barnabas_testkit::{ensure, process};

use crate::scenario::brokers::{Brokers, ClientTimeout, TOPIC};
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with_pools, topic_manifest};

const CLUSTER: &str = "tended";
/// One broker more than the topics have replicas.
const POOLS: &str = "  - {name: control, roles: [controller], storage: {size: 1Gi}}
  - {name: brokers, roles: [broker], replicas: 4, firstNodeId: 10, storage: {size: 1Gi}}
";
/// Operation timeout in seconds, generous for a shared machine.
const WAIT_SECONDS: u32 = 300;

/// Runs the CLI with the test cluster's kubeconfig.
struct Cli<'a> {
    fixture: &'a Fixture<'a>,
}

impl Cli<'_> {
    fn command(&self, line: &str) -> Result<Command> {
        let mut command = self.fixture.barnabas()?;
        command.args(line.split(' '));
        Ok(command)
    }

    fn run(&self, line: &str) -> Result<String> {
        process::output(&mut self.command(line)?)
    }

    fn exit_code(&self, line: &str) -> Result<Option<i32>> {
        let output = self.command(line)?.stdin(Stdio::null()).output().context(line)?;
        Ok(output.status.code())
    }
}

/// Restarts, drains and uncordons a partition leader.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let cli = Cli { fixture };
    fixture.apply(&cluster_with_pools(CLUSTER, POOLS))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    let brokers = Brokers::new(fixture, CLUSTER);
    brokers.create_topic("")?;
    let diagnosis = cli.run("why")?;
    ensure!(diagnosis.contains("tended is ready"), "`why` printed {diagnosis:?}");
    ensure!(diagnosis.contains("Days until certificate expiry"), "`why` printed {diagnosis:?}");
    ensure!(cli.exit_code("why kafkatopic/missing")? == Some(3), "a missing topic was found");

    let mut load = brokers.load(ClientTimeout::Default)?;
    let id = brokers.leader()?.id;
    restart(&cli, brokers, id)?;
    let wait = load.mark()?.as_secs_f64();
    fixture.log(&format!("longest wait of a send {wait:.2} s"));
    drain(&cli, brokers, id)?;
    let wait = load.mark()?.as_secs_f64();
    fixture.log(&format!("longest wait of a send {wait:.2} s"));
    uncordon(&cli, brokers, id)?;
    brokers.verify(load)
}

/// Checks that only the named broker restarts, and that a dry run restarts none.
fn restart(cli: &Cli<'_>, brokers: Brokers<'_>, id: i32) -> Result<()> {
    let before = brokers.list()?;
    cli.run(&format!("restart {id} --dry-run"))?;
    ensure!(cli.exit_code("restart 99")? == Some(3), "node 99 was restarted");
    ensure!(brokers.list()? == before, "a dry run restarted a broker");
    let started_at = Instant::now();
    cli.run(&format!("restart {id} --wait {WAIT_SECONDS}"))?;
    let took = started_at.elapsed().as_secs_f64();
    cli.fixture.log(&format!("a broker was restarted in {took:.1} s"));
    brokers.await_healthy(before.len())?;
    let after = brokers.list()?;
    let restarted = after.iter().filter(|now| !before.iter().any(|then| then.uid == now.uid));
    let restarted: Vec<i32> = restarted.map(|broker| broker.id).collect();
    ensure!(restarted == [id], "expected only broker {id} to restart, got {restarted:?}");
    Ok(())
}

/// Checks that a drained broker loses its replicas, gets no new ones and keeps running.
fn drain(cli: &Cli<'_>, brokers: Brokers<'_>, id: i32) -> Result<()> {
    let before = brokers.list()?;
    cli.run(&format!("drain {id} --dry-run"))?;
    ensure!(cli.exit_code(&format!("uncordon {id}"))? == Some(3), "a dry run began a drain");
    let started_at = Instant::now();
    cli.run(&format!("drain {id} --wait {WAIT_SECONDS}"))?;
    let took = started_at.elapsed().as_secs_f64();
    cli.fixture.log(&format!("a broker was drained in {took:.1} s"));
    cli.fixture.apply(&topic_manifest(CLUSTER, "later", "  partitions: 4\n  replicas: 3\n"))?;
    cli.fixture.await_ready("kafkatopic/later")?;
    for topic in [TOPIC, "later"] {
        let partitions = brokers.topic(topic)?;
        let is_drained = |it: &Partition| it.replicas.len() == 3 && !it.replicas.contains(&id);
        ensure!(partitions.iter().all(is_drained), "{topic} after the drain: {partitions:?}");
    }
    let hint = format!("drained brokers get no replicas: {id}");
    for line in ["why", "status --wait 60"] {
        let printed = cli.run(line)?;
        ensure!(printed.contains(&hint), "`{line}` printed {printed:?}");
    }
    ensure!(brokers.list()? == before, "the drain restarted a broker");
    Ok(())
}

/// Checks that a topic that needs all brokers can be created again.
fn uncordon(cli: &Cli<'_>, brokers: Brokers<'_>, id: i32) -> Result<()> {
    cli.run(&format!("uncordon {id} --dry-run"))?;
    cli.run(&format!("uncordon {id}")).context("after a dry run")?;
    ensure!(
        cli.exit_code(&format!("uncordon {id}"))? == Some(3),
        "a second uncordon should exit with 3"
    );
    cli.fixture.apply(&topic_manifest(CLUSTER, "wide", "  partitions: 1\n  replicas: 4\n"))?;
    cli.fixture.await_ready("kafkatopic/wide")?;
    let wide = brokers.topic("wide")?;
    ensure!(
        wide.iter().all(|it| it.replicas.contains(&id)),
        "the uncordoned broker has no replica: {wide:?}"
    );
    cli.fixture.await_reconciled(CLUSTER, READY_TIMEOUT).map(|_| ())
}
