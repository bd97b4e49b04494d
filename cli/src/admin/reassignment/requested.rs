//! Moves that the user has asked for, as opposed to those of a rebalance.

use std::collections::BTreeSet;

use barnabas_balancer::{Plan, Scope};

use super::runner::{MoveOptions, ensure_idle, execute};
use super::snapshot::Snapshot;
use super::tenants::TenantBrokers;
use crate::cluster::{Cluster, Resource, ResourceKind};
use crate::error::{Error, Result};
use crate::output::Report;
use crate::text::print_note;

/// Adds or removes replicas, spreading each partition over as many racks and machines as possible.
pub(crate) async fn set_replication_factor(
    cluster: &Cluster,
    topic: &str,
    factor: usize,
    options: MoveOptions,
) -> Result<Report> {
    ensure_idle(cluster).await?;
    let snapshot = Snapshot::for_planning(cluster).await?;
    snapshot.metadata.topic(topic)?;
    let mut model = snapshot.model.clone();
    for it in model.partitions.iter_mut().filter(|it| it.topic == topic) {
        it.replication_factor = Some(factor);
    }
    let tenants = TenantBrokers::fetch(cluster).await?;
    tenants.confine(&mut model);
    let plan = barnabas_balancer::plan(&model, Scope::Required).map_err(|error| {
        Error::Failed(format!("cannot change the replication factor: {}", tenants.explain(&error)))
    })?;
    Ok(with_size_warning(
        execute_requested(cluster, &snapshot, &plan, options, false).await?,
        &snapshot,
    ))
}

pub(crate) async fn execute_requested(
    cluster: &Cluster,
    snapshot: &Snapshot,
    plan: &Plan,
    options: MoveOptions,
    ignores_min_isr: bool,
) -> Result<Report> {
    if plan.moves.is_empty() {
        print_note("nothing to move");
    }
    let shrinking = plan.moves.iter().filter(|it| !ignores_min_isr && it.to.len() < it.from.len());
    let factors: BTreeSet<_> = shrinking.map(|it| (&it.topic, it.to.len())).collect();
    for (topic, factor) in factors {
        check_min_isr(cluster, topic, factor).await?;
    }
    Box::pin(execute(cluster, snapshot, plan, Some("requested"), options)).await
}

async fn check_min_isr(cluster: &Cluster, topic: &str, factor: usize) -> Result<()> {
    let topic = Resource { kind: ResourceKind::Topic, name: topic.to_owned() };
    let configs = cluster.configs(&topic).await?;
    let config = configs.into_iter().find(|it| it.name == "min.insync.replicas");
    match config.and_then(|it| it.value?.parse::<usize>().ok()) {
        Some(minimum) if minimum > factor => Err(Error::Failed(format!(
            "{topic} has min.insync.replicas={minimum}: keep that many replicas, or lower it \
             with `barnabas topic alter`"
        ))),
        _ => Ok(()),
    }
}

pub(crate) fn with_size_warning(mut report: Report, snapshot: &Snapshot) -> Report {
    report
        .warnings
        .extend(snapshot.size_errors.first().map(|it| format!("sizes are incomplete: {it}")));
    report
}
