//! Runs a Maven project of `examples/` as the KafkaUser of its `kafka.yaml`, with TLS and SCRAM.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use barnabas_crds::user::{Acl, AclOperation, Permission};
use barnabas_crds::{KafkaTopic, KafkaUser};
use barnabas_security::sasl::ScramMechanism;
use barnabas_testkit::clients::security::{AUTHORIZER, SCRAM_LOGIN};
use barnabas_testkit::cluster::{Cluster, ClusterOptions, Controllers, Node};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::security_config::SecurityConfig;
use barnabas_testkit::system::System;
use barnabas_testkit::{cache, clients, ensure, fail, ports, process, progress};
use barnabas_wire::api::create_acls::AclCreation;
use serde::Deserialize;
use serde_json::Value;
use tempfile::TempDir;

use super::jvm::Jvm;
use super::{SETTINGS, SINGLE_BROKER_SETTINGS};

const PASSWORD: &str = "password-of-the-example";

/// The files of an example.
pub(crate) struct Project {
    /// The directory in `examples/`.
    pub directory: &'static str,
    /// The name of the jar and of the KafkaUser.
    pub name: &'static str,
    /// The files in `src/main`.
    pub sources: &'static [&'static str],
}

/// A built example, and a broker with its topics, user and ACLs.
pub(super) struct Example {
    /// The test's own connections are plaintext, and have full access.
    pub cluster: Cluster,
    pub dir: TempDir,
    name: &'static str,
    jar: PathBuf,
}

impl Example {
    /// `overrides` are additional lines of `client.properties`.
    pub(super) fn prepare(system: &System, project: &Project, overrides: &str) -> Result<Self> {
        let sources = barnabas_testkit::repository().join("examples").join(project.directory);
        let jar = build(project)?;
        let dir = TempDir::with_prefix("barnabas-example-")?;
        let security = SecurityConfig::create(dir.path(), PASSWORD)?;
        let [port] = ports::free()?;
        let properties = &[SETTINGS, SINGLE_BROKER_SETTINGS].concat();
        let options =
            ClusterOptions { system, brokers: 1, controllers: Controllers::Combined, properties };
        let cluster = Cluster::start_with(&options, |node| add_listener(node, &security, port))?;
        apply(&cluster, &fs::read_to_string(sources.join("kafka.yaml"))?)?;

        // The same keys as in a KafkaUser's Secret.
        let ca = fs::read_to_string(dir.path().join("ca.crt"))?.replace('\n', "\\n");
        let name = project.name;
        let properties = format!(
            "bootstrap.servers=127.0.0.1:{port}
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config={SCRAM_LOGIN} username=\"{name}\" password=\"{PASSWORD}\";
ssl.truststore.type=PEM
ssl.truststore.certificates={ca}
{overrides}"
        );
        fs::write(dir.path().join("client.properties"), properties)?;
        Ok(Self { cluster, dir, name, jar })
    }

    /// Starts the jar with the path of `client.properties`, followed by `arguments`.
    pub(super) fn start(&self, arguments: &[&str]) -> Result<Jvm> {
        let dir = self.dir.path();
        let temporary = format!("-Djava.io.tmpdir={}", dir.display());
        let jar = self.jar.display().to_string();
        let properties = dir.join("client.properties").display().to_string();
        let arguments = [&[temporary.as_str(), "-jar", &jar, &properties], arguments].concat();
        let java = |_: &Path, _: &str| {
            let mut java = Command::new("java");
            java.args(["-XX:TieredStopAtLevel=1", "-Xmx1g"]).env("SPARK_LOCAL_IP", "127.0.0.1");
            Ok(java)
        };
        Jvm::start_with(java, dir, self.name, "", &arguments)
    }
}

