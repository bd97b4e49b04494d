//! Runs the standalone security guides on a single node, then their three-node setup.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use barnabas_security::sasl::{Mechanism, SaslCredentials, ScramMechanism, Secret};
use barnabas_testkit::broker::CLUSTER_ID;
use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{ClientSecurity, Connection};
use barnabas_testkit::security_config::tls_client_config;
use barnabas_testkit::system::System;
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{ensure, fail, ports};
use rustls::ClientConfig;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use tempfile::TempDir;

use crate::docs::{BackgroundJob, DocTest, Page, Shell};
use crate::faults::RunOptions;

/// Timeout for a credential change to reach a broker.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(60);
/// The passwords used in the examples.
const PASSWORD: &str = "PASSWORD";
const NEW_PASSWORD: &str = "NEW";
/// The inter-broker user, which also creates the other users.
const BROKER: User = User { name: "broker", mechanism: ScramMechanism::Sha512, password: PASSWORD };
/// An application before and after it gets a new password.
const APP: User = User { name: "app", ..BROKER };
const NEW_APP: User =
    User { name: "app", mechanism: ScramMechanism::Sha256, password: NEW_PASSWORD };
/// The command that adds [`APP`].
const ADD_APP: &str = "'SCRAM-SHA-512=[password=PASSWORD]'";

