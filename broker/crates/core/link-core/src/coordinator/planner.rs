//! Turns the observations of a round into steps, offsets and a status.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use barnabas_metadata::Image;
use barnabas_metadata::link::{
    CutoverKind, GroupOffsets, Link, LinkPhase, LinkState, LinkStatus, LinkStep, Problem, Reason,
    Selection, SyncOutcome, TopicAccess, TopicChange, TopicStep,
};

use super::groups::GroupSync;
use super::late_writes::LateWrites;
use super::observation::{Observation, Query, Relation, Survey};
use super::positions::{LostPositions, floors};
use super::progress::ProgressByTopic;
use super::promotion::{Promotion, group_blockers, link_blockers};
use super::round::{Copies, Round, TopicCopy, problem};
use super::{cutover, shares, status, topics};

/// The pause between rounds. It grows by 1 ms for every [`PARTITIONS_PER_MS`] partitions.
const ROUND_MS: i64 = 1_000;
const PARTITIONS_PER_MS: i64 = 20;
/// The pause between the rounds of a cut-over.
const CUTOVER_ROUND_MS: i64 = 100;
/// A cut-over that takes longer is waiting for a broker, and is polled at the normal pace.
const CUTOVER_MS: i64 = 30_000;
/// The interval of surveys. It grows by 2 ms for every topic and group.
const SURVEY_MS: i64 = 5_000;
/// The backoff for a topic that could not be added.
const RETRY_MS: i64 = 5_000;
const SYNCED_MS: i64 = 60_000;
const LATE_WRITES_WATCH_MS: i64 = 24 * 3_600_000;

/// The outcome of a round.
#[derive(Debug)]
pub struct Plan {
    /// Stored first, and followed by [`Planner::offsets_stored`].
    pub offsets: Option<Vec<GroupOffsets>>,
    /// Stored next. The outcome does not matter, because each survey repeats them.
    pub floors: Vec<GroupOffsets>,
    /// The groups whose copied offsets may expire. The outcome does not matter.
    pub gone: Vec<GroupOffsets>,
    /// Sent in order. If one fails, the rest is dropped and [`Planner::reset`] follows.
    pub steps: Vec<LinkStep>,
    /// The status, with topics.
    pub status: LinkStatus,
    /// The time until the next round.
    pub pause_ms: i64,
}

/// The coordinator of one link.
#[derive(Debug, Default)]
pub struct Planner {
    progress: ProgressByTopic,
    survey: Survey,
    /// The number of selected groups at the last survey, whether they belong to the link or not.
    surveyed_groups: usize,
    next_survey_ms: Option<i64>,
    /// The selected topics at the last survey.
    discovered: BTreeSet<String>,
    /// The patterns that selected them.
    selection: Selection,
    group_blockers: Vec<Problem>,
    lost: LostPositions,
    groups: GroupSync,
    promotion: Promotion,
    /// When and why each topic's last change was rejected.
    rejected: BTreeMap<String, (i64, Problem)>,
    synced_at_ms: Option<i64>,
    /// The offsets' time in the last [`LinkStep::Synced`].
    sent_offsets_at_ms: Option<i64>,
    late_writes: LateWrites,
}

impl Planner {
    /// Whether a link still needs a coordinator.
    #[must_use]
    pub fn is_needed(link: &Link, wall_ms: i64) -> bool {
        match link.phase {
            LinkPhase::Stopping(_) => true,
            LinkPhase::Mirroring => !link.is_deleted,
            LinkPhase::Finished(_) => {
                !link.is_deleted
                    && link
                        .stopped_at_ms
                        .is_some_and(|at_ms| wall_ms - at_ms < LATE_WRITES_WATCH_MS)
            }
        }
    }

    /// What to read from the source, if anything.
    #[must_use]
    pub fn query(&self, image: &Image, link: &Link, now_ms: i64) -> Option<Query> {
        let linked = image.links.topics_of(&link.name);
        // A restore can return a link with released topics to the mirroring phase.
        let linked = linked.filter(|it| it.is_read_only() || link.phase != LinkPhase::Mirroring);
        let linked =
            linked.filter_map(|it| Some(image.topics.by_id(it.topic_id)?.name.to_string()));
        match link.state() {
            LinkState::Promoted | LinkState::FailedOver if !link.is_restored => {
                Some(Query { topics: linked.collect(), needs_discovery: true, needs_survey: false })
            }
            LinkState::Mirroring | LinkState::Promoting if link.phase == LinkPhase::Mirroring => {
                let needs_survey =
                    self.promotion != Promotion::Waiting || self.next_survey_ms <= Some(now_ms);
                let literal = link.definition.topics.include.iter().filter(|it| !it.contains('*'));
                let discovered = self.discovered.iter().filter(|_| !needs_survey);
                let names = linked.chain(literal.chain(discovered).cloned());
                let topics = names.filter(|name| link.definition.selects_topic(name)).collect();
                Some(Query { topics, needs_discovery: needs_survey, needs_survey })
            }
            _ => None,
        }
    }

