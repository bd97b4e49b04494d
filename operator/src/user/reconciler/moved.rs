//! Tracks the resources that have moved to another cluster and still have access to this one.
//!
//! Their ledger entries stay, so a deletion needs no finalizer for this cluster: it is carried out
//! whenever the cluster serves. See [`crate::user::moved`].

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_crds::KafkaUser;
use jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::reflector::ObjectRef;

use super::UserReconciler;
use super::records::is_deleted;
use super::report::UserReport;
use crate::connections::MovedUsers;
use crate::managed::ManagedResource;
use crate::tenant::warn;
use crate::user::ownership::Entity;
use crate::user::{moved, revocation};

impl UserReconciler {
    /// The cluster's resources, and those that have left it.
    pub(super) fn members(&self) -> Vec<Arc<KafkaUser>> {
        let mut all = self.context.members_of(&self.key);
        all.extend(self.departed.values().cloned());
        all
    }

    pub(super) fn is_departed(&self, resource: &KafkaUser) -> bool {
        resource.metadata.uid.as_ref().is_some_and(|uid| self.departed.contains_key(uid))
    }

    /// Whether the resource has moved here, and its Secret is still for another cluster.
    pub(super) fn is_arriving(&self, resource: &KafkaUser) -> bool {
        self.last_status(resource)
            .map_or_else(|| moved::has_foreign_status(resource), |it| it.moved_from.is_some())
    }

    /// Whether a resource has left, changed or been deleted since [`Self::track_departures`].
    pub(super) fn have_departures_changed(&self) -> bool {
        let version = |it: &Arc<KafkaUser>| (it.uid(), it.metadata.generation);
        let current: BTreeSet<_> = self.departures().iter().map(version).collect();
        current != self.departed.values().map(version).collect::<BTreeSet<_>>()
    }

    /// The resources in the ledger that now name another cluster.
    fn departures(&self) -> Vec<Arc<KafkaUser>> {
        let entries = self.ledger.entries().filter(|(_, entry)| !entry.is_deleted);
        let found = entries.filter_map(|(uid, entry)| {
            let reference = ObjectRef::new(&entry.name).within(&entry.namespace);
            self.context.members.get(&reference).filter(|it| {
                it.metadata.uid.as_ref() == Some(uid)
                    && it.key() != self.key
                    && !self.is_of_another_cluster(entry)
            })
        });
        found.collect()
    }

    /// Updates [`Self::departed`], and returns those to reconcile along with the `batch`.
    pub(super) fn track_departures(
        &mut self,
        batch: &[Arc<KafkaUser>],
        full: bool,
    ) -> Vec<Arc<KafkaUser>> {
        let in_batch: BTreeSet<String> = batch.iter().filter_map(|it| it.uid()).collect();
        let before = std::mem::take(&mut self.departed);
        let (mut due, mut names) = (Vec::new(), MovedUsers::new());
        for resource in self.departures() {
            self.note_revocation(&resource);
            let uid = resource.uid().unwrap_or_default();
            let Some(entry) = self.ledger.get(&uid).filter(|_| !in_batch.contains(&uid)) else {
                continue;
            };
            if is_deleted(&resource) || entry.users.is_empty() {
                self.ledger.mark_deleted(&uid);
                continue;
            }
            let user = Arc::new(moved::left_behind(&resource, &self.key, entry));
            let generation = resource.metadata.generation;
            if full
                || before.get(&uid).is_none_or(|it| it.metadata.generation != generation)
                || revocation::requested(&resource) > entry.revoke.unwrap_or_default()
            {
                due.push(Arc::clone(&user));
            }
            names.insert(uid.clone(), format!("{}/{}", entry.namespace, entry.name));
            self.written.remove(&uid);
            self.secrets.invalidate(&uid);
            self.departed.insert(uid, user);
        }
        if self.context.cluster_exists(&self.key) {
            self.context.connections.set_moved_users(&self.key, names);
        }
        due
    }

    /// Replaces the statuses that resources bring from other clusters.
    pub(super) fn localize(&mut self, batch: &[Arc<KafkaUser>]) -> Vec<Arc<KafkaUser>> {
        let mut localized = Vec::with_capacity(batch.len());
        for resource in batch {
            let uid = resource.uid().unwrap_or_default();
            if moved::has_foreign_status(resource) && self.last_status(resource).is_none() {
                self.note_revocation(resource);
            }
            localized.push(moved::localized(resource, self.ledger.get(&uid)));
        }
        localized
    }

    /// Records an `authentication.revoke` that was raised while the resource was away.
    fn note_revocation(&mut self, resource: &KafkaUser) {
        let requested = revocation::requested(resource);
        self.ledger.update(&resource.uid().unwrap_or_default(), |entry| {
            entry.owes_revocation |= entry.revoke.is_some_and(|it| it < requested);
        });
    }

    /// Removes the reports of departed resources, whose statuses belong to their new clusters. The
    /// ledger takes what they have released.
    pub(super) fn settle_departed(&mut self, reports: &mut Vec<UserReport>) {
        let departed: Vec<UserReport> =
            reports.extract_if(.., |it| self.is_departed(&it.user.resource)).collect();
        for UserReport { user, released, .. } in departed {
            self.ledger.update(&user.resource.uid().unwrap_or_default(), |entry| {
                entry.users.retain(|name| !released.contains(&Entity::User(name.clone())));
                entry.groups.retain(|id| !released.contains(&Entity::Group(id.clone())));
            });
        }
    }

    /// Adds the `Warning` condition to a user that still has access to a cluster that it has left.
    pub(super) fn warn_if_moved(&self, report: &mut UserReport, now: Timestamp) {
        let resource = &report.user.resource;
        let uid = resource.uid().unwrap_or_default();
        let mut left = self.context.connections.clusters_left_by(&uid);
        left.retain(|key| *key != self.key);
        let before = resource.status.as_ref().map_or(&[][..], |status| &status.conditions);
        let warning = moved::warning(resource, &left);
        warn(&mut report.status.conditions, warning.as_slice(), before, now);
    }
}
