//! The operator and the brokers of an earlier release are upgraded under the load of a default
//! client, which sees delays but no errors.

mod extensions;
pub(super) mod rollback;
pub(super) mod round_trip;

use std::ops::RangeInclusive;
use std::time::Duration;

use barnabas_crds::KafkaCluster;
use barnabas_testkit::artifacts::Binaries;
use barnabas_testkit::earlier_release::{EarlierRelease, V0_1_0, V0_2_0, V0_3_0};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::image::Image;
use barnabas_testkit::release::LOCAL_REGISTRY;
use barnabas_testkit::{deployment, ensure, release};
use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};

use crate::scenario::brokers::{Brokers, ClientTimeout, THREE_NODE_POOL};
use crate::scenario::chart_lifecycle::check_connect_permissions;
use crate::scenario::client_stalls::compare_producers;
use crate::scenario::context::{
    Fixture, NO_DNS_WAIT, READY_TIMEOUT, cluster_with_pools, topic_manifest,
};
use crate::scenario::release_files;
use crate::scenario::tenant::Tenant;
use crate::scenario::user::User;
use crate::scenario::watch::{PodHistory, Watch, ensure_always_ready};

const CLUSTER: &str = "veteran";
/// Timeout for up to four restarts of every node.
const ROLLOUT_TIMEOUT: Duration = Duration::from_secs(480);

/// Restarts of each 0.1.0 node: for the new image, to start using TLS, and to require it.
const ROLLS_FROM_0_1_0: usize = 3;
const IMAGE_0_3_0: &str = "localhost/barnabas/broker:0.3.0";
const RECORD: &str = "a record";

/// Nodes of 0.1.0 have no TLS, and must replicate with upgraded nodes until all use it.
pub(super) fn from_0_1_0(fixture: &Fixture<'_>) -> Result<()> {
    let release = install_earlier(fixture, "0.1.0", V0_1_0)?;
    upgrade(fixture, ROLLS_FROM_0_1_0..=ROLLS_FROM_0_1_0, || Ok(()))?;
    accepts_manifests_of(fixture, &release)
}

/// Security is enabled during the upgrade, which restarts already upgraded nodes once more.
pub(super) fn from_0_1_0_with_security(fixture: &Fixture<'_>) -> Result<()> {
    install_earlier(fixture, "0.1.0", V0_1_0)?;
    upgrade(fixture, ROLLS_FROM_0_1_0..=ROLLS_FROM_0_1_0 + 1, || enable_security(fixture))?;
    verify_record(&create_user_and_produce(fixture)?)
}

/// The credentials, ACLs and certificates that 0.2.0 created still work after one rolling restart.
pub(super) fn from_0_2_0(fixture: &Fixture<'_>) -> Result<()> {
    let release = install_earlier(fixture, "0.2.0", V0_2_0)?;
    enable_security(fixture)?;
    fixture.await_reconciled(CLUSTER, ROLLOUT_TIMEOUT)?;
    let user = create_user_and_produce(fixture)?;
    upgrade(fixture, 1..=1, || Ok(()))?;
    let expected = json!({"current": "4.3-IV0", "available": "4.4-IV2"});
    fixture.kubernetes.until(
        "metadata.version is kept, and can be raised",
        READY_TIMEOUT,
        || {
            Ok(fixture.get(&format!("kafkacluster/{CLUSTER}"))?["status"]["metadataVersion"]
                == expected)
        },
    )?;
    verify_record(&user)?;
    accepts_manifests_of(fixture, &release)?;
    enable_registry(fixture)?;
    check_connect_permissions(fixture, CLUSTER)
}

