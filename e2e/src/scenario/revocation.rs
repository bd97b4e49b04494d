//! A team revokes a leaked password and a leaked certificate. Their holders lose access at once,
//! and nobody else notices.

mod holders;

use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::kubernetes::condition;
use barnabas_testkit::{ensure, process};
use serde_json::{Value, json};

use self::holders::{Holders, SavedSessions};
use crate::scenario::brokers::{Broker, THREE_NODE_POOL};
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with, manifest};
use crate::scenario::operator;
use crate::scenario::tenant::Tenant;
use crate::scenario::user::User;

const CLUSTER: &str = "shared";
const LISTENERS: &str =
    "  - {name: passwords, port: 9093, tls: true, authentication: {type: scram-sha-512}}
  - {name: certificates, port: 9094, tls: true, authentication: {type: tls}}
";
const SCRAM: &str = "scram-sha-512";
const TLS: &str = "tls";
pub(super) const REVOKE: &str = r#"{"spec": {"authentication": {"revoke": 1}}}"#;
/// The values in the topic that the holders consume.
const BEFORE: &str = "written-before-the-revocation";
const AFTER: &str = "written-after-the-revocation";
/// Time for the holders to reconnect several times.
const RETRY_TIME: Duration = Duration::from_secs(5);

pub(super) fn run(owner: &Fixture<'_>) -> Result<()> {
    owner.apply(&cluster_with(CLUSTER, LISTENERS, THREE_NODE_POOL))?;
    owner.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    owner.in_sibling("shop", |shop| {
        owner.in_sibling("bank", |bank| {
            let [shop, bank] = [shop, bank].map(|shop| Tenant { owner, shop, cluster: CLUSTER });
            with_teams(&shop, &bank)
        })
    })
}

fn with_teams(shop: &Tenant<'_>, bank: &Tenant<'_>) -> Result<()> {
    shop.grant("shop", json!({}))?;
    bank.grant("bank", json!({}))?;
    let colleague = create_user(shop, "shop", "colleague", SCRAM)?;
    let banker = create_user(bank, "bank", "banker", TLS)?;
    let (brokers, pods) = (shop.brokers().list()?, pod_states(shop)?);
    let mut bystanders = connect_to_all(&brokers, &colleague)?;
    bystanders.extend(connect_to_all(&brokers, &banker)?);
    check_connection_list(shop, bank)?;

    revoke(shop, &colleague, "password", SCRAM)?;
    let current = revoke(shop, &colleague, "certificate", TLS)?;

    shop.shop.kubectl(&["delete", "kafkauser", "certificate", "--timeout=60s"])?;
    shop.eventually("the Secret is gone", || {
        let secret = shop.shop.kubernetes.get(&shop.shop.namespace, "secret/certificate")?;
        ensure!(secret.is_none(), "it exists");
        Ok(())
    })?;
    let recreated = create_user(shop, "shop", "certificate", TLS)?;
    connect_to_all(&brokers, &recreated).context("the recreated user")?;
    ensure_locked_out(&brokers, &current).context("the deleted user")?;

    for connection in &mut bystanders {
        connection.brokers().context("another user's connection")?;
    }
    revoke_despite_faults(shop, &brokers, &recreated)?;
    let now = pod_states(shop)?;
    ensure!(now == pods, "a broker has restarted: {pods} became {now}");
    Ok(())
}

/// Revokes a certificate and its successor while a broker is cut off and the operator is killed.
fn revoke_despite_faults(shop: &Tenant<'_>, brokers: &[Broker], first: &User<'_>) -> Result<()> {
    let (fixture, object) = (shop.shop, "kafkauser/certificate");
    let uid = fixture.uid("secret/certificate")?;
    fixture.kubectl(&["delete", "secret/certificate"])?;
    fixture.kubectl(&["annotate", object, "example.com/secret=lost"])?;
    shop.eventually("the Secret is replaced", || {
        ensure!(fixture.uid("secret/certificate")? != uid, "it is the old one");
        Ok(())
    })?;
    let second = User::load(fixture, "certificate")?;
    let mut open = connect_to_all(brokers, first).context("a lost Secret has revoked")?;
    open.extend(connect_to_all(brokers, &second)?);

    let cut_off = brokers.last().context("no broker")?;
    fixture.local_cluster.isolate(&cut_off.address)?;
    let reported = (|| {
        fixture.kubectl(&["patch", object, "--type=merge", "-p", REVOKE])?;
        operator::kill_without_lease(shop.owner)?;
        fixture.await_object(object, "names the broker that is cut off", |it| {
            it["status"]["revocation"]["unconfirmedBrokers"] == json!([cut_off.id]) && !is_ready(it)
        })
    })();
    fixture.local_cluster.rejoin(&cut_off.address)?;
    reported?;
    let third = User::load(fixture, "certificate")?;
    ensure!(open.iter_mut().all(|it| it.brokers().is_err()), "a connection is still open");
    [first, &second].into_iter().try_for_each(|user| ensure_locked_out(brokers, user))?;
    connect_to_all(brokers, &third).map(drop)
}

