use std::collections::BTreeMap;

use barnabas_crds::KafkaClusterStatus;
use barnabas_crds::cluster::{Rack, Role};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::ByteString;
use kube::ResourceExt;
use kube::runtime::controller::Action;
use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair};
use serde_json::{Value, json};

use super::super::fixtures::{ID, cluster, defaults, resource, running, three_node_cluster};
use super::super::status::{StatusInputs, health};
use super::super::{Certificates, SystemIo};
use super::*;
use crate::cluster::plan::nodes::nodes;
use crate::cluster::plan::roll::RollAction;
use crate::cluster::plan::roll::tests::healthy;
use crate::cluster::resources::console::tests::{BOTH, with_console};
use crate::cluster::resources::{NO_RACK, RACK, build, labels};
use crate::cluster::settings::NodeSettings;
use crate::cluster::target::Target;
use crate::connections::Connections;
use crate::event::Events;
use crate::fake::FakeApi;
use crate::fake::http::{Reply, Request, failure};
use crate::k8s::rendered::Rendered;
use crate::metrics::Metrics;
use crate::pki::{CaSet, Identity};

#[test]
fn requeues_soon_while_reconciling() {
    let starts = Health::reconciling(Reason::Starting, "broker 0 is starting");
    assert_eq!(requeue_interval(&starts), REQUEUE_WAITING);
}

#[test]
fn backs_off_while_unchanged() {
    let pause = |second: u64| with_backoff(REQUEUE_WAITING, Duration::from_secs(second));
    assert_eq!(
        [pause(0), pause(1), pause(50)],
        [REQUEUE_CHANGING, REQUEUE_WAITING, REQUEUE_WAITING * 5]
    );
    assert_eq!(pause(86_400), REQUEUE_IDLE);
    assert_eq!(with_backoff(REQUEUE_STALLED, Duration::from_secs(86_400)), REQUEUE_STALLED);
}

#[test]
fn polls_idle_single_node_for_full_volume() {
    let target = cluster(|_| {});
    let observed = running(&target);
    let nodes = nodes(&target, &observed);
    for live in [None, Some(healthy())] {
        let seen = StatusInputs { observed: &observed, nodes: &nodes, live: live.as_ref() };
        let health = health(&target, &seen, &[], &RollAction::Done);
        assert_eq!(requeue_interval(&health), REQUEUE_IDLE);
    }
    let stalled = Health::stalled(Reason::Unschedulable, "no node is available");
    assert_eq!(requeue_interval(&stalled), REQUEUE_IDLE);
}

/// Starts an API server that has only the KafkaCluster. `reply` handles writes, so none is stored.
fn serve(reply: impl Fn(&Request) -> Reply + Send + 'static) -> (Arc<Context>, FakeApi) {
    serve_objects(BTreeMap::new(), reply)
}

/// Like [`serve`], with objects keyed by `kind/name`.
fn serve_objects(
    objects: BTreeMap<String, Value>,
    reply: impl Fn(&Request) -> Reply + Send + 'static,
) -> (Arc<Context>, FakeApi) {
    let api = FakeApi::default();
    api.put("kafkaclusters", ("kafka", "events"), json!(resource()));
    for (key, object) in objects {
        let (kind, name) = key.split_once('/').unwrap();
        api.put(kind, ("kafka", name), object);
    }
    api.set_hook(move |request| (!request.is_read()).then(|| reply(request)));
    let client = api.client();
    let connections = Arc::new(Connections::new(Box::new(|_| "127.0.0.1:1".to_owned())));
    let (events, metrics) = (Events::new(client.clone(), "test"), Metrics::new().unwrap());
    let context =
        Context::new(Arc::new(SystemIo(client)), connections, defaults(), events, metrics);
    (Arc::new(context), api)
}

/// Reconciles once against [`serve_objects`], and returns the requests.
async fn requests_of(
    raw: Arc<KafkaCluster>,
    objects: BTreeMap<String, Value>,
    reply: impl Fn(&Request) -> Reply + Send + 'static,
) -> Vec<Arc<Request>> {
    let (context, api) = serve_objects(objects, reply);
    Box::pin(reconcile(raw, context)).await.unwrap();
    api.take_requests()
}