    /// Plans a round. `observed` is the result of [`Planner::query`].
    pub fn plan(
        &mut self,
        round: &Round<'_>,
        observed: Option<Result<Observation, Problem>>,
    ) -> Plan {
        let (link, copies) = (round.link, round.copies());
        let mut observed = observed.map(|result| result.and_then(|source| pinned(link, source)));
        if let Some(Ok(Observation { survey: Some(survey), .. })) = &mut observed {
            self.surveyed_groups = survey.groups.len();
            survey.groups.retain(|_, group| group.relation() != Relation::Unrelated);
            shares::advance_drained(round, &copies, &self.progress, survey);
        }
        let source = observed.as_ref().and_then(|result| result.as_ref().ok());
        let mut before = take(&mut self.progress);
        for copy in copies.values().filter(|copy| copy.linked.access != TopicAccess::Released) {
            let mut progress = before.remove(&copy.linked.topic_id).unwrap_or_default();
            progress.update(round, copy, source);
            self.progress.insert(copy.linked.topic_id, progress);
        }
        let status = LinkStatus::stored(round.image, link, true);
        let (floors, gone, steps) = (Vec::new(), Vec::new(), Vec::new());
        let mut plan = Plan { offsets: None, floors, gone, steps, status, pause_ms: ROUND_MS };
        match link.phase {
            LinkPhase::Mirroring if link.state() == LinkState::FailingOver => {
                let offsets_at_ms = self.groups.synced_at_ms;
                let synced = self.synced_at_ms.take();
                plan.steps.extend(synced.map(|at_ms| LinkStep::Synced { at_ms, offsets_at_ms }));
                plan.steps.push(LinkStep::Stop(CutoverKind::Failover));
                plan.pause_ms = CUTOVER_ROUND_MS;
            }
            LinkPhase::Mirroring => {
                self.mirror(round, &copies, observed.as_ref(), &mut plan);
                status::add_lag(&mut plan.status, round, &copies, &self.progress, source);
            }
            LinkPhase::Stopping(kind) => {
                let blockers = &mut plan.status.blockers;
                plan.steps = cutover::steps(&copies, &self.progress, kind, blockers);
                blockers.extend(take(&mut self.rejected).into_values().map(|(_, cause)| cause));
                plan.status.problems.extend(copies.values().filter_map(TopicCopy::unavailability));
                if link.stopped_at_ms.is_some_and(|at_ms| round.wall_ms - at_ms < CUTOVER_MS) {
                    plan.pause_ms = CUTOVER_ROUND_MS;
                }
            }
            LinkPhase::Finished(_) => {
                if let Some(source) = source {
                    let is_new =
                        |it: &str| self.selection.matches(it) && !self.discovered.contains(it);
                    self.late_writes.observe(round, &copies, source, is_new);
                }
                plan.steps.extend(self.late_writes.report(&mut plan.status, round.now_ms));
                plan.pause_ms = SURVEY_MS;
            }
        }
        plan.pause_ms += count(plan.status.partition_count) / PARTITIONS_PER_MS;
        self.complete(&mut plan.status);
        plan
    }

    /// Records the outcome of [`Plan::offsets`], one for each group.
    pub fn offsets_stored(&mut self, groups: &[String], outcomes: &[SyncOutcome]) {
        let had_failed = self.groups.has_failed();
        self.groups.record(groups, outcomes);
        // The first write of a cluster creates its offsets topic, and fails while that loads.
        if self.groups.has_failed() && !had_failed {
            self.next_survey_ms = None;
        }
    }

    /// Records the topic changes that were rejected.
    pub fn topics_rejected(&mut self, problems: Vec<Problem>, now_ms: i64) {
        self.rejected.extend(problems.into_iter().map(|it| (it.subject.clone(), (now_ms, it))));
    }

    /// Abandons the work in progress, after a failed step or a change of the link.
    pub fn reset(&mut self) {
        self.promotion = Promotion::Waiting;
        self.groups.snapshot = None;
        self.next_survey_ms = None;
    }

    fn complete(&self, status: &mut LinkStatus) {
        status.is_observed = true;
        status.group_count = self.survey.groups.len();
        status.offsets_synced_at_ms = self.groups.synced_at_ms.or(status.offsets_synced_at_ms);
        status.warnings.extend_from_slice(&self.survey.warnings);
        status.warnings.extend_from_slice(&self.lost.warnings);
        status.problems = status::bounded(status.problems.iter());
        status.blockers = status::bounded(status.blockers.iter());
    }

