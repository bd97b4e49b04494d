//! Runs the planner on a cluster as an edit would leave it. No I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_balancer::{Broker, Infeasible, Model, Move, Plan, Reason, Scope, plan};
use barnabas_client::cluster::PROBE_TOPIC;
use barnabas_crds::cluster::{ActionType, BalancingMode, NodePool, PlannedAction, Role};
use barnabas_crds::config::defaults::{OFFSETS_REPLICAS, internal_factor_config, with_defaults};
use barnabas_crds::{KafkaCluster, KafkaTopic, Placement, quantity};

/// An edit of a cluster, of its topics or of both.
pub(super) struct Change<'a> {
    pub old: &'a KafkaCluster,
    pub new: &'a KafkaCluster,
    pub edited: &'a [KafkaTopic],
    /// The current KafkaTopics. Their placement restricts moves but causes none.
    pub stored: &'a [KafkaTopic],
}

impl Change<'_> {
    /// Returns the required moves and the rebalance that follows them, grouped by cause.
    pub(super) fn moves(&self, mut model: Model) -> Result<Vec<PlannedAction>, Infeasible> {
        model.partitions.retain(|it| it.topic != PROBE_TOPIC);
        self.edit_brokers(&mut model);
        let guessed = guess_racks(&mut model.brokers);
        self.edit_partitions(&mut model, &guessed);
        let mut moves = plan(&model, Scope::Required)?.moves;
        let is_auto = |cluster: &KafkaCluster| {
            cluster.spec.balancing.as_ref().and_then(|it| it.mode) == Some(BalancingMode::Auto)
        };
        if is_auto(self.new) {
            model.apply(&moves);
            let scope = if is_auto(self.old) { Scope::Balance } else { Scope::Requested };
            moves.extend(plan(&model, scope)?.moves);
        }
        let mut by_cause: BTreeMap<(u8, String), Plan> = BTreeMap::new();
        for it in moves {
            by_cause.entry(cause(&it)).or_default().moves.push(it);
        }
        Ok(by_cause.into_iter().map(|((_, reason), plan)| action(reason, &plan)).collect())
    }

    /// Assumes that all brokers of the new spec will run.
    fn edit_brokers(&self, model: &mut Model) {
        let [before, after] = [self.old, self.new].map(brokers);
        let (was_drained, drained) = (self.old.drained(), self.new.drained());
        let mut absent: BTreeSet<i32> = before.keys().chain(after.keys()).copied().collect();
        absent.retain(|id| model.brokers.iter().all(|it| it.id != *id));
        model.brokers.extend(absent.into_iter().map(|id| Broker { id, ..Broker::default() }));
        for broker in &mut model.brokers {
            let id = broker.id;
            broker.is_drained = drained.contains(&id);
            broker.is_leaving = !broker.is_drained && !after.contains_key(&id);
            // The operator lifts its own cordons.
            broker.is_cordoned &= before.contains_key(&id) && !was_drained.contains(&id);
            let Some(pool) = after.get(&id) else { continue };
            broker.rack = pool.rack.clone().or(broker.rack.take());
            if before.get(&id).is_none_or(|old| old.storage.size != pool.storage.size) {
                let size = quantity::bytes(&pool.storage.size);
                broker.capacity_bytes = broker.capacity_bytes.max(size);
            }
        }
    }

    fn edit_partitions(&self, model: &mut Model, guessed: &BTreeSet<i32>) {
        let pools = brokers(self.new);
        let is_within = |placement: &Placement, broker: &Broker| {
            let in_pool =
                pools.get(&broker.id).is_some_and(|it| placement.pools.contains(&it.name));
            let in_rack = broker.rack.as_ref().is_some_and(|it| placement.racks.contains(it));
            (placement.pools.is_empty() || in_pool)
                && (placement.racks.is_empty() || in_rack || guessed.contains(&broker.id))
        };
        let [edited, stored] = [self.edited, self.stored].map(|topics| {
            topics.iter().map(|it| (it.topic_name(), &it.spec)).collect::<BTreeMap<_, _>>()
        });
        let open = model.brokers.iter().filter(|it| !it.is_leaving && !it.is_drained).count();
        for partition in &mut model.partitions {
            let name = partition.topic.as_str();
            let edit = edited.get(name);
            partition.replication_factor = match edit {
                Some(spec) => spec.replicas.and_then(|it| usize::try_from(it).ok()),
                None => self.internal_factor(name, partition.replicas.len(), open),
            };
            let placement = edit.or(stored.get(name)).and_then(|it| it.placement.as_ref());
            let Some(placement) = placement else { continue };
            let within = model.brokers.iter().filter(|it| is_within(placement, it));
            let kept = partition.replicas.iter().copied().filter(|_| edit.is_none());
            partition.allowed = Some(Arc::new(within.map(|it| it.id).chain(kept).collect()));
        }
    }

    /// Internal topics follow the broker count, but are not lowered if `spec.config` sets their
    /// replication factor. `open` is the number of brokers that accept replicas.
    fn internal_factor(&self, topic: &str, current: usize, open: usize) -> Option<usize> {
        let name = internal_factor_config(topic, self.new.spec.schema_registry.is_some())?;
        let (own, count) = (&self.new.spec.config, brokers(self.new).len());
        if count < current && !own.contains_key(name) && !own.contains_key(OFFSETS_REPLICAS) {
            return Some(count);
        }
        let own = own.iter().map(|(name, value)| (name.clone(), value.to_string())).collect();
        let configs = with_defaults(&own, i32::try_from(count).ok()?);
        let factor = configs.get(name).or(configs.get(OFFSETS_REPLICAS))?.parse().ok()?;
        (current < factor && factor <= open).then_some(factor)
    }
}