/// The bodies of the PATCH requests whose path contains `part`.
fn patches<'a>(requests: &'a [Arc<Request>], part: &str) -> Vec<&'a Value> {
    let matching = requests.iter().filter(|it| it.method == "PATCH" && it.path.contains(part));
    matching.map(|it| &it.body).collect()
}

fn last_patch<'a>(requests: &'a [Arc<Request>], part: &str) -> &'a Value {
    patches(requests, part).pop().expect(part)
}

fn events<'a>(requests: &'a [Arc<Request>], reason: &str) -> Vec<&'a Value> {
    let all = requests.iter().filter(|it| it.kind == "events").map(|it| &it.body);
    all.filter(|event| event["reason"] == reason).collect()
}

/// A resource without a status, as the watch has it.
fn read() -> Arc<KafkaCluster> {
    let mut raw = resource();
    raw.metadata.resource_version = Some("7".to_owned());
    Arc::new(raw)
}

#[tokio::test]
async fn does_not_overwrite_concurrently_stored_cluster_id() {
    let (context, api) = serve(|_| Err(failure(409, "the object has been modified")));
    assert_eq!(reconcile(read(), context).await.unwrap(), Action::requeue(REQUEUE_WAITING));
    let requests = api.take_requests();
    let writes: Vec<_> = requests.iter().filter(|it| !it.is_read()).collect();
    let [write] = writes.as_slice() else { panic!("{writes:?}") };
    let Request { path, body, .. } = write.as_ref();
    assert!(path.ends_with("/kafkaclusters/events/status"), "{path}");
    assert_eq!(body["metadata"]["resourceVersion"], "7");
}

/// Responds to a write with the updated object.
fn written(request: &Request) -> Reply {
    if !request.is_for_status() {
        return Ok(request.body.clone());
    }
    let mut written = serde_json::to_value(resource()).unwrap();
    written["metadata"]["resourceVersion"] = json!("8");
    written["status"] = request.body["status"].clone();
    Ok(written)
}

/// Rejects the writes of one kind.
fn rejecting(kind: &'static str, code: u16, message: &'static str) -> impl Fn(&Request) -> Reply {
    move |request| if request.kind == kind { Err(failure(code, message)) } else { written(request) }
}

#[tokio::test]
async fn reports_admission_denial_with_any_code() {
    let (context, api) = serve(|request| {
        if !request.is_for_status() && request.kind != "secrets" {
            return Err(failure(400, "admission webhook denied the request: no team label"));
        }
        written(request)
    });
    let next = reconcile(read(), context).await.unwrap();
    assert_eq!(next, Action::requeue(Duration::from_secs(2)));
    let requests = api.take_requests();
    let statuses = patches(&requests, "/status");
    let [first, last] = statuses.as_slice() else { panic!("{statuses:?}") };
    assert_eq!(first["status"]["clusterId"], last["status"]["clusterId"]);
    assert_eq!(last["metadata"]["resourceVersion"], "8");
    let stalled = &last["status"]["conditions"][1];
    assert_eq!((&stalled["type"], &stalled["reason"]), (&json!("Stalled"), &json!("Refused")));
    assert!(stalled["message"].as_str().unwrap().ends_with("no team label"), "{stalled}");
    assert!(events(&requests, "Refused").iter().any(|it| it["type"] == "Warning"), "{requests:?}");
}

/// The objects of a running cluster, keyed by `kind/name`.
fn objects(desired: &Target) -> BTreeMap<String, Value> {
    let desired = &Target { admitted: Some(NodeSettings::of(desired)), ..desired.clone() };
    let observed = running(desired);
    let object = |it: &Rendered| {
        (format!("{}/{}", it.api.plural, it.name), observed.object(it).unwrap().clone())
    };
    let mut objects: BTreeMap<String, Value> = build(desired).iter().map(object).collect();
    for (name, claim) in &observed.claims {
        objects.insert(format!("persistentvolumeclaims/{name}"), json!(claim));
    }
    for (name, mut pod) in observed.pods {
        pod.labels_mut().insert(labels::CLUSTER.to_owned(), desired.name.clone());
        objects.insert(format!("pods/{name}"), json!(pod));
    }
    objects
}

fn with_tls(raw: &mut KafkaCluster) {
    raw.spec.listeners[0].tls = Some(true);
}

fn text(text: &str) -> ByteString {
    ByteString(text.into())
}

