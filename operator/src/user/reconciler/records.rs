//! Keeps the ledger in sync with the resources.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_crds::{KafkaUser, KafkaUserStatus};
use futures::StreamExt;
use jiff::Timestamp;
use kube::runtime::events::EventType;
use kube::{Api, ResourceExt};
use tokio::time::Instant;

use super::super::FINALIZER;
use super::super::ledger::{Entry, REJECTED_RETRY};
use super::super::revocation;
use super::super::validate::User;
use super::UserReconciler;
use super::report::UserReport;
use crate::condition::Health;
use crate::failure::ReconcileError;
use crate::k8s::api_server::is_retriable;
use crate::k8s::requests::concurrently;
use crate::managed::ManagedResource;
use crate::reason::Reason;
use crate::tenant::{TenancyDecisions, Warning, warn};
use crate::user::ownership::{self, Claimant, Entity};

/// Maximum number of deletions confirmed per reconciliation.
const CONFIRMED_MAX: usize = 100;

impl UserReconciler {
    /// Whether the resource has access that was not revoked yet. The finalizer is no proof, because
    /// anyone who may edit the resource can add or remove it.
    pub(super) fn had_access(&self, resource: &KafkaUser) -> bool {
        let is_released = is_deleted(resource) && !has_finalizer(resource);
        resource.metadata.uid.as_ref().is_some_and(|uid| self.ledger.get(uid).is_some())
            || (self.has_secret(resource) && !is_released)
    }

    /// Whether the status shows that the operator has written the resource's Secret.
    pub(super) fn has_secret(&self, resource: &KafkaUser) -> bool {
        self.last_status(resource).is_some_and(|last_status| last_status.secret_name.is_some())
    }

    /// Whether a resource manages its user. After a restore from a backup, the finalizer is the
    /// only evidence. That of a resource that has moved here was for another cluster.
    pub(super) fn is_taken_over(&self, resource: &KafkaUser) -> bool {
        (has_finalizer(resource) && !self.is_arriving(resource)) || self.had_access(resource)
    }

    /// Whether the operator has granted this user to its resource.
    pub(super) fn holds(&self, user: &User) -> bool {
        user.is_taken_over && self.had_access(&user.resource)
    }

    /// Whether only a tenant's finalizer, which it can write itself, shows the user as taken over.
    pub(super) fn is_unproven(&self, user: &User) -> bool {
        user.is_taken_over && user.resource.is_cross_namespace() && !self.had_access(&user.resource)
    }

    /// Makes a tenant's live resource count as new once it has released its last user. Otherwise
    /// its records would prove that it holds whichever user its spec names.
    pub(super) fn reset_if_released(&mut self, report: &mut UserReport) {
        let resource = &*report.user.resource;
        if !resource.is_cross_namespace() || is_deleted(resource) {
            return;
        }
        let is_released = report.status.service_accounts.is_empty()
            && report.released.iter().any(|entity| matches!(entity, Entity::User(_)));
        // The report may have copied `secretName` from a lagging watch cache.
        if is_released || !self.had_access(resource) {
            self.ledger.remove(&resource.uid().unwrap_or_default());
            report.status.secret_name = None;
        }
    }

    /// Records a resource's users and groups in the ledger.
    pub(super) fn record(&mut self, resource: &KafkaUser) {
        let uid = resource.uid().unwrap_or_default();
        let id = self.cluster_id().or_else(|| self.ledger.get(&uid)?.cluster_id.clone());
        let claims = ownership::claims(resource, self.last_status(resource), true);
        let (old, mut entry) = (self.ledger.get(&uid), Entry::new(resource, claims, id));
        let is_unrevoked = revocation::requested(resource) == 0;
        entry.revoke = old.and_then(|it| it.revoke).or(is_unrevoked.then_some(0));
        entry.revoked_source = old.and_then(|it| it.revoked_source.clone());
        entry.owes_revocation = old.is_some_and(|it| it.owes_revocation);
        entry.has_certificate =
            Some(revocation::is_tls(resource) || revocation::has_certificate(resource, old));
        self.ledger.put(&uid, entry);
    }

