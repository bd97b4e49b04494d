//! Decides when `barnabas.extensions.version` changes. No I/O.
//!
//! Brokers restart with the settings of cluster links before the level is raised, and without them
//! after it is lowered. `spec.maintenance` holds these restarts.

use barnabas_crds::cluster::{EXTENSIONS_FEATURE, Extensions};

use super::metadata_version::is_rolled_out;
use super::roll::Node;
use super::step::{AdminRequest, PlanStep};
use crate::cluster::spec::rollout::RolloutOutcome;
use crate::cluster::state::ClusterState;
use crate::cluster::state::live::KafkaState;
use crate::cluster::target::Target;
use crate::condition::Health;
use crate::kafka::FeatureLevels;
use crate::reason::Reason;

/// Raises the level once no rollback to an older image can follow. Lowers it once the user
/// worker has deleted the tenants, and the link worker the links.
#[must_use]
pub(crate) fn step(
    target: &Target,
    nodes: &[Node],
    live: Option<&KafkaState>,
    is_settled: bool,
) -> Option<PlanStep> {
    let (requested, levels) = pending(target, live)?;
    let (level, is_due) = match requested {
        Extensions::Enabled => {
            let is_prepared = target.runs_links && is_settled && is_rolled_out(target, nodes);
            (levels.supported, levels.supported > 0 && is_prepared)
        }
        Extensions::Disabled => (0, levels.limit.is_none()),
    };
    is_due.then_some(PlanStep::Kafka(AdminRequest::SetExtensionsLevel(level)))
}

/// Adds a pending or impossible request to `health`.
#[must_use]
pub(crate) fn explain(health: Health, target: &Target, live: Option<&KafkaState>) -> Health {
    let Some((requested, levels)) = pending(target, live) else { return health };
    let cause = levels.limit.as_ref().map_or_default(|it| format!(" ({it})"));
    let is_held = requested == Extensions::Enabled && !target.runs_links;
    if is_held || target.rollout_outcome != RolloutOutcome::Verified {
        health
    } else if requested == Extensions::Disabled {
        let message = format!(
            "lowering {EXTENSIONS_FEATURE} once no tenant or cluster link is left: if this lasts, \
             see the KafkaTenants' warnings and `barnabas link list`, and remove other tenants \
             with `barnabas tenant delete`{cause}"
        );
        health.or_reconciling(Reason::DisablingExtensions, message)
    } else if levels.supported == 0 {
        let message = format!(
            "not all nodes support {EXTENSIONS_FEATURE}: upgrade the broker image, or remove \
             spec.extensions{cause}"
        );
        health.or_stalled(Reason::ExtensionsUnsupported, message)
    } else {
        let message = format!("raising {EXTENSIONS_FEATURE} once all nodes are ready");
        health.or_reconciling(Reason::EnablingExtensions, message)
    }
}

/// Keeps a cluster from looking reconciled between the lowering of the level and the restart, which
/// starts only once the status shows that level.
#[must_use]
pub(crate) fn explain_restart(health: Health, target: &Target, state: &ClusterState) -> Health {
    let disabled = Some(Extensions::Disabled);
    let is_lowered = target.extensions == disabled && status(state.live.as_ref()) == disabled;
    if is_lowered && target.runs_links && state.holds.actions().is_empty() {
        let message = "restarting the brokers without the credentials of cluster links";
        return health.or_reconciling(Reason::DisablingExtensions, message.to_owned());
    }
    health
}

/// Builds `status.extensions`.
#[must_use]
pub(crate) fn status(live: Option<&KafkaState>) -> Option<Extensions> {
    Some(if level(live)? > 0 { Extensions::Enabled } else { Extensions::Disabled })
}

/// The finalized level.
#[must_use]
pub(crate) fn level(live: Option<&KafkaState>) -> Option<i16> {
    Some(live?.extension_levels.as_ref()?.current)
}

fn pending<'a>(
    target: &Target,
    live: Option<&'a KafkaState>,
) -> Option<(Extensions, &'a FeatureLevels)> {
    let requested = target.extensions.filter(|it| Some(*it) != status(live));
    requested.zip(live?.extension_levels.as_ref())
}