fn is_ready(user: &Value) -> bool {
    condition(user, "Ready").is_ok_and(|it| it["status"] == "True")
}

/// Revokes a user whose Secret is in use, and returns the user with its new Secret.
fn revoke<'a>(
    shop: &Tenant<'a>,
    colleague: &User<'_>,
    name: &str,
    authentication: &str,
) -> Result<User<'a>> {
    let (fixture, brokers) = (shop.shop, shop.brokers().list()?);
    let [written, read] = ["written", "read"].map(|it| format!("shop.{name}-{it}"));
    for topic in [&written, &read] {
        shop.apply("KafkaTopic", topic, json!({"partitions": 1}))?;
        fixture.await_ready(&format!("kafkatopic/{topic}"))?;
    }
    let old = create_user(shop, "shop", name, authentication)?;
    colleague.send(&read, &format!("{BEFORE}\n"))?;
    ensure_group_reads(&old, &read, BEFORE)?;
    let holders = Holders::start(fixture, &old, &written, &read)?;
    shop.eventually("the holders produce and consume", || holders.ensure_working(BEFORE))?;
    let idle = connect_to_all(&brokers, &old)?;
    let sessions = (authentication == TLS).then(|| SavedSessions::save(&brokers, &old));
    let sessions = sessions.transpose()?;

    let (object, started_at) = (format!("kafkauser/{name}"), Instant::now());
    fixture.kubectl(&["patch", &object, "--type=merge", "-p", REVOKE])?;
    let status = fixture.await_object(&object, "is Ready", is_ready)?["status"].take();
    let (took, ready_ms) = (started_at.elapsed(), kafka::now_ms());
    let times = record_times(colleague, &written)?;
    fixture.log(&format!("{name}: Ready {} ms after the change (goal: 5 s)", took.as_millis()));
    let revocation = &status["revocation"];
    let is_confirmed = revocation["unconfirmedBrokers"].as_array().is_none_or(Vec::is_empty);
    ensure!(revocation["time"].is_string() && is_confirmed, "the status is {status}");

    for mut connection in idle {
        ensure!(connection.brokers().is_err(), "{name}: an idle connection is still open");
    }
    colleague.send(&read, &format!("{AFTER}\n"))?;
    ensure_locked_out(&brokers, &old)?;
    sessions.iter().try_for_each(SavedSessions::ensure_rejected)?;
    thread::sleep(RETRY_TIME);
    holders.ensure_unread(AFTER)?;
    let late = record_times(colleague, &written)?.len() - times.len();
    let late = late + times.iter().filter(|time| **time > ready_ms).count();
    ensure!(late == 0, "{name}: the holders wrote {late} records after the user was Ready");
    let mut rows = connections(fixture, "colleague")?;
    rows.retain(|row| is_of(row, &format!("{}.{name}", fixture.namespace)));
    ensure!(rows.is_empty(), "{name}: the holders have connections: {rows:?}");

    let new = User::load(fixture, name)?;
    new.send(&written, "by the new Secret\n")?;
    ensure_group_reads(&new, &read, AFTER)?;
    Ok(new)
}

fn create_user<'a>(
    team: &Tenant<'a>,
    prefix: &str,
    name: &str,
    authentication: &str,
) -> Result<User<'a>> {
    let all = [format!("{prefix}.*")];
    let acls = json!([
        {"topics": all, "operations": ["Read", "Write"]},
        {"groups": all, "operations": ["Read"]},
    ]);
    let spec = json!({"authentication": {"type": authentication}, "acls": acls});
    team.apply("KafkaUser", name, spec)?;
    User::load(team.shop, name)
}

/// Sends a request too, because a rejected certificate surfaces only then.
fn connect(broker: &Broker, user: &User<'_>) -> Result<Connection> {
    let servers = user.files.text("bootstrap.servers")?;
    let (host, port) = servers.rsplit_once(':').context("bootstrap.servers without a port")?;
    let address = format!("{}:{port}", broker.address);
    let mut connection = Connection::open_with_server_name(&address, host, &user.files.access()?)?;
    connection.brokers()?;
    Ok(connection)
}