/// Runs `mvn package` on a cached copy of the project, and returns the jar.
pub(crate) fn build(project: &Project) -> Result<PathBuf> {
    process::require(clients::JAVA)?;
    let root = barnabas_testkit::repository().join("examples").join(project.directory);
    let sources = project.sources.iter().map(|source| format!("src/main/{source}"));
    let files: Vec<String> = sources.chain(["pom.xml".to_owned()]).collect();
    let read = |file: &String| fs::read(root.join(file)).context(file);
    let content = files.iter().map(read).collect::<Result<Vec<_>>>()?.concat();
    let dir = cache::get_or_create(project.name, &[&content], |dir| {
        for file in &files {
            let copy = dir.join(file);
            fs::create_dir_all(copy.parent().unwrap_or(dir))?;
            fs::copy(root.join(file), copy)?;
        }
        // Maven does not lock the files that it keeps in `~/.m2`.
        let _lock = cache::lock("maven")?;
        progress::step(&format!("build examples/{}", project.directory), || {
            let mut maven = Command::new("mvn");
            process::output(maven.args(["-q", "-B", "package"]).current_dir(dir)).map(drop)
        })
    })?;
    Ok(dir.join(format!("target/{}.jar", project.name)))
}

/// Adds a `SASL_SSL` listener, whose clients are subject to ACLs.
fn add_listener(node: &Node, security: &SecurityConfig, port: u16) -> Result<()> {
    let internal = node.address().context("the node is not a broker")?;
    let controller = node.controller().context("the node is not a controller")?;
    let listeners = format!("PLAINTEXT://{internal},CLIENTS://127.0.0.1:{port}");
    let protocols = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENTS:SASL_SSL";
    let lines = security.lines("PLAINTEXT").into_iter();
    let mut lines: Vec<_> = lines.map(|line| line.replace(".plaintext.", ".clients.")).collect();
    lines.extend([
        format!("listeners={listeners},CONTROLLER://{controller}"),
        format!("advertised.listeners={listeners}"),
        format!("listener.security.protocol.map={protocols}"),
        format!("authorizer.class.name={AUTHORIZER}"),
        "super.users=User:ANONYMOUS".to_owned(),
    ]);
    node.append_configs(&lines)
}

/// Creates the topics and users of a manifest, in place of the operator. Topic configs are omitted.
fn apply(cluster: &Cluster, manifest: &str) -> Result<()> {
    for document in serde_yaml::Deserializer::from_str(manifest) {
        let object = Value::deserialize(document)?;
        if object["kind"] == "KafkaTopic" {
            let topic = KafkaTopic::deserialize(object)?;
            cluster.create_topic(topic.topic_name(), topic.spec.partitions.unwrap_or(1), &[])?;
        } else {
            create_user(cluster, &KafkaUser::deserialize(object)?)?;
        }
    }
    Ok(())
}

fn create_user(cluster: &Cluster, user: &KafkaUser) -> Result<()> {
    let name = user.user_name();
    let mut creations = Vec::new();
    for acl in &user.spec.acls {
        creations.extend(acl_creations(&name, acl)?);
    }
    let mut admin = cluster.connect(0)?;
    admin.add_user(ScramMechanism::Sha512, &name, PASSWORD)?;
    admin.create_acls(creations)
}

/// Translates the forms of ACL that the examples use.
fn acl_creations(user: &str, acl: &Acl) -> Result<Vec<AclCreation>> {
    const TOPIC: i8 = 2;
    const GROUP: i8 = 3;
    const TRANSACTIONAL_ID: i8 = 5;
    const LITERAL: i8 = 3;
    const PREFIXED: i8 = 4;
    const ALLOW: i8 = 3;
    let is_allow = acl.effective_permission() == Permission::Allow;
    ensure!(is_allow && acl.resource.is_none() && acl.host.is_none(), "unsupported ACL {acl:?}");
    let resources =
        [(TOPIC, &acl.topics), (GROUP, &acl.groups), (TRANSACTIONAL_ID, &acl.transactional_ids)];
    let mut creations = Vec::new();
    for operation in &acl.operations {
        let operation = match operation {
            AclOperation::Read => 3,
            AclOperation::Write => 4,
            AclOperation::Create => 5,
            AclOperation::Delete => 6,
            other => fail!("unsupported operation {other:?}"),
        };
        for (resource_type, names) in resources {
            creations.extend(names.iter().map(|name| AclCreation {
                resource_type,
                resource_name: name.trim_end_matches('*').to_owned(),
                resource_pattern_type: if name.ends_with('*') { PREFIXED } else { LITERAL },
                principal: format!("User:{user}"),
                host: "*".to_owned(),
                operation,
                permission_type: ALLOW,
            }));
        }
    }
    Ok(creations)
}