/// A resource whose cluster has its id.
fn with_cluster_id(edit: impl FnOnce(&mut KafkaCluster)) -> Arc<KafkaCluster> {
    let mut raw = (*read()).clone();
    let status = KafkaClusterStatus { cluster_id: Some(ID.to_owned()), ..Default::default() };
    raw.status = Some(status);
    edit(&mut raw);
    Arc::new(raw)
}

#[tokio::test]
async fn caches_idle_cluster_until_changed() {
    let (context, api) = serve_objects(objects(&cluster(|_| {})), written);
    let raw = with_cluster_id(|_| {});
    let reads = async || {
        reconcile(Arc::clone(&raw), Arc::clone(&context)).await.unwrap();
        let requests = api.take_requests();
        let (reads, writes): (Vec<_>, Vec<_>) = requests.iter().partition(|it| it.is_read());
        let is_report = |it: &&Arc<Request>| it.is_for_status() || it.kind == "events";
        (reads.len(), writes.iter().all(is_report))
    };
    // The first reconciliation issues the certificates.
    reads().await;
    assert_eq!(reads().await, (0, true));
    context.cache.invalidate(&key_of(&raw));
    assert_eq!((reads().await, reads().await), ((15, true), (0, true)));
}

#[tokio::test]
async fn does_not_cache_managed_fields() {
    let mut objects = objects(&cluster(|_| {}));
    let history = json!([{"manager": "kubelet", "operation": "Update"}]);
    let set = objects.get_mut("statefulsets/events-brokers").unwrap();
    set["metadata"]["managedFields"] = history.clone();
    objects.get_mut("pods/events-brokers-0").unwrap()["metadata"]["managedFields"] = history;
    let (context, _) = serve_objects(objects, written);
    let raw = with_cluster_id(|_| {});
    reconcile(Arc::clone(&raw), Arc::clone(&context)).await.unwrap();
    let kept = format!("{:?}", context.cache.get(&key_of(&raw), &raw).unwrap());
    assert!(kept.contains("events-brokers-0") && !kept.contains("kubelet"), "{kept}");
}

#[tokio::test]
async fn status_lists_brokers_without_rack() {
    let with_rack = |raw: &mut KafkaCluster| {
        raw.spec.rack = Some(Rack { topology_key: "example.com/rakc".to_owned() });
    };
    let mut objects = objects(&cluster(with_rack));
    let pod = objects.get_mut("pods/events-brokers-0").unwrap();
    pod["metadata"]["annotations"] = json!({RACK: NO_RACK});
    let requests = requests_of(with_cluster_id(with_rack), objects, written).await;
    let body = last_patch(&requests, "/status");
    let message = "brokers 0 have no rack: their Kubernetes nodes have no label example.com/rakc";
    assert!(body["status"].to_string().contains(message), "{body}");
}

/// Reconciles against an empty API server that rejects one kind. Returns the applied kinds and the
/// last condition.
async fn applied_without(rejected: &'static str) -> (Vec<String>, Value) {
    let requests =
        requests_of(read(), BTreeMap::new(), rejecting(rejected, 403, "denied by a policy")).await;
    let conditions = last_patch(&requests, "/status")["status"]["conditions"].as_array().unwrap();
    let kinds =
        patches(&requests, "/").into_iter().map(|it| it["kind"].as_str().unwrap().to_owned());
    (kinds.collect(), conditions.last().unwrap().clone())
}

#[tokio::test]
async fn rejected_object_blocks_only_its_dependents() {
    let set = "StatefulSet".to_owned();
    let (applied, condition) = applied_without("poddisruptionbudgets").await;
    assert!(applied.contains(&set), "{applied:?}");
    let message = condition["message"].as_str().unwrap();
    assert!(message.ends_with("cannot apply PodDisruptionBudget events: denied by a policy"));
    assert_eq!(condition["type"], "Reconciling", "the cluster has not failed: {condition}");
    let (applied, condition) = applied_without("networkpolicies").await;
    assert!(!applied.contains(&set), "{applied:?}");
    assert!(applied.contains(&"PodDisruptionBudget".to_owned()), "{applied:?}");
    assert_eq!((&condition["type"], &condition["reason"]), (&json!("Stalled"), &json!("Refused")));
}

