//! The rollout state machine. No I/O.
//!
//! A reconciliation calls [`observe`], then [`probed`] if [`is_probe_due`], then [`expose`]. It
//! persists the record before it changes any node.

use barnabas_crds::cluster::{RolloutPhase, RolloutStatus};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use super::facts::{Facts, NodeFacts, Placement, Update};
use super::record::{Attempt, Level, Progress, Record, Stage};
use super::revision::GoodRevision;
use super::round::{Check, Round, Verdict, failures_of, verdict};
use super::verify::{self, Failure};
use crate::reason::Reason;

const SOAK_SECONDS: i32 = 15;
/// The bounds of the pause between probe rounds, which grows during a long soak.
const PROBE_PAUSE_SECONDS: (i64, i64) = (2, 60);
/// How often the baseline is renewed while the canary waits, for example for approval.
const BASELINE_SECONDS: i64 = 300;
/// How long a canary may delay the repair of other nodes.
const REPAIR_SECONDS: i64 = 30;
/// Leaves room for the next step in a condition message.
const MESSAGE_CHARS_MAX: usize = 500;

/// Returns the next record. There is none until all nodes have run one revision.
pub(super) fn observe(record: Option<Record>, facts: &Facts) -> Option<Record> {
    let running = facts.deployed.as_ref().filter(|_| facts.is_uniform);
    let Some(mut record) = record else {
        return running.map(|good| Record { good: good.clone(), attempt: None });
    };
    let Record { good, attempt } = &mut record;
    let is_good = good.revision.matches(&facts.request.revision);
    match attempt {
        Some(attempt) if is_good && attempt.request.is_some() => withdraw(attempt),
        Some(attempt) if is_good || attempt.serves(&facts.request) => step(attempt, good, facts),
        None if is_good => {}
        _ => *attempt = Some(start(attempt.take(), facts)),
    }
    if let Some(running) = running.filter(|it| is_good && it.revision.matches(&good.revision)) {
        // Follows added and removed pools.
        let supports_tls = good.supports_tls || running.supports_tls;
        *good = GoodRevision { supports_tls, ..running.clone() };
    }
    Some(record)
}

pub(super) fn is_probe_due(record: &Record, facts: &Facts) -> bool {
    let Some(attempt) = record.attempt.as_ref().filter(|it| it.is_advancing()) else {
        return false;
    };
    let is_new = attempt.report.phase == RolloutPhase::Canary && attempt.report.canary.is_none();
    if is_new || !facts.is_settled || attempt.nodes.is_empty() {
        return false;
    }
    let Some(probed_at) = attempt.probed_at else { return true };
    let (pause, (shortest, longest)) = (facts.now - probed_at, PROBE_PAUSE_SECONDS);
    if attempt.nodes.values().all(|it| it.stage == Stage::Waiting) {
        return pause >= BASELINE_SECONDS;
    }
    attempt.subjects().iter().any(|id| {
        let (progress, node) = (&attempt.nodes[id], &facts.nodes[id]);
        match progress.failing_since.or(progress.passing_since) {
            _ if node.level == Level::Unready => false,
            Some(since) => pause >= ((facts.now - since).abs() / 10).clamp(shortest, longest),
            // The node is probed before the rolling update can move on to the next one.
            None if can_pass(progress, node) => true,
            None => attempt.report.phase != RolloutPhase::Progressing && pause >= shortest,
        }
    })
}

