//! Expires transactional ids early for tenants that are at their limit and have opted in.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_metadata::tenant::{Limit, Tenant, TenantOption, disjoint};
use barnabas_metadata::usage::Meter;
use futures::future::join_all;
use tokio::task::yield_now;
use tokio::time::timeout;

use crate::node::Node;

/// A broker expires one in this many of a tenant's ids per measurement. Totals lag by a few
/// measurements, so a larger step would take many more ids than necessary.
const STEP_DIVISOR: u64 = 50;
const STEP_MAX: u64 = 1_000;
/// Slow replication must not delay the next measurement.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(1);

/// Expires those ids of each such tenant that have been idle longest on this broker.
pub(super) async fn expire(node: &Node, image: &Image) {
    let opted_in = image.tenants.iter().filter(|it| it.has(TenantOption::ExpireTransactionalIds));
    for tenant in opted_in.collect::<Vec<_>>() {
        let usage = &node.replicas.partitions.usage;
        let used = usage.ledger().used(&tenant.name, Meter::TransactionalIds);
        let limit = tenant.limit(Limit::TransactionalIds);
        if let Some((used, _)) = used.zip(limit).filter(|(used, max)| used >= max) {
            let count = used.div_ceil(STEP_DIVISOR).min(STEP_MAX);
            expire_oldest(node, image, tenant, count as usize).await;
        }
    }
}

async fn expire_oldest(node: &Node, image: &Image, tenant: &Tenant, count: usize) {
    let may_expire = |id: &str| {
        let owners = image.tenants.owners_of_group(id);
        owners.iter().any(|it| it.name == tenant.name)
            && owners.iter().all(|it| it.has(TenantOption::ExpireTransactionalIds))
    };
    let (shards, mut oldest) = (node.coordinators.transactions.all(), Vec::new());
    for shard in &shards {
        let wall_ms = node.clock.wall_ms();
        let _ = shard.peek(|core| {
            for prefix in disjoint(&tenant.group_prefixes) {
                let idle = core.idle_ids(prefix, core.max_timeout_ms(), wall_ms);
                oldest.extend(idle.map(|(idle_ms, id)| (idle_ms, Arc::clone(id), shard)));
            }
        });
        oldest.sort_by_key(|(idle_ms, ..)| Reverse(*idle_ms));
        oldest = oldest.into_iter().filter(|(_, id, _)| may_expire(id)).take(count).collect();
        yield_now().await;
    }
    // A producer may have used its id since the search.
    let deletions = oldest.iter().map(|(_, id, shard)| {
        shard.write(move |core, now_ms, records| {
            core.delete_idle(id, core.max_timeout_ms(), now_ms, records)
        })
    });
    let deletions = join_all(deletions);
    let results = timeout(COMMIT_TIMEOUT, deletions).await.unwrap_or_default();
    let expired = results.iter().filter(|it| matches!(it, Ok(Ok(())))).count();
    if expired > 0 {
        tracing::info!(tenant = &*tenant.name, expired, "expired idle transactional ids early");
    }
}