/// Replacements for the page's placeholders.
type Substitutions = Vec<(&'static str, String)>;

/// SCRAM credentials.
struct User {
    name: &'static str,
    mechanism: ScramMechanism,
    password: &'static str,
}

/// A node and its position in the SASL guide.
struct Node {
    page: Page,
    shell: Shell,
    /// Content of `server.properties`.
    file: String,
    /// The start command.
    command: String,
    process: Option<BackgroundJob>,
    /// The client port.
    port: u16,
    tls: Arc<ClientConfig>,
}

pub(super) fn run(options: RunOptions<'_>) -> Result<()> {
    let System::Barnabas(binary) = options.system else {
        fail!("the page is about Barnabas: name its binary with --broker");
    };
    packages::ensure(&[("openssl", "openssl")])?;
    let dir = TempDir::with_prefix("barnabas-manual-")?;
    one_node(binary, dir.path())?;
    three_nodes(binary, dir.path())
}

/// Runs all examples on a single node.
fn one_node(binary: &Path, dir: &Path) -> Result<()> {
    let [clients, controllers] = ports::free()?;
    let mut tls =
        Page::section("docs/standalone/secure.md", "Create certificates", DocTest::Security)?;
    let shell =
        shell(binary, dir, 1, clients, vec![("localhost:9093", local_address(controllers))])?;
    tls.run(&shell, "openssl req -x509")?;
    let subject = tls.run_last(&shell, "-noout -subject")?;
    ensure!(subject.contains("CN=broker"), "the certificate is for {subject}");
    let page = Page::section("docs/standalone/secure.md", "Require passwords", DocTest::Security)?;
    let file = page.configuration("process.roles=")?.to_owned();
    let mut node = Node::format(page, shell, file, clients, dir)?;
    node.start()?;
    node.await_ready()?;
    rotate_password(&mut node)?;
    let acls = Page::section("docs/standalone/secure.md", "Enable ACLs", DocTest::Security)?;
    node.restart_with(acls.configuration("authorizer.class.name=")?)?;
    let acl = "principal=User:app, host=*, operation=READ, permissionType=ALLOW";
    node.expect_output(acls, "kafka-acls.sh", acl)?;
    let quotas = Page::section("docs/standalone/secure.md", "Set quotas", DocTest::Security)?;
    node.expect_output(quotas, "--entity-name ann", "producer_byte_rate=1048576")?;
    let tokens =
        Page::section("docs/standalone/secure.md", "Delegation tokens", DocTest::Security)?;
    node.restart_with(tokens.configuration("delegation.token.secret.key=")?)?;
    node.expect_output(tokens, "kafka-delegation-tokens.sh", "User:app")?;
    node.page.finish()
}

/// Adds a user and rotates its password while clients still use the old password.
fn rotate_password(node: &mut Node) -> Result<()> {
    node.run_next(ADD_APP)?;
    node.await_accepts(&APP)?;
    node.run_next("'SCRAM-SHA-256=[password=NEW]'")?;
    node.await_accepts(&NEW_APP)?;
    node.accepts(&APP)?;
    node.run_next("--delete-config SCRAM-SHA-512")?;
    until("the old password is rejected", PROPAGATION_TIMEOUT, || {
        Ok(node.accepts(&APP).is_ok().then(|| "the old password is still accepted".to_owned()))
    })?;
    node.accepts(&NEW_APP)
}

/// Runs the three-node example with ACLs. The nodes share a host, so they reuse the certificate
/// from [`one_node`].
fn three_nodes(binary: &Path, dir: &Path) -> Result<()> {
    let (clients, controllers): ([u16; 3], [u16; 3]) = (ports::free()?, ports::free()?);
    let acls = Page::section("docs/standalone/secure.md", "Enable ACLs", DocTest::Security)?;
    let mut nodes = Vec::new();
    for (id, (clients, controller)) in (1..).zip(clients.into_iter().zip(controllers)) {
        let mut substitutions = vec![
            ("CONTROLLER://HOST1:9093", format!("CONTROLLER://{}", local_address(controller))),
            ("CONTROLLER://:9093", format!("CONTROLLER://{}", local_address(controller))),
        ];
        let voters = ["HOST1:9093", "HOST2:9093", "HOST3:9093"];
        substitutions.extend(voters.into_iter().zip(controllers.map(local_address)));
        let shell = shell(binary, dir, id, clients, substitutions)?;
        let page =
            Page::section("docs/standalone/secure.md", "Require passwords", DocTest::Security)?;
        // Later properties override earlier ones.
        let parts = [
            page.configuration("process.roles=")?,
            page.configuration("HOST1:")?,
            acls.configuration("authorizer.class.name=")?,
            acls.configuration("User:CN=broker")?,
        ];
        let file = parts.concat();
        let mut node = Node::format(page, shell, file, clients, dir)?;
        node.start()?;
        nodes.push(node);
    }
    for node in &nodes {
        node.await_ready()?;
    }
    nodes.first_mut().context("there is no node")?.run_next(ADD_APP)?;
    for node in &nodes {
        node.await_accepts(&APP)?;
    }
    Ok(())
}

/// Builds a node's shell in a directory named after its port. All nodes share the same keys.
fn shell(
    binary: &Path,
    dir: &Path,
    id: u32,
    clients: u16,
    mut substitutions: Substitutions,
) -> Result<Shell> {
    let home = dir.join(clients.to_string());
    fs::create_dir(&home).context(home.display())?;
    substitutions.extend([
        ("HOST:PORT", local_address(clients)),
        ("HOST:9092", local_address(clients)),
        ("HOST1:9092", local_address(clients)),
        ("://:9092", format!("://{}", local_address(clients))),
        ("DNS:HOST", "DNS:localhost".to_owned()),
        ("node.id=1", format!("node.id={id}")),
        ("--cluster-id ID", format!("--cluster-id {CLUSTER_ID}")),
        ("/etc/kafka", dir.join("keys").display().to_string()),
        ("/var/lib/barnabas-broker", home.join("data").display().to_string()),
    ]);
    let shell = Shell::new(&home, substitutions);
    shell.install("barnabas-broker", &Command::new(std::path::absolute(binary)?))?;
    shell.install_kafka_tools()?;
    Ok(shell)
}

/// Returns an address with the certificate's host name.
fn local_address(port: u16) -> String {
    format!("localhost:{port}")
}

/// Rewrites the admin's client properties with the credentials of [`NEW_APP`].
fn app_properties(admin: &str) -> String {
    let quoted = |text: &str| format!("\"{text}\"");
    admin
        .replace(BROKER.mechanism.name(), NEW_APP.mechanism.name())
        .replace(&quoted(BROKER.name), &quoted(NEW_APP.name))
        .replace(&quoted(BROKER.password), &quoted(NEW_APP.password))
}

impl Node {
    /// Writes the config files and runs the next block, which formats the node.
    fn format(mut page: Page, shell: Shell, file: String, port: u16, dir: &Path) -> Result<Self> {
        shell.write("server.properties", &file)?;
        let admin = page.configuration("security.protocol=SASL_SSL")?;
        shell.write("admin.properties", admin)?;
        shell.write("app.properties", &app_properties(admin))?;
        page.run(&shell, "barnabas-broker format")?;
        let command = page.take("barnabas-broker run")?.text;
        let tls = tls_client_config(CertificateDer::from_pem_file(dir.join("keys/ca.pem"))?)?;
        Ok(Self { page, shell, file, command, process: None, port, tls })
    }

    fn start(&mut self) -> Result<()> {
        self.process = Some(self.shell.start(&self.command)?);
        Ok(())
    }

    /// Appends `properties` to the config file, and restarts the node.
    fn restart_with(&mut self, properties: &str) -> Result<()> {
        self.file.push_str(properties);
        self.shell.write("server.properties", &self.file)?;
        if let Some(process) = self.process.take() {
            process.terminate()?;
        }
        self.start()?;
        self.await_ready()
    }

    fn await_ready(&self) -> Result<()> {
        if let Some(process) = &self.process {
            process.await_port(self.port)?;
        }
        self.await_accepts(&BROKER)
    }

    /// Runs the page's next block.
    fn run_next(&mut self, part: &str) -> Result<String> {
        self.page.run(&self.shell, part)
    }

    /// Runs the only block of `page` and checks that it prints `expected`.
    fn expect_output(&self, page: Page, part: &str, expected: &str) -> Result<()> {
        let printed = page.run_last(&self.shell, part)?;
        ensure!(printed.contains(expected), "{part} does not show {expected}: {printed}");
        Ok(())
    }

    fn accepts(&self, user: &User) -> Result<()> {
        let login = SaslCredentials {
            mechanism: Mechanism::Scram(user.mechanism),
            user: user.name.to_owned(),
            password: Secret::new(user.password),
        };
        let access = ClientSecurity { tls: Some(Arc::clone(&self.tls)), login: Some(login) };
        Connection::open_with(&local_address(self.port), &access).map(|_| ())
    }

    fn await_accepts(&self, user: &User) -> Result<()> {
        let what = format!("{} authenticates with {}", user.name, user.mechanism.name());
        until(&what, PROPAGATION_TIMEOUT, || self.accepts(user).map(|()| None))?;
        Ok(())
    }
}
