//! Canary rollouts and automatic rollbacks.
//!
//! A rollout never changes a node itself. Its record decides which revision is admitted, and which
//! nodes may be updated. Only this file, `probe` and `store` do I/O.

mod facts;
mod machine;
mod probe;
mod report;
mod round;
mod store;
mod verify;

use std::ops::ControlFlow;

use barnabas_crds::cluster::RolloutPhase;
use barnabas_crds::{KafkaCluster, KafkaClusterStatus};
use kube::{Resource, ResourceExt};
use tokio::time::timeout;

use super::history::record::{self, Directive, Record, Request};
use super::history::{History, revision};
use super::plan::ClusterPlan;
use super::plan::admission::Admitted;
use super::plan::desired::DesiredState;
use super::plan::dns::cached_by_clients;
use super::plan::schedule::Operation;
use super::plan::step::PlanStep;
use super::remembered::Remembered;
use super::spec::rollout::PROBE_TOPIC;
use super::state::ClusterState;
use super::state::observed::Observed;
use super::{Context, key_of};
use crate::cluster::target::Target;
use crate::condition::Health;
use crate::kafka::probe::TIMEOUT;
use crate::kafka::{Admin, Partition};

/// A cluster's rollout state during one reconciliation.
pub(super) struct Rollout {
    request: Request,
    record: Option<Record>,
    /// The resource version of the stored record.
    version: Option<String>,
    /// Why no record can be kept. Changes are then applied without a canary.
    unavailable: Option<String>,
}

impl Rollout {
    pub(super) fn load(admitted: &Admitted, history: History, observed: &Observed) -> Box<Self> {
        Box::new(Self {
            request: admitted.request.clone(),
            version: store::version(admitted, observed),
            unavailable: history.rollout.as_ref().err().map(ToString::to_string),
            record: history.rollout.unwrap_or_default(),
        })
    }

    /// Sets which nodes may be updated.
    pub(super) fn constrain(&self, remembered: &mut Remembered) {
        remembered.gate = self.directive().gate;
        remembered.exposed = self.record.iter().flat_map(Record::exposed).collect();
        remembered.rollout_outcome =
            self.record.as_ref().map_or_default(|it| it.outcome(&self.request));
    }

