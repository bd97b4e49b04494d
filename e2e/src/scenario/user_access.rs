//! A KafkaUser's Secret is enough to connect, and grants exactly its ACLs until the resource is
//! deleted. Out-of-band changes to the user are reverted.

use std::process::Command;
use std::time::{Duration, Instant};

use barnabas_testkit::deployment::OPERATOR_NAMESPACE;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection, PRODUCE_VERSION};
use barnabas_testkit::{clients, process, repository};

use crate::scenario::OPERATOR_LABEL;
use crate::scenario::brokers::{Broker, Brokers};
use crate::scenario::context::{Fixture, READY_TIMEOUT, topic_manifest};
use crate::scenario::user::User;

/// The topic of the samples, and one that their user may not read.
const TOPICS: [&str; 2] = ["orders", "salaries"];
/// The keys of a Secret that are properties of librdkafka, with the same names.
const PROPERTIES: [&str; 6] = [
    "bootstrap.servers",
    "security.protocol",
    "ssl.ca.pem",
    "sasl.mechanisms",
    "sasl.username",
    "sasl.password",
];
/// Goal for revoking a deleted user.
const REVOKE_GOAL: Duration = Duration::from_secs(2);
/// Revocation timeout while other scenarios share the machine and the operator.
const REVOKE_TIMEOUT: Duration = Duration::from_secs(20);
/// Timeout for status updates to stop.
const DIFF_TIMEOUT: Duration = Duration::from_secs(20);

/// The samples, used by kcat and by Java.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let [allowed, denied] = TOPICS;
    fixture.kubernetes.apply_path(&fixture.namespace, &repository().join("manifests/samples"))?;
    fixture.apply(&topic_manifest("events", denied, "  partitions: 1\n"))?;
    fixture.await_reconciled("events", READY_TIMEOUT)?;
    for topic in TOPICS {
        fixture.await_ready(&format!("kafkatopic/{topic}"))?;
    }
    let user = User::load(fixture, "orders-app")?;
    check_no_diff(fixture)?;
    user.send(allowed, "first\nsecond\n")?;
    let read = user.receive(allowed)?;
    let mut lines: Vec<&str> = read.lines().collect();
    lines.sort_unstable();
    ensure!(lines == ["first", "second"], "these records came back: {lines:?}");
    ensure!(user.receive(denied).is_err(), "the user reads {denied}, which no ACL allows");
    check_librdkafka(fixture, &user)?;
    check_java(fixture, &user)?;
    check_cli(fixture)?;
    check_no_leaks(fixture, &user)?;
    check_report(fixture, &user)?;
    reverts_drift(fixture)?;

    delete(fixture, &user)?;
    let is_gone = || Ok(fixture.kubernetes.get(&fixture.namespace, "secret/orders-app")?.is_none());
    fixture.kubernetes.until("its Secret is gone", READY_TIMEOUT, is_gone).map(|_| ())
}

/// Checks that live resources do not differ from their manifests, or GitOps tools would keep
/// reapplying them. Temporarily adds other resources, to cover more kinds and fields.
fn check_no_diff(fixture: &Fixture<'_>) -> Result<()> {
    let read = |name: &str| {
        let path = repository().join("crds/tests/good").join(name);
        std::fs::read_to_string(&path).context(path.display())
    };
    let (tenant, user) = (read("tenant.yaml")?, read("user-full.yaml")?);
    let (tenant, _) = tenant.split_once("---\n").context("tenant.yaml has only a KafkaTenant")?;
    // The user of the samples has the same name.
    let user = user.replace("metadata: {name: orders-app}", "metadata: {name: full}");
    // Without a cluster, no worker starts.
    let connect = read("connect-full.yaml")?.replace("{name: events}", "{name: absent}");
    let (connector, mirror) = (read("connector-full.yaml")?, read("mirror-full.yaml")?);
    let dir = tempfile::tempdir()?;
    let more = dir.path().join("more.yaml");
    std::fs::write(&more, [tenant, &user, &connect, &connector, &mirror].join("---\n"))?;
    fixture.kubernetes.apply_path(&fixture.namespace, &more)?;
    let more = more.display().to_string();
    let samples = repository().join("manifests/samples").display().to_string();
    for mode in ["--server-side=true", "--server-side=false"] {
        // A status that is written while kubectl compares shows as a difference, too.
        fixture.kubernetes.until("nothing differs from what was applied", DIFF_TIMEOUT, || {
            fixture.kubectl(&["diff", mode, "-f", &samples, "-f", &more]).map(|_| true)
        })?;
    }
    // The CLI selects a user automatically only if there is exactly one.
    fixture.kubectl(&["delete", "-f", &more, "--timeout=60s"]).map(|_| ())
}

