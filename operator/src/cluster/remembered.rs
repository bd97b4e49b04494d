//! What earlier reconciliations recorded, in the status and in the rollout record. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::{DefaultUserQuotasStatus, PlanStatus};
use barnabas_crds::condition::RECONCILING;
use serde_json::json;

use super::settings::NodeSettings;
use super::spec::rollout::{RolloutGate, RolloutOutcome};
use crate::fingerprint;
use crate::reason::Reason;

#[derive(Clone, Debug, Default)]
pub(crate) struct Remembered {
    pub quorum_formed: bool,
    pub voters: BTreeSet<i32>,
    /// `bootstrap.servers` by listener.
    pub addresses: BTreeMap<String, String>,
    pub default_quotas: DefaultUserQuotasStatus,
    /// Whether a topic allowed unclean elections when the brokers last responded, or may have.
    pub may_elect_unclean: bool,
    /// Whether a rolling update was in progress after the last reconciliation.
    pub rolling: bool,
    pub history: PlanHistory,
    pub admitted: Option<NodeSettings>,
    pub gate: RolloutGate,
    /// The nodes that the current rollout has changed.
    pub exposed: BTreeSet<i32>,
    pub rollout_outcome: RolloutOutcome,
}

impl Remembered {
    /// Reads the status. No node may be updated until the rollout record is read too.
    pub(crate) fn of(cluster: &KafkaCluster) -> Self {
        let status = cluster.status.clone().unwrap_or_default();
        Self {
            quorum_formed: status.quorum_formed,
            voters: status.quorum.into_iter().flat_map(|it| it.voters).collect(),
            addresses: status
                .listeners
                .into_iter()
                .map(|it| (it.name, it.bootstrap_servers))
                .collect(),
            default_quotas: status.default_user_quotas.unwrap_or_default(),
            may_elect_unclean: status.unclean_elections.unwrap_or(status.quorum_formed),
            rolling: is_rolling(cluster),
            history: PlanHistory::of(cluster),
            admitted: None,
            gate: RolloutGate::Closed,
            exposed: BTreeSet::new(),
            rollout_outcome: RolloutOutcome::Pending,
        }
    }
}

/// The stored plan and the request that a plan must match.
#[derive(Clone, Debug, Default)]
pub(crate) struct PlanHistory {
    /// Hash of the drain annotations and the spec without `maintenance`. Plan IDs start with it.
    pub request: String,
    /// `status.plan`, unless it was made for another request.
    pub plan: Option<PlanStatus>,
}

impl PlanHistory {
    pub(crate) fn of(cluster: &KafkaCluster) -> Self {
        let mut spec = cluster.spec.clone();
        (spec.maintenance, spec.suspend) = (None, false);
        let mut request = fingerprint::compute(&json!([spec, cluster.drained()]).to_string());
        request.truncate(8);
        let plan = cluster.status.as_ref().and_then(|status| status.plan.clone());
        Self { plan: plan.filter(|plan| plan.id.starts_with(&request)), request }
    }
}

/// Whether the stored status shows a rolling update in progress.
#[must_use]
pub(crate) fn is_rolling(cluster: &KafkaCluster) -> bool {
    reconciling(cluster)
        .is_some_and(|reason| reason == Reason::RollingUpdate || reason == Reason::RollPaused)
}

/// The reason of the stored `Reconciling` condition.
pub(crate) fn reconciling(cluster: &KafkaCluster) -> Option<Reason> {
    let conditions = &cluster.status.as_ref()?.conditions;
    let condition = conditions.iter().find(|old| old.type_ == RECONCILING)?;
    Reason::named(&condition.reason)
}
