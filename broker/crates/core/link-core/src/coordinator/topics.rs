//! The steps that make the linked topics follow the source.

use barnabas_metadata::image::ResourceConfigs;
use barnabas_metadata::link::{NewTopic, Problem, Reason, TopicAccess, TopicChange, TopicStep};
use barnabas_wire::Uuid;

use super::configs;
use super::observation::SourceTopic;
use super::progress::Progress;
use super::round::{Round, TopicCopy, problem};

/// The epoch floor is raised when the source gets this close, so that copying never waits for it.
const EPOCH_MARGIN: i32 = 1_000;
/// How long another topic must appear under a name before stale metadata is ruled out.
const REPLACED_MS: i64 = 10_000;
/// The bounds of the interval at which a compacted topic's progress is stored.
const CAUGHT_UP_MS: (i64, i64) = (5_000, 3_600_000);

/// Adds a selected topic that the link does not have yet.
pub(super) fn addition(
    round: &Round<'_>,
    name: &str,
    source: &SourceTopic,
    source_configs: &ResourceConfigs,
    problems: &mut Vec<Problem>,
) -> Option<TopicChange> {
    // Unless a leader has responded, the metadata may be that of a deleted topic.
    if source.ends.iter().all(Option::is_none) {
        return None;
    }
    let topic_id = round.image.topics.by_name(name).map_or(Uuid::ZERO, |topic| topic.id);
    let taken_over = round.image.links.topic(topic_id).filter(|_| round.image.is_read_only(name));
    let current = taken_over.map(|linked| &linked.configs);
    let topic = NewTopic {
        name: name.to_owned(),
        source_topic_id: source.id,
        partitions: i32::try_from(source.ends.len()).ok()?,
        source_epoch: source.epoch,
        configs: configs::desired(round, name, source_configs, current, problems)?,
    };
    Some(TopicChange { name: name.to_owned(), topic_id, step: TopicStep::Add(topic) })
}

/// The next step that needs no source: the end of a claim, a fault, or a longer retention.
pub(super) fn local_step(
    round: &Round<'_>,
    copy: &TopicCopy<'_>,
    progress: &Progress,
) -> Option<TopicStep> {
    let name = copy.name;
    let is_replaced = progress.replaced_ms.is_some_and(|at| round.started_ms - at >= REPLACED_MS);
    if copy.linked.access == TopicAccess::Claiming {
        let is_used = copy.partitions.iter().flatten().any(|report| report.log_end > 0);
        let is_wanted = round.link.is_copying() && round.link.definition.selects_topic(name);
        if is_used || is_replaced || !is_wanted {
            return Some(TopicStep::Unclaim);
        }
        let is_unused = copy.partitions.iter().all(|it| it.is_some_and(|it| it.is_unused));
        return is_unused.then_some(TopicStep::Confirm);
    }
    let raise = configs::raised(round, &copy.linked.configs).map(TopicStep::Configure);
    if copy.linked.fault.is_some() {
        return raise;
    }
    let recreated = is_replaced.then(|| {
        let message = format!(
            "Topic {name} was deleted and created again on the source. The copy is unchanged. \
             Delete it to copy the new topic, or fail over to keep it."
        );
        problem(Reason::SourceRecreated, name, message)
    });
    copy.fault.cloned().or(recreated).map(TopicStep::Fail).or(raise)
}

/// The steps that a mirrored topic needs, the most urgent first.
pub(super) fn following_steps(
    round: &Round<'_>,
    copy: &TopicCopy<'_>,
    progress: &Progress,
    source: &SourceTopic,
    source_configs: Option<&ResourceConfigs>,
    problems: &mut Vec<Problem>,
) -> Vec<TopicStep> {
    let mut steps = Vec::new();
    // In a cycle of links, empty copies would raise each other's epochs without end.
    let has_records = source.ends.iter().flatten().any(|end| end.offset > 0);
    let source_epoch = has_records.then_some(source.epoch).max(copy.needed_epoch).unwrap_or(0);
    if source_epoch.saturating_add(EPOCH_MARGIN) >= copy.linked.epoch_floor {
        steps.push(TopicStep::RaiseEpoch { source_epoch });
    }
    if source.ends.len() > copy.partitions.len()
        && let Ok(partitions) = i32::try_from(source.ends.len())
    {
        steps.push(TopicStep::Grow { partitions });
    }
    let (is_marked, gaps) = (copy.linked.first_copy_ms.is_some(), copy.gaps);
    let interval_ms = source_configs
        .and_then(configs::tombstone_retention_ms)
        .map(|retention_ms| (retention_ms / 8).clamp(CAUGHT_UP_MS.0, CAUGHT_UP_MS.1));
    // Precedes Configure, so that a topic that becomes compacted does not appear to be behind.
    if let Some(at_ms) = progress.caught_up_ms
        && (is_marked || interval_ms.is_some_and(|it| at_ms - copy.linked.caught_up_ms >= it))
    {
        steps.push(TopicStep::CaughtUp { at_ms, gaps });
    }
    let current = &copy.linked.configs;
    let desired = source_configs
        .and_then(|source| configs::desired(round, copy.name, source, Some(current), problems));
    steps.extend(desired.filter(|desired| desired != current).map(TopicStep::Configure));
    if is_marked && gaps != copy.linked.gaps {
        steps.push(TopicStep::CaughtUp { at_ms: 0, gaps });
    }
    steps
}

/// Why a linked topic is not copied until the user acts.
pub(super) fn stop_cause(round: &Round<'_>, copy: &TopicCopy<'_>) -> Option<Problem> {
    if !copy.linked.is_read_only() || round.link.definition.selects_topic(copy.name) {
        return copy.fault.cloned();
    }
    let message = format!(
        "Topic {} is no longer selected, and stays read-only. Select it in this or another link, \
         delete it, or fail over.",
        copy.name
    );
    Some(problem(Reason::TopicNotSelected, copy.name, message))
}
