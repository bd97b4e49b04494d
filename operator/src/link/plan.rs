//! Decides what the brokers should store for a KafkaClusterLink. No I/O.

use barnabas_crds::link::LinkTargetState;
use barnabas_crds::{KafkaClusterLink, KafkaClusterLinkStatus, config};
use barnabas_metadata::link::{
    DesiredState, Link, LinkDefinition, LinkPhase, LinkStatus, Selection,
};
use kube::ResourceExt;

use super::credentials;

/// The definition to store, or `None` if nothing may or needs to change.
///
/// Without usable credentials, a link keeps its source but takes all other edits, so that it can
/// still be paused or failed over.
pub(super) fn change(
    link: &KafkaClusterLink,
    before: &KafkaClusterLinkStatus,
    stored: Option<&Link>,
    has_credentials: bool,
) -> Option<LinkDefinition> {
    let mut desired = definition(link);
    let Some(stored) = stored else {
        return (has_credentials && before.cutover.is_none()).then_some(desired);
    };
    if stored.phase != LinkPhase::Mirroring {
        return None;
    }
    if !has_credentials {
        desired.bootstrap.clone_from(&stored.definition.bootstrap);
        desired.credentials.clone_from(&stored.definition.credentials);
    }
    // Any change of the stored state resumes a restored link. The spec may differ from the backup,
    // so only an edit counts.
    if stored.is_restored {
        let is_edited = before.state_at_restore.as_ref().is_some_and(|it| *it != state_name(link));
        if !is_edited && desired.state != DesiredState::FailedOver {
            desired.state = stored.definition.state;
        } else if desired.state == stored.definition.state {
            desired.state = DesiredState::Paused;
        }
    }
    (stored.is_deleted || desired != stored.definition).then_some(desired)
}

/// Computes `status.stateAtRestore`, which keeps an edit pending until the brokers have it.
pub(super) fn state_at_restore(
    link: &KafkaClusterLink,
    before: &KafkaClusterLinkStatus,
    stored: &Link,
) -> Option<String> {
    let kept = before.state_at_restore.clone();
    let kept = kept.filter(|_| link.spec.state != LinkTargetState::Paused);
    stored.is_restored.then(|| kept.unwrap_or_else(|| state_name(link)))
}

/// Whether a link is deleted with its resource. After a cut-over it stays as long as its topics, so
/// that a recreated resource does not start to copy again.
pub(super) fn ends_with_resource(status: &LinkStatus) -> bool {
    is_managed(&status.link)
        && (status.link.phase == LinkPhase::Mirroring || status.topic_count == 0)
}

/// Whether a link can be deleted without leaving read-only topics behind.
pub(super) fn is_disposable(status: &LinkStatus) -> bool {
    matches!(status.link.phase, LinkPhase::Finished(_)) || status.topic_count == 0
}

/// Whether the link exists and has, or had, a resource.
pub(super) fn is_managed(link: &Link) -> bool {
    link.definition.owner.is_some() && !link.is_deleted
}

/// Converts the spec.
pub(super) fn definition(link: &KafkaClusterLink) -> LinkDefinition {
    let spec = &link.spec;
    let configs = spec.topic_config.iter();
    let quiet_period_ms = spec.quiet_period_seconds.map(|seconds| i64::from(seconds) * 1000);
    LinkDefinition {
        bootstrap: spec.source.addresses().map(str::to_owned).collect(),
        credentials: credentials::name(link),
        topics: Selection { include: spec.topics.clone(), exclude: spec.exclude_topics.clone() },
        groups: Selection { include: spec.groups.clone(), exclude: spec.exclude_groups.clone() },
        follow_log_start: spec.follow_log_start.clone(),
        topic_config: configs
            .map(|(name, value)| (name.clone(), config::topic::canonical(name, value)))
            .collect(),
        replication_factor: spec.replication_factor.and_then(|it| i16::try_from(it).ok()),
        throttle_bytes_per_second: spec.throttle_bytes_per_second.map(i64::unsigned_abs),
        quiet_period_ms: quiet_period_ms.unwrap_or(LinkDefinition::default().quiet_period_ms),
        approvals: spec.approvals.clone(),
        state: match spec.state {
            LinkTargetState::Mirroring => DesiredState::Mirroring,
            LinkTargetState::Paused => DesiredState::Paused,
            LinkTargetState::Promoted => DesiredState::Promoted,
            LinkTargetState::FailedOver => DesiredState::FailedOver,
        },
        owner: Some(format!("{}/{}", link.namespace().unwrap_or_default(), link.name_any())),
    }
    .with_explicit_groups()
}

/// The value of `status.stateAtRestore`.
fn state_name(link: &KafkaClusterLink) -> String {
    let name = match link.spec.state {
        LinkTargetState::Mirroring => "Mirroring",
        LinkTargetState::Paused => "Paused",
        LinkTargetState::Promoted => "Promoted",
        LinkTargetState::FailedOver => "FailedOver",
    };
    name.to_owned()
}