#[tokio::test]
async fn stops_writing_after_create_conflict() {
    let (context, api) = serve(rejecting("configmaps", 409, "the object has been modified"));
    let next = reconcile(read(), context).await.unwrap();
    assert_eq!(next, Action::requeue(Duration::from_secs(2)));
    let requests = api.take_requests();
    let kinds: Vec<&Value> = patches(&requests, "/").into_iter().map(|it| &it["kind"]).collect();
    let [.., before_last, last] = kinds.as_slice() else { panic!("{kinds:?}") };
    assert_eq!((*before_last, *last), (&json!("ConfigMap"), &json!("KafkaCluster")));
}

#[tokio::test]
async fn writes_certificates_before_pods_and_keys_only_to_secrets() {
    let (context, api) = serve(written);
    let raw = with_cluster_id(|raw| {
        raw.spec.listeners[0].tls = Some(true);
        let status = raw.status.get_or_insert_default();
        status.certificate_expires = Some("2026-11-21T00:00:00Z".to_owned());
    });
    reconcile(raw, Arc::clone(&context)).await.unwrap();
    assert!(context.admins.connections().trust(&key_of(&resource())).is_some());
    let requests = api.take_requests();
    let all = patches(&requests, "/");
    let first = |kind: &str| all.iter().position(|body| body["kind"] == kind);
    assert!(first("Secret").unwrap() < first("StatefulSet").unwrap());
    let patch = all.last().unwrap();
    let expires = patch["status"]["certificateExpires"].as_str().unwrap();
    assert!(expires.ends_with("T00:00:00Z"), "{expires}");
    assert!(!events(&requests, "CertificateReplaced").is_empty(), "{requests:?}");
    let metric = "expiration_timestamp_seconds{cluster=\"events\",namespace=\"kafka\"} ";
    assert!(context.metrics.text().contains(metric), "{}", context.metrics.text());
    for body in all.iter().filter(|body| body["kind"] != "Secret") {
        assert!(!body.to_string().contains("PRIVATE"), "{}", body["kind"]);
    }
}

/// Returns the last written status and pod template.
fn status_and_template(requests: &[Arc<Request>]) -> (String, String) {
    let (set, patch) = (last_patch(requests, "/statefulsets/"), last_patch(requests, "/status"));
    (patch["status"].to_string(), set["spec"]["template"].to_string())
}

#[tokio::test]
async fn new_cluster_uses_inter_node_tls() {
    let requests = requests_of(with_cluster_id(|_| {}), BTreeMap::new(), written).await;
    let (status, template) = status_and_template(&requests);
    assert!(template.contains("CONTROLLER:SSL,REPLICATION:SSL,CLIENTS:PLAINTEXT"), "{template}");
    assert!(!template.contains("authorizer") && !template.contains("migration"), "{template}");
    assert!(status.contains("certificateExpires"), "{status}");
}

#[tokio::test]
async fn foreign_stateful_set_does_not_revert_tls() {
    let more = |raw: &mut KafkaCluster| {
        let pools = &mut raw.spec.node_pools;
        pools.push(pools[0].clone());
        (pools[0].replicas, pools[1].first_node_id) = (3, 10);
        (pools[1].name, pools[1].roles) = ("more".to_owned(), vec![Role::Broker]);
    };
    let name = "statefulsets/events-more";
    let mut theirs = objects(&cluster(more)).remove(name).unwrap();
    theirs["metadata"]["ownerReferences"][0]["uid"] = json!("another");
    let mut objects = objects(&three_node_cluster());
    objects.insert(name.to_owned(), theirs);
    let requests = requests_of(with_cluster_id(more), objects, written).await;
    assert!(patches(&requests, "/statefulsets/").is_empty(), "{requests:?}");
}

#[tokio::test]
async fn rejected_secret_does_not_block_running_cluster() {
    let quota = rejecting("secrets", 403, "exceeded quota: secrets");
    let edited = with_cluster_id(|raw| raw.spec.image = Some(crate::BROKER_IMAGE.to_owned()));
    let requests = requests_of(edited, objects(&cluster(|_| {})), quota).await;
    let (status, template) = status_and_template(&requests);
    assert!(template.contains(crate::BROKER_IMAGE), "{template}");
    assert!(status.contains("exceeded quota: secrets"), "{status}");
}

