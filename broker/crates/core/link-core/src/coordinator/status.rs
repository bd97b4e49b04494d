//! Adds measurements to a link's stored status.

use std::collections::BTreeMap;

use barnabas_metadata::link::{LinkStatus, Problem, Reason, TopicAccess};

use super::observation::Observation;
use super::progress::ProgressByTopic;
use super::round::{Copies, Round, problem};

const PROBLEMS_PER_REASON: usize = 10;

/// Sets the offsets and the lag. A total is unknown if any of its parts is.
pub(super) fn add_lag(
    status: &mut LinkStatus,
    round: &Round<'_>,
    copies: &Copies<'_>,
    progress: &ProgressByTopic,
    source: Option<&Observation>,
) {
    for topic in &mut status.topics {
        let Some(copy) = copies.get(topic.name.as_str()) else { continue };
        let Some(progress) = progress.get(&copy.linked.topic_id) else { continue };
        let partitions = topic.partitions.iter_mut().zip(&copy.partitions);
        for (index, (partition, report)) in partitions.enumerate() {
            partition.source_end = progress.source_end(copy, index);
            partition.copied_end = report.map(|report| report.committed);
        }
        let lags = topic.partitions.iter().map(|it| Some((it.source_end? - it.copied_end?).max(0)));
        let observed = source.and_then(|source| copy.source(source));
        let is_current = observed.is_some_and(|it| it.ends.iter().all(Option::is_some));
        topic.lag_records = total(lags, i64::saturating_add).filter(|_| is_current);
        let reported = total(copy.partitions.iter().map(|report| (*report)?.lag_ms), i64::max);
        let caught_up_ms = progress.caught_up_ms.or(round.link.synced_at_ms);
        let age_ms = caught_up_ms.map(|at_ms| (round.wall_ms - at_ms).max(0));
        let is_copying = source.is_some_and(|source| copy.is_verified(source));
        topic.lag_ms = if is_copying { reported.or(age_ms) } else { age_ms.or(reported) };
    }
    if !status.topics.is_empty() {
        let topics = status.topics.iter().filter(|it| it.access != TopicAccess::Released);
        status.lag_records = total(topics.clone().map(|it| it.lag_records), i64::saturating_add);
        status.lag_ms = total(topics.map(|it| it.lag_ms), i64::max);
    }
}

/// Sorts problems, drops repetitions, and counts those beyond the limit of each reason.
pub(super) fn bounded<'a>(problems: impl Iterator<Item = &'a Problem>) -> Vec<Problem> {
    let mut reasons: BTreeMap<Reason, BTreeMap<(&str, &str), &Problem>> = BTreeMap::new();
    for it in problems {
        // Each config of a topic needs its own approval.
        let is_distinct = it.reason == Reason::ConfigApprovalRequired;
        let key = (it.subject.as_str(), if is_distinct { it.message.as_str() } else { "" });
        reasons.entry(it.reason).or_default().entry(key).or_insert(it);
    }
    let mut shown = Vec::new();
    for (reason, problems) in reasons {
        let omitted = problems.len().saturating_sub(PROBLEMS_PER_REASON);
        shown.extend(problems.into_values().take(PROBLEMS_PER_REASON).cloned());
        if omitted > 0 {
            shown.push(problem(reason, "", format!("And {omitted} more with this reason.")));
        }
    }
    shown
}

fn total(mut parts: impl Iterator<Item = Option<i64>>, add: fn(i64, i64) -> i64) -> Option<i64> {
    parts.try_fold(0, |total, part| Some(add(total, part?)))
}
