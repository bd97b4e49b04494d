//! The operator and the brokers of release 0.5.0 are upgraded under the load of a default
//! client, which sees delays but no errors.

pub(super) mod operator_only;
pub(super) mod round_trip;

use std::time::Duration;

use barnabas_testkit::artifacts::Binaries;
use barnabas_testkit::earlier_release::EarlierRelease;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::image::Image;
use barnabas_testkit::release::{self, LOCAL_REGISTRY};
use barnabas_testkit::{deployment, ensure};
use serde_json::{Value, json};

use crate::scenario::brokers::Brokers;
use crate::scenario::context::{Fixture, NO_DNS_WAIT, manifest, topic_manifest};
use crate::scenario::release_files;
use crate::scenario::user::User;

const CLUSTER: &str = "veteran";
const IMAGE: &str = "localhost/barnabas/broker:0.5.0";
const ROLLOUT_TIMEOUT: Duration = Duration::from_secs(480);

const RECORD: &str = "a record";

/// Uses an empty namespace, where no manifest is an update of the scenario's own resources.
fn accepts_manifests_of(fixture: &Fixture<'_>, release: &EarlierRelease) -> Result<()> {
    fixture.in_sibling("manifests", |empty| {
        for file in release.manifests()? {
            let file = file.display().to_string();
            empty.kubectl(&["apply", "--dry-run=server", "-f", &file]).context(&file)?;
        }
        Ok(())
    })
}

fn secure_listeners() -> Value {
    let authentication = json!({"type": "scram-sha-512"});
    json!([
        {"name": "clients", "port": 9092},
        {"name": "users", "port": 9093, "tls": true, "authentication": authentication},
    ])
}

fn create_user_and_produce<'a>(fixture: &'a Fixture<'a>) -> Result<User<'a>> {
    fixture.apply(&topic_manifest(CLUSTER, "orders", "  partitions: 1\n"))?;
    fixture.await_ready("kafkatopic/orders")?;
    let user = User::create(fixture, CLUSTER, "app", "scram-sha-512", "orders")?;
    user.send("orders", &format!("{RECORD}\n"))?;
    Ok(user)
}

fn verify_record(user: &User<'_>) -> Result<()> {
    let read = user.receive("orders")?;
    ensure!(read.trim() == RECORD, "unexpected records: {read:?}");
    Ok(())
}

/// Installs the prebuilt release if given, otherwise the checkout. Returns the broker image.
fn install_next(fixture: &Fixture<'_>) -> Result<String> {
    let Some(dir) = release_files::prebuilt_dir() else {
        deployment::load_images(fixture.local_cluster, &Binaries::build()?)?;
        deployment::install(&fixture.kubernetes, &[NO_DNS_WAIT])?;
        return Ok(deployment::BROKER_IMAGE.to_owned());
    };
    release_files::load(fixture.local_cluster, &dir)?;
    deployment::install_chart(
        &fixture.kubernetes,
        &dir.join(release::chart_file()),
        &[NO_DNS_WAIT],
    )?;
    release_files::images(&dir)?.into_iter().next().context("a release without images")
}

/// Installs release 0.5.0, and a cluster of three nodes with `spec`.
fn install_earlier(fixture: &Fixture<'_>, mut spec: Value) -> Result<EarlierRelease> {
    let release = EarlierRelease::build()?;
    let Binaries { broker, operator } = release.binaries();
    for (name, binary) in [("broker", broker), ("operator", operator)] {
        let (image, program) =
            (format!("{LOCAL_REGISTRY}/{name}:0.5.0"), format!("barnabas-{name}"));
        fixture.local_cluster.load(&Image::for_binary(&image, &binary, &program))?;
    }
    deployment::install_chart(&fixture.kubernetes, &release.chart(), &[NO_DNS_WAIT])?;
    spec["nodePools"] = json!([{"name": "brokers", "replicas": 3, "storage": {"size": "1Gi"}}]);
    spec["listeners"] = secure_listeners();
    fixture.apply(&manifest("KafkaCluster", CLUSTER, &spec))?;
    fixture.await_reconciled(CLUSTER, ROLLOUT_TIMEOUT)?;
    Brokers::new(fixture, CLUSTER).create_topic("")?;
    Ok(release)
}
