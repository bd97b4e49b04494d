//! A multi-broker cluster, its pods and a verifying load.

use std::process::Command;
use std::time::Duration;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{Connection, Partition};
use barnabas_testkit::load::{LoadReport, Remote};
use barnabas_testkit::{ensure, fail};

use crate::scenario::context::{Fixture, READY_TIMEOUT};
use crate::scenario::steady_load::SteadyLoad;
use crate::scenario::user::User;

/// The topic of the load.
pub(super) const TOPIC: &str = "ledger";
pub(super) const PARTITIONS: i32 = 6;
/// Timeout for a broker to be back in sync, including recovery of its Kubernetes node.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(120);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// The node pool of three nodes that are brokers and controllers.
pub(super) const THREE_NODE_POOL: &str = "  - {name: brokers, replicas: 3, storage: {size: 1Gi}}\n";

/// The load client's request timeout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ClientTimeout {
    /// The client default.
    Default,
    /// One second, so that measured stalls reflect the cluster and not the client.
    Short,
}

/// A cluster of several brokers.
#[derive(Clone, Copy)]
pub(super) struct Brokers<'a> {
    fixture: &'a Fixture<'a>,
    cluster: &'static str,
}

/// A pod of a broker that has an address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Broker {
    pub id: i32,
    pub pod: String,
    /// The pod's UID.
    pub uid: String,
    /// The pod's Kubernetes node.
    pub node: String,
    pub address: String,
}

impl<'a> Brokers<'a> {
    pub(super) fn new(fixture: &'a Fixture<'a>, cluster: &'static str) -> Self {
        Self { fixture, cluster }
    }

    /// Returns the label selector for the cluster's pods.
    pub(super) fn label(self) -> String {
        format!("kafka.barnabas.dev/cluster={}", self.cluster)
    }

    /// Lists the broker pods.
    pub(super) fn list(self) -> Result<Vec<Broker>> {
        let label = format!("{},kafka.barnabas.dev/broker=true", self.label());
        let path = "jsonpath={range .items[*]}{.metadata.name} {.metadata.uid} {.spec.nodeName} \
                    {.status.podIP}\n{end}";
        let listed = self.fixture.kubectl(&["get", "pods", "-l", &label, "-o", path])?;
        let mut brokers = Vec::new();
        for line in listed.lines() {
            let words: Vec<&str> = line.split_whitespace().collect();
            let [pod, uid, node, address] = words.as_slice() else { continue };
            // The ordinal of a pod is the id of its node.
            let id = pod.rsplit('-').next().and_then(|id| id.parse().ok());
            let [pod, uid, node, address] = [pod, uid, node, address].map(|word| (*word).into());
            brokers.push(Broker {
                id: id.context("a pod without ordinal")?,
                pod,
                uid,
                node,
                address,
            });
        }
        Ok(brokers)
    }

    /// Tries a request on each broker until it succeeds.
    pub(super) fn query<T>(self, request: impl Fn(&mut Connection) -> Result<T>) -> Result<T> {
        let mut last = None;
        for broker in self.list()? {
            let connection = Connection::open(&format!("{}:9092", broker.address));
            let response = connection.and_then(|mut connection| {
                connection.set_read_timeout(RESPONSE_TIMEOUT)?;
                request(&mut connection)
            });
            match response {
                Ok(response) => return Ok(response),
                Err(error) => last = Some(error),
            }
        }
        match last {
            Some(error) => Err(error),
            None => fail!("{} has no broker with an address", self.cluster),
        }
    }

    /// Returns a topic's partitions from the first broker that responds.
    pub(super) fn topic(self, name: &str) -> Result<Vec<Partition>> {
        self.query(|connection| connection.topic_state(name))
    }

    /// Returns the leader of partition 0 of [`TOPIC`].
    pub(super) fn leader(self) -> Result<Broker> {
        let leader = self.topic(TOPIC)?.first().context("no partition")?.leader;
        self.by_id(leader)
    }

    /// Returns the broker with this id. Fails if its pod has no address.
    pub(super) fn by_id(self, id: i32) -> Result<Broker> {
        let found = self.list()?.into_iter().find(|broker| broker.id == id);
        found.context(format!("no pod of broker {id}"))
    }

