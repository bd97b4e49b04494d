//! A running Strimzi cluster becomes a Barnabas cluster on the same volumes.

mod access;
mod clients;
mod command;
mod stand_in;
mod strimzi;

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{ensure, process};
use serde::Deserialize;
use serde_json::{Value, json};

use super::certificate_renewal::replace_cas;
use super::context::{Fixture, manifest};
use super::disaster_recovery::{apply_key, await_backup, await_phase, backup_spec};
use super::store::{self, Store};
use super::user::User;
use access::Access;
use clients::Clients;
use strimzi::Strimzi;

const CLUSTER: &str = "shop";
const TIMEOUT: Duration = Duration::from_mins(10);

/// One node forward, back, all forward, and confirmed, under clients that never restart.
pub(super) fn node_by_node(fixture: &Fixture<'_>) -> Result<()> {
    let printed = Strimzi::run(fixture, include_str!("adoption/secured.yaml"), |strimzi| {
        let mut clients = Clients::start(fixture)?;
        let access = Access::record(fixture, &access::SECURED, &[0, 1, 2])?;
        let mut check = |step: &str| {
            fixture.log(&format!("{step}: {}", clients.mark().context(step)?));
            access.compare().context(step)
        };
        check("under Strimzi")?;
        let before = essentials(fixture)?;
        command::ensure_blocked(fixture, "Strimzi is not paused")?;
        strimzi.pause()?;
        command::run(fixture, &[])?;
        ensure!(essentials(fixture)? == before, "the plan changed an object");

        command::run_interrupted(fixture, &["--nodes=1"])?;
        ensure_own_nodes(fixture, 1)?;
        check("one node forward")?;
        command::run_interrupted(fixture, &["--back"])?;
        ensure_own_nodes(fixture, 0)?;
        check("back")?;
        ensure_same(&essentials(fixture)?, &before, "")?;

        command::run_interrupted(fixture, &["--nodes=3"])?;
        ensure_own_nodes(fixture, 3)?;
        check("all nodes forward")?;
        let printed = command::run_interrupted(fixture, &["--confirm"])?;
        check("confirmed")?;
        strimzi.delete()?;
        fixture.apply(&printed)?;
        fixture.await_reconciled(CLUSTER, TIMEOUT)?;
        check("without Strimzi")?;
        ensure_same(&essentials(fixture)?, &before, "/uid")?;
        Ok(printed)
    })?;
    operate(fixture, &printed)
}

/// A cluster without authorization goes forward and back. Then its pods stop, and Barnabas's start.
pub(super) fn with_a_stop(fixture: &Fixture<'_>) -> Result<()> {
    Strimzi::run(fixture, include_str!("adoption/open.yaml"), |strimzi| {
        let access = Access::record(fixture, &access::OPEN, &[0, 1])?;
        let mut sent = String::new();
        let mut check = |step: &str| {
            sent += &format!("{step}\n");
            clients::exchange_through_load_balancers(fixture, &sent).context(step)?;
            access.compare().context(step)
        };
        check("under Strimzi")?;
        let before = essentials(fixture)?;
        strimzi.pause()?;
        for count in [1, 3] {
            command::run(fixture, &[&format!("--nodes={count}")])?;
            ensure_own_nodes(fixture, count)?;
            check(&format!("{count} forward"))?;
        }
        let mut spec = fixture.get(&format!("kafkacluster/{CLUSTER}"))?["spec"].take();
        command::run(fixture, &["--back"])?;
        check("back")?;
        ensure_same(&essentials(fixture)?, &before, "")?;

        strimzi.release()?;
        strimzi.delete()?;
        spec["adoption"].take();
        let id = spec["clusterId"].take();
        fixture.apply(&manifest("KafkaCluster", CLUSTER, &spec))?;
        fixture.until_condition(CLUSTER, "Stalled", "LayoutMismatch", TIMEOUT)?;
        fixture.kubectl(&["delete", "kafkacluster", CLUSTER])?;
        spec["clusterId"] = id;
        fixture.apply(&manifest("KafkaCluster", CLUSTER, &spec))?;
        strimzi.assign_load_balancers()?;
        fixture.await_reconciled(CLUSTER, TIMEOUT)?;
        // The brokers may have started before the bootstrap address was in their certificate.
        fixture.refresh_files(CLUSTER)?;
        clients::await_certificates(fixture, 2)?;
        check("after a stop")
    })
}