    fn mirror(
        &mut self,
        round: &Round<'_>,
        copies: &Copies<'_>,
        observed: Option<&Result<Observation, Problem>>,
        plan: &mut Plan,
    ) {
        // Every early return restarts the promotion.
        let promotion = take(&mut self.promotion);
        let status = &mut plan.status;
        status.problems.extend(copies.values().filter_map(|it| topics::stop_cause(round, it)));
        let Some(Ok(source)) = observed else {
            self.groups.stalled_ms.clear();
            let changes = copies.values().filter_map(|copy| {
                let progress = self.progress.get(&copy.linked.topic_id)?;
                Some(copy.change(topics::local_step(round, copy, progress)?))
            });
            let mut changes = Vec::from_iter(changes);
            self.back_off(&mut changes, round.now_ms, &mut status.problems);
            plan.steps = cutover::batches(&changes);
            status.problems.extend(observed.and_then(|result| result.as_ref().err()).cloned());
            status.blockers.clone_from(&status.problems);
            if observed.is_none() {
                let message = "The link is paused, so the source is not observed. Resume the link.";
                status.blockers.push(problem(Reason::Lagging, "", message));
            }
            return;
        };
        if round.link.source_cluster_id.is_none() {
            plan.steps.push(LinkStep::Pin { source_cluster_id: source.cluster_id.clone() });
            status.blockers.push(problem(Reason::Lagging, "", "The link has not started yet."));
            return;
        }
        self.remember(round, copies, source);
        let reported = round.reports.iter().flat_map(|report| &report.problems);
        status.problems.extend(source.problems.iter().chain(reported).cloned());
        let mut changes = self.additions(round, copies, source, status);
        changes.extend(copies.values().filter_map(|it| self.follow(round, it, source, status)));
        self.back_off(&mut changes, round.now_ms, &mut status.problems);
        plan.steps = cutover::batches(&changes);
        plan.steps.extend(self.synced_step(round, copies, source));
        if promotion != Promotion::Waiting {
            self.groups.snapshot = None;
        }
        plan.offsets = self.groups.advance(round, copies, &self.progress, source, &status.problems);
        if let Some(survey) = &source.survey {
            plan.floors = floors(copies, survey, plan.offsets.as_deref().unwrap_or_default());
            plan.gone = survey.gone.iter().cloned().map(gone).collect();
        }
        status.problems.extend(self.survey.problems.iter().chain(&self.groups.problems).cloned());
        let blocking = status.problems.iter().filter(|it| it.reason != Reason::GroupInUse);
        status.blockers.extend(blocking.chain(&self.group_blockers).cloned());
        status.blockers.extend(self.groups.blockers.iter().chain(&self.lost.blocker).cloned());
        status.problems.extend(self.lost.blocker.clone().filter(|_| self.lost.is_certain));
        status.blockers.extend(link_blockers(round, copies));
        if round.link.state() == LinkState::Promoting && status.blockers.is_empty() {
            let synced = source.survey.as_ref().filter(|_| plan.offsets.is_some());
            let (next, step) = promotion.next(synced);
            if step.is_some() {
                // The offsets are stored in the round between Claim and Stop.
                plan.offsets = None;
            }
            self.promotion = next;
            plan.steps.extend(step);
            plan.pause_ms = CUTOVER_ROUND_MS;
        }
    }

    fn remember(&mut self, round: &Round<'_>, copies: &Copies<'_>, source: &Observation) {
        let Some(survey) = &source.survey else { return };
        let interval_ms = SURVEY_MS + 2 * count(source.topics.len() + self.surveyed_groups);
        let divisor = if round.link.state() == LinkState::Promoting { 4 } else { 1 };
        self.next_survey_ms = Some(round.now_ms + interval_ms / divisor);
        self.discovered = source.topics.keys().cloned().collect();
        self.selection.clone_from(&round.link.definition.topics);
        self.group_blockers = group_blockers(survey, &self.survey);
        self.lost = LostPositions::find(&round.link.definition, copies, survey);
        self.survey.clone_from(survey);
        self.survey.warnings.extend(shares::warnings(survey));
    }

    fn additions(
        &self,
        round: &Round<'_>,
        copies: &Copies<'_>,
        source: &Observation,
        status: &mut LinkStatus,
    ) -> Vec<TopicChange> {
        if source.topics.is_empty() && copies.is_empty() {
            let message = "No topic of the source matches the link. Check its topic patterns, and \
                           that its user may describe the topics.";
            status.problems.push(problem(Reason::NoTopics, "", message));
        }
        let new = source.topics.iter().filter(|(name, _)| !copies.contains_key(name.as_str()));
        let additions = new.filter_map(|(name, topic)| {
            status.blockers.push(unfinished(name));
            let configs = self.survey.configs.get(name)?;
            topics::addition(round, name, topic, configs, &mut status.problems)
        });
        additions.collect()
    }