    /// Records a resource that continues the one with the UID `old`, with the same credentials.
    pub(super) fn record_successor(&mut self, old: &str, resource: &KafkaUser) {
        let uid = resource.uid().unwrap_or_default();
        if let Some(entry) = self.ledger.get(old).filter(|_| self.ledger.get(&uid).is_none()) {
            self.ledger.put(&uid, entry.clone());
        }
        self.record(resource);
    }

    /// Reads both ledgers, once.
    pub(super) async fn load_records(&mut self) -> kube::Result<()> {
        self.revocations.load().await?;
        self.ledger.load().await
    }

    /// Writes both ledgers. A revocation has to be durable before its cause is forgotten.
    pub(super) async fn save_records(&mut self) -> kube::Result<()> {
        self.revocations.save().await?;
        self.ledger.save().await
    }

    /// Updates the entries of resources that have access, and adds those of earlier releases.
    pub(super) fn record_all(&mut self, resources: &[Arc<KafkaUser>]) {
        let has_cluster = self.context.cluster_exists(&self.key);
        for resource in resources {
            self.recall_account(resource);
            // A deleted resource may already be revoked while the watch cache lags.
            if self.had_access(resource) && !(has_cluster && is_deleted(resource)) {
                self.record(resource);
            }
        }
    }

    /// Takes the held ServiceAccount from the ledger if no status names it yet. Otherwise an edit
    /// before the first status would make the resource hold whichever account its spec names.
    fn recall_account(&mut self, resource: &KafkaUser) {
        let (uid, last) = (resource.uid().unwrap_or_default(), self.last_status(resource));
        if last.is_none_or(|it| it.user_name.is_none() && it.service_accounts.is_empty())
            && let Some([user]) = self.ledger.get(&uid).map(|entry| entry.users.as_slice())
            && user.starts_with(&resource.service_account(""))
        {
            let user_name = Some(user.clone());
            let status = KafkaUserStatus { user_name, ..last.cloned().unwrap_or_default() };
            self.written.insert(uid, status);
        }
    }

    /// The ID of the Kafka cluster, while it serves.
    fn cluster_id(&self) -> Option<String> {
        let cluster = self.context.cluster(&self.key)?;
        cluster.status().filter(|status| status.has_ready_broker())?.cluster_id.clone()
    }

    /// Placeholders for the resources that no longer exist and still have access.
    pub(super) async fn find_gone(&mut self, batch: &[Arc<KafkaUser>]) -> Vec<Claimant> {
        self.gone.clear();
        if !self.context.cluster_serves(&self.key) {
            return Vec::new();
        }
        let missing = self.missing(batch);
        self.unconfirmed.retain(|uid, at| missing.contains(uid) && at.elapsed() < REJECTED_RETRY);
        self.confirm_deletions(&missing).await;
        let mut gone = Vec::new();
        for uid in missing {
            let Some(entry) = self.ledger.get(&uid).filter(|it| it.is_deleted) else { continue };
            if self.is_of_another_cluster(entry) || entry.users.is_empty() {
                self.forget(&uid);
            } else {
                gone.extend(entry.claimant(&uid, &self.key));
                self.gone.insert(uid);
            }
        }
        gone
    }

    /// Whether [`Self::find_gone`] has checked every entry. Resources that the operator does not
    /// watch or may not read count as checked, because waiting would not revoke them.
    pub(super) fn knows_all_deletions(&self, batch: &[Arc<KafkaUser>]) -> bool {
        let is_checked =
            |uid: &String| self.gone.contains(uid) || self.unconfirmed.contains_key(uid);
        let is_loaded = self.ledger.is_loaded() && self.revocations.is_loaded();
        is_loaded && self.missing(batch).iter().all(is_checked)
    }

    /// Returns the UIDs of ledger entries that are missing from the watch cache.
    fn missing(&self, batch: &[Arc<KafkaUser>]) -> BTreeSet<String> {
        let all = self.members();
        let present: BTreeSet<&String> =
            all.iter().chain(batch).filter_map(|it| it.metadata.uid.as_ref()).collect();
        let uids = self.ledger.entries().map(|(uid, _)| uid);
        uids.filter(|uid| !present.contains(uid)).cloned().collect()
    }

