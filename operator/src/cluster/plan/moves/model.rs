//! Translates a cluster into the planner's model.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_balancer::{Broker, Model, Partition};
use barnabas_crds::cluster::HttpApiKind;
use barnabas_crds::config::defaults::internal_factor_config;

use super::cordons;
use super::view::MoveView;
use crate::cluster::spec::Pool;
use crate::cluster::spec::rollout::PROBE_TOPIC;
use crate::cluster::target::Target;
use crate::cluster::target::defaults::{self, OFFSETS_REPLICAS};
use crate::kafka;
use crate::placement::requirements::placing;
use crate::placement::{Brokers, EligibleBrokers};

pub(super) fn model(view: &MoveView<'_>) -> Model {
    let topics = view.live.partitions.chunk_by(|a, b| a.topic == b.topic);
    let topics = topics.filter(|partitions| &*partitions[0].topic != PROBE_TOPIC);
    Model { brokers: brokers(view), partitions: topics.flat_map(|it| topic(view, it)).collect() }
}

/// The brokers within a topic's placement, if it has one. A tenant's placement widens to all of its
/// allowed pools if too few of its brokers remain, so that it cannot block the cluster's owner.
pub(super) fn placement(view: &MoveView<'_>, topic: &str) -> Option<EligibleBrokers> {
    let requirement = placing(view.moves.requirements.as_ref()?, topic)?;
    let placement = requirement.placement.as_ref()?;
    let brokers: Brokers =
        view.live.brokers.iter().map(|(id, it)| (*id, it.rack.clone())).collect();
    let within = |names: &[String], racks: &[String]| {
        let pools = view.target.pools.iter().filter(|pool| names.contains(&pool.name));
        let members = (!names.is_empty()).then(|| pools.flat_map(Pool::node_ids).collect());
        EligibleBrokers::new(&brokers, members, &racks.iter().cloned().collect())
    };
    let own = within(&placement.pools, &placement.racks);
    let is_shrinking = !view.target.leaving.is_empty() || !view.target.drained.is_empty();
    if requirement.tenant_pools.is_empty() || !is_shrinking {
        return Some(own);
    }
    let current =
        view.moves.target_of(topic, 0).or(view.partition(topic, 0).map(|it| &it.replicas));
    let factor = requirement.replicas.or(current.map(Vec::len)).unwrap_or(1);
    let remaining = view.destinations().filter(|id| !own.excludes(*id)).count();
    Some(if remaining < factor { within(&requirement.tenant_pools, &[]) } else { own })
}

/// The replication factor that an internal topic would be created with now. One that was created
/// in a smaller cluster is raised to it.
fn internal_replicas(target: &Target, topic: &str) -> Option<usize> {
    let config = replicas_config(target, topic)?;
    defaults::internal_replicas(target, config)
}

/// The number of brokers that remain after a scale-in, if an internal topic has to follow it. A
/// replication factor from `spec.config` is never lowered.
fn internal_maximum(target: &Target, topic: &str) -> Option<usize> {
    let config = replicas_config(target, topic)?;
    let is_set = [config, OFFSETS_REPLICAS].iter().any(|it| target.config.contains_key(*it));
    let staying = target.nodes().filter(|(id, pool)| pool.broker && !target.leaving.contains(id));
    (!is_set && !target.leaving.is_empty()).then(|| staying.count().max(1))
}

fn replicas_config(target: &Target, topic: &str) -> Option<&'static str> {
    let has_registry = target.http_apis.iter().any(|api| api.kind == HttpApiKind::REGISTRY);
    internal_factor_config(topic, has_registry)
}

pub(super) fn is_internal(topic: &str) -> bool {
    internal_factor_config(topic, true).is_some()
}

fn brokers(view: &MoveView<'_>) -> Vec<Broker> {
    let target = view.target;
    let destinations = &view.destinations().collect::<BTreeSet<_>>() - &cordons::manual(view);
    let mut ids = &target.leaving | &target.drained;
    ids.extend(view.live.brokers.keys());
    let machines = view.machines();
    let broker = |id: i32| Broker {
        id,
        rack: view.live.brokers.get(&id).and_then(|it| it.rack.clone()),
        machine: Some(machines.of(id)),
        capacity_bytes: view.usage.brokers.get(&id).and_then(|usage| {
            usage.volume.as_ref().map(|volume| volume.usable.saturating_add(usage.log_bytes))
        }),
        is_down: !view.is_live(id),
        is_cordoned: !destinations.contains(&id),
        is_leaving: target.leaving.contains(&id) && !target.drained.contains(&id),
        is_drained: target.drained.contains(&id),
        is_demoted: target.demoted.contains(&id),
    };
    ids.into_iter().map(broker).collect()
}

/// Translates the partitions of one topic.
fn topic(view: &MoveView<'_>, partitions: &[kafka::Partition]) -> Vec<Partition> {
    let name = &*partitions[0].topic;
    let specified = view.requirement(name).and_then(|it| it.replicas);
    let minimum = internal_replicas(view.target, name)
        .filter(|factor| *factor <= view.destinations().filter(|id| view.is_live(*id)).count());
    let maximum = internal_maximum(view.target, name);
    let placement =
        placement(view, name).map(|it| (Arc::new(it.brokers().collect::<BTreeSet<_>>()), it));
    // A tenant's prefix restricts moves but causes none.
    let is_enforced =
        specified.is_some() && view.requirement(name).is_some_and(|it| it.placement.is_some());
    let partition = |it: &kafka::Partition| {
        let target = view.moves.target_of(name, it.index);
        let replicas = target.unwrap_or(&it.replicas).clone();
        let allowed = placement.as_ref().map(|(shared, eligible)| {
            let mut allowed = Arc::clone(shared);
            for id in replicas.iter().filter(|id| !shared.contains(id)) {
                if !is_enforced || !eligible.excludes(*id) {
                    Arc::make_mut(&mut allowed).insert(*id);
                }
            }
            allowed
        });
        let raised = minimum.filter(|it| *it > replicas.len());
        let lowered = maximum.filter(|it| *it < replicas.len());
        Partition {
            topic: name.to_owned(),
            index: it.index,
            isr: it.isr.clone(),
            leader: it.leader,
            size_bytes: view.usage.partition_size(name, it.index).unwrap_or(0),
            unuploaded_bytes: view.usage.unuploaded_size(name, it.index),
            traffic: view.usage.partition_rates(name, it.index).map_or(0, |it| it.bytes_in),
            replication_factor: raised.or(lowered).or(specified),
            replicas,
            allowed,
            is_pinned: target.is_some(),
        }
    };
    partitions.iter().map(partition).collect()
}

#[cfg(test)]
mod tests {
    use barnabas_crds::config::defaults::SCHEMAS_TOPIC;

    use super::*;
    use crate::cluster::fixtures::{cluster, three_node_cluster};

    #[test]
    fn replicates_schemas_topic_only_with_registry() {
        let with_registry = cluster(|raw| {
            raw.spec.node_pools[0].replicas = 3;
            raw.spec.schema_registry = Some(Default::default());
        });
        assert_eq!(internal_replicas(&with_registry, SCHEMAS_TOPIC), Some(3));
        assert_eq!(internal_replicas(&three_node_cluster(), SCHEMAS_TOPIC), None);
    }
}
