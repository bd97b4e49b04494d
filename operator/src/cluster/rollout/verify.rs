//! Decides whether an updated node is healthy, has failed, or needs more time. No I/O.

use super::facts::{Facts, NodeFacts, Placement};
use super::record::{Level, Progress};
use super::round::Verdict;
use crate::reason::Reason;

const DEADLINE_SECONDS: i32 = 600;
/// A probe must fail this many times in a row, and for [`FAILING_SECONDS`].
const FAILED_ROUNDS: u32 = 3;
const FAILING_SECONDS: i64 = 10;
/// How long a problem must last if load or stale DNS records could explain it.
const TRANSIENT_SECONDS: i64 = 60;
/// The number of container restarts that counts as a crash loop.
const CRASHES_MAX: i32 = 2;
/// The number of interrupted soaks that fails a rollout.
const RELAPSES_MAX: u32 = 10;

/// Why a rollout failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Failure {
    pub reason: Reason,
    pub message: String,
}

impl Failure {
    pub(super) fn new(reason: Reason, message: String) -> Self {
        Self { reason, message }
    }
}

/// Fails if a node that was ready or starting normally before the rollout cannot start.
pub(super) fn starts(progress: &Progress, node: &NodeFacts) -> Result<(), Failure> {
    let could_start = progress.was_sound || progress.before >= Level::Ready;
    match &node.problem {
        Some((reason, message)) if node.is_stuck && could_start => {
            // The kubelet alternates between the two reasons.
            let reason =
                if *reason == Reason::ErrImagePull { Reason::ImagePullBackOff } else { *reason };
            Err(Failure::new(reason, message.clone()))
        }
        _ => Ok(()),
    }
}

/// Fails if a node keeps crashing or stays less healthy than before. `is_excused` stops the clock
/// while something other than the update could be the cause.
pub(super) fn health(
    progress: &mut Progress,
    id: i32,
    node: &NodeFacts,
    facts: &Facts,
    is_excused: bool,
) -> Result<(), Failure> {
    let crashes = node.crashes - progress.crashes_before;
    if crashes >= CRASHES_MAX && progress.before >= Level::Ready {
        let known = node.problem.clone().map(|(_, message)| message);
        let message = known.unwrap_or_else(|| format!("broker {id} crashed {crashes} times"));
        return Err(Failure::new(Reason::CrashLoopBackOff, message));
    }
    if node.level == Level::Unready {
        (progress.failing_since, progress.failed_rounds) = (None, 0);
    }
    let is_unknown = node.level == Level::Ready && !facts.is_observed;
    let has_new_problem = progress.was_sound
        && node.level == Level::Unready
        && progress.restarts
        && node.problem.is_some();
    if node.level >= progress.before && !has_new_problem || is_unknown {
        progress.unhealthy_since = None;
        return Ok(());
    }
    progress.relapses += u32::from(progress.passing_since.take().is_some() && !is_excused);
    let catches_up = node.lagging > 0 && progress.fewest_lagging.is_none_or(|it| node.lagging < it);
    if catches_up {
        progress.fewest_lagging = Some(node.lagging);
    }
    if is_excused || catches_up {
        progress.unhealthy_since = None;
        return Ok(());
    }
    let waited = facts.now - *progress.unhealthy_since.get_or_insert(facts.now);
    if progress.relapses >= RELAPSES_MAX || progress.relapses > 0 && waited >= TRANSIENT_SECONDS {
        let message = format!("broker {id} fell out of sync during the soak");
        return Err(Failure::new(Reason::OutOfSync, message));
    }
    // A quota may still count the previous pod, or a webhook may be restarting.
    let limit = if node.placement == Placement::Rejected { TRANSIENT_SECONDS } else { i64::MAX };
    let deadline = deadline(facts).min(limit);
    if waited < deadline {
        return Ok(());
    }
    let state = if node.level == Level::Unready { "ready" } else { "in sync" };
    Err(match node.problem.clone() {
        Some((reason, message)) => Failure { reason, message },
        None => Failure::new(
            Reason::ProgressDeadlineExceeded,
            format!("broker {id} was not {state} within progressDeadlineSeconds ({deadline})"),
        ),
    })
}

/// Records the verdict of a probe. Fails once probes have failed for long enough.
pub(super) fn probe(
    progress: &mut Progress,
    id: i32,
    verdict: Verdict<'_>,
    facts: &Facts,
    is_excused: bool,
) -> Result<(), Failure> {
    let (failure, limit) = match verdict {
        Verdict::Passed => {
            (progress.failing_since, progress.failed_rounds) = (None, 0);
            return Ok(());
        }
        Verdict::Failed(failure) if failure.is_transient => (failure, TRANSIENT_SECONDS),
        Verdict::Failed(failure) => (failure, FAILING_SECONDS),
        Verdict::Inconclusive(failure) => (failure, deadline(facts).max(TRANSIENT_SECONDS)),
    };
    progress.passing_since = None;
    let is_conclusive = matches!(verdict, Verdict::Failed(_));
    let is_first = is_conclusive && progress.failed_rounds == 0;
    if is_first || !is_conclusive && (is_excused || !facts.is_observed) {
        progress.failing_since = None;
    }
    progress.failed_rounds = if is_conclusive { progress.failed_rounds + 1 } else { 0 };
    let lasted = facts.now - *progress.failing_since.get_or_insert(facts.now);
    if lasted < limit || is_conclusive && progress.failed_rounds < FAILED_ROUNDS {
        return Ok(());
    }
    Err(Failure::new(
        Reason::ProbeFailed,
        format!("broker {id} failed the probe: {}", failure.message),
    ))
}

fn deadline(facts: &Facts) -> i64 {
    facts.settings.progress_deadline_seconds.unwrap_or(DEADLINE_SECONDS).into()
}
