//! A broker process on loopback, for tests that need no Kubernetes.

use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use rustix::process::Signal;

use crate::error::{Context, Failure, Result};
use crate::{ensure, ports, process};

/// Startup timeout, sized for 100,000 partitions on a slow machine. An exit is detected
/// immediately.
const START_TIMEOUT: Duration = Duration::from_secs(300);
/// Shutdown timeout after SIGTERM.
const STOP_TIMEOUT: Duration = Duration::from_secs(300);
/// The broker's cluster ID.
pub const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";

/// A combined broker and controller process, killed on drop.
pub struct Broker {
    binary: PathBuf,
    dir: PathBuf,
    port: u16,
    http_port: u16,
    arguments: &'static [&'static str],
    process: Option<Child>,
}

/// Writes a wrapper script that runs the shell command `line` and then the broker.
///
/// # Errors
///
/// Fails if the binary is missing or the script cannot be written.
pub fn wrapper_script(line: &str, binary: &Path, dir: &Path) -> Result<PathBuf> {
    let binary = binary.canonicalize().context(binary.display())?;
    let script = dir.join("broker");
    process::write_wrapper(&script, line, [binary.display().to_string()])?;
    Ok(script)
}

impl Broker {
    /// Starts `binary` on free ports with its data in the given directory. `properties` are
    /// `name=value` lines that override the defaults in `server.properties`. `node.id` defaults to
    /// 1.
    ///
    /// # Errors
    ///
    /// Fails if the broker does not start listening in time. The error includes the log tail.
    pub fn start(binary: &Path, dir: &Path, properties: &[&str]) -> Result<Self> {
        let [port] = ports::free()?;
        Self::start_on(port, binary, dir, properties)
    }

    /// Like [`Broker::start`], with trace logging.
    ///
    /// # Errors
    ///
    /// See [`Broker::start`].
    pub fn start_at_trace(binary: &Path, dir: &Path, properties: &[String]) -> Result<Self> {
        let [port] = ports::free()?;
        let properties: Vec<&str> = properties.iter().map(String::as_str).collect();
        let mut broker = Self::prepare(port, binary, dir, &properties)?;
        broker.arguments = &["--log", "trace"];
        broker.restart()?;
        Ok(broker)
    }

    /// Like [`Broker::start`], on a fixed port.
    ///
    /// # Errors
    ///
    /// Fails if the port is in use or the broker does not start.
    pub fn start_on(port: u16, binary: &Path, dir: &Path, properties: &[&str]) -> Result<Self> {
        let mut broker = Self::prepare(port, binary, dir, properties)?;
        broker.restart()?;
        Ok(broker)
    }

    fn new(binary: &Path, dir: &Path, [port, http_port]: [u16; 2]) -> Self {
        Self {
            binary: binary.to_owned(),
            dir: dir.to_owned(),
            port,
            http_port,
            arguments: &[],
            process: None,
        }
    }

    fn prepare(port: u16, binary: &Path, dir: &Path, properties: &[&str]) -> Result<Self> {
        let [controller_port, http_port] = ports::free()?;
        fs::create_dir_all(dir).context(dir.display())?;
        let id = properties.iter().find_map(|line| line.strip_prefix("node.id=")).unwrap_or("1");
        let mut lines = vec![
            "process.roles=broker,controller".to_owned(),
            format!("node.id={id}"),
            format!("controller.quorum.voters={id}@127.0.0.1:{controller_port}"),
            "controller.listener.names=CONTROLLER".to_owned(),
            format!(
                "listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller_port}"
            ),
            format!("advertised.listeners=PLAINTEXT://127.0.0.1:{port}"),
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT".to_owned(),
            format!("log.dirs={}", dir.join("data").display()),
            format!("barnabas.http.listener=127.0.0.1:{http_port}"),
            "offsets.topic.replication.factor=1".to_owned(),
        ];
        let overrides = properties.iter().filter(|line| !line.starts_with("node.id="));
        lines.extend(overrides.map(|&line| line.to_owned()));
        let file = dir.join("server.properties");
        fs::write(&file, lines.join("\n") + "\n").context(file.display())?;
        Ok(Self::new(binary, dir, [port, http_port]))
    }

