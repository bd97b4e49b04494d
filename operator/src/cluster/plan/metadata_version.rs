//! Decides when `metadata.version` is raised. No I/O.

use barnabas_crds::cluster::{
    ActionType, METADATA_VERSION, MetadataVersion, MetadataVersionStatus,
};

use super::quorum;
use super::roll::Node;
use super::schedule::{Operation, Proposal, action};
use super::step::{AdminRequest, PlanStep};
use crate::cluster::resources::initial_version_of;
use crate::cluster::spec::rollout::{RolloutGate, RolloutOutcome};
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::condition::Health;
use crate::k8s::pods::PodState;
use crate::kafka::FeatureLevels;
use crate::reason::Reason;

/// Returns the version that empty volumes are formatted with, unless it is the image's highest.
/// It is fixed once the quorum has formed, so that raising the version restarts no pod.
#[must_use]
pub(super) fn initial(target: &Target, observed: &Observed) -> Option<String> {
    if target.quorum_formed || quorum::formed_before(observed) {
        let mut maps = observed.objects.iter().filter(|((kind, _), _)| kind == "ConfigMap");
        return maps.find_map(|(_, map)| initial_version_of(map)).map(str::to_owned);
    }
    let version = MetadataVersion::from_name(target.metadata_version.as_ref()?)?;
    version.supports_dynamic_quorum().then(|| version.to_string())
}

/// Proposes the upgrade. It cannot be undone, so it waits until every node runs the spec and no
/// rollback can follow. `is_settled` is whether the StatefulSets are up to date.
#[must_use]
pub(crate) fn propose(
    target: &Target,
    nodes: &[Node],
    live: Option<&KafkaState>,
    is_settled: bool,
) -> Proposal {
    let mut proposal = Proposal::idle(Operation::UpgradeMetadata);
    if target.rollout_outcome == RolloutOutcome::Failed {
        return proposal;
    }
    let Some((version, levels)) = request(target, live) else { return proposal };
    let is_steady = is_settled && is_rolled_out(target, nodes);
    // A pending image change may add support for the level.
    if version.level() < levels.current || (version.level() > levels.supported && is_steady) {
        return proposal;
    }
    let reason = format!("spec.metadataVersion requests {version}");
    proposal.actions.push(action(ActionType::UpgradeMetadataVersion, reason, []));
    if is_steady && live.is_some_and(|live| !live.is_degraded()) {
        proposal.steps.push(PlanStep::Kafka(AdminRequest::RaiseMetadataVersion(version)));
    }
    proposal
}

/// Whether every node runs the spec, and no rollback can follow.
fn is_rolled_out(target: &Target, nodes: &[Node]) -> bool {
    let runs_spec = |node: &Node| {
        node.pod.as_ref().is_some_and(|pod| pod.phase == PodState::Ready && pod.outdated.is_none())
    };
    target.rollout_outcome == RolloutOutcome::Verified
        && target.gate == RolloutGate::Open
        && nodes.iter().all(runs_spec)
}

/// Adds a pending or impossible request to `health`.
#[must_use]
pub(crate) fn explain(mut health: Health, target: &Target, live: Option<&KafkaState>) -> Health {
    if target.rollout_outcome != RolloutOutcome::Verified {
        return health;
    }
    if let Some(requested) = &target.metadata_version
        && MetadataVersion::from_name(requested).is_none()
    {
        let message = format!(
            "spec.metadataVersion {requested} is unknown: use a version from {} to {}, or upgrade \
             the operator",
            MetadataVersion::OLDEST,
            MetadataVersion::LATEST_PRODUCTION
        );
        health = health.or_stalled(Reason::MetadataVersionUnknown, message);
    }
    let Some((version, levels)) = request(target, live) else { return health };
    let [current, supported] = [levels.current, levels.supported].map(name);
    if version.level() < levels.current {
        let message = format!(
            "{METADATA_VERSION} cannot be lowered from {current} to {version}: set \
             spec.metadataVersion to the current version or remove it"
        );
        health.or_stalled(Reason::MetadataVersionDowngrade, message)
    } else if version.level() > levels.supported {
        let cause = levels.limit.as_ref().map_or_default(|it| format!(" ({it})"));
        let message = format!(
            "not all nodes support {METADATA_VERSION} {version}: upgrade the broker image, or set \
             spec.metadataVersion to {supported}{cause}"
        );
        health.or_stalled(Reason::MetadataVersionUnsupported, message)
    } else {
        let message =
            format!("raising {METADATA_VERSION} to {version} once all nodes are ready and in sync");
        health.or_reconciling(Reason::UpgradingMetadataVersion, message)
    }
}

/// Builds `status.metadataVersion`.
#[must_use]
pub(crate) fn status(live: Option<&KafkaState>) -> Option<MetadataVersionStatus> {
    let FeatureLevels { current, supported, .. } = *live?.metadata_levels.as_ref()?;
    let available = (supported > current).then(|| name(supported));
    Some(MetadataVersionStatus { current: name(current), available })
}

/// The version in the spec, if it differs from the cluster's.
fn request<'a>(
    target: &Target,
    live: Option<&'a KafkaState>,
) -> Option<(MetadataVersion, &'a FeatureLevels)> {
    let version = MetadataVersion::from_name(target.metadata_version.as_ref()?)?;
    let levels = live?.metadata_levels.as_ref()?;
    (version.level() != levels.current).then_some((version, levels))
}

