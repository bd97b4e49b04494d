//! External and in-cluster clients produce to and consume from every broker through each listener
//! type, using only a KafkaUser's Secret and the addresses in the status.

mod clients;
pub(super) mod conflicts;
mod routes;

use std::fs;
use std::net::Ipv4Addr;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{checkov, ensure, kafka, process};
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
    loadBalancerClass: example.com/private
    annotations: {scheme: internal, old: 'broker-{nodeId}'}
    bootstrap: {}
  - name: named
    port: 9098
    tls: true
    authentication: {type: scram-sha-512}
    type: sni
    advertisedHost: kafka-{nodeId}.example.org
    advertisedPort: 8443
    bootstrap: {host: kafka.example.org}
    gateway: gateways/public
    ingressClass: nginx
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
/// The cluster's resource types that checkov has rules for, except Secrets.
const OWNED_KINDS: &str = "pods,statefulsets,services,serviceaccounts,configmaps,networkpolicies,\
                    poddisruptionbudgets,ingresses";

/// One cluster with all types of listeners.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    routes::install(fixture)?;
    let port = fixture.local_cluster.slot().node_port().to_string();
    let listeners = LISTENERS.replace(LAPTOP_PORT, &port).replace("gateways", &fixture.namespace);
    fixture.apply(&cluster_with(CLUSTER, &listeners, THREE_NODE_POOL))?;
    for (number, endpoint) in (1..).zip(["0", "1", "2", "boot"]) {
        assign_load_balancer(fixture, endpoint, add_address(fixture, number)?)?;
    }
    // The brokers start meanwhile.
    Pod::load_image(fixture)?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    passes_checkov(fixture)?;
    let before = Brokers::new(fixture, CLUSTER).list()?;
    fixture.apply(&topic_manifest(CLUSTER, TOPIC, "  partitions: 3\n"))?;
    fixture.await_ready(&format!("kafkatopic/{TOPIC}"))?;
    let user = User::create(fixture, CLUSTER, USER, "scram-sha-512", TOPIC)?;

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
    for provider in routes::PROVIDERS {
        let _traefik = routes::traefik(fixture, provider)?;
        let servers = bootstrap_servers(fixture, "named")?;
        ensure!(servers == "kafka.example.org:8443", "the bootstrap address is {servers}");
        let is_routing = || outside.read(&servers).map(|_| true);
        fixture.kubernetes.until("Traefik has loaded its routes", READY_TIMEOUT, is_routing)?;
        for listener in ["world", "named"] {
            round_trip(fixture, listener, &outside)?;
            round_trip(fixture, listener, &pod)?;
        }
    }
    edit_annotations(fixture, &listeners)?;
    disable_ingresses(fixture, &listeners)?;

    let after = Brokers::new(fixture, CLUSTER).list()?;
    ensure!(after == before, "restarted: {before:?} became {after:?}");
    routes::uninstall(fixture)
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

fn bootstrap_servers(fixture: &Fixture<'_>, listener: &str) -> Result<String> {
    let status = fixture.get(&format!("kafkacluster/{CLUSTER}"))?["status"].clone();
    let mut listeners = status["listeners"].as_array().into_iter().flatten();
    let found = listeners.find(|found| found["name"] == listener).context(listener)?;
    Ok(found["bootstrapServers"].as_str().context("no addresses")?.to_owned())
}

/// Sends a record to each partition and reads all, with the addresses that the status has.
fn round_trip(fixture: &Fixture<'_>, listener: &str, client: &dyn Client) -> Result<()> {
    let servers = &bootstrap_servers(fixture, listener)?;
    let record = format!("{listener}-{}", kafka::now_ms());
    client.send(servers, &record)?;
    let read = client.read(servers)?;
    let count = read.lines().filter(|line| *line == record).count();
    ensure!(count == BROKERS.len(), "{count} records came back through {listener} at {servers}");
    fixture.log(&format!("{listener}: {servers}"));
    Ok(())
}

/// Returns a load balancer address. It is in the pod subnet, so an interface there must own it.
pub(super) fn add_address(fixture: &Fixture<'_>, number: u8) -> Result<Ipv4Addr> {
    let address = fixture.local_cluster.slot().load_balancer(number);
    let arguments = ["address", "replace", &format!("{address}/32"), "dev", "kube0"];
    process::output(fixture.local_cluster.command_in_namespace("ip").args(arguments))?;
    Ok(address)
}

/// Simulates a load balancer controller. kube-proxy does the forwarding.
fn assign_load_balancer(fixture: &Fixture<'_>, endpoint: &str, address: Ipv4Addr) -> Result<()> {
    assign_address(fixture, &format!("{CLUSTER}-{endpoint}-partners"), address)
}

pub(super) fn assign_address(fixture: &Fixture<'_>, name: &str, address: Ipv4Addr) -> Result<()> {
    let service = format!("service/{name}");
    fixture.kubernetes.until(&format!("{service} exists"), READY_TIMEOUT, || {
        Ok(fixture.kubernetes.get(&fixture.namespace, &service)?.is_some())
    })?;
    let patch = json!({"status": {"loadBalancer": {"ingress": [{"ip": address}]}}}).to_string();
    fixture.kubectl(&["patch", &service, "--subresource=status", "--type=merge", "-p", &patch])?;
    Ok(())
}

/// Renames an annotation in the spec, and checks that one added by hand survives.
fn edit_annotations(fixture: &Fixture<'_>, listeners: &str) -> Result<()> {
    let service = format!("service/{CLUSTER}-1-partners");
    fixture.kubectl(&["annotate", &service, "manual=kept"])?;
    fixture.apply(&cluster_with(CLUSTER, &listeners.replace("old:", "new:"), THREE_NODE_POOL))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    let service = fixture.get(&service)?;
    let annotations = &service["metadata"]["annotations"];
    let found = ["scheme", "old", "new", "manual"].map(|key| &annotations[key]);
    ensure!(json!(found) == json!(["internal", null, "broker-1", "kept"]), "found {annotations}");
    ensure!(service["spec"]["loadBalancerClass"] == "example.com/private", "found {service}");
    Ok(())
}

/// Runs the manual's laptop examples, with the port-forward in the background.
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
    let mut page = Page::open("docs/applications/laptop.md", DocTest::Outside)?;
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
