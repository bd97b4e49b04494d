//! Scales controllers from three to five and back under load and continuous metadata changes. The
//! operator is restarted during scale-up and killed during scale-down.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use barnabas_crds::KafkaCluster;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::load::Remote;
use barnabas_testkit::{process, system};
use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};

use crate::scenario::brokers::{Brokers, ClientTimeout};
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with_pools};
use crate::scenario::operator;
use crate::scenario::quorum_probe::{QuorumHistory, QuorumProbe};
use crate::scenario::watch::{PodHistory, Watch, WatchEvent, ensure_always_ready, reason};

const CLUSTER: &str = "voting";
const THREE: [i32; 3] = [0, 1, 2];
const FIVE: [i32; 5] = [0, 1, 2, 3, 4];
/// Timeout for a scaling step. Other scenarios may restart the operator meanwhile.
const SCALE_TIMEOUT: Duration = Duration::from_secs(240);
/// Maximum gap between acknowledged metadata changes, allowing for an election on a busy machine.
const WAIT_MAX: Duration = Duration::from_secs(6);
/// The gap limit on slow machines, as a multiple of the median gap.
const MEDIAN_FACTOR: u32 = 30;

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&manifest(THREE.len()))?;
    fixture.await_reconciled(CLUSTER, SCALE_TIMEOUT)?;
    let brokers = Brokers::new(fixture, CLUSTER);
    brokers.create_topic("")?;
    let before = pods(fixture)?;
    let pods_seen: Watch<Pod> =
        Watch::start(&fixture.kubernetes, &fixture.namespace, &brokers.label())?;
    let states: Watch<KafkaCluster> = Watch::start(&fixture.kubernetes, &fixture.namespace, "")?;
    let mut load = brokers.load(ClientTimeout::Default)?;
    let first = brokers.list()?.into_iter().next().context("no broker")?;
    let probe = QuorumProbe::start(&format!("{}:9092", first.address))?;

    scale_up(fixture, &probe, &mut load)?;
    let five = pods(fixture)?;
    ensure!(before.is_subset(&five), "an existing node restarted: {before:?}, {five:?}");
    scale_down(fixture, &probe, &mut load)?;
    fixture.kubernetes.until("the pods of two controllers are gone", READY_TIMEOUT, || {
        Ok(pods(fixture)? == before)
    })?;
    brokers.verify(load)?;

    check_voters(fixture, &probe.finish()?)?;
    let mut replaced = PodHistory::from_events(&pods_seen.finish()?).replaced;
    replaced.sort_by(|one, other| one.1.cmp(&other.1));
    let gone: Vec<&str> = replaced.iter().map(|(_, name)| name.as_str()).collect();
    ensure!(gone == ["voting-control-3", "voting-control-4"], "these pods ended: {gone:?}");
    check_status(&states.finish()?)
}

fn scale_up(fixture: &Fixture<'_>, probe: &QuorumProbe, load: &mut Remote) -> Result<()> {
    load.mark()?;
    let started_at = Instant::now();
    fixture.apply(&manifest(FIVE.len()))?;
    probe.until(fixture, "a fourth controller votes", SCALE_TIMEOUT, |voters| voters.len() > 3)?;
    operator::restart(fixture)?;
    await_voters(fixture, &FIVE)?;
    let (took, wait) = (started_at.elapsed().as_secs_f64(), load.mark()?.as_secs_f64());
    fixture.log(&format!("five controllers after {took:.1} s, longest wait of a send {wait:.2} s"));
    Ok(())
}

fn scale_down(fixture: &Fixture<'_>, probe: &QuorumProbe, load: &mut Remote) -> Result<()> {
    let started_at = Instant::now();
    fixture.apply(&manifest(THREE.len()))?;
    probe.until(fixture, "a voter is removed", SCALE_TIMEOUT, |voters| voters.len() < 5)?;
    operator::kill(fixture)?;
    await_voters(fixture, &THREE)?;
    let (took, wait) = (started_at.elapsed().as_secs_f64(), load.mark()?.as_secs_f64());
    fixture.log(&format!(
        "three controllers after {took:.1} s, the operator killed on the way, longest wait of a \
         send {wait:.2} s"
    ));
    Ok(())
}

