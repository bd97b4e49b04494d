//! The persisted state of a cluster's rollouts. No I/O. Times are Unix seconds.
//!
//! Later releases read this state as JSON, so new fields need a default.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::{RolloutPhase, RolloutStatus};
use kube::ResourceExt;
use serde::{Deserialize, Serialize};

use super::revision::{GoodRevision, Revision};
use crate::cluster::spec::Spec;
use crate::cluster::spec::rollout::{RETRY, RolloutGate, RolloutOutcome};
use crate::fingerprint;
use crate::reason::Reason;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Record {
    pub good: GoodRevision,
    /// The current rollout, or the last one.
    pub attempt: Option<Attempt>,
}

/// What the user asks for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Request {
    pub revision: Revision,
    /// The fingerprint of the retry annotation.
    pub retry: Option<String>,
    pub generation: Option<i64>,
}

/// One rollout.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Attempt {
    /// `None` once the spec matches the good revision.
    pub request: Option<Request>,
    pub report: RolloutStatus,
    /// The condition reason of the failure.
    pub reason: Option<String>,
    /// The nodes that the rollout changes.
    pub nodes: BTreeMap<i32, Progress>,
    /// The level of `metadata.version` before the rollout.
    pub metadata_version: Option<i16>,
    /// When the last probe round ended.
    pub probed_at: Option<i64>,
}

/// The progress of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Progress {
    pub stage: Stage,
    /// Whether the update replaces the pod.
    pub restarts: bool,
    /// The health before the update. The update is not blamed for anything up to this level.
    pub before: Level,
    /// Whether the pod was neither crashing nor stuck before the update, even if it was not ready.
    pub was_sound: bool,
    /// The checks that failed before the update.
    pub baseline: BTreeSet<Check>,
    pub updated_at: i64,
    /// The container's restart count when the node was updated.
    pub crashes_before: i32,
    /// The start of the current series of passed probes.
    pub passing_since: Option<i64>,
    /// The start of the current series of probes that did not pass.
    pub failing_since: Option<i64>,
    /// The number of consecutive probes that failed conclusively.
    pub failed_rounds: u32,
    /// The start of the current wait for the node to recover or make progress.
    pub unhealthy_since: Option<i64>,
    /// The lowest number of out-of-sync replicas seen.
    pub fewest_lagging: Option<usize>,
    /// How often the node became unhealthy during the soak.
    pub relapses: u32,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Stage {
    /// Runs the good revision.
    #[default]
    Waiting,
    /// Has received other settings, and needs a further update.
    Exposed,
    /// Runs the candidate and is being verified.
    Updated,
    Verified,
}

/// The health of a node, from worst to best.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Level {
    #[default]
    Unready,
    /// The pod is ready, but the node is not known to be in sync.
    Ready,
    InSync,
}

/// A part of a probe.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Check {
    /// Produce and fetch.
    Records,
    /// A response from this client listener.
    Listener(String),
    /// A TCP connection to this client listener, which a NetworkPolicy may prevent.
    Connect(String),
    /// The creation of the probe topic.
    Topic,
}

/// How a rollout constrains a reconciliation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Directive {
    pub gate: RolloutGate,
    /// Whether the good revision replaces the requested one.
    pub restores: bool,
}

impl Record {
    pub(crate) fn directive(&self, request: &Request) -> Directive {
        let is_good = self.good.revision.matches(&request.revision);
        let Some(attempt) = self.attempt.as_ref().filter(|it| is_good || it.serves(request)) else {
            let gate = if is_good { RolloutGate::Open } else { RolloutGate::Closed };
            return Directive { gate, restores: false };
        };
        let phase = attempt.report.phase;
        let gate = match phase {
            RolloutPhase::Canary | RolloutPhase::Soaking => {
                let canary = attempt.report.canary.filter(|_| attempt.probed_at.is_some());
                canary.map_or(RolloutGate::Closed, RolloutGate::Canary)
            }
            RolloutPhase::Progressing if attempt.has_failing_probe() => RolloutGate::Closed,
            RolloutPhase::Failed => RolloutGate::Closed,
            RolloutPhase::RollingBack if attempt.reason.is_some() => RolloutGate::Rollback,
            _ => RolloutGate::Open,
        };
        let restores = matches!(phase, RolloutPhase::RollingBack | RolloutPhase::RolledBack);
        Directive { gate, restores }
    }

    /// The nodes that the current rollout has changed.
    pub(crate) fn exposed(&self) -> impl Iterator<Item = i32> {
        let nodes = self.attempt.iter().flat_map(|it| &it.nodes);
        nodes.filter(|(_, it)| it.stage > Stage::Waiting).map(|(id, _)| *id)
    }

    pub(crate) fn outcome(&self, request: &Request) -> RolloutOutcome {
        match &self.attempt {
            _ if self.good.revision.matches(&request.revision) => RolloutOutcome::Verified,
            Some(it) if it.serves(request) && !it.is_advancing() => RolloutOutcome::Failed,
            _ => RolloutOutcome::Pending,
        }
    }
}

impl Request {
    /// Leaves out the pools that `cluster` no longer lists.
    pub(crate) fn of(cluster: &KafkaCluster, spec: &Spec) -> Self {
        let mut revision = Revision::of(spec);
        revision
            .pools
            .retain(|name, _| cluster.spec.node_pools.iter().any(|pool| pool.name == *name));
        let retry = cluster.annotations().get(RETRY).map(|value| fingerprint::compute(value));
        Self { revision, retry, generation: cluster.metadata.generation }
    }
}

impl Attempt {
    /// The stored reason of the failure, unless it is a name that this operator does not declare.
    pub(crate) fn failure(&self) -> Option<Reason> {
        Reason::named(self.reason.as_deref()?)
    }

    /// Whether this rollout is the one for `request`. Any spec change retries a rollout that failed
    /// without a rollback, because that state blocks all restarts.
    pub(crate) fn serves(&self, request: &Request) -> bool {
        self.request.as_ref().is_some_and(|own| {
            own.revision.matches(&request.revision)
                && (request.retry.is_none() || own.retry == request.retry)
                && (self.report.phase != RolloutPhase::Failed
                    || own.generation == request.generation)
        })
    }

    /// Whether the candidate is being rolled out.
    pub(crate) fn is_advancing(&self) -> bool {
        use RolloutPhase::{Canary, Progressing, Soaking};
        matches!(self.report.phase, Canary | Soaking | Progressing)
    }

    pub(crate) fn has_failing_probe(&self) -> bool {
        self.nodes.values().any(|node| node.failing_since.is_some())
    }

    /// The nodes being verified.
    pub(crate) fn subjects(&self) -> BTreeSet<i32> {
        self.nodes.iter().filter(|(_, it)| it.stage == Stage::Updated).map(|(id, _)| *id).collect()
    }
}

impl Progress {
    /// Restarts the verification, keeping what is known from before the first update.
    pub(crate) fn reset(&mut self, stage: Stage) {
        let Self { restarts, before, was_sound, baseline, .. } = std::mem::take(self);
        *self = Self { stage, restarts, before, was_sound, baseline, ..Self::default() };
    }

    /// The level that the node must reach after the update.
    pub(crate) fn expected(&self) -> Level {
        self.before.max(Level::Ready)
    }
}