    /// Confirms deletions with the API server. The watch cache is not enough: it may not have
    /// listed the namespace yet, or may no longer cover it.
    async fn confirm_deletions(&mut self, missing: &BTreeSet<String>) {
        let mut reads = Vec::new();
        for uid in missing {
            let Some(entry) = self.ledger.get(uid).filter(|it| !it.is_deleted) else { continue };
            if reads.len() < CONFIRMED_MAX && !self.unconfirmed.contains_key(uid) {
                let client = self.context.client.clone();
                let api: Api<KafkaUser> = Api::namespaced(client, &entry.namespace);
                let (uid, name) = (uid.clone(), entry.name.clone());
                reads.push(async move { (uid, api.get_opt(&name).await) });
            }
        }
        let found: Vec<_> = concurrently(reads).collect().await;
        for (uid, found) in found {
            let is_obsolete =
                self.ledger.get(&uid).is_some_and(|it| self.is_of_another_cluster(it));
            // A resource that has moved keeps its access, also before the watch cache shows it.
            let is_same = |it: &KafkaUser| {
                it.uid().as_ref() == Some(&uid) && (it.key() == self.key || !is_obsolete)
            };
            match found {
                Ok(Some(found)) if self.is_restored(&uid, &found) => {
                    self.record_successor(&uid, &found);
                    self.ledger.remove(&uid);
                }
                Ok(found) if !found.as_ref().is_some_and(is_same) => {
                    // After a restore, a resource may have a new UID or not be applied yet.
                    if is_obsolete {
                        self.ledger.remove(&uid);
                    } else {
                        self.ledger.mark_deleted(&uid);
                    }
                }
                Err(error) if is_retriable(&error) => {}
                _ => {
                    self.unconfirmed.insert(uid, Instant::now());
                }
            }
        }
    }

    /// Whether `found` is the entry's resource restored from a backup: it has a new UID, the
    /// finalizer, and all of the entry's users and groups. Its access must not be revoked.
    fn is_restored(&self, uid: &str, found: &KafkaUser) -> bool {
        let Some(old) = self.ledger.get(uid) else { return false };
        let new = Entry::new(found, ownership::claims(found, self.last_status(found), true), None);
        found.metadata.uid.as_deref() != Some(uid)
            && found.key() == self.key
            && has_finalizer(found)
            && !is_deleted(found)
            && !self.is_of_another_cluster(old)
            && !old.users.is_empty()
            && old.users.iter().all(|name| new.users.contains(name))
            && old.groups.iter().all(|id| found.spec.group_configs.contains_key(id))
    }

    /// Whether an entry was made for an earlier Kafka cluster of the same name.
    pub(super) fn is_of_another_cluster(&self, entry: &Entry) -> bool {
        let id = self.cluster_id();
        id.is_some() && entry.cluster_id.is_some() && entry.cluster_id != id
    }

    /// Removes the entries of deleted resources whose users are revoked. A cluster without access
    /// control keeps ACLs but does not show them, so the entries stay until it has `acls` again.
    /// They also stay while a revocation exists only in memory.
    pub(super) fn record_revoked(&mut self, reports: &[UserReport], acls: bool) {
        let is_durable = self.revocations.rejection().is_none() || self.are_revocations_stored();
        let uid = |report: &UserReport| report.user.resource.uid();
        let deleted = || reports.iter().filter(|report| is_deleted(&report.user.resource));
        let pending: BTreeSet<String> =
            deleted().filter(|it| !it.release).filter_map(uid).collect();
        for uid in deleted().filter_map(uid).filter(|uid| !pending.contains(uid)) {
            if acls && is_durable {
                self.ledger.remove(&uid);
            } else {
                self.ledger.mark_deleted(&uid);
            }
        }
    }

