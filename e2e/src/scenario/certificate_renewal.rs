//! The authorities of a cluster are renewed under load, and the certificates of its nodes and of a
//! KafkaUser with them: first because of their age, then because people ask for it. No node is
//! restarted, no send fails, and whoever connects meanwhile is let in at the first attempt, by a
//! password or by a certificate.

mod backdate;
mod expiry;

use std::fs;
use std::time::Duration;

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;

use crate::scenario::auth_probe::{self, Clients};
use crate::scenario::brokers::{Brokers, THREE, TOPIC};
use crate::scenario::context::{READY_MAX, Stage, cluster_with};
use crate::scenario::operator;
use crate::scenario::user::User;

const CLUSTER: &str = "renewed";
const LISTENERS: &str = "  - {name: clients, port: 9092}
  - {name: users, port: 9093, tls: true, authentication: {type: scram-sha-512}}
  - {name: machines, port: 9094, tls: true, authentication: {type: tls}}
";
/// The Secret with the authorities, and its annotation: `true` asks for a replacement, and then it
/// has the last step and its time.
const AUTHORITIES: &str = "renewed-authorities";
const REPLACE: &str = "kafka.barnabas.dev/replace";
/// What is between step and time, and a time so long ago that the next step is due.
const SINCE: &str = " since ";
const LONG_AGO: &str = "2000-01-01T00:00:00Z";
/// What a broker logs when it has read new files.
const IN_USE: &str = "new certificates or TLS settings are in use";
/// Clients that stay connected.
const CLIENTS: usize = 20;
/// Between two attempts of the others at a broker: the machine has other things to do.
const PAUSE: Duration = Duration::from_millis(250);
/// How long the operator, the kubelets and the brokers may take to notice a change.
const NOTICED_MAX: Duration = Duration::from_secs(180);

/// A step of a renewal, and what it leads to.
#[derive(Debug)]
struct Step {
    /// Its name in the annotation; empty if it is not one of a replacement.
    name: &'static str,
    /// How many authorities clients trust.
    trusted: usize,
    /// Whether a KafkaUser gets a new certificate.
    renews_users: bool,
    /// What nodes get by it.
    nodes: Given,
}

/// What a step gives to nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Given {
    Nothing,
    /// Other authorities to trust.
    Authorities,
    /// A certificate of the newest authority.
    Certificate,
}

/// The steps of a renewal by age, each after so many days.
const BY_AGE: [(u32, Step); 3] = [
    // Authorities last for 5 years, and get a successor in the last one.
    (1_500, Step { name: "", trusted: 2, renews_users: false, nodes: Given::Authorities }),
    // It signs half a year later. The first certificates then have less than 4 months left.
    (250, Step { name: "", trusted: 2, renews_users: true, nodes: Given::Certificate }),
    // The old ones have ended.
    (80, Step { name: "", trusted: 1, renews_users: false, nodes: Given::Authorities }),
];

const FIRST: Step =
    Step { name: "trusted", trusted: 2, renews_users: false, nodes: Given::Authorities };
/// The steps of a replacement.
const STEPS: [Step; 4] = [
    FIRST,
    Step { name: "sign for clients", trusted: 2, renews_users: true, nodes: Given::Nothing },
    Step {
        name: "sign for clients and nodes",
        trusted: 2,
        renews_users: false,
        nodes: Given::Certificate,
    },
    Step { name: "done", trusted: 1, renews_users: false, nodes: Given::Authorities },
];

