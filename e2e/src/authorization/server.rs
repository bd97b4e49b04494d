//! A node with access control, run by either system with the same settings.

use std::fs::{self, File};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use barnabas_security::sasl::{Mechanism, SaslCredentials, Secret};
use barnabas_testkit::clients::security::AUTHORIZER;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;
use barnabas_testkit::system::{self, System};
use barnabas_testkit::{fail, ports, process};
use tempfile::TempDir;

/// The super user, also used by the node itself.
pub(super) const ADMIN: &str = "admin";
/// The cluster id that both systems are given.
pub(super) const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";

/// Shared by all users.
const PASSWORD: &str = "a-password";
const TIMEOUT: Duration = Duration::from_secs(120);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(20);
const HEAP: &str = "-Xmx512m";

/// The listener type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ListenerType {
    /// Clients and brokers.
    Broker,
    /// Controllers.
    Controller,
}

/// A running node, killed on drop.
pub(super) struct Server {
    child: Child,
    dir: TempDir,
    /// SASL and plaintext ports for clients, then for controllers.
    ports: [u16; 4],
}

impl Server {
    /// Starts a node with `users` and waits until it accepts connections. `more` holds additional
    /// property lines.
    pub(super) fn start(system: &System, users: &[String], more: &str) -> Result<Self> {
        let dir = TempDir::with_prefix("barnabas-rights-")?;
        let ports = ports::free()?;
        let mut content = properties(dir.path(), ports, users) + more;
        if system.is_barnabas() {
            let [http] = ports::free()?;
            content.push_str(&format!("barnabas.http.listener=127.0.0.1:{http}\n"));
        }
        let file = dir.path().join("server.properties");
        fs::write(&file, content)?;
        let mut command = command(system, &file)?;
        let log = File::create(dir.path().join("log"))?;
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        let child = command.spawn().context(system.name())?;
        let mut server = Self { child, dir, ports };
        let deadline = Instant::now() + TIMEOUT;
        while server.ports.iter().any(|port| TcpStream::connect(("127.0.0.1", *port)).is_err()) {
            let ended = server.child.try_wait()?;
            if ended.is_some() || Instant::now() > deadline {
                fail!("{} does not accept connections:\n{}", system.name(), server.log());
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        Ok(server)
    }

    /// Connects as `user`, or anonymously.
    pub(super) fn connect(&self, side: ListenerType, user: Option<&str>) -> Result<Connection> {
        let [users, open, controllers, open_controllers] = self.ports;
        let port = match (side, user) {
            (ListenerType::Broker, Some(_)) => users,
            (ListenerType::Broker, None) => open,
            (ListenerType::Controller, Some(_)) => controllers,
            (ListenerType::Controller, None) => open_controllers,
        };
        let mut connection = Connection::open(&format!("127.0.0.1:{port}"))?;
        connection.set_read_timeout(RESPONSE_TIMEOUT)?;
        if let Some(user) = user {
            let (mechanism, password) = (Mechanism::Plain, Secret::new(PASSWORD));
            connection.authenticate(&SaslCredentials {
                mechanism,
                user: user.to_owned(),
                password,
            })?;
        }
        Ok(connection)
    }

    /// Returns the tail of the node's log.
    pub(super) fn log(&self) -> String {
        let log = fs::read_to_string(self.dir.path().join("log")).unwrap_or_default();
        let last: Vec<&str> = log.lines().rev().take(15).collect();
        last.into_iter().rev().collect::<Vec<_>>().join("\n")
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ignored = self.child.kill();
        let _ignored = self.child.wait();
    }
}

fn properties(dir: &Path, ports: [u16; 4], users: &[String]) -> String {
    let [broker, open, controller, open_controller] = ports;
    let credentials =
        users.iter().map(|user| format!(" user_{user}=\"{PASSWORD}\"")).collect::<String>();
    let login = format!(
        "org.apache.kafka.common.security.plain.PlainLoginModule required \
         username=\"{ADMIN}\" password=\"{PASSWORD}\" user_{ADMIN}=\"{PASSWORD}\"{credentials};"
    );
    format!(
        "process.roles=broker,controller
node.id=1
listeners=USERS://127.0.0.1:{broker},OPEN://127.0.0.1:{open},\
CONTROLLER://127.0.0.1:{controller},OPENCONTROLLER://127.0.0.1:{open_controller}
advertised.listeners=USERS://127.0.0.1:{broker},OPEN://127.0.0.1:{open}
listener.security.protocol.map=USERS:SASL_PLAINTEXT,OPEN:PLAINTEXT,\
CONTROLLER:SASL_PLAINTEXT,OPENCONTROLLER:PLAINTEXT
inter.broker.listener.name=USERS
controller.listener.names=CONTROLLER,OPENCONTROLLER
controller.quorum.voters=1@127.0.0.1:{controller}
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
sasl.mechanism.controller.protocol=PLAIN
listener.name.users.plain.sasl.jaas.config={login}
listener.name.controller.plain.sasl.jaas.config={login}
authorizer.class.name={AUTHORIZER}
super.users=User:{ADMIN}
delegation.token.secret.key=a-secret
log.dirs={}
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
group.initial.rebalance.delay.ms=0
auto.create.topics.enable=true
",
        dir.join("data").display()
    )
}

fn command(system: &System, file: &Path) -> Result<Command> {
    match system {
        System::Barnabas(binary) => {
            let mut command = Command::new(binary);
            command.args(["run", "--config"]).arg(file).args(["--cluster-id", CLUSTER_ID]);
            Ok(command)
        }
        System::Apache => {
            let mut format = system::java()?;
            format.args([HEAP, "-XX:TieredStopAtLevel=1", "kafka.tools.StorageTool", "format"]);
            format.args(["-t", CLUSTER_ID, "-c"]).arg(file);
            process::output(&mut format)?;
            let mut command = system::java()?;
            command.args([HEAP, "-XX:TieredStopAtLevel=1", "kafka.Kafka"]).arg(file);
            Ok(command)
        }
    }
}
