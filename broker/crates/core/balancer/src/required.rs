//! Moves that were asked for: leaving and demoted brokers, replication factors and placement.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use crate::layout::{BYTES, LEADERS, Layout, REPLICAS};
use crate::moves::{Infeasible, Reason, Shortage};

/// How far required moves may fill a volume.
const FILL_PERCENT: u64 = 90;

/// Makes all required moves.
pub(crate) fn satisfy(layout: &mut Layout<'_>) -> Result<(), Infeasible> {
    let mut parts: Vec<_> = (0..layout.parts.len()).collect();
    parts.retain(|part| !layout.parts[*part].partition.is_pinned);
    // Large replicas are the hardest to fit.
    parts.sort_by_cached_key(|part| Reverse(layout.parts[*part].size));
    for part in parts {
        let Some(&leader) = layout.parts[part].replicas.first() else { continue };
        if let Some(reason) = reason(layout, part) {
            let partition = layout.parts[part].partition;
            let racks = racks_to_keep(layout, part);
            reassign(layout, part, racks, reason).map_err(|shortage| Infeasible {
                topic: partition.topic.clone(),
                index: partition.index,
                reason,
                shortage,
            })?;
        }
        if layout.nodes[leader].broker.is_demoted || !layout.parts[part].replicas.contains(&leader)
        {
            choose_leader(layout, part);
        }
    }
    Ok(())
}

fn replication_factor(layout: &Layout<'_>, part: usize) -> usize {
    let partition = layout.parts[part].partition;
    partition.replication_factor.unwrap_or(partition.replicas.len()).max(1)
}

fn reason(layout: &Layout<'_>, part: usize) -> Option<Reason> {
    let replicas = &layout.parts[part].replicas;
    if replicas.iter().any(|node| layout.nodes[*node].broker.must_empty()) {
        Some(Reason::Leaving)
    } else if replicas.len() == replication_factor(layout, part) {
        replicas.iter().any(|node| !layout.is_allowed(part, *node)).then_some(Reason::Placement)
    } else {
        Some(Reason::ReplicationFactor)
    }
}

fn racks_to_keep(layout: &Layout<'_>, part: usize) -> usize {
    if !layout.parts[part].replicas.iter().any(|node| layout.nodes[*node].broker.is_leaving) {
        return 0;
    }
    let counts = |node: &usize| {
        !layout.nodes[*node].broker.is_drained
            && layout.nodes[*node].broker.rack.is_some()
            && layout.is_allowed(part, *node)
    };
    let replicas = layout.parts[part].replicas.iter().copied().filter(counts);
    count_racks(layout, replicas).min(replication_factor(layout, part))
}

fn count_racks(layout: &Layout<'_>, nodes: impl Iterator<Item = usize>) -> usize {
    nodes.map(|node| layout.nodes[node].rack).collect::<BTreeSet<_>>().len()
}

fn reassign(
    layout: &mut Layout<'_>,
    part: usize,
    racks: usize,
    reason: Reason,
) -> Result<(), Shortage> {
    let mut kept = layout.parts[part].replicas.clone();
    kept.retain(|node| !layout.nodes[*node].broker.must_empty() && layout.is_allowed(part, *node));
    layout.edit(part, reason, |replicas| *replicas = kept);
    let factor = replication_factor(layout, part);
    while layout.parts[part].replicas.len() > factor {
        let replicas = layout.parts[part].replicas.iter().enumerate();
        let surplus = replicas.max_by_key(|&(position, &node)| {
            let load = layout.nodes[node].load[REPLICAS];
            (!layout.is_in_sync(part, node), layout.crowding(part, node), position > 0, load)
        });
        let surplus = surplus.map(|(_, node)| *node);
        layout.edit(part, reason, |replicas| replicas.retain(|node| Some(*node) != surplus));
    }
    while layout.parts[part].replicas.len() < factor {
        let node = destination(layout, part, racks)?;
        layout.edit(part, reason, |replicas| replicas.push(node));
    }
    Ok(())
}

/// The broker for one more replica of a partition that has to span `racks`.
fn destination(layout: &Layout<'_>, part: usize, racks: usize) -> Result<usize, Shortage> {
    let current = layout.parts[part].replicas.iter().copied();
    let eligible = (0..layout.nodes.len()).filter(|node| layout.is_eligible(part, *node));
    let needs_rack = count_racks(layout, current.clone()) < racks;
    let best = eligible
        .clone()
        .filter(|node| layout.fits(part, *node, FILL_PERCENT))
        .filter(|node| !needs_rack || layout.in_rack(part, *node) == 0)
        .min_by_key(|&node| {
            let load = layout.nodes[node].load;
            let of_topic = layout.topic_load(part, node)[REPLICAS];
            (layout.crowding(part, node), load[REPLICAS] + of_topic, load[BYTES])
        });
    best.ok_or_else(|| {
        let usable = current.chain(eligible);
        let (needed, brokers) = (replication_factor(layout, part), usable.clone().count());
        let available = count_racks(layout, usable);
        if brokers < needed {
            Shortage::Brokers { needed, available: brokers }
        } else if available < racks {
            Shortage::Racks { needed: racks, available }
        } else {
            Shortage::Capacity { needed_bytes: layout.parts[part].partition.size_bytes }
        }
    })
}

/// Prefers the in-sync replica whose broker leads the fewest other partitions.
fn choose_leader(layout: &mut Layout<'_>, part: usize) {
    let it = &layout.parts[part];
    let may_lead =
        |node: &usize| layout.is_in_sync(part, *node) && !layout.nodes[*node].broker.is_demoted;
    let others = |node: &usize| layout.nodes[*node].load[LEADERS] - it.weight(*node)[LEADERS];
    if let Some(node) = it.replicas.iter().copied().filter(may_lead).min_by_key(others) {
        layout.promote(part, node, Reason::Demotion);
    }
}
