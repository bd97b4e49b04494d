//! `import-kafka` and a link move a cluster with ACLs. Each user must then be allowed and denied
//! the same operations as in Apache Kafka.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use barnabas_security::sasl::{Mechanism, SaslCredentials, ScramMechanism, Secret};
use barnabas_testkit::clients::security::AUTHORIZER;
use barnabas_testkit::cluster::{Cluster, ClusterOptions, Node, until};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection, FETCH_VERSION, PRODUCE_VERSION};
use barnabas_testkit::results::Tally;
use barnabas_testkit::system::System;
use barnabas_testkit::{ensure, ports, process};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::metadata::{MetadataRequest, MetadataRequestTopic};
use barnabas_wire::api::{DescribeClusterRequest, DescribeGroupsRequest, InitProducerIdRequest};
use serde_json::Value;
use tempfile::TempDir;

use super::target::{TARGET_ID, TIMEOUT, Target};

const LINK: &str = "old";
const USERS: [(&str, ScramMechanism); 5] = [
    ("shop", ScramMechanism::Sha512),
    ("audit", ScramMechanism::Sha256),
    ("ops", ScramMechanism::Sha512),
    ("remote", ScramMechanism::Sha512),
    ("guest", ScramMechanism::Sha512),
];
const TOPICS: [&str; 5] = ["shop.orders", "shop.cards", "hr.salaries", "news", "other"];
/// Names of groups, and of transactional IDs.
const IDS: [&str; 3] = ["shop.app", "shop.admin", "audit"];
/// Arguments of `acl create`.
const ACLS: [&str; 18] = [
    "shop --on topic:shop.* --operation read,write",
    "shop --on topic:shop.cards --operation read --deny",
    "shop --on group:shop.* --operation read",
    "shop --on group:shop.admin --operation all --deny",
    "shop --on transactional-id:shop.app --operation write",
    "audit --on topic:* --operation read,describe-configs",
    "audit --on topic:other --operation describe --deny",
    "audit --on group:audit --operation read,delete",
    "audit --on cluster --operation describe",
    "ops --on topic:* --operation all",
    "ops --on transactional-id:* --operation all",
    "ops --on cluster --operation all",
    "ops --on cluster --operation alter --deny",
    "remote --on topic:shop.orders --operation read --host 127.0.0.1",
    "remote --on topic:other --operation read --host 192.0.2.1",
    "remote --on topic:news --operation read --host 127.0.0.1 --deny",
    "User:* --on topic:news --operation read",
    "User:* --on topic:hr.* --operation write,delete --deny",
];
/// Operations by their bits in `authorized_operations`.
const OPERATIONS: [(&str, i32); 8] = [
    ("Read", 3),
    ("Write", 4),
    ("Create", 5),
    ("Delete", 6),
    ("Alter", 7),
    ("Describe", 8),
    ("DescribeConfigs", 10),
    ("AlterConfigs", 11),
];
const GROUP_CONFIG: &str = "consumer.session.timeout.ms";

/// Whether each `USER OPERATION RESOURCE` is allowed.
type Decisions = BTreeMap<String, bool>;

/// A broker with an authorizer. Clients of its plaintext listener are super users.
struct Side {
    admin: Target,
    /// The address of the SCRAM listener.
    scram: String,
}

/// Moves from Kafka 3.9, and from the current release, which also has group configs.
///
/// # Errors
///
/// Fails if a broker does not start.
pub fn run(cli: &Path, broker: &Path) -> Result<Tally> {
    let mut tally = Tally::default();
    for (name, is_kafka_3) in [("from Kafka 3.9", true), ("from Kafka 4.4", false)] {
        let source = Side::start(cli, &System::Apache, |node| {
            node.set_jvm_options("-Xms256m -Xmx512m -XX:TieredStopAtLevel=1".to_owned());
            if is_kafka_3 { node.use_kafka_3() } else { Ok(()) }
        })?;
        let target = Side::start(cli, &System::Barnabas(broker.to_owned()), |node| {
            node.set_cluster_id(TARGET_ID);
            Ok(())
        })?;
        tally.check(name, || {
            fill(&source.admin, !is_kafka_3)?;
            import(&source.admin, &target.admin)?;
            check_copies(cli, &source.admin, &target.admin, !is_kafka_3)?;
            compare(&source, &target).map_err(|error| target.admin.explain(LINK, &error))
        });
    }
    Ok(tally)
}

