//! The KafkaTenants that there are, and what is known of the namespaces that they are for.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use barnabas_crds::tenant::TenantUse;
use barnabas_crds::{KafkaCluster, KafkaTenant};
use futures::StreamExt;
use k8s_openapi::api::core::v1::Namespace;
use kube::api::Api;
use kube::runtime::reflector::store::Writer;
use kube::runtime::reflector::{self, Store};
use kube::{Client, ResourceExt};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use super::grant::{Grant, Grants};
use super::limits::{Amounts, Used};
use crate::event::error_text;
use crate::key::Key;
use crate::poison::Unpoisoned;

/// How long after a start the KafkaTenants are waited for.
const LISTED_MAX: Duration = Duration::from_secs(5);
/// How often the labels of a namespace are read.
const LABELS_EVERY: Duration = Duration::from_secs(60);
/// The same while they could not be read.
const RETRY: Duration = Duration::from_secs(5);
/// After how long the labels of a namespace that nobody asks about are forgotten.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(600);
/// Namespaces that are read at the same time.
const REQUESTS: usize = 16;
/// Most namespaces in the status of a KafkaTenant.
const NAMESPACES_MAX: usize = 100;

type Labels = BTreeMap<String, String>;

/// The kind of resources that use something.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    /// KafkaTopics.
    Topics,
    /// KafkaUsers.
    Users,
}

/// The KafkaTenants that there are.
pub(crate) struct Tenants {
    /// What a watch knows of them.
    pub store: Store<KafkaTenant>,
    clusters: OnceLock<Store<KafkaCluster>>,
    is_listed: watch::Sender<bool>,
    listed_by: Instant,
    labels: Mutex<BTreeMap<String, Known>>,
    used: Mutex<BTreeMap<(Key, Kind), Used>>,
}

/// What is known of a namespace.
#[derive(Clone)]
struct Known {
    read_at: Instant,
    /// None if they were never read.
    labels: Option<Labels>,
}

impl Known {
    fn is_fresh(&self) -> bool {
        let lasts = if self.labels.is_some() { LABELS_EVERY } else { RETRY };
        self.read_at.elapsed() < lasts
    }
}

impl Tenants {
    /// None yet, and what a watch writes them with.
    #[must_use]
    pub(crate) fn new() -> (Arc<Self>, Writer<KafkaTenant>) {
        let (store, writer) = reflector::store();
        let (is_listed, listed_by) = (watch::Sender::new(false), Instant::now() + LISTED_MAX);
        let (clusters, labels, used) = Default::default();
        (Arc::new(Self { store, clusters, is_listed, listed_by, labels, used }), writer)
    }

    /// Notes that all KafkaTenants are known.
    pub(super) fn note_listed(&self) {
        self.is_listed.send_replace(true);
    }

    /// Notes where all KafkaClusters are, once they are known. Each watch of them says so.
    pub(crate) fn note_clusters(&self, clusters: &Store<KafkaCluster>) {
        self.clusters.get_or_init(|| clusters.clone());
    }

    /// All KafkaClusters; none before they are known.
    pub(super) fn clusters(&self) -> Option<&Store<KafkaCluster>> {
        self.clusters.get()
    }

    /// Whether all KafkaTenants are known. That is waited for after a start, or resources of other
    /// namespaces would be unknown for a moment each time.
    async fn are_listed(&self) -> bool {
        let mut listed = self.is_listed.subscribe();
        let listed = timeout_at(self.listed_by, listed.wait_for(|is_listed| *is_listed)).await;
        listed.is_ok_and(|listed| listed.is_ok())
    }

    /// What these namespaces may have of a cluster. Those that cannot be read are left out.
    pub(crate) async fn grants(
        &self,
        client: &Client,
        key: &Key,
        namespaces: BTreeSet<String>,
    ) -> Grants {
        if namespaces.is_empty() || !self.are_listed().await {
            return Grants::new();
        }
        let reads = namespaces.into_iter().map(|namespace| async move {
            let labels = self.labels(client, &namespace).await;
            (namespace, labels)
        });
        let read: Vec<(String, Option<Labels>)> = futures::stream::iter(reads.collect::<Vec<_>>())
            .buffer_unordered(REQUESTS)
            .collect()
            .await;
        let tenants = self.store.state();
        let grant = |(namespace, labels): (String, Option<Labels>)| {
            let grant = Grant::find(&tenants, key, &namespace, &labels?);
            Some((namespace, grant))
        };
        read.into_iter().filter_map(grant).collect()
    }

