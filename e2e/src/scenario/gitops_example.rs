//! Applies `examples/gitops` as its Argo CD Applications would. Checks the backups, the teams'
//! isolation and the preview overlay.

use std::fs;
use std::path::Path;

use barnabas_testkit::deployment::BROKER_IMAGE;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::seaweedfs::{ACCESS_KEY, SECRET_KEY};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::scenario::context::{Fixture, READY_TIMEOUT};
use crate::scenario::store::{Store, url};
use crate::scenario::user::User;

/// The namespaces of the example's teams.
const SHOP: &str = "shop";
const BILLING: &str = "billing";
const CLUSTER: &str = "kafkacluster/events";

pub(super) fn run(platform: &Fixture<'_>) -> Result<()> {
    let store = Store::start(platform)?;
    platform.in_sibling(SHOP, |shop| {
        platform.in_sibling(BILLING, |billing| {
            // The teams' topic prefixes change with their namespaces.
            let rename = |text: &str| {
                text.replace("namespace: kafka", &format!("namespace: {}", platform.namespace))
                    .replace("name: kafka\n", &format!("name: {}\n", platform.namespace))
                    .replace(SHOP, &shop.namespace)
                    .replace(BILLING, &billing.namespace)
            };
            let repository = tempfile::tempdir()?;
            let example = barnabas_testkit::repository().join("examples/gitops");
            copy(&example, repository.path(), &rename)?;
            configure(&repository.path().join("platform"), &store)?;
            sync(platform, repository.path())?;
            platform.await_object(CLUSTER, "has a backup with credentials", |it| {
                it["status"]["tieredStorage"]["lastBackup"]["includesCredentials"] == true
            })?;
            check_isolation(shop, billing)?;
            check_preview(shop, repository.path())
        })
    })
}

/// Sets the image, the bucket and the Secrets, as the example's README asks.
fn configure(platform: &Path, store: &Store) -> Result<()> {
    let file = platform.join("cluster.yaml");
    let mut cluster = fs::read_to_string(&file)?;
    for (old, new) in [
        ("registry.example.com/barnabas/broker:VERSION", BROKER_IMAGE.to_owned()),
        ("s3://example-kafka/events", url("events")),
        ("region: eu-central-1", format!("endpoint: {}", store.proxy.endpoint())),
        ("intervalSeconds: 300", "intervalSeconds: 20".to_owned()),
    ] {
        ensure!(cluster.contains(old), "the example lacks {old}");
        cluster = cluster.replace(old, &new);
    }
    fs::write(file, cluster)?;
    let entries = format!("AWS_ACCESS_KEY_ID={ACCESS_KEY}\nAWS_SECRET_ACCESS_KEY={SECRET_KEY}\n");
    fs::write(platform.join("bucket.env"), entries)?;
    fs::write(platform.join("backup.key"), "test".repeat(8))?;
    Ok(())
}

/// Copies a directory, and applies `rename` to the names and contents of its files.
fn copy(from: &Path, to: &Path, rename: &dyn Fn(&str) -> String) -> Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(rename(&entry.file_name().to_string_lossy()));
        if entry.path().is_dir() {
            copy(&entry.path(), &target, rename)?;
        } else {
            fs::write(target, rename(&fs::read_to_string(entry.path())?))?;
        }
    }
    Ok(())
}

/// Applies the path of every Application, and then waits until all Kafka resources are Ready.
fn sync(platform: &Fixture<'_>, repository: &Path) -> Result<()> {
    let kubernetes = &platform.kubernetes;
    let path = |dir: &str| repository.join(dir).display().to_string();
    let argo_cd = kubernetes.kubectl(&["kustomize", &path("argocd")])?;
    let mut applications = Vec::new();
    for document in serde_yaml::Deserializer::from_str(&argo_cd) {
        let object = Value::deserialize(document)?;
        if object["kind"] == "Application" {
            applications.push(object["spec"].clone());
        }
    }
    // The teams' namespaces exist already, so any order must work.
    let mut resources = Vec::new();
    for spec in &applications {
        let dir = spec["source"]["path"].as_str().context("no source path")?;
        let namespace = spec["destination"]["namespace"].as_str().context("no destination")?;
        let applied = kubernetes.kubectl(&["apply", "-k", &path(dir), "-o", "name"])?;
        let names = applied.lines().filter(|name| name.contains(".kafka.barnabas.dev/"));
        resources.extend(names.map(|name| (namespace, name.to_owned())));
    }
    // A cluster needs the most time, and the other resources wait for it.
    kubernetes.wait(&platform.namespace, CLUSTER, "Ready", 3 * READY_TIMEOUT)?;
    for (namespace, name) in &resources {
        kubernetes.wait(namespace, name, "Ready", READY_TIMEOUT)?;
    }
    platform.log(&format!("{} resources are Ready", resources.len()));
    Ok(())
}

fn check_isolation(shop: &Fixture<'_>, billing: &Fixture<'_>) -> Result<()> {
    let orders = format!("{}.public.orders", shop.namespace);
    let carts = format!("{}.carts", shop.namespace);
    let invoices = format!("{}.invoices", billing.namespace);
    let (checkout, invoicer) = (User::load(shop, "checkout")?, User::load(billing, "invoicer")?);
    for (writer, reader, topic) in [
        (&checkout, &checkout, &carts),
        (&checkout, &invoicer, &orders),
        (&invoicer, &invoicer, &invoices),
    ] {
        writer.send(topic, "allowed\n")?;
        let received = reader.receive(topic)?;
        ensure!(received == "allowed\n", "{topic} has {received:?}");
    }
    for (user, topic) in [(&invoicer, &carts), (&invoicer, &orders), (&checkout, &invoices)] {
        ensure!(user.send(topic, "denied\n").is_err(), "another team can write {topic}");
    }
    ensure!(checkout.receive(&invoices).is_err(), "another team can read {invoices}");

    // A team cannot grant itself access either.
    let acl = json!({"topics": [carts], "operations": ["Read"]});
    let patch = json!([{"op": "add", "path": "/spec/acls/-", "value": acl}]).to_string();
    billing.kubectl(&["patch", "kafkauser", "invoicer", "--type=json", "-p", &patch])?;
    billing.await_rejected("kafkauser/invoicer", "AclPrefix")?;
    ensure!(invoicer.receive(&carts).is_err(), "another team can read {carts}");
    Ok(())
}

/// A second preview in a namespace of the same name must not find the first one's records.
fn check_preview(shop: &Fixture<'_>, repository: &Path) -> Result<()> {
    for record in ["first\n", "second\n"] {
        shop.in_sibling("preview", |preview| {
            let overlay = repository.join("teams").join(&preview.namespace);
            preview.kubernetes.kubectl(&["apply", "-k", &overlay.display().to_string()])?;
            let carts = format!("{}.carts", preview.namespace);
            preview.await_ready(&format!("kafkatopic/{carts}"))?;
            preview
                .await_ready(&format!("kafkaschema/{}.public.orders-value", preview.namespace))?;
            let checkout = User::load(preview, "checkout")?;
            checkout.send(&carts, record)?;
            let received = checkout.receive(&carts)?;
            ensure!(received == record, "{carts} has {received:?}");
            Ok(())
        })?;
    }
    Ok(())
}