/// Brokers that are newer than the operator may report a level that it has no name for.
fn name(level: i16) -> String {
    MetadataVersion::from_level(level).map_or_else(|| format!("level {level}"), |it| it.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fixtures::{running, three_node_cluster};
    use crate::cluster::plan::nodes::nodes;
    use crate::cluster::plan::roll::tests::healthy;
    use crate::cluster::spec::Spec;

    /// A cluster at 4.1-IV1 whose nodes support 4.2-IV1.
    fn upgradable(requested: Option<&str>) -> (Target, Vec<Node>, KafkaState) {
        let metadata_version = requested.map(str::to_owned);
        let target = Target::initial(&Spec { metadata_version, ..three_node_cluster().spec });
        let nodes = nodes(&target, &running(&target));
        let levels = FeatureLevels { current: 27, supported: 29, limit: None };
        (target, nodes, KafkaState { metadata_levels: Some(levels), ..healthy() })
    }

    #[test]
    fn formats_with_the_version_requested_at_creation() {
        for (requested, expected) in
            [(None, None), (Some("4.3"), Some("4.3-IV0")), (Some("3.8"), None), (Some("9.9"), None)]
        {
            let (mut target, ..) = upgradable(requested);
            target.initial_metadata_version = initial(&target, &Observed::default());
            let observed = running(&target);
            let (_, set) = observed.objects.iter().find(|(key, _)| key.0 == "StatefulSet").unwrap();
            let env = set["spec"]["template"]["spec"]["containers"][0]["env"].as_array().unwrap();
            let variable = env.iter().find(|it| it["name"] == "BARNABAS_RELEASE_VERSION");
            assert_eq!(variable.and_then(|it| it["value"].as_str()), expected);
            let raised = Target { quorum_formed: true, ..upgradable(Some("4.4")).0 };
            assert_eq!(initial(&raised, &observed).as_deref(), expected);
        }
    }

    #[test]
    fn raises_only_to_requested_and_supported_version() {
        for (requested, raised, reason) in [
            (None, None, None),
            (Some("4.1"), None, None),
            (Some("4.2-IV0"), Some(MetadataVersion::V4_2_IV0), None),
            (Some("4.2"), Some(MetadataVersion::V4_2_IV1), None),
            (Some("4.3"), None, Some(Reason::MetadataVersionUnsupported)),
            (Some("4.1-IV0"), None, Some(Reason::MetadataVersionDowngrade)),
            (Some("9.9"), None, Some(Reason::MetadataVersionUnknown)),
        ] {
            let (target, nodes, live) = upgradable(requested);
            let proposal = propose(&target, &nodes, Some(&live), true);
            let step = raised.map(AdminRequest::RaiseMetadataVersion).map(PlanStep::Kafka);
            assert_eq!(proposal.steps, step.as_slice(), "{requested:?}");
            assert_eq!(proposal.actions.len(), proposal.steps.len(), "{requested:?}");
            let health = explain(Health::ready(Reason::BrokersReady, ""), &target, Some(&live));
            assert_eq!((health.ready.0, health.stalled), (true, reason));
        }
    }

    #[test]
    fn waits_while_rollback_is_possible() {
        let (target, nodes, mut live) = upgradable(Some("4.2"));
        for gate in [RolloutGate::Canary(0), RolloutGate::Closed, RolloutGate::Rollback] {
            let target = Target { gate, ..target.clone() };
            assert_eq!(propose(&target, &nodes, Some(&live), true).steps, [], "{gate:?}");
        }
        // The gate is open while the last node is being verified, and after a rollback.
        for (rollout_outcome, actions) in
            [(RolloutOutcome::Pending, 1), (RolloutOutcome::Failed, 0)]
        {
            let target = Target { rollout_outcome, ..target.clone() };
            let proposal = propose(&target, &nodes, Some(&live), true);
            assert_eq!((proposal.steps.len(), proposal.actions.len()), (0, actions));
        }
        assert_eq!(propose(&target, &nodes, Some(&live), false).steps, []);
        let (mut outdated, mut missing) = (nodes.clone(), nodes.clone());
        outdated[1].pod.as_mut().unwrap().outdated = Some("its image changed");
        missing[1].pod = None;
        for nodes in [outdated, missing] {
            let proposal = propose(&target, &nodes, Some(&live), true);
            assert_eq!((proposal.steps.len(), proposal.actions.len()), (0, 1));
        }
        live.partitions[0].isr.pop();
        assert_eq!(propose(&target, &nodes, Some(&live), true).steps, []);
    }

    #[test]
    fn reports_current_and_available_version() {
        let (.., mut live) = upgradable(None);
        let found = status(Some(&live)).unwrap();
        assert_eq!((&*found.current, found.available.as_deref()), ("4.1-IV1", Some("4.2-IV1")));
        live.metadata_levels = Some(FeatureLevels { current: 99, supported: 99, limit: None });
        let found = status(Some(&live)).unwrap();
        assert_eq!((&*found.current, found.available), ("level 99", None));
    }
}
