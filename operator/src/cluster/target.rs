//! What one reconciliation renders and plans for. No I/O.

pub(crate) mod defaults;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut};

use barnabas_crds::cluster::DefaultUserQuotasStatus;
use k8s_openapi::api::networking::v1::{NetworkPolicyEgressRule, NetworkPolicyPeer};

use super::disruption_budget::Budget;
use super::remembered::Remembered;
use super::settings::NodeSettings;
use super::spec::{Spec, rollout, scaling};

/// The part of a spec that can be applied now, with the decisions of
/// [`desired_state`](super::plan::desired::desired_state).
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Target {
    /// Has the nodes that the cluster needs now, which can be more or fewer than were requested.
    pub spec: Spec,
    /// The settings that `spec.maintenance` has admitted. A rollback does not change them.
    pub admitted: Option<NodeSettings>,
    /// Ports of HTTP APIs that the NetworkPolicy closes until a rolling update is complete.
    pub closed_ports: BTreeSet<i32>,
    /// The default user quotas, as last written to the status.
    pub known_default_quotas: DefaultUserQuotasStatus,
    /// The nodes that may receive the settings now.
    pub gate: rollout::RolloutGate,
    /// The nodes that the current rollout has changed.
    pub exposed: BTreeSet<i32>,
    pub rollout_outcome: rollout::RolloutOutcome,
    /// The `metadata.version` that was requested when the cluster was created.
    pub initial_metadata_version: Option<String>,
    /// Egress rules of the NetworkPolicy, if other policies restrict the pods' egress.
    pub egress: Option<Vec<NetworkPolicyEgressRule>>,
    /// The peers that may read metrics, if tenants restrict them.
    pub metrics_peers: Option<Vec<NetworkPolicyPeer>>,
    /// Whether the controller quorum has been bootstrapped.
    pub quorum_formed: bool,
    /// `controller.quorum.voters`, until an adopted quorum is known to be dynamic.
    pub static_voters: Option<String>,
    /// IDs of the desired voters.
    pub voters: BTreeSet<i32>,
    pub scaling: scaling::Scaling,
    /// IDs of the brokers pending removal.
    pub leaving: BTreeSet<i32>,
    /// IDs of the brokers on cordoned Kubernetes nodes, which should lead no partitions.
    pub demoted: BTreeSet<i32>,
    /// IDs of the current voters or, if unknown, of those in the last status.
    pub known_voters: BTreeSet<i32>,
    /// `bootstrap.servers` by listener, as last written to the status.
    pub known_addresses: BTreeMap<String, String>,
    pub budget: Budget,
    pub client_hold: Option<ClientHold>,
}

/// Keeps clients out from the last start of the whole cluster until its revocations are complete.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ClientHold {
    /// The time of that start, in Unix milliseconds.
    pub token: String,
    pub is_released: bool,
}

impl Target {
    /// The target of a cluster without any history, for what depends on the spec alone.
    pub(super) fn initial(spec: &Spec) -> Self {
        Self::draft(spec, &Remembered::default())
    }

    /// The starting point of the planner, with provisional voters.
    pub(super) fn draft(spec: &Spec, remembered: &Remembered) -> Self {
        let controllers = spec.controller_ids();
        let scaling = scaling::Scaling::new(controllers.len());
        Self {
            spec: spec.clone(),
            admitted: remembered.admitted.clone(),
            closed_ports: BTreeSet::new(),
            known_default_quotas: remembered.default_quotas.clone(),
            gate: remembered.gate,
            exposed: remembered.exposed.clone(),
            rollout_outcome: remembered.rollout_outcome,
            initial_metadata_version: None,
            egress: None,
            metrics_peers: None,
            quorum_formed: remembered.quorum_formed,
            static_voters: None,
            voters: controllers.into_iter().take(scaling.quorum_size).collect(),
            scaling,
            leaving: BTreeSet::new(),
            demoted: BTreeSet::new(),
            known_voters: remembered.voters.clone(),
            known_addresses: remembered.addresses.clone(),
            budget: Budget::UNRESTRICTED,
            client_hold: None,
        }
    }

    /// The broker count that config defaults assume.
    #[must_use]
    pub(crate) fn nominal_brokers(&self) -> i32 {
        self.scaling.nominal_brokers.unwrap_or_else(|| self.brokers())
    }

    /// Whether a controller is a voter or becomes one by itself.
    #[must_use]
    pub(crate) fn votes(&self, controller: i32) -> bool {
        let voters = if self.known_voters.is_empty() { &self.voters } else { &self.known_voters };
        self.scaling.auto_join || voters.contains(&controller)
    }

    /// Whether a broker should be cordoned, because it is being removed or drained.
    #[must_use]
    pub(crate) fn is_cordoned(&self, broker: i32) -> bool {
        self.leaving.contains(&broker) || self.drained.contains(&broker)
    }
}

impl Deref for Target {
    type Target = Spec;

    fn deref(&self) -> &Spec {
        &self.spec
    }
}

impl DerefMut for Target {
    fn deref_mut(&mut self) -> &mut Spec {
        &mut self.spec
    }
}