#[tokio::test]
async fn terminating_namespace_is_not_a_certificate_error() {
    let (context, api) = serve(|request| {
        if request.is_for_status() {
            return written(request);
        }
        let mut response = failure(403, "it is being terminated");
        response["details"] = json!({"causes": [{"reason": "NamespaceTerminating"}]});
        Err(response)
    });
    reconcile(with_cluster_id(with_tls), context).await.unwrap();
    let requests = api.take_requests();
    assert!(requests.iter().any(|it| it.kind == "secrets"));
    assert!(!requests.iter().any(|it| it.body.to_string().contains("Stalled")), "{requests:?}");
}

#[tokio::test]
async fn corrupt_ca_secret_does_not_block_running_nodes() {
    let desired = cluster(with_tls);
    let mut objects = objects(&desired);
    let key = "-----BEGIN PRIVATE KEY-----\n-----END PRIVATE KEY-----\n";
    let corrupt = json!({
        "metadata": {"labels": labels::all(&desired, None)},
        "data": {"nodes-ca.key": ByteString(key.into())},
    });
    objects.insert("secrets/events-authorities".to_owned(), corrupt);
    objects.remove("services/events-bootstrap").unwrap();
    let requests = requests_of(with_cluster_id(with_tls), objects, written).await;
    let all = patches(&requests, "/");
    assert!(all.iter().any(|body| body["kind"] == "Service"), "{all:?}");
    let patch = all.last().unwrap();
    assert!(
        patch["status"].to_string().contains("Secret events-authorities is corrupt"),
        "{patch}"
    );
}

#[tokio::test]
async fn issues_new_certificates_for_recreated_cluster() {
    let mut certificates = Certificates::default();
    for uid in ["one", "two"] {
        let raw = with_cluster_id(|raw| {
            raw.spec.listeners[0].tls = Some(true);
            raw.metadata.uid = Some(uid.to_owned());
        });
        let objects = [("kafkaclusters/events".to_owned(), json!(*raw))].into();
        let (context, api) = serve_objects(objects, written);
        let context = Arc::new(Context { certificates, ..Arc::into_inner(context).unwrap() });
        reconcile(raw, Arc::clone(&context)).await.unwrap();
        certificates = Arc::into_inner(context).unwrap().certificates;
        let requests = api.take_requests();
        assert!(!patches(&requests, "/secrets/events-tls").is_empty(), "{uid}");
    }
}

/// A resource whose listener has the certificate of the Secret `web`.
fn with_certificate() -> Arc<KafkaCluster> {
    with_cluster_id(|raw| {
        raw.spec.listeners[0].tls = Some(true);
        raw.spec.listeners[0].certificate = Some("web".to_owned());
    })
}

/// A certificate issued by an external CA at time `at`, and its Secret `web`.
fn custom_certificate(at: i64) -> (Identity, BTreeMap<String, Value>) {
    let mut company = CaSet::default();
    company.renew("company", at).unwrap();
    let hosts = ["events-bootstrap.kafka.svc", "*.events-brokers.kafka.svc"].map(str::to_owned);
    let own = company.issue("kafka", &hosts, at).unwrap();
    let data = json!({
        "tls.crt": text(&own.certificate),
        "tls.key": text(own.key.reveal()),
        "ca.crt": text(&company.certificates()),
    });
    let web = json!({"metadata": {"name": "web"}, "data": data});
    (own, BTreeMap::from([("secrets/web".to_owned(), web)]))
}

#[tokio::test]
async fn listener_does_not_wait_for_custom_certificate() {
    let requests = requests_of(with_certificate(), BTreeMap::new(), written).await;
    let all = patches(&requests, "/");
    let secret = patches(&requests, "/secrets/events-tls")[0];
    assert!(secret["data"]["node.pem"].is_string());
    assert_eq!(secret["data"]["listener-clients.pem"], secret["data"]["node.pem"]);
    assert!(all.iter().any(|body| body["kind"] == "StatefulSet"));
    let status = all.last().unwrap()["status"].to_string();
    let why = "Secret web (certificate of listener clients) does not exist";
    assert!(status.contains(why), "{status}");
}

