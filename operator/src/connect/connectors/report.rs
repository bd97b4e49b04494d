//! Writes the statuses of KafkaConnectors and KafkaMirrors.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use barnabas_crds::connector::{ConnectorStatus, Lag, TargetState};
use barnabas_crds::mirror::MirrorMakerStatus;
use barnabas_crds::{KafkaConnector, KafkaConnectorStatus, KafkaMirror, KafkaMirrorStatus};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::core::NamespaceResourceScope;
use kube::{Api, Resource, ResourceExt};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::lag::Found;
use super::{findings, guard, status};
use crate::condition::Health;
use crate::connect::context::Context;
use crate::event::error_text;
use crate::k8s::patch;
use crate::kafka::SourceLag;
use crate::tenant::warn;

/// The outcome of a round for one connector.
#[derive(Clone, Debug)]
pub(super) struct Report {
    pub status: ConnectorStatus,
    pub health: Health,
}

/// `None` until a measurement has ended.
pub(super) type Measured = Option<Found>;

/// A kind whose resources consist of connectors.
pub(super) trait Member:
    Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + DeserializeOwned + Debug
{
    type Status: Clone + Default + PartialEq + Serialize;

    fn stored(&self) -> Option<&Self::Status>;

    fn conditions(status: &Self::Status) -> &[Condition];

    /// The statuses of the resource's connectors, the one that moves records first.
    fn connectors(status: &Self::Status) -> Vec<ConnectorStatus>;

    fn status(&self, before: &Self::Status, new: NewStatus) -> Self::Status;
}

/// The parts of a new status.
pub(super) struct NewStatus {
    conditions: Vec<Condition>,
    connectors: Vec<ConnectorStatus>,
    lag: Measured,
    now: Timestamp,
}

/// The last written statuses by UID, which the watch cache may not have yet.
pub(super) struct Statuses<K: Member>(BTreeMap<String, K::Status>);

impl<K: Member> Default for Statuses<K> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<K: Member> Statuses<K> {
    /// The current status of a resource.
    pub(super) fn of(&self, resource: &K) -> K::Status {
        let written = resource.meta().uid.as_ref().and_then(|uid| self.0.get(uid));
        written.or(resource.stored()).cloned().unwrap_or_default()
    }

    /// Forgets deleted resources.
    pub(super) fn retain(&mut self, resources: &[impl AsRef<K>]) {
        let uids: BTreeSet<_> = resources.iter().filter_map(|it| it.as_ref().uid()).collect();
        self.0.retain(|uid, _| uids.contains(uid));
    }

    /// Writes a status if it has changed. The worst of `reports` determines the conditions.
    pub(super) async fn write(
        &mut self,
        context: &Context,
        resource: &K,
        reports: Vec<Report>,
        lag: Measured,
        now: Timestamp,
    ) {
        let severity = |it: &&Health| (it.stalled.is_none(), it.ready.0);
        let Some(health) = reports.iter().map(|it| &it.health).min_by_key(severity) else {
            return;
        };
        let before = self.of(resource);
        let health = health.with_grace(K::conditions(&before), now);
        let conditions = health.conditions(K::conditions(&before), resource.meta().generation, now);
        let connectors = reports.into_iter().map(|report| report.status).collect();
        let status = resource.status(&before, NewStatus { conditions, connectors, lag, now });
        if status == before {
            return;
        }
        let api =
            Api::namespaced(context.client.clone(), &resource.namespace().unwrap_or_default());
        if let Err(error) = patch::status(&api, resource, &status).await {
            let (name, error) = (resource.name_any(), error_text(&error));
            return tracing::warn!(kind = %K::kind(&()), name, error, "failed to write the status");
        }
        self.0.insert(resource.uid().unwrap_or_default(), status);
        context.events.transition(resource, K::conditions(&before), &health).await;
    }

