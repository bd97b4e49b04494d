//! Stops a mirror whose offsets do not belong to its source, and delays a start until they are
//! checked. No I/O.
//!
//! MirrorMaker seeks to its stored offsets in whatever cluster it reaches, and would skip records
//! without an error. A stopped mirror is not measured, so it stays stopped until its spec changes.

use barnabas_connect_client::State;
use barnabas_crds::condition::STALLED;
use barnabas_crds::connector::TargetState;
use barnabas_crds::{KafkaMirror, KafkaMirrorStatus};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use super::desired::Desired;
use super::findings::{UNCHECKED_MAX, UNREACHABLE_MESSAGE, accepts, unchecked_for};
use crate::condition::Health;
use crate::connect::runtime::{AccessScope, Runtime};
use crate::kafka::SourceLag;
use crate::key::ClusterKey;
use crate::reason::Reason;

/// How long a start waits for a source that was never measured, or for the target's topics.
const START_DELAY_MAX: SignedDuration = SignedDuration::from_mins(1);

/// The health of a mirror that must be stopped.
pub(super) fn check(
    status: &KafkaMirrorStatus,
    generation: Option<i64>,
    sample: Option<&SourceLag>,
    target_id: Option<&str>,
) -> Option<Health> {
    let held = hold(&status.conditions).filter(|it| it.observed_generation == generation);
    if let Some(held) = held {
        return Some(Health::stalled(Reason::named(&held.reason)?, &held.message));
    }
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

/// A mirror's connector as the workers have it.
#[derive(Clone, Copy)]
pub(super) struct LiveConnector {
    pub state: State,
    /// Whether the mirror now selects other topics.
    pub is_outdated: bool,
    /// Whether its `gate` is closed.
    pub is_gated: bool,
}

/// Keeps a connector from starting before the source is measured, because its first commit would
/// hide a gap. Also reports a source that no longer responds. A new topic selection waits too, so
/// that its topics exist first.
pub(super) fn await_measurement(
    desired: &mut Desired,
    live: Option<LiveConnector>,
    mirror: &KafkaMirror,
    status: &KafkaMirrorStatus,
    sample: Option<&SourceLag>,
    scope: &AccessScope,
    now: Timestamp,
) {
    if desired.state != TargetState::Running || sample.is_some_and(|it| it.copies.is_some()) {
        return;
    }
    let is_current = status.observed_generation == mirror.metadata.generation;
    let waited = if is_current { unchecked_for(status, now) } else { SignedDuration::ZERO };
    let is_lost = sample.is_none() && awaits_source(mirror, status);
    let is_outdated = live.is_some_and(|it| it.is_outdated);
    let idle = match live.map(|it| it.state) {
        None | Some(State::Stopped) => Some(TargetState::Stopped),
        Some(State::Paused) => Some(TargetState::Paused),
        Some(_) => None,
    };
    let waits = may_measure_early(mirror, status, scope) && (is_lost || waited < START_DELAY_MAX);
    let is_unreachable = is_lost && status.lag.is_none() && waited >= UNCHECKED_MAX;
    let health = if is_unreachable {
        Health::stalled(Reason::SourceUnreachable, UNREACHABLE_MESSAGE)
    } else {
        let message = "checking the source and the target's topics before the start";
        Health::reconciling(Reason::CheckingSource, message)
    };
    if let Some(state) = idle.filter(|_| waits) {
        desired.state = state;
        desired.unready = Some(health);
    } else if is_outdated && waits && was_measured(mirror, status) && desired.config.is_ok() {
        desired.config = Err(health.into());
    } else if is_unreachable {
        desired.unready = Some(health);
    }
}

/// Whether a start or a new topic selection waits for a measurement, however long that takes.
pub(super) fn awaits_source(mirror: &KafkaMirror, status: &KafkaMirrorStatus) -> bool {
    was_measured(mirror, status) && !accepts(mirror, Reason::SourceUnreachable)
}

/// Whether the operator has measured the source at its current address.
fn was_measured(mirror: &KafkaMirror, status: &KafkaMirrorStatus) -> bool {
    status.source_address.as_ref() == Some(&mirror.spec.source.bootstrap_servers)
}

/// Rejects a source address that names the target, before any record is copied. [`check`] finds
/// other addresses of the target only once it is measured.
pub(super) fn check_address(servers: &str, runtime: &Runtime) -> Result<(), Health> {
    let ClusterKey { namespace, cluster } = &runtime.cluster;
    let is_local = runtime.connect.metadata.namespace.as_ref() == Some(namespace);
    let own = runtime.client.get("bootstrap.servers").map_or("", String::as_str);
    let services = ["bootstrap", "brokers"].map(|suffix| format!("{cluster}-{suffix}"));
    let is_target = |address: &&str| {
        let host = address.rsplit_once(':').map_or(*address, |(host, _)| host).to_lowercase();
        let host = host.split_once(".svc").map_or(&*host, |(short, _)| short);
        let is_service = |name: &String| {
            is_local && host == name
                || format!(".{host}").ends_with(&format!(".{name}.{namespace}"))
        };
        own.split(',').any(|it| it == *address) || services.iter().any(is_service)
    };
    let Some(address) = servers.split(',').map(str::trim).find(is_target) else { return Ok(()) };
    let message = format!(
        "{address} is the mirror's target, so records would be copied in a loop: correct \
         source.bootstrapServers"
    );
    Err(Health::stalled(Reason::SourceIsTarget, message))
}

/// The condition with which [`check`] has stopped a mirror.
pub(super) fn hold(conditions: &[Condition]) -> Option<&Condition> {
    let reasons = [
        Reason::SourceIsTarget,
        Reason::SourceChanged,
        Reason::OffsetsOutOfRange,
        Reason::TopicRecreated,
    ];
    conditions
        .iter()
        .find(|it| it.type_ == STALLED && reasons.iter().any(|reason| it.reason == *reason))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stops_on_wrong_source_until_spec_changes() {
        let known =
            KafkaMirrorStatus { source_cluster_id: Some("old".into()), ..Default::default() };
        let sample = |id: &str| SourceLag { cluster_id: Some(id.into()), ..SourceLag::default() };
        let overrun = SourceLag { overrun: Some(("t".into(), 0)), ..sample("old") };
        assert_eq!(check(&known, Some(1), Some(&sample("old")), Some("target")), None);
        assert_eq!(check(&Default::default(), Some(1), Some(&SourceLag::default()), None), None);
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
