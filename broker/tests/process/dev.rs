//! A `dev` broker for a test.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};

use crate::broker;

/// A `dev` broker, ready, with the addresses that it printed.
pub(crate) struct DevBroker {
    pub(crate) child: Child,
    pub(crate) kafka: SocketAddr,
    pub(crate) http: SocketAddr,
    /// The address of the developer page.
    pub(crate) page: Option<SocketAddr>,
}

impl DevBroker {
    pub(crate) fn start(dir: &Path) -> Self {
        Self::start_with(dir, &[])
    }

    pub(crate) fn start_with(dir: &Path, overrides: &[&str]) -> Self {
        Self::start_logging(dir, overrides, Stdio::inherit())
    }

    pub(crate) fn start_logging(dir: &Path, overrides: &[&str], log: Stdio) -> Self {
        Self::start_as(broker(&[]), dir, overrides, log)
    }

    /// Appends the broker's arguments to `command` and runs it.
    pub(crate) fn start_as(
        mut command: Command,
        dir: &Path,
        overrides: &[&str],
        log: Stdio,
    ) -> Self {
        let dir = dir.display().to_string();
        let mut child = command
            .args(["dev", "--port", "0", "--http", "127.0.0.1:0", "--dir", &dir])
            .args(overrides.iter().flat_map(|property| ["--override", property]))
            .stdout(Stdio::piped())
            .stderr(log)
            .spawn()
            .expect("broker should start");
        let stdout = child.stdout.take().expect("output should be piped");
        let (mut addresses, mut page) = (Vec::new(), None);
        for line in BufReader::new(stdout).lines().map_while(Result::ok) {
            let mut words = line.split([' ', ',', '/']);
            let address = words.find_map(|word| word.parse::<SocketAddr>().ok());
            if line.starts_with("Topics") {
                page = address;
            } else {
                addresses.extend(address);
            }
            if line.starts_with("Stop") {
                break;
            }
        }
        let [kafka, .., http] = addresses[..] else { panic!("no addresses: {addresses:?}") };
        Self { child, kafka, http, page }
    }

    pub(crate) fn get(&self, path: &str) -> String {
        get(self.http, path)
    }

    /// Sends SIGTERM and returns the exit code.
    pub(crate) fn terminate(&mut self) -> Option<i32> {
        self.stop_with_signal(Signal::TERM)
    }

    /// Sends a signal and returns the exit code.
    pub(crate) fn stop_with_signal(&mut self, signal: Signal) -> Option<i32> {
        self.send(signal);
        self.child.wait().expect("broker should exit").code()
    }

    pub(crate) fn send(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).expect("broker should be running");
    }
}

/// Sends a GET request and returns the raw response.
pub(crate) fn get(address: SocketAddr, path: &str) -> String {
    let mut stream = TcpStream::connect(address).expect("connect should succeed");
    let request = format!("GET {path} HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).expect("request should be sent");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("response should arrive");
    response
}

impl Drop for DevBroker {
    fn drop(&mut self) {
        // Already gone unless the test failed.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
