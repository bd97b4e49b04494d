//! External and in-cluster clients produce to and consume from every broker through each listener
//! type, using only a KafkaUser's Secret and the addresses in the status.

mod clients;
mod routes;

use std::fs;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{checkov, ensure, gateway_api, kafka, process};
use serde_json::json;

use crate::docs::{DocTest, Page, Shell};
use crate::scenario::brokers::{Brokers, THREE_NODE_POOL};
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with, topic_manifest};
use crate::scenario::user::User;
use clients::{Client, Outside, Pod};

const CLUSTER: &str = "reached";
const TOPIC: &str = "orders";
const USER: &str = "app";
/// The ids of the brokers, each of which leads a partition.
const BROKERS: [u8; 3] = [0, 1, 2];
/// The port in the documentation's laptop example. Each test cluster substitutes its own.
const LAPTOP_PORT: &str = "30050";
const LISTENERS: &str = "  - {name: clients, port: 9092}
  - {name: office, port: 9094, tls: true, authentication: {type: scram-sha-512}, type: nodePort}
  - name: laptop
    port: 30050
    tls: true
    authentication: {type: scram-sha-512}
    type: nodePort
    host: localhost
  - name: partners
    port: 9095
    tls: true
    authentication: {type: scram-sha-512}
    type: loadBalancer
  - name: world
    port: 9096
    tls: true
    authentication: {type: scram-sha-512}
    type: sni
    host: kafka.example.com
    gateway: gateways/public
    ingressClass: nginx
  - {name: inside, port: 9097, tls: true, authentication: {type: scram-sha-512}}
";
/// The spec line that enables Ingresses.
const INGRESS_CLASS: &str = "    ingressClass: nginx\n";
const ROUTES_CRD: &str = "crd/tlsroutes.gateway.networking.k8s.io";
/// The cluster's resource types that checkov has rules for, except Secrets.
const OWNED_KINDS: &str = "pods,statefulsets,services,serviceaccounts,configmaps,networkpolicies,\
                    poddisruptionbudgets,ingresses";

/// One cluster with all types of listeners.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.kubernetes.apply_path(&fixture.namespace, &gateway_api::tls_routes()?)?;
    fixture.kubectl(&["wait", ROUTES_CRD, "--for=condition=Established", "--timeout=30s"])?;
    let port = fixture.local_cluster.slot().node_port().to_string();
    let listeners = LISTENERS.replace(LAPTOP_PORT, &port);
    fixture.apply(&cluster_with(CLUSTER, &listeners, THREE_NODE_POOL))?;
    assign_load_balancers(fixture)?;
    // The brokers start meanwhile.
    Pod::load_image(fixture)?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    passes_checkov(fixture)?;
    let before = Brokers::new(fixture, CLUSTER).list()?;
    fixture.apply(&topic_manifest(CLUSTER, TOPIC, "  partitions: 3\n"))?;
    fixture.await_ready(&format!("kafkatopic/{TOPIC}"))?;
    let user = User::create(fixture, (CLUSTER, USER), "scram-sha-512", TOPIC)?;

    // The Secret has the addresses of the first listener. The CLI needs the last one.
    let mut list = fixture.barnabas()?;
    list.args(["-c", CLUSTER, "--user", USER, "topic", "list", "--output", "name"]);
    let listed = process::output(&mut list)?;
    ensure!(listed.trim() == TOPIC, "{USER} sees the topics {listed:?}");

    let outside = Outside::new(fixture, &user)?;
    let pod = Pod::start(fixture, USER)?;
    round_trip(fixture, "inside", &pod)?;
    for listener in ["office", "partners"] {
        round_trip(fixture, listener, &outside)?;
        round_trip(fixture, listener, &pod)?;
    }
    run_doc_examples(fixture, &outside)?;
    for start in [routes::gateway, routes::ingress_controller] {
        let _router = start(fixture)?;
        round_trip(fixture, "world", &outside)?;
        round_trip(fixture, "world", &pod)?;
    }
    disable_ingresses(fixture, &listeners)?;

    let after = Brokers::new(fixture, CLUSTER).list()?;
    ensure!(after == before, "restarted: {before:?} became {after:?}");
    // Do not wait: the operator recreates routes until the cluster is deleted, which happens last.
    fixture.kubectl(&["delete", ROUTES_CRD, "--wait=false"]).map(|_| ())
}

