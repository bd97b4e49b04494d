//! Runs the goals in order.

use crate::exchange::Pair;
use crate::layout::{BYTES, LEADERS, Layout, REPLICAS, TRAFFIC};
use crate::model::{Model, Scope};
use crate::moves::{Infeasible, Plan};
use crate::spread::{even_out, move_replica};
use crate::tolerance::{Level, Tolerance};
use crate::{leaders, required, safety};

/// Plans the moves that reach the goals in `scope`.
///
/// # Errors
/// If a required move is impossible. Other goals are met as far as they can be.
pub fn plan(model: &Model, scope: Scope) -> Result<Plan, Infeasible> {
    let mut layout = Layout::new(model);
    required::satisfy(&mut layout)?;
    if scope != Scope::Required {
        layout.mark_movable();
        if scope == Scope::Continue
            || improve(&mut layout, Level::Trigger)
            || scope == Scope::Requested && safety::spread_machines(&mut layout)
        {
            while improve(&mut layout, Level::Target) {}
        }
    }
    Ok(layout.into_plan())
}

/// Works on the most important goal that can be improved. Returns whether there was one.
fn improve(layout: &mut Layout<'_>, level: Level) -> bool {
    let tolerance = &Tolerance::new(layout, level);
    safety::spread_racks(layout)
        || safety::free_disks(layout, level)
        || level == Level::Target && safety::spread_machines(layout)
        || even_out(layout, tolerance, REPLICAS, move_replica)
        || leaders::reorder(layout, tolerance)
        || even_out(layout, tolerance, LEADERS, leaders::swap_unreplicated)
        || [BYTES, TRAFFIC].into_iter().any(|metric| {
            even_out(layout, tolerance, metric, |layout, from, to| {
                Pair { tolerance, metric, from, to }.narrow(layout)
            })
        })
}