/// The adopted cluster scales, replaces its CAs, and is restored from a backup.
fn operate(fixture: &Fixture<'_>, printed: &str) -> Result<()> {
    let mut spec = documents(printed)?.swap_remove(0)["spec"].take();
    let store = Store::start(fixture)?;
    apply_key(fixture, "right")?;
    spec["nodePools"][0]["replicas"] = json!(5);
    spec["tieredStorage"] = store.spec("first", &backup_spec());
    fixture.apply(&manifest("KafkaCluster", CLUSTER, &spec))?;
    fixture.await_reconciled(CLUSTER, TIMEOUT)?;
    ensure_own_nodes(fixture, 5)?;
    fixture.log("scaled to 5 nodes");

    let mut admin = User::load(fixture, "admin")?;
    let orders = count_orders(&admin)?;
    replace_cas(fixture, CLUSTER, &mut [&mut User::load(fixture, "clerk")?], || admin.renew())?;
    ensure!(count_orders(&admin)? == orders, "the orders changed with the CAs");
    // Clients that mount Strimzi's Secrets have the new CAs too.
    Access::record(fixture, &access::SECURED[..4], &[0, 4])?;
    await_backup(fixture, CLUSTER)?;

    fixture.in_sibling("restored", |restored| {
        store::apply_credentials(restored, barnabas_testkit::seaweedfs::SECRET_KEY)?;
        apply_key(restored, "right")?;
        spec["tieredStorage"] = store.spec("second", &backup_spec());
        spec["clusterId"].take();
        spec["restoreFrom"] = json!({"url": store::url("first")});
        restored.apply(&manifest("KafkaCluster", CLUSTER, &spec))?;
        await_phase(restored, CLUSTER, &["Independent"])?;
        let user = documents(printed)?.into_iter().find(|it| it["metadata"]["name"] == "admin");
        restored.apply(&manifest("KafkaUser", "admin", &user.context("no admin")?["spec"]))?;
        let found = count_orders(&User::load(restored, "admin")?)?;
        ensure!(found == orders, "restored {found} of {orders} orders");
        restored.kubectl(&["delete", "kafkacluster", CLUSTER]).map(drop)
    })
}

fn count_orders(user: &User<'_>) -> Result<usize> {
    let count = process::output(user.kcat()?.args(["-Cqe", "-t", "orders"]))?.lines().count();
    ensure!(count > 0, "there are no orders");
    Ok(count)
}

fn documents(text: &str) -> Result<Vec<Value>> {
    serde_yaml::Deserializer::from_str(text).map(|it| Ok(Value::deserialize(it)?)).collect()
}

fn list(fixture: &Fixture<'_>, kinds: &str) -> Result<Vec<Value>> {
    let mut list: Value = serde_json::from_str(&fixture.kubectl(&["get", kinds, "-o", "json"])?)?;
    Ok(serde_json::from_value(list["items"].take())?)
}

fn text<'a>(object: &'a Value, pointer: &str) -> &'a str {
    object.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

fn ensure_own_nodes(fixture: &Fixture<'_>, expected: usize) -> Result<()> {
    let is_own = |pod: &&Value| text(pod, "/metadata/ownerReferences/0/kind") == "StatefulSet";
    let found = list(fixture, "pods")?.iter().filter(is_own).count();
    ensure!(found == expected, "Barnabas runs {found} nodes, not {expected}");
    Ok(())
}

/// The PVCs, Services, CAs and user Secrets, with the fields that going back must restore.
fn essentials(fixture: &Fixture<'_>) -> Result<BTreeMap<String, Value>> {
    let mut found = BTreeMap::new();
    for object in list(fixture, "pvc,services,secrets")? {
        let (kind, name) = (text(&object, "/kind"), text(&object, "/metadata/name"));
        let metadata = &object["metadata"];
        let is_of_user = metadata["labels"]["strimzi.io/kind"] == "KafkaUser";
        let is_ca = name.trim_end_matches("-cert").ends_with("-ca");
        if kind != "Secret" || is_ca || is_of_user || !name.starts_with(CLUSTER) {
            let fields = json!({
                "uid": metadata["uid"], "labels": metadata["labels"], "spec": object["spec"],
                "annotations": metadata["annotations"], "owners": metadata["ownerReferences"],
            });
            found.insert(format!("{kind}/{name}"), fields);
        }
    }
    Ok(found)
}

/// Compares the field at `pointer` of each object that existed `before`.
fn ensure_same(
    now: &BTreeMap<String, Value>,
    before: &BTreeMap<String, Value>,
    pointer: &str,
) -> Result<()> {
    for (name, object) in before {
        let (found, expected) =
            (now.get(name).and_then(|it| it.pointer(pointer)), object.pointer(pointer));
        ensure!(found == expected, "{name} is {}, and was {}", json!(found), json!(expected));
    }
    Ok(())
}
