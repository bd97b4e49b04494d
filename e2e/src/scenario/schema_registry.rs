//! Enables the HTTP APIs on a running cluster, and uses them as a tenant with only its Secret.

use barnabas_testkit::error::Result;
use barnabas_testkit::kubernetes::condition;
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{ensure, process};
use serde_json::{Value, json};

use super::context::{Fixture, READY_TIMEOUT, scram_cluster, topic_manifest};
use super::user::User;

const SUBJECT: &str = "shop.orders-value";
const RESOURCE: &str = "kafkaschema/shop.orders-value";
const REGISTRY: &str = "schema.registry.url";
const PROXY: &str = "rest.proxy.url";
const AVRO: &str = "application/vnd.kafka.avro.v2+json";

pub(super) fn run(owner: &Fixture<'_>) -> Result<()> {
    packages::ensure(&[("curl", "curl")])?;
    owner.apply(&scram_cluster("events"))?;
    owner.apply(&topic_manifest("events", "shop.orders", "  partitions: 1\n"))?;
    let size = json!({"type": "enum", "name": "Size", "symbols": ["S", "L"]}).to_string();
    owner.apply(&resource(owner, "KafkaSchema", "public.size", json!({"schema": size})))?;
    owner.apply(&resource(owner, "KafkaSchema", "salaries-value", json!({"schema": "\"int\""})))?;
    owner.await_rejected("kafkaschema/public.size", "RegistryDisabled")?;
    owner.await_reconciled("events", READY_TIMEOUT)?;
    owner.patch_spec("events", &json!({"schemaRegistry": {}, "restProxy": {}}))?;
    owner.await_reconciled("events", READY_TIMEOUT)?;
    owner.await_ready("kafkaschema/public.size")?;
    protects_topic(owner)?;
    owner.in_sibling("shop", |tenant| {
        let client = HttpClient::create(owner, tenant)?;
        let id = evolves(owner, tenant)?;
        round_trip(&client, &id)?;
        isolates(owner, &client)?;
        reverts_drift_and_deletes(&client, &id)?;
        disables_proxy(owner, &client)
    })
}

