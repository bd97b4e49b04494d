//! Enables TLS and SASL on a running cluster, then rotates its certificates. Follows
//! docs/standalone/secure.md#secure-a-running-cluster.

mod connection_probe;

use std::num::NonZeroU32;
use std::time::Duration;

use barnabas_security::sasl::{ITERATIONS_MIN, ScramMechanism};
use barnabas_testkit::clients::security::SCRAM_LOGIN;
use barnabas_testkit::cluster::{
    Ca, Certificates, Cluster, ClusterOptions, Controllers, Node, until,
};
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;
use barnabas_testkit::load::{Load, Timeouts};
use barnabas_wire::api::{
    AlterUserScramCredentialsRequest, alter_user_scram_credentials::ScramCredentialUpsertion,
};
use barnabas_wire::{ErrorCode, SecretBytes};
use tempfile::TempDir;

use super::controllers::await_follower;
use super::restarts::restart;
use super::{Measurement, RECOVERY_TIMEOUT, RunOptions, load_measurements, under_load};
use connection_probe::{Access, while_connecting};

/// Credentials from the documentation.
struct User {
    name: &'static str,
    password: &'static str,
}

/// The inter-broker user.
const BROKER: User = User { name: "broker", password: "broker-secret" };
/// The load generator's user.
const APP: User = User { name: "app", password: "app-secret" };
const MECHANISM: ScramMechanism = ScramMechanism::Sha512;

/// The security protocol of each listener.
type Protocols = [(&'static str, &'static str)];
const OPEN: &Protocols = &[("PLAINTEXT", "PLAINTEXT"), ("CONTROLLER", "PLAINTEXT")];
const SECURE: &Protocols = &[("PLAINTEXT", "SASL_SSL"), ("CONTROLLER", "SSL")];

/// Log messages for failed handshakes and authentication.
const FAILURES: &[&str] = &[
    "no TLS with",
    "TLS handshake with another node failed",
    "TLS handshake timed out",
    "failed to authenticate to peer",
    "failed to re-authenticate to peer",
];
/// Errors caused by a stopping peer, which are not rejections.
const DISCONNECTS: &[&str] = &["Connection reset by peer", "Broken pipe", "tls handshake eof"];
/// Logged when a node has joined the cluster.
const SERVING: &str = "serving";
/// Logged after a certificate reload, once per connection type.
const RENEWED: &str = "new certificates or TLS settings are in use";

/// Migrates all clients and nodes to TLS and SASL, then replaces the CA and all certificates. No
/// send may fail, no connection may be rejected, and rotation must not restart a node.
pub(super) fn turn_on(options: RunOptions<'_>) -> Result<Vec<Measurement>> {
    ensure!(options.system.is_barnabas(), "Apache Kafka listeners do not support two protocols");
    let combined = ClusterOptions::three_nodes(options.system);
    let mut measurements = turn_on_in(&combined)?;
    if !options.is_short {
        measurements.extend(turn_on_in(&ClusterOptions {
            controllers: Controllers::Separate(3),
            ..combined
        })?);
    }
    Ok(measurements)
}

fn turn_on_in(plan: &ClusterOptions<'_>) -> Result<Vec<Measurement>> {
    let dir = TempDir::with_prefix("barnabas-certificates-")?;
    let (connections, outcome) = under_load(plan, Timeouts::DEFAULT, |cluster, load| {
        let ca = Ca::new()?;
        let owners = cluster.nodes().iter().map(owner).chain([APP.name.to_owned()]).collect();
        let certificates = Certificates::create(dir.path().to_owned(), owners, &ca)?;
        prepare(cluster, &certificates)?;
        roll(cluster, load, OPEN, SECURE)?;
        roll(cluster, load, SECURE, OPEN)?;
        let access = Access::new(&certificates, &APP)?;
        load.reconnect(&access.to_brokers)?;
        cluster.use_dialer(&access.to_brokers)?;
        roll(cluster, load, SECURE, &[])?;
        let connections =
            while_connecting(cluster.nodes(), &access, || replace(cluster, &certificates, &ca))?;
        // The other nodes must reconnect to this broker with their reloaded certificates.
        let first = cluster.brokers().into_iter().next().context("no broker")?;
        restart(cluster, load, first)?;
        ensure!(failures(cluster)? == 0, "a node or client was rejected");
        rejects_plaintext(cluster)?;
        Ok(connections)
    })?;
    outcome.ensure_all_delivered()?;
    let connections = f64::from(connections);
    let mut measurements =
        vec![Measurement::new("connections while certificates change", connections, "", None)];
    measurements.extend(load_measurements(&outcome));
    Ok(measurements)
}

/// Creates the users and writes the configs that stay constant across the rolling restarts.
fn prepare(cluster: &Cluster, certificates: &Certificates) -> Result<()> {
    for user in [&BROKER, &APP] {
        cluster.query(|connection| create(connection, user))?;
    }
    for node in cluster.nodes() {
        let key_store = certificates.key_store(&owner(node));
        let mechanism = MECHANISM.name();
        let mut settings = vec![
            format!("ssl.keystore.location={}", key_store.display()),
            format!("ssl.truststore.location={}", certificates.trust_store().display()),
            "listener.name.controller.ssl.client.auth=required".to_owned(),
            "inter.broker.listener.name=PLAINTEXT".to_owned(),
            format!("sasl.enabled.mechanisms={mechanism}"),
            format!("sasl.mechanism.inter.broker.protocol={mechanism}"),
            // Forces brokers and clients to re-authenticate during the test.
            "connections.max.reauth.ms=10000".to_owned(),
        ];
        if node.address().is_some() {
            settings.push(format!(
                "listener.name.plaintext.{}.sasl.jaas.config={SCRAM_LOGIN} username=\"{}\" \
                 password=\"{}\";",
                mechanism.to_lowercase(),
                BROKER.name,
                BROKER.password
            ));
        }
        node.append_configs(&settings)?;
    }
    Ok(())
}

