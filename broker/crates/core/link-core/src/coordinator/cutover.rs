//! What follows the point of no return: sealing and releasing.

use barnabas_metadata::link::{
    Cutover, CutoverKind, LinkStep, MAX_CHANGES, Problem, Reason, TopicAccess, TopicChange,
    TopicStep,
};

use super::progress::ProgressByTopic;
use super::round::{Copies, TopicCopy, problem};

/// Keeps a step well below the size limit of a request to the controller.
const MAX_CUTOVERS: usize = 50_000;

/// Splits topic changes into requests that the controller accepts.
pub(super) fn batches(changes: &[TopicChange]) -> Vec<LinkStep> {
    let (mut batches, mut cutovers) = (Vec::<Vec<TopicChange>>::new(), 0);
    for change in changes {
        let added = if let TopicStep::Release(it) = &change.step { it.len() } else { 0 };
        cutovers += added;
        match batches.last_mut() {
            Some(last) if last.len() < MAX_CHANGES && cutovers <= MAX_CUTOVERS => {
                last.push(change.clone());
            }
            _ => {
                batches.push(vec![change.clone()]);
                cutovers = added;
            }
        }
    }
    batches.into_iter().map(LinkStep::Topics).collect()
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
