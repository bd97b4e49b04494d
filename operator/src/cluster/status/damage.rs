//! Reports damaged replicas, lost records and repairs. No I/O.

use barnabas_crds::condition::WARNING;
use barnabas_crds::{KafkaCluster, KafkaClusterStatus};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use crate::cluster::state::ClusterState;
use crate::reason::Reason;
use crate::tenant::{Warning, warn};
use crate::usage::Damage;

/// Maximum number of partitions or replicas named in a message.
const NAMES_MAX: usize = 5;

/// Puts damage first in the `Warning` condition. Keeps the last report while the damage is unknown.
pub(crate) fn report(
    status: &mut KafkaClusterStatus,
    cluster: &KafkaCluster,
    state: &ClusterState,
) {
    let before = cluster.status.as_ref().map_or_default(|it| it.conditions.as_slice());
    let is_damage =
        |it: &Condition| it.reason == Reason::RecordsLost || it.reason == Reason::ReplicasDamaged;
    // The bucket's report may have carried over the last warning.
    status.conditions.retain(|it| !is_damage(it));
    let Some(mut warnings) = warnings(state) else {
        if let Some(last) = before.iter().find(|it| is_damage(it)) {
            status.conditions.retain(|it| it.type_ != WARNING);
            status.conditions.push(last.clone());
        }
        return;
    };
    if !warnings.is_empty() {
        let others = status.conditions.extract_if(.., |it| it.type_ == WARNING);
        warnings.extend(others.filter_map(|it| {
            Some(Warning { reason: Reason::named(&it.reason)?, message: it.message })
        }));
        warn(&mut status.conditions, &warnings, before, state.observed.at);
    }
}

/// Returns `None` before the first sample, and while the brokers do not respond.
fn warnings(state: &ClusterState) -> Option<Vec<Warning>> {
    let live = state.live.as_ref().filter(|_| state.usage.at.is_some())?;
    let (mut lost, mut damaged) = (Vec::new(), Vec::new());
    // The sample may include replicas that have since been moved or deleted.
    for it in &live.partitions {
        let of = |id: &i32| state.usage.damage.get(&it.topic, it.index, *id);
        if it.replicas.iter().any(|id| of(id).is_lost) {
            lost.push(format!("{}-{}", it.topic, it.index));
        } else {
            let brokers = it.replicas.iter().filter(|id| of(id).is_damaged);
            damaged.extend(brokers.map(|id| replica_name(&it.topic, it.index, *id)));
        }
    }
    let lost = list(lost).map(|names| Warning {
        reason: Reason::RecordsLost,
        message: format!(
            "no replica has an intact copy of some records of {names}, so consumers and replica \
             moves stop there: see `barnabas partition skip-lost TOPIC --dry-run`"
        ),
    });
    let damaged = list(damaged).map(|names| Warning {
        reason: Reason::ReplicasDamaged,
        message: format!(
            "damaged records of {names} await their repair, and the other replicas are kept until \
             then: if this lasts, check that all brokers are up and have free space"
        ),
    });
    Some(lost.into_iter().chain(damaged).collect())
}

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
mod tests;