/// Applies the results of a probe round.
pub(super) fn probed(record: &mut Record, facts: &Facts, round: &Round) {
    let Record { good, attempt: Some(attempt) } = record else { return };
    let is_first = attempt.probed_at.replace(facts.now).is_none();
    let subjects = attempt.subjects();
    if is_first || subjects.is_empty() {
        for (id, progress) in attempt.nodes.iter_mut().filter(|it| it.1.stage == Stage::Waiting) {
            progress.baseline = failures_of(round, *id).map(|(check, _)| check.clone()).collect();
        }
    }
    if subjects.is_empty() {
        return;
    }
    count(&mut attempt.report, round);
    let is_excused = is_excused(attempt, facts);
    let is_progressing = attempt.report.phase == RolloutPhase::Progressing;
    for (id, progress) in attempt.nodes.iter_mut().filter(|(id, _)| subjects.contains(id)) {
        let node = &facts.nodes[id];
        if node.level == Level::Unready {
            continue;
        }
        let verdict = verdict(round, *id, &progress.baseline, &subjects);
        if let Err(failure) = verify::probe(progress, *id, verdict, facts, is_excused) {
            return fail(attempt, good, facts, &failure);
        }
        if verdict != Verdict::Passed || !can_pass(progress, node) {
            continue;
        }
        // The soak starts when the node can serve clients.
        let start = facts.now + node.idle_seconds;
        let soaked = facts.now - *progress.passing_since.get_or_insert(start);
        if is_progressing || attempt.report.canary != Some(*id) {
            progress.stage = Stage::Verified;
        } else if facts.is_urgent
            || soaked >= facts.settings.soak_seconds.unwrap_or(SOAK_SECONDS).into()
        {
            (progress.stage, attempt.report.phase) = (Stage::Verified, RolloutPhase::Progressing);
        } else {
            attempt.report.phase = RolloutPhase::Soaking;
        }
    }
}

/// Records the nodes that are about to be restarted or reconfigured. The spec may change again
/// before the effect is observed.
pub(super) fn expose(record: &mut Record, now: i64, is_changed: impl Fn(i32) -> bool) {
    let Some(attempt) = record.attempt.as_mut().filter(|it| it.is_advancing()) else { return };
    // The wait for an approval or a maintenance window is not part of the rollout's duration.
    let is_waiting = attempt.nodes.values().all(|it| it.stage == Stage::Waiting);
    if is_waiting && attempt.nodes.keys().any(|id| is_changed(*id)) {
        attempt.report.start_time = Time(Timestamp::from_second(now).unwrap_or_default());
    }
    for (_, progress) in attempt.nodes.iter_mut().filter(|(id, _)| is_changed(**id)) {
        progress.stage = progress.stage.max(Stage::Exposed);
    }
}

fn can_pass(progress: &Progress, node: &NodeFacts) -> bool {
    node.update == Update::Current && node.level >= progress.expected()
}

fn count(report: &mut RolloutStatus, round: &Round) {
    for probe in round.values() {
        let has_failed = probe.failures.keys().any(|check| !matches!(check, Check::Connect(_)));
        report.probes += 1;
        report.failed_probes += i64::from(has_failed);
        report.longest_wait_milliseconds = report.longest_wait_milliseconds.max(probe.wait_ms);
    }
}

/// Starts a rollout. Nodes that an unfinished one changed keep their baseline, so that its damage
/// does not count as normal.
fn start(previous: Option<Attempt>, facts: &Facts) -> Attempt {
    let previous = previous.filter(|it| !it.nodes.is_empty());
    let metadata_version = previous.as_ref().and_then(|it| it.metadata_version);
    let mut nodes = previous.map_or_default(|it| it.nodes);
    for progress in nodes.values_mut() {
        progress.reset(progress.stage.min(Stage::Exposed));
    }
    nodes.retain(|_, it| it.stage == Stage::Exposed);
    let report = RolloutStatus {
        revision: facts.request.revision.id(),
        phase: RolloutPhase::Canary,
        canary: None,
        message: None,
        start_time: Time(Timestamp::from_second(facts.now).unwrap_or_default()),
        duration_seconds: None,
        probes: 0,
        failed_probes: 0,
        longest_wait_milliseconds: 0,
    };
    let request = Some(facts.request.clone());
    Attempt { request, report, reason: None, nodes, metadata_version, probed_at: None }
}

