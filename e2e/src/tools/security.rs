//! `docs/security.md` as somebody follows it who starts nodes of their own: a single one with all
//! commands of the page, from top to bottom, and then three.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use barnabas_security::sasl::{Login, Mechanism, ScramMechanism, Secret};
use barnabas_testkit::broker::CLUSTER_ID;
use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{Access, Connection};
use barnabas_testkit::security_config::trusting;
use barnabas_testkit::system::System;
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{ensure, fail, ports};
use rustls::ClientConfig;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use tempfile::TempDir;

use crate::docs::{Desk, Going, Page, Reader};
use crate::faults::Setting;

/// How long a broker may take to know of a password, or that it is gone.
const KNOWN_MAX: Duration = Duration::from_secs(60);
/// The passwords of the page.
const PASSWORD: &str = "PASSWORD";
const NEW_PASSWORD: &str = "NEW";
/// The user of the nodes, who adds the others.
const BROKER: User = User { name: "broker", mechanism: ScramMechanism::Sha512, password: PASSWORD };
/// An application before and after it gets a new password.
const APP: User = User { name: "app", ..BROKER };
const NEW_APP: User =
    User { name: "app", mechanism: ScramMechanism::Sha256, password: NEW_PASSWORD };
/// The command that adds [`APP`].
const ADD_APP: &str = "'SCRAM-SHA-512=[password=PASSWORD]'";

