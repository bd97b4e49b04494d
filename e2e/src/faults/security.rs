//! A cluster without any security gets TLS and passwords while it works, and later new
//! certificates: docs/security.md, "Turn security on in a running cluster", step by step.

mod connection_probe;

use std::num::NonZeroU32;
use std::time::Duration;

use barnabas_security::sasl::{ITERATIONS_MIN, ScramMechanism};
use barnabas_testkit::clients::security::SCRAM_LOGIN;
use barnabas_testkit::cluster::{Authority, Certificates, Cluster, Controllers, Node, Plan, until};
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;
use barnabas_testkit::load::{Load, Patience};
use barnabas_wire::api::{
    AlterUserScramCredentialsRequest, alter_user_scram_credentials::ScramCredentialUpsertion,
};
use barnabas_wire::{ErrorCode, SecretBytes};
use tempfile::TempDir;

use super::controllers::await_follower;
use super::restarts::restart;
use super::{Figure, Setting, WHOLE_MAX, figures_of, under_load};
use connection_probe::{Access, while_connecting};

/// A name with a password, as the documentation gives it.
struct User {
    name: &'static str,
    password: &'static str,
}

/// By which brokers know each other.
const BROKER: User = User { name: "broker", password: "broker-secret" };
/// By which brokers know the load.
const APP: User = User { name: "app", password: "app-secret" };
const MECHANISM: ScramMechanism = ScramMechanism::Sha512;

/// The security protocol of each listener.
type Protocols = [(&'static str, &'static str)];
const OPEN: &Protocols = &[("PLAINTEXT", "PLAINTEXT"), ("CONTROLLER", "PLAINTEXT")];
const SECURE: &Protocols = &[("PLAINTEXT", "SASL_SSL"), ("CONTROLLER", "SSL")];

/// What a node logs when one does not let another in, or a client.
const FAILURES: &[&str] = &[
    "no TLS with",
    "TLS handshake with another node failed",
    "TLS handshake timed out",
    "failed to authenticate to peer",
    "failed to re-authenticate to peer",
];
/// Whom a node was talking to when that one was stopped: nobody was refused.
const CUT_OFF: &[&str] = &["Connection reset by peer", "Broken pipe", "tls handshake eof"];
/// What a node logs when it has joined the cluster.
const SERVING: &str = "serving";
/// What a node logs when it has read new files, once for each kind of connection.
const RENEWED: &str = "new certificates or TLS settings are in use";

/// Every client and every node goes from no security to TLS and passwords, then all certificates
/// and their authority are replaced. No send fails, nobody is refused, nothing restarts for new
/// certificates.
pub(super) fn turn_on(setting: Setting<'_>) -> Result<Vec<Figure>> {
    ensure!(setting.system.is_ours(), "no listener of Apache Kafka takes two protocols");
    let combined = Plan::three(setting.system);
    let mut figures = turn_on_in(&combined)?;
    if !setting.is_short {
        figures.extend(turn_on_in(&Plan { controllers: Controllers::Separate(3), ..combined })?);
    }
    Ok(figures)
}

fn turn_on_in(plan: &Plan<'_>) -> Result<Vec<Figure>> {
    let folder = TempDir::with_prefix("barnabas-certificates-")?;
    let (connections, outcome) = under_load(plan, Patience::DEFAULT, |cluster, load| {
        let authority = Authority::new()?;
        let owners = cluster.nodes().iter().map(owner).chain([APP.name.to_owned()]).collect();
        let certificates = Certificates::create(folder.path().to_owned(), owners, &authority)?;
        prepare(cluster, &certificates)?;
        roll(cluster, load, OPEN, SECURE)?;
        roll(cluster, load, SECURE, OPEN)?;
        let access = Access::new(&certificates, &APP)?;
        load.reconnect(&access.to_brokers)?;
        cluster.ask_through(&access.to_brokers)?;
        roll(cluster, load, SECURE, &[])?;
        let connections = while_connecting(cluster.nodes(), &access, || {
            replace(cluster, &certificates, &authority)
        })?;
        // Those that run since before connect to it with what they have read since.
        let first = cluster.brokers().into_iter().next().context("no broker")?;
        restart(cluster, load, first)?;
        ensure!(failures(cluster)? == 0, "a node or client was refused");
        refuse_plaintext(cluster)?;
        Ok(connections)
    })?;
    outcome.must_be_whole()?;
    let connections = f64::from(connections);
    let mut figures =
        vec![Figure::new("connections while certificates change", connections, "", None)];
    figures.extend(figures_of(&outcome));
    Ok(figures)
}

