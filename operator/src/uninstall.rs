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
    use serde_json::{Value, json};

    use super::*;
    use crate::fake::{FakeApi, Fault};
    use crate::topic::FINALIZER;

    fn put(api: &FakeApi, kind: &str, name: &str, finalizers: &[&str]) {
        let mut resource = json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": kind,
            "metadata": {"name": name, "namespace": "kafka", "uid": name, "finalizers": finalizers},
            "spec": {"clusterRef": {"name": "events"}},
        });
        if kind == "KafkaUser" {
            resource["spec"]["authentication"] = json!({"type": "scram-sha-512"});
        }
        api.put(&format!("{}s", kind.to_lowercase()), ("kafka", name), resource);
    }

    fn finalizers(api: &FakeApi, kind: &str) -> Vec<Value> {
        api.list(kind).iter().map(|it| it["metadata"]["finalizers"].clone()).collect()
    }

    #[tokio::test]
    async fn removes_only_own_finalizers() {
        let api = FakeApi::default();
        api.set_page_size(1);
        put(&api, "KafkaTopic", "a", &[FINALIZER]);
        put(&api, "KafkaTopic", "b", &["x"]);
        put(&api, "KafkaTopic", "c", &["x", FINALIZER]);
        put(&api, "KafkaUser", "d", &["x", user::FINALIZER]);
        assert_eq!(release(&api.client(), &[None]).await.unwrap(), 3);
        assert_eq!(finalizers(&api, "kafkatopics"), [Value::Null, json!(["x"]), json!(["x"])]);
        assert_eq!(finalizers(&api, "kafkausers"), [json!(["x"])]);
    }

    #[tokio::test]
    async fn releases_schemas_if_available() {
        let api = FakeApi::default();
        put(&api, "KafkaSchema", "a", &[schema::FINALIZER]);
        let failing = |code| Fault::Kind("kafkaschemas", code);
        for (fault, released) in [(failing(404), 0), (failing(403), 0), (Fault::None, 1)] {
            api.set_fault(fault);
            assert_eq!(release(&api.client(), &[Some("kafka".into())]).await.unwrap(), released);
        }
        assert_eq!(finalizers(&api, "kafkaschemas"), [Value::Null]);
    }

    #[tokio::test]
    async fn releases_resources_if_own_namespace_is_terminating() {
        for (terminating, scope) in [(true, None), (true, Some("kafka".to_owned())), (false, None)]
        {
            let api = FakeApi::default();
            put(&api, "KafkaTopic", "a", &[FINALIZER]);
            if terminating {
                api.terminate_namespace("kafka");
            }
            let released = release_if_terminating(&api.client(), "kafka", &[scope]).await.unwrap();
            assert_eq!(released, usize::from(terminating));
            let left = if terminating { Value::Null } else { json!([FINALIZER]) };
            assert_eq!(finalizers(&api, "kafkatopics"), [left]);
        }
    }
}
