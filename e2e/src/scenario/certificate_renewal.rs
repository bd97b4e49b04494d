//! Renews a cluster's CAs and its node and KafkaUser certificates under load, first by age and then
//! on request. No node may restart, no send may fail, and every SCRAM or mTLS connection must
//! succeed on the first attempt.

mod backdate;
mod expiry;

use std::fs;
use std::time::Duration;

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;

use crate::scenario::auth_probe::{self, Clients};
use crate::scenario::brokers::{Brokers, THREE_NODE_POOL, TOPIC};
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with};
use crate::scenario::operator;
use crate::scenario::user::User;

const CLUSTER: &str = "renewed";
const LISTENERS: &str = "  - {name: clients, port: 9092}
  - {name: users, port: 9093, tls: true, authentication: {type: scram-sha-512}}
  - {name: machines, port: 9094, tls: true, authentication: {type: tls}}
";
/// The CA Secret. Setting its [`REPLACE`] annotation to `true` requests a replacement; the operator
/// then records the last step and its time there.
const CA_SECRET: &str = "renewed-authorities";
const REPLACE: &str = "kafka.barnabas.dev/replace";
/// Separates step and timestamp in the annotation. [`LONG_AGO`] makes the next step due.
const SINCE: &str = " since ";
const LONG_AGO: &str = "2000-01-01T00:00:00Z";
/// Logged by a broker after a certificate reload.
const RELOAD_LOG_MESSAGE: &str = "new certificates or TLS settings are in use";
/// Clients that stay connected.
const CLIENTS: usize = 20;
/// Pause between probe connections to a broker, to limit CPU load.
const PAUSE: Duration = Duration::from_millis(250);
/// How long the operator, the kubelets and the brokers may take to notice a change.
const DETECTION_TIMEOUT: Duration = Duration::from_secs(180);

/// A renewal step and its expected effects.
#[derive(Debug)]
struct RenewalStep {
    /// The name in the annotation, or empty for a renewal by age.
    name: &'static str,
    /// Number of CAs that clients trust.
    trusted: usize,
    /// Whether a KafkaUser gets a new certificate.
    renews_users: bool,
    nodes: NodeUpdate,
}

/// The files that a step changes on nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NodeUpdate {
    Nothing,
    /// The set of trusted CAs.
    TrustedCas,
    /// A certificate issued by the newest CA.
    Certificate,
}

/// The steps of a renewal by age, each with the days since the previous step.
const BY_AGE: [(u32, RenewalStep); 3] = [
    // CAs are valid for 5 years and get a successor in the last year.
    (
        1_500,
        RenewalStep { name: "", trusted: 2, renews_users: false, nodes: NodeUpdate::TrustedCas },
    ),
    // The successor starts signing 6 months later, when the first certificates have under 4 months
    // left.
    (250, RenewalStep { name: "", trusted: 2, renews_users: true, nodes: NodeUpdate::Certificate }),
    // The old CAs have expired.
    (80, RenewalStep { name: "", trusted: 1, renews_users: false, nodes: NodeUpdate::TrustedCas }),
];

const FIRST: RenewalStep =
    RenewalStep { name: "trusted", trusted: 2, renews_users: false, nodes: NodeUpdate::TrustedCas };
/// The steps of a replacement.
const STEPS: [RenewalStep; 4] = [
    FIRST,
    RenewalStep {
        name: "sign for clients",
        trusted: 2,
        renews_users: true,
        nodes: NodeUpdate::Nothing,
    },
    RenewalStep {
        name: "sign for clients and nodes",
        trusted: 2,
        renews_users: false,
        nodes: NodeUpdate::Certificate,
    },
    RenewalStep { name: "done", trusted: 1, renews_users: false, nodes: NodeUpdate::TrustedCas },
];

/// Runs a renewal by age, a full requested replacement, and the first step after key loss.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&cluster_with(CLUSTER, LISTENERS, THREE_NODE_POOL))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    let brokers = Brokers::new(fixture, CLUSTER);
    brokers.create_topic("")?;
    let user = User::create(fixture, CLUSTER, "app", "scram-sha-512", TOPIC)?;
    let machine = User::create(fixture, CLUSTER, "machine", "tls", TOPIC)?;
    let before = brokers.list()?;
    let mut load = brokers.load_as(&user)?;
    let mut connected = connect(fixture, CLUSTER, &user)?;

    let all = [Clients::new(&user.files)?, Clients::new(&machine.files)?];
    let mut users = [user, machine];
    let mut advance = |step: &RenewalStep, change: &dyn Fn() -> Result<()>| {
        let old_key = users[1].files.text("user.key")?;
        run_step(fixture, CLUSTER, step, change)?;
        let what = format!("user Secrets reflect {step:?}");
        fixture.kubernetes.until(&what, DETECTION_TIMEOUT, || {
            let mut have_cas = true;
            for (user, clients) in users.iter_mut().zip(&all) {
                user.renew()?;
                clients.use_secret(&user.files)?;
                have_cas &= trusted_cas(user)? == step.trusted;
            }
            let is_renewed = users[1].files.text("user.key")? != old_key;
            Ok(have_cas && (is_renewed || !step.renews_users))
        })?;
        if step.nodes == NodeUpdate::Certificate {
            await_certificates(fixture, CLUSTER, &users[1])?;
        }
        let mut connected = connected.iter_mut();
        connected.try_for_each(|client| client.brokers().map(|_| ())).context("a connected client")
    };
    let kubectl = |arguments: &[&str]| fixture.kubectl(arguments).map(|_| ());
    let renew = || {
        for (days, step) in &BY_AGE {
            advance(step, &|| expiry::age_by(fixture, *days, step.renews_users))?;
        }
        for (index, step) in STEPS.iter().enumerate() {
            advance(step, &|| request_step(fixture, CLUSTER, index))?;
        }
        advance(&FIRST, &|| kubectl(&["delete", "secret", CA_SECRET]))
    };
    let attempts = auth_probe::probe_during(renew, &before, &all, PAUSE)?;
    fixture.log(&format!("{attempts} new connections meanwhile, none rejected"));

    let wait = load.mark()?.as_secs_f64();
    fixture.log(&format!("all certificates replaced, longest wait {wait:.2} s"));
    brokers.verify(load)?;
    let after = brokers.list()?;
    ensure!(after == before, "brokers restarted unexpectedly: before {before:?}, after {after:?}");
    Ok(())
}