/// Handles a spec that returned to the good revision.
fn withdraw(attempt: &mut Attempt) {
    attempt.request = None;
    if attempt.report.phase != RolloutPhase::RolledBack {
        if attempt.has_failing_probe() {
            attempt.reason.get_or_insert_with(|| Reason::ProbeFailed.to_string());
        }
        attempt.report.message.get_or_insert_with(|| "the spec was reverted".to_owned());
        (attempt.report.phase, attempt.report.duration_seconds) = (RolloutPhase::RollingBack, None);
    }
}

fn step(attempt: &mut Attempt, good: &mut GoodRevision, facts: &Facts) {
    attempt.nodes.retain(|id, _| facts.nodes.contains_key(id));
    if !facts.is_settled {
        return;
    }
    if attempt.report.phase == RolloutPhase::RollingBack {
        return roll_back(attempt, good, facts);
    }
    if !attempt.is_advancing() {
        return;
    }
    attempt.metadata_version = attempt.metadata_version.or(facts.metadata_version);
    track(attempt, good, facts);
    if let Err(failure) = check(attempt, good, facts) {
        return fail(attempt, good, facts, &failure);
    }
    if attempt.report.phase != RolloutPhase::Progressing {
        return choose_canary(attempt, good, facts);
    }
    let is_done = attempt.nodes.values().all(|it| {
        // A node that was already down has no bearing on a dynamic config.
        let is_exempt = it.stage == Stage::Updated && !it.restarts && it.before == Level::Unready;
        it.stage == Stage::Verified || is_exempt
    });
    if let Some(mut deployed) = facts.deployed.clone().filter(|_| is_done) {
        // A pool that was added meanwhile is recorded once its nodes are ready.
        if deployed.revision.pools.keys().any(|pool| good.revision.pools.contains_key(pool)) {
            deployed.revision.pools.retain(|pool, _| good.revision.pools.contains_key(pool));
        }
        *good = deployed;
        attempt.request = None;
        end(attempt, RolloutPhase::Succeeded, facts);
    }
}

fn is_affected(node: &NodeFacts, good: &GoodRevision, facts: &Facts) -> bool {
    good.revision.differs_for(&facts.request.revision, &node.pool)
}

/// Records which nodes await the candidate and which have received it.
fn track(attempt: &mut Attempt, good: &GoodRevision, facts: &Facts) {
    for (id, node) in &facts.nodes {
        let is_outdated = matches!(node.update, Update::NeedsRestart | Update::NeedsConfig);
        // A new or recreated pod starts with the candidate, ahead of the canary.
        let is_early = !is_outdated
            && node.level == Level::Unready
            && node.placement != Placement::Unplaced
            && good.revision.restarts(&facts.request.revision, &node.pool);
        if is_early || is_outdated && is_affected(node, good, facts) {
            // A node that missed the baseline round takes over the results of another.
            let baseline = attempt.nodes.values().next().map(|it| it.baseline.clone());
            let before = if is_early && node.placement != Placement::Lost {
                Level::Ready
            } else {
                Level::Unready
            };
            let new = Progress {
                baseline: baseline.unwrap_or_default(),
                before,
                restarts: is_early,
                ..Progress::default()
            };
            attempt.nodes.entry(*id).or_insert(new);
        }
        let Some(progress) = attempt.nodes.get_mut(id) else { continue };
        progress.restarts |= node.update == Update::NeedsRestart;
        match (node.update, progress.stage) {
            (Update::NeedsRestart | Update::NeedsConfig, Stage::Waiting) => {
                progress.before = node.level;
                progress.was_sound =
                    node.placement == Placement::Placed && !node.is_stuck && node.crashes == 0;
            }
            // A later restart has another cause, such as the migration to TLS.
            (Update::NeedsRestart | Update::Replacing, Stage::Verified) => {}
            (Update::Replacing, Stage::Waiting) if !progress.restarts => {}
            (Update::NeedsRestart | Update::Replacing, _) => progress.reset(Stage::Exposed),
            // A new pod is watched even before it has its dynamic configs, since it may not start.
            (Update::NeedsConfig, stage) if !progress.restarts || stage == Stage::Verified => {
                progress.reset(Stage::Exposed);
            }
            (_, Stage::Waiting | Stage::Exposed) => {
                progress.reset(Stage::Updated);
                (progress.updated_at, progress.crashes_before) = (facts.now, node.crashes);
            }
            _ => {}
        }
    }
}

