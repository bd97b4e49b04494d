//! Checks what the real topic and user workers show to clients while an edit is held, and while it
//! rolls out afterwards.

mod brokers;

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_crds::condition::{READY, STALLED};
use k8s_openapi::api::core::v1::Secret;
use serde_json::{Value, from_value, json};

use self::brokers::Brokers;
use super::api::annotation;
use super::network::Interruption;
use super::operator::Model;
use super::world::World;
use crate::cluster::resources::pod::CONFIG;
use crate::cluster::{fixtures, key_of};
use crate::connections::Connections;
use crate::failure::ReconcileError;
use crate::fake::broker::FakeBroker;
use crate::fake::context::{cache, worker_context};
use crate::fake::{FakeApi, FakeKafka};
use crate::managed::{ManagedResource, WorkerContext};
use crate::topic::TopicReconciler;
use crate::user::UserReconciler;
use crate::view::Clusters;
use crate::worker::Reconciler;

const TOPICS: &str = "kafkatopics";
const USERS: &str = "kafkausers";
const TOPIC: (&str, &str) = ("kafka", "orders");
const USER: (&str, &str) = ("kafka", "app");
const HOLDS: [&str; 4] = [
    "maintenance: {approval: Manual}",
    "maintenance: {windows: [{start: '22:00', end: '23:00'}]}",
    "maintenance: {paused: true}",
    "suspend: true",
];
const OLD: &str = "{name: old, port: 9093, tls: true, authentication: {type: scram-sha-512}}";
const NEW: &str = "{name: new, port: 9094, tls: true, authentication: {type: scram-sha-512}}";
const BROKERS: usize = 4;
const HELD_STEPS: usize = 8;

/// Holds an edit that adds a preferred listener or the REST proxy, and that may remove brokers.
fn run(seed: u64) {
    println!("seed {seed} with clients");
    let pools = |replicas: usize| format!("nodePools: [{{name: a, replicas: {replicas}}}]");
    let model = Model::start(World::new(seed), &format!("{}, listeners: [{OLD}]", pools(BROKERS)));
    let mut clients = Clients::new(model);
    clients.set_acls(&["kept", "revoked"]);
    clients.step();
    let before = clients.secret();

    let hold = HOLDS[usize::try_from(seed).unwrap() % HOLDS.len()];
    let adds_listener = clients.random(3) > 0;
    let addition = if adds_listener {
        format!("listeners: [{NEW}, {OLD}]")
    } else {
        "restProxy: {}".to_owned()
    };
    let replicas = BROKERS - clients.random(3);
    clients.model.approves = false;
    clients.model.edit(&format!("{hold}, {addition}, {}", pools(replicas)));
    clients.set_acls(&["kept"]);
    for _ in 0..HELD_STEPS {
        clients.disturb();
        clients.assert_unchanged(&before);
        clients.step();
        clients.assert_unchanged(&before);
    }
    clients.step();
    let acls = clients.kafka.account(USER.1).acls;
    let topics = Vec::from_iter(acls.iter().map(|it| it.resource_name.as_str()));
    assert_eq!(topics, ["kept"], "rule 2: a hold delayed a revocation");

    // A topic with three replicas makes a smaller cluster infeasible.
    clients.model.edit(&format!("maintenance: null, suspend: false, {}", pools(replicas.max(3))));
    clients.settle();
    let secret = clients.secret();
    assert_eq!(port(&secret), if adds_listener { "9094" } else { "9093" });
    assert_eq!(has_proxy(&secret), !adds_listener);
}

/// A KafkaUser and a KafkaTopic. Their API server and Kafka state are separate from the [`World`],
/// so that its rules and its idle detection stay as they are.
struct Clients {
    model: Model,
    api: FakeApi,
    kafka: FakeKafka,
}

impl Clients {
    fn new(model: Model) -> Self {
        let clients = Self { model, api: FakeApi::default(), kafka: FakeKafka::default() };
        let spec = json!({"authentication": {"type": "scram-sha-512"}});
        clients.api.put(USERS, USER, resource("KafkaUser", USER.1, spec));
        clients
    }

    fn random(&self, bound: usize) -> usize {
        self.model.world().random(bound)
    }

    fn set_acls(&self, topics: &[&str]) {
        let mut user = self.api.get(USERS, USER).unwrap();
        user["spec"]["acls"] = json!([{"topics": topics, "operations": ["Read"]}]);
        self.api.put(USERS, USER, user);
    }

    /// May delete a pod, or restart the operator so that the workers run before its first
    /// reconciliation of the cluster.
    fn disturb(&mut self) {
        match self.random(4) {
            0 => self.model = self.restarted(),
            1 => {
                let mut world = self.model.world();
                let pod = world.pick("pods").unwrap();
                if world.kafka.running.len() == BROKERS {
                    world.api.delete("pods", &pod);
                    world.stop_terminating();
                }
            }
            _ => {}
        }
        self.run_workers();
    }