/// Checks that the first settled status lists the voters, a leader among them and no lagging voter.
/// A later status might catch a momentarily slow controller.
fn await_voters(fixture: &Fixture<'_>, voters: &[i32]) -> Result<()> {
    let cluster = fixture.await_reconciled_cluster(CLUSTER, SCALE_TIMEOUT)?;
    let quorum = &cluster["status"]["quorum"];
    let leader = quorum["leaderId"].as_i64().and_then(|id| i32::try_from(id).ok());
    let is_healthy = quorum["voters"] == json!(voters)
        && leader.is_some_and(|leader| voters.contains(&leader))
        && quorum["lagging"].as_array().is_none_or(Vec::is_empty);
    ensure!(is_healthy, "the status shows the quorum as {quorum}");
    fixture.log(&format!("status.quorum: {quorum}"));
    Ok(())
}

/// Checks that voters changed one at a time and a majority was always available.
fn check_voters(fixture: &Fixture<'_>, history: &QuorumHistory) -> Result<()> {
    let (wait, median) = (history.longest_wait(), history.median_wait());
    fixture.log(&format!(
        "{} metadata changes, longest wait {:.2} s, median {:.2} s, leaders: {:?}",
        history.changes(),
        wait.as_secs_f64(),
        median.as_secs_f64(),
        history.leaders()
    ));
    let voters = voters(fixture)?;
    let single = |pair: &[BTreeSet<i64>]| pair[0].symmetric_difference(&pair[1]).count() == 1;
    ensure!(voters.windows(2).all(single), "voters must change one at a time: {voters:?}");
    let sizes: Vec<usize> = voters.iter().map(BTreeSet::len).collect();
    ensure!(sizes == [3, 4, 5, 4, 3], "unexpected voter sets: {voters:?}");
    let limit = WAIT_MAX.max(median * MEDIAN_FACTOR);
    ensure!(wait < limit, "no change of metadata was acknowledged for {wait:?}");
    Ok(())
}

/// Reads the history of voter sets from a surviving controller's log with Apache Kafka's dump tool.
/// Polling the quorum could miss a set.
fn voters(fixture: &Fixture<'_>) -> Result<Vec<BTreeSet<i64>>> {
    let claim = format!("data-{CLUSTER}-control-0");
    let volume = fixture.kubectl(&["get", "pvc", &claim, "-o", "jsonpath={.spec.volumeName}"])?;
    let dir = fixture.kubectl(&["get", "pv", &volume, "-o", "jsonpath={.spec.local.path}"])?;
    let log = Path::new(&dir).join("data/__cluster_metadata-0/00000000000000000000.log");
    let mut dump = system::java()?;
    dump.args(["org.apache.kafka.tools.DumpLogSegments", "--cluster-metadata-decoder", "--files"]);
    let printed = process::output(dump.arg(log))?;
    let records = printed.lines().filter_map(|line| line.split_once("KRaftVoters "));
    let mut sets = Vec::new();
    for (_, record) in records {
        let record: Value = serde_json::from_str(record).context(record)?;
        let voters = record["voters"].as_array().context("a record without voters")?;
        sets.push(voters.iter().filter_map(|voter| voter["voterId"].as_i64()).collect());
    }
    sets.dedup();
    Ok(sets)
}

/// Checks that the cluster stayed Ready and reported `ChangingVoters`.
fn check_status(states: &[WatchEvent<KafkaCluster>]) -> Result<()> {
    ensure_always_ready(states)?;
    let conditions =
        states.iter().filter_map(|state| Some(&state.object.status.as_ref()?.conditions));
    let mut reasons = conditions.filter_map(|conditions| reason(conditions, "Reconciling"));
    ensure!(reasons.any(|reason| reason == "ChangingVoters"), "ChangingVoters was never reported");
    Ok(())
}

/// The names and uids of the cluster's pods.
fn pods(fixture: &Fixture<'_>) -> Result<BTreeSet<String>> {
    let label = Brokers::new(fixture, CLUSTER).label();
    let path = "jsonpath={range .items[*]}{.metadata.name} {.metadata.uid}\n{end}";
    let listed = fixture.kubectl(&["get", "pods", "-l", &label, "-o", path])?;
    Ok(listed.lines().map(str::to_owned).collect())
}

fn manifest(controllers: usize) -> String {
    let pools = format!(
        "  - {{name: control, roles: [controller], replicas: {controllers}, \
         storage: {{size: 1Gi}}}}
  - {{name: brokers, roles: [broker], replicas: 3, firstNodeId: 10, storage: {{size: 1Gi}}}}\n"
    );
    cluster_with_pools(CLUSTER, &pools)
}