#[tokio::test]
async fn keeps_and_reports_previous_client_secret_if_new_one_is_invalid() {
    let raw = with_sign_in(|_| {});
    let mut objects = BTreeMap::new();
    for (value, is_reported) in [("valid", false), ("two words", true)] {
        let data = json!({"secret": ByteString(value.into())});
        objects
            .insert("secrets/web".to_owned(), json!({"metadata": {"name": "web"}, "data": data}));
        let requests = requests_of(Arc::clone(&raw), objects.clone(), written).await;
        for body in patches(&requests, "/secrets/") {
            let name = body["metadata"]["name"].as_str().unwrap();
            objects.insert(format!("secrets/{name}"), body.clone());
        }
        let entries = objects["secrets/events-tls"]["data"].as_object().unwrap();
        assert!(entries.values().any(|it| *it == json!(ByteString("valid".into()))));
        let status = last_patch(&requests, "/status");
        assert_eq!(status.to_string().contains("use the previous value"), is_reported, "{status}");
    }
}

/// A resource with both ways to sign in to the console.
fn with_sign_in(edit: impl FnOnce(&mut KafkaCluster)) -> Arc<KafkaCluster> {
    with_cluster_id(|raw| {
        raw.spec.listeners = with_console(BOTH).spec.settings.listeners;
        raw.spec.console = serde_yaml::from_str(BOTH).unwrap();
        edit(raw);
    })
}

#[tokio::test]
async fn missing_secret_withholds_only_what_needs_it() {
    for (ca, cause) in [(None, "needs Secret web"), (Some("ca"), "Secret ca (OAuth issuer CA")] {
        let raw = with_sign_in(|raw| {
            let authentication = raw.spec.listeners[1].authentication.as_mut().unwrap();
            authentication.oauth.as_mut().unwrap().ca_secret_name = ca.map(str::to_owned);
        });
        let requests = requests_of(raw, BTreeMap::new(), written).await;
        let (status, template) = status_and_template(&requests);
        assert!(status.contains(cause), "{status}");
        assert!(template.contains("SCRAM://") && !template.contains("console.oidc"), "{template}");
        assert_eq!(template.contains("MY_SSO"), ca.is_none(), "{template}");
    }
}

#[tokio::test]
async fn status_reports_custom_certificate_expiry() {
    let (own, objects) = custom_certificate(Timestamp::now().as_second());
    let requests = requests_of(with_certificate(), objects, written).await;
    let patch = last_patch(&requests, "/status");
    let expires = own.expires().unwrap().to_string();
    assert_eq!(patch["status"]["listeners"][0]["certificateExpires"], expires, "{patch}");
}

#[tokio::test]
async fn reports_expiring_certificate_once() {
    let (now, year) = (Timestamp::now().as_second(), 365 * 24 * 60 * 60);
    // The certificate expires in five days.
    let (_, objects) = custom_certificate(now - year + 5 * 24 * 60 * 60);
    let (context, api) = serve_objects(objects, written);
    let raw = with_certificate();
    for _ in 0..2 {
        reconcile(Arc::clone(&raw), Arc::clone(&context)).await.unwrap();
    }
    let requests = api.take_requests();
    let events = events(&requests, "CertificateExpires");
    let [event] = events.as_slice() else { panic!("{events:?}") };
    assert!(event["note"].as_str().unwrap().contains("by listener: clients "), "{event}");
}

/// A cluster's CA Secret, annotated for replacement.
fn cas_to_replace(desired: &Target) -> (String, Value) {
    let now = Timestamp::now().as_second();
    let mut data = BTreeMap::new();
    for name in ["nodes", "clients"] {
        let mut cas = CaSet::default();
        cas.renew(name, now).unwrap();
        data.insert(format!("{name}-ca.crt"), text(&cas.certificates()));
        data.insert(format!("{name}-ca.key"), text(cas.keys().reveal()));
    }
    let metadata = json!({
        "labels": labels::all(desired, None),
        "annotations": {"kafka.barnabas.dev/replace": "true"},
    });
    ("secrets/events-authorities".to_owned(), json!({"metadata": metadata, "data": data}))
}

