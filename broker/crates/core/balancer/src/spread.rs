//! Evens out a metric by comparing pairs of brokers.
//!
//! Racks of different sizes and placement rules can put the mean out of reach. Comparing pairs
//! still balances the brokers that can trade replicas.

use crate::layout::{BYTES, LEADERS, Layout, REPLICAS, SAMPLE};
use crate::moves::Reason;
use crate::tolerance::{Level, Tolerance};

/// Calls `narrow` with a heavy and a light broker until it fails for each pair that differs too
/// much. Returns whether it ever succeeded.
pub(crate) fn even_out(
    layout: &mut Layout<'_>,
    tolerance: &Tolerance,
    metric: usize,
    narrow: impl Fn(&mut Layout<'_>, usize, usize) -> bool,
) -> bool {
    let mut sources: Vec<_> = layout.sharing().collect();
    let mut targets = vec![sources.clone(); layout.nodes.len()];
    let mut has_moved = false;
    loop {
        let load = |node: &usize| layout.nodes[*node].load[metric];
        let Some(from) = sources.iter().copied().max_by_key(load) else { return has_moved };
        let lightest = targets[from].iter().copied().min_by_key(load);
        match lightest.filter(|to| layout.gap(metric, from, *to) > tolerance.gap[metric]) {
            None => sources.retain(|node| *node != from),
            Some(to) if !narrow(layout, from, to) => {
                let is_open =
                    layout.rotation(from).any(|part| layout.may_enter_rack(part, from, to));
                let rack = |node: usize| layout.nodes[node].rack;
                targets[from].retain(|it| *it != to && (is_open || rack(*it) != rack(to)));
            }
            Some(_) if tolerance.level == Level::Trigger => return true,
            Some(_) => has_moved = true,
        }
    }
}

/// Moves one replica, chosen so that topics, leaders and bytes even out along with the count.
pub(crate) fn move_replica(layout: &mut Layout<'_>, from: usize, to: usize) -> bool {
    let ideal_size = layout.gap(BYTES, from, to) / layout.gap(REPLICAS, from, to).max(1);
    let candidates = layout.rotation(from).filter(|part| layout.may_move(*part, from, to));
    // With many moves to come, misfits cancel out and a smaller sample suffices.
    let sample = if layout.gap(REPLICAS, from, to) > 500 { SAMPLE / 4 } else { SAMPLE };
    let best = candidates.take(sample).min_by_key(|&index| {
        let part = &layout.parts[index];
        let [replicas, leaders] = layout.topic_gap(index, from, to);
        let leads = part.weight(from)[LEADERS] == 1;
        let surplus = leaders * part.replicas.len() as i64 - replicas;
        let skews_leaders = if leads { surplus < -replicas / 4 } else { surplus > replicas / 4 };
        let misfit = (part.size - ideal_size).abs();
        // Once bytes are even, only small replicas should follow, whatever their topic.
        let overshoots = part.size > (layout.gap(BYTES, from, to) / 2).max(1 << 20);
        let waste = if overshoots { misfit } else { 0 };
        let copies_all = part.partition.unuploaded_bytes.is_none();
        (part.extra_copies(from, to), waste, -replicas.min(2), skews_leaders, copies_all, misfit)
    });
    best.inspect(|part| layout.relocate(*part, from, to, Reason::Replicas)).is_some()
}
