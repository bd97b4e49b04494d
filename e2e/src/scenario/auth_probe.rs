//! Repeatedly connects KafkaUser clients to each broker without retries, which in real clients
//! would hide a rejection.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::kafka::{ClientSecurity, Connection};
use barnabas_testkit::user_secret::UserFiles;

use crate::scenario::brokers::Broker;

/// The clients of a KafkaUser.
pub(super) struct Clients {
    host: String,
    port: String,
    newest: Mutex<ClientSecurity>,
}

impl Clients {
    /// Creates clients from a user's Secret.
    pub(super) fn new(files: &UserFiles) -> Result<Self> {
        let servers = files.text("bootstrap.servers")?;
        let (host, port) = servers.rsplit_once(':').context("bootstrap.servers without a port")?;
        let newest = Mutex::new(files.access()?);
        Ok(Self { host: host.to_owned(), port: port.to_owned(), newest })
    }

    /// Switches later attempts to another Secret.
    pub(super) fn use_secret(&self, files: &UserFiles) -> Result<()> {
        *self.newest.lock().unpoisoned() = files.access()?;
        Ok(())
    }

    /// Connects and sends a request, because a rejected certificate surfaces only then.
    fn connect(&self, broker: &Broker) -> Result<()> {
        let access = self.newest.lock().unpoisoned().clone();
        let address = format!("{}:{}", broker.address, self.port);
        Connection::open_with_server_name(&address, &self.host, &access)?.brokers().map(|_| ())
    }
}

/// Keeps connecting to each broker while `work` runs, and returns the number of connections.
///
/// # Errors
///
/// Fails if a connection is rejected or `work` fails.
pub(super) fn probe_during(
    work: impl FnOnce() -> Result<()>,
    brokers: &[Broker],
    all: &[Clients],
    pause: Duration,
) -> Result<usize> {
    let is_done = AtomicBool::new(false);
    let connect = |clients: &Clients, broker: &Broker| -> Result<usize> {
        let mut count = 0;
        // The last attempt begins after the work has ended.
        loop {
            let is_last = is_done.load(Ordering::Acquire);
            clients
                .connect(broker)
                .context(format!("attempt {count} at port {} of {}", clients.port, broker.pod))?;
            count += 1;
            if is_last {
                return Ok(count);
            }
            thread::sleep(pause);
        }
    };
    thread::scope(|scope| {
        let connect = &connect;
        let pairs = all.iter().flat_map(|clients| brokers.iter().map(move |it| (clients, it)));
        let threads: Vec<_> =
            pairs.map(|(clients, it)| scope.spawn(move || connect(clients, it))).collect();
        let worked = work();
        is_done.store(true, Ordering::Release);
        let mut count = 0;
        for thread in threads {
            count += thread.join().map_err(|_| Failure::new("a client has panicked"))??;
        }
        worked.map(|()| count)
    })
}