    fn restarted(&self) -> Model {
        let mut model = self.model.fork();
        model.approves = self.model.approves;
        model
    }

    fn step(&mut self) {
        self.model.step(None);
        self.run_workers();
    }

    fn settle(&mut self) {
        for _ in 0..super::operator::STEPS_MAX {
            let kill = (self.random(8) == 0).then(|| (self.random(3), Interruption::Kill));
            self.model.step(kill);
            self.run_workers();
            if self.model.is_settled() {
                return;
            }
        }
        panic!("rule 3: the cluster converges, but: {}", self.model.resource()["status"]);
    }

    /// Creates a topic on all original brokers, and reconciles the user.
    fn run_workers(&mut self) {
        let spec = json!({"partitions": 1, "replicas": BROKERS, "placement": {"pools": ["a"]}});
        self.api.put(TOPICS, TOPIC, resource("KafkaTopic", TOPIC.1, spec));
        let brokers = Brokers::new(&self.model.world().kafka, self.kafka.clone());
        let (cluster, api) = (self.model.typed(), &self.api);
        let key = key_of(&cluster);
        let (connections, runtime) = self.model.process();
        let clusters = Clusters::new(cache([cluster]), Arc::clone(connections));
        runtime.block_on(async {
            let topics = TopicReconciler::new(key.clone(), context(api, &clusters, connections));
            reconcile(topics.with_admin(brokers.admin())).await;
            let users = UserReconciler::new(key.clone(), context(api, &clusters, connections));
            reconcile(users.with_admin(brokers.admin())).await;
        });
        self.assert_secret_works();
    }

    fn secret(&self) -> Secret {
        from_value(self.api.get("secrets", USER).unwrap()).unwrap()
    }

    /// Checks that each running broker has what the user's Secret names.
    fn assert_secret_works(&self) {
        let (secret, world) = (self.secret(), self.model.world());
        for id in &world.kafka.running {
            let file = annotation(world.pod(*id).unwrap(), CONFIG);
            let port = port(&secret);
            assert!(file.contains(&format!("://:{port}")), "rule 2: broker {id} lacks port {port}");
            assert!(
                !has_proxy(&secret) || file.contains("rest.proxy.listener="),
                "rule 2: broker {id} lacks the REST proxy"
            );
        }
    }

    fn assert_unchanged(&self, before: &Secret) {
        assert!(self.secret() == *before, "rule 2: a held edit changed a user's Secret");
        let topic = self.api.get(TOPICS, TOPIC).unwrap();
        for resource in [&topic, &self.api.get(USERS, USER).unwrap()] {
            let stalled = condition(resource, STALLED);
            assert!(stalled.is_none(), "rule 2: a held edit stalled a resource: {stalled:?}");
        }
        let is_creatable = self.model.world().kafka.running.len() == BROKERS;
        // A worker writes no status before the cluster's trust is loaded.
        let ready = condition(&topic, READY).filter(|_| is_creatable);
        assert!(ready.is_none_or(|it| it["status"] == "True"), "rule 2: a topic waits: {ready:?}");
    }
}

fn resource(kind: &str, name: &str, mut spec: Value) -> Value {
    spec["clusterRef"] = json!({"name": fixtures::resource().metadata.name});
    let metadata = json!({"namespace": "kafka", "name": name, "uid": name, "generation": 1});
    let version = "kafka.barnabas.dev/v1alpha1";
    json!({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec})
}

fn condition<'a>(resource: &'a Value, type_: &str) -> Option<&'a Value> {
    resource["status"]["conditions"].as_array()?.iter().find(|it| it["type"] == type_)
}

fn port(secret: &Secret) -> &str {
    let servers = &secret.data.as_ref().unwrap()["bootstrap.servers"].0;
    str::from_utf8(servers).unwrap().rsplit(':').next().unwrap()
}

fn has_proxy(secret: &Secret) -> bool {
    secret.data.as_ref().unwrap().contains_key("rest.proxy.url")
}

fn context<K: ManagedResource>(
    api: &FakeApi,
    clusters: &Clusters,
    connections: &Arc<Connections>,
) -> Arc<WorkerContext<K>> {
    let members = cache(api.list_as(&K::plural(&())));
    Arc::new(worker_context(api, members, clusters.clone(), Arc::clone(connections)))
}

async fn reconcile(mut worker: impl Reconciler) {
    let all = worker.next_batch(&mut BTreeSet::new(), true);
    let result = Box::pin(worker.reconcile(&all, true)).await;
    assert!(matches!(result, Ok(_) | Err(ReconcileError::TrustNotLoaded)), "{result:?}");
}

#[test]
fn held_edit_reaches_no_client() {
    (0..4).for_each(run);
}

#[test]
#[ignore = "slow"]
fn keeps_guarantees_for_more_seeds() {
    super::tests::seeds().for_each(run);
}
