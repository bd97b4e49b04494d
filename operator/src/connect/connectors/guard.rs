//! Stops a mirror whose offsets do not belong to its source and its copies, and delays a start
//! until they are checked. No I/O.
//!
//! MirrorMaker seeks to its stored offsets in whatever cluster it reaches, and would skip records
//! without an error. A stopped mirror is not measured, so it stays stopped until its spec changes.

use barnabas_connect_client::{Connector, State};
use barnabas_crds::condition::STALLED;
use barnabas_crds::connector::TargetState;
use barnabas_crds::mirror::ACCEPT;
use barnabas_crds::{KafkaMirror, KafkaMirrorStatus};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use super::desired::Desired;
use super::findings::{UNCHECKED_MAX, UNREACHABLE_MESSAGE, accepts, unchecked_for};
use super::mirror::{has_address, is_outdated};
use crate::condition::Health;
use crate::connect::runtime::{AccessScope, Runtime};
use crate::kafka::{Copies, SourceLag};
use crate::reason::Reason;

/// The health of a mirror that must be stopped.
pub(super) fn check(
    mirror: &KafkaMirror,
    status: &KafkaMirrorStatus,
    (sample, copies): (Option<&SourceLag>, Option<&Copies>),
    target_id: Option<&str>,
) -> Option<Health> {
    let is_accepted = accepts(mirror, Reason::TargetRecreated);
    let held = hold(&status.conditions).filter(|it| {
        it.observed_generation == mirror.metadata.generation
            && !(is_accepted && it.reason == Reason::TargetRecreated)
    });
    if let Some(held) = held {
        return Some(Health::stalled(Reason::named(&held.reason)?, &held.message));
    }
    check_source(status, sample, target_id).or_else(|| {
        let topic = copies?.recreated.as_ref().filter(|_| !is_accepted)?;
        let message = format!(
            "the copy of {topic} was deleted or recreated, and would lack the records before the \
             mirror's offsets. To copy them again, add the topic to spec.excludeTopics, delete its \
             copy, and select it in a KafkaMirror of another name. To continue without them, set \
             the annotation {ACCEPT}=TargetRecreated. Groups then get the offsets of the old copy"
        );
        Some(Health::stalled(Reason::TargetRecreated, message))
    })
}

fn check_source(
    status: &KafkaMirrorStatus,
    sample: Option<&SourceLag>,
    target_id: Option<&str>,
) -> Option<Health> {
    let (sample, known) = (sample?, status.source_cluster_id.as_deref());
    let id = sample.cluster_id.as_deref();
    if id.is_some() && id == target_id {
        let message = "the source has the cluster ID of the target, so records were copied in a \
                       loop: check the topics for duplicates, and replace this with a KafkaMirror \
                       of another name and source";
        return Some(Health::stalled(Reason::SourceIsTarget, message));
    }
    if let Some((id, known)) = id.zip(known).filter(|(id, known)| id != known) {
        let message = format!(
            "the source's cluster ID changed from {known} to {id}, so records would be skipped: \
             restore source.bootstrapServers, or copy from the start with a KafkaMirror of another \
             name"
        );
        return Some(Health::stalled(Reason::SourceChanged, message));
    }
    let (reason, cause) = if let Some((topic, partition)) = &sample.overrun {
        let cause = "ends before the mirror's offset, so it was recreated or truncated";
        (Reason::OffsetsOutOfRange, format!("{topic}-{partition} {cause}"))
    } else {
        let (topic, _) = status.source_topic_ids.iter().find(|(topic, known)| {
            sample.topic_ids.get(*topic).and_then(Option::as_ref).is_some_and(|id| id != *known)
        })?;
        (Reason::TopicRecreated, format!("{topic} has a new topic ID, so it was recreated"))
    };
    let message = format!(
        "{cause}, and records would be skipped: set state: stopped, remove this topic's offsets \
         with barnabas connector reset-offsets --file, and set state: running"
    );
    Some(Health::stalled(reason, message))
}

/// Whether the source may be measured while the mirror has no tasks. A tenant's workers must first
/// show that they can reach the address too. The cluster's owner can run any worker image, so its
/// tasks prove nothing.
pub(super) fn may_measure_early(
    mirror: &KafkaMirror,
    status: &KafkaMirrorStatus,
    scope: &AccessScope,
) -> bool {
    scope.allows(|_| was_measured(mirror, status))
}

