//! Three controllers, five, and three again, under the load of a default client and while somebody
//! changes metadata all the time. The operator is restarted on the way up and killed on the way
//! down.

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

use crate::scenario::brokers::{Brokers, Patience};
use crate::scenario::context::{READY_MAX, Stage, cluster_of};
use crate::scenario::operator;
use crate::scenario::quorum_probe::{Testimony, Witness};
use crate::scenario::watch::{Change, Pods, Watch, always_ready, reason};

const CLUSTER: &str = "voting";
const THREE: [i32; 3] = [0, 1, 2];
const FIVE: [i32; 5] = [0, 1, 2, 3, 4];
/// How long a change may take. Others take the operator away meanwhile, too.
const CHANGED_MAX: Duration = Duration::from_secs(240);
/// How long no change of metadata may be acknowledged: an election on a busy machine.
const WAIT_MAX: Duration = Duration::from_secs(6);
/// How many times as long as usual that may take on a slow machine.
const TIMES_USUAL: u32 = 30;

/// Up and down once.
pub(super) fn run(stage: &Stage<'_>) -> Result<()> {
    stage.apply(&manifest(THREE.len()))?;
    stage.settled(CLUSTER, CHANGED_MAX)?;
    let brokers = Brokers::new(stage, CLUSTER);
    brokers.create_topic("")?;
    let before = pods(stage)?;
    let pods_seen: Watch<Pod> =
        Watch::start(&stage.kubernetes, &stage.namespace, &brokers.label())?;
    let states: Watch<KafkaCluster> = Watch::start(&stage.kubernetes, &stage.namespace, "")?;
    let mut load = brokers.load(Patience::Default)?;
    let first = brokers.list()?.into_iter().next().context("no broker")?;
    let witness = Witness::start(&format!("{}:9092", first.address))?;

    up(stage, &witness, &mut load)?;
    let five = pods(stage)?;
    ensure!(before.is_subset(&five), "a node that was there restarted: {before:?}, {five:?}");
    down(stage, &witness, &mut load)?;
    stage
        .kubernetes
        .until("the pods of two controllers are gone", READY_MAX, || Ok(pods(stage)? == before))?;
    brokers.judge(load)?;

    check_voters(stage, &witness.finish()?)?;
    let mut replaced = Pods::of(&pods_seen.finish()?).replaced;
    replaced.sort_by(|one, other| one.1.cmp(&other.1));
    let gone: Vec<&str> = replaced.iter().map(|(_, name)| name.as_str()).collect();
    ensure!(gone == ["voting-control-3", "voting-control-4"], "these pods ended: {gone:?}");
    check_status(&states.finish()?)
}

fn up(stage: &Stage<'_>, witness: &Witness, load: &mut Remote) -> Result<()> {
    load.mark()?;
    let begun = Instant::now();
    stage.apply(&manifest(FIVE.len()))?;
    witness.until(stage, "a fourth controller votes", CHANGED_MAX, |voters| voters.len() > 3)?;
    operator::restart(stage)?;
    settles_with(stage, &FIVE)?;
    let (took, wait) = (begun.elapsed().as_secs_f64(), load.mark()?.as_secs_f64());
    stage.say(&format!("five controllers after {took:.1} s, longest wait of a send {wait:.2} s"));
    Ok(())
}

fn down(stage: &Stage<'_>, witness: &Witness, load: &mut Remote) -> Result<()> {
    let begun = Instant::now();
    stage.apply(&manifest(THREE.len()))?;
    witness.until(stage, "one of five has left", CHANGED_MAX, |voters| voters.len() < 5)?;
    operator::kill(stage)?;
    settles_with(stage, &THREE)?;
    let (took, wait) = (begun.elapsed().as_secs_f64(), load.mark()?.as_secs_f64());
    stage.say(&format!(
        "three controllers after {took:.1} s, the operator killed on the way, longest wait of a \
         send {wait:.2} s"
    ));
    Ok(())
}

