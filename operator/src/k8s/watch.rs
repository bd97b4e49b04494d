//! Watches one kind across several namespaces into a single store.

use std::collections::BTreeSet;
use std::iter::{empty, once};
use std::mem::take;
use std::sync::Arc;

use futures::future::BoxFuture;
use futures::stream::{self, Stream, StreamExt, TryStreamExt, select_all};
use kube::core::NamespaceResourceScope;
use kube::runtime::WatchStreamExt;
use kube::runtime::reflector::{Store, store::Writer};
use kube::runtime::watcher::{self, Event, watcher};
use kube::{Client, Resource, ResourceExt};
use serde::de::DeserializeOwned;

use super::api_server::{api, watcher_config};

/// A namespace, or all of them.
pub(crate) type Scope = Option<String>;

/// Watches a kind in each scope, starting when the scope's future completes. Strips unused
/// metadata. Yields each event with its scope index after updating the store.
pub(crate) fn watch<K>(
    client: &Client,
    scopes: Vec<(Scope, BoxFuture<'static, ()>)>,
    store: &Store<K>,
    mut writer: Writer<K>,
) -> impl Stream<Item = Result<(usize, Event<K>), watcher::Error>> + Send + use<K>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + DeserializeOwned
        + std::fmt::Debug
        + Send
        + Sync
        + 'static,
{
    let mut lists: Vec<List<K>> =
        scopes.iter().map(|(scope, _)| List::new(scope.clone())).collect();
    let watch_scope = |(number, (scope, start)): (usize, (Scope, BoxFuture<'static, ()>))| {
        let config = watcher_config().page_size(200);
        let events = watcher(api::<K>(client, scope.as_deref()), config).default_backoff();
        let events = events.map_ok(move |event| (number, event.modify(trim)));
        stream::once(start).filter_map(|()| std::future::ready(None)).chain(events).boxed()
    };
    let store = store.clone();
    select_all(scopes.into_iter().enumerate().map(watch_scope))
        .inspect_err(|error| tracing::warn!(%error, "watch failed; retrying"))
        .filter(|event| std::future::ready(event.is_ok()))
        .map_ok(move |(number, event)| {
            let events = lists[number].take(event, &store, &mut writer);
            stream::iter(events.map(move |event| Ok((number, event))))
        })
        .try_flatten()
}

/// The events that one watch event results in.
type Changes<K> = Box<dyn Iterator<Item = Event<K>> + Send>;

/// The partial list result of a scope.
struct List<K> {
    scope: Scope,
    pending: Vec<Arc<K>>,
}

impl<K> List<K>
where
    K: Resource<DynamicType = ()> + Clone + Send + Sync + 'static,
{
    fn new(scope: Scope) -> Self {
        Self { scope, pending: Vec::new() }
    }

    /// Applies an event to the store and returns the resulting changes. A paginated list is applied
    /// atomically, because topic ownership needs the full list. Objects missing from it were
    /// deleted while the watch was down.
    fn take(&mut self, event: Event<K>, store: &Store<K>, writer: &mut Writer<K>) -> Changes<K> {
        match event {
            Event::Init => self.pending.clear(),
            Event::InitApply(object) => self.pending.push(Arc::new(object)),
            Event::InitDone => return self.complete(store, writer),
            event => {
                writer.apply_watcher_event(&event);
                return Box::new(once(event));
            }
        }
        Box::new(empty())
    }

    /// The store copies each object, so the list is freed object by object, and the events are
    /// copied back from the store as they are consumed.
    fn complete(&mut self, store: &Store<K>, writer: &mut Writer<K>) -> Changes<K> {
        let key = |object: &K| (object.namespace(), object.name_any());
        let pending = take(&mut self.pending);
        let names: BTreeSet<_> = pending.iter().map(|object| key(object)).collect();
        let is_in_scope = |object: &K| self.scope.is_none() || object.namespace() == self.scope;
        let (mut deleted, out_of_scope): (Vec<_>, Vec<_>) =
            store.state().into_iter().partition(|object| is_in_scope(object));
        deleted.retain(|object| !names.contains(&key(object)));
        // A list replaces the whole store, so add the other scopes' objects back.
        writer.apply_watcher_event(&Event::Init);
        for object in out_of_scope.into_iter().chain(pending) {
            writer.apply_watcher_event(&Event::InitApply(Arc::unwrap_or_clone(object)));
        }
        writer.apply_watcher_event(&Event::InitDone);
        let mut listed = store.state();
        listed.retain(|object| is_in_scope(object));
        listed.sort_by_cached_key(|object| key(object));
        let listed = listed.into_iter().map(Arc::unwrap_or_clone).map(Event::InitApply);
        let deleted = deleted.into_iter().map(Arc::unwrap_or_clone).map(Event::Delete);
        Box::new(listed.chain(deleted).chain([Event::InitDone]))
    }
}

fn trim<K: Resource>(object: &mut K) {
    object.meta_mut().managed_fields = None;
    let annotations = object.meta_mut().annotations.as_mut();
    annotations.map(|all| all.remove("kubectl.kubernetes.io/last-applied-configuration"));
}

#[cfg(test)]
mod tests {
    use barnabas_crds::KafkaTopic;
    use kube::runtime::reflector;
    use serde_json::json;

    use super::*;

    fn topic(namespace: &str, name: &str) -> KafkaTopic {
        serde_json::from_value(json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1",
            "kind": "KafkaTopic",
            "metadata": {"namespace": namespace, "name": name},
            "spec": {"clusterRef": {"name": "events"}},
        }))
        .unwrap()
    }

    #[test]
    fn applies_complete_list_and_deletes_missing_objects() {
        let (store, mut writer) = reflector::store();
        for (namespace, name) in [("a", "stays"), ("a", "goes"), ("b", "elsewhere")] {
            writer.apply_watcher_event(&Event::Apply(topic(namespace, name)));
        }
        let mut list = List::new(Some("a".to_owned()));
        let names = || {
            let mut names: Vec<String> = store.state().iter().map(|it| it.name_any()).collect();
            names.sort();
            names
        };
        for event in [Event::Init, Event::InitApply(topic("a", "new"))] {
            assert_eq!(list.take(event, &store, &mut writer).count(), 0);
        }
        assert_eq!(names(), ["elsewhere", "goes", "stays"]);
        // The watch restarts in the middle of the list.
        for event in [Event::Init, Event::InitApply(topic("a", "stays"))] {
            assert_eq!(list.take(event, &store, &mut writer).count(), 0);
        }
        let events = list.take(Event::InitDone, &store, &mut writer);
        assert_eq!(names(), ["elsewhere", "stays"]);
        let described: Vec<String> = events
            .map(|event| match event {
                Event::InitApply(topic) => format!("has {}", topic.name_any()),
                Event::Delete(topic) => format!("lacks {}", topic.name_any()),
                other => format!("{other:?}"),
            })
            .collect();
        assert_eq!(described, ["has stays", "lacks goes", "InitDone"]);
    }
}
