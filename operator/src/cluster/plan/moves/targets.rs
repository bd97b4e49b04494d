//! Decides when to run the planner, and runs it.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use barnabas_balancer::{
    Broker, Infeasible, Model, Partition, Reason as MoveReason, Scope, imbalance, plan,
};
use barnabas_crds::Placement;
use barnabas_crds::cluster::{BalancingMode, BalancingStatus, Imbalance};
use jiff::SignedDuration;

use super::cordons;
use super::model::{is_internal, model};
use super::view::{MoveView, id_list};
use crate::cluster::state::moves::{Basis, Targets};
use crate::placement::requirements::placing;
use crate::reason::Reason;

/// The age at which a plan is refreshed for new sizes and rates.
const AGE_MAX: SignedDuration = SignedDuration::from_secs(60);
/// Growth below this does not outdate a plan.
const GROWTH_BYTES_MIN: u64 = 16 << 20;
/// Maximum number of times that one job sets an infeasible goal aside and plans again.
const ATTEMPTS_MAX: usize = 16;

/// A self-contained planner run, which can take seconds.
pub(crate) struct PlanJob {
    model: Model,
    basis: Basis,
    /// `None` if balancing is off or has to wait.
    balance: Option<Scope>,
    /// What a scale-in has to wait for.
    scale_in_wait: Option<String>,
    /// The brokers that a user cordoned.
    cordoned: BTreeSet<i32>,
    previous: Option<Arc<Targets>>,
}

/// Returns the current inputs if the last plan is outdated. The operator's own moves do not outdate
/// a plan until they are all finished.
pub(crate) fn outdated(view: &MoveView<'_>) -> Option<Basis> {
    let now = basis(view);
    let Some(before) = view.moves.targets.as_ref().map(|it| &it.basis) else { return Some(now) };
    if before.goals != now.goals || before.requirements != now.requirements {
        return Some(now);
    }
    let is_old = now.at.duration_since(before.at) >= AGE_MAX;
    let is_outdated = if view.moves.journal.moves.is_empty() {
        let growth = now.stored_bytes.abs_diff(before.stored_bytes);
        is_old
            || before.assignments != now.assignments
            || growth > GROWTH_BYTES_MIN.max(before.stored_bytes / 10)
    } else {
        is_old && view.pending_balance().is_empty()
    };
    is_outdated.then_some(now)
}

fn basis(view: &MoveView<'_>) -> Basis {
    let (target, journal) = (view.target, &view.moves.journal);
    let mut assignments = DefaultHasher::new();
    for it in &view.live.partitions {
        (&it.topic, it.index, &it.replicas, it.isr.len()).hash(&mut assignments);
    }
    (&view.moves.ongoing, journal.moves.is_empty(), journal.displaced.is_empty())
        .hash(&mut assignments);
    let mut goals = DefaultHasher::new();
    for (id, broker) in &view.live.brokers {
        (id, &broker.rack, broker.fenced, view.usage.covers([*id])).hash(&mut goals);
    }
    target.nodes().for_each(|(id, pool)| (id, &pool.name).hash(&mut goals));
    (&target.leaving, &target.drained, &target.demoted, cordons::manual(view)).hash(&mut goals);
    (target.balancing as u8, view.usage.at.is_some()).hash(&mut goals);
    (&target.config, view.machines()).hash(&mut goals);
    let sizes = view.usage.brokers.values().map(|it| it.log_bytes);
    Basis {
        at: view.now,
        goals: goals.finish(),
        assignments: assignments.finish(),
        requirements: view.moves.requirements.clone(),
        stored_bytes: sizes.fold(0, u64::saturating_add),
    }
}

impl PlanJob {
    pub(crate) fn new(view: &MoveView<'_>, basis: Basis) -> Self {
        let (target, journal) = (view.target, &view.moves.journal);
        let absent: BTreeSet<i32> = view.destinations().filter(|id| !view.is_live(*id)).collect();
        let is_settled = absent.is_empty()
            && target.leaving.is_empty()
            && target.demoted.is_empty()
            && journal.displaced.is_empty()
            && view.moves.ongoing.is_empty()
            && view.usage.covers(view.destinations());
        let scope = if journal.is_rebalancing {
            Scope::Continue
        } else if target.balancing != BalancingMode::Auto || view.moves.is_switch_to_auto {
            Scope::Requested
        } else {
            Scope::Balance
        };
        // Otherwise the first broker of a new pool would receive all replicas.
        let scale_in_wait = if absent.is_empty() {
            // The planner treats an unknown capacity as unlimited. Waiting cannot fix truncation.
            (!view.usage.covers(view.destinations()) && !view.usage.is_truncated)
                .then(|| "waiting for the remaining brokers to report their disk usage".to_owned())
        } else {
            Some(format!("waiting for brokers {} before moving replicas", id_list(&absent)))
        };
        Self {
            model: model(view),
            basis,
            balance: (is_settled && target.balancing != BalancingMode::Off).then_some(scope),
            scale_in_wait,
            cordoned: cordons::manual(view),
            previous: view.moves.targets.clone(),
        }
    }

    pub(crate) fn run(mut self) -> Targets {
        let mut targets = Targets { basis: self.basis.clone(), ..Targets::default() };
        self.plan_evacuation(&mut targets);
        if self.basis.requirements.is_none() {
            return targets;
        }
        self.plan_required(&mut targets);
        if targets.required.is_empty() && targets.blocked.is_none() {
            self.plan_balance(&mut targets);
        }
        targets
    }

