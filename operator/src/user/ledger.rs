//! The durable record of what each KafkaUser has in Kafka.
//!
//! A finalizer is not enough to revoke access: any editor of the resource can remove it, and it
//! must not block a deletion while there is no cluster. So an entry is written before a resource
//! gets anything, and removed when all of that is revoked.
//!
//! The entries are in ConfigMaps in the cluster's namespace, out of reach of tenants. These have no
//! owner, because the cluster's volumes outlive the KafkaCluster. Revocations have a ledger
//! of their own, because they outlive their resources.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::KafkaUser;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::api::{Api, DeleteParams, ListParams, Patch, PatchParams};
use kube::{Client, Error, ResourceExt};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::Instant;

use super::ownership::{Claimant, Entity, OwnershipClaim};
use crate::MANAGER;
use crate::event::is_namespace_terminating;
use crate::k8s::patch;
use crate::key::ClusterKey;

/// Label of the ConfigMaps, with the name of the KafkaCluster.
const LABEL: &str = "kafka.barnabas.dev/users-of";
/// Key of the entries in a ConfigMap.
const DATA: &str = "users.json";
/// Size of one ConfigMap. A change rewrites all of it, and Kubernetes allows 1 MiB.
const PAGE_BYTES_MAX: usize = 128 * 1024;
/// Backoff after Kubernetes rejects a request, for example because of RBAC or a quota.
pub(super) const REJECTED_RETRY: Duration = Duration::from_secs(30);

/// The entry type of a [`Ledger`].
pub(super) trait Recorded:
    Clone + Default + PartialEq + Serialize + DeserializeOwned
{
    /// The part of the ConfigMaps' names that tells the ledgers of a cluster apart.
    const KIND: &str;

    /// Completes an entry that was made before the `stored` one could be read.
    fn merge(self, stored: &Self) -> Self;

    fn size_bytes(&self, id: &str) -> usize {
        id.len() + serde_json::to_vec(self).map_or(0, |text| text.len())
    }
}

/// The Kafka users and groups that one KafkaUser manages.
///
/// Persisted as JSON: the serialized field names must not change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Entry {
    #[serde(rename = "namespace")]
    pub namespace: String,
    #[serde(rename = "name")]
    pub name: String,
    /// The Kafka cluster ID, if known. Users of a cluster with another ID are not the operator's.
    #[serde(rename = "clusterId", default, skip_serializing_if = "Option::is_none")]
    pub cluster_id: Option<String>,
    /// Names in Kafka.
    #[serde(rename = "users")]
    pub users: Vec<String>,
    /// Groups whose configs the resource manages.
    #[serde(rename = "groups", default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// Whether the resource is known to be deleted.
    #[serde(rename = "isDeleted", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_deleted: bool,
    /// The highest `authentication.revoke` that needs no further revocation, if known.
    #[serde(rename = "revoke", default, skip_serializing_if = "Option::is_none")]
    pub revoke: Option<i64>,
    /// Whether the user may have a certificate from the operator. Release 0.5.0 did not record it.
    #[serde(rename = "hasCertificate", default, skip_serializing_if = "Option::is_none")]
    pub has_certificate: Option<bool>,
    /// Set while `passwordFrom` has a revoked password: the version of that Secret, or empty until
    /// it has been read.
    #[serde(rename = "revokedSource", default, skip_serializing_if = "Option::is_none")]
    pub revoked_source: Option<String>,
    /// Whether `authentication.revoke` was raised while the resource named another cluster. Its
    /// Secret may then have new credentials although this cluster has revoked nothing.
    #[serde(rename = "owesRevocation", default, skip_serializing_if = "std::ops::Not::not")]
    pub owes_revocation: bool,
}

impl Recorded for Entry {
    const KIND: &str = "users";

    fn merge(self, stored: &Self) -> Self {
        let has_certificate = self.has_certificate.max(stored.has_certificate);
        let revoked_source = self.revoked_source.or_else(|| stored.revoked_source.clone());
        let owes_revocation = self.owes_revocation || stored.owes_revocation;
        let revoke = self.revoke.max(stored.revoke);
        Self { revoke, has_certificate, revoked_source, owes_revocation, ..self }
    }
}