/// Creates the users, and writes to the files what the rolls do not change any more.
fn prepare(cluster: &Cluster, certificates: &Certificates) -> Result<()> {
    for user in [&BROKER, &APP] {
        cluster.ask(|connection| create(connection, user))?;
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
            // Brokers and load say again who they are while all this happens.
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
        node.set(&settings)?;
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
    let refused = response.results.iter().find(|result| result.error_code != ErrorCode::NONE);
    ensure!(refused.is_none(), "a user cannot be created: {refused:?}");
    Ok(())
}

/// Restarts one node after the other. Its listeners have the first protocols, and understand the
/// second ones, too.
fn roll(cluster: &mut Cluster, load: &Load, first: &Protocols, second: &Protocols) -> Result<()> {
    for id in cluster.nodes().iter().map(Node::id).collect::<Vec<_>>() {
        let node = cluster.node_mut(id)?;
        let is_own = |listener: &str| match listener {
            "CONTROLLER" => node.controller().is_some(),
            _ => node.address().is_some(),
        };
        let own: Vec<_> = second.iter().copied().filter(|(name, _)| is_own(name)).collect();
        node.set(&[
            format!("listener.security.protocol.map={}", map(first)),
            format!("barnabas.migration.protocol.map={}", map(&own)),
        ])?;
        if node.address().is_some() {
            restart(cluster, load, id)?;
        } else {
            let starts = |node: &Node| node.count_logged(|line| line.contains(SERVING));
            let before = starts(node)?;
            node.terminate()?;
            node.start()?;
            until("the controller serves", WHOLE_MAX, || {
                Ok((starts(node)? == before).then(|| node.tail()))
            })?;
        }
        await_follower(cluster, id)?;
        ensure!(failures(cluster)? == 0, "a node was refused while {id} was restarted");
    }
    Ok(())
}

fn map(protocols: &Protocols) -> String {
    let pairs: Vec<String> = protocols.iter().map(|(name, it)| format!("{name}:{it}")).collect();
    pairs.join(",")
}

/// Replaces the authority and all that it vouched for, in the files alone.
fn replace(cluster: &Cluster, certificates: &Certificates, old: &Authority) -> Result<()> {
    let processes = || cluster.nodes().iter().map(Node::pid).collect::<Vec<_>>();
    let before = processes();
    let new = Authority::new()?;
    once_read(cluster, || certificates.trust(&[old, &new]))?;
    once_read(cluster, || certificates.issue(&new))?;
    once_read(cluster, || certificates.trust(&[&new]))?;
    ensure!(before == processes(), "{before:?} became {:?}", processes());
    Ok(())
}

/// Writes files, and waits until all nodes use them.
fn once_read(cluster: &Cluster, write: impl FnOnce() -> Result<()>) -> Result<()> {
    let mut wanted = Vec::new();
    for node in cluster.nodes() {
        let listeners =
            usize::from(node.address().is_some()) + usize::from(node.controller().is_some());
        // Beside its listeners, a node has connections to brokers and to controllers.
        wanted.push(node.count_logged(|line| line.contains(RENEWED))? + listeners + 2);
    }
    write()?;
    until("all nodes have read new files", WHOLE_MAX, || {
        for (node, wanted) in cluster.nodes().iter().zip(&wanted) {
            let logged = node.count_logged(|line| line.contains(RENEWED))?;
            if logged < *wanted {
                return Ok(Some(format!("node {}: {logged} of {wanted}", node.id())));
            }
        }
        Ok(None)
    })?;
    Ok(())
}

/// How often a node did not let in another one, or a client.
fn failures(cluster: &Cluster) -> Result<usize> {
    let has = |line: &str, texts: &[&str]| texts.iter().any(|text| line.contains(text));
    let is_failure = |line: &str| has(line, FAILURES) && !has(line, CUT_OFF);
    cluster.nodes().iter().map(|node| node.count_logged(is_failure)).sum()
}

fn refuse_plaintext(cluster: &Cluster) -> Result<()> {
    for node in cluster.nodes() {
        for address in [node.address(), node.controller()].into_iter().flatten() {
            let mut connection = Connection::open(&address)?;
            connection.answer_within(Duration::from_secs(30))?;
            ensure!(connection.brokers().is_err(), "{address} answers without TLS");
        }
    }
    Ok(())
}

/// For whom the certificate of a node is.
fn owner(node: &Node) -> String {
    format!("node{}", node.id())
}
