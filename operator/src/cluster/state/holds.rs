//! The requested settings that admission keeps from the nodes, and why.

use barnabas_crds::cluster::PlannedAction;

use crate::condition::Health;

/// Keeps a part of the requested spec from the nodes.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Hold {
    pub settings: Held,
    pub cause: Cause,
    pub blocks: Blocks,
}

/// What a hold applies to. Among holds that block the same, the first provides the condition's
/// reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Held {
    /// The whole spec.
    Spec,
    /// `tieredStorage` and `restoreFrom`.
    Bucket,
    /// The certificates, listeners and sign-in methods that need an unusable Secret.
    Secrets,
    Hibernation,
    /// The configs of the cluster and its pools.
    Configs,
    ClusterId,
    /// The types and advertised addresses of listeners.
    Addresses,
    /// The settings that need a restart.
    Restarts,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Cause {
    /// A problem or a running check, which the conditions report.
    Problem(Health),
    /// Work that may not start yet, which `status.plan` lists.
    Waiting(Vec<PlannedAction>),
}

/// What else a hold stops, from most to least. A running cluster has no hold that stops a
/// revocation, unless it is suspended, its nodes lack TLS or no earlier spec is valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Blocks {
    /// No node may start.
    Nodes,
    /// No edit is applied. Existing nodes still get their certificates, racks and addresses.
    Edits,
    Nothing,
}

/// The holds of one reconciliation, in the order in which they are reported.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Holds(Vec<Hold>);

impl Hold {
    pub(crate) fn problem(settings: Held, health: Health) -> Self {
        Self { settings, cause: Cause::Problem(health), blocks: Blocks::Nothing }
    }

    pub(crate) fn waiting(settings: Held, actions: Vec<PlannedAction>) -> Self {
        Self { settings, cause: Cause::Waiting(actions), blocks: Blocks::Nothing }
    }

    #[must_use]
    pub(crate) fn blocking(self, blocks: Blocks) -> Self {
        Self { blocks, ..self }
    }
}

impl Holds {
    pub(crate) fn extend(&mut self, holds: impl IntoIterator<Item = Hold>) {
        self.0.extend(holds);
        self.0.sort_by_key(|hold| (hold.blocks, hold.settings));
    }

    pub(crate) fn blocks(&self) -> Blocks {
        self.0.first().map_or(Blocks::Nothing, |hold| hold.blocks)
    }

    pub(crate) fn has(&self, settings: Held) -> bool {
        self.0.iter().any(|hold| hold.settings == settings)
    }

    /// Returns the reason of the first problem, with the messages of all.
    pub(crate) fn problem(&self) -> Option<Health> {
        let problems = self.0.iter().filter_map(|hold| match &hold.cause {
            Cause::Problem(health) => Some(health.clone()),
            Cause::Waiting(_) => None,
        });
        problems.reduce(Health::or_failure)
    }

    /// Returns the work that starts when the holds end.
    pub(crate) fn actions(&self) -> Vec<PlannedAction> {
        let actions = self.0.iter().flat_map(|hold| match &hold.cause {
            Cause::Waiting(actions) => actions.as_slice(),
            Cause::Problem(_) => &[],
        });
        actions.cloned().collect()
    }
}