impl Entry {
    /// Builds the entry from the claims that a resource holds.
    #[must_use]
    pub(super) fn new(
        resource: &KafkaUser,
        claims: Vec<OwnershipClaim>,
        id: Option<String>,
    ) -> Self {
        let mut entry = Self {
            namespace: resource.namespace().unwrap_or_default(),
            name: resource.name_any(),
            cluster_id: id,
            is_deleted: resource.metadata.deletion_timestamp.is_some(),
            ..Self::default()
        };
        for claim in claims.into_iter().filter(|claim| claim.is_held) {
            match claim.entity {
                Entity::User(name) => entry.users.push(name),
                Entity::Group(id) => entry.groups.push(id),
            }
        }
        entry
    }

    /// A placeholder for the deleted resource, through which all of its access is revoked. Its
    /// type leaves it to `has_certificate` whether that includes certificates.
    #[must_use]
    pub(super) fn claimant(&self, uid: &str, key: &ClusterKey) -> Option<Claimant> {
        let resource = json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1",
            "kind": "KafkaUser",
            "metadata": {
                "namespace": self.namespace, "name": self.name, "uid": uid,
                "deletionTimestamp": "1970-01-01T00:00:00Z",
            },
            "spec": {
                "clusterRef": {"name": key.cluster, "namespace": key.namespace},
                "authentication": {"type": "tls-external"},
            },
        });
        let resource = Arc::new(serde_json::from_value(resource).ok()?);
        let users = self.users.iter().cloned().map(Entity::User);
        let entities = users.chain(self.groups.iter().cloned().map(Entity::Group));
        let claims = entities
            .map(|entity| OwnershipClaim { entity, is_wanted: false, is_held: true })
            .collect();
        Some(Claimant { resource, claims, had_access: true })
    }
}

/// The content of one ConfigMap.
#[derive(Default)]
struct Page<E> {
    entries: BTreeMap<String, E>,
    size_bytes: usize,
    is_dirty: bool,
}

/// The entries of one cluster, each under an ID: a resource's UID or a user's name. Changes take
/// effect in memory at once, and are durable after [`Ledger::save`].
pub(super) struct Ledger<E = Entry> {
    key: ClusterKey,
    api: Api<ConfigMap>,
    pages: BTreeMap<usize, Page<E>>,
    /// IDs of the entries that were never stored.
    unsaved: BTreeSet<String>,
    is_loaded: bool,
    /// When and why Kubernetes rejected the last request.
    rejection: Option<(Instant, String)>,
}

impl Ledger {
    /// Records that a resource is deleted.
    pub(super) fn mark_deleted(&mut self, uid: &str) {
        self.update(uid, |entry| entry.is_deleted = true);
    }
}

impl<E: Recorded> Ledger<E> {
    /// The ledger of a cluster, not loaded yet.
    #[must_use]
    pub(super) fn new(client: Client, key: ClusterKey) -> Self {
        let api = Api::namespaced(client, &key.namespace);
        let (pages, unsaved) = Default::default();
        Self { key, api, pages, unsaved, is_loaded: false, rejection: None }
    }

    #[must_use]
    pub(super) fn get(&self, id: &str) -> Option<&E> {
        self.pages.values().find_map(|page| page.entries.get(id))
    }

    /// All entries, with their IDs.
    pub(super) fn entries(&self) -> impl Iterator<Item = (&String, &E)> {
        self.pages.values().flat_map(|page| &page.entries)
    }

    /// Adds or replaces an entry.
    pub(super) fn put(&mut self, id: &str, entry: E) {
        let is_unsaved = match self.get(id) {
            Some(old) if *old == entry => return,
            Some(_) => self.unsaved.contains(id),
            None => true,
        };
        // An entry stays in its page if it fits, so that one write replaces it.
        let current_page = self.pages.iter().find(|(_, page)| page.entries.contains_key(id));
        let current_page = current_page.map(|(number, _)| *number);
        self.remove(id);
        let size_bytes = entry.size_bytes(id);
        let fits = |number: &usize| {
            self.pages.get(number).is_none_or(|page| page.size_bytes + size_bytes <= PAGE_BYTES_MAX)
        };
        let number = current_page.into_iter().chain(0..=self.pages.len()).find(fits);
        let page = self.pages.entry(number.unwrap_or_default()).or_default();
        page.entries.insert(id.to_owned(), entry);
        page.size_bytes += size_bytes;
        page.is_dirty = true;
        if is_unsaved {
            self.unsaved.insert(id.to_owned());
        }
    }