/// Checks that the Secret's keys work directly as librdkafka properties.
fn check_librdkafka(fixture: &Fixture<'_>, user: &User<'_>) -> Result<()> {
    let mut kcat = fixture.local_cluster.command_in_namespace("kcat");
    kcat.args(["-F", "none", "-L"]);
    for name in PROPERTIES {
        // kcat config files do not support multi-line values.
        kcat.arg("-X").arg(format!("{name}={}", user.files.text(name)?));
    }
    let seen = process::output(&mut kcat)?;
    let allowed = format!("topic \"{}\"", TOPICS[0]);
    ensure!(seen.contains(&allowed), "by the properties of its Secret, the user sees {seen}");
    Ok(())
}

/// Checks the Java client with `client.properties` and with the PKCS#12 trust store.
fn check_java(fixture: &Fixture<'_>, user: &User<'_>) -> Result<()> {
    let whole = user.files.path("client.properties");
    let pkcs12 = user.files.path("pkcs12.properties");
    let text = format!(
        "security.protocol=SASL_SSL\nsasl.mechanism={}\nsasl.jaas.config={}\n\
         ssl.truststore.type=PKCS12\nssl.truststore.location={}\nssl.truststore.password={}\n",
        user.files.text("sasl.mechanisms")?,
        user.files.text("sasl.jaas.config")?,
        user.files.path("ca.p12").display(),
        user.files.text("p12.password")?
    );
    std::fs::write(&pkcs12, text)?;
    let libs = clients::kafka_libs()?;
    let bootstrap = user.files.text("bootstrap.servers")?;
    for properties in [whole, pkcs12] {
        let mut java = fixture.local_cluster.command_in_namespace("java");
        java.arg("-cp").arg(format!("{}/*", libs.display()));
        java.args(["org.apache.kafka.tools.TopicCommand", "--list", "--bootstrap-server"]);
        java.arg(&bootstrap).arg("--command-config").arg(&properties);
        let seen = process::output(&mut java)?;
        let seen: Vec<&str> = seen.lines().collect();
        ensure!(seen == [TOPICS[0]], "by {}, Java sees {seen:?}", properties.display());
    }
    Ok(())
}

/// Checks the CLI from outside the pod network, with only a kubeconfig.
fn check_cli(fixture: &Fixture<'_>) -> Result<()> {
    let run_cli = |line: &str| process::output(fixture.barnabas()?.args(line.split(' ')));
    // There is no other user.
    for line in ["topic list --output name", "--user orders-app topic list --output name"] {
        let seen = run_cli(line)?;
        ensure!(seen.trim() == TOPICS[0], "with `{line}`, the CLI lists {seen:?}");
    }
    let read = run_cli("consume orders --exit")?;
    ensure!(read.lines().count() == 2, "the CLI read {read:?}");
    Ok(())
}

/// Checks that the support bundle has Kubernetes data and no secrets.
fn check_report(fixture: &Fixture<'_>, user: &User<'_>) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let path = dir.path().join("report.tar.gz");
    let report = ["--user", "orders-app", "report", "-o"];
    process::output(fixture.barnabas()?.args(report).arg(&path))?;
    let content = process::output(Command::new("tar").arg("-xzOf").arg(&path))?;
    let files = process::output(Command::new("tar").arg("-tzf").arg(&path))?;
    for pod in ["events-brokers-0.", "barnabas-operator-"] {
        for file in [format!("logs/{pod}"), format!("metrics/{pod}")] {
            ensure!(files.contains(&file), "the report has no {file}, but {files}");
        }
    }
    for metric in ["kafka_server_raftmetrics_current_leader", "barnabas_resource_condition"] {
        let is_present = content.lines().any(|line| line.starts_with(metric));
        ensure!(is_present, "the report has no {metric}");
    }
    ensure!(content.contains("scram-sha-512"), "the report has no KafkaUser");
    ensure!(
        content.contains("orders-value") && !content.contains("quantity"),
        "the report must have the KafkaSchema without its text"
    );
    let password = user.files.text("password")?;
    ensure!(
        !content.contains(&password) && !content.contains("PRIVATE"),
        "the report has a secret"
    );
    Ok(())
}