impl Side {
    fn start(cli: &Path, system: &System, adapt: impl Fn(&mut Node) -> Result<()>) -> Result<Self> {
        let [port] = ports::free()?;
        let scram = format!("127.0.0.1:{port}");
        let options = ClusterOptions { brokers: 1, ..ClusterOptions::three_nodes(system) };
        let cluster = Cluster::launch(&options, &std::env::temp_dir(), |node| {
            let (plain, controller) = node.address().zip(node.controller()).context("no roles")?;
            let clients = format!("PLAINTEXT://{plain},SCRAM://{scram}");
            let login = "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule";
            node.append_configs(&[
                format!("listeners={clients},CONTROLLER://{controller}"),
                format!("advertised.listeners={clients}"),
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,\
                 SCRAM:SASL_PLAINTEXT"
                    .to_owned(),
                "sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512".to_owned(),
                format!("listener.name.scram.scram-sha-256.{login} required;"),
                format!("listener.name.scram.scram-sha-512.{login} required;"),
                format!("authorizer.class.name={AUTHORIZER}"),
                "super.users=User:ANONYMOUS;User:root".to_owned(),
                "offsets.topic.num.partitions=1".to_owned(),
            ])?;
            adapt(node)
        })?;
        cluster.await_brokers(1, TIMEOUT).map_err(|error| cluster.with_log_tails(&error))?;
        Ok(Self { admin: Target::new(cli, cluster), scram })
    }

    fn decisions(&self) -> Result<Decisions> {
        let mut decisions = Decisions::new();
        for (user, mechanism) in USERS {
            let mut connection = Connection::open(&self.scram)?;
            connection.set_read_timeout(TIMEOUT)?;
            connection.authenticate(&SaslCredentials {
                mechanism: Mechanism::Scram(mechanism),
                user: user.to_owned(),
                password: Secret::new(password(user)),
            })?;
            let all = probe(&mut connection).context(user)?.into_iter();
            decisions.extend(all.map(|(what, it)| (format!("{user} {what}"), it)));
        }
        Ok(decisions)
    }
}

fn password(user: &str) -> String {
    format!("{user}=pass word\\")
}

fn fill(source: &Target, has_group_configs: bool) -> Result<()> {
    let mut admin = source.connect()?;
    for (user, mechanism) in USERS {
        admin.add_user(mechanism, user, &password(user))?;
    }
    for topic in TOPICS {
        admin.create_topic(topic, 2, &[("retention.ms", "86400000"), ("flush.ms", "9000")])?;
        admin.produce(topic, 0, kafka::batch(kafka::now_ms(), [topic.as_bytes()]))?;
    }
    admin.commit(IDS[0], TOPICS[0], 0, 1)?;
    if has_group_configs {
        admin.set_group_config(IDS[0], GROUP_CONFIG, "50000")?;
    }
    source.cli("quota set user:shop --quota producer_byte_rate=1Mi")?;
    source.cli("quota set default-user client-id:batch --quota consumer_byte_rate=2Mi")?;
    ACLS.iter().try_for_each(|acl| source.cli(&format!("acl create {acl}")).map(drop))
}

/// Imports the source. Attempts that are blocked or repeated must change nothing.
fn import(source: &Target, target: &Target) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-import-")?;
    let file = dir.path().join("passwords");
    fs::write(&file, USERS.map(|(user, _)| format!("{user}={}\n", password(user))).concat())?;
    let command = |more: &[&str]| {
        let mut command = target.command();
        command.args(["import-kafka", "--source-bootstrap", &source.address(), "--output=json"]);
        command.arg("--passwords").arg(&file).args(more);
        command
    };
    let expect = |more: &[&str], result: &str| {
        let changes: Vec<Value> = serde_json::from_str(&process::output(&mut command(more))?)?;
        let is_expected = changes.len() > 30 && changes.iter().all(|it| it["result"] == result);
        ensure!(is_expected, "not all results are {result:?}: {changes:?}");
        Ok(())
    };
    let expect_failure = |more: &[&str], cause: &str| -> Result<()> {
        let output = command(more).output()?;
        let is_explained = String::from_utf8_lossy(&output.stderr).contains(cause);
        ensure!(output.status.code() == Some(1) && is_explained, "expected {cause:?}: {output:?}");
        Ok(())
    };
    for (side, acl, flag, cause) in [
        (source, "Group:interns --on topic:news --operation read", " --deny", "Group:interns"),
        (source, "root --on topic:news --operation read", "", "where no ACL would restrict it"),
        (target, "guest --on topic:other --operation read", "", "only the target allows"),
    ] {
        side.cli(&format!("acl create {acl}{flag}"))?;
        await_listing(side, acl, true)?;
        expect_failure(&[], cause)?;
        let permission = if flag.is_empty() { "allow" } else { "deny" };
        side.cli(&format!("acl delete {acl} --permission {permission}"))?;
        await_listing(side, acl, false)?;
    }
    for text in ["INVALID_REPLICATION_FACTOR", "note: the source sets super.users"] {
        expect_failure(&["--replicas", "2"], text)?;
    }
    expect(&["--dry-run"], "would be created")?;
    expect(&[], "created")?;
    until("a repeated import finds everything", TIMEOUT, || {
        expect(&["--dry-run"], "already exists").map(|()| None)
    })?;
    expect(&[], "already exists")
}

/// Waits until the broker has or lacks ACLs for the principal that `acl` starts with.
fn await_listing(side: &Target, acl: &str, exists: bool) -> Result<()> {
    let principal = acl.split(' ').next().unwrap_or_default();
    until(&format!("the broker has applied {acl}"), TIMEOUT, || {
        let listed = side.cli(&format!("acl list {principal} --output name"))?;
        Ok((listed.trim().is_empty() == exists).then_some(listed))
    })
    .map(drop)
}