/// Neither the new operator nor the new brokers fail a send, or change an ACL or a quota.
pub(super) fn from_0_3_0(fixture: &Fixture<'_>) -> Result<()> {
    let release = install_earlier(fixture, "0.3.0", V0_3_0)?;
    let cluster = format!("kafkacluster/{CLUSTER}");
    let mut spec = fixture.get(&cluster)?["spec"].take();
    spec["image"] = json!(IMAGE_0_3_0);
    spec["nodePools"][0]["storage"]["deleteClaim"] = json!(true);
    fixture.patch_spec(CLUSTER, &spec)?;
    enable_security(fixture)?;
    fixture.await_reconciled(CLUSTER, ROLLOUT_TIMEOUT)?;
    let user = create_user_and_produce(fixture)?;
    let brokers = Brokers::new(fixture, CLUSTER);
    brokers.create_topic("")?;
    fixture.in_sibling("shop", |shop| {
        let tenant = Tenant { owner: fixture, shop, cluster: CLUSTER };
        let app = tenant.onboard()?;
        let access = tenant.access()?;
        let image = upgrade_operator(fixture, &release, &user)?;
        tenant.ensure_access(&access).context("the operator's upgrade")?;
        brokers.await_healthy(3)?;
        compare_producers(fixture, CLUSTER, "the upgrade", || {
            fixture.patch_spec(CLUSTER, &json!({"image": image}))?;
            let status = &fixture.await_reconciled_cluster(CLUSTER, ROLLOUT_TIMEOUT)?["status"];
            ensure!(status["image"] == image, "the brokers run {}, not {image}", status["image"]);
            Ok(())
        })?;
        tenant.ensure_access(&access).context("the brokers' upgrade")?;
        extensions::enable_and_roll_back(&tenant, &app)
    })
}

/// Upgrading only the operator restarts no broker, and takes the PVCs away from the StatefulSet.
/// Returns the new broker image.
fn upgrade_operator(
    fixture: &Fixture<'_>,
    release: &EarlierRelease,
    user: &User<'_>,
) -> Result<String> {
    let brokers = Brokers::new(fixture, CLUSTER);
    let (before, load) = (brokers.list()?, brokers.load(ClientTimeout::Default)?);

    let await_owner = || {
        let owners = "jsonpath={.items[*].metadata.ownerReferences[*].kind}";
        fixture.kubernetes.until("the KafkaCluster owns the PVCs", READY_TIMEOUT, || {
            Ok(fixture
                .kubectl(&["get", "pvc", "-o", owners])?
                .split_whitespace()
                .eq(["KafkaCluster"; 3]))
        })
    };
    install_next(fixture)?;
    await_owner()?;

    // The rollback of the upgrade guide. Without any value, Helm would reuse the newer ones.
    deployment::install_chart(&fixture.kubernetes, &release.chart(), &["replicas=1"])?;
    fixture.kubernetes.until("0.3.0 has taken over", READY_TIMEOUT, || {
        let set = fixture.get(&format!("statefulset/{CLUSTER}-brokers"))?;
        Ok(set["spec"]["persistentVolumeClaimRetentionPolicy"]["whenDeleted"] == "Delete")
    })?;
    for claim in fixture.kubectl(&["get", "pvc", "-o", "name"])?.lines() {
        let patch = r#"{"metadata": {"ownerReferences": null}}"#;
        fixture.kubectl(&["patch", claim, "--type=merge", "-p", patch])?;
    }
    // A dynamic config only applies if the operator recognizes the PVCs.
    fixture.patch_spec(CLUSTER, &json!({"config": {"message.max.bytes": 2_000_000}}))?;
    fixture.await_reconciled(CLUSTER, ROLLOUT_TIMEOUT)?;

    let image = install_next(fixture)?;
    await_owner()?;
    // A new generation shows when the new operator has finished.
    fixture.patch_spec(CLUSTER, &json!({"rollout": {"soakSeconds": 1}}))?;
    fixture.await_reconciled(CLUSTER, ROLLOUT_TIMEOUT)?;
    accepts_manifests_of(fixture, release)?;
    ensure!(brokers.list()? == before, "the upgrade restarted a broker");
    brokers.verify(load)?;

    fixture.kubectl(&["delete", "statefulsets", "--all", "--cascade=foreground"])?;
    fixture
        .kubernetes
        .until("the record is readable", ROLLOUT_TIMEOUT, || verify_record(user).map(|()| true))?;
    fixture.await_reconciled(CLUSTER, ROLLOUT_TIMEOUT)?;
    Ok(image)
}

