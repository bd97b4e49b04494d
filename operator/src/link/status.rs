//! Computes the status of a KafkaClusterLink. No I/O.

use std::collections::BTreeMap;

use barnabas_crds::condition::READY;
use barnabas_crds::link::{CutoverSummary, LinkLag, LinkProblem, LinkTargetState};
use barnabas_crds::{KafkaClusterLink, KafkaClusterLinkStatus};
use barnabas_metadata::link::{
    LinkPhase, LinkState, LinkStatus, LinkWarning, Problem, Reason as ProblemReason,
};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};

use super::plan;
use crate::condition::{Health, truncate};
use crate::reason::Reason;
use crate::tenant::{Warning, warn};

/// Maximum number of listed problems, blockers or warnings per reason.
const LISTED_MAX: usize = 5;
/// How long a link is unready before a [`TRANSIENT`] problem stalls it.
const GRACE: SignedDuration = SignedDuration::from_mins(5);
/// Problems that often end without action. New credentials take a minute to reach the brokers.
const TRANSIENT: [ProblemReason; 7] = [
    ProblemReason::SourceUnreachable,
    ProblemReason::CredentialsInvalid,
    ProblemReason::SourceAccessDenied,
    ProblemReason::SourceTopicMissing,
    ProblemReason::NoTopics,
    ProblemReason::CopyUnavailable,
    ProblemReason::GroupSyncFailed,
];
/// Problems that do not keep the link from copying.
const HARMLESS: [ProblemReason; 2] =
    [ProblemReason::ConfigApprovalRequired, ProblemReason::GroupInUse];

/// The inputs of a status.
pub(super) struct StatusInputs<'a> {
    pub link: &'a KafkaClusterLink,
    pub before: &'a KafkaClusterLinkStatus,
    pub now: Timestamp,
}

impl StatusInputs<'_> {
    /// The status of a link that the brokers have not described.
    pub(super) fn unobserved(&self, health: &Health) -> KafkaClusterLinkStatus {
        KafkaClusterLinkStatus {
            observed_generation: self.link.metadata.generation,
            conditions: self.conditions(health),
            lag: None,
            problems: Vec::new(),
            blockers: Vec::new(),
            warnings: Vec::new(),
            ..self.before.clone()
        }
    }

    /// `failure` is why the operator could not apply all of the spec.
    pub(super) fn observed(
        &self,
        found: &LinkStatus,
        failure: Option<Health>,
    ) -> KafkaClusterLinkStatus {
        let mut conditions = self.conditions(&failure.unwrap_or_else(|| self.health(found)));
        warn(&mut conditions, &self.warnings(found), &self.before.conditions, self.now);
        let time = |ms: Option<i64>| Timestamp::from_second(ms? / 1000).ok().map(Time);
        let lag = LinkLag { records: found.lag_records, seconds: found.lag_ms.map(|it| it / 1000) };
        KafkaClusterLinkStatus {
            observed_generation: self.link.metadata.generation,
            conditions,
            state: Some(state_name(found.link.state()).to_owned()),
            source_cluster_id: found.link.source_cluster_id.clone(),
            topics: i32::try_from(found.topic_count).ok(),
            partitions: i32::try_from(found.partition_count).ok(),
            groups: i32::try_from(found.group_count).ok().filter(|_| found.is_observed),
            lag: lag.records.or(lag.seconds).is_some().then_some(lag),
            problems: listed(&found.problems),
            blockers: listed(&found.blockers),
            warnings: listed_warnings(&found.warnings),
            cutover: time(found.link.stopped_at_ms).map(|stopped| CutoverSummary {
                time: stopped,
                last_sync_time: time(found.link.synced_at_ms),
                last_offset_sync_time: time(found.offsets_synced_at_ms),
                missing_records: found.missing_records,
                late_records: found.late_records,
            }),
            state_at_restore: plan::state_at_restore(self.link, self.before, &found.link),
        }
    }

    fn conditions(&self, health: &Health) -> Vec<Condition> {
        let (before, generation) = (&self.before.conditions, self.link.metadata.generation);
        health.with_grace(before, self.now).conditions(before, generation, self.now)
    }

    fn health(&self, found: &LinkStatus) -> Health {
        let (stored, desired) = (&found.link, plan::definition(self.link));
        let is_stopped = stored.phase != LinkPhase::Mirroring;
        let sealing = "copying has stopped; the topics become writable once all are available";
        match stored.state() {
            LinkState::Promoted => Health::ready(Reason::Promoted, "the topics are writable"),
            LinkState::FailedOver => Health::ready(
                Reason::FailedOver,
                "the topics are writable, and may lack records: see status.cutover",
            ),
            LinkState::FailingOver => Health::reconciling(Reason::FailingOver, sealing),
            _ if is_stopped => Health::reconciling(Reason::Promoting, sealing),
            _ if stored.is_restored && self.link.spec.state != LinkTargetState::Paused => {
                Health::stalled(
                    Reason::Restored,
                    "the link was restored from a backup and is paused: set spec.state to Paused \
                     and then to Mirroring to resume, or to FailedOver",
                )
            }
            LinkState::Paused if self.link.spec.state == LinkTargetState::Paused => {
                Health::ready(Reason::Paused, "nothing is copied, and the topics are read-only")
            }
            _ if stored.is_deleted || stored.definition != desired => applying(),
            state => self.worst_problem(found).unwrap_or_else(|| progress(found, state)),
        }
    }

    fn worst_problem(&self, found: &LinkStatus) -> Option<Health> {
        let problems = found.problems.iter().filter(|it| !HARMLESS.contains(&it.reason));
        let worst = problems.min_by_key(|it| (TRANSIENT.contains(&it.reason), it.reason))?;
        let is_overdue = self.before.conditions.iter().any(|it| {
            it.type_ == READY
                && it.status == "False"
                && self.now.duration_since(it.last_transition_time.0) >= GRACE
        });
        Some(if TRANSIENT.contains(&worst.reason) && !is_overdue {
            Health::reconciling(worst.reason.into(), &worst.message)
        } else {
            Health::stalled(worst.reason.into(), &worst.message)
        })
    }

    fn warnings(&self, found: &LinkStatus) -> Vec<Warning> {
        let first = |reason: ProblemReason| {
            let problem = found.problems.iter().find(|it| it.reason == reason)?;
            Some(Warning { reason: reason.into(), message: truncate(&problem.message) })
        };
        let reasons = [ProblemReason::LateWrites, ProblemReason::ConfigApprovalRequired];
        let mut warnings: Vec<Warning> = reasons.into_iter().filter_map(first).collect();
        if found.link.phase != LinkPhase::Mirroring
            && matches!(self.link.spec.state, LinkTargetState::Mirroring | LinkTargetState::Paused)
        {
            let message = "a cut-over cannot be undone, so nothing is copied: to copy again, \
                           delete the topics and recreate this resource";
            warnings.push(Warning { reason: Reason::AlreadyCutOver, message: message.to_owned() });
        }
        warnings
    }
}