    async fn labels(&self, client: &Client, namespace: &str) -> Option<Labels> {
        let known = lock(&self.labels).get(namespace).cloned();
        if let Some(known) = known.as_ref().filter(|known| known.is_fresh()) {
            return known.labels.clone();
        }
        let api: Api<Namespace> = Api::all(client.clone());
        let labels = match api.get(namespace).await {
            Ok(found) => Some(found.metadata.labels.unwrap_or_default()),
            Err(error) => {
                let error = error_text(&error);
                tracing::warn!(namespace, error, "cannot see the labels of a tenant's namespace");
                known.and_then(|known| known.labels)
            }
        };
        let mut all = lock(&self.labels);
        all.retain(|_, known| known.read_at.elapsed() < FORGOTTEN_AFTER);
        let known = Known { read_at: Instant::now(), labels: labels.clone() };
        all.insert(namespace.to_owned(), known);
        labels
    }

    /// Notes what resources of a kind use of a cluster.
    pub(crate) fn note(&self, key: &Key, kind: Kind, used: Used) {
        let mut all = lock(&self.used);
        if used.is_empty() {
            all.remove(&(key.clone(), kind));
        } else {
            all.insert((key.clone(), kind), used);
        }
    }

    /// What namespaces use of a KafkaTenant.
    #[must_use]
    pub(crate) fn used(&self, tenant: &KafkaTenant) -> Vec<TenantUse> {
        let namespace = tenant.namespace().unwrap_or_default();
        let key = Key { namespace, cluster: tenant.spec.cluster_ref.name.clone() };
        let (name, all) = (tenant.name_any(), lock(&self.used));
        let mut sums: BTreeMap<&str, Amounts> = BTreeMap::new();
        for kind in [Kind::Topics, Kind::Users] {
            let of_kind = all.get(&(key.clone(), kind)).into_iter().flatten();
            for ((_, namespace), amounts) in of_kind.filter(|((of, _), _)| *of == name) {
                let sum = sums.entry(namespace).or_default();
                *sum = sum.and(*amounts);
            }
        }
        let uses = sums.into_iter().map(|(namespace, amounts)| amounts.of(namespace));
        uses.take(NAMESPACES_MAX).collect()
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unpoisoned()
}

impl fmt::Debug for Tenants {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tenants").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::grant::tests::tenant;
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_list_is_waited_for_after_a_start_and_never_again() {
        let (tenants, _writer) = Tenants::new();
        let begun = Instant::now();
        let soon = async {
            tokio::time::sleep(Duration::from_secs(1)).await;
            tenants.note_listed();
        };
        assert!(tokio::join!(tenants.are_listed(), soon).0);
        assert_eq!(begun.elapsed().as_secs(), 1);

        let (tenants, _writer) = Tenants::new();
        assert!(!tenants.are_listed().await);
        let begun = Instant::now();
        assert!(!tenants.are_listed().await);
        assert_eq!(begun.elapsed(), Duration::ZERO);
        tenants.note_listed();
        assert!(tenants.are_listed().await);
    }

    #[test]
    fn topics_and_users_of_a_namespace_are_counted_together() {
        let (tenants, _writer) = Tenants::new();
        let key = Key { namespace: "kafka".to_owned(), cluster: "events".to_owned() };
        let of = |tenant: &str, amounts: Amounts| {
            BTreeMap::from([((tenant.to_owned(), "shop".to_owned()), amounts)])
        };
        let topics = Amounts { topics: 2, partitions: 6, ..Amounts::default() };
        let users = Amounts { producer_byte_rate: 100, ..Amounts::default() };
        tenants.note(&key, Kind::Topics, of("a", topics));
        tenants.note(&key, Kind::Users, of("a", users));
        let expected = topics.and(users).of("shop");
        assert_eq!(tenants.used(&tenant("a", &json!({}))), [expected]);
        assert!(tenants.used(&tenant("b", &json!({}))).is_empty());
        tenants.note(&key, Kind::Topics, BTreeMap::new());
        assert_eq!(tenants.used(&tenant("a", &json!({}))), [users.of("shop")]);
    }
}