    /// Changes an entry, if it exists.
    pub(super) fn update(&mut self, id: &str, change: impl FnOnce(&mut E)) {
        if let Some(mut entry) = self.get(id).cloned() {
            change(&mut entry);
            self.put(id, entry);
        }
    }

    /// Removes an entry.
    pub(super) fn remove(&mut self, id: &str) {
        self.unsaved.remove(id);
        for page in self.pages.values_mut() {
            if let Some(entry) = page.entries.remove(id) {
                page.size_bytes -= entry.size_bytes(id);
                page.is_dirty = true;
            }
        }
    }

    /// Whether an entry survives a restart of the operator.
    #[must_use]
    pub(super) fn is_stored(&self, id: &str) -> bool {
        self.get(id).is_some() && !self.unsaved.contains(id)
    }

    /// Whether an entry is only in memory because Kubernetes rejects reads or writes.
    #[must_use]
    pub(super) fn is_rejected(&self, id: &str) -> bool {
        self.rejection.is_some() && self.unsaved.contains(id)
    }

    /// Whether the stored entries have been read.
    #[must_use]
    pub(super) fn is_loaded(&self) -> bool {
        self.is_loaded
    }

    /// The error message if the API server rejects reads or writes.
    #[must_use]
    pub(super) fn rejection(&self) -> Option<&str> {
        self.rejection.as_ref().map(|(_, reason)| reason.as_str())
    }

    /// Reads the stored entries, once.
    ///
    /// # Errors
    ///
    /// Fails if the API server is unavailable. After a rejection, the ledger works in memory
    /// instead.
    pub(super) async fn load(&mut self) -> kube::Result<()> {
        if self.is_loaded || self.is_backing_off() {
            return Ok(());
        }
        let labelled = ListParams::default().labels(&format!("{LABEL}={}", self.key.cluster));
        let listed = self.api.list(&labelled).await;
        let stored = match listed {
            Ok(stored) => stored.items,
            Err(error) => return self.record_rejection(error),
        };
        let pages = stored.iter().filter_map(|map| self.parse(map)).collect();
        let newer = std::mem::replace(&mut self.pages, pages);
        self.unsaved.clear();
        for (id, entry) in newer.into_values().flat_map(|page| page.entries) {
            let entry = self.get(&id).into_iter().fold(entry, E::merge);
            self.put(&id, entry);
        }
        (self.is_loaded, self.rejection) = (true, None);
        Ok(())
    }

    /// Writes the changes.
    ///
    /// # Errors
    /// See [`Ledger::load`].
    pub(super) async fn save(&mut self) -> kube::Result<()> {
        if !self.is_loaded || self.is_backing_off() {
            return Ok(());
        }
        let dirty: Vec<usize> =
            self.pages.iter().filter(|(_, page)| page.is_dirty).map(|(at, _)| *at).collect();
        for number in dirty {
            match self.write(number).await {
                // The cluster's volumes are deleted with its namespace, so nothing is left to
                // revoke.
                Err(error) if is_not_found(&error) || is_namespace_terminating(&error) => {}
                Err(error) => return self.record_rejection(error),
                Ok(()) => {}
            }
            self.pages.entry(number).and_modify(|page| page.is_dirty = false);
        }
        self.unsaved.clear();
        self.rejection = None;
        Ok(())
    }

    async fn write(&self, number: usize) -> kube::Result<()> {
        let name = format!("{}{number}", self.prefix());
        let Some(page) = self.pages.get(&number).filter(|page| !page.entries.is_empty()) else {
            return self.api.delete(&name, &DeleteParams::default()).await.map(drop);
        };
        let text = serde_json::to_string(&page.entries).map_err(Error::SerdeError)?;
        let map = ConfigMap {
            metadata: ObjectMeta {
                name: Some(name.clone()),
                labels: Some(BTreeMap::from([(LABEL.to_owned(), self.key.cluster.clone())])),
                ..ObjectMeta::default()
            },
            data: Some(BTreeMap::from([(DATA.to_owned(), text)])),
            ..ConfigMap::default()
        };
        let manager = PatchParams::apply(MANAGER).force();
        self.api.patch(&name, &manager, &Patch::Apply(&map)).await.map(drop)
    }

