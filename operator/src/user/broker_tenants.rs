//! Keeps one tenant in the brokers for each selected namespace.
//!
//! The user worker calls this before it changes ACLs. A tenant therefore precedes the ACLs that
//! rely on it in the metadata log, and is removed only after Kafka shows that they are gone.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use barnabas_crds::KafkaUser;
use barnabas_crds::cluster::EXTENSIONS_LEVEL;
use barnabas_metadata::tenant::{Limit, Tenant};
use barnabas_metadata::usage::Level;
use barnabas_wire::ErrorCode;
use kube::ResourceExt;
use tokio::time::Instant;

use crate::kafka::{AclEntry, Admin, Error, principal};
use crate::key::ClusterKey;
use crate::managed::{ManagedResource, WorkerContext};
use crate::tenant::definition::{NAME_PREFIX, covering, desired, governs};
use crate::tenant::{Enforcement, Grant, Grants};
use crate::view::ClusterView;

/// Minimum interval between usage queries.
const USAGE_EVERY: Duration = Duration::from_secs(30);
/// The limits on real usage that one broker can report for the whole cluster.
const MEASURED: [Limit; 4] =
    [Limit::StoredBytes, Limit::Groups, Limit::TransactionalIds, Limit::Schemas];

/// What the user worker knows about a cluster's tenants. The maps are by namespace.
#[derive(Default)]
pub(super) struct BrokerTenants {
    /// The tenants as last read or written.
    stored: BTreeMap<String, Tenant>,
    /// Why a tenant could not be written.
    rejected: BTreeMap<String, String>,
    /// A principal whose ACL prevents deleting or narrowing the tenant.
    relying: BTreeMap<String, String>,
    /// The keys of the limits that are almost or fully used.
    near: BTreeMap<String, Vec<&'static str>>,
    measured_at: Option<Instant>,
    is_pending: bool,
}

impl BrokerTenants {
    /// Whether the last [`Self::sync`] reached a result for every namespace.
    pub(super) fn is_settled(&self) -> bool {
        !self.is_pending
    }

    /// Updates the tenants, sets [`Grant::is_enforced`], and reports the result if `full` is set.
    /// Removes a grant whose enforcement matters but is unknown, so that its users keep their ACLs.
    pub(super) async fn sync(
        &mut self,
        key: &ClusterKey,
        context: &WorkerContext<KafkaUser>,
        admin: &Admin,
        grants: &mut Grants,
        full: bool,
    ) {
        let Some(cluster) = context.cluster(key) else {
            *self = Self::default();
            context.tenants.record_enforcement(key, BTreeMap::new());
            return;
        };
        if !full && grants.is_empty() {
            return;
        }
        let mut all = grants.clone();
        let mut is_known = context.cluster_serves(key) && context.trust(key).is_ok();
        if is_known
            && let Err(error) =
                Box::pin(self.converge(key, context, &cluster, admin, &mut all)).await
        {
            if !self.is_pending {
                let (cluster, namespace) = (&key.cluster, &key.namespace);
                tracing::warn!(cluster, namespace, %error, "failed to update the brokers' tenants");
            }
            is_known = false;
        }
        self.is_pending = !is_known;
        let wanted = wanted(key, context, &cluster, &all);
        grants.retain(|namespace, grant| {
            let Some((grant, tenant)) = grant.as_mut().zip(wanted.get(namespace)) else {
                return true;
            };
            grant.is_enforced = self.enforces(namespace, tenant);
            let waits =
                grant.tenant.spec.allow_topic_admin && !grant.allows_topic_admin() && !is_known;
            self.is_pending |= waits;
            !waits
        });
        if full && is_known {
            Box::pin(self.measure(admin)).await;
            context.tenants.record_enforcement(key, self.report(&all, &wanted));
        }
    }

    fn enforces(&self, namespace: &str, tenant: &Tenant) -> bool {
        self.stored.get(namespace).is_some_and(|stored| *stored == covering(stored, Some(tenant)))
    }

    /// Reads and writes the tenants, and adds the other known namespaces to `grants`.
    async fn converge(
        &mut self,
        key: &ClusterKey,
        context: &WorkerContext<KafkaUser>,
        cluster: &ClusterView,
        admin: &Admin,
        grants: &mut Grants,
    ) -> Result<(), Error> {
        let is_enabled = cluster.extensions_blocker().is_none();
        let has_level = admin.has_extensions().await?;
        self.stored = if has_level { admin.tenants(NAME_PREFIX).await? } else { BTreeMap::new() };
        let stored = self.stored.keys().cloned().collect();
        for (namespace, grant) in context.tenants.selected(&context.client, key, stored).await {
            grants.entry(namespace).or_insert(grant);
        }
        let mut targets: BTreeMap<String, Option<Tenant>> = BTreeMap::new();
        for namespace in self.stored.keys() {
            // A namespace that cannot be read keeps its tenant.
            if grants.contains_key(namespace) || !is_enabled {
                targets.insert(namespace.clone(), None);
            }
        }
        targets.extend(
            wanted(key, context, cluster, grants).into_iter().map(|(of, it)| (of, Some(it))),
        );
        Box::pin(self.keep_relied_on(key, context, admin, grants, &mut targets)).await?;
        targets.retain(|namespace, target| target.as_ref() != self.stored.get(namespace));
        self.write(admin, targets, has_level).await
    }

