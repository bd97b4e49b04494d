//! How each cluster sees a KafkaUser whose `clusterRef` has changed. No I/O.
//!
//! The new cluster treats the resource as new, whatever its status and finalizer say. The old one
//! keeps its ledger entry, and applies only what reduces the user's access.

use std::sync::Arc;

use barnabas_crds::topic::ClusterRef;
use barnabas_crds::user::AuthenticationType;
use barnabas_crds::{KafkaUser, KafkaUserStatus};
use kube::ResourceExt;

use super::ledger::Entry;
use crate::key::ClusterKey;
use crate::managed::ManagedResource;
use crate::reason::Reason;
use crate::tenant::Warning;

/// Whether the resource's status describes another cluster.
#[must_use]
pub(super) fn has_foreign_status(resource: &KafkaUser) -> bool {
    resource.has_left(resource.status.as_ref().and_then(|it| it.cluster_ref.as_ref()))
}

/// The resource for its new cluster, which has an `entry` if the user was there before.
#[must_use]
pub(super) fn localized(resource: &Arc<KafkaUser>, entry: Option<&Entry>) -> Arc<KafkaUser> {
    let Some(old) = resource.status.as_ref().filter(|_| has_foreign_status(resource)) else {
        return Arc::clone(resource);
    };
    let status = KafkaUserStatus {
        observed_generation: old.observed_generation,
        cluster_ref: Some(resource.resolved_ref()),
        moved_from: old.moved_from.clone().or_else(|| old.cluster_ref.clone()),
        // A restored cluster may trust the certificate that the Secret still has.
        certificate_expires: old.certificate_expires.clone(),
        ..entry.map_or_default(|entry| holdings(resource, entry))
    };
    Arc::new(KafkaUser { status: Some(status), ..KafkaUser::clone(resource) })
}

/// The resource as it would be if it still named the `old` cluster, which has this `entry`.
#[must_use]
pub(super) fn left_behind(resource: &KafkaUser, old: &ClusterKey, entry: &Entry) -> KafkaUser {
    let mut user = resource.clone();
    user.spec.cluster_ref =
        ClusterRef { name: old.cluster.clone(), namespace: Some(old.namespace.clone()) };
    let secret_name = Some(resource.name_any());
    user.status = Some(KafkaUserStatus { secret_name, ..holdings(resource, entry) });
    user
}

/// A status with the ServiceAccounts and groups of `entry`.
fn holdings(resource: &KafkaUser, entry: &Entry) -> KafkaUserStatus {
    let prefix = resource.service_account("");
    let accounts = entry.users.iter().filter_map(|name| name.strip_prefix(&prefix));
    KafkaUserStatus {
        service_accounts: accounts.map(str::to_owned).collect(),
        groups: entry.groups.clone(),
        ..KafkaUserStatus::default()
    }
}

/// Tells a user's owner of the clusters that it has `left` and still has access to.
#[must_use]
pub(super) fn warning(resource: &KafkaUser, left: &[ClusterKey]) -> Option<Warning> {
    let ClusterKey { namespace, cluster } = left.first()?;
    let others = match left.len() - 1 {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    let remedy = match resource.spec.authentication.type_ {
        AuthenticationType::ScramSha256
        | AuthenticationType::ScramSha512
        | AuthenticationType::Tls => "raise authentication.revoke",
        _ => "delete this resource and apply it again",
    };
    let message = format!(
        "the user still has access to KafkaCluster {namespace}/{cluster}{others}: to end it, \
         {remedy}, which takes effect once that cluster responds"
    );
    Some(Warning { reason: Reason::AccessInOldCluster, message })
}
