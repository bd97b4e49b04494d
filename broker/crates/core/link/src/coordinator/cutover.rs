//! What follows the point of no return: sealing, releasing and watching for late writes.

use std::collections::BTreeMap;

use barnabas_metadata::link::{
    Cutover, CutoverKind, LinkStep, MAX_CHANGES, Problem, Reason, TopicAccess, TopicChange,
    TopicStep,
};

use super::observation::Observation;
use super::progress::ProgressByTopic;
use super::round::{Copies, Round, TopicCopy, problem};

/// Splits topic changes into requests that the controller accepts.
pub(super) fn batches(changes: &[TopicChange]) -> Vec<LinkStep> {
    changes.chunks(MAX_CHANGES).map(|chunk| LinkStep::Topics(chunk.to_vec())).collect()
}

/// The next steps of a stopped link. No topic is released until all are sealed.
pub(super) fn steps(
    copies: &Copies<'_>,
    progress: &ProgressByTopic,
    kind: CutoverKind,
    blockers: &mut Vec<Problem>,
) -> Vec<LinkStep> {
    let (mut seals, mut releases, mut is_sealed) = (Vec::new(), Vec::new(), true);
    for copy in copies.values() {
        match copy.linked.access {
            TopicAccess::Claiming => seals.push(copy.change(TopicStep::Unclaim)),
            TopicAccess::Mirroring => seals.push(copy.change(TopicStep::Seal)),
            TopicAccess::Sealing => match cutovers(copy, progress, kind) {
                Ok(cutovers) => releases.push(copy.change(TopicStep::Release(cutovers))),
                Err(blocker) => {
                    is_sealed = false;
                    blockers.push(blocker);
                }
            },
            TopicAccess::Released => {}
        }
    }
    if !is_sealed || !seals.is_empty() {
        batches(&seals)
    } else if releases.is_empty() {
        vec![LinkStep::Finish]
    } else {
        batches(&releases)
    }
}

/// Updates the number of source offsets, by topic, beyond what was known at the cut-over.
pub(super) fn count_late_writes(
    round: &Round<'_>,
    copies: &Copies<'_>,
    source: &Observation,
    late: &mut BTreeMap<String, i64>,
) {
    for copy in copies.values() {
        let topic = source.topics.get(copy.name);
        let Some(topic) = topic.filter(|it| it.matches_id(copy.linked.source_topic_id)) else {
            continue;
        };
        let cutovers = round.image.links.cutovers(copy.linked.topic_id).into_iter();
        let known: BTreeMap<i32, i64> =
            cutovers.map(|it| (it.partition, it.offset.max(it.source_end.unwrap_or(0)))).collect();
        let counts = (0_i32..).zip(&topic.ends).filter_map(|(index, end)| {
            Some((end.as_ref()?.offset - known.get(&index).copied().unwrap_or(0)).max(0))
        });
        let count = counts.fold(0, i64::saturating_add);
        if count > late.get(copy.name).copied().unwrap_or(0) {
            late.insert(copy.name.to_owned(), count);
        }
    }
}

pub(super) fn late_writes(topic: &str, count: i64) -> Problem {
    let message = format!(
        "The source has up to {count} more records in {topic} than were known at the cut-over. \
         Move its remaining producers, and list the records with `barnabas link verify`."
    );
    problem(Reason::LateWrites, topic, message)
}

fn cutovers(
    copy: &TopicCopy<'_>,
    progress: &ProgressByTopic,
    kind: CutoverKind,
) -> Result<Vec<Cutover>, Problem> {
    let progress = progress.get(&copy.linked.topic_id);
    let cutovers = copy.partitions.iter().enumerate().map(|(index, report)| {
        let Some(sealed) = report.and_then(|report| report.sealed) else {
            let message = format!(
                "The cut-over of {}-{index} is not committed yet. If this persists, check the \
                 partition's leader and in-sync replicas.",
                copy.name
            );
            return Err(problem(Reason::CopyUnavailable, copy.name, message));
        };
        let source_end = match kind {
            CutoverKind::Promotion => Some(sealed.offset),
            CutoverKind::Failover => {
                progress.and_then(|it| it.source_end(copy, index)).max(sealed.source_end)
            }
        };
        Ok(Cutover { source_end: source_end.map(|end| end.max(sealed.offset)), ..sealed })
    });
    cutovers.collect()
}
