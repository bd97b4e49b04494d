//! Imports a Strimzi cluster as documented and checks that its user keeps the password.

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use serde_json::{Value, json};

use crate::docs::{DocTest, Page, Shell};
use crate::scenario::context::READY_TIMEOUT;

/// File with Strimzi's CRDs. [`LISTED`] has its resources.
const DEFINED: &str = "definitions.json";
const LISTED: &str = "strimzi.json";
/// Strimzi's other kinds and its older API version are not installed.
const KINDS: [&str; 4] = ["Kafka", "KafkaNodePool", "KafkaTopic", "KafkaUser"];
const PASSWORD: &str = "as-in-the-old-cluster";
/// Creates the Strimzi user's existing Secret.
const SECRET: &str = "kubectl create secret generic app -n kafka --from-literal=password=";
const READY: &str = "kubectl wait kafkacluster/shop kafkatopic/orders kafkauser/app -n events \
     --for=condition=Ready --timeout=3m";
const GET_PASSWORD: &str =
    "kubectl get secret app -n events -o jsonpath='{.data.password}' | base64 -d";

/// Follows the migration guide.
pub(super) fn import(shell: &Shell) -> Result<()> {
    shell.run(&format!("{SECRET}{PASSWORD}"))?;
    let mut page = Page::open("docs/data/from-strimzi.md", DocTest::Release)?;
    shell.write(DEFINED, &list(&KINDS.map(definition)).to_string())?;
    shell.run(&format!("kubectl create -f {DEFINED}"))?;
    let written = write_resources(shell, &mut page);
    // Two kinds have the same names as ours, and other scenarios share this cluster.
    let deleted = shell.run(&format!("kubectl delete -f {DEFINED}"));
    written.and(deleted)?;
    page.run(shell, "get secret app")?;
    page.run(shell, "kubectl apply")?;
    page.finish()?;
    shell.run(READY)?;
    let password = shell.run(GET_PASSWORD)?;
    ensure!(password == PASSWORD, "the user has another password: {password}");
    let topics = shell.run("kubectl barnabas -n events --user app topic list")?;
    ensure!(topics.contains("orders"), "with the old password, the user sees {topics:?}");
    Ok(())
}

/// Imports the Strimzi namespace and checks that importing from a file gives the same result.
fn write_resources(shell: &Shell, page: &mut Page) -> Result<()> {
    shell.write(LISTED, &listed().to_string())?;
    until("the API server accepts Strimzi resources", READY_TIMEOUT, || {
        shell.run(&format!("kubectl apply -n kafka -f {LISTED}")).map(|_| None)
    })?;
    page.run(shell, "create namespace")?;
    page.run(shell, "import-strimzi")?;
    let from_namespace = shell.run("cat barnabas.yaml")?;
    let from_file = shell.run(&format!("barnabas import-strimzi -f - <{LISTED}"))?;
    ensure!(
        from_namespace == from_file,
        "the namespace gives\n{from_namespace}\na file\n{from_file}"
    );
    Ok(())
}

/// Builds a schemaless CRD, which suffices without a Strimzi operator.
fn definition(kind: &str) -> Value {
    let plural = format!("{}s", kind.to_lowercase());
    let anything = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    let schema = json!({"openAPIV3Schema": anything});
    json!({
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": format!("{plural}.kafka.strimzi.io")},
        "spec": {
            "group": "kafka.strimzi.io",
            "scope": "Namespaced",
            "names": {"kind": kind, "plural": plural},
            "versions": [{"name": "v1", "served": true, "storage": true, "schema": schema}],
        },
    })
}

/// One node, a topic and a user.
fn listed() -> Value {
    let listener = json!({
        "name": "secure",
        "port": 9093,
        "type": "internal",
        "tls": true,
        "authentication": {"type": "scram-sha-512"},
    });
    let kafka = json!({
        "kafka": {"listeners": [listener], "authorization": {"type": "simple"}},
        "entityOperator": {"topicOperator": {}, "userOperator": {}},
    });
    let pool = json!({
        "replicas": 1,
        "roles": ["controller", "broker"],
        "storage": {"type": "persistent-claim", "size": "1Gi", "deleteClaim": true},
    });
    let acl = json!({
        "resource": {"type": "topic", "name": "orders", "patternType": "literal"},
        "operations": ["Describe", "Read"],
    });
    let user = json!({
        "authentication": {"type": "scram-sha-512"},
        "authorization": {"type": "simple", "acls": [acl]},
    });
    list(&[
        resource("Kafka", "shop", &kafka),
        resource("KafkaNodePool", "nodes", &pool),
        resource("KafkaTopic", "orders", &json!({"partitions": 3, "replicas": 1})),
        resource("KafkaUser", "app", &user),
    ])
}

fn list(items: &[Value]) -> Value {
    json!({"apiVersion": "v1", "kind": "List", "items": items})
}

fn resource(kind: &str, name: &str, spec: &Value) -> Value {
    json!({
        "apiVersion": "kafka.strimzi.io/v1",
        "kind": kind,
        "metadata": {"name": name, "labels": {"strimzi.io/cluster": "shop"}},
        "spec": spec,
        "status": {"observedGeneration": 1},
    })
}
