//! The client matrix. Each unmodified third-party client produces, consumes in a group, commits,
//! seeks and runs admin calls, then produces and consumes with every authentication mechanism. The
//! client programs are in `e2e/clients/`.

mod metrics;

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use barnabas_testkit::broker::Broker;
use barnabas_testkit::clients;
use barnabas_testkit::clients::security::{self, AuthMethod, Security};
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::results::Tally;
use barnabas_testkit::{ensure, process};

/// How long one client may take.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(1_800);

/// Broker configs for fast rebalances, which members detect through heartbeats.
const QUICK: &[&str] = &[
    "group.initial.rebalance.delay.ms=0",
    "group.consumer.assignment.interval.ms=0",
    "group.consumer.min.heartbeat.interval.ms=200",
    "group.consumer.heartbeat.interval.ms=200",
];

/// A client's name, its build step and its unsupported authentication mechanisms.
struct Client {
    name: &'static str,
    prepare: fn(&Path) -> Result<Command>,
    unsupported_auth: &'static [AuthMethod],
}

const CLIENTS: &[Client] = &[
    // kcat has no option for an OAuth token.
    Client { name: "kcat", prepare: clients::kcat, unsupported_auth: &[AuthMethod::OauthBearer] },
    // Covered by `SECURITY`.
    Client { name: "java", prepare: clients::java, unsupported_auth: &AuthMethod::ALL },
    Client { name: "confluent-kafka", prepare: clients::confluent_kafka, unsupported_auth: &[] },
    Client { name: "aiokafka", prepare: clients::aiokafka, unsupported_auth: &[] },
    Client { name: "kafkajs", prepare: clients::kafkajs, unsupported_auth: &[] },
    Client { name: "sarama", prepare: clients::sarama, unsupported_auth: &[] },
    Client { name: "segmentio", prepare: clients::segmentio, unsupported_auth: &[] },
    Client { name: "franz-go", prepare: clients::franz_go, unsupported_auth: &[] },
    Client { name: "kafka-python", prepare: clients::kafka_python, unsupported_auth: &[] },
    Client { name: "rdkafka", prepare: clients::rdkafka, unsupported_auth: &[] },
];

/// The client that also presents a certificate from an untrusted CA.
const UNTRUSTED_CLIENT: &str = "kcat";

/// Name of the check that creates users with Apache Kafka's tools. Always runs, because the other
/// clients need those users.
const SECURITY: &str = "java security";

/// The broker that the clients run against.
pub enum BrokerSource<'a> {
    /// Starts a broker from this binary in a fresh directory.
    Binary(&'a Path),
    /// Uses a running broker.
    Bootstrap(&'a str),
}

/// Returns the client names.
pub fn names() -> impl Iterator<Item = &'static str> {
    CLIENTS.iter().map(|client| client.name)
}

/// Runs the clients whose name contains one of `only` (all if empty) and prints each result.
/// Security is tested only on a broker started here.
///
/// # Errors
///
/// Fails if the secured broker does not start or no client matches.
pub fn run(target: &BrokerSource<'_>, only: &[&str]) -> Result<Tally> {
    let with_own_broker: &[&str] = match target {
        BrokerSource::Binary(_) => &[metrics::NAME, SECURITY],
        BrokerSource::Bootstrap(_) => &[],
    };
    let mut check_names = names().chain(with_own_broker.iter().copied());
    let is_chosen = |name: &str| only.is_empty() || only.iter().any(|part| name.contains(part));
    ensure!(check_names.any(is_chosen), "no client matches");
    let dir = tempfile::tempdir()?;
    let matrix = Matrix {
        sources: barnabas_testkit::repository().join("e2e/clients"),
        target,
        secured: match target {
            BrokerSource::Binary(binary) => {
                Some(Secured::start(binary, &dir.path().join("secured"))?)
            }
            BrokerSource::Bootstrap(_) => None,
        },
    };
    let mut tally = Tally::default();
    if let Some(secured) = &matrix.secured {
        let dir = dir.path().join("administrator");
        tally.check(SECURITY, || secured.administer(&matrix.sources, &dir));
    }
    if let BrokerSource::Binary(binary) = target
        && is_chosen(metrics::NAME)
    {
        let dir = dir.path().join("metrics");
        tally.check(metrics::NAME, || metrics::run(&matrix.sources, binary, &dir));
    }
    for client in CLIENTS.iter().filter(|client| is_chosen(client.name)) {
        let dir = dir.path().join(client.name);
        tally.check(client.name, || matrix.run_client(client, &dir));
    }
    if let Some(secured) = matrix.secured {
        tally.check("no secrets in the log", || secured.end());
    }
    Ok(tally)
}