/// The upgraded chart must provide the CRD and its RBAC rules, and old Secrets must get the URL.
fn enable_registry(fixture: &Fixture<'_>) -> Result<()> {
    let schema = json!({
        "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": "KafkaSchema",
        "metadata": {"name": "orders-key"},
        "spec": {"clusterRef": {"name": CLUSTER}, "schema": "\"long\""},
    });
    fixture.apply(&schema.to_string())?;
    fixture.patch_spec(CLUSTER, &json!({"schemaRegistry": {}}))?;
    fixture.await_reconciled(CLUSTER, ROLLOUT_TIMEOUT)?;
    fixture.await_ready("kafkaschema/orders-key")?;
    let has_url = || Ok(fixture.get("secret/app")?["data"]["schema.registry.url"].is_string());
    fixture.kubernetes.until("the Secret has the registry's URL", READY_TIMEOUT, has_url).map(drop)
}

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

fn enable_security(fixture: &Fixture<'_>) -> Result<()> {
    fixture.patch_spec(CLUSTER, &json!({"listeners": secure_listeners()}))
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

/// Upgrades the operator, and with it the cluster, under load. `meanwhile` runs once the rolling
/// update has begun. `restarts` is how often each node may restart.
fn upgrade(
    fixture: &Fixture<'_>,
    restarts: RangeInclusive<usize>,
    meanwhile: impl FnOnce() -> Result<()>,
) -> Result<()> {
    let brokers = Brokers::new(fixture, CLUSTER);
    brokers.create_topic("")?;

    let pods: Watch<Pod> = Watch::start(&fixture.kubernetes, &fixture.namespace, &brokers.label())?;
    let states: Watch<KafkaCluster> = Watch::start(&fixture.kubernetes, &fixture.namespace, "")?;
    let mut load = brokers.load(ClientTimeout::Default)?;
    load.mark()?;
    let new = install_next(fixture)?;
    fixture.until_condition(CLUSTER, "Reconciling", "RollingUpdate", READY_TIMEOUT)?;
    meanwhile()?;
    let took = fixture.await_reconciled(CLUSTER, ROLLOUT_TIMEOUT)?.as_secs_f64();
    brokers.await_healthy(3)?;
    let wait = load.mark()?.as_secs_f64();
    fixture.log(&format!("three nodes upgraded in {took:.1} s, longest wait {wait:.2} s"));
    brokers.verify(load)?;
    PodHistory::from_events(&pods.finish()?).ensure_each_replaced(3, &restarts)?;
    ensure_always_ready(&states.finish()?)?;
    let cluster = fixture.get(&format!("kafkacluster/{CLUSTER}"))?;
    let image = cluster["status"]["image"].as_str();
    ensure!(image == Some(new.as_str()), "the brokers run {image:?}, not {new}");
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

/// Installs the release of `commit` with the chart's defaults, and a cluster of three nodes.
fn install_earlier(fixture: &Fixture<'_>, version: &str, commit: &str) -> Result<EarlierRelease> {
    let release = EarlierRelease::build(commit)?;
    load_images(fixture, version, &release)?;
    deployment::install_chart(&fixture.kubernetes, &release.chart(), &[])?;
    fixture.apply(&cluster_with_pools(CLUSTER, THREE_NODE_POOL))?;
    fixture.await_reconciled(CLUSTER, ROLLOUT_TIMEOUT)?;
    Ok(release)
}

fn load_images(fixture: &Fixture<'_>, version: &str, release: &EarlierRelease) -> Result<()> {
    let Binaries { broker, operator } = release.binaries();
    for (name, binary) in [("broker", broker), ("operator", operator)] {
        let (image, program) =
            (format!("{LOCAL_REGISTRY}/{name}:{version}"), format!("barnabas-{name}"));
        fixture.local_cluster.load(&Image::for_binary(&image, &binary, &program))?;
    }
    Ok(())
}