    /// Plans leadership separately, because it must not wait for data to be copied.
    fn plan_evacuation(&self, targets: &mut Targets) {
        if !self.model.brokers.iter().any(|it| it.is_demoted) {
            return;
        }
        let mut model = self.model.clone();
        for broker in &mut model.brokers {
            (broker.is_leaving, broker.is_drained) = (false, false);
        }
        for partition in &mut model.partitions {
            (partition.replication_factor, partition.allowed) = (None, None);
        }
        targets.evacuation = plan(&model, Scope::Required).unwrap_or_default().moves;
    }

    fn plan_required(&mut self, targets: &mut Targets) {
        if self.scale_in_wait.is_some() && !self.ids(|it| it.is_leaving).is_empty() {
            targets.deferred = self.scale_in_wait.take();
            self.abandon_scale_in();
        }
        for attempt in 1..=ATTEMPTS_MAX {
            if attempt == ATTEMPTS_MAX {
                // Keep a hopeless drain from blocking KafkaTopic changes.
                self.model.brokers.iter_mut().for_each(|it| it.is_drained = false);
            }
            match plan(&self.model, Scope::Required) {
                Ok(plan) => {
                    if self.model.brokers.iter().any(|it| it.is_leaving) {
                        targets.can_scale_in = Some(true);
                    }
                    targets.required = plan.moves;
                    targets.required.retain(|it| it.reason != MoveReason::Demotion);
                    return;
                }
                Err(infeasible) => self.set_aside(&infeasible, targets),
            }
        }
    }

    /// Reports an infeasible goal and removes it from the model. A scale-in is all or nothing,
    /// whereas a drain moves the topics that it can.
    fn set_aside(&mut self, infeasible: &Infeasible, targets: &mut Targets) {
        let (leaving, drained) = (self.ids(|it| it.is_leaving), self.ids(|it| it.is_drained));
        let is_on = |ids: &BTreeSet<i32>| {
            let topic = self.model.partitions.iter().filter(|it| it.topic == infeasible.topic);
            topic.flat_map(|it| &it.replicas).any(|id| ids.contains(id))
        };
        let mut cause = infeasible.to_string();
        let placing =
            self.basis.requirements.as_ref().and_then(|it| placing(it, &infeasible.topic));
        if let Some(Placement { pools, racks }) = placing.and_then(|it| it.placement.as_ref()) {
            cause = format!(
                "{cause}, or change its placement (pools {pools:?}, racks {racks:?}) in its \
                 KafkaTopic or with the pools of its KafkaTenant"
            );
        }
        if !self.cordoned.is_empty() {
            let ids = id_list(&self.cordoned);
            cause = format!("{cause}, or unset cordoned.log.dirs on brokers {ids}");
        }
        if is_on(&leaving) {
            let ids = id_list(&leaving);
            let message =
                format!("brokers {ids} cannot be removed: {cause}, or restore the node pool");
            targets.blocked = Some((Reason::BrokersHoldReplicas, message));
            targets.can_scale_in = Some(false);
            return self.abandon_scale_in();
        }
        if is_on(&drained) {
            let message = format!(
                "brokers {} cannot be drained: {cause}, or cancel the drain with `barnabas \
                 uncordon`",
                id_list(&drained)
            );
            targets.blocked.get_or_insert((Reason::DrainImpossible, message));
        } else {
            targets.deferred.get_or_insert_with(|| format!("cannot move replicas: {cause}"));
        }
        // Also pin what is bound to fail next, instead of planning once for each topic.
        let open = self.ids(|it| !it.is_cordoned).len();
        let is_too_wide = |it: &Partition| {
            it.replication_factor.unwrap_or(it.replicas.len()) > open
                && it.replicas.iter().any(|id| drained.contains(id))
                && !it.replicas.iter().any(|id| leaving.contains(id))
        };
        for it in &mut self.model.partitions {
            it.is_pinned |=
                it.topic == infeasible.topic || targets.blocked.is_some() && is_too_wide(it);
        }
    }

    fn abandon_scale_in(&mut self) {
        self.model.brokers.iter_mut().for_each(|it| it.is_leaving = false);
        for it in self.model.partitions.iter_mut().filter(|it| is_internal(&it.topic)) {
            it.replication_factor.take_if(|factor| *factor < it.replicas.len());
        }
    }

    fn ids(&self, matches: impl Fn(&Broker) -> bool) -> BTreeSet<i32> {
        self.model.brokers.iter().filter(|it| matches(it)).map(|it| it.id).collect()
    }

    fn plan_balance(&self, targets: &mut Targets) {
        let Some(Ok(plan)) = self.balance.map(|scope| plan(&self.model, scope)) else { return };
        if !plan.moves.is_empty() && plan.moves.iter().all(|it| it.reason == MoveReason::Traffic) {
            let previous = self.previous.as_ref();
            let unmoved = previous.filter(|it| it.basis.assignments == self.basis.assignments);
            let since = unmoved.and_then(|it| it.traffic_skewed_since);
            targets.traffic_skewed_since = since.or(Some(self.basis.at));
        }
        let percent = |value: u32| i32::try_from(value).unwrap_or(i32::MAX);
        let found = imbalance(&self.model);
        targets.balancing = Some(BalancingStatus {
            imbalance: Imbalance {
                replicas: percent(found.replicas),
                leaders: percent(found.leaders),
                bytes: percent(found.bytes),
                traffic: found.traffic.map(percent),
            },
            proposed_moves: i32::try_from(plan.moves.len()).unwrap_or(i32::MAX),
            proposed_bytes: i64::try_from(plan.bytes()).unwrap_or(i64::MAX),
        });
        targets.balance = Some(plan.moves);
    }
}