struct Matrix<'a> {
    sources: PathBuf,
    target: &'a BrokerSource<'a>,
    secured: Option<Secured>,
}

impl Matrix<'_> {
    /// Runs a client against its own broker, for isolation. Only the secured broker is shared.
    fn run_client(&self, client: &Client, dir: &Path) -> Result<()> {
        let mut command = (client.prepare)(&self.sources).context("preparing")?;
        let mut broker = None;
        match self.target {
            BrokerSource::Binary(binary) => {
                let started = Broker::start(binary, dir, QUICK)?;
                command.arg(started.bootstrap());
                broker = Some(started);
            }
            BrokerSource::Bootstrap(address) => {
                command.arg(address);
            }
        }
        if let Some(secured) = &self.secured {
            let methods = AuthMethod::ALL
                .into_iter()
                .filter(|method| !client.unsupported_auth.contains(method));
            command.args(secured.security.files(&methods.collect::<Vec<_>>())?);
            if client.name == UNTRUSTED_CLIENT {
                command.arg(secured.security.untrusted_client_file()?);
            }
        }
        let printed = run_with_timeout(&mut command, dir)?;
        if let Some(mut broker) = broker {
            broker.terminate()?;
        }
        show_last_line(&printed);
        Ok(())
    }
}

/// A broker that requires authentication.
struct Secured {
    security: Security,
    broker: Broker,
}

impl Secured {
    fn start(binary: &Path, dir: &Path) -> Result<Self> {
        let security = Security::create(&dir.join("clients"))?;
        let mut properties = security.properties();
        properties.push("group.initial.rebalance.delay.ms=0".to_owned());
        let properties: Vec<&str> = properties.iter().map(String::as_str).collect();
        let broker = Broker::start_on(security.plaintext, binary, dir, &properties)?;
        Ok(Self { security, broker })
    }

    /// Creates the clients' users and tests Apache Kafka's tools.
    fn administer(&self, sources: &Path, dir: &Path) -> Result<()> {
        let mut command = clients::java_security(sources).context("preparing")?;
        command.arg(self.security.admin_file()?).args(self.security.files(&AuthMethod::ALL)?);
        show_last_line(&run_with_timeout(&mut command, dir)?);
        Ok(())
    }

    fn end(mut self) -> Result<()> {
        self.broker.terminate()?;
        let lines = security::check_log(&self.broker.log())?;
        println!("    {lines} lines");
        Ok(())
    }
}

/// A client's last line reports its step count.
fn show_last_line(printed: &str) {
    println!("    {}", printed.lines().last().unwrap_or_default());
}

/// Runs a command with a timeout and returns its output.
fn run_with_timeout(command: &mut Command, dir: &Path) -> Result<String> {
    std::fs::create_dir_all(dir)?;
    let output = dir.join("client.log");
    let file = std::fs::File::create(&output)?;
    let mut child = command
        .stdin(Stdio::null())
        .stdout(file.try_clone()?)
        .stderr(file)
        .spawn()
        .context(command.get_program().to_string_lossy())?;
    let deadline = Instant::now() + CLIENT_TIMEOUT;
    let status = loop {
        if let Some(status) = child.try_wait()? {
            break Some(status);
        }
        if Instant::now() > deadline {
            process::signal_process(child.id(), rustix::process::Signal::KILL);
            child.wait()?;
            break None;
        }
        std::thread::sleep(Duration::from_millis(20));
    };
    let printed = std::fs::read_to_string(&output)?;
    match status {
        Some(status) if status.success() => Ok(printed),
        Some(status) => Err(Failure::new(format!("{status}\n{}", failures(&printed)))),
        None => Err(Failure::new(format!("timed out after {CLIENT_TIMEOUT:?}\n{printed}"))),
    }
}

/// Returns the output without the steps that passed.
fn failures(printed: &str) -> String {
    let lines: Vec<&str> = printed.lines().filter(|line| !line.starts_with("ok ")).collect();
    lines.join("\n")
}
