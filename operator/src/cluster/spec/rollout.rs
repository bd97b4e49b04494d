//! Which nodes may receive the settings that are being rolled out.

/// The topic that probes write to. It exists only during a probe round, and is left out of health
/// checks and reassignments.
pub(crate) const PROBE_TOPIC: &str = "__barnabas_probe";
/// KafkaCluster annotation whose every new value retries a failed rollout.
pub(crate) const RETRY: &str = "kafka.barnabas.dev/retry-rollout";

/// Returns the name of the ConfigMap with a cluster's rollout state. No pool's name has a dot.
#[must_use]
pub(crate) fn record_name(cluster_name: &str) -> String {
    format!("{cluster_name}.rollout")
}

/// Limits restarts and dynamic config changes during a rollout.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum RolloutGate {
    /// Every node may be updated.
    #[default]
    Open,
    /// Only this node may be updated.
    Canary(i32),
    /// No node may be updated.
    Closed,
    /// The cluster's settings are those of the last good revision, which is being restored.
    Rollback,
}

/// Whether the settings in the user's spec have passed a rollout.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum RolloutOutcome {
    #[default]
    Verified,
    Pending,
    /// The rollout stopped or was rolled back.
    Failed,
}

impl RolloutGate {
    /// Whether a node may be restarted or reconfigured.
    #[must_use]
    pub(crate) fn admits(self, node: i32) -> bool {
        self.admits_all() || self == Self::Canary(node)
    }

    /// Whether a change may reach all nodes at once.
    #[must_use]
    pub(crate) fn admits_all(self) -> bool {
        matches!(self, Self::Open | Self::Rollback)
    }
}
