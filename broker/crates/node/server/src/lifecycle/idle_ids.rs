//! Expires transactional ids early for tenants that have opted in, when their limit rejects one.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_metadata::tenant::{Limit, Tenant, TenantOption, disjoint};
use barnabas_metadata::usage::Meter;
use futures::future::join_all;
use tokio::task::yield_now;
use tokio::time::timeout;

use crate::audit;
use crate::node::Node;

/// A broker expires one in this many of a tenant's ids per measurement. Totals lag by a few
/// measurements, so a larger step would take many more ids than necessary.
const STEP_DIVISOR: u64 = 50;
const STEP_MAX: u64 = 1_000;
/// Slow replication must not delay the next measurement.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(1);

/// Expires those ids of each such tenant that have been idle longest on this broker. Returns the
/// tenants for which it has rejected an id and found none, so that other brokers must make room.
pub(super) async fn expire(node: &Node, image: &Image) -> Vec<Arc<str>> {
    let limited =
        image.tenants.iter().filter_map(|it| Some((it, it.limit(Limit::TransactionalIds)?)));
    let mut waiting = Vec::new();
    for (tenant, max) in limited.collect::<Vec<_>>() {
        let (name, meter) = (&tenant.name, Meter::TransactionalIds);
        let (has_rejected, is_asked, used) = {
            let mut ledger = node.replicas.partitions.usage.ledger();
            let used = ledger.used(name, meter).unwrap_or(0);
            (ledger.take_rejection(name, meter), ledger.take_id_shortage(name), used)
        };
        if tenant.has(TenantOption::ExpireTransactionalIds)
            && (has_rejected || is_asked)
            && used >= max
        {
            let count = used.div_ceil(STEP_DIVISOR).min(STEP_MAX);
            if !expire_oldest(node, image, tenant, count as usize).await && has_rejected {
                waiting.push(Arc::clone(name));
            }
        }
    }
    waiting
}

/// Returns whether any id was deleted.
async fn expire_oldest(node: &Node, image: &Image, tenant: &Tenant, count: usize) -> bool {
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
    let deletions = oldest.iter().map(|(idle_ms, id, shard)| async move {
        let mut is_deleted = false;
        let write = shard.write(|core, now_ms, records| {
            // A producer may have used its id since the search.
            is_deleted = core.delete_idle(id, core.max_timeout_ms(), now_ms, records).is_ok();
        });
        // A deletion may still commit after a timeout or an error, so it is audited regardless.
        let _ = timeout(COMMIT_TIMEOUT, write).await;
        if is_deleted {
            audit::expired(&tenant.name, id, *idle_ms);
        }
        is_deleted
    });
    join_all(deletions).await.contains(&true)
}
