//! A scenario's namespace and common operations on it.

use std::process::Command;
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::kubernetes::{Kubernetes, PortForward, condition};
use barnabas_testkit::test_cluster::LocalCluster;
use barnabas_testkit::{artifacts, ensure};
use serde_json::{Value, json};

/// Generous, because the machine is small and other scenarios may restart the operator.
pub(super) const READY_TIMEOUT: Duration = Duration::from_secs(120);
/// The chart value that shortens rolling updates. Scenarios that test the wait set it in the spec.
pub(super) const NO_DNS_WAIT: &str = "clientDnsCacheSeconds=0";

/// The environment of one scenario.
pub(super) struct Fixture<'a> {
    pub local_cluster: &'a LocalCluster,
    pub kubernetes: Kubernetes,
    /// The namespace of the scenario.
    pub namespace: String,
    /// Whether other scenarios print at the same time.
    pub is_shared: bool,
}

impl Fixture<'_> {
    /// Returns a fixture for a sibling namespace without creating it.
    pub(super) fn sibling(&self, name: &str) -> Fixture<'_> {
        Fixture {
            local_cluster: self.local_cluster,
            kubernetes: self.kubernetes.clone(),
            namespace: format!("{}-{name}", self.namespace),
            is_shared: self.is_shared,
        }
    }

    /// Runs `work` in a temporary sibling namespace.
    ///
    /// # Errors
    ///
    /// Fails if `work` fails or the namespace cannot be deleted.
    pub(super) fn in_sibling<T>(
        &self,
        name: &str,
        work: impl FnOnce(&Fixture<'_>) -> Result<T>,
    ) -> Result<T> {
        self.in_namespace(&self.sibling(name).namespace, work)
    }

    /// Like [`Self::in_sibling`], in a namespace with exactly this name.
    pub(super) fn in_namespace<T>(
        &self,
        name: &str,
        work: impl FnOnce(&Fixture<'_>) -> Result<T>,
    ) -> Result<T> {
        let kubernetes = self.kubernetes.clone();
        let other = Fixture { namespace: name.to_owned(), kubernetes, ..*self };
        other.kubernetes.restricted_namespace(&other.namespace)?;
        let outcome = work(&other);
        let arguments = ["delete", "namespace", &other.namespace, "--timeout=120s"];
        let deleted = other.kubernetes.kubectl(&arguments);
        outcome.and_then(|value| deleted.map(|_| value))
    }

    /// Prints a progress line.
    pub(super) fn log(&self, line: &str) {
        if self.is_shared {
            println!("    {}: {line}", self.namespace);
        } else {
            println!("    {line}");
        }
    }

    /// Applies a manifest in the namespace of the scenario.
    pub(super) fn apply(&self, manifest: &str) -> Result<()> {
        self.kubernetes.apply(&self.namespace, manifest).map(|_| ())
    }

    /// Runs kubectl in the namespace of the scenario.
    pub(super) fn kubectl(&self, arguments: &[&str]) -> Result<String> {
        let mut all = vec!["-n", self.namespace.as_str()];
        all.extend(arguments);
        self.kubernetes.kubectl(&all)
    }

    /// Returns a CLI command for the scenario's namespace.
    pub(super) fn barnabas(&self) -> Result<Command> {
        let mut command = Command::new(artifacts::cli()?);
        command.env("KUBECONFIG", self.local_cluster.kubeconfig()).args(["-n", &self.namespace]);
        Ok(command)
    }

    /// Applies a minimal cluster and returns how long it took to become Ready.
    pub(super) fn cluster(&self, name: &str) -> Result<Duration> {
        let started_at = Instant::now();
        self.apply(&cluster(name))?;
        self.await_ready(&format!("kafkacluster/{name}"))?;
        Ok(started_at.elapsed())
    }

    /// Waits until an object is Ready.
    pub(super) fn await_ready(&self, object: &str) -> Result<()> {
        self.kubernetes.wait(&self.namespace, object, "Ready", READY_TIMEOUT)
    }

    /// Fetches an object.
    pub(super) fn get(&self, object: &str) -> Result<Value> {
        let found = self.kubernetes.get(&self.namespace, object)?;
        found.ok_or_else(|| Failure::new(format!("{object} not found")))
    }

    /// Changes the spec of a cluster by a JSON merge patch.
    pub(super) fn patch_spec(&self, cluster: &str, spec: &Value) -> Result<()> {
        let patch = json!({ "spec": spec }).to_string();
        self.kubectl(&["patch", "kafkacluster", cluster, "--type=merge", "-p", &patch]).map(|_| ())
    }

    /// Waits until a cluster's latest generation is fully reconciled.
    pub(super) fn await_reconciled(&self, cluster: &str, limit: Duration) -> Result<Duration> {
        self.await_object_reconciled(&format!("kafkacluster/{cluster}"), limit)
            .map(|(took, _)| took)
    }

    /// Like [`Self::await_reconciled`], but returns the cluster object.
    pub(super) fn await_reconciled_cluster(&self, cluster: &str, limit: Duration) -> Result<Value> {
        self.await_object_reconciled(&format!("kafkacluster/{cluster}"), limit)
            .map(|(_, object)| object)
    }

    /// Like [`Self::await_reconciled`], for a topic.
    pub(super) fn await_topic_reconciled(&self, topic: &str, limit: Duration) -> Result<Duration> {
        self.await_object_reconciled(&format!("kafkatopic/{topic}"), limit).map(|(took, _)| took)
    }

    fn await_object_reconciled(&self, object: &str, limit: Duration) -> Result<(Duration, Value)> {
        let what = format!("{object} is reconciled");
        let mut settled = Value::Null;
        let took =
            self.kubernetes.until_object(&self.namespace, object, &what, limit, |object| {
                if is_settled(object) {
                    settled = object.clone();
                    return Ok(true);
                }
                Err(Failure::new(object["status"]["conditions"].to_string()))
            })?;
        Ok((took, settled))
    }

    /// Waits until a condition of a cluster is true for this reason, and returns its message.
    pub(super) fn until_condition(
        &self,
        cluster: &str,
        kind: &str,
        reason: &str,
        limit: Duration,
    ) -> Result<String> {
        let mut message = String::new();
        let what = format!("{cluster} is {kind}: {reason}");
        let object = format!("kafkacluster/{cluster}");
        self.kubernetes.until_object(&self.namespace, &object, &what, limit, |object| {
            let is_current =
                object["status"]["observedGeneration"] == object["metadata"]["generation"];
            let found = condition(object, kind)?;
            if is_current && found["status"] == "True" && found["reason"] == reason {
                found["message"].as_str().unwrap_or_default().clone_into(&mut message);
                return Ok(true);
            }
            Err(Failure::new(object["status"]["conditions"].to_string()))
        })?;
        Ok(message)
    }

    /// Like [`Self::until_condition`], for any object.
    pub(super) fn await_condition(&self, object: &str, kind: &str, reason: &str) -> Result<String> {
        let what = format!("is {kind}: {reason}");
        let found = self.await_object(object, &what, |it| has_condition(it, kind, reason))?;
        Ok(condition(&found, kind)?["message"].as_str().unwrap_or_default().to_owned())
    }

    /// Waits until an object with a current status satisfies `predicate`, and returns it.
    pub(super) fn await_object(
        &self,
        object: &str,
        what: &str,
        predicate: impl Fn(&Value) -> bool,
    ) -> Result<Value> {
        let (what, limit) = (format!("{object} {what}"), 2 * READY_TIMEOUT);
        let mut found = Value::Null;
        self.kubernetes.until_object(&self.namespace, object, &what, limit, |it| {
            let is_current = it["status"]["observedGeneration"] == it["metadata"]["generation"];
            ensure!(is_current && predicate(it), "{}", it["status"]);
            found = it.clone();
            Ok(true)
        })?;
        Ok(found)
    }

    /// Waits until an object is `Stalled` for violating this KafkaTenant rule. A missing grant may
    /// still be `Reconciling`.
    pub(super) fn await_rejected(&self, object: &str, rule: &str) -> Result<()> {
        let is_rejected = || {
            let found = self.get(object)?;
            let reports =
                |type_: &str| condition(&found, type_).is_ok_and(|it| it["reason"] == rule);
            Ok(reports("Stalled") || (rule == "NotGranted" && reports("Reconciling")))
        };
        let what = format!("{object} is rejected: {rule}");
        self.kubernetes.until(&what, READY_TIMEOUT, is_rejected).map(|_| ())
    }

    /// Annotates a cluster's pods so that kubelets refresh mounted files now, not up to a minute
    /// later.
    pub(super) fn refresh_files(&self, cluster: &str) -> Result<()> {
        let label = format!("kafka.barnabas.dev/cluster={cluster}");
        let touched = format!("touched={}", kafka::now_ms());
        self.kubectl(&["annotate", "pods", "-l", &label, &touched, "--overwrite"]).map(|_| ())
    }

    /// Drains a Kubernetes node, runs `work`, and uncordons the node whatever the outcome.
    pub(super) fn while_drained(
        &self,
        node: &str,
        work: impl FnOnce() -> Result<()>,
    ) -> Result<()> {
        let drained = self.kubectl(&["drain", node, "--delete-emptydir-data", "--timeout=300s"]);
        let outcome = drained.and_then(|_| work());
        self.kubectl(&["uncordon", node])?;
        outcome
    }

    /// The only pod of a cluster.
    pub(super) fn pod(&self, cluster: &str) -> Result<String> {
        let label = format!("kafka.barnabas.dev/cluster={cluster}");
        let names = self.kubectl(&["get", "pods", "-l", &label, "-o", "name"])?;
        let mut names = names.split_whitespace();
        match (names.next(), names.next()) {
            (Some(name), None) => Ok(name.to_owned()),
            _ => Err(Failure::new(format!("{cluster} must have exactly one pod"))),
        }
    }

    /// Returns the UID of a cluster's only pod.
    pub(super) fn pod_uid(&self, cluster: &str) -> Result<String> {
        self.uid(&self.pod(cluster)?)
    }

    /// Returns an object's UID, which changes when it is recreated.
    pub(super) fn uid(&self, object: &str) -> Result<String> {
        self.kubectl(&["get", object, "-o", "jsonpath={.metadata.uid}"])
    }

    /// Waits until an object's UID differs from `before`.
    pub(super) fn await_recreated(
        &self,
        object: &str,
        before: &str,
        limit: Duration,
    ) -> Result<()> {
        let what = format!("{object} is recreated");
        let is_recreated = || Ok(self.uid(object)? != before);
        self.kubernetes.until(&what, limit, is_recreated).map(|_| ())
    }

    /// Waits until the only broker of a cluster takes connections, and connects to it.
    pub(super) fn connect(&self, cluster: &str) -> Result<ForwardedConnection> {
        let started_at = Instant::now();
        loop {
            let service = format!("service/{cluster}-bootstrap");
            let link =
                self.kubernetes.forward(&self.namespace, &service, 9092).and_then(|forward| {
                    let mut connection = Connection::open(forward.address())?;
                    connection.brokers()?;
                    Ok(ForwardedConnection { connection, _forward: forward })
                });
            match link {
                Ok(link) => return Ok(link),
                Err(error) if started_at.elapsed() > READY_TIMEOUT => return Err(error),
                Err(_) => std::thread::sleep(Duration::from_millis(100)),
            }
        }
    }
}

/// A connection to a broker in the cluster.
pub(super) struct ForwardedConnection {
    pub connection: Connection,
    _forward: PortForward,
}

/// A minimal KafkaCluster manifest.
pub(super) fn cluster(name: &str) -> String {
    cluster_with_pools(name, "  - name: brokers\n    storage: {size: 1Gi}\n")
}

/// A cluster with these node pools, as indented lines.
pub(super) fn cluster_with_pools(name: &str, pools: &str) -> String {
    cluster_with(name, "  - {name: clients, port: 9092}\n", pools)
}

/// A cluster with these listeners and node pools, as indented lines.
pub(super) fn cluster_with(name: &str, listeners: &str, pools: &str) -> String {
    format!(
        "apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {{name: {name}}}
spec:
  listeners:
{listeners}  nodePools:
{pools}"
    )
}

/// A cluster with one broker and a listener with TLS and SCRAM.
pub(super) fn scram_cluster(name: &str) -> String {
    let listener =
        "  - {name: secure, port: 9093, tls: true, authentication: {type: scram-sha-512}}\n";
    cluster_with(name, listener, "  - {name: brokers, storage: {size: 1Gi}}\n")
}

/// A topic of a cluster, with more of its spec as indented lines.
pub(super) fn topic_manifest(cluster: &str, name: &str, more: &str) -> String {
    format!(
        "apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {{name: {name}}}
spec:
  clusterRef: {{name: {cluster}}}
{more}"
    )
}

/// A Barnabas resource of any kind.
pub(super) fn manifest(kind: &str, name: &str, spec: &Value) -> String {
    let version = "kafka.barnabas.dev/v1alpha1";
    json!({"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec})
        .to_string()
}

/// Whether a condition is true for this reason.
pub(super) fn has_condition(object: &Value, kind: &str, reason: &str) -> bool {
    condition(object, kind).is_ok_and(|it| it["status"] == "True" && it["reason"] == reason)
}

/// Whether an object is fully reconciled according to kstatus.
fn is_settled(object: &Value) -> bool {
    let is_current = object["status"]["observedGeneration"] == object["metadata"]["generation"];
    let is_true = |kind| condition(object, kind).is_ok_and(|found| found["status"] == "True");
    is_current && is_true("Ready") && !is_true("Reconciling") && !is_true("Stalled")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reconciling_or_unobserved_objects_are_not_settled() {
        let object = |observed: i64, conditions: &[&str]| {
            let conditions: Vec<_> =
                conditions.iter().map(|kind| json!({"type": kind, "status": "True"})).collect();
            json!({
                "metadata": {"generation": 2},
                "status": {"observedGeneration": observed, "conditions": conditions},
            })
        };
        assert!(is_settled(&object(2, &["Ready"])));
        assert!(!is_settled(&object(1, &["Ready"])));
        assert!(!is_settled(&object(2, &["Ready", "Reconciling"])));
        assert!(!is_settled(&object(2, &["Ready", "Stalled"])));
        assert!(!is_settled(&object(2, &[])));
    }
}
