//! Debian's PostgreSQL with logical decoding, as a source for Debezium.

use std::fs::{self, File};
use std::net::{IpAddr, SocketAddr};
use std::os::unix::fs::chown;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use rustix::process::Signal;
use tempfile::TempDir;

use crate::cluster::until;
use crate::error::{Failure, Result};
use crate::test_cluster::packages;
use crate::{ports, process};

const SERVER: &str = "/usr/lib/postgresql/15/bin/postgres";
/// The UID and GID of `nobody`. PostgreSQL does not run as root.
const NOBODY: u32 = 65534;
const START_TIMEOUT: Duration = Duration::from_secs(120);

/// A server that requires SCRAM passwords over TCP. It is stopped and removed on drop.
pub struct Postgres {
    address: SocketAddr,
    process: Option<Child>,
    /// Holds the data, the log and the superuser's Unix socket.
    dir: TempDir,
}

impl Postgres {
    /// Starts a new server on a free port of `ip`. Requires root.
    ///
    /// # Errors
    ///
    /// Fails if PostgreSQL cannot be installed or does not start.
    pub fn start_on(ip: IpAddr) -> Result<Self> {
        packages::ensure(&[(SERVER, "postgresql-15")])?;
        let dir = TempDir::with_prefix("barnabas-postgres-")?;
        chown(dir.path(), Some(NOBODY), Some(NOBODY))?;
        let [port] = ports::free()?;
        let mut server = Self { address: SocketAddr::new(ip, port), process: None, dir };
        let mut initdb = server.command("initdb");
        initdb.args(["-D", "data", "-U", "postgres", "-E", "UTF8", "--locale=C", "--no-sync"]);
        process::output(&mut initdb)?;
        let rules = "local all postgres trust\nhost all all all scram-sha-256\n";
        fs::write(server.dir.path().join("data/pg_hba.conf"), rules)?;
        server.restart()?;
        Ok(server)
    }

    /// The TCP address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Runs SQL as the superuser and returns the rows, one per line.
    ///
    /// # Errors
    ///
    /// Fails at the first statement that fails.
    pub fn query(&self, database: &str, sql: &str) -> Result<String> {
        let mut psql = self.command("psql");
        psql.args(["-XAtq", "-v", "ON_ERROR_STOP=1", "-U", "postgres", "-d", database, "-h"]);
        psql.arg(self.dir.path()).args(["-p", &self.address.port().to_string()]);
        process::output_with_input(&mut psql, sql.as_bytes())
    }

    /// Starts the server on its existing data, and waits until it accepts queries.
    ///
    /// # Errors
    ///
    /// Fails if it does not start. The error includes the log.
    pub fn restart(&mut self) -> Result<()> {
        self.stop();
        let path = self.dir.path().join("log");
        let log = File::create(&path)?;
        let mut postgres = self.command("postgres");
        postgres
            .args(["-D", "data", "-c", "wal_level=logical", "-c", "fsync=off", "-k"])
            .arg(self.dir.path())
            .args(["-h", &self.address.ip().to_string(), "-p", &self.address.port().to_string()]);
        postgres.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        self.process = Some(postgres.spawn()?);
        let responds = || self.query("postgres", "SELECT 1").map(|_| None);
        until("PostgreSQL accepts queries", START_TIMEOUT, responds).map(drop).map_err(|error| {
            Failure::new(format!("{error}\n{}", fs::read_to_string(&path).unwrap_or_default()))
        })
    }

    /// Stops the server immediately. Unlike SIGKILL, SIGQUIT also ends its child processes.
    pub fn stop(&mut self) {
        if let Some(mut child) = self.process.take() {
            process::signal_process(child.id(), Signal::QUIT);
            // The exit status of an aborted server is of no interest.
            let _ignored = child.wait();
        }
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(Path::new(SERVER).with_file_name(program));
        command.env_clear().current_dir(self.dir.path()).uid(NOBODY).gid(NOBODY);
        command
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        self.stop();
    }
}
