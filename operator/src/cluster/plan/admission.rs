//! Decides which of the requested settings the nodes may have now. No I/O.
//!
//! [`admit`] is the only place that substitutes earlier settings for requested ones, and the only
//! source of [`Admitted`], which all planning starts from.

mod addresses;
mod anonymous;
pub(crate) mod bucket;
pub(crate) mod checks;
mod links;
mod maintenance;
mod previous;
pub(crate) mod secrets;

use std::collections::BTreeSet;
use std::ops::Deref;

use barnabas_crds::KafkaCluster;

use self::checks::{CheckKind, Checks, PendingCheck};
use super::desired::{self, DesiredState};
use super::node_tls::{NodeTls, have_certificates};
use super::step::PlanStep;
use super::{hibernation, recovery};
use crate::cluster::conflict::Conflict;
use crate::cluster::history::History;
use crate::cluster::history::record::Request;
use crate::cluster::settings::NodeSettings;
use crate::cluster::spec::{Spec, check};
use crate::cluster::state::ClusterState;
use crate::cluster::state::holds::{Blocks, Held, Hold, Holds};
use crate::cluster::target::Target;
use crate::condition::Health;
use crate::reason::Reason;

/// What the user asks for.
pub(crate) struct Requested<'a> {
    pub resource: &'a KafkaCluster,
    /// Includes the removed pools that still exist.
    pub spec: &'a Spec,
}

/// The spec that the nodes may have now.
#[derive(Clone, Debug)]
pub(crate) struct Admitted {
    spec: Box<Spec>,
    /// What the pools record as admitted. Rollbacks and missing Secrets do not change it.
    pub recorded: NodeSettings,
    /// What the rollout is for. Rollbacks and missing Secrets do not change it.
    pub request: Request,
    /// The spec for certificates, which includes the parts that wait for a Secret.
    pub certified: Box<Spec>,
    /// Whether the nodes are to be stopped.
    pub hibernates: bool,
}

/// Returns the settings that the nodes may have, and the holds on the others.
///
/// # Errors
///
/// Fails with the next check that is needed. The caller adds its result and calls again, with
/// otherwise the same arguments.
pub(crate) fn admit(
    requested: &Requested<'_>,
    history: &History,
    checks: &Checks,
    state: &ClusterState,
) -> Result<(Admitted, Holds), PendingCheck> {
    let resource = requested.resource;
    let mut admission = Admission { resource, history, checks, state, holds: Holds::default() };
    let admitted = admission.run(requested.spec)?;
    Ok((admitted, admission.holds))
}

impl Admitted {
    /// Computes the desired state.
    ///
    /// # Errors
    ///
    /// Fails if a conflict blocks the whole spec.
    pub(crate) fn desired_state(&self, state: &ClusterState) -> Result<DesiredState, Conflict> {
        desired::desired_state(self, state)
    }

    /// See [`desired::early_steps`].
    pub(crate) fn early_steps(&self, state: &ClusterState) -> Vec<PlanStep> {
        desired::early_steps(self, state)
    }

    /// See [`desired::startup_steps`].
    pub(crate) fn startup_steps(&self, state: &ClusterState) -> Vec<PlanStep> {
        desired::startup_steps(self, state)
    }

    /// See [`desired::as_observed`].
    pub(crate) fn as_observed(&self, state: &ClusterState) -> Target {
        desired::as_observed(self, state)
    }

    /// See [`desired::pending_changes`].
    pub(crate) fn pending_changes(&self, state: &ClusterState) -> (bool, BTreeSet<i32>) {
        desired::pending_changes(self, state)
    }

    fn of(cluster: &KafkaCluster, spec: Spec) -> Self {
        Self {
            recorded: NodeSettings::of(&spec),
            request: Request::of(cluster, &spec),
            certified: Box::new(spec.clone()),
            spec: Box::new(spec),
            hibernates: false,
        }
    }

    /// Admits `spec` as it is.
    #[cfg(test)]
    pub(crate) fn unchecked(spec: &Spec) -> Self {
        Self::of(&crate::cluster::fixtures::resource(), spec.clone())
    }
}

impl Deref for Admitted {
    type Target = Spec;

    fn deref(&self) -> &Spec {
        &self.spec
    }
}

struct Admission<'a> {
    resource: &'a KafkaCluster,
    history: &'a History,
    checks: &'a Checks,
    state: &'a ClusterState,
    holds: Holds,
}