/// The health until the brokers describe the current spec.
pub(super) fn applying() -> Health {
    Health::reconciling(Reason::Applying, "waiting for the brokers to report on the link")
}

/// Whether more has changed than numbers and messages, which change all the time.
pub(super) fn is_urgent(before: &KafkaClusterLinkStatus, now: &KafkaClusterLinkStatus) -> bool {
    let summary = |status: &KafkaClusterLinkStatus| {
        let conditions = status.conditions.iter();
        let conditions = conditions.map(|it| [&it.type_, &it.status, &it.reason].map(String::from));
        (
            Vec::from_iter(conditions),
            [status.state.clone(), status.state_at_restore.clone()],
            (status.observed_generation, status.topics, status.cutover.is_some()),
        )
    };
    summary(before) != summary(now)
}

/// The value of `status.state`.
fn state_name(state: LinkState) -> &'static str {
    match state {
        LinkState::Mirroring => "Mirroring",
        LinkState::Paused => "Paused",
        LinkState::Promoting => "Promoting",
        LinkState::Promoted => "Promoted",
        LinkState::FailingOver => "FailingOver",
        LinkState::FailedOver => "FailedOver",
        LinkState::Deleted => "Deleted",
    }
}

fn progress(found: &LinkStatus, state: LinkState) -> Health {
    if state == LinkState::Promoting {
        let blocker = found.blockers.first().map(|it| it.message.as_str());
        Health::reconciling(
            Reason::Promoting,
            blocker.unwrap_or("checking that the copy is complete"),
        )
    } else if found.is_observed {
        Health::ready(Reason::Mirroring, "the topics are being copied, and are read-only")
    } else {
        applying()
    }
}

fn listed(problems: &[Problem]) -> Vec<LinkProblem> {
    let mut by_reason = BTreeMap::<ProblemReason, Vec<&Problem>>::new();
    for problem in problems {
        by_reason.entry(problem.reason).or_default().push(problem);
    }
    let listed = by_reason.into_values().flat_map(|all| all.into_iter().take(LISTED_MAX));
    listed.map(|it| entry(it.reason.as_str(), &it.subject, &it.message)).collect()
}

/// The brokers list the warnings of each reason together.
fn listed_warnings(warnings: &[LinkWarning]) -> Vec<LinkProblem> {
    let by_reason = warnings.chunk_by(|a, b| a.reason == b.reason);
    let listed = by_reason.flat_map(|all| all.iter().take(LISTED_MAX));
    listed.map(|it| entry(&it.reason, &it.subject, &it.message)).collect()
}

fn entry(reason: &str, subject: &str, message: &str) -> LinkProblem {
    LinkProblem {
        reason: reason.to_owned(),
        subject: (!subject.is_empty()).then(|| truncate(subject)),
        message: truncate(message),
    }
}