/// A renewal by age, then all steps of a replacement that people ask for, and the first one of that
/// for lost keys.
pub(super) fn run(stage: &Stage<'_>) -> Result<()> {
    stage.apply(&cluster_with(CLUSTER, LISTENERS, THREE))?;
    stage.settled(CLUSTER, READY_MAX)?;
    let brokers = Brokers::new(stage, CLUSTER);
    brokers.create_topic("")?;
    let user = User::create(stage, (CLUSTER, "app"), "scram-sha-512", TOPIC)?;
    let machine = User::create(stage, (CLUSTER, "machine"), "tls", TOPIC)?;
    let before = brokers.list()?;
    let mut load = brokers.load_as(&user)?;
    let mut connected = connect(stage, &user)?;

    let all = [Clients::new(&user.files)?, Clients::new(&machine.files)?];
    let mut users = [user, machine];
    let mut lead_to = |step: &Step, change: &dyn Fn() -> Result<()>| {
        let old_key = users[1].files.text("user.key")?;
        take(stage, step, change)?;
        let what = format!("the Secrets of users are as after {step:?}");
        stage.kubernetes.until(&what, NOTICED_MAX, || {
            let mut have_authorities = true;
            for (user, clients) in users.iter_mut().zip(&all) {
                user.renew()?;
                clients.take(&user.files)?;
                let trusted = user.files.text("ca.crt")?.matches("BEGIN CERTIFICATE").count();
                have_authorities &= trusted == step.trusted;
            }
            let is_renewed = users[1].files.text("user.key")? != old_key;
            Ok(have_authorities && (is_renewed || !step.renews_users))
        })?;
        if step.nodes == Given::Certificate {
            await_certificates(stage, &users[1])?;
        }
        let mut connected = connected.iter_mut();
        connected.try_for_each(|client| client.brokers().map(|_| ())).context("a connected client")
    };
    let kubectl = |arguments: &[&str]| stage.kubectl(arguments).map(|_| ());
    let renew = || {
        for (days, step) in &BY_AGE {
            lead_to(step, &|| expiry::pass(stage, *days, step.renews_users))?;
        }
        let mut said = "true".to_owned();
        for step in &STEPS {
            let annotation = format!("{REPLACE}={said}");
            let annotate = ["annotate", "secret", AUTHORITIES, "--overwrite", &annotation];
            lead_to(step, &|| kubectl(&annotate))?;
            said = format!("{}{SINCE}{LONG_AGO}", step.name);
        }
        lead_to(&FIRST, &|| kubectl(&["delete", "secret", AUTHORITIES]))
    };
    let attempts = auth_probe::during(renew, (&before, &all, PAUSE))?;
    stage.say(&format!("{attempts} new connections meanwhile, none refused"));

    let wait = load.mark()?.as_secs_f64();
    stage.say(&format!("all certificates replaced, longest wait {wait:.2} s"));
    brokers.judge(load)?;
    let after = brokers.list()?;
    ensure!(after == before, "restarted: {before:?} became {after:?}");
    Ok(())
}

/// Connects clients to all brokers in turn.
fn connect(stage: &Stage<'_>, user: &User<'_>) -> Result<Vec<Connection>> {
    let servers = user.files.text("bootstrap.servers")?;
    let (host, port) = servers.rsplit_once(':').context("bootstrap.servers without a port")?;
    let access = user.files.access()?;
    let brokers = Brokers::new(stage, CLUSTER).list()?;
    let brokers = brokers.iter().cycle().take(CLIENTS);
    let open = |address: &str| Connection::open_to(&format!("{address}:{port}"), host, &access);
    brokers.map(|broker| open(&broker.address)).collect()
}

/// Makes a change that leads to a step, and waits until the operator has taken it and each broker
/// has read new files, if there are some.
fn take(stage: &Stage<'_>, step: &Step, change: &dyn Fn() -> Result<()>) -> Result<()> {
    let before = reads(stage)?;
    change()?;
    // A new operator looks at all certificates at once.
    operator::restart(stage)?;
    stage.kubernetes.until(&format!("{step:?}"), NOTICED_MAX, || {
        let secret = stage.get(&format!("secret/{AUTHORITIES}"))?;
        let said = secret["metadata"]["annotations"][REPLACE].as_str().unwrap_or_default();
        let taken = said.split_once(SINCE).map_or("", |(name, _)| name);
        ensure!(taken == step.name, "the annotation is {said:?}");
        Ok(true)
    })?;
    if step.nodes == Given::Nothing {
        return Ok(());
    }
    stage.kubernetes.until("the brokers have read new files", NOTICED_MAX, || {
        stage.refresh_files(CLUSTER)?;
        let now = reads(stage)?;
        ensure!(now.iter().zip(&before).all(|(now, before)| now > before), "{before:?}, {now:?}");
        Ok(true)
    })?;
    Ok(())
}

/// Waits until each broker shows a certificate of the newest authority: it is the only one that
/// these clients trust. The next step gives the user all files of its Secret again.
fn await_certificates(stage: &Stage<'_>, user: &User<'_>) -> Result<()> {
    let trusted = user.files.text("ca.crt")?;
    let newest = trusted.rfind("-----BEGIN").context("ca.crt without a certificate")?;
    fs::write(user.files.path("ca.crt"), &trusted[newest..])?;
    stage.kubernetes.until("the nodes have new certificates", NOTICED_MAX, || {
        stage.refresh_files(CLUSTER)?;
        connect(stage, user).map(|_| true)
    })?;
    Ok(())
}

/// How often each broker has read new files.
fn reads(stage: &Stage<'_>) -> Result<Vec<usize>> {
    let count = |pod: &str| {
        let log = stage.kubectl(&["logs", pod])?;
        Ok(log.lines().filter(|line| line.contains(IN_USE)).count())
    };
    Brokers::new(stage, CLUSTER).list()?.iter().map(|broker| count(&broker.pod)).collect()
}
