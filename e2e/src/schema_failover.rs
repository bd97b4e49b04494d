//! Kills the leader of `_schemas` while clients register schemas through all brokers. No
//! acknowledged schema may be lost, and no id may be assigned twice.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::{Duration, Instant};

use barnabas_testkit::cluster::{Cluster, ClusterOptions, until};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::registry::{self, RegistryConnection, TOPIC};
use barnabas_testkit::system::System;
use barnabas_testkit::{ensure, fail, ports};
use serde_json::json;

const CLIENTS: usize = 6;
const LEADER_KILLS: usize = 8;
/// Registrations that must succeed after each kill and each restart.
const PROGRESS: usize = 100;
/// Consecutive schemas of a client that go to one subject, which all clients share.
const SCHEMAS_PER_SUBJECT: usize = 5;
const FORMAT: &str = "JSON";
const TIMEOUT: Duration = Duration::from_secs(120);
const BACKOFF: Duration = Duration::from_millis(20);

struct Registration {
    id: u32,
    subject: String,
    schema: String,
}

/// Kills the leader repeatedly, then all brokers at once, and reads every schema from every broker.
///
/// # Errors
///
/// Fails if a schema is lost or reported as missing, an id is reused, or registration stops.
pub fn run(broker: &Path) -> Result<()> {
    let system = System::Barnabas(broker.to_owned());
    let mut cluster = Cluster::start(&ClusterOptions::three_nodes(&system))?;
    let ports: [u16; 3] = ports::free()?;
    cluster.kill_all();
    for (node, port) in cluster.nodes().iter().zip(ports) {
        node.append_configs(&[registry::listener_config(port)])?;
    }
    cluster.start_all()?;
    let acknowledged = thread::scope(|scope| {
        let (sender, attempts) = mpsc::channel();
        for client in 0..CLIENTS {
            let sender = sender.clone();
            scope.spawn(move || register_continuously(client, ports, &sender));
        }
        let mut history = History { attempts, by_id: BTreeMap::new() };
        inject_faults(&mut cluster, &mut history).map(|()| history.by_id)
    });
    acknowledged
        .and_then(|it| verify(ports, &it))
        .and_then(|()| query_replaced_leader(&mut cluster, ports))
        .map_err(|error| cluster.with_log_tails(&error))
}

/// Reports each attempt, until the receiver is dropped. A failed one is repeated on another broker.
fn register_continuously(client: usize, ports: [u16; 3], attempts: &Sender<Result<Registration>>) {
    let mut connections = ports.map(|_| None);
    let mut number = 0;
    for broker in (0..ports.len()).cycle().skip(client) {
        let subject = format!("shared-{}", number / SCHEMAS_PER_SUBJECT);
        let schema = json!({"title": format!("client-{client}-{number}")}).to_string();
        let open = || RegistryConnection::open(ports[broker]);
        let attempt =
            connections[broker].take().map_or_else(open, Ok).and_then(|mut connection| {
                let id = connection.register(&subject, FORMAT, &schema)?;
                connections[broker] = Some(connection);
                Ok(Registration { id, subject, schema })
            });
        match attempt {
            Ok(_) => number += 1,
            Err(_) => thread::sleep(BACKOFF),
        }
        if attempts.send(attempt).is_err() {
            return;
        }
    }
}

fn inject_faults(cluster: &mut Cluster, history: &mut History) -> Result<()> {
    history.await_progress()?;
    for round in 0..=LEADER_KILLS {
        cluster.await_in_sync(TOPIC, TIMEOUT)?;
        history.await_progress()?;
        if round < LEADER_KILLS {
            let leader = cluster.topic(TOPIC)?.first().context("no partition")?.leader;
            cluster.node_mut(leader)?.kill();
            let elapsed = history.await_progress()?;
            println!("  killed leader {leader}: {PROGRESS} more schemas after {elapsed:.1?}");
        } else {
            println!("  killing all brokers");
            cluster.kill_all();
        }
        cluster.start_all()?;
    }
    cluster.await_in_sync(TOPIC, TIMEOUT)?;
    history.await_progress().map(drop)
}

struct History {
    attempts: Receiver<Result<Registration>>,
    by_id: BTreeMap<u32, Registration>,
}

impl History {
    /// Records the earlier registrations, then waits for [`PROGRESS`] new ones.
    fn await_progress(&mut self) -> Result<Duration> {
        while let Ok(attempt) = self.attempts.try_recv() {
            attempt.map_or(Ok(()), |registration| self.record(registration))?;
        }
        let (started, goal) = (Instant::now(), self.by_id.len() + PROGRESS);
        while self.by_id.len() < goal {
            match self.attempts.recv_timeout(TIMEOUT).context("registration hangs")? {
                Ok(registration) => self.record(registration)?,
                Err(error) => ensure!(started.elapsed() < TIMEOUT, "registration fails: {error}"),
            }
        }
        Ok(started.elapsed())
    }

    fn record(&mut self, new: Registration) -> Result<()> {
        if let Some(previous) = self.by_id.get(&new.id) {
            fail!("{} and {} both got id {}", previous.schema, new.schema, new.id);
        }
        self.by_id.insert(new.id, new);
        Ok(())
    }
}

fn verify(ports: [u16; 3], acknowledged: &BTreeMap<u32, Registration>) -> Result<()> {
    let first = *acknowledged.keys().next().context("no schema was registered")?;
    for port in ports {
        until("the registry has loaded", TIMEOUT, || {
            RegistryConnection::open(port)?.schema(first).map(|_| None)
        })?;
        let mut connection = RegistryConnection::open(port)?;
        for Registration { id, subject, schema } in acknowledged.values() {
            let found = connection.schema(*id)?;
            ensure!(found == *schema, "id {id} was acknowledged for {schema}, but is {found}");
            let found = connection.look_up(subject, FORMAT, schema)?;
            ensure!(found == *id, "{schema} was acknowledged with id {id}, but has {found}");
        }
        println!("  the broker on port {port} has all {} schemas", acknowledged.len());
    }
    Ok(())
}

/// A leader that cannot learn of its successor must not report the successor's schemas as missing.
fn query_replaced_leader(cluster: &mut Cluster, ports: [u16; 3]) -> Result<()> {
    cluster.await_in_sync(TOPIC, TIMEOUT)?;
    let leader = cluster.topic(TOPIC)?.first().context("no partition")?.leader;
    let mut others: BTreeMap<_, _> = cluster.brokers().into_iter().zip(ports).collect();
    let leader_port = others.remove(&leader).context("no leader")?;
    let other_port = *others.values().next().context("no other broker")?;
    cluster.node_mut(leader)?.suspend()?;
    let mut id = 0;
    until("another broker leads", TIMEOUT, || {
        id = RegistryConnection::open(other_port)?.register("successor", FORMAT, "{}")?;
        Ok(None)
    })?;
    for other in others.keys() {
        cluster.node_mut(*other)?.suspend()?;
    }
    cluster.node_mut(leader)?.resume();
    let found = RegistryConnection::open(leader_port)?.schema(id);
    let is_retriable = found.as_ref().is_err_and(|it| it.to_string().contains("Retry later"));
    ensure!(is_retriable, "the replaced leader responded with {found:?}");
    for other in others.keys() {
        cluster.node_mut(*other)?.resume();
    }
    until("the replaced leader has the schema", TIMEOUT, || {
        RegistryConnection::open(leader_port)?.schema(id).map(|_| None)
    })?;
    println!("  the replaced leader {leader} returned a retriable error until it had caught up");
    Ok(())
}
