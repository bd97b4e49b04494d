//! Moves leadership off demoted brokers and back.
//!
//! The replicas are reordered, because the controllers periodically elect the first one.

use std::collections::BTreeSet;

use barnabas_balancer::{Move, Reason};

use super::view::MoveView;
use crate::kafka::Partition;

/// Whether a preferred election would move leadership to a broker that should have it.
pub(super) fn needs_election(view: &MoveView<'_>, partition: &Partition) -> bool {
    partition.replicas.first().is_some_and(|id| {
        partition.leader != Some(*id)
            && partition.isr.contains(id)
            && view.is_live(*id)
            && !view.target.demoted.contains(id)
    })
}

/// The partitions that a demoted broker leads although another replica is preferred.
pub(super) fn awaiting_election<'a>(view: &'a MoveView<'_>) -> impl Iterator<Item = &'a Partition> {
    let is_demoted = |id: i32| view.target.demoted.contains(&id);
    let led = view.live.partitions.iter().filter(move |it| it.leader.is_some_and(is_demoted));
    led.filter(|it| needs_election(view, it))
}

/// Returns the pending evacuations. Where leadership would go to a broker in `avoided`, another
/// in-sync replica takes it, if there is one.
pub(super) fn evacuations(view: &MoveView<'_>, avoided: &BTreeSet<i32>) -> Vec<Move> {
    let is_avoided = |replicas: &[i32]| replicas.first().is_some_and(|id| avoided.contains(id));
    let substitute = |partition: &Partition| {
        let can_lead = |id: &i32| {
            partition.isr.contains(id) && !avoided.contains(id) && !view.target.demoted.contains(id)
        };
        let position = partition.replicas.iter().position(can_lead)?;
        Some(promotion(partition, position, Reason::Demotion))
    };
    let mut moves = view.pending(|it| &it.evacuation);
    for it in moves.iter_mut().filter(|it| is_avoided(&it.to)) {
        if let Some(other) = view.partition(&it.topic, it.index).and_then(substitute) {
            *it = other;
        }
    }
    let is_idle = |it: &&Partition| view.moves.target_of(&it.topic, it.index).is_none();
    let elections = awaiting_election(view).filter(|it| is_avoided(&it.replicas));
    moves.extend(elections.filter(is_idle).filter_map(substitute));
    moves
}

/// Returns the moves that restore displaced leaders, and the partitions with nothing to restore.
pub(super) fn restorations(view: &MoveView<'_>) -> (Vec<Move>, Vec<(String, i32)>) {
    let (mut moves, mut obsolete) = (Vec::new(), Vec::new());
    for (topic, leaders) in &view.moves.journal.displaced {
        for (&index, id) in leaders {
            if view.target.demoted.contains(id) || view.moves.target_of(topic, index).is_some() {
                continue;
            }
            let found = view.partition(topic, index).and_then(|partition| {
                Some((partition, partition.replicas.iter().position(|it| it == id)?))
            });
            match found {
                None | Some((_, 0)) => obsolete.push((topic.clone(), index)),
                Some((partition, position)) if partition.isr.contains(id) => {
                    moves.push(promotion(partition, position, Reason::Leaders));
                }
                Some(_) => {}
            }
        }
    }
    (moves, obsolete)
}

/// Returns the move that makes the replica at `position` the preferred leader.
fn promotion(partition: &Partition, position: usize, reason: Reason) -> Move {
    let mut to = partition.replicas.clone();
    to[..=position].rotate_right(1);
    Move {
        topic: partition.topic.to_string(),
        index: partition.index,
        from: partition.replicas.clone(),
        to,
        leader: partition.leader,
        size_bytes: 0,
        reason,
    }
}
