//! Describes a rollout in conditions and Events. No I/O.

use barnabas_crds::cluster::{RolloutPhase, RolloutStatus};
use kube::runtime::events::EventType;

use super::record::{Attempt, Record};
use crate::cluster::spec::rollout::RETRY;
use crate::condition::Health;
use crate::reason::Reason;

/// The maximum number of changed fields that a message names.
const CHANGES_MAX: usize = 4;

/// Adds the state of the rollout to `health`.
pub(super) fn explain(mut health: Health, record: &Record) -> Health {
    let Some(attempt) = &record.attempt else { return health };
    let RolloutStatus { phase, revision, message, .. } = &attempt.report;
    let cause = message.as_deref().unwrap_or_default();
    let reason = attempt.failure().unwrap_or(Reason::ContainerFailed);
    let ongoing = if attempt.nodes.values().any(|it| it.restarts) {
        Reason::RollingUpdate
    } else {
        Reason::Verifying
    };
    let stalled = |outcome: &str| {
        format!(
            "{cause}; the change to {} {outcome}: correct the spec, or set the annotation {RETRY} \
             to a new value to try again",
            changes(record, attempt)
        )
    };
    let note = match phase {
        RolloutPhase::Succeeded => return health,
        RolloutPhase::RolledBack if attempt.request.is_none() => return health,
        RolloutPhase::Failed => {
            return health.with_failure(Health::stalled(reason, stalled("was not rolled back")));
        }
        RolloutPhase::RolledBack => stalled("was rolled back"),
        RolloutPhase::RollingBack => format!("rolling back revision {revision}: {cause}"),
        _ => match attempt.subjects().first() {
            None => {
                return health.or_reconciling(ongoing, format!("rolling out revision {revision}"));
            }
            Some(id) if attempt.has_failing_probe() => format!("the probe of node {id} is failing"),
            Some(id) if *phase == RolloutPhase::Soaking => format!("canary {id} is soaking"),
            Some(id) => format!("verifying node {id}"),
        },
    };
    health.message = format!("{}; {note}", health.message);
    if *phase == RolloutPhase::RolledBack {
        health.or_stalled(reason, note)
    } else {
        health.or_reconciling(ongoing, note)
    }
}

/// Returns the type, reason and note of the Event for a change of phase.
pub(super) fn event(
    before: Option<&Record>,
    record: &Record,
) -> Option<(EventType, &'static str, String)> {
    let report = &record.attempt.as_ref()?.report;
    if before?.attempt.as_ref()?.report.phase == report.phase {
        return None;
    }
    let (type_, reason) = match report.phase {
        RolloutPhase::Succeeded => (EventType::Normal, "RolloutSucceeded"),
        RolloutPhase::RollingBack => (EventType::Warning, "RollingBack"),
        RolloutPhase::RolledBack => (EventType::Warning, "RolledBack"),
        RolloutPhase::Failed => (EventType::Warning, "RolloutFailed"),
        RolloutPhase::Canary | RolloutPhase::Soaking | RolloutPhase::Progressing => return None,
    };
    let figures = report.duration_seconds.map(|seconds| {
        format!(
            "took {seconds} s, {} of {} probes failed, longest wait {} ms",
            report.failed_probes, report.probes, report.longest_wait_milliseconds
        )
    });
    let parts: Vec<String> = figures.into_iter().chain(report.message.clone()).collect();
    Some((type_, reason, format!("revision {}: {}", report.revision, parts.join("; "))))
}

fn changes(record: &Record, attempt: &Attempt) -> String {
    let request = attempt.request.iter();
    let all: Vec<String> =
        request.flat_map(|it| it.revision.changes(&record.good.revision)).collect();
    match all.split_at_checked(CHANGES_MAX) {
        Some((first, rest @ [_, ..])) => format!("{} and {} more", first.join(", "), rest.len()),
        _ => all.join(", "),
    }
}
