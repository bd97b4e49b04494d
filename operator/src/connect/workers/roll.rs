//! Chooses the next worker to restart. No I/O.

/// A worker's pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RollMember {
    /// Whether the pod has the current template.
    pub is_updated: bool,
    /// Whether the worker has joined the cluster.
    pub is_healthy: bool,
    pub is_terminating: bool,
}

/// A restart that the roll needs next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Restart {
    /// The worker at this index runs no tasks, and the new template may fix it.
    Repair(usize),
    /// The worker at this index is healthy. Restart it once all tasks are assigned.
    Roll(usize),
}

/// An updated worker that is not healthy halts the roll, so a bad change costs one worker at most.
pub(super) fn next_restart(members: &[RollMember], replicas: usize) -> Option<Restart> {
    let is_blocking = |it: &RollMember| it.is_terminating || (it.is_updated && !it.is_healthy);
    if members.len() != replicas || members.iter().any(is_blocking) {
        return None;
    }
    let broken = members.iter().rposition(|member| !member.is_healthy).map(Restart::Repair);
    broken.or_else(|| members.iter().rposition(|member| !member.is_updated).map(Restart::Roll))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Every state of three workers.
    fn states() -> impl Iterator<Item = Vec<RollMember>> {
        (0..512).map(|bits: u32| {
            let member = |bits: u32| RollMember {
                is_updated: bits & 1 != 0,
                is_healthy: bits & 6 == 2,
                is_terminating: bits & 4 != 0,
            };
            (0..3).map(|index| member(bits >> (3 * index))).collect()
        })
    }

    #[test]
    fn restarts_healthy_worker_only_if_all_are_healthy() {
        for members in states() {
            assert_eq!(next_restart(&members, 4), None, "a pod is missing: {members:?}");
            match next_restart(&members, 3) {
                Some(Restart::Roll(at)) => {
                    assert!(members.iter().all(|it| it.is_healthy) && !members[at].is_updated);
                }
                Some(Restart::Repair(at)) => {
                    assert!(!members[at].is_healthy && !members[at].is_updated);
                }
                None => {}
            }
        }
    }

    #[test]
    fn finishes_with_good_template_and_halts_with_bad_one() {
        let outdated = |members: &Vec<RollMember>| {
            members.iter().all(|member| !member.is_updated && !member.is_terminating)
        };
        for (start, is_healthy) in
            states().filter(outdated).flat_map(|it| [(it.clone(), true), (it, false)])
        {
            let mut members = start;
            while let Some(Restart::Repair(at) | Restart::Roll(at)) = next_restart(&members, 3) {
                members[at] = RollMember { is_updated: true, is_healthy, is_terminating: false };
            }
            let updated = members.iter().filter(|member| member.is_updated).count();
            assert_eq!(updated, if is_healthy { 3 } else { 1 }, "{members:?}");
        }
    }
}