/// The first status that is settled names the voters, an active one of them, and nobody who is
/// behind. A later one may be from a moment in which a controller was slow.
fn settles_with(stage: &Stage<'_>, voters: &[i32]) -> Result<()> {
    let cluster = stage.settled_cluster(CLUSTER, CHANGED_MAX)?;
    let quorum = &cluster["status"]["quorum"];
    let leader = quorum["leaderId"].as_i64().and_then(|id| i32::try_from(id).ok());
    let is_whole = quorum["voters"] == json!(voters)
        && leader.is_some_and(|leader| voters.contains(&leader))
        && quorum["lagging"].as_array().is_none_or(Vec::is_empty);
    ensure!(is_whole, "the status shows the quorum as {quorum}");
    stage.say(&format!("status.quorum: {quorum}"));
    Ok(())
}

/// Voters came and went one by one, and there was a majority of them all the time.
fn check_voters(stage: &Stage<'_>, testimony: &Testimony) -> Result<()> {
    let (wait, usual) = (testimony.longest_wait(), testimony.usual_wait());
    stage.say(&format!(
        "{} changes of metadata, longest wait {:.2} s, usual one {:.2} s, active one after the \
         other: {:?}",
        testimony.changes(),
        wait.as_secs_f64(),
        usual.as_secs_f64(),
        testimony.leaders()
    ));
    let voters = voters(stage)?;
    let single = |pair: &[BTreeSet<i64>]| pair[0].symmetric_difference(&pair[1]).count() == 1;
    ensure!(voters.windows(2).all(single), "not one by one: {voters:?}");
    let sizes: Vec<usize> = voters.iter().map(BTreeSet::len).collect();
    ensure!(sizes == [3, 4, 5, 4, 3], "the voters were, one after the other, {voters:?}");
    let limit = WAIT_MAX.max(usual * TIMES_USUAL);
    ensure!(wait < limit, "no change of metadata was acknowledged for {wait:?}");
    Ok(())
}

/// Who voted, one set after the other, as Apache Kafka's own tool reads it in the log of a
/// controller that stayed: whoever asks the quorum may miss one.
fn voters(stage: &Stage<'_>) -> Result<Vec<BTreeSet<i64>>> {
    let claim = format!("data-{CLUSTER}-control-0");
    let volume = stage.kubectl(&["get", "pvc", &claim, "-o", "jsonpath={.spec.volumeName}"])?;
    let folder = stage.kubectl(&["get", "pv", &volume, "-o", "jsonpath={.spec.local.path}"])?;
    let log = Path::new(&folder).join("data/__cluster_metadata-0/00000000000000000000.log");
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

/// Ready all the time, and the status said when voters left.
fn check_status(states: &[Change<KafkaCluster>]) -> Result<()> {
    always_ready(states)?;
    let conditions =
        states.iter().filter_map(|state| Some(&state.object.status.as_ref()?.conditions));
    let mut reasons = conditions.filter_map(|conditions| reason(conditions, "Reconciling"));
    ensure!(reasons.any(|reason| reason == "ChangingVoters"), "the status never said it");
    Ok(())
}

/// The names and uids of the cluster's pods.
fn pods(stage: &Stage<'_>) -> Result<BTreeSet<String>> {
    let label = Brokers::new(stage, CLUSTER).label();
    let path = "jsonpath={range .items[*]}{.metadata.name} {.metadata.uid}\n{end}";
    let listed = stage.kubectl(&["get", "pods", "-l", &label, "-o", path])?;
    Ok(listed.lines().map(str::to_owned).collect())
}

fn manifest(controllers: usize) -> String {
    let pools = format!(
        "  - {{name: control, roles: [controller], replicas: {controllers}, \
         storage: {{size: 1Gi}}}}
  - {{name: brokers, roles: [broker], replicas: 3, firstNodeId: 10, storage: {{size: 1Gi}}}}\n"
    );
    cluster_of(CLUSTER, &pools)
}