/// Checks the live objects against the same checkov rules as the manifests.
fn passes_checkov(fixture: &Fixture<'_>) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let file = dir.path().join("objects.yaml");
    let label = format!("kafka.barnabas.dev/cluster={CLUSTER}");
    fs::write(&file, fixture.kubectl(&["get", OWNED_KINDS, "-l", &label, "-o", "yaml"])?)?;
    let printed = process::output(checkov::check()?.arg("-f").arg(&file))?;
    let counts = printed.lines().find(|line| line.starts_with("Passed checks: "));
    let counts = counts.filter(|counts| !counts.starts_with("Passed checks: 0,"));
    let counts = counts.context("checkov ran no checks")?;
    fixture.log(&format!("checkov: {counts}"));
    Ok(())
}

/// Sends a record to each partition and reads all, with the addresses that the status has.
fn round_trip(fixture: &Fixture<'_>, listener: &str, client: &dyn Client) -> Result<()> {
    let status = fixture.get(&format!("kafkacluster/{CLUSTER}"))?["status"].clone();
    let mut listeners = status["listeners"].as_array().into_iter().flatten();
    let found = listeners.find(|found| found["name"] == listener).context(listener)?;
    let servers = found["bootstrapServers"].as_str().context("no addresses")?;
    let record = format!("{listener}-{}", kafka::now_ms());
    client.send(servers, &record)?;
    let read = client.read(servers)?;
    let count = read.lines().filter(|line| *line == record).count();
    ensure!(count == BROKERS.len(), "{count} records came back through {listener} at {servers}");
    fixture.log(&format!("{listener}: {servers}"));
    Ok(())
}

/// Simulates a load balancer controller. kube-proxy does the forwarding.
fn assign_load_balancers(fixture: &Fixture<'_>) -> Result<()> {
    for id in BROKERS {
        let service = format!("service/{CLUSTER}-{id}-partners");
        fixture.kubernetes.until(&format!("{service} exists"), READY_TIMEOUT, || {
            Ok(fixture.kubernetes.get(&fixture.namespace, &service)?.is_some())
        })?;
        let address = fixture.local_cluster.slot().load_balancer(id + 1).to_string();
        // The address is in the pod subnet, so an interface there must own it.
        let arguments = ["address", "replace", &format!("{address}/32"), "dev", "kube0"];
        process::output(fixture.local_cluster.command_in_namespace("ip").args(arguments))?;
        let status = json!({"status": {"loadBalancer": {"ingress": [{"ip": address}]}}});
        let patch = status.to_string();
        fixture.kubectl(&[
            "patch",
            &service,
            "--subresource=status",
            "--type=merge",
            "-p",
            &patch,
        ])?;
    }
    Ok(())
}

/// Runs the examples of docs/outside.md, with its port-forward in the background.
fn run_doc_examples(fixture: &Fixture<'_>, client: &dyn Client) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let port = fixture.local_cluster.slot().node_port();
    let substitutions = [
        ("-n kafka", format!("-n {}", fixture.namespace)),
        ("service/events", format!("service/{CLUSTER}")),
        ("orders-app", USER.to_owned()),
        (LAPTOP_PORT, port.to_string()),
    ];
    let shell = Shell::new(dir.path(), substitutions.into());
    shell.install_for(fixture.local_cluster, "kubectl")?;
    let mut page = Page::open("docs/outside.md", DocTest::Outside)?;
    let forwarded = page.start(&shell, "port-forward")?;
    for id in BROKERS {
        forwarded.await_port(port + u16::from(id))?;
    }
    round_trip(fixture, "laptop", client)?;
    page.run(&shell, "get secret")?;
    let read = page.run(&shell, "echo hello | kcat")?;
    ensure!(read.lines().any(|line| line == "hello"), "the page reads {read:?}");
    page.finish()
}

/// Removes `ingressClass` and checks that the Ingresses are deleted.
fn disable_ingresses(fixture: &Fixture<'_>, listeners: &str) -> Result<()> {
    fixture.apply(&cluster_with(
        CLUSTER,
        &listeners.replace(INGRESS_CLASS, ""),
        THREE_NODE_POOL,
    ))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    let left = fixture.kubectl(&["get", "ingresses", "-o", "name"])?;
    ensure!(left.trim().is_empty(), "leftover Ingresses: {left}");
    Ok(())
}