#[cfg(test)]
mod tests {
    use barnabas_crds::cluster::ActionType;
    use barnabas_crds::preview::predict;
    use serde_json::{from_value, json};

    use super::*;
    use crate::cluster::fixtures::{resource, running, three_node_cluster};
    use crate::cluster::plan::nodes::nodes;
    use crate::cluster::plan::roll::tests::healthy;
    use crate::cluster::plan::schedule::action;
    use crate::cluster::resources::build;
    use crate::cluster::state::holds::{Held, Hold};

    #[test]
    fn preview_predicts_restart() {
        let (on, off) = (Some(Extensions::Enabled), Some(Extensions::Disabled));
        for (current, requested, restarts) in
            [(off, on, true), (on, off, true), (on, None, false), (off, None, false)]
        {
            let [old, new] = [current, requested].map(|extensions| {
                let mut raw = resource();
                raw.spec.extensions = extensions;
                raw.status = from_value(json!({"extensions": current})).unwrap();
                raw
            });
            let restart = action(ActionType::Restart, "extensions changed", [0]);
            assert_eq!(predict(Some(&old), &new), Vec::from_iter(restarts.then_some(restart)));
        }
    }

    #[test]
    fn reconciles_until_restart_begins_or_is_held() {
        for (runs_links, is_held, reason) in [
            (true, false, Some(Reason::DisablingExtensions)),
            (true, true, None),
            (false, false, None),
        ] {
            let mut target = three_node_cluster();
            (target.extensions, target.runs_links) = (Some(Extensions::Disabled), runs_links);
            let levels = FeatureLevels { current: 0, supported: 1, limit: None };
            let live = Some(KafkaState { extension_levels: Some(levels), ..healthy() });
            let mut state = ClusterState { live, ..ClusterState::default() };
            let restarts = vec![action(ActionType::Restart, "", [0])];
            state.holds.extend(is_held.then(|| Hold::waiting(Held::Restarts, restarts)));
            let health = explain_restart(Health::ready(Reason::BrokersReady, ""), &target, &state);
            assert_eq!(health.reconciling, reason);
        }
    }

    #[test]
    fn changes_level_only_on_request_and_when_safe() {
        let (on, off) = (Some(Extensions::Enabled), Some(Extensions::Disabled));
        let request = |level| PlanStep::Kafka(AdminRequest::SetExtensionsLevel(level));
        for (requested, current, supported, limit, level, reason) in [
            (None, 0, 1, None, None, None),
            (None, 1, 1, None, None, None),
            (on, 0, 1, None, Some(1_i16), Some(Reason::EnablingExtensions)),
            (on, 0, 2, None, Some(2), Some(Reason::EnablingExtensions)),
            (on, 1, 2, None, None, None),
            (on, 0, 0, None, None, Some(Reason::ExtensionsUnsupported)),
            (on, 1, 1, None, None, None),
            (off, 1, 1, Some("tenants exist"), None, Some(Reason::DisablingExtensions)),
            (off, 1, 1, None, Some(0), Some(Reason::DisablingExtensions)),
            (off, 0, 0, None, None, None),
        ] {
            let mut target = Target::initial(&three_node_cluster().spec);
            target.runs_links = true;
            let (nodes, objects) = (nodes(&target, &running(&target)), build(&target));
            target.extensions = requested;
            assert_eq!(build(&target), objects, "no further restart");
            let levels = FeatureLevels { current, supported, limit: limit.map(str::to_owned) };
            let live = KafkaState { extension_levels: Some(levels), ..healthy() };
            assert_eq!(step(&target, &nodes, Some(&live), true), level.map(request));
            let health = explain(Health::ready(Reason::BrokersReady, ""), &target, Some(&live));
            assert_eq!(health.stalled.or(health.reconciling), reason);
            target.rollout_outcome = RolloutOutcome::Pending;
            let lowered = level.filter(|it| *it == 0).map(request);
            assert_eq!(step(&target, &nodes, Some(&live), true), lowered);
            (target.rollout_outcome, target.runs_links) = (RolloutOutcome::Verified, false);
            assert_eq!(step(&target, &nodes, Some(&live), true), lowered);
        }
    }
}
