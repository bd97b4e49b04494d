//! Removes finalizers when the operator is uninstalled. Otherwise the resources and their
//! namespaces could not be deleted.

use std::fmt::Debug;
use std::time::Duration;

use barnabas_crds::{KafkaClusterLink, KafkaSchema, KafkaTopic, KafkaUser};
use futures::{StreamExt, TryStreamExt};
use k8s_openapi::api::core::v1::Namespace;
use kube::api::{Api, ListParams};
use kube::core::NamespaceResourceScope;
use kube::{Client, Error, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use tokio::time::sleep;

use crate::k8s::api_server::{api, is_retriable, retry_after_delay};
use crate::k8s::patch;
use crate::{link, schema, topic, user};

/// Page size of list requests.
const PAGE: u32 = 200;
/// Maximum number of concurrent writes.
const WRITES: usize = 16;
/// Maximum number of attempts per request.
const ATTEMPTS: usize = 5;
/// Delay between attempts, unless the API server specifies one.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Removes finalizers if the operator's namespace is terminating, starting with that
/// namespace. Returns the number of released resources.
///
/// # Errors
///
/// See [`release`].
pub(crate) async fn release_if_terminating(
    client: &Client,
    operator_namespace: &str,
    namespaces: &[Option<String>],
) -> kube::Result<usize> {
    let found = Api::<Namespace>::all(client.clone()).get_opt(operator_namespace).await?;
    if found.is_none_or(|found| found.metadata.deletion_timestamp.is_none()) {
        return Ok(0);
    }
    let mut scopes = namespaces.to_vec();
    if scopes.contains(&None) {
        scopes.insert(0, Some(operator_namespace.to_owned()));
    }
    scopes.sort_by_key(|scope| scope.as_deref() != Some(operator_namespace));
    release(client, &scopes).await
}

/// Removes the operator's finalizers in the given scopes, without changing Kafka. Returns the
/// number of released resources.
///
/// # Errors
///
/// Fails if an API request fails. Some resources may have been released.
pub(crate) async fn release(client: &Client, namespaces: &[Option<String>]) -> kube::Result<usize> {
    let mut released = 0;
    let mut failed = None;
    for namespace in namespaces {
        let topics = api::<KafkaTopic>(client, namespace.as_deref());
        let users = api::<KafkaUser>(client, namespace.as_deref());
        let schemas = api::<KafkaSchema>(client, namespace.as_deref());
        let links = api::<KafkaClusterLink>(client, namespace.as_deref());
        let results = [
            release_in(client, &topics, topic::FINALIZER, &mut released).await,
            release_in(client, &users, user::FINALIZER, &mut released).await,
            release_in(client, &schemas, schema::FINALIZER, &mut released)
                .await
                .or_else(skip_forbidden),
            release_in(client, &links, link::FINALIZER, &mut released)
                .await
                .or_else(skip_forbidden),
        ];
        // Continue with the remaining namespaces.
        failed = results.into_iter().find_map(Result::err).or(failed);
    }
    failed.map_or(Ok(released), Err)
}

/// Tolerates RBAC rules that predate a kind, and tenant namespaces, which have no links.
fn skip_forbidden(error: Error) -> kube::Result<()> {
    match error {
        Error::Api(status) if status.code == 403 => {
            tracing::warn!(error = status.message, "these resources keep their finalizers, if any");
            Ok(())
        }
        error => Err(error),
    }
}

async fn release_in<K>(
    client: &Client,
    all: &Api<K>,
    finalizer: &str,
    released: &mut usize,
) -> kube::Result<()>
where
    K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>,
    K: Clone + DeserializeOwned + Debug,
{
    let mut page = ListParams::default().limit(PAGE);
    loop {
        let listed = match with_retries(|| all.list(&page)).await {
            // The CRD is not installed.
            Err(Error::Api(status)) if status.code == 404 => return Ok(()),
            listed => listed?,
        };
        let next = listed.metadata.continue_.filter(|next| !next.is_empty());
        *released += release_all(client, listed.items, finalizer).await?;
        let Some(next) = next else { return Ok(()) };
        page = page.continue_token(&next);
    }
}

async fn release_all<K>(client: &Client, all: Vec<K>, finalizer: &str) -> kube::Result<usize>
where
    K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>,
    K: Clone + DeserializeOwned + Debug,
{
    let guarded = all.into_iter().filter(|it| it.finalizers().iter().any(|f| f == finalizer));
    let writes = guarded.map(|resource| {
        let namespace = resource.namespace().unwrap_or_default();
        let api: Api<K> = Api::namespaced(client.clone(), &namespace);
        async move { with_retries(|| patch::finalizer(&api, &resource, finalizer, false)).await }
    });
    futures::stream::iter(writes.collect::<Vec<_>>())
        .buffer_unordered(WRITES)
        .try_fold(0, |released, _| std::future::ready(Ok(released + 1)))
        .await
}

/// Retries transient errors, because there will be no later reconciliation.
async fn with_retries<T, F: Future<Output = kube::Result<T>>>(
    send: impl Fn() -> F,
) -> kube::Result<T> {
    for _ in 1..ATTEMPTS {
        match send().await {
            Err(error) if is_retriable(&error) => {
                let delay = if let Error::Api(response) = &error {
                    retry_after_delay(response)
                } else {
                    None
                };
                sleep(delay.unwrap_or(RETRY_DELAY)).await;
            }
            response => return response,
        }
    }
    send().await
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::{Arc, Mutex};

    use serde_json::{Value, json};
    use warp::Filter;

    use super::*;
    use crate::fake::{FakeApi, Fault};
    use crate::topic::FINALIZER;

    type Resources = Arc<Mutex<BTreeMap<String, Value>>>;

    fn topic(name: &str, finalizers: &[&str]) -> (String, Value) {
        let topic = json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": "KafkaTopic",
            "metadata": {"name": name, "namespace": "kafka", "uid": name, "finalizers": finalizers},
            "spec": {"clusterRef": {"name": "events"}},
        });
        (name.to_owned(), topic)
    }

    fn user(name: &str, finalizers: &[&str]) -> (String, Value) {
        let (name, mut user) = topic(name, finalizers);
        user["kind"] = json!("KafkaUser");
        user["spec"]["authentication"] = json!({"type": "scram-sha-512"});
        (name, user)
    }

    /// A fake API server with a page size of one and a namespace `kafka` that may be terminating.
    async fn serve(resources: Resources, terminating: bool) -> Client {
        let namespace = warp::path!("api" / "v1" / "namespaces" / "kafka").map(move || {
            let deleted = terminating.then_some("2026-11-21T12:00:00Z");
            warp::reply::json(&json!({
                "apiVersion": "v1", "kind": "Namespace",
                "metadata": {"name": "kafka", "deletionTimestamp": deleted},
            }))
        });
        let base = warp::path!("apis" / "kafka.barnabas.dev" / "v1alpha1" / ..);
        let all = Arc::clone(&resources);
        let list = warp::get()
            .and(warp::path!(String).or(warp::path!("namespaces" / "kafka" / String)))
            .unify()
            .and(warp::query::<BTreeMap<String, String>>())
            .map(move |plural: String, query: BTreeMap<String, String>| {
                let at = query.get("continue").map_or(0, |at| at.parse::<usize>().unwrap());
                let all = all.lock().unwrap();
                let kind = match plural.as_str() {
                    "kafkausers" => "KafkaUser",
                    "kafkaschemas" => "KafkaSchema",
                    "kafkaclusterlinks" => "KafkaClusterLink",
                    _ => "KafkaTopic",
                };
                let found: Vec<&Value> = all.values().filter(|it| it["kind"] == kind).collect();
                let next = if at + 1 < found.len() { (at + 1).to_string() } else { String::new() };
                let items: Vec<&Value> = found.into_iter().skip(at).take(1).collect();
                warp::reply::json(&json!({
                    "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": format!("{kind}List"),
                    "metadata": {"continue": next}, "items": items,
                }))
            });
        let change = warp::path!("namespaces" / "kafka" / String / String)
            .and(warp::patch())
            .and(warp::body::bytes())
            .map(move |_: String, name: String, body: bytes::Bytes| {
                let mut all = resources.lock().unwrap();
                let resource = all.get_mut(&name).unwrap();
                let patch: json_patch::Patch = serde_json::from_slice(&body).unwrap();
                json_patch::patch(resource, &patch).unwrap();
                warp::reply::json(resource)
            });
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(warp::serve(base.and(list.or(change)).or(namespace)).incoming(listener).run());
        Client::try_from(kube::Config::new(address.parse().unwrap())).unwrap()
    }

    #[tokio::test]
    async fn removes_only_own_finalizers() {
        let all = [
            topic("a", &[FINALIZER]),
            topic("b", &["x"]),
            topic("c", &["x", FINALIZER]),
            user("d", &["x", user::FINALIZER]),
        ];
        let resources: Resources = Arc::new(Mutex::new(all.into()));
        let client = serve(Arc::clone(&resources), false).await;
        assert_eq!(release(&client, &[None]).await.unwrap(), 3);
        let left = resources.lock().unwrap();
        let left: Vec<_> = left.values().map(|it| &it["metadata"]["finalizers"]).collect();
        assert_eq!(left, [&json!([]), &json!(["x"]), &json!(["x"]), &json!(["x"])]);
    }

    #[tokio::test]
    async fn releases_schemas_if_available() {
        let (api, id) = (FakeApi::default(), ("kafka", "a"));
        let (_, mut resource) = topic("a", &[schema::FINALIZER]);
        resource["kind"] = json!("KafkaSchema");
        api.put("kafkaschemas", id, resource);
        let failing = |code| Fault::Kind("kafkaschemas", code);
        for (fault, released) in [(failing(404), 0), (failing(403), 0), (Fault::None, 1)] {
            api.set_fault(fault);
            assert_eq!(release(&api.client(), &[Some("kafka".into())]).await.unwrap(), released);
        }
        assert!(api.get("kafkaschemas", id).unwrap()["metadata"]["finalizers"].is_null());
    }

    #[tokio::test]
    async fn releases_resources_if_own_namespace_is_terminating() {
        for (terminating, scope) in [(true, None), (true, Some("kafka".to_owned())), (false, None)]
        {
            let topics: Resources = Arc::new(Mutex::new([topic("a", &[FINALIZER])].into()));
            let client = serve(Arc::clone(&topics), terminating).await;
            let released = release_if_terminating(&client, "kafka", &[scope]).await.unwrap();
            assert_eq!(released, usize::from(terminating));
            let left = &topics.lock().unwrap()["a"]["metadata"]["finalizers"];
            assert_eq!(left, &if terminating { json!([]) } else { json!([FINALIZER]) });
        }
    }
}
