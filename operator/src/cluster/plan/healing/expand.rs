//! Expands volumes before they fill. [`resize`] monitors the expansion and reports failures.

use k8s_openapi::apimachinery::pkg::api::resource::Quantity;

use crate::cluster::plan::resize;
use crate::cluster::plan::step::KubeAction;
use crate::cluster::plan::unbound_claims::requested;
use crate::cluster::spec::Pool;
use crate::cluster::state::ClusterState;
use crate::cluster::target::Target;
use crate::k8s::quantity::{bytes, less};

const DEFAULT_THRESHOLD_PERCENT: i32 = 80;
const MIB: u128 = 1 << 20;
const GIB: u128 = 1 << 30;

/// The remedy for a volume above its threshold.
enum Remedy {
    Expand(Quantity),
    RaiseLimit,
}

pub(super) fn steps(target: &Target, state: &ClusterState) -> Vec<KubeAction> {
    let steps = target.nodes().filter_map(|(id, pool)| match remedy(id, pool, state)? {
        Remedy::Expand(size) => Some(KubeAction::ResizeClaim { name: pool.claim(id), size }),
        Remedy::RaiseLimit => None,
    });
    steps.collect()
}

pub(super) fn status_note(target: &Target, state: &ClusterState) -> Option<String> {
    let mut nodes = target.nodes();
    let (id, pool) =
        nodes.find(|(id, pool)| matches!(remedy(*id, pool, state), Some(Remedy::RaiseLimit)))?;
    Some(format!(
        "PVC {} is filling up and has reached its size limit: raise storage.autoExpand.maxSize of \
         pool {}, add brokers or reduce retention",
        pool.claim(id),
        pool.name
    ))
}

fn remedy(id: i32, pool: &Pool, state: &ClusterState) -> Option<Remedy> {
    let settings = pool.auto_expand.as_ref()?;
    let claim = state.observed.claims.get(&pool.claim(id))?;
    let (capacity, request) = resize::capacity(claim).zip(requested(claim))?;
    // A pending expansion or a larger `storage.size` takes effect first.
    if less(capacity, request) || less(request, &pool.volume_size) {
        return None;
    }
    let capacity = u128::from(bytes(capacity).filter(|bytes| *bytes > 0)?);
    let limit = u128::from(bytes(&settings.max_size)?);
    let threshold = settings.threshold_percent.unwrap_or(DEFAULT_THRESHOLD_PERCENT);
    let needed = used(id, capacity, state)? + incoming(id, state);
    let is_filling = |size: u128| needed * 100 >= size * u128::from(threshold.unsigned_abs());
    if !is_filling(capacity) {
        return None;
    }
    if capacity >= limit {
        return Some(Remedy::RaiseLimit);
    }
    // One large step, because storage providers limit how often a volume can be expanded.
    let (unit, suffix) = if capacity >= GIB { (GIB, "Gi") } else { (MIB, "Mi") };
    let mut size = capacity;
    while size < limit && is_filling(size) {
        size = (size * 3).div_ceil(2 * unit) * unit;
    }
    let below_limit = (size < limit).then(|| Quantity(format!("{}{suffix}", size / unit)));
    Some(Remedy::Expand(below_limit.unwrap_or_else(|| settings.max_size.clone())))
}

/// Returns the used part of `capacity`. If the file system's size does not match the volume's, it
/// is the host's or was sampled before an expansion, and only the broker's logs count.
fn used(id: i32, capacity: u128, state: &ClusterState) -> Option<u128> {
    let broker = state.usage.brokers.get(&id)?;
    let own =
        broker.volume.filter(|it| (80..110).contains(&(u128::from(it.total) * 100 / capacity)));
    Some(own.map_or(broker.log_bytes.into(), |it| {
        u128::from(it.total.saturating_sub(it.usable)) * capacity / u128::from(it.total)
    }))
}

/// Returns the bytes that a broker has yet to replicate, such as after a rebuild.
fn incoming(id: i32, state: &ClusterState) -> u128 {
    let partitions = state.live.iter().flat_map(|live| &live.partitions);
    let behind = partitions.filter(|it| it.replicas.contains(&id) && !it.isr.contains(&id));
    let missing = behind.filter_map(|it| {
        let present = state.usage.replica_size(&it.topic, it.index, id).unwrap_or_default();
        state.usage.partition_size(&it.topic, it.index)?.checked_sub(present)
    });
    missing.map(u128::from).sum()
}
