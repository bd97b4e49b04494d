//! Reports repairs. No I/O.

use crate::usage::Damage;

/// Maximum number of replicas named in a note.
const NAMES_MAX: usize = 5;

/// The note of an Event for the repairs between two samples. Most damage is found and repaired
/// between them, and so never reaches the condition.
pub(crate) fn repairs(before: &Damage, now: &Damage) -> Option<String> {
    // A lower count is that of a restarted broker.
    let repaired = now.iter().filter(|(topic, index, broker, it)| {
        it.repairs > 0 && it.repairs != before.get(topic, *index, *broker).repairs
    });
    let names = repaired.map(|(topic, index, broker, _)| replica_name(topic, index, broker));
    Some(format!("repaired damaged segments of {}", list(names.collect())?))
}

fn replica_name(topic: &str, index: i32, broker: i32) -> String {
    format!("{topic}-{index} on broker {broker}")
}

fn list(mut names: Vec<String>) -> Option<String> {
    names.sort_unstable();
    let more = names.len().saturating_sub(NAMES_MAX);
    names.truncate(NAMES_MAX);
    names.extend((more > 0).then(|| format!("and {more} more")));
    (!names.is_empty()).then(|| names.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::usage::ReplicaDamage;

    fn repaired(repairs: i32) -> Damage {
        let mut damage = Damage::default();
        damage.insert("t", 0, 1, ReplicaDamage { repairs, ..Default::default() });
        damage
    }

    #[test]
    fn reports_each_repair_once() {
        let note = "repaired damaged segments of t-0 on broker 1";
        for (before, now, is_new) in [(0, 1, true), (1, 1, false), (3, 0, false), (3, 1, true)] {
            let found = repairs(&repaired(before), &repaired(now));
            assert_eq!(found.as_deref(), is_new.then_some(note), "{before} to {now}");
        }
    }
}