/// Adds an ACL to a managed user and creates an unmanaged user. The operator must revert the first
/// and ignore the second.
fn reverts_drift(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(
        "apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: admin}
spec:
  clusterRef: {name: events}
  authentication: {type: scram-sha-512}
  acls: [{resource: {type: Cluster}, operations: [Alter]}]
",
    )?;
    fixture.await_ready("kafkauser/admin")?;
    let run_cli = |line: &str| {
        process::output(fixture.barnabas()?.args(["--user", "admin"]).args(line.split(' ')))
    };
    run_cli("user create stranger")?;
    let allow = |user: &str| format!("acl create {user} --on topic:salaries --operation read");
    run_cli(&allow("stranger"))?;
    let rejection = run_cli(&allow("orders-app")).err().map(|error| format!("{error:#}"));
    ensure!(rejection.is_some_and(|it| it.contains("KafkaUser")), "the CLI accepts a managed user");
    run_cli(&format!("{} --force", allow("orders-app")))?;
    fixture.kubernetes.until("the extra ACL is reverted", READY_TIMEOUT, || {
        let selector = "--field-selector=involvedObject.name=orders-app,reason=DriftReverted";
        let events = fixture.kubectl(&["get", "events", selector, "-o", "name"])?;
        Ok(!events.is_empty() && !run_cli("acl list orders-app")?.contains("salaries"))
    })?;
    let users = run_cli("user list --output name")?;
    ensure!(
        users.lines().any(|user| user == "stranger"),
        "the unmanaged user was deleted: {users}"
    );
    let acls = run_cli("acl list stranger")?;
    ensure!(acls.contains("salaries"), "the unmanaged user lost its ACLs: {acls}");
    Ok(())
}

/// Deletes the user and waits until all brokers reject it and an existing connection is closed.
fn delete(fixture: &Fixture<'_>, user: &User<'_>) -> Result<()> {
    let servers = user.files.text("bootstrap.servers")?;
    let (host, port) = servers.rsplit_once(':').context("bootstrap.servers without a port")?;
    let (access, brokers) = (user.files.access()?, Brokers::new(fixture, "events").list()?);
    let open = |broker: &Broker| {
        Connection::open_with_server_name(&format!("{}:{port}", broker.address), host, &access)
    };
    let accepts = |broker: &Broker| open(broker).is_ok();
    ensure!(brokers.iter().all(accepts), "a broker rejects the user before it is deleted");
    let topic = TOPICS[0];
    let partitions = open(brokers.first().context("no broker")?)?.topic_state(topic)?;
    let leader = partitions.first().context("no partition")?.leader;
    let leader = brokers.iter().find(|broker| broker.id == leader).context("no leader")?;
    let mut connection = open(leader)?;
    let batch = kafka::batch(kafka::now_ms(), [b"third".as_slice()]);
    connection.produce(topic, 0, batch.clone())?;
    let request = kafka::produce_request(topic, 0, batch);

    let started_at = Instant::now();
    fixture.kubectl(&["delete", "kafkauser", "orders-app", "--wait=false"])?;
    let rejected = || {
        let is_closed = connection.request(&request, PRODUCE_VERSION).is_err();
        ensure!(is_closed, "an existing connection is still open");
        ensure!(!brokers.iter().any(accepts), "a broker still accepts the user");
        Ok(true)
    };
    fixture.kubernetes.until("the user is rejected", REVOKE_TIMEOUT, rejected)?;
    let taken = started_at.elapsed();
    let (seconds, goal) = (taken.as_secs_f64(), REVOKE_GOAL.as_secs());
    let message = format!("rejected {seconds:.2} s after its deletion, goal {goal}");
    fixture.log(&message);
    ensure!(fixture.is_shared || taken <= REVOKE_GOAL, "the user is {message}");
    Ok(())
}

/// Checks that resources, Events, metrics and the operator log contain no secrets.
fn check_no_leaks(fixture: &Fixture<'_>, user: &User<'_>) -> Result<()> {
    let password = user.files.text("password")?;
    let all = "events,kafkausers,kafkaclusters,statefulsets,configmaps,pods";
    let logs = ["logs", "-n", OPERATOR_NAMESPACE, "-l", OPERATOR_LABEL, "--tail=-1"];
    let metrics = |namespace: &str, object: &str| {
        let path = format!("/api/v1/namespaces/{namespace}/{object}/proxy/metrics");
        fixture.kubernetes.kubectl(&["get", "--raw", &path])
    };
    for text in [
        fixture.kubectl(&["get", all, "-o", "yaml"])?,
        fixture.kubernetes.kubectl(&logs)?,
        metrics(OPERATOR_NAMESPACE, "services/barnabas-operator-metrics:http")?,
        metrics(&fixture.namespace, "pods/events-brokers-0:8080")?,
    ] {
        let found = text.lines().find(|line| line.contains(&password) || line.contains("PRIVATE"));
        ensure!(found.is_none(), "a secret: {}", found.unwrap_or_default());
    }
    Ok(())
}