    /// Cluster and pool names have no dots, so no other ConfigMap of the operator has this prefix.
    fn prefix(&self) -> String {
        format!("{}.{}.", self.key.cluster, E::KIND)
    }

    fn parse(&self, map: &ConfigMap) -> Option<(usize, Page<E>)> {
        let name = map.name_any();
        let number = name.strip_prefix(&self.prefix())?.parse().ok()?;
        let text = map.data.as_ref().and_then(|data| data.get(DATA)).map_or("", String::as_str);
        let entries: BTreeMap<String, E> = match serde_json::from_str(text) {
            Ok(entries) => entries,
            Err(error) => {
                let namespace = &self.key.namespace;
                tracing::warn!(namespace, name, %error, "ignoring a malformed ConfigMap of users");
                return None;
            }
        };
        let size_bytes = entries.iter().map(|(id, entry)| entry.size_bytes(id)).sum();
        Some((number, Page { entries, size_bytes, is_dirty: false }))
    }

    fn is_backing_off(&self) -> bool {
        self.rejection.as_ref().is_some_and(|(at, _)| at.elapsed() < REJECTED_RETRY)
    }

    fn record_rejection(&mut self, error: Error) -> kube::Result<()> {
        let reason = patch::permanent_rejection(error)?;
        if self.rejection.is_none() {
            let (cluster, namespace) = (&self.key.cluster, &self.key.namespace);
            tracing::warn!(
                cluster,
                namespace,
                reason,
                "cannot record users in a ConfigMap: a KafkaUser that is deleted without its \
                 finalizer may keep its access"
            );
        }
        self.rejection = Some((Instant::now(), reason));
        Ok(())
    }
}

fn is_not_found(error: &Error) -> bool {
    matches!(error, Error::Api(status) if status.code == 404)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::FakeApi;

    async fn loaded(api: &FakeApi) -> Ledger {
        let key = ClusterKey { namespace: "kafka".to_owned(), cluster: "events".to_owned() };
        let mut ledger = Ledger::new(api.client(), key);
        ledger.load().await.unwrap();
        ledger
    }

    fn entry(users: usize) -> Entry {
        Entry { users: vec!["u".repeat(300); users], ..Entry::default() }
    }

    #[tokio::test]
    async fn entries_span_config_maps_and_survive_restart() {
        let api = FakeApi::default();
        let mut ledger = loaded(&api).await;
        let uids: Vec<String> = (0..20).map(|number: u32| number.to_string()).collect();
        for users in [1, 64] {
            for uid in &uids {
                ledger.put(uid, entry(users));
            }
            ledger.save().await.unwrap();
        }
        let maps = api.list("configmaps");
        assert!(maps.len() > 2, "{}", maps.len());
        assert!(maps.iter().all(|map| map.to_string().len() < 2 * PAGE_BYTES_MAX));
        let mut ledger = loaded(&api).await;
        assert_eq!(ledger.entries().count(), uids.len());
        for uid in &uids {
            assert_eq!(ledger.get(uid), Some(&entry(64)));
            ledger.remove(uid);
        }
        ledger.save().await.unwrap();
        assert!(api.list("configmaps").is_empty());
    }

    #[tokio::test]
    async fn early_entries_do_not_overwrite_stored_entries() {
        let api = FakeApi::default();
        let mut ledger = loaded(&api).await;
        let old = Entry { revoke: Some(3), has_certificate: Some(true), ..entry(1) };
        ledger.put("old", old.clone());
        ledger.save().await.unwrap();
        let mut ledger = Ledger::new(api.client(), ledger.key.clone());
        ledger.put("new", entry(1));
        ledger.put("old", Entry { has_certificate: Some(false), ..entry(2) });
        ledger.save().await.unwrap();
        assert!(!ledger.is_stored("new"));
        ledger.load().await.unwrap();
        ledger.save().await.unwrap();
        assert_eq!(loaded(&api).await.entries().count(), 2);
        assert_eq!(ledger.get("old"), Some(&Entry { users: entry(2).users, ..old }));
    }
}