    /// Creates [`TOPIC`] with three replicas and waits until they are in sync. `more` holds
    /// additional indented spec lines.
    pub(super) fn create_topic(self, more: &str) -> Result<()> {
        let spec = format!("  partitions: {PARTITIONS}\n  replicas: 3\n{more}");
        self.fixture.apply(&super::context::topic_manifest(self.cluster, TOPIC, &spec))?;
        self.fixture.await_ready(&format!("kafkatopic/{TOPIC}"))?;
        self.await_healthy(self.list()?.len())
    }

    /// Waits until `count` brokers have pods, [`TOPIC`] is fully in sync and the cluster is
    /// reconciled.
    pub(super) fn await_healthy(self, count: usize) -> Result<()> {
        self.fixture.kubernetes.until("all brokers have pods", RECOVERY_TIMEOUT, || {
            let serving = self.list()?.len();
            ensure!(serving == count, "{serving} of {count} brokers have a pod");
            Ok(true)
        })?;
        self.until(TOPIC, "all replicas are in sync", RECOVERY_TIMEOUT, |partition| {
            partition.leader >= 0 && partition.in_sync.len() == partition.replicas.len()
        })?;
        self.fixture.await_reconciled(self.cluster, RECOVERY_TIMEOUT).map(|_| ())
    }

    /// Waits until `predicate` holds for every partition. On timeout, reports the first that fails.
    pub(super) fn until(
        self,
        topic: &str,
        what: &str,
        limit: Duration,
        predicate: impl Fn(&Partition) -> bool,
    ) -> Result<()> {
        let poll = || match self.topic(topic)?.into_iter().find(|partition| !predicate(partition)) {
            Some(partition) => fail!("{partition:?}"),
            None => Ok(true),
        };
        self.fixture.kubernetes.until(&format!("{topic}: {what}"), limit, poll).map(|_| ())
    }

    /// Deletes a pod with its PVC, and waits for the new PVC.
    pub(super) fn replace_volume(self, pod: &str) -> Result<()> {
        let pvc = format!("pvc/data-{pod}");
        let before = self.fixture.uid(&pvc)?;
        self.fixture.kubectl(&["delete", &pvc, "--wait=false"])?;
        self.fixture.kubectl(&["delete", "pod", pod, "--grace-period=0", "--force"])?;
        self.fixture.await_recreated(&pvc, &before, READY_TIMEOUT)
    }

    /// Reassigns partitions to the given replicas.
    pub(super) fn reassign(self, topic: &str, moves: &[(i32, Vec<i32>)]) -> Result<()> {
        self.query(|connection| connection.reassign(topic, moves))
    }

    /// Starts producing 500 records/s to [`TOPIC`] from the test cluster's network, where broker
    /// names resolve. Fails if nothing is acknowledged.
    pub(super) fn load(self, timeout: ClientTimeout) -> Result<Remote> {
        let bootstrap = format!("{}-bootstrap.{}:9092", self.cluster, self.fixture.namespace);
        let mut command = self.load_command(&bootstrap)?;
        if timeout == ClientTimeout::Short {
            command.arg("--impatient");
        }
        Remote::start(&mut command)
    }

    /// Like [`Self::load`], as a KafkaUser through the listener in its Secret.
    pub(super) fn load_as(self, user: &User<'_>) -> Result<Remote> {
        let mut command = self.load_command(&user.files.text("bootstrap.servers")?)?;
        Remote::start(command.arg("--secret").arg(user.files.dir()))
    }

    /// Starts a Java producer with the default configuration on [`TOPIC`].
    pub(super) fn java_load(self) -> Result<SteadyLoad<'a>> {
        SteadyLoad::java(self.fixture, self.cluster, TOPIC, &[])
    }

    fn load_command(self, bootstrap: &str) -> Result<Command> {
        let binary = self.fixture.local_cluster.harness_binary()?;
        let mut command =
            self.fixture.local_cluster.command_in_namespace(&binary.display().to_string());
        command.args(["load", "--bootstrap", bootstrap, "--topic", TOPIC, "--rate", "500"]);
        command.args(["--partitions", &PARTITIONS.to_string()]);
        Ok(command)
    }

    /// Stops a load and prints its result. Fails unless every record was acknowledged and retained.
    pub(super) fn verify(self, load: Remote) -> Result<()> {
        let outcome: LoadReport = load.finish()?;
        let report = &outcome.verdict;
        self.fixture.log(&format!(
            "{} acknowledged, {} failed, {} lost, {} duplicated, {} misordered; p99 {:.0} ms",
            report.acked,
            report.failed,
            report.lost,
            report.duplicated,
            report.misordered,
            outcome.p99_ms
        ));
        outcome.ensure_all_delivered()
    }
}