/// Replaces the CAs of any cluster. After each step, reloads the Secrets of `users` and calls
/// `update_clients`.
pub(super) fn replace_cas(
    fixture: &Fixture<'_>,
    cluster: &'static str,
    users: &mut [&mut User<'_>],
    mut update_clients: impl FnMut() -> Result<()>,
) -> Result<()> {
    for (index, step) in STEPS.iter().enumerate() {
        run_step(fixture, cluster, step, &|| request_step(fixture, cluster, index))?;
        let what = format!("user Secrets reflect {step:?}");
        for user in &mut *users {
            fixture.kubernetes.until(&what, DETECTION_TIMEOUT, || {
                user.renew()?;
                Ok(trusted_cas(user)? == step.trusted)
            })?;
        }
        update_clients()?;
        if step.nodes == NodeUpdate::Certificate {
            let user = users.first().context("no user")?;
            await_certificates(fixture, cluster, user)?;
        }
    }
    Ok(())
}

/// Makes one of the [`STEPS`] due.
fn request_step(fixture: &Fixture<'_>, cluster: &str, index: usize) -> Result<()> {
    let annotation = match STEPS[..index].last() {
        Some(previous) => format!("{REPLACE}={}{SINCE}{LONG_AGO}", previous.name),
        None => format!("{REPLACE}=true"),
    };
    let secret = format!("secret/{cluster}-authorities");
    fixture.kubectl(&["annotate", &secret, "--overwrite", &annotation]).map(drop)
}

fn trusted_cas(user: &User<'_>) -> Result<usize> {
    Ok(user.files.text("ca.crt")?.matches("BEGIN CERTIFICATE").count())
}

/// Connects clients to all brokers in turn.
fn connect(
    fixture: &Fixture<'_>,
    cluster: &'static str,
    user: &User<'_>,
) -> Result<Vec<Connection>> {
    let servers = user.files.text("bootstrap.servers")?;
    let (host, port) = servers.rsplit_once(':').context("bootstrap.servers without a port")?;
    let access = user.files.access()?;
    let brokers = Brokers::new(fixture, cluster).list()?;
    let brokers = brokers.iter().cycle().take(CLIENTS);
    let open = |address: &str| {
        Connection::open_with_server_name(&format!("{address}:{port}"), host, &access)
    };
    brokers.map(|broker| open(&broker.address)).collect()
}

/// Triggers a step and waits until the operator has performed it and each broker has reloaded any
/// changed files.
fn run_step(
    fixture: &Fixture<'_>,
    cluster: &'static str,
    step: &RenewalStep,
    change: &dyn Fn() -> Result<()>,
) -> Result<()> {
    let before = reloads(fixture, cluster)?;
    change()?;
    // A restarted operator checks all certificates immediately.
    operator::restart(fixture)?;
    fixture.kubernetes.until(&format!("{step:?}"), DETECTION_TIMEOUT, || {
        let secret = fixture.get(&format!("secret/{cluster}-authorities"))?;
        let value = secret["metadata"]["annotations"][REPLACE].as_str().unwrap_or_default();
        let taken = value.split_once(SINCE).map_or("", |(name, _)| name);
        ensure!(taken == step.name, "the annotation is {value:?}");
        Ok(true)
    })?;
    if step.nodes == NodeUpdate::Nothing {
        return Ok(());
    }
    fixture.kubernetes.until("the brokers have read new files", DETECTION_TIMEOUT, || {
        fixture.refresh_files(cluster)?;
        let now = reloads(fixture, cluster)?;
        ensure!(now.iter().zip(&before).all(|(now, before)| now > before), "{before:?}, {now:?}");
        Ok(true)
    })?;
    Ok(())
}

/// Waits until each broker presents a certificate from the newest CA, by trusting only that CA. The
/// next step restores the user's files.
fn await_certificates(fixture: &Fixture<'_>, cluster: &'static str, user: &User<'_>) -> Result<()> {
    let trusted = user.files.text("ca.crt")?;
    let newest = trusted.rfind("-----BEGIN").context("ca.crt without a certificate")?;
    fs::write(user.files.path("ca.crt"), &trusted[newest..])?;
    fixture.kubernetes.until("the nodes have new certificates", DETECTION_TIMEOUT, || {
        fixture.refresh_files(cluster)?;
        connect(fixture, cluster, user).map(|_| true)
    })?;
    Ok(())
}

/// Returns each broker's number of certificate reloads.
fn reloads(fixture: &Fixture<'_>, cluster: &'static str) -> Result<Vec<usize>> {
    let count = |pod: &str| {
        let log = fixture.kubectl(&["logs", pod])?;
        Ok(log.lines().filter(|line| line.contains(RELOAD_LOG_MESSAGE)).count())
    };
    Brokers::new(fixture, cluster).list()?.iter().map(|broker| count(&broker.pod)).collect()
}