    /// Reports that Connect cannot be asked. Keeps only what later rounds depend on.
    pub(super) async fn write_unobserved(
        &mut self,
        context: &Context,
        resource: &K,
        health: &Health,
        now: Timestamp,
    ) {
        let mut before = K::connectors(&self.of(resource));
        before.resize(before.len().max(1), ConnectorStatus::default());
        let reports =
            before.into_iter().map(|ConnectorStatus { connector_name, restarts, .. }| {
                let status =
                    ConnectorStatus { connector_name, restarts, ..ConnectorStatus::default() };
                Report { status, health: health.clone() }
            });
        self.write(context, resource, reports.collect(), Some(Found::default()), now).await;
    }
}

impl NewStatus {
    fn lag(&self, before: Option<&Lag>) -> Option<Lag> {
        let Some(measured) = &self.lag else { return before.cloned() };
        measured.lag.as_ref().map(|lag| status::lag(before, lag.records, self.now))
    }
}

impl Member for KafkaConnector {
    type Status = KafkaConnectorStatus;

    fn stored(&self) -> Option<&Self::Status> {
        self.status.as_ref()
    }

    fn conditions(status: &Self::Status) -> &[Condition] {
        &status.conditions
    }

    fn connectors(status: &Self::Status) -> Vec<ConnectorStatus> {
        vec![status.connector.clone()]
    }

    fn status(&self, before: &Self::Status, new: NewStatus) -> Self::Status {
        let (lag, mut conditions) = (new.lag(before.lag.as_ref()), new.conditions);
        let connector = new.connectors.into_iter().next().unwrap_or_default();
        let warning = connector.restarts.as_ref().map(status::recent_failures);
        warn(&mut conditions, warning.as_slice(), &before.conditions, new.now);
        let observed_generation = self.metadata.generation;
        KafkaConnectorStatus { observed_generation, lag, conditions, connector }
    }
}

impl Member for KafkaMirror {
    type Status = KafkaMirrorStatus;

    fn stored(&self) -> Option<&Self::Status> {
        self.status.as_ref()
    }

    fn conditions(status: &Self::Status) -> &[Condition] {
        &status.conditions
    }

    fn connectors(status: &Self::Status) -> Vec<ConnectorStatus> {
        let both =
            status.mirror_maker.iter().flat_map(|it| [Some(&it.source), it.checkpoint.as_ref()]);
        both.flatten().cloned().collect()
    }

    fn status(&self, before: &Self::Status, new: NewStatus) -> Self::Status {
        let count = |count: usize| i32::try_from(count).unwrap_or(i32::MAX);
        let sample = new.lag.as_ref().map(|it| it.lag.as_ref());
        let sizes = |lag: Option<&SourceLag>| {
            lag.map(|it| (count(it.topics), count(it.partitions))).unzip()
        };
        let (topics, partitions) = sample.map_or((before.topics, before.partitions), sizes);
        let is_held = guard::hold(&new.conditions).is_some();
        let lag = new.lag(before.lag.as_ref());
        let mut connectors = new.connectors.into_iter();
        let source = connectors.next().unwrap_or_default();
        let is_observed = source.state.is_some();
        let mut status = KafkaMirrorStatus {
            observed_generation: self.metadata.generation,
            conditions: new.conditions,
            lag,
            topics,
            partitions,
            mirror_maker: Some(MirrorMakerStatus { source, checkpoint: connectors.next() }),
            ..before.clone()
        };
        let is_edited = before.observed_generation != self.metadata.generation;
        if is_held || is_edited || self.spec.state == TargetState::Stopped {
            status.unchecked_since = None;
        } else if is_observed && sample.is_some() {
            // A complete measurement clears this again.
            status.unchecked_since.get_or_insert(Time(new.now));
        }
        if let Some(sample) = sample.flatten().filter(|_| !is_held) {
            findings::record(self, &mut status, sample, new.now);
        }
        if let Some(copies) = new.lag.and_then(|it| it.unmeasured).filter(|_| !is_held) {
            status.target_topic_ids = copies.ids;
        }
        let warnings = findings::warnings(self, &status, new.now);
        warn(&mut status.conditions, &warnings, &before.conditions, new.now);
        status
    }
}
