//! Reconciles the users of a restored cluster, and then opens its client listeners.
//!
//! Every step may be repeated while the listeners are closed, so only their release is durable.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_crds::KafkaUser;
use barnabas_crds::cluster::RestorePhase;
use barnabas_crds::config::defaults::MIN_ISR;
use barnabas_crds::config::dynamic::{BACKUP_RETENTION, is_dynamic};
use barnabas_wire::ErrorCode;
use kube::ResourceExt;
use kube::runtime::events::EventType;

use super::super::apply::apply;
use super::super::credentials::Credentials;
use super::super::observe::observe_all;
use super::super::validate::is_tenant_oauth;
use super::super::{client_config, plan, restored, tenancy};
use super::UserReconciler;
use crate::failure::ReconcileError;
use crate::kafka::{ConfigChange, Error, HOLD_LISTENERS};
use crate::view::ClusterView;

impl UserReconciler {
    /// The cluster, if its status says that its listeners wait for this worker.
    pub(super) fn held_cluster(&self) -> Option<ClusterView> {
        let cluster = self.context.cluster(&self.key)?;
        let status = cluster.status().filter(|status| status.accepts_changes())?;
        let is_held = status.restore.as_ref()?.phase == RestorePhase::ReconcilingUsers;
        is_held.then_some(cluster)
    }

    /// Revokes restored access, applies all KafkaUsers and releases the listeners.
    pub(super) async fn finish_restore(
        &mut self,
        cluster: &ClusterView,
        resources: &[Arc<KafkaUser>],
        full: bool,
    ) -> Result<(), ReconcileError> {
        self.context.trust(&self.key)?;
        // The status lags, and a revocation after the release would interrupt clients.
        let configs = self.admin.defaults(&[HOLD_LISTENERS]).await?;
        let is_held = configs.get(HOLD_LISTENERS).is_none_or(|value| value != "false");
        if is_held && self.revoked_in != cluster.uid() {
            if !self.revoke_restored(cluster).await? {
                return Ok(());
            }
            self.revoked_in = cluster.uid();
        }
        Box::pin(self.reconcile_users(resources, full)).await?;
        if is_held && full && self.broker_tenants.is_settled() && !self.defers_revocation {
            let released = self.admin.set_defaults(&release(cluster)).await?;
            released.map_err(|rejection| Error::Rejected(rejection.code))?;
        }
        Ok(())
    }

    /// Returns true if nothing was left to revoke. Otherwise the next resync verifies the result.
    async fn revoke_restored(&self, cluster: &ClusterView) -> Result<bool, Error> {
        let keep = cluster.keep_users();
        let current = self.current_names().await;
        let observed = observe_all(&self.admin).await?;
        if observed.acls.is_none() {
            // A broker without an authorizer hides the restored ACLs, which would apply later.
            return Err(Error::Rejected(ErrorCode::SECURITY_DISABLED));
        }
        let has_groups = cluster.may_have_listener(client_config::has_groups);
        let steps = restored::revocations(&observed, keep, &current, has_groups);
        let rejections = apply(&self.admin, plan::gather(&steps), Credentials::new()).await?;
        if let Some(rejection) = rejections.values().next() {
            return Err(Error::Rejected(rejection.code));
        }
        let removed: Vec<&str> =
            steps.keys().map(String::as_str).filter(|name| !current.contains(*name)).collect();
        if !removed.is_empty() {
            let note = format!("revoked restored users without a KafkaUser: {}", removed.join(" "));
            tracing::info!(cluster = self.key.cluster, namespace = self.key.namespace, "{note}");
            let reason = "RestoredUsersRevoked";
            self.context.events.publish(cluster, EventType::Warning, reason, &note).await;
        }
        if steps.is_empty() {
            self.admin.set_user_owners(&restored::remnants(&observed, keep, &current)).await?;
        }
        Ok(steps.is_empty())
    }

    /// The names of all KafkaUsers. A tenant's OAuth name counts only if it is mapped to the
    /// tenant, or any namespace could override `keepUsers`.
    async fn current_names(&self) -> BTreeSet<String> {
        let (mut oauth, others): (Vec<_>, Vec<_>) =
            self.context.members_of(&self.key).into_iter().partition(|it| is_tenant_oauth(it));
        let grants = self.context.grants(&self.key, &oauth).await;
        oauth.retain(|user| {
            let grant = grants.get(&user.namespace().unwrap_or_default()).and_then(Option::as_ref);
            grant.is_some_and(|grant| !tenancy::grant_request(user, grant).is_foreign)
        });
        oauth.iter().chain(&others).flat_map(|it| it.user_names()).collect()
    }
}

/// Opens the listeners, and deletes the restored dynamic configs that would shadow the spec.
fn release(cluster: &ClusterView) -> ConfigChange {
    let shadowed =
        cluster.config_names().iter().filter(|name| is_dynamic(name) && *name != MIN_ISR);
    let mut change: ConfigChange = shadowed.map(|name| (name.clone(), None)).collect();
    change.extend(BACKUP_RETENTION.map(|name| (name.to_owned(), None)));
    change.insert(HOLD_LISTENERS.to_owned(), Some(false.to_string()));
    change
}