#[tokio::test]
async fn reports_ca_rollover_deadline() {
    let desired = cluster(with_tls);
    let mut objects = objects(&desired);
    objects.extend([cas_to_replace(&desired)]);
    let (context, api) = serve_objects(objects, written);
    reconcile(with_cluster_id(with_tls), Arc::clone(&context)).await.unwrap();
    let requests = api.take_requests();
    let cas = last_patch(&requests, "/secrets/events-authorities");
    let annotation = cas["metadata"]["annotations"]["kafka.barnabas.dev/replace"].as_str();
    let (_, since) = annotation.unwrap().split_once(" since ").unwrap();
    let signs = since.parse::<Timestamp>().unwrap() + SignedDuration::from_hours(14 * 24);
    let expected = format!("need the new ca.crt before {}, when", &signs.to_string()[..10]);
    let event = events(&requests, "AuthorityRenewed")[0];
    assert_eq!(event["type"], "Warning");
    assert!(event["note"].as_str().unwrap().contains(&expected), "{event}");
    // An Event is gone after an hour.
    let ready = &last_patch(&requests, "/status")["status"]["conditions"][0];
    assert_eq!((&ready["type"], &ready["status"]), (&json!("Ready"), &json!("True")));
    assert!(ready["message"].as_str().unwrap().contains(&expected), "{ready}");
    let metrics = context.metrics.text();
    for authority in ["nodes", "clients"] {
        let series = format!("barnabas_certificate_days_left{{authority=\"{authority}\",");
        assert!(metrics.contains(&series), "{metrics}");
    }
}

#[tokio::test]
async fn annotation_triggers_ca_replacement() {
    let objects = BTreeMap::from([cas_to_replace(&cluster(with_tls))]);
    let requests = requests_of(with_cluster_id(with_tls), objects, written).await;
    let written = |part: &str| patches(&requests, part)[0];
    let cas = written("/secrets/events-authorities");
    let annotation = &cas["metadata"]["annotations"]["kafka.barnabas.dev/replace"];
    let annotation = annotation.as_str().unwrap();
    assert!(annotation.starts_with("trusted since 2"), "{annotation}");
    for key in ["nodes-ca.crt", "clients-ca.crt"] {
        let trusted = written("/secrets/events-tls")["data"][key].clone();
        let trusted: ByteString = serde_json::from_value(trusted).unwrap();
        let trusted = String::from_utf8(trusted.0).unwrap();
        assert_eq!(trusted.matches("BEGIN CERTIFICATE").count(), 2, "{key}");
    }
}

#[tokio::test]
async fn certificates_chain_to_custom_ca() {
    let key = KeyPair::generate().unwrap();
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let company = params.self_signed(&key).unwrap().pem();
    let data = json!({"tls.crt": text(&company), "tls.key": text(&key.serialize_pem())});
    let secret = json!({"metadata": {"name": "company"}, "data": data});
    let there = BTreeMap::from([("secrets/company".to_owned(), secret)]);
    for (objects, is_there) in [(there, true), (BTreeMap::new(), false)] {
        let (context, api) = serve_objects(objects, written);
        let raw = with_cluster_id(|raw| {
            raw.spec.listeners[0].tls = Some(true);
            raw.spec.authority = Some("company".to_owned());
        });
        reconcile(raw, context).await.unwrap();
        let requests = api.take_requests();
        let served = last_patch(&requests, "/secrets/events-tls")["data"]["node.pem"].clone();
        let served: ByteString = serde_json::from_value(served).unwrap();
        assert_eq!(String::from_utf8(served.0).unwrap().ends_with(&company), is_there);
        let status = last_patch(&requests, "/status")["status"].clone();
        let expires = &status["listeners"][0]["certificateExpires"];
        assert_eq!(expires.as_str(), is_there.then_some("4096-01-01T00:00:00Z"), "{status}");
        let why = "Secret company (cluster CA) does not exist: create it";
        assert_eq!(status.to_string().contains(why), !is_there, "{status}");
    }
}

#[tokio::test]
async fn omits_status_fields_unknown_to_older_crd() {
    let (context, api) = serve(|request| {
        let status = &request.body["status"];
        if request.is_for_status() && status["listeners"][0].get("openTo").is_some() {
            return Err(failure(
                500,
                "failed to create typed patch object (kafka/events; kafka.barnabas.dev/v1alpha1, \
                 Kind=KafkaCluster): errors:\n  .status.certificateExpires: field not declared in \
                 schema\n  .status.listeners[0].openTo: field not declared in schema",
            ));
        }
        written(request)
    });
    reconcile(with_cluster_id(with_tls), context).await.unwrap();
    let requests = api.take_requests();
    let status = &last_patch(&requests, "/status")["status"];
    assert_eq!(status["listeners"][0]["name"], "clients", "{status}");
    assert_eq!(status["listeners"][0].get("openTo"), None);
    assert_eq!(status.get("certificateExpires"), None);
    assert!(status["brokers"].is_string(), "{status}");
}