/// Whether something other than the update could make the updated nodes unhealthy.
fn is_excused(attempt: &Attempt, facts: &Facts) -> bool {
    let subjects = attempt.subjects();
    let mut others = facts.nodes.iter().filter(|(id, _)| !subjects.contains(id));
    // All brokers depend on a sole controller, so their state is no excuse for it.
    let mut controllers = facts.nodes.iter().filter(|(_, node)| node.rank.0);
    facts.has_stale_dns
        || others.any(|(_, node)| node.level == Level::Unready)
            && !controllers.all(|(id, _)| subjects.contains(id))
}

fn check(attempt: &mut Attempt, good: &GoodRevision, facts: &Facts) -> Result<(), Failure> {
    if let Some((reason, message)) = &facts.rejection {
        return Err(Failure::new(*reason, message.clone()));
    }
    let is_excused = is_excused(attempt, facts);
    for (id, progress) in attempt.nodes.iter_mut().filter(|it| it.1.stage >= Stage::Updated) {
        let node = &facts.nodes[id];
        if awaits_capacity(node, good, facts) {
            progress.unhealthy_since = None;
            continue;
        }
        match verify::starts(progress, node) {
            // The revision is not to blame if a verified pod cannot be rescheduled.
            Err(failure)
                if progress.stage == Stage::Verified
                    && failure.reason != Reason::CrashLoopBackOff => {}
            result => result?,
        }
        if progress.stage == Stage::Updated {
            verify::health(progress, *id, node, facts, is_excused)?;
        }
    }
    Ok(())
}

/// Whether a pod could not be scheduled with the good revision either, for example because its
/// volume is on a cordoned or deleted Kubernetes node.
fn awaits_capacity(node: &NodeFacts, good: &GoodRevision, facts: &Facts) -> bool {
    matches!(node.problem, Some((Reason::Unschedulable, _)))
        && facts.deployed.as_ref().is_some_and(|it| good.schedules_like(it, &node.pool))
}

/// Selects the one node that may be updated, or ends the canary phase if no node can serve as one.
fn choose_canary(attempt: &mut Attempt, good: &GoodRevision, facts: &Facts) {
    let is_eligible = |id: &i32| {
        attempt.nodes.get(id).is_some_and(|it| it.stage != Stage::Verified)
            && is_affected(&facts.nodes[id], good, facts)
    };
    let current = attempt.report.canary.filter(is_eligible);
    if let Some(id) = current.filter(|id| attempt.nodes[id].stage == Stage::Updated) {
        // During an outage, a repaired node may be unable to recover until others are repaired too.
        let (progress, node) = (&attempt.nodes[&id], &facts.nodes[&id]);
        let is_damaged = |(other, it): (&i32, &Progress)| {
            let level = facts.nodes[other].level;
            *other != id
                && (it.stage == Stage::Exposed && level < it.before
                    || level == Level::Unready && progress.before == Level::Unready)
        };
        let is_overdue = facts.now - progress.updated_at >= REPAIR_SECONDS;
        if is_overdue && node.level < progress.expected() && attempt.nodes.iter().any(is_damaged) {
            attempt.report.phase = RolloutPhase::Progressing;
        }
        return;
    }
    // The rolling update's order keeps an unhealthy node from blocking its own repair.
    let is_degraded = facts.nodes.values().any(|node| node.level < Level::InSync);
    let repair = facts.next_restart.filter(|_| is_degraded);
    // A node that is down cannot try a dynamic config.
    let is_unfit =
        |id: &i32| !attempt.nodes[id].restarts && facts.nodes[id].level == Level::Unready;
    let best = attempt.nodes.keys().copied().filter(is_eligible).min_by_key(|id| {
        let node = &facts.nodes[id];
        (is_unfit(id), attempt.nodes[id].stage == Stage::Waiting, !node.is_broker, node.rank)
    });
    let is_active = |id: &i32| facts.nodes[id].rank.1 && attempt.nodes[id].stage == Stage::Waiting;
    let next = repair.or(current.filter(|id| !is_active(id) && !is_unfit(id))).or(best);
    attempt.report.canary = next;
    attempt.report.phase = RolloutPhase::Canary;
    if best.is_none() && (facts.is_observed || !attempt.nodes.is_empty()) {
        (attempt.report.canary, attempt.report.phase) = (None, RolloutPhase::Progressing);
    }
}

