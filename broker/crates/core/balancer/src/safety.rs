//! The goals that precede balance: diverse racks and machines, and free disk space.

use std::cmp::Reverse;

use crate::layout::{BYTES, FILL_PERCENT, Layout, REPLICAS};
use crate::moves::Reason;
use crate::tolerance::Level;

/// The disk usage that starts a rebalance.
const FULL_PERCENT: u64 = 85;

/// Spreads each partition evenly over the racks. Returns whether anything moved.
pub(crate) fn spread_racks(layout: &mut Layout<'_>) -> bool {
    spread(layout, Reason::Racks, Layout::in_rack)
}

/// Spreads each partition over the machines, as far as its racks allow.
pub(crate) fn spread_machines(layout: &mut Layout<'_>) -> bool {
    spread(layout, Reason::Machines, Layout::on_machine)
}

/// `in_domain` counts a partition's replicas in the failure domain of a broker.
fn spread<'a>(
    layout: &mut Layout<'a>,
    reason: Reason,
    in_domain: impl Fn(&Layout<'a>, usize, usize) -> usize,
) -> bool {
    let mut has_moved = false;
    for part in 0..layout.parts.len() {
        while let Some((from, to)) = spreading_move(layout, part, |it| in_domain(layout, part, it))
        {
            layout.relocate(part, from, to, reason);
            has_moved = true;
        }
    }
    has_moved
}

fn spreading_move(
    layout: &Layout<'_>,
    part: usize,
    in_domain: impl Fn(usize) -> usize,
) -> Option<(usize, usize)> {
    let key = |node: usize| (layout.crowding(part, node), layout.nodes[node].load[REPLICAS]);
    let moves = layout.parts[part].replicas.iter().filter_map(|&from| {
        let at_most = in_domain(from).checked_sub(2)?;
        let helps = |to: &usize| in_domain(*to) <= at_most && layout.is_safe_move(part, from, *to);
        Some((from, layout.sharing().filter(helps).min_by_key(|to| key(*to))?))
    });
    moves.max_by_key(|(from, _)| key(*from))
}

/// Moves replicas off nearly full volumes. Returns whether anything moved.
pub(crate) fn free_disks(layout: &mut Layout<'_>, level: Level) -> bool {
    let percent = if level == Level::Trigger { FULL_PERCENT } else { FILL_PERCENT };
    let mut has_moved = false;
    for from in 0..layout.nodes.len() {
        if layout.nodes[from].room(percent) >= 0 {
            continue;
        }
        let node = &layout.nodes[from];
        let excess = -node.room(FILL_PERCENT);
        let mut parts: Vec<_> = node.parts.iter().copied().collect();
        let negligible = node.load[BYTES] / (100 * node.load[REPLICAS]).max(1);
        parts.retain(|part| layout.parts[*part].size > negligible);
        parts.sort_by_key(|part| (layout.parts[*part].size - excess).abs());
        for part in parts {
            let targets = layout.sharing().filter(|to| layout.is_safe_move(part, from, *to));
            let cost = |to: &usize| {
                (layout.crowds_machine(part, from, *to), Reverse(layout.nodes[*to].room(percent)))
            };
            if let Some(to) = targets.min_by_key(cost) {
                layout.relocate(part, from, to, Reason::Capacity);
                has_moved = true;
            }
            if layout.nodes[from].room(FILL_PERCENT) >= 0 {
                break;
            }
        }
    }
    has_moved
}