    /// Keeps `targets` from releasing topics for which an ACL has yet to be revoked.
    async fn keep_relied_on(
        &mut self,
        key: &ClusterKey,
        context: &WorkerContext<KafkaUser>,
        admin: &Admin,
        grants: &Grants,
        targets: &mut BTreeMap<String, Option<Tenant>>,
    ) -> Result<(), Error> {
        self.relying.clear();
        let mut acls: Option<Vec<(String, String)>> = None;
        for (namespace, target) in targets {
            let Some(stored) = self.stored.get(namespace) else { continue };
            let kept = Some(covering(stored, target.as_ref()));
            if kept == *target {
                continue;
            }
            if acls.is_none() {
                acls = Some(topic_admins(key, context, admin).await?);
            }
            let grant = grants.get(namespace).cloned().flatten().map(|mut grant| {
                grant.is_enforced = target.is_some();
                grant
            });
            let grant = grant.filter(Grant::allows_topic_admin);
            let relying = acls.iter().flatten().find(|(principal, topic)| {
                governs(stored, principal, topic)
                    && grant.as_ref().is_none_or(|it| !it.allows_topic(topic))
            });
            if let Some((principal, _)) = relying {
                self.relying.insert(namespace.clone(), principal.clone());
                *target = kept;
            }
        }
        Ok(())
    }

    async fn write(
        &mut self,
        admin: &Admin,
        mut changes: BTreeMap<String, Option<Tenant>>,
        has_level: bool,
    ) -> Result<(), Error> {
        self.rejected.clear();
        // An oversized definition would fail the whole request.
        changes.retain(|namespace, tenant| {
            let Some(Err(invalid)) = tenant.as_ref().map(Tenant::validate) else { return true };
            self.rejected.insert(namespace.clone(), invalid.to_string());
            false
        });
        if !has_level
            && !changes.is_empty()
            && let Err(error) = admin.set_extensions_level(EXTENSIONS_LEVEL).await?
        {
            self.rejected.extend(changes.into_keys().map(|it| (it, error.to_string())));
            return Ok(());
        }
        for (namespace, result) in admin.set_tenants(NAME_PREFIX, &changes).await? {
            match result {
                Ok(()) => {
                    self.stored.remove(&namespace);
                    self.stored
                        .extend(changes.remove(&namespace).flatten().map(|it| (namespace, it)));
                }
                Err(error) if error.code.is_retriable() => return Err(Error::Rejected(error.code)),
                Err(error) => {
                    self.rejected.insert(namespace, error.to_string());
                }
            }
        }
        Ok(())
    }

    /// Finds the cluster-wide limits that are near. A failed query keeps the last result.
    async fn measure(&mut self, admin: &Admin) {
        if self.stored.is_empty() || self.measured_at.is_some_and(|it| it.elapsed() < USAGE_EVERY) {
            return;
        }
        self.measured_at = Some(Instant::now());
        let Ok(all) = admin.tenant_usage(NAME_PREFIX).await else { return };
        self.near.clear();
        for (namespace, usage) in all {
            for limit in MEASURED {
                let found = usage.used.get(&limit).zip(usage.limits.get(&limit));
                if found
                    .is_some_and(|(used, max)| *used > 0 && Level::of(*used, *max) >= Level::Near)
                {
                    self.near.entry(namespace.clone()).or_default().push(limit.key());
                }
            }
        }
    }

    /// Groups the results by KafkaTenant.
    fn report(
        &self,
        grants: &Grants,
        wanted: &BTreeMap<String, Tenant>,
    ) -> BTreeMap<String, Enforcement> {
        let mut all: BTreeMap<String, Enforcement> = BTreeMap::new();
        for (namespace, grant) in grants {
            let Some(grant) = grant else { continue };
            let report = all.entry(grant.tenant.name_any()).or_default();
            let is_enforced = wanted.get(namespace).is_some_and(|it| self.enforces(namespace, it));
            report.namespaces += i32::from(is_enforced);
            report
                .rejected
                .extend(self.rejected.get(namespace).map(|it| format!("{namespace} ({it})")));
            report.relying.extend(self.relying.get(namespace).cloned());
            let near = self.near.get(namespace).filter(|_| is_enforced).into_iter().flatten();
            report.near.extend(near.map(|limit| format!("{limit} of {namespace}")));
        }
        all
    }
}

/// The tenants that `grants` call for, by namespace.
fn wanted(
    key: &ClusterKey,
    context: &WorkerContext<KafkaUser>,
    cluster: &ClusterView,
    grants: &Grants,
) -> BTreeMap<String, Tenant> {
    if grants.is_empty() || cluster.extensions_blocker().is_some() {
        return BTreeMap::new();
    }
    let declared = context.tenants.declared_topics(key, grants);
    let all = grants.iter().filter_map(|(namespace, grant)| {
        Some((namespace.clone(), desired(namespace.as_str(), grant.as_ref()?, cluster, &declared)))
    });
    all.collect()
}

/// The principal and topic of each ACL that allows administration, except the cluster owner's.
async fn topic_admins(
    key: &ClusterKey,
    context: &WorkerContext<KafkaUser>,
    admin: &Admin,
) -> Result<Vec<(String, String)>, Error> {
    let acls = match admin.acls(None).await {
        Err(Error::Rejected(ErrorCode::SECURITY_DISABLED)) => return Ok(Vec::new()),
        other => other?,
    };
    let [mut owners, mut tenants]: [BTreeSet<String>; 2] = Default::default();
    for user in context.members_of(key) {
        let names = if user.is_cross_namespace() { &mut tenants } else { &mut owners };
        names.extend(user.user_names());
    }
    let mut found = Vec::new();
    for (user, acls) in acls {
        if tenants.contains(&user) || !owners.contains(&user) {
            let acls = acls.into_iter().filter(AclEntry::administers_topics);
            found.extend(acls.map(|acl| (principal(&user), acl.resource_name)));
        }
    }
    Ok(found)
}