fn fail(attempt: &mut Attempt, good: &GoodRevision, facts: &Facts, failure: &Failure) {
    let message = shorten(&failure.message);
    attempt.reason = Some(failure.reason.to_string());
    match obstacle(attempt, good, facts) {
        Some(obstacle) => stop(attempt, facts, format!("{message}; {obstacle}")),
        None => {
            attempt.report.message = Some(message);
            attempt.report.phase = RolloutPhase::RollingBack;
        }
    }
}

fn shorten(message: &str) -> String {
    message.chars().take(MESSAGE_CHARS_MAX).collect()
}

/// Returns why the good revision must not be restored.
fn obstacle(attempt: &Attempt, good: &GoodRevision, facts: &Facts) -> Option<&'static str> {
    let changes_image = good.revision.image != facts.request.revision.image;
    let versions = attempt.metadata_version.zip(facts.metadata_version);
    if changes_image && versions.is_some_and(|(before, now)| now > before) {
        Some("the previous image may not support the raised metadata.version")
    } else if facts.settings.auto_rollback == Some(false) && !facts.is_urgent {
        Some("autoRollback is false")
    } else {
        None
    }
}

fn roll_back(attempt: &mut Attempt, good: &GoodRevision, facts: &Facts) {
    let candidate_runs = matches!(
        attempt.failure(),
        Some(Reason::ProbeFailed | Reason::OutOfSync | Reason::ProgressDeadlineExceeded)
    );
    let may_return = candidate_runs && good.revision.image != facts.request.revision.image;
    let mut is_done = true;
    for (id, progress) in attempt.nodes.iter().filter(|(_, it)| it.stage > Stage::Waiting) {
        let node = &facts.nodes[id];
        let is_restored = node.update == Update::Current;
        if is_restored
            && may_return
            && let Err(failure) = verify::starts(progress, node)
        {
            // The previous image may be unable to read what the candidate wrote.
            let cause = attempt.report.message.take().unwrap_or_default();
            let message = format!("{cause}; with the previous image, {}", failure.message);
            return stop(attempt, facts, shorten(&message));
        }
        is_done &= is_restored && node.level >= progress.before.min(Level::Ready);
    }
    if is_done {
        end(attempt, RolloutPhase::RolledBack, facts);
    }
}

/// Ends a rollout without a rollback.
fn stop(attempt: &mut Attempt, facts: &Facts, message: String) {
    attempt.report.message = Some(message);
    attempt.request = Some(facts.request.clone());
    end(attempt, RolloutPhase::Failed, facts);
}

fn end(attempt: &mut Attempt, phase: RolloutPhase, facts: &Facts) {
    let report = &mut attempt.report;
    report.phase = phase;
    report.duration_seconds = Some((facts.now - report.start_time.0.as_second()).max(0));
    if phase != RolloutPhase::Failed {
        attempt.nodes.clear();
    }
}

#[cfg(test)]
mod tests;