/// Checks what the decisions do not show: quotas, configs and the printed resources.
fn check_copies(cli: &Path, source: &Target, target: &Target, has_groups: bool) -> Result<()> {
    let quotas = [source.cli("quota list")?, target.cli("quota list")?];
    ensure!(quotas[0] == quotas[1], "the quotas differ: {quotas:?}");
    let flush = target.connect()?.topic_config(TOPICS[0], "flush.ms")?;
    ensure!(flush.as_deref() == Some("9000"), "flush.ms is {flush:?}");
    let [old, new] = [source, target].map(|side| {
        let mut print = Command::new(cli);
        print.args(["import-kafka", "--yaml", "-c", "events", "--source-bootstrap"]);
        process::output(print.arg(side.address()))
    });
    let (old, new) = (old?, new?);
    ensure!(old == new, "the clusters yield different resources:\n{old}\n\n{new}");
    ensure!(old.matches("kind: KafkaUser").count() == USERS.len(), "users are missing:\n{old}");
    ensure!(old.contains(GROUP_CONFIG) == has_groups, "unexpected group configs:\n{old}");
    Ok(())
}

/// Links the imported topics, promotes them, and compares the decisions.
fn compare(source: &Side, target: &Side) -> Result<()> {
    let expected = source.decisions()?;
    target.admin.create(LINK, &source.admin.address(), &["--topic", "*", "--group", "*"])?;
    target.admin.link(&["verify", LINK, "--wait", "2m"])?;
    target.admin.link(&["promote", LINK, "--wait", "2m"])?;
    let found = target.decisions()?;
    let different: Vec<_> = expected.iter().filter(|(it, is)| found.get(*it) != Some(is)).collect();
    ensure!(different.is_empty(), "only Apache Kafka decides {different:?}");
    for (request, is_allowed) in [
        ("shop Produce shop.cards", true),
        ("shop Fetch shop.cards", false),
        ("shop InitProducerId shop.app", true),
        ("shop Read group shop.app", true),
        ("guest Fetch news", true),
        ("remote Fetch news", false),
        ("ops Produce hr.salaries", false),
        ("ops AlterConfigs cluster", true),
    ] {
        ensure!(found.get(request) == Some(&is_allowed), "{request} should be {is_allowed}");
    }
    let allowed = found.values().filter(|it| **it).count();
    println!("    {} decisions are equal, of which {allowed} allow", found.len());
    Ok(())
}

/// Sends requests where they are harmless, and reads the authorized operations for the rest.
fn probe(connection: &mut Connection) -> Result<Decisions> {
    let mut found = Decisions::new();
    let mut masks = Vec::new();
    for topic in TOPICS {
        let produce = kafka::produce_request(topic, 0, kafka::batch(kafka::now_ms(), [&b"x"[..]]));
        let produced = kafka::acknowledged(&connection.request(&produce, PRODUCE_VERSION)?);
        found.insert(format!("Produce {topic}"), is_served(produced.err().unwrap_or_default())?);
        let fetched = connection.request(&kafka::fetch_request(topic, &[(0, 0)]), FETCH_VERSION)?;
        let partition = fetched.responses.first().and_then(|it| it.partitions.first());
        let code = partition.context("no partition")?.error_code;
        found.insert(format!("Fetch {topic}"), is_served(code)?);
        let name = Some(topic.to_owned());
        let request = MetadataRequest {
            topics: Some(vec![MetadataRequestTopic { name, ..Default::default() }]),
            include_topic_authorized_operations: true,
            ..Default::default()
        };
        let described = connection.request(&request, 12)?.topics.pop().context("no topic")?;
        masks.push((format!("topic {topic}"), described.topic_authorized_operations));
    }
    for id in IDS {
        let groups = vec![id.to_owned()];
        let request = DescribeGroupsRequest { groups, include_authorized_operations: true };
        let group = connection.request(&request, 5)?.groups.pop().context("no group")?;
        masks.push((format!("group {id}"), group.authorized_operations));
        let request = InitProducerIdRequest {
            transactional_id: Some(id.to_owned()),
            transaction_timeout_ms: 10_000,
            ..Default::default()
        };
        // Authorization precedes the lookup of the coordinator.
        let code = connection.request(&request, 4)?.error_code;
        let is_denied = code == ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
        found.insert(format!("InitProducerId {id}"), !is_denied);
    }
    let request = DescribeClusterRequest {
        include_cluster_authorized_operations: true,
        ..Default::default()
    };
    let mask = connection.request(&request, 0)?.cluster_authorized_operations;
    masks.push(("cluster".to_owned(), mask));
    for (resource, mask) in masks {
        let decision = |(name, bit)| (format!("{name} {resource}"), mask & (1 << bit) != 0);
        found.extend(OPERATIONS.map(decision));
    }
    Ok(found)
}

fn is_served(code: ErrorCode) -> Result<bool> {
    let is_decision = [ErrorCode::NONE, ErrorCode::TOPIC_AUTHORIZATION_FAILED].contains(&code);
    ensure!(is_decision, "unexpected error {code:?}");
    Ok(code == ErrorCode::NONE)
}
