//! Kills and suspends brokers under librdkafka clients whose timeouts are longer than the test.
//! Most must recover anyway, and none may lose a record or report that all brokers are down.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use barnabas_security::sasl::ScramMechanism;
use barnabas_testkit::clients::security::SCRAM_LOGIN;
use barnabas_testkit::cluster::{Ca, Certificates, Cluster, ClusterOptions, Node, until};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::ChildGuard;
use barnabas_testkit::steady_producer::add_script;
use barnabas_testkit::system::System;
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{ensure, ports};
use tempfile::TempDir;

const TIMEOUT: Duration = Duration::from_secs(120);
const USER: &str = "app";
const PASSWORD: &str = "app-password";
const OWNER: &str = "broker";

#[derive(Clone, Copy, Debug)]
enum Fault {
    Kill,
    Suspend,
}

/// Fails each of three brokers in both ways, with TLS and SCRAM.
///
/// # Errors
///
/// Fails if a client does not recover, reports a fatal error or misses a record.
pub fn run(broker: &Path) -> Result<()> {
    packages::ensure(&[("kcat", "kcat")])?;
    let (dir, system) = (TempDir::new()?, System::Barnabas(broker.to_owned()));
    let certificates =
        Certificates::create(dir.path().to_owned(), vec![OWNER.to_owned()], &Ca::new()?)?;
    let mut servers = Vec::new();
    let mut cluster = Cluster::start_with(&ClusterOptions::three_nodes(&system), |node| {
        add_listener(node, &certificates).map(|address| servers.push(address))
    })?;
    cluster.query(|connection| connection.add_user(ScramMechanism::Sha512, USER, PASSWORD))?;
    let settings = dir.path().join("client.properties");
    let text = format!(
        "bootstrap.servers={}\nsecurity.protocol=SASL_SSL\nsasl.mechanisms=SCRAM-SHA-512\n\
         sasl.username={USER}\nsasl.password={PASSWORD}\nssl.ca.location={}\n",
        servers.join(","),
        certificates.trust_store().display()
    );
    fs::write(&settings, text)?;
    // Brokers close no connections for one that has crashed recently.
    for fault in [Fault::Suspend, Fault::Kill] {
        for victim in cluster.brokers() {
            let round = fail(&mut cluster, &settings, fault, victim);
            round.map_err(|error| cluster.with_log_tails(&error))?;
        }
    }
    Ok(())
}

fn add_listener(node: &Node, certificates: &Certificates) -> Result<String> {
    let [port] = ports::free()?;
    let address = format!("127.0.0.1:{port}");
    let (plaintext, controller) = node.address().zip(node.controller()).context("one role")?;
    let listeners = format!("PLAINTEXT://{plaintext},SASL_SSL://{address}");
    node.append_configs(&[
        format!("listeners={listeners},CONTROLLER://{controller}"),
        format!("advertised.listeners={listeners}"),
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT"
            .to_owned(),
        "sasl.enabled.mechanisms=SCRAM-SHA-512".to_owned(),
        format!("listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config={SCRAM_LOGIN};"),
        "ssl.keystore.type=PEM".to_owned(),
        format!("ssl.keystore.location={}", certificates.key_store(OWNER).display()),
    ])?;
    Ok(address)
}

fn fail(cluster: &mut Cluster, settings: &Path, fault: Fault, victim: i32) -> Result<()> {
    let topic = format!("{fault:?}-{victim}");
    cluster.await_brokers(3, TIMEOUT)?;
    cluster.create_topic(&topic, 3, &[("min.insync.replicas", "2")])?;
    // kcat exits if all brokers are down.
    let mut kcat = Command::new("kcat");
    kcat.arg("-F").arg(settings).args(["-C", "-q", "-t", &topic]);
    let mut kcat = ChildGuard(kcat.stdout(Stdio::null()).stderr(Stdio::null()).spawn()?);
    let mut python = Command::new("python3");
    add_script(&mut python, "failover.py")?.arg(settings).arg(&topic);
    let mut clients = ChildGuard(python.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?);
    let (mut input, output) =
        clients.0.stdin.take().zip(clients.0.stdout.take()).context("pipes")?;
    let (sender, lines) = mpsc::channel();
    thread::spawn(move || {
        BufReader::new(output)
            .lines()
            .map_while(std::io::Result::ok)
            .try_for_each(|it| sender.send(it))
    });
    lines.recv_timeout(TIMEOUT).ok().context(format!("{topic}: the clients did not start"))?;
    match fault {
        Fault::Kill => cluster.node_mut(victim)?.kill(),
        Fault::Suspend => cluster.node_mut(victim)?.suspend()?,
    }
    writeln!(input)?;
    let waits = lines.recv_timeout(TIMEOUT).ok().context(format!("{topic}: no recovery"))?;
    println!("  {fault:?} {victim}, waits in seconds: {waits}");
    // Connections to a coordinator that hangs last until their timeout.
    cluster.node_mut(victim)?.kill();
    cluster.node_mut(victim)?.start()?;
    drop(input);
    until("the clients have read all records", TIMEOUT, || {
        Ok(clients.0.try_wait()?.is_none().then(|| "they are still running".to_owned()))
    })?;
    ensure!(clients.0.wait()?.success(), "{topic}: a client failed; see its output");
    ensure!(kcat.0.try_wait()?.is_none(), "{topic}: kcat has exited");
    cluster.await_in_sync(&topic, TIMEOUT).map(drop)
}