    /// Probes the brokers if that is due, and persists the next state. Breaks if the reconciliation
    /// must start over, because `desired` or `state` no longer holds.
    ///
    /// # Errors
    ///
    /// Fails if the state cannot be persisted.
    pub(super) async fn advance(
        &mut self,
        context: &Context,
        cluster: &KafkaCluster,
        desired: &DesiredState,
        state: &ClusterState,
    ) -> kube::Result<ControlFlow<()>> {
        if self.unavailable.is_some() {
            return Ok(ControlFlow::Continue(()));
        }
        let (target, directive) = (&desired.target, self.directive());
        let mut facts = facts::gather(&self.request, desired, state);
        let Some(mut next) = machine::observe(self.record.clone(), &facts) else {
            return Ok(ControlFlow::Continue(()));
        };
        let mut is_stale = false;
        if machine::is_probe_due(&next, &facts) {
            let admin = context.admins.get(&key_of(cluster));
            let round =
                Box::pin(probe::run(&*context.io, &admin, target, state, &next, &facts)).await;
            facts.now = context.io.now().as_second();
            machine::probed(&mut next, &facts, &round);
            return_leadership(&admin, target, state, &next).await;
            // A restart must not rely on ISRs from before the probe.
            is_stale = next.attempt.as_ref().is_some_and(|it| it.subjects().is_empty());
        }
        if self.record.as_ref() != Some(&next) || store::is_orphan(target, &state.observed) {
            is_stale |= !self.persist(context, cluster, target, next).await?;
        }
        let starts_over = is_stale || self.directive() != directive;
        Ok(if starts_over { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    }

    /// Persists which nodes `plan` changes. Breaks if the reconciliation must start over.
    ///
    /// # Errors
    ///
    /// Fails if the state cannot be persisted.
    pub(super) async fn prepare(
        &mut self,
        context: &Context,
        cluster: &KafkaCluster,
        target: &Target,
        plan: &ClusterPlan,
    ) -> kube::Result<ControlFlow<()>> {
        let Some(mut next) = self.record.clone() else { return Ok(ControlFlow::Continue(())) };
        let pods = plan.steps.iter().filter_map(PlanStep::restarted_pod);
        let restarted: Vec<i32> =
            pods.filter_map(|pod| target.pools.iter().find_map(|it| it.node_id(pod))).collect();
        let reconfigures = plan.started == Some(Operation::Reconfigure);
        machine::expose(&mut next, context.io.now().as_second(), |id| {
            restarted.contains(&id) || reconfigures && target.gate.admits(id)
        });
        let is_stored = self.record.as_ref() == Some(&next)
            || self.persist(context, cluster, target, next).await?;
        Ok(if is_stored { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
    }

    /// Adds the rollout to the status and the conditions. A rollout that only waits does not hide
    /// the `Stalled` condition of a failed step.
    pub(super) fn report(
        &self,
        mut status: KafkaClusterStatus,
        mut health: Health,
        has_failed_step: bool,
    ) -> (KafkaClusterStatus, Health) {
        if let Some(cause) = &self.unavailable {
            health.message = format!("{}; changes cannot be rolled back: {cause}", health.message);
        }
        let Some(record) = &self.record else { return (status, health) };
        status.rollout = record.attempt.as_ref().map(|attempt| attempt.report.clone());
        let waits =
            record.attempt.as_ref().is_some_and(|it| it.is_advancing() && it.subjects().is_empty());
        (status, if has_failed_step && waits { health } else { report::explain(health, record) })
    }

    fn directive(&self) -> Directive {
        self.record.as_ref().map_or_default(|record| record.directive(&self.request))
    }

    /// Returns false if the stored record has changed since it was read.
    async fn persist(
        &mut self,
        context: &Context,
        cluster: &KafkaCluster,
        target: &Target,
        next: Record,
    ) -> kube::Result<bool> {
        context.cache.invalidate(&key_of(cluster));
        let version = self.version.as_deref();
        let stored = match store::write(&context.client, target, version, &next).await {
            Err(kube::Error::Api(status)) if status.code == 409 => return Ok(false),
            // A quota or an admission policy must not block a cluster that ran without a record.
            Err(kube::Error::Api(status)) if self.record.is_none() && status.code < 500 => {
                self.unavailable = Some(status.message.clone());
                return Ok(true);
            }
            result => result?,
        };
        if let Some((type_, reason, note)) = report::event(self.record.as_ref(), &next) {
            // Events about the same objects would be merged, and lose all notes but the first.
            let mut related = stored.object_ref(&());
            related.resource_version = stored.resource_version();
            context.events.publish_about(cluster, Some(related), type_, reason, &note).await;
        }
        (self.record, self.version) = (Some(next), stored.resource_version());
        Ok(true)
    }
}

/// Hides a probe topic that an interrupted round left behind from the other stages, and deletes it.
pub(super) async fn discard_probe_topic(admin: &Admin, state: &mut ClusterState) {
    let Some(live) = &mut state.live else { return };
    let count = live.partitions.len();
    live.partitions.retain(|partition| &*partition.topic != PROBE_TOPIC);
    if live.partitions.len() < count {
        probe::delete_topic(admin).await;
    }
}

/// Lets a restarted canary lead its partitions again, so that it soaks under client traffic.
async fn return_leadership(admin: &Admin, target: &Target, state: &ClusterState, record: &Record) {
    let (Some(attempt), Some(live)) = (&record.attempt, &state.live) else { return };
    let Some(canary) = attempt.report.canary.filter(|id| !target.demoted.contains(id)) else {
        return;
    };
    let passes =
        attempt.nodes.get(&canary).is_some_and(|it| it.restarts && it.passing_since.is_some());
    let is_soaking = attempt.report.phase == RolloutPhase::Soaking;
    let is_due =
        |it: &&Partition| it.replicas.first() == Some(&canary) && it.leader != Some(canary);
    let partitions: Vec<(String, i32)> =
        live.partitions.iter().filter(is_due).map(|it| (it.topic.to_string(), it.index)).collect();
    if is_soaking
        && passes
        && state.observed.unresolved.is_empty()
        && cached_by_clients(target, &state.observed).is_empty()
        && !partitions.is_empty()
    {
        let result = timeout(TIMEOUT, admin.elect_preferred(&partitions)).await;
        tracing::debug!(?result, canary, "requested a preferred leader election");
    }
}

#[cfg(test)]
mod tests;
