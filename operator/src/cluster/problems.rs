//! Reports what keeps clients from reading and writing, or is about to.

use std::collections::BTreeSet;
use std::time::Duration;

use barnabas_crds::{KafkaCluster, KafkaClusterStatus};
use tokio::time::timeout;

use super::last_known::LastKnown;
use super::spec::Spec;
use super::state::ClusterState;
use super::{Context, key_of};
use crate::condition::Health;
use crate::kafka::Admin;

const QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// Adds the problems to the `Warning` condition of `status`, after all other warnings are there.
pub(super) async fn report(
    context: &Context,
    cluster: &KafkaCluster,
    spec: &Spec,
    state: &ClusterState,
    status: &mut KafkaClusterStatus,
    health: &Health,
) {
    let key = key_of(cluster);
    let admin = context.admins.get(&key);
    let mut known = context.admins.replace_last_known(&key, LastKnown::default());
    Box::pin(update(&mut known, &admin, spec, state)).await;
    super::status::problems::report(status, health, cluster, spec, state, &known);
    context.admins.replace_last_known(&key, known);
}

/// Adds what `state` has, and queries the tenants if they are due.
async fn update(known: &mut LastKnown, admin: &Admin, spec: &Spec, state: &ClusterState) {
    let now = state.observed.at;
    let brokers: BTreeSet<i32> =
        spec.nodes().filter(|(_, pool)| pool.broker).map(|(id, _)| id).collect();
    known.record_volumes(&state.usage, &brokers);
    known.record_backups(&state.bucket.nodes, now);
    let Some(levels) = state.live.as_ref().and_then(|it| it.own_levels.as_ref()) else { return };
    if levels.extensions == 0 {
        known.record_tenants(Vec::new(), now);
    } else if known.are_tenants_due(now)
        && let Ok(Ok(tenants)) = timeout(QUERY_TIMEOUT, admin.tenant_usage("")).await
    {
        known.record_tenants(tenants.into_values().collect(), now);
    }
}
