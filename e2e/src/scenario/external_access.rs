//! Clients outside of the pod network and in a pod send to every broker and read from it, by each
//! type of listener, with nothing but the Secret of a KafkaUser and the addresses in the status.

mod clients;
mod routes;

use std::fs;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{checkov, ensure, gateway_api, kafka, process};
use serde_json::json;

use crate::docs::{Desk, Page, Reader};
use crate::scenario::brokers::{Brokers, THREE};
use crate::scenario::context::{READY_MAX, Stage, cluster_with, topic_of};
use crate::scenario::user::User;
use clients::{Client, Outside, Pod};

const CLUSTER: &str = "reached";
const TOPIC: &str = "orders";
const USER: &str = "app";
/// The ids of the brokers, each of which leads a partition.
const BROKERS: [u8; 3] = [0, 1, 2];
/// The port of the page for a laptop. Beds that live side by side have others.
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
/// What asks for Ingresses.
const INGRESS_CLASS: &str = "    ingressClass: nginx\n";
const ROUTES_CRD: &str = "crd/tlsroutes.gateway.networking.k8s.io";
/// What a cluster is made of, as far as checkov has rules for it. Secrets are left out.
const MADE: &str = "pods,statefulsets,services,serviceaccounts,configmaps,networkpolicies,\
                    poddisruptionbudgets,ingresses";

/// One cluster with all types of listeners.
pub(super) fn run(stage: &Stage<'_>) -> Result<()> {
    stage.kubernetes.apply_path(&stage.namespace, &gateway_api::tls_routes()?)?;
    stage.kubectl(&["wait", ROUTES_CRD, "--for=condition=Established", "--timeout=30s"])?;
    let port = stage.bed.slot().node_port().to_string();
    let listeners = LISTENERS.replace(LAPTOP_PORT, &port);
    stage.apply(&cluster_with(CLUSTER, &listeners, THREE))?;
    give_load_balancers(stage)?;
    // The brokers start meanwhile.
    Pod::load_image(stage)?;
    stage.settled(CLUSTER, READY_MAX)?;
    passes_checkov(stage)?;
    let before = Brokers::new(stage, CLUSTER).list()?;
    stage.apply(&topic_of(CLUSTER, TOPIC, "  partitions: 3\n"))?;
    stage.ready(&format!("kafkatopic/{TOPIC}"))?;
    let user = User::create(stage, (CLUSTER, USER), "scram-sha-512", TOPIC)?;

    // The Secret has the addresses of the first listener. The command line needs the last one.
    let mut list = stage.barnabas()?;
    list.args(["-c", CLUSTER, "--user", USER, "topic", "list", "--output", "name"]);
    let listed = process::output(&mut list)?;
    ensure!(listed.trim() == TOPIC, "{USER} sees the topics {listed:?}");

    let outside = Outside::new(stage, &user)?;
    let pod = Pod::start(stage, USER)?;
    through(stage, "inside", &pod)?;
    for listener in ["office", "partners"] {
        through(stage, listener, &outside)?;
        through(stage, listener, &pod)?;
    }
    follow_the_page(stage, &outside)?;
    for start in [routes::gateway, routes::ingress_controller] {
        let _router = start(stage)?;
        through(stage, "world", &outside)?;
        through(stage, "world", &pod)?;
    }
    take_ingresses_back(stage, &listeners)?;

    let after = Brokers::new(stage, CLUSTER).list()?;
    ensure!(after == before, "restarted: {before:?} became {after:?}");
    // The operator makes missing routes again until the cluster is gone, and that goes last.
    stage.kubectl(&["delete", ROUTES_CRD, "--wait=false"]).map(|_| ())
}

/// The objects of the running cluster keep to the same rules as the manifests.
fn passes_checkov(stage: &Stage<'_>) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("objects.yaml");
    let label = format!("kafka.barnabas.dev/cluster={CLUSTER}");
    fs::write(&file, stage.kubectl(&["get", MADE, "-l", &label, "-o", "yaml"])?)?;
    let printed = process::output(checkov::check()?.arg("-f").arg(&file))?;
    let counts = printed.lines().find(|line| line.starts_with("Passed checks: "));
    let counts = counts.filter(|counts| !counts.starts_with("Passed checks: 0,"));
    let counts = counts.context("checkov has found nothing to look at")?;
    stage.say(&format!("checkov: {counts}"));
    Ok(())
}

/// Sends a record to each partition and reads all, with the addresses that the status has.
fn through(stage: &Stage<'_>, listener: &str, client: &dyn Client) -> Result<()> {
    let status = stage.get(&format!("kafkacluster/{CLUSTER}"))?["status"].clone();
    let mut listeners = status["listeners"].as_array().into_iter().flatten();
    let found = listeners.find(|found| found["name"] == listener).context(listener)?;
    let servers = found["bootstrapServers"].as_str().context("no addresses")?;
    let record = format!("{listener}-{}", kafka::now_ms());
    client.send(servers, &record)?;
    let read = client.read(servers)?;
    let count = read.lines().filter(|line| *line == record).count();
    ensure!(count == BROKERS.len(), "{count} records came back through {listener} at {servers}");
    stage.say(&format!("{listener}: {servers}"));
    Ok(())
}

/// Does what a platform with load balancers does. kube-proxy is the load balancer.
fn give_load_balancers(stage: &Stage<'_>) -> Result<()> {
    for id in BROKERS {
        let service = format!("service/{CLUSTER}-{id}-partners");
        stage.kubernetes.until(&format!("there is {service}"), READY_MAX, || {
            Ok(stage.kubernetes.get(&stage.namespace, &service)?.is_some())
        })?;
        let address = stage.bed.slot().load_balancer(id + 1).to_string();
        // Pods look for it in their own subnet, where somebody has to answer.
        let own = ["address", "replace", &format!("{address}/32"), "dev", "kube0"];
        process::output(stage.bed.inside("ip").args(own))?;
        let status = json!({"status": {"loadBalancer": {"ingress": [{"ip": address}]}}});
        let patch = status.to_string();
        stage.kubectl(&[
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

/// Forwards ports as docs/outside.md says, and types its other commands meanwhile.
fn follow_the_page(stage: &Stage<'_>, client: &dyn Client) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let port = stage.bed.slot().node_port();
    let own = [
        ("-n kafka", format!("-n {}", stage.namespace)),
        ("service/events", format!("service/{CLUSTER}")),
        ("orders-app", USER.to_owned()),
        (LAPTOP_PORT, port.to_string()),
    ];
    let desk = Desk::new(folder.path(), own.into());
    desk.install_for(stage.bed, "kubectl")?;
    let mut page = Page::open("docs/outside.md", Reader::Outside)?;
    let forwarded = page.start(&desk, "port-forward")?;
    for id in BROKERS {
        forwarded.listens(port + u16::from(id))?;
    }
    through(stage, "laptop", client)?;
    page.run(&desk, "get secret")?;
    let read = page.run(&desk, "echo hello | kcat")?;
    ensure!(read.lines().any(|line| line == "hello"), "the page reads {read:?}");
    page.end()
}

/// Asks for no Ingresses any more.
fn take_ingresses_back(stage: &Stage<'_>, listeners: &str) -> Result<()> {
    stage.apply(&cluster_with(CLUSTER, &listeners.replace(INGRESS_CLASS, ""), THREE))?;
    stage.settled(CLUSTER, READY_MAX)?;
    let left = stage.kubectl(&["get", "ingresses", "-o", "name"])?;
    ensure!(left.trim().is_empty(), "nobody asks for these Ingresses any more: {left}");
    Ok(())
}