/// Whether the topics may be prepared without a measurement of the source. A `live` source
/// connector that already copies from a source that was never measured needs no acceptance.
pub(super) fn may_skip_measurement(
    mirror: &KafkaMirror,
    status: &KafkaMirrorStatus,
    live: Option<&Connector>,
) -> bool {
    let is_copying =
        |it: &Connector| it.status.state == State::Running && has_address(mirror, &it.config);
    status.unchecked_since.is_some()
        && (accepts(mirror, Reason::SourceUnreachable)
            || !was_measured(mirror, status) && live.is_some_and(is_copying))
}

/// Keeps a connector of an unchecked mirror from starting, because its first commit would hide a
/// gap. A new address or topic selection waits too. Also reports a source that does not respond.
pub(super) fn await_check(
    desired: &mut Desired,
    live: Option<&Connector>,
    mirror: &KafkaMirror,
    status: &KafkaMirrorStatus,
    runtime: &Runtime,
    now: Timestamp,
) {
    if desired.state != TargetState::Running {
        return;
    }
    let is_current = status.observed_generation == mirror.metadata.generation;
    let is_unreachable = is_current
        && status.lag.is_none()
        && unchecked_for(status, now) >= UNCHECKED_MAX
        && !accepts(mirror, Reason::SourceUnreachable);
    let health = if is_unreachable {
        Health::stalled(Reason::SourceUnreachable, UNREACHABLE_MESSAGE)
    } else {
        let message = "checking the source and the target's topics before the start";
        Health::reconciling(Reason::CheckingSource, message)
    };
    let idle = match live.map(|it| it.status.state) {
        None | Some(State::Stopped) => Some(TargetState::Stopped),
        Some(State::Paused) => Some(TargetState::Paused),
        Some(_) => None,
    };
    if let Some(state) = idle {
        desired.state = state;
        desired.unready = Some(health);
    } else if live.is_some_and(|it| is_outdated(mirror, &it.config, runtime))
        && desired.config.is_ok()
    {
        desired.config = Err(health.into());
    } else if is_unreachable && was_measured(mirror, status) {
        desired.unready = Some(health);
    }
}

/// Whether the operator has measured the source at its current address.
fn was_measured(mirror: &KafkaMirror, status: &KafkaMirrorStatus) -> bool {
    status.source_address.as_ref() == Some(&mirror.spec.source.bootstrap_servers)
}

/// The condition with which [`check`] has stopped a mirror.
pub(super) fn hold(conditions: &[Condition]) -> Option<&Condition> {
    let reasons = [
        Reason::SourceIsTarget,
        Reason::SourceChanged,
        Reason::OffsetsOutOfRange,
        Reason::TopicRecreated,
        Reason::TargetRecreated,
    ];
    conditions
        .iter()
        .find(|it| it.type_ == STALLED && reasons.iter().any(|reason| it.reason == *reason))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::connect::testing::resource;

    #[test]
    fn stops_on_wrong_source_until_spec_changes() {
        let check = |status: &_, generation, sample: Option<&SourceLag>, target: Option<&str>| {
            let source = json!({"bootstrapServers": "a:1"});
            let spec = json!({"connectRef": {"name": "cdc"}, "source": source, "topics": ["*"]});
            let mut mirror: KafkaMirror = resource("KafkaMirror", "old", spec, &json!({}));
            mirror.metadata.generation = generation;
            check(&mirror, status, (sample, None), target)
        };
        let known =
            KafkaMirrorStatus { source_cluster_id: Some("old".into()), ..Default::default() };
        let sample = |id: &str| SourceLag { cluster_id: Some(id.into()), ..SourceLag::default() };
        let overrun = SourceLag { overrun: Some(("t".into(), 0)), ..sample("old") };
        assert_eq!(check(&known, Some(1), Some(&sample("old")), Some("target")), None);
        assert_eq!(
            check(&KafkaMirrorStatus::default(), Some(1), Some(&SourceLag::default()), None),
            None
        );
        for (sample, reason) in [
            (sample("target"), Reason::SourceIsTarget),
            (sample("new"), Reason::SourceChanged),
            (overrun, Reason::OffsetsOutOfRange),
        ] {
            let health = check(&known, Some(1), Some(&sample), Some("target")).unwrap();
            assert_eq!(health.stalled, Some(reason));
            let conditions = health.conditions(&[], Some(1), Timestamp::UNIX_EPOCH);
            let stalled = KafkaMirrorStatus { conditions, ..known.clone() };
            assert_eq!(check(&stalled, Some(1), None, None), Some(health));
            assert_eq!(check(&stalled, Some(2), None, None), None);
        }
    }
}