impl Admission<'_> {
    /// Each stage sees what the ones before it have let through.
    fn run(&mut self, requested: &Spec) -> Result<Admitted, PendingCheck> {
        let observed = &self.state.observed;
        let mut spec = bucket::keep_retention(self.validate(requested), self.history, observed);
        let before = self.history.admitted(&spec);
        spec.runs_links = links::are_mounted(&spec, before.as_ref(), observed);
        spec.anonymous_access = anonymous::access(self.resource, &spec, before.as_ref(), observed);
        if self.holds.blocks() != Blocks::Edits && self.hibernates(&spec) {
            return Ok(Admitted { hibernates: true, ..Admitted::of(self.resource, spec) });
        }
        let plaintext = NodeTls::of(observed).problem();
        self.holds
            .extend(plaintext.map(|it| Hold::problem(Held::Spec, it).blocking(Blocks::Edits)));
        if self.holds.blocks() == Blocks::Edits {
            let admitted = Admitted::of(self.resource, previous::settings(&spec, self.history));
            let has_nodes = observed.has_any_nodes(&admitted);
            return if has_nodes { self.check_secrets(admitted) } else { Ok(admitted) };
        }
        let spec = self.check_bucket(spec)?;
        self.check_leftover_cas(&spec)?;
        if self.holds.blocks() == Blocks::Nodes {
            return Ok(Admitted::of(self.resource, spec));
        }
        let spec = self.substitute(addresses::withhold(&spec, self.history, self.state), spec);
        let spec = self.substitute(maintenance::withhold(&spec, self.history, self.state), spec);
        let admitted = self.roll_back(Admitted::of(self.resource, spec));
        self.check_secrets(admitted)
    }

    /// A running cluster ignores invalid configs and a wrong `clusterId`, so that they hold no
    /// revocation.
    fn validate(&mut self, requested: &Spec) -> Spec {
        if self.resource.spec.suspend {
            let message = "reconciliation is suspended: unset spec.suspend to resume";
            let hold = Hold::problem(Held::Spec, Health::reconciling(Reason::Suspended, message));
            self.holds.extend([hold.blocking(Blocks::Edits)]);
            return requested.clone();
        }
        let blocks =
            if self.state.remembered.quorum_formed { Blocks::Nothing } else { Blocks::Edits };
        let mut spec = requested.clone();
        if let Err(invalid) = check(requested) {
            let health = Health::stalled(invalid.reason(), invalid.to_string());
            spec = previous::configs(requested, self.history);
            let blocks = if check(&spec).is_ok() { blocks } else { Blocks::Edits };
            self.holds.extend([Hold::problem(Held::Configs, health).blocking(blocks)]);
        }
        let wrong_id = recovery::check_id(&spec, self.state);
        self.holds.extend(wrong_id.map(|it| self.hold(Held::ClusterId, &it).blocking(blocks)));
        spec
    }

    fn hibernates(&mut self, spec: &Spec) -> bool {
        if !self.resource.spec.hibernate {
            return false;
        }
        self.holds.extend(hibernation::withhold(self.resource, spec, self.state));
        !self.holds.has(Held::Hibernation)
    }

    fn check_bucket(&mut self, spec: Spec) -> Result<Spec, PendingCheck> {
        let Some(pending) = &self.checks.bucket else {
            // The check must not use an image that was rolled back.
            let restored = self.history.rolled_back(&spec, &Request::of(self.resource, &spec));
            return Err(CheckKind::Bucket.of(restored.unwrap_or(spec)));
        };
        let blocks = self.blocks_new_cluster(&spec);
        let hold = pending.clone().map(|it| Hold::problem(Held::Bucket, it).blocking(blocks));
        self.holds.extend(hold);
        Ok(bucket::select(spec, self.history, pending.is_some(), bucket::phase(self.resource)))
    }

    fn check_leftover_cas(&mut self, spec: &Spec) -> Result<(), PendingCheck> {
        if self.holds.blocks() == Blocks::Nodes
            || self.state.observed.has_any_nodes(spec)
            || !recovery::is_new(spec, self.state)
        {
            return Ok(());
        }
        let result = self.checks.leftover_cas.clone();
        let stall = result.ok_or_else(|| CheckKind::LeftoverCas.of(spec.clone()))?;
        self.holds
            .extend(stall.map(|it| Hold::problem(Held::ClusterId, it).blocking(Blocks::Nodes)));
        Ok(())
    }

    /// Adds no hold: `status.rollout` reports the rollback.
    fn roll_back(&self, admitted: Admitted) -> Admitted {
        let Some(mut spec) = self.history.rolled_back(&admitted, &admitted.request) else {
            return admitted;
        };
        let observed = &self.state.observed;
        spec.runs_links &= links::are_mounted(&spec, Some(&admitted), observed);
        spec.anonymous_access = anonymous::access(self.resource, &spec, Some(&admitted), observed);
        Admitted { certified: Box::new(spec.clone()), spec: Box::new(spec), ..admitted }
    }

    fn check_secrets(&mut self, admitted: Admitted) -> Result<Admitted, PendingCheck> {
        let Some(result) = &self.checks.certificates else {
            return Err(CheckKind::Certificates.of(*admitted.certified));
        };
        let observed = &self.state.observed;
        // Running nodes already have certificates, so nothing else is blocked.
        let is_blocked = result.is_stale
            && !have_certificates(observed)
            && self.holds.blocks() == Blocks::Nothing;
        let blocks = if is_blocked { Blocks::Nodes } else { Blocks::Nothing };
        let hold = result.conflict.as_ref().map(|it| self.hold(Held::Secrets, it).blocking(blocks));
        self.holds.extend(hold);
        let spec = secrets::withhold(*admitted.spec, &result.missing, observed);
        Ok(Admitted { spec: Box::new(spec), ..admitted })
    }

    fn substitute(&mut self, held: Option<(Spec, Hold)>, requested: Spec) -> Spec {
        let Some((spec, hold)) = held else { return requested };
        self.holds.extend([hold]);
        spec
    }

    fn blocks_new_cluster(&self, spec: &Spec) -> Blocks {
        if self.state.observed.has_any_nodes(spec) { Blocks::Nothing } else { Blocks::Nodes }
    }

    fn hold(&self, settings: Held, conflict: &Conflict) -> Hold {
        Hold::problem(settings, conflict.health(self.resource, self.state.observed.at))
    }
}

#[cfg(test)]
mod tests;