    /// Returns a linked topic's next change, and adds its problems and blockers.
    fn follow(
        &self,
        round: &Round<'_>,
        copy: &TopicCopy<'_>,
        source: &Observation,
        status: &mut LinkStatus,
    ) -> Option<TopicChange> {
        let progress = self.progress.get(&copy.linked.topic_id)?;
        let step = topics::local_step(round, copy, progress);
        if topics::stop_cause(round, copy).is_some() {
            return step.map(|step| copy.change(step));
        }
        if copy.linked.access == TopicAccess::Claiming {
            let message = format!(
                "Not all replicas of the existing topic {} are known to be empty yet. If this \
                 persists, check their brokers.",
                copy.name
            );
            status.blockers.push(problem(Reason::CopyUnavailable, copy.name, message));
        }
        let (Some(topic), TopicAccess::Mirroring) = (copy.source(source), copy.linked.access)
        else {
            status.blockers.push(unfinished(copy.name));
            return step.map(|step| copy.change(step));
        };
        let configs = self.survey.configs.get(copy.name);
        let steps =
            topics::following_steps(round, copy, progress, topic, configs, &mut status.problems);
        status.blockers.extend(progress.blockers(round, copy, topic));
        if configs.is_none() || steps.iter().any(|it| !matches!(it, TopicStep::CaughtUp { .. })) {
            status.blockers.push(unfinished(copy.name));
        }
        steps.into_iter().next().or(step).map(|step| copy.change(step))
    }

    /// Reports the rejections of changes that are still needed, and delays rejected additions.
    fn back_off(
        &mut self,
        changes: &mut Vec<TopicChange>,
        now_ms: i64,
        problems: &mut Vec<Problem>,
    ) {
        let mut rejected = take(&mut self.rejected);
        changes.retain_mut(|change| {
            let Some((at_ms, cause)) = rejected.remove(&change.name) else { return true };
            if change.step == TopicStep::Confirm {
                // A claim blocks the topic's producers, so it must end.
                change.step = TopicStep::Unclaim;
            }
            let is_delayed = matches!(change.step, TopicStep::Add(_)) && now_ms - at_ms < RETRY_MS;
            if is_delayed {
                self.rejected.insert(change.name.clone(), (at_ms, cause.clone()));
            }
            problems.push(cause);
            !is_delayed
        });
    }

    fn synced_step(
        &mut self,
        round: &Round<'_>,
        copies: &Copies<'_>,
        source: &Observation,
    ) -> Option<LinkStep> {
        let has_all = source.topics.keys().all(|name| copies.contains_key(name.as_str()));
        let at_ms = self.progress.values().map(|it| it.caught_up_ms).min()?.filter(|_| has_all);
        self.synced_at_ms = at_ms.or(self.synced_at_ms);
        let is_due = |new_ms: Option<i64>, stored_ms: Option<i64>| {
            new_ms.is_some_and(|new| stored_ms.is_none_or(|stored| new - stored >= SYNCED_MS))
        };
        let (stored_ms, offsets_at_ms) = (round.link.synced_at_ms, self.groups.synced_at_ms);
        if !is_due(at_ms, stored_ms) && !is_due(offsets_at_ms, self.sent_offsets_at_ms) {
            return None;
        }
        let at_ms = at_ms.max(stored_ms)?;
        self.sent_offsets_at_ms = offsets_at_ms;
        Some(LinkStep::Synced { at_ms, offsets_at_ms })
    }
}

/// Rejects an observation of another cluster than the link's source.
fn pinned(link: &Link, source: Observation) -> Result<Observation, Problem> {
    let Some(id) = link.source_cluster_id.as_ref().filter(|id| **id != source.cluster_id) else {
        return Ok(source);
    };
    let message = format!(
        "The source addresses lead to cluster {}, but the link copies cluster {id}. Correct the \
         addresses, or fail over.",
        source.cluster_id
    );
    Err(problem(Reason::SourceClusterChanged, "", message))
}

fn gone(group: String) -> GroupOffsets {
    GroupOffsets { group, is_gone: true, ..GroupOffsets::default() }
}

fn unfinished(topic: &str) -> Problem {
    let message = format!(
        "Topic {topic} does not match the source's partitions and configs yet. If this persists, \
         check the link's problems."
    );
    problem(Reason::Lagging, topic, message)
}

fn count(len: usize) -> i64 {
    u32::try_from(len).unwrap_or(u32::MAX).into()
}
