//! Drains, lost nodes and rollouts in a cluster with dedicated controllers, under the load of Java
//! and librdkafka producers with their default configurations.

pub(super) mod node_drain;
pub(super) mod node_loss;
pub(super) mod rack_rollout;

use std::time::Duration;

use barnabas_testkit::error::Result;
use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};

use crate::scenario::brokers::{Brokers, TOPIC};
use crate::scenario::context::{Fixture, manifest};
use crate::scenario::steady_load::SteadyLoad;
use crate::scenario::watch::Watch;

const CLUSTER: &str = "spread";
const CHANGE_TIMEOUT: Duration = Duration::from_secs(600);

/// Creates three controllers, `count` brokers and the topic of the load. Each zone has a third of
/// both pools, and their volumes keep them there.
fn create_cluster<'a>(
    fixture: &'a Fixture<'a>,
    count: usize,
    rollout: &Value,
) -> Result<Brokers<'a>> {
    let pool = |role: &str, replicas: usize, first_id: i32| {
        let spread = json!({
            "maxSkew": 1,
            "topologyKey": "topology.kubernetes.io/zone",
            "whenUnsatisfiable": "DoNotSchedule",
            "labelSelector": {"matchLabels": {role_label(role): "true"}},
        });
        json!({
            "name": format!("{role}s"),
            "roles": [role],
            "replicas": replicas,
            "firstNodeId": first_id,
            "storage": {"size": "1Gi"},
            "template": {"topologySpreadConstraints": [spread]},
        })
    };
    let spec = json!({
        "listeners": [{"name": "clients", "port": 9092}],
        "nodePools": [pool("controller", 3, 0), pool("broker", count, 10)],
        "rollout": rollout,
    });
    fixture.apply(&manifest("KafkaCluster", CLUSTER, &spec))?;
    fixture.await_reconciled(CLUSTER, CHANGE_TIMEOUT)?;
    let brokers = Brokers::new(fixture, CLUSTER);
    brokers.create_topic("")?;
    Ok(brokers)
}

fn role_label(role: &str) -> String {
    format!("kafka.barnabas.dev/{role}")
}

fn watch_pods(fixture: &Fixture<'_>, role: &str) -> Result<Watch<Pod>> {
    Watch::start(&fixture.kubernetes, &fixture.namespace, &format!("{}=true", role_label(role)))
}

/// The names of the Kubernetes nodes.
fn nodes(fixture: &Fixture<'_>) -> Result<Vec<String>> {
    let names = fixture.kubectl(&["get", "nodes", "-o", "jsonpath={.items[*].metadata.name}"])?;
    Ok(names.split_whitespace().map(str::to_owned).collect())
}

struct Producers<'a> {
    java: SteadyLoad<'a>,
    librdkafka: SteadyLoad<'a>,
}

impl<'a> Producers<'a> {
    fn start(fixture: &'a Fixture<'a>) -> Result<Self> {
        let librdkafka = SteadyLoad::librdkafka(fixture, CLUSTER, TOPIC)?;
        Ok(Self { java: SteadyLoad::java(fixture, CLUSTER, TOPIC, &[])?, librdkafka })
    }

    /// Waits for all pending sends, and describes the longest ones since the last call.
    fn longest_sends(&mut self) -> Result<String> {
        let (java, librdkafka) = (self.java.mark()?.longest, self.librdkafka.mark()?.longest);
        Ok(format!("longest send: Java {java:.2?}, librdkafka {librdkafka:.2?}"))
    }

    fn verify(self) -> Result<()> {
        self.java.verify()?;
        self.librdkafka.verify()
    }
}