/// What the reader has in the place of what the page has.
type Own = Vec<(&'static str, String)>;

/// Who logs in, and how.
struct User {
    name: &'static str,
    mechanism: ScramMechanism,
    password: &'static str,
}

/// A node, and its reader, who has come to some place of the page.
struct Node {
    page: Page,
    desk: Desk,
    /// Its `server.properties`.
    file: String,
    /// What starts it.
    command: String,
    process: Option<Going>,
    /// Where it listens for clients.
    port: u16,
    tls: Arc<ClientConfig>,
}

/// Follows the page to its end.
pub(super) fn run(setting: Setting<'_>) -> Result<()> {
    let System::Barnabas(binary) = setting.system else {
        fail!("the page is about Barnabas: name its binary with --broker");
    };
    packages::ensure(&[("openssl", "openssl")])?;
    let folder = TempDir::with_prefix("barnabas-manual-")?;
    one_node(binary, folder.path())?;
    three_nodes(binary, folder.path())
}

/// All commands of the page.
fn one_node(binary: &Path, folder: &Path) -> Result<()> {
    let [clients, controllers] = ports::free()?;
    let mut page = Page::open("docs/security.md", Reader::Security)?;
    let desk = desk(binary, folder, 1, clients, vec![("localhost:9093", at(controllers))])?;
    page.run(&desk, "openssl req -x509")?;
    let subject = page.run(&desk, "-noout -subject")?;
    ensure!(subject.contains("CN=broker"), "the certificate is for {subject}");
    let file = page.configuration("process.roles=")?.to_owned();
    let mut node = Node::format(page, desk, file, clients, folder)?;
    node.start()?;
    node.comes_up()?;
    passwords(&mut node)?;
    node.restart_with("authorizer.class.name=")?;
    let acl = "principal=User:app, host=*, operation=READ, permissionType=ALLOW";
    node.shows("kafka-acls.sh", acl)?;
    node.shows("--entity-name ann", "producer_byte_rate=1048576")?;
    node.restart_with("delegation.token.secret.key=")?;
    node.shows("kafka-delegation-tokens.sh", "User:app")?;
    node.page.end()
}

/// A user is added, and gets a new password while clients have the old one.
fn passwords(node: &mut Node) -> Result<()> {
    node.types(ADD_APP)?;
    node.comes_to_admit(&APP)?;
    node.types("'SCRAM-SHA-256=[password=NEW]'")?;
    node.comes_to_admit(&NEW_APP)?;
    node.admits(&APP)?;
    node.types("--delete-config SCRAM-SHA-512")?;
    until("the old password is refused", KNOWN_MAX, || {
        Ok(node.admits(&APP).is_ok().then(|| "it still works".to_owned()))
    })?;
    node.admits(&NEW_APP)
}

/// The lines that the page changes for three nodes, with access control. They have the certificate
/// of [`one_node`], since all are on the same host.
fn three_nodes(binary: &Path, folder: &Path) -> Result<()> {
    let (clients, controllers): ([u16; 3], [u16; 3]) = (ports::free()?, ports::free()?);
    let mut nodes = Vec::new();
    for (id, (clients, controller)) in (1..).zip(clients.into_iter().zip(controllers)) {
        let mut own = vec![
            ("CONTROLLER://HOST1:9093", format!("CONTROLLER://{}", at(controller))),
            ("CONTROLLER://:9093", format!("CONTROLLER://{}", at(controller))),
        ];
        let voters = ["HOST1:9093", "HOST2:9093", "HOST3:9093"];
        own.extend(voters.into_iter().zip(controllers.map(at)));
        let desk = desk(binary, folder, id, clients, own)?;
        let mut page = Page::open("docs/security.md", Reader::Security)?;
        page.take("openssl req -x509")?;
        page.take("-noout -subject")?;
        // Of two lines for the same config, the last one counts.
        let parts = ["process.roles=", "HOST1:", "authorizer.class.name=", "User:CN=broker"];
        let lines = parts.into_iter().map(|part| page.configuration(part));
        let file = lines.collect::<Result<String>>()?;
        let mut node = Node::format(page, desk, file, clients, folder)?;
        node.start()?;
        nodes.push(node);
    }
    for node in &nodes {
        node.comes_up()?;
    }
    nodes.first_mut().context("there is no node")?.types(ADD_APP)?;
    for node in &nodes {
        node.comes_to_admit(&APP)?;
    }
    Ok(())
}

/// The place of one node, which is named by its port. All have the same keys.
fn desk(binary: &Path, folder: &Path, id: u32, clients: u16, mut own: Own) -> Result<Desk> {
    let home = folder.join(clients.to_string());
    fs::create_dir(&home).context(home.display())?;
    own.extend([
        ("HOST:PORT", at(clients)),
        ("HOST:9092", at(clients)),
        ("HOST1:9092", at(clients)),
        ("://:9092", format!("://{}", at(clients))),
        ("DNS:HOST", "DNS:localhost".to_owned()),
        ("node.id=1", format!("node.id={id}")),
        ("--cluster-id ID", format!("--cluster-id {CLUSTER_ID}")),
        ("/etc/kafka", folder.join("keys").display().to_string()),
        ("/var/lib/barnabas-broker", home.join("data").display().to_string()),
    ]);
    let desk = Desk::new(&home, own);
    desk.install("barnabas-broker", &Command::new(std::path::absolute(binary)?))?;
    desk.install_kafka_tools()?;
    Ok(desk)
}

/// An address by the name that is in the certificate.
fn at(port: u16) -> String {
    format!("localhost:{port}")
}

/// The settings of the administrator with the login of the application.
fn of_new_app(admin: &str) -> String {
    let quoted = |text: &str| format!("\"{text}\"");
    admin
        .replace(BROKER.mechanism.name(), NEW_APP.mechanism.name())
        .replace(&quoted(BROKER.name), &quoted(NEW_APP.name))
        .replace(&quoted(BROKER.password), &quoted(NEW_APP.password))
}

impl Node {
    /// Writes the files of the reader, and types the next command, which formats the node.
    fn format(mut page: Page, desk: Desk, file: String, port: u16, folder: &Path) -> Result<Self> {
        desk.write("server.properties", &file)?;
        let admin = page.configuration("security.protocol=SASL_SSL")?;
        desk.write("admin.properties", admin)?;
        desk.write("app.properties", &of_new_app(admin))?;
        page.run(&desk, "barnabas-broker format")?;
        let command = page.take("barnabas-broker run")?.text;
        let tls = trusting(CertificateDer::from_pem_file(folder.join("keys/ca.pem"))?)?;
        Ok(Self { page, desk, file, command, process: None, port, tls })
    }

    fn start(&mut self) -> Result<()> {
        self.process = Some(self.desk.start(&self.command)?);
        Ok(())
    }

    /// Adds the lines of the page that have this text, and restarts the node.
    fn restart_with(&mut self, part: &str) -> Result<()> {
        self.file.push_str(self.page.configuration(part)?);
        self.desk.write("server.properties", &self.file)?;
        if let Some(process) = self.process.take() {
            process.end()?;
        }
        self.start()?;
        self.comes_up()
    }

    fn comes_up(&self) -> Result<()> {
        if let Some(process) = &self.process {
            process.listens(self.port)?;
        }
        self.comes_to_admit(&BROKER)
    }

    /// Types the next commands of the page.
    fn types(&mut self, part: &str) -> Result<String> {
        self.page.run(&self.desk, part)
    }

    /// The next commands show what they have set.
    fn shows(&mut self, part: &str, expected: &str) -> Result<()> {
        let printed = self.types(part)?;
        ensure!(printed.contains(expected), "{part} does not show {expected}: {printed}");
        Ok(())
    }

    fn admits(&self, user: &User) -> Result<()> {
        let login = Login {
            mechanism: Mechanism::Scram(user.mechanism),
            user: user.name.to_owned(),
            password: Secret::new(user.password),
        };
        let access = Access { tls: Some(Arc::clone(&self.tls)), login: Some(login) };
        Connection::open_by(&at(self.port), &access).map(|_| ())
    }

    fn comes_to_admit(&self, user: &User) -> Result<()> {
        let what = format!("{} is let in by {}", user.name, user.mechanism.name());
        until(&what, KNOWN_MAX, || self.admits(user).map(|()| None))?;
        Ok(())
    }
}