    /// The bootstrap address as `host:port`.
    pub fn bootstrap(&self) -> String {
        self.address().to_string()
    }

    /// The client listener's address.
    pub fn address(&self) -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], self.port))
    }

    /// The address of the health and metrics endpoints.
    pub fn http(&self) -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], self.http_port))
    }

    /// Returns the raw `/metrics` response, including headers.
    ///
    /// # Errors
    ///
    /// Fails if the request fails or the status is not 200.
    pub fn metrics(&self) -> Result<Vec<u8>> {
        let mut stream = TcpStream::connect(self.http())?;
        stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: broker\r\nConnection: close\r\n\r\n")?;
        let mut response = Vec::new();
        stream.read_to_end(&mut response)?;
        ensure!(response.starts_with(b"HTTP/1.1 200"), "no metrics: {} bytes", response.len());
        Ok(response)
    }

    /// The process ID, if running.
    pub fn pid(&self) -> Option<u32> {
        self.process.as_ref().map(Child::id)
    }

    /// The data directory.
    pub fn data(&self) -> PathBuf {
        self.dir.join("data")
    }

    /// The path of the log file.
    pub fn log(&self) -> PathBuf {
        self.dir.join("broker.log")
    }

    /// Starts or restarts the broker on its existing data and waits until it accepts connections.
    ///
    /// # Errors
    ///
    /// See [`Broker::start`].
    pub fn restart(&mut self) -> Result<()> {
        self.kill();
        let log = fs::OpenOptions::new().create(true).append(true).open(self.log())?;
        let child = Command::new(&self.binary)
            .arg("run")
            // In a pod, the broker would reject links to loopback addresses.
            .env_remove("KUBERNETES_SERVICE_HOST")
            .arg("--config")
            .arg(self.dir.join("server.properties"))
            .args(["--cluster-id", CLUSTER_ID])
            .args(self.arguments)
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()
            .context(self.binary.display())?;
        self.process = Some(child);
        self.wait_until_ready()
    }

    /// Sends SIGTERM and waits for the broker to drain, checkpoint and exit.
    ///
    /// # Errors
    ///
    /// Fails if the exit status is nonzero or the wait times out.
    pub fn terminate(&mut self) -> Result<()> {
        let Some(mut child) = self.process.take() else { return Ok(()) };
        process::signal_process(child.id(), Signal::TERM);
        let deadline = Instant::now() + STOP_TIMEOUT;
        loop {
            if let Some(status) = child.try_wait()? {
                if status.success() {
                    return Ok(());
                }
                return Err(Failure::new(format!(
                    "the broker exited with {status}{}",
                    self.tail()
                )));
            }
            if Instant::now() > deadline {
                child.kill()?;
                child.wait()?;
                return Err(Failure::new(format!("the broker ignored SIGTERM{}", self.tail())));
            }
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    /// Kills the broker with SIGKILL.
    pub fn kill(&mut self) {
        if let Some(mut child) = self.process.take() {
            // The process may have exited already.
            let _ignored = child.kill();
            let _ignored = child.wait();
        }
    }

    fn wait_until_ready(&mut self) -> Result<()> {
        let deadline = Instant::now() + START_TIMEOUT;
        while TcpStream::connect(self.address()).is_err() {
            let exit_status = match &mut self.process {
                Some(child) => child.try_wait()?,
                None => None,
            };
            if let Some(status) = exit_status {
                self.process = None;
                return Err(Failure::new(format!(
                    "the broker exited with {status}{}",
                    self.tail()
                )));
            }
            if Instant::now() > deadline {
                return Err(Failure::new(format!(
                    "timed out waiting for the broker to listen{}",
                    self.tail()
                )));
            }
            std::thread::sleep(Duration::from_millis(2));
        }
        Ok(())
    }

    fn tail(&self) -> String {
        let log = fs::read_to_string(self.log()).unwrap_or_default();
        let lines: Vec<&str> = log.lines().rev().take(20).collect();
        lines.iter().rev().fold(String::new(), |text, line| format!("{text}\n  {line}"))
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        self.kill();
    }
}
