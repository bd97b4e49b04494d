//! Records what the measurements of a mirror have found, and derives its warnings. No I/O.
//!
//! Findings are kept in the status, so they outlast failed measurements and operator restarts.

use barnabas_crds::condition::STALLED;
use barnabas_crds::connector::TargetState;
use barnabas_crds::mirror::{ACCEPT, MirrorGap};
use barnabas_crds::{KafkaMirror, KafkaMirrorStatus};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::ResourceExt;

use crate::condition::Health;
use crate::kafka::{Copies, Differences, SourceLag, TRACKED_MAX};
use crate::reason::Reason;
use crate::tenant::Warning;

/// Names no cause: see `lag::of_mirror`.
pub(super) const UNREACHABLE_MESSAGE: &str = "the operator cannot measure the source, so the \
    mirror may not be copying: check the source, its credentials and the workers' log. The \
    operator needs network access, and Service names with a namespace. To copy without the \
    operator's checks, set the annotation kafka.barnabas.dev/accept=SourceUnreachable";
/// How long measurements may fail before that is reported.
pub(super) const UNCHECKED_MAX: SignedDuration = SignedDuration::from_mins(2);

/// Adds a measurement that the guard has accepted.
pub(super) fn record(
    mirror: &KafkaMirror,
    status: &mut KafkaMirrorStatus,
    sample: &SourceLag,
    now: Timestamp,
) {
    // The offsets belong to the first accepted source for good.
    if status.source_cluster_id.is_none() {
        status.source_cluster_id.clone_from(&sample.cluster_id);
    }
    status.source_address = Some(mirror.spec.source.bootstrap_servers.clone());
    let mut known = std::mem::take(&mut status.source_topic_ids);
    for (topic, id) in &sample.topic_ids {
        let id = known.remove(topic).or_else(|| id.clone());
        status.source_topic_ids.extend(id.map(|id| (topic.clone(), id)));
    }
    let mut known = std::mem::take(&mut status.target_topic_ids);
    for topic in sample.topic_ids.keys() {
        let found = sample.copies.as_ref().and_then(|it| it.ids.get(topic)).cloned();
        let id = found.or_else(|| known.remove(topic));
        status.target_topic_ids.extend(id.map(|id| (topic.clone(), id)));
    }
    // An accepted gap stays while it is measured, or it would be found again.
    status.gaps.retain(|gap| {
        !gap.is_accepted(mirror.annotations())
            || sample.gaps.contains_key(&(gap.topic.clone(), gap.partition))
    });
    for ((topic, partition), offsets) in sample.gaps.clone() {
        let (start, end) = (offsets.start, offsets.end);
        let has_room = status.gaps.len() < TRACKED_MAX;
        match status.gaps.iter_mut().find(|it| it.topic == topic && it.partition == partition) {
            Some(gap) if gap.end != end => {
                (gap.start, gap.end, gap.time) = (gap.start.min(start), end, Time(now));
            }
            None if has_room => {
                status.gaps.push(MirrorGap { topic, partition, start, end, time: Time(now) });
            }
            _ => {}
        }
    }
    if let Some(copies) = &sample.copies {
        status.unchecked_since = None;
        status.configs_not_copied = summary(&copies.configs_not_copied);
        status.shorter_retention = summary(&copies.shorter_retention);
        status.more_partitions = summary(&copies.more_partitions);
    }
}

/// The warnings that the user has not accepted, the most serious first.
pub(super) fn warnings(
    mirror: &KafkaMirror,
    status: &KafkaMirrorStatus,
    now: Timestamp,
) -> Vec<Warning> {
    let is_overdue = unchecked_for(status, now) >= UNCHECKED_MAX;
    let unchecked = "the operator cannot compare the topics of both sides: check the KafkaCluster";
    let partitions = status.more_partitions.as_ref().map(|topics| {
        format!(
            "the target has more partitions of {topics}, so keys would change partitions after a \
             move: recreate the topics with equal counts"
        )
    });
    let lost = MirrorGap::warning(&status.gaps, mirror.annotations());
    let mut all =
        Vec::from_iter(lost.map(|message| Warning { reason: Reason::RecordsLost, message }));
    for (reason, message) in [
        (
            Reason::SourceUnreachable,
            (is_overdue && status.lag.is_none()).then(|| UNREACHABLE_MESSAGE.to_owned()),
        ),
        (
            Reason::TopicsUnchecked,
            (is_overdue && status.lag.is_some()).then(|| unchecked.to_owned()),
        ),
        (Reason::ConfigsNotCopied, status.configs_not_copied.as_deref().map(keeps_less)),
        (Reason::ShorterRetention, status.shorter_retention.as_deref().map(keeps_less)),
        (Reason::MorePartitions, partitions),
    ] {
        let message = message.filter(|_| !accepts(mirror, reason));
        all.extend(message.map(|message| Warning { reason, message }));
    }
    all
}

/// The health of a running mirror whose target loses records that the user has not chosen to drop,
/// or would do so. `copies` are those of the `sample`, or else of the discovery.
pub(super) fn stall(
    mirror: &KafkaMirror,
    status: &KafkaMirrorStatus,
    sample: Option<&SourceLag>,
    copies: Option<&Copies>,
) -> Option<Health> {
    let withheld = copies.and_then(|it| summary(&it.withheld)).map(|topics| {
        format!(
            "the mirror does not copy {topics}: declare KafkaTopics with at least the source's \
             retention, exclude the topics, or set the annotation {ACCEPT}=ConfigsNotCopied to \
             copy them as they are"
        )
    });
    let differing = match sample.and_then(|it| it.copies.as_ref()) {
        Some(copies) => summary(&copies.configs_not_copied),
        None => status.configs_not_copied.clone(),
    };
    let is_same = |it: &&Condition| {
        it.type_ == STALLED
            && it.reason == Reason::ConfigsNotCopied
            && it.observed_generation == mirror.metadata.generation
    };
    // A failed measurement does not end the stall.
    let earlier = status.conditions.iter().find(is_same).filter(|_| copies.is_none());
    let message = withheld.or_else(|| earlier.map(|it| it.message.clone()));
    let message = message.or_else(|| differing.as_deref().map(keeps_less))?;
    let applies =
        mirror.spec.state == TargetState::Running && !accepts(mirror, Reason::ConfigsNotCopied);
    applies.then(|| Health::stalled(Reason::ConfigsNotCopied, message))
}

/// How long the measurements have been failing or incomplete.
pub(super) fn unchecked_for(status: &KafkaMirrorStatus, now: Timestamp) -> SignedDuration {
    status.unchecked_since.as_ref().map_or(SignedDuration::ZERO, |it| now.duration_since(it.0))
}

/// Whether the annotation [`ACCEPT`] lists `reason`.
pub(super) fn accepts(mirror: &KafkaMirror, reason: Reason) -> bool {
    mirror
        .annotations()
        .get(ACCEPT)
        .is_some_and(|all| all.split(',').any(|it| it.trim() == reason.name()))
}

fn keeps_less(topics: &str) -> String {
    format!(
        "the target may keep less of {topics}: set these configs in the target, and run barnabas \
         mirror verify. Unknown values need the ACL DescribeConfigs"
    )
}

fn summary(differences: &Differences) -> Option<String> {
    let first = differences.first.as_ref()?;
    Some(match differences.count {
        0 | 1 => first.clone(),
        count => format!("{first} and {} more", count - 1),
    })
}
