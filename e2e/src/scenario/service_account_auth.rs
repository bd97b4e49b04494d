//! Pods authenticate with ServiceAccount tokens instead of copied credentials.

use std::fs;

use barnabas_testkit::error::Result;
use barnabas_testkit::{ensure, process};
use serde_json::json;

use crate::docs::{DocTest, Page, Shell};
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with, topic_manifest};
use crate::scenario::user::User;

const CLUSTER: &str = "tokens";
const TOPIC: &str = "orders";
const ACCOUNT: &str = "orders-app";
const SECOND: &str = "orders-worker";
/// A plaintext listener for the CLI and a token listener.
const LISTENERS: &str = "  - {name: clients, port: 9092}
  - {name: tokens, port: 9093, tls: true, authentication: {type: service-account}}
";
/// A non-default config for the ServiceAccounts' group.
const CONFIG: (&str, u32) = ("consumer.session.timeout.ms", 50_000);
/// The token path in the Secret's client properties.
const MOUNTED: &str = "/var/run/secrets/kafka/token";

/// A client in Java has the Secret and a token, as in a pod that mounts both.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let pool = "  - name: brokers\n    storage: {size: 1Gi}\n";
    fixture.apply(&cluster_with(CLUSTER, LISTENERS, pool))?;
    fixture.await_ready(&format!("kafkacluster/{CLUSTER}"))?;
    for topic in [TOPIC, "salaries"] {
        fixture.apply(&topic_manifest(CLUSTER, topic, "  partitions: 1\n"))?;
        fixture.await_ready(&format!("kafkatopic/{topic}"))?;
    }
    fixture.kubectl(&["create", "serviceaccount", ACCOUNT])?;
    let user = User::create(fixture, CLUSTER, ACCOUNT, "service-account", TOPIC)?;
    let audience = format!("--audience={CLUSTER}-bootstrap.{}.svc", fixture.namespace);
    let token = fixture.kubectl(&["create", "token", ACCOUNT, &audience])?;
    let seen = topics(fixture, &user, &token)?;
    ensure!(seen.trim() == TOPIC, "the ServiceAccount sees {seen:?}");
    let api_token = fixture.kubectl(&["create", "token", ACCOUNT])?;
    let seen = topics(fixture, &user, &api_token);
    ensure!(seen.is_err(), "Kafka accepted a token for the API server");
    fixture.kubectl(&["create", "serviceaccount", SECOND])?;
    let second = fixture.kubectl(&["create", "token", SECOND, &audience])?;
    transfer_acls(fixture)?;
    let seen = [topics(fixture, &user, &second)?, topics(fixture, &user, &token)?];
    ensure!(seen.each_ref().map(|seen| seen.trim()) == [TOPIC, ""], "after a change: {seen:?}");
    limit_other_accounts(fixture)
}

/// The default quota for ServiceAccounts without a KafkaUser reaches the brokers, and is removed
/// with its field.
fn limit_other_accounts(fixture: &Fixture<'_>) -> Result<()> {
    let limited = json!({"requestPercentage": 50});
    for (quotas, expected) in [(limited, "50"), (json!(null), "unlimited")] {
        fixture.patch_spec(CLUSTER, &json!({"defaultUserQuotas": quotas}))?;
        let is_applied = || {
            let cluster = fixture.get(&format!("kafkacluster/{CLUSTER}"))?;
            let effective = cluster["status"]["defaultUserQuotas"]["effective"].to_string();
            ensure!(effective.contains(&format!("requestPercentage {expected}")), "{effective}");
            Ok(true)
        };
        fixture.kubernetes.until(
            "the brokers have the default quota",
            READY_TIMEOUT,
            is_applied,
        )?;
    }
    Ok(())
}

/// Moves the ACLs from the first ServiceAccount to the second, and sets a group config.
fn transfer_acls(fixture: &Fixture<'_>) -> Result<()> {
    let (config, value) = CONFIG;
    let user = format!("kafkauser/{ACCOUNT}");
    for accounts in [&[ACCOUNT, SECOND][..], &[SECOND]] {
        let patch = json!({"spec": {
            "authentication": {"serviceAccounts": accounts},
            "acls": [{"topics": [TOPIC], "groups": [TOPIC], "operations": ["Read"]}],
            "groupConfigs": {TOPIC: {config: value}},
        }});
        fixture.kubectl(&["patch", &user, "--type=merge", "-p", &patch.to_string()])?;
        fixture.await_ready(&user)?;
    }
    let has_config = || {
        let describe = ["config", "describe", "group", TOPIC];
        let found = process::output(fixture.barnabas()?.args(describe))?;
        let value = value.to_string();
        let is_set = found.lines().any(|line| line.contains(config) && line.contains(&value));
        ensure!(is_set, "the group has {found:?}");
        Ok(true)
    };
    fixture.kubernetes.until("the group has its config", READY_TIMEOUT, has_config).map(|_| ())
}

/// Lists topics with a token, using the documented JVM options.
fn topics(fixture: &Fixture<'_>, user: &User<'_>, token: &str) -> Result<String> {
    let file = user.files.path("token");
    fs::write(&file, token.trim())?;
    let shell = Shell::new(user.files.dir(), vec![(MOUNTED, file.display().to_string())]);
    shell.write("token.properties", &user.files.text("client.properties")?)?;
    shell.install_kafka_tools_in(fixture.local_cluster)?;
    let mut page = Page::open("docs/security/oidc.md", DocTest::ServiceAccounts)?;
    let settings = page.take("JAVA_TOOL_OPTIONS")?.text;
    page.finish()?;
    let servers = user.files.text("bootstrap.servers")?;
    let list = format!("--list --bootstrap-server {servers} --command-config token.properties");
    shell.run(&format!("{settings}kafka-topics.sh {list}"))
}