    /// Adds the `Warning` condition to a user whose entry would not survive a restart.
    pub(super) fn warn_if_unrecorded(&self, report: &mut UserReport, now: Timestamp) {
        let resource = &report.user.resource;
        if !resource.metadata.uid.as_ref().is_some_and(|uid| self.ledger.is_rejected(uid)) {
            return;
        }
        let message = format!(
            "Kubernetes rejects the ConfigMap that records this user, so the user may keep its \
             access if the resource is deleted without its finalizer. Allow ConfigMaps in \
             namespace {}: the operator's log has the cause",
            self.key.namespace
        );
        let before = resource.status.as_ref().map_or(&[][..], |status| &status.conditions);
        let warnings = [Warning { reason: Reason::RevocationNotRecorded, message }];
        warn(&mut report.status.conditions, &warnings, before, now);
    }

    /// Reports on users while the KafkaCluster is missing or `stopped`. A deleted resource is
    /// released once the ledger has it, because the volumes of the cluster may still have its user.
    pub(super) async fn report_without_cluster(
        &mut self,
        users: &[User],
        decisions: &TenancyDecisions,
        stopped: Option<Health>,
    ) -> Result<(), ReconcileError> {
        for user in users.iter().filter(|user| is_deleted(&user.resource)) {
            self.ledger.mark_deleted(&user.resource.uid().unwrap_or_default());
        }
        self.save_records().await?;
        let (cluster, namespace) = (&self.key.cluster, &self.key.namespace);
        let message = format!("there is no KafkaCluster {cluster} in namespace {namespace}");
        let waiting =
            stopped.unwrap_or_else(|| Health::reconciling(Reason::WaitingForCluster, message));
        // The operator may never get access to the namespace of a cluster that does not exist.
        let must_record = self.ledger.is_loaded() || self.context.cluster_exists(&self.key);
        let blocked = self.ledger.rejection().filter(|_| must_record).map(|reason| {
            let message = format!(
                "KafkaCluster {cluster} is not running, and Kubernetes rejects the ConfigMap that \
                 records the revocation for its return: {reason}. Allow it in namespace \
                 {namespace}, or remove the finalizer if the cluster's volumes are deleted"
            );
            Health::stalled(Reason::RevocationNotRecorded, message)
        });
        let (now, mut reports) = (Timestamp::now(), Vec::new());
        for user in users {
            let (resource, uid) = (&*user.resource, user.resource.uid().unwrap_or_default());
            let is_lost = self.had_access(resource) && !self.ledger.is_stored(&uid);
            let blocked = blocked.as_ref().filter(|_| is_lost && is_deleted(resource));
            let report =
                UserReport::without_kafka(user, decisions, blocked.unwrap_or(&waiting), now);
            let release = user.is_leaving && blocked.is_none();
            reports.extend(report.map(|report| UserReport { release, ..report }));
        }
        let reports = UserReport::by_resource(reports);
        for report in &reports {
            let resource = &*report.user.resource;
            if report.release && has_finalizer(resource) && self.had_access(resource) {
                self.publish_deferral(resource).await;
            }
        }
        self.write_reports(reports).await
    }

    async fn publish_deferral(&self, resource: &KafkaUser) {
        let (cluster, namespace) = (&self.key.cluster, &self.key.namespace);
        let (type_, reason, note) = if self.ledger.is_stored(&resource.uid().unwrap_or_default()) {
            let note = format!("the user loses its access when KafkaCluster {cluster} returns");
            (EventType::Normal, "RevocationDeferred", note)
        } else {
            let note = format!(
                "the operator may not read ConfigMaps in namespace {namespace}: if KafkaCluster \
                 {cluster} returns on its volumes, delete the user and its ACLs there"
            );
            (EventType::Warning, "RevocationNotRecorded", note)
        };
        self.context.events.publish(resource, type_, reason, &note).await;
    }
}

/// Whether a resource has the operator's finalizer.
pub(super) fn has_finalizer(resource: &KafkaUser) -> bool {
    resource.finalizers().iter().any(|finalizer| finalizer == FINALIZER)
}

/// Whether a resource is being deleted.
pub(super) fn is_deleted(resource: &KafkaUser) -> bool {
    resource.metadata.deletion_timestamp.is_some()
}