fn create(connection: &mut Connection, user: &User) -> Result<()> {
    let salt = b"0123456789";
    let iterations = NonZeroU32::new(ITERATIONS_MIN).context("no iterations")?;
    let salted = MECHANISM.salted_password(user.password, salt, iterations);
    let credential = ScramCredentialUpsertion {
        name: user.name.to_owned(),
        mechanism: MECHANISM.id(),
        iterations: i32::try_from(ITERATIONS_MIN)?,
        salt: SecretBytes(salt.to_vec().into()),
        salted_password: SecretBytes(salted.into()),
    };
    let request =
        AlterUserScramCredentialsRequest { deletions: Vec::new(), upsertions: vec![credential] };
    let response = connection.request(&request, 0)?;
    let rejected = response.results.iter().find(|result| result.error_code != ErrorCode::NONE);
    ensure!(rejected.is_none(), "failed to create a user: {rejected:?}");
    Ok(())
}

/// Restarts each node with listeners that use the `first` protocols and also accept the `second`.
fn roll(cluster: &mut Cluster, load: &Load, first: &Protocols, second: &Protocols) -> Result<()> {
    for id in cluster.nodes().iter().map(Node::id).collect::<Vec<_>>() {
        let node = cluster.node_mut(id)?;
        let has_listener = |listener: &str| match listener {
            "CONTROLLER" => node.controller().is_some(),
            _ => node.address().is_some(),
        };
        let node_protocols: Vec<_> =
            second.iter().copied().filter(|(name, _)| has_listener(name)).collect();
        node.append_configs(&[
            format!("listener.security.protocol.map={}", map(first)),
            format!("barnabas.migration.protocol.map={}", map(&node_protocols)),
        ])?;
        if node.address().is_some() {
            restart(cluster, load, id)?;
        } else {
            let starts = |node: &Node| node.count_logged(|line| line.contains(SERVING));
            let before = starts(node)?;
            node.terminate()?;
            node.start()?;
            until("the controller serves", RECOVERY_TIMEOUT, || {
                Ok((starts(node)? == before).then(|| node.log_tail()))
            })?;
        }
        await_follower(cluster, id)?;
        ensure!(failures(cluster)? == 0, "a node was rejected while {id} was restarted");
    }
    Ok(())
}

fn map(protocols: &Protocols) -> String {
    let pairs: Vec<String> = protocols.iter().map(|(name, it)| format!("{name}:{it}")).collect();
    pairs.join(",")
}

/// Replaces the CA and all its certificates by changing only files.
fn replace(cluster: &Cluster, certificates: &Certificates, old: &Ca) -> Result<()> {
    let processes = || cluster.nodes().iter().map(Node::pid).collect::<Vec<_>>();
    let before = processes();
    let new = Ca::new()?;
    write_and_await_reload(cluster, || certificates.trust(&[old, &new]))?;
    write_and_await_reload(cluster, || certificates.issue(&new))?;
    write_and_await_reload(cluster, || certificates.trust(&[&new]))?;
    ensure!(before == processes(), "{before:?} became {:?}", processes());
    Ok(())
}

/// Writes files, and waits until all nodes use them.
fn write_and_await_reload(cluster: &Cluster, write: impl FnOnce() -> Result<()>) -> Result<()> {
    let mut expected = Vec::new();
    for node in cluster.nodes() {
        let listeners =
            usize::from(node.address().is_some()) + usize::from(node.controller().is_some());
        // Beside its listeners, a node has connections to brokers and to controllers.
        expected.push(node.count_logged(|line| line.contains(RENEWED))? + listeners + 2);
    }
    write()?;
    until("all nodes have read new files", RECOVERY_TIMEOUT, || {
        for (node, expected) in cluster.nodes().iter().zip(&expected) {
            let logged = node.count_logged(|line| line.contains(RENEWED))?;
            if logged < *expected {
                return Ok(Some(format!("node {}: {logged} of {expected}", node.id())));
            }
        }
        Ok(None)
    })?;
    Ok(())
}

/// Counts the logged handshake and authentication failures.
fn failures(cluster: &Cluster) -> Result<usize> {
    let has = |line: &str, texts: &[&str]| texts.iter().any(|text| line.contains(text));
    let is_failure = |line: &str| has(line, FAILURES) && !has(line, DISCONNECTS);
    cluster.nodes().iter().map(|node| node.count_logged(is_failure)).sum()
}

fn rejects_plaintext(cluster: &Cluster) -> Result<()> {
    for node in cluster.nodes() {
        for address in [node.address(), node.controller()].into_iter().flatten() {
            let mut connection = Connection::open(&address)?;
            connection.set_read_timeout(Duration::from_secs(30))?;
            ensure!(connection.brokers().is_err(), "{address} responds without TLS");
        }
    }
    Ok(())
}

/// The subject of a node's certificate.
fn owner(node: &Node) -> String {
    format!("node{}", node.id())
}