fn connect_to_all(brokers: &[Broker], user: &User<'_>) -> Result<Vec<Connection>> {
    brokers.iter().map(|broker| connect(broker, user).context(&broker.pod)).collect()
}

fn ensure_locked_out(brokers: &[Broker], user: &User<'_>) -> Result<()> {
    for broker in brokers {
        ensure!(connect(broker, user).is_err(), "{} accepts the old Secret", broker.pod);
    }
    Ok(())
}

/// Consumes one record in a group that is named like the topic, and commits its offset.
fn ensure_group_reads(user: &User<'_>, topic: &str, value: &str) -> Result<()> {
    let arguments = ["-G", topic, "-c", "1", "-q", "-X", "auto.offset.reset=earliest", topic];
    let read = process::output(user.kcat()?.args(arguments))?;
    ensure!(read.trim() == value, "expected {value}, but the group read {read:?}");
    Ok(())
}

/// The producers' timestamps of a topic's records. They have this machine's clock.
fn record_times(user: &User<'_>, topic: &str) -> Result<Vec<i64>> {
    let arguments = ["-X", "fetch.wait.max.ms=10", "-C", "-q", "-e", "-f", "%T\\n", "-t", topic];
    let times = process::output(user.kcat()?.args(arguments))?;
    times.lines().map(|line| line.parse().context(line)).collect()
}

/// The UID and the restart count of each broker pod.
fn pod_states(tenant: &Tenant<'_>) -> Result<String> {
    let path =
        "jsonpath={.items[*].metadata.uid} {.items[*].status.containerStatuses[*].restartCount}";
    tenant.owner.kubectl(&["get", "pods", "-l", &tenant.brokers().label(), "-o", path])
}

/// The rows of `connection list`, as a KafkaUser sees them.
fn connections(fixture: &Fixture<'_>, user: &str) -> Result<Vec<Value>> {
    let arguments = ["--user", user, "connection", "list", "--output", "json"];
    Ok(serde_json::from_str(&process::output(fixture.barnabas()?.args(arguments))?)?)
}

fn is_of(row: &Value, user: &str) -> bool {
    row["user"].as_str().is_some_and(|it| it.contains(user))
}

/// Each team sees only its own connections, and an administrator sees those that `ss` shows.
fn check_connection_list(shop: &Tenant<'_>, bank: &Tenant<'_>) -> Result<()> {
    for (team, user) in [(shop.shop, "colleague"), (bank.shop, "banker")] {
        let rows = connections(team, user)?;
        let are_own = rows.iter().all(|row| is_of(row, &team.namespace));
        ensure!(are_own && rows.len() >= 3, "{user} sees {rows:?}");
    }
    let spec = json!({
        "clusterRef": {"name": CLUSTER},
        "authentication": {"type": SCRAM},
        "acls": [{"resource": {"type": "Cluster"}, "operations": ["DescribeConfigs"]}],
    });
    shop.owner.apply(&manifest("KafkaUser", "admin", &spec))?;
    shop.owner.await_ready("kafkauser/admin")?;
    // The CLI's own connections take a moment to close.
    shop.eventually("the list agrees with ss", || {
        let mut rows = connections(shop.owner, "admin")?;
        rows.retain(|row| [shop, bank].iter().any(|team| is_of(row, &team.shop.namespace)));
        let peer =
            |row: &Value| format!("{}:{}", row["address"].as_str().unwrap_or("?"), row["port"]);
        let mut listed: Vec<String> = rows.iter().map(peer).collect();
        listed.sort();
        let sockets = client_sockets(shop.owner)?;
        ensure!(listed == sockets && !listed.is_empty(), "listed {listed:?}, ss has {sockets:?}");
        Ok(())
    })
}

/// The sorted peer addresses of the sockets on the brokers' client listeners.
fn client_sockets(fixture: &Fixture<'_>) -> Result<Vec<String>> {
    let mut peers = Vec::new();
    for pid in fixture.local_cluster.processes("barnabas-broker") {
        let mut ss = Command::new("nsenter");
        ss.args(["-n", "-t", &pid.to_string(), "ss", "-Htn", "state", "established"]);
        let lines = process::output(ss.arg("( sport = :9093 or sport = :9094 )"))?;
        let found = lines.lines().filter_map(|line| line.split_whitespace().nth(3));
        peers.extend(found.map(|peer| peer.replace("[::ffff:", "").replace(']', "")));
    }
    // The CLI's port forwards outlive it for a moment.
    peers.retain(|peer| !peer.starts_with("127.0.0.1:"));
    peers.sort();
    Ok(peers)
}