/// The pool of each broker.
fn brokers(cluster: &KafkaCluster) -> BTreeMap<i32, &NodePool> {
    let pools = cluster.spec.node_pools.iter().filter(|it| it.roles.contains(&Role::Broker));
    let ids = |it: &NodePool| it.first_node_id..it.first_node_id.saturating_add(it.replicas);
    pools.flat_map(|pool| ids(pool).map(move |id| (id, pool))).collect()
}

/// Spreads the brokers without a rack over the known racks, and returns their IDs.
fn guess_racks(brokers: &mut [Broker]) -> BTreeSet<i32> {
    let mut sizes: BTreeMap<String, usize> = BTreeMap::new();
    for broker in &*brokers {
        if let Some(rack) = &broker.rack {
            *sizes.entry(rack.clone()).or_default() += usize::from(!broker.is_leaving);
        }
    }
    let mut guessed = BTreeSet::new();
    for broker in brokers.iter_mut().filter(|it| it.rack.is_none() && !it.is_leaving) {
        if let Some((rack, size)) = sizes.iter_mut().min_by_key(|(_, size)| **size) {
            *size += 1;
            broker.rack = Some(rack.clone());
            guessed.insert(broker.id);
        }
    }
    guessed
}

/// The sort key and the reason of a move's row.
fn cause(it: &Move) -> (u8, String) {
    match it.reason {
        Reason::Leaving => (0, "the brokers are being drained or removed".to_owned()),
        Reason::ReplicationFactor | Reason::Placement => {
            (1, format!("the {} of topic {} changed", it.reason, it.topic))
        }
        _ => (2, "the brokers are unbalanced".to_owned()),
    }
}

fn action(reason: String, plan: &Plan) -> PlannedAction {
    let mut nodes = BTreeSet::new();
    for it in &plan.moves {
        nodes.extend(it.removing().chain(it.adding().filter(|_| it.reason != Reason::Leaving)));
    }
    PlannedAction {
        type_: ActionType::MoveReplicas,
        reason,
        nodes: nodes.into_iter().collect(),
        partitions: i32::try_from(plan.moves.len()).ok(),
        bytes: i64::try_from(plan.bytes()).ok(),
    }
}

#[cfg(test)]
mod tests;
