//! The operator and the brokers of the first release are upgraded under the load of a default
//! client, and nobody who sends or reads notices more than a wait.

use std::ops::RangeInclusive;
use std::time::Duration;

use barnabas_crds::KafkaCluster;
use k8s_openapi::api::core::v1::Pod;
use serde_json::json;

use crate::checkout::Binaries;
use crate::failure::{Context, Result};
use crate::first_release::FirstRelease;
use crate::image::Image;
use crate::scenario::brokers::{Brokers, Patience, THREE};
use crate::scenario::release_files;
use crate::scenario::stage::{READY_MAX, Stage, cluster_of, topic_of};
use crate::scenario::user::User;
use crate::scenario::watch::{Pods, Watch, always_ready};
use crate::{deployment, ensure, release};

const CLUSTER: &str = "veteran";
/// The images of the first release: those of this one are named as its chart expects.
const BROKER: &str = "localhost/barnabas/broker:first";
const OPERATOR: &str = "localhost/barnabas/operator:first";
/// helm goes on with the values of the release before, unless it is given some: these are those of
/// the chart.
const DEFAULTS: &[&str] = &["image.tag=", "brokerImage="];
/// How long all nodes may take, each up to four times.
const ROLLED_MAX: Duration = Duration::from_secs(480);

/// How often each node restarts: for the new image, which understands TLS, then to speak it, then
/// to speak nothing else.
const ROLLS: usize = 3;

/// Nodes of the first release, which know no TLS, meet others on their way to it. What the first
/// release accepted is accepted still.
pub(super) fn run(stage: &Stage<'_>) -> Result<()> {
    upgrade(stage, ROLLS..=ROLLS, || Ok(()))?;
    for file in FirstRelease::build()?.manifests()? {
        let file = file.display().to_string();
        stage.kubectl(&["apply", "--dry-run=server", "-f", &file]).context(&file)?;
    }
    Ok(())
}

/// Somebody does not wait for the end of the upgrade to ask for security. That takes one more
/// restart of nodes that were upgraded before.
pub(super) fn run_with_security(stage: &Stage<'_>) -> Result<()> {
    let authentication = json!({"type": "scram-sha-512"});
    let listeners = json!([
        {"name": "clients", "port": 9092},
        {"name": "users", "port": 9093, "tls": true, "authentication": authentication},
    ]);
    upgrade(stage, ROLLS..=ROLLS + 1, || stage.change(CLUSTER, &json!({"listeners": listeners})))?;
    stage.apply(&topic_of(CLUSTER, "orders", "  partitions: 1\n"))?;
    stage.ready("kafkatopic/orders")?;
    let user = User::create(stage, (CLUSTER, "app"), "scram-sha-512", "orders")?;
    user.send("orders", "a record\n")?;
    let read = user.receive("orders")?;
    ensure!(read.trim() == "a record", "{read:?} came back");
    Ok(())
}

/// Upgrades a cluster of three nodes that are brokers and controllers, and does something
/// `meanwhile`. Says how often each node may restart.
fn upgrade(
    stage: &Stage<'_>,
    restarts: RangeInclusive<usize>,
    meanwhile: impl FnOnce() -> Result<()>,
) -> Result<()> {
    install_first(stage)?;
    stage.apply(&cluster_of(CLUSTER, THREE))?;
    stage.settled(CLUSTER, READY_MAX)?;
    let brokers = Brokers::new(stage, CLUSTER);
    brokers.create_topic("")?;

    let pods: Watch<Pod> = Watch::start(&stage.kubernetes, &stage.namespace, &brokers.label())?;
    let states: Watch<KafkaCluster> = Watch::start(&stage.kubernetes, &stage.namespace, "")?;
    let mut load = brokers.load(Patience::Default)?;
    load.mark()?;
    let new = install_next(stage)?;
    stage.until_condition(CLUSTER, "Reconciling", "RollingUpdate", READY_MAX)?;
    meanwhile()?;
    let took = stage.settled(CLUSTER, ROLLED_MAX)?.as_secs_f64();
    brokers.whole(3)?;
    let wait = load.mark()?.as_secs_f64();
    stage.say(&format!("three nodes upgraded in {took:.1} s, longest wait {wait:.2} s"));
    brokers.judge(load)?;
    Pods::of(&pods.finish()?).each_replaced(3, &restarts)?;
    always_ready(&states.finish()?)?;
    let cluster = stage.get(&format!("kafkacluster/{CLUSTER}"))?;
    let image = cluster["status"]["image"].as_str();
    ensure!(image == Some(new.as_str()), "the brokers run {image:?}, not {new}");
    Ok(())
}

/// What `make release` has made, or else the checkout. Returns the image of its brokers.
fn install_next(stage: &Stage<'_>) -> Result<String> {
    let Some(folder) = release_files::given() else {
        deployment::load_into_bed(stage.bed, &Binaries::build()?)?;
        deployment::install(&stage.kubernetes, DEFAULTS)?;
        return Ok(deployment::BROKER_IMAGE.to_owned());
    };
    release_files::load(stage.bed, &folder)?;
    deployment::install_chart(&stage.kubernetes, &folder.join(release::chart_file()), DEFAULTS)?;
    release_files::images(&folder)?.into_iter().next().context("a release without images")
}

fn install_first(stage: &Stage<'_>) -> Result<()> {
    let first = FirstRelease::build()?;
    let Binaries { broker, operator } = first.binaries();
    stage.bed.load(&Image::of_binary(BROKER, &broker, "barnabas-broker"))?;
    stage.bed.load(&Image::of_binary(OPERATOR, &operator, "barnabas-operator"))?;
    let broker = format!("brokerImage={BROKER}");
    deployment::install_chart(&stage.kubernetes, &first.chart(), &["image.tag=first", &broker])
}