/// A manifest for the cluster in the namespace of `owner`.
fn resource(owner: &Fixture<'_>, kind: &str, name: &str, mut spec: Value) -> String {
    if spec["clusterRef"].is_null() {
        spec["clusterRef"] = json!({"name": "events", "namespace": owner.namespace});
    }
    let version = "kafka.barnabas.dev/v1alpha1";
    json!({"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec})
        .to_string()
}

fn protects_topic(owner: &Fixture<'_>) -> Result<()> {
    owner.apply(&topic_manifest(
        "events",
        "old",
        "  topicName: _schemas\n  deletionPolicy: Delete\n",
    ))?;
    owner.await_rejected("kafkatopic/old", "InternalTopic")?;
    owner.kubectl(&["delete", "kafkatopic/old", "--timeout=60s"]).map(drop)
}

/// Changes only the ConfigMap. Returns the ID of the second version.
fn evolves(owner: &Fixture<'_>, tenant: &Fixture<'_>) -> Result<Value> {
    let publish = |fields: &[&Value]| {
        let schema = json!({"type": "record", "name": "Order", "fields": fields});
        let map = json!({
            "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "schemas"},
            "data": {"order.avsc": schema.to_string()},
        });
        tenant.apply(&map.to_string())
    };
    let spec = json!({
        "schemaFrom": {"configMapKeyRef": {"name": "schemas", "key": "order.avsc"}},
        "references": [{"name": "Size", "subject": "public.size"}],
        "compatibility": "FULL",
        "deletionPolicy": "Delete",
    });
    tenant.apply(&resource(owner, "KafkaSchema", SUBJECT, spec))?;
    let size = json!({"name": "size", "type": "Size"});
    publish(&[&size])?;
    tenant.await_ready(RESOURCE)?;
    publish(&[&size, &json!({"name": "coupon", "type": "string"})])?;
    tenant.await_rejected(RESOURCE, "IncompatibleSchema")?;
    let stalled = tenant.get(RESOURCE)?;
    let message = condition(&stalled, "Stalled")?["message"].to_string();
    ensure!(message.contains("coupon") && stalled["status"]["version"] == 1, "{stalled}");
    let why = tenant.barnabas()?.args(["why", RESOURCE]).output()?;
    let is_explained = String::from_utf8_lossy(&why.stdout).contains("coupon");
    ensure!(is_explained && !why.status.success(), "barnabas why: {why:?}");
    publish(&[&size, &json!({"name": "coupon", "type": "string", "default": ""})])?;
    tenant.await_ready(RESOURCE)?;
    let status = &tenant.get(RESOURCE)?["status"];
    ensure!(status["version"] == 2, "after a compatible change: {status}");
    Ok(status["id"].clone())
}

fn round_trip(client: &HttpClient<'_>, id: &Value) -> Result<()> {
    let value = json!({"size": "L", "coupon": "spring"});
    let records = json!({"value_schema_id": id, "records": [{"value": value}]});
    let sent = client.send(PROXY, "POST", "/topics/shop.orders", &records)?;
    ensure!(sent["offsets"][0]["offset"] == 0, "producing returned {sent}");
    let read = client.get(PROXY, "/topics/shop.orders/partitions/0/records?offset=earliest")?;
    ensure!(read.to_string().contains(&value.to_string()), "reading returned {read}");
    Ok(())
}

fn isolates(owner: &Fixture<'_>, client: &HttpClient<'_>) -> Result<()> {
    let long = json!({"schema": "\"long\""});
    for response in [
        client.send(REGISTRY, "POST", "/subjects/salaries-value/versions", &long)?,
        client.get(REGISTRY, "/subjects/salaries-value/versions/1")?,
        client.send(REGISTRY, "PUT", "/config/shop.alias", &json!({"alias": "public.size"}))?,
        client.get(PROXY, "/topics/_schemas/partitions/0/records?offset=earliest")?,
    ] {
        ensure!(response["error_code"].to_string().starts_with("403"), "not denied: {response}");
    }
    let alias = json!({"alias": "shop.target"});
    let response = client.send(REGISTRY, "PUT", "/config/shop.alias", &alias)?;
    ensure!(response == alias, "setting an alias returned {response}");
    let references = json!([{"name": "Salary", "subject": "salaries-value"}]);
    for (name, spec, reason) in [
        ("salaries-value", long.clone(), "SubjectPrefix"),
        ("shop.copy", json!({"schema": "\"long\"", "references": references}), "ReferencePrefix"),
        ("shop.alias", long, "RegistryRejected"),
    ] {
        client.tenant.apply(&resource(owner, "KafkaSchema", name, spec))?;
        client.tenant.await_rejected(&format!("kafkaschema/{name}"), reason)?;
    }
    Ok(())
}

fn reverts_drift_and_deletes(client: &HttpClient<'_>, id: &Value) -> Result<()> {
    let (config, latest) =
        (format!("/config/{SUBJECT}"), format!("/subjects/{SUBJECT}/versions/latest"));
    let changed = client.send(REGISTRY, "PUT", &config, &json!({"compatibility": "NONE"}))?;
    let deleted = client.send(REGISTRY, "DELETE", &latest, &Value::Null)?;
    ensure!(changed["compatibility"] == "NONE" && deleted == 2, "{changed}, {deleted}");
    client.tenant.kubernetes.until("the changes are reverted", READY_TIMEOUT, || {
        Ok(client.get(REGISTRY, &config)?["compatibilityLevel"] == "FULL"
            && client.get(REGISTRY, &latest)?["id"] == *id)
    })?;
    client.tenant.kubectl(&["delete", "kafkaschemas", "--all", "--timeout=60s"])?;
    let subjects = client.get(REGISTRY, "/subjects")?;
    ensure!(subjects == json!(["public.size"]), "after the deletion, the user sees {subjects}");
    let schema = client.get(REGISTRY, &format!("/schemas/ids/{id}"))?;
    ensure!(schema["schema"].is_string(), "existing records are unreadable: {schema}");
    Ok(())
}

/// Disabling an API is a revocation, so it needs no approval.
fn disables_proxy(owner: &Fixture<'_>, client: &HttpClient<'_>) -> Result<()> {
    let before = owner.pod_uid("events")?;
    owner
        .patch_spec("events", &json!({"restProxy": null, "maintenance": {"approval": "Manual"}}))?;
    owner.await_recreated("pod/events-brokers-0", &before, READY_TIMEOUT)?;
    let status = &owner.await_reconciled_cluster("events", READY_TIMEOUT)?["status"];
    let url = client.user.files.text(REGISTRY)?;
    ensure!(status["restProxy"].is_null() && status["schemaRegistry"]["url"] == url, "{status}");
    let is_updated = || {
        Ok(client.tenant.get("secret/app")?["data"][PROXY].is_null()
            && client.get(REGISTRY, "/subjects")? == json!(["public.size"]))
    };
    owner.kubernetes.until("only the registry remains", READY_TIMEOUT, is_updated).map(drop)
}

/// curl with the Secret of a tenant's KafkaUser.
struct HttpClient<'a> {
    tenant: &'a Fixture<'a>,
    user: User<'a>,
}

impl<'a> HttpClient<'a> {
    fn create(owner: &Fixture<'_>, tenant: &'a Fixture<'a>) -> Result<Self> {
        let grant = json!({
            "clusterRef": {"name": "events"},
            "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": tenant.namespace}},
            "topicPrefixes": ["shop."],
            "readOnlyTopicPrefixes": ["public."],
        });
        owner.apply(&resource(owner, "KafkaTenant", "shop", grant))?;
        let user = json!({
            "authentication": {"type": "scram-sha-512"},
            "acls": [
                {"topics": ["shop.*"], "operations": ["All"]},
                {"topics": ["public.*"], "operations": ["Read"]},
            ],
        });
        tenant.apply(&resource(owner, "KafkaUser", "app", user))?;
        Ok(Self { tenant, user: User::load(tenant, "app")? })
    }

    fn get(&self, api: &str, path: &str) -> Result<Value> {
        self.send(api, "GET", path, &Value::Null)
    }

    /// `api` is the Secret key with the URL.
    fn send(&self, api: &str, method: &str, path: &str, body: &Value) -> Result<Value> {
        let media_type = if api == PROXY { AVRO } else { "application/json" };
        let mut curl = self.tenant.local_cluster.command_in_namespace("curl");
        curl.arg("-K").arg(self.user.files.curl()?).args(["--max-time", "30", "-X", method]);
        if body.is_null() {
            curl.args(["-H", &format!("Accept: {media_type}")]);
        } else {
            curl.args(["-H", &format!("Content-Type: {media_type}"), "-d", &body.to_string()]);
        }
        Ok(serde_json::from_str(&process::output(curl.arg(self.user.files.text(api)? + path))?)?)
    }
}
