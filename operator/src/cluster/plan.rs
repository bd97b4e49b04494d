//! Computes the ordered steps of one reconciliation. No I/O.

pub(crate) mod addresses;
pub(crate) mod cordon;
pub(crate) mod desired;
pub(crate) mod drain;
mod dynamic_config;
pub(crate) mod image_history;
pub(crate) mod internal_topics;
pub(crate) mod nodes;
pub(crate) mod objects;
pub(crate) mod pools;
pub(crate) mod quorum;
pub(crate) mod quotas;
pub(crate) mod racks;
pub(crate) mod resize;
pub(crate) mod roll;
pub(crate) mod scale;
pub(crate) mod step;
pub(crate) mod tls_migration;
pub(crate) mod unbound_claims;
pub(crate) mod voters;

use std::collections::BTreeSet;

use self::desired::Target;
use self::nodes::nodes;
use self::objects::{changes, current_revision};
use self::roll::{Next, Node};
use self::step::{Action, Request, Step};
use self::voters::Change;
use super::conflict::Conflict;
use super::spec::{Cluster, Pool};
use super::state::Facts;
use super::state::live::Live;
use super::state::observed::Observed;
use crate::k8s::rendered::Rendered;

/// The plan for one reconciliation.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    /// The steps, in order.
    pub steps: Vec<Step>,
    /// The next action of the rolling update.
    pub next: Next,
    /// The blocking conflict. If set, there are no steps.
    pub conflict: Option<Conflict>,
    /// The nodes that the plan is for.
    pub nodes: Vec<Node>,
}

/// Plans the steps towards the desired state.
#[must_use]
pub(crate) fn plan(target: &Target, facts: &Facts) -> Plan {
    let (cluster, observed, live) = (&target.cluster, &facts.observed, facts.live.as_ref());
    let mut nodes = nodes(cluster, observed);
    racks::mark_outdated(&mut nodes, cluster, observed, live);
    addresses::mark_outdated(&mut nodes, cluster, observed);
    let decided = decide(cluster, &target.objects, observed, (&nodes, live), facts.rolling);
    let (steps, next, conflict) = match decided {
        Ok((mut steps, next)) => {
            // Do not drain during a rolling update or while replicas are being added.
            let adds = steps.iter().any(|step| matches!(step, Step::Kafka(Request::Replicate(_))));
            if next == Next::Done && !adds && !target.moves.is_empty() {
                steps.push(Step::Kafka(Request::Drain(target.moves.clone())));
            }
            (steps, next, None)
        }
        Err(conflict) => (Vec::new(), Next::Done, Some(conflict)),
    };
    Plan { steps, next, conflict, nodes }
}

/// Returns the steps and the next action of the rolling update.
///
/// # Errors
///
/// Fails if an object of the same name has another owner, or the PVCs belong to another cluster.
pub(crate) fn decide(
    cluster: &Cluster,
    wanted: &[Rendered],
    observed: &Observed,
    (nodes, live): (&[Node], Option<&Live>),
    rolling: bool,
) -> Result<(Vec<Step>, Next), Conflict> {
    quorum::stayed(cluster, observed)?;
    let mut actions = changes(cluster, wanted, observed)?;
    actions.extend(racks::missing(cluster, observed));
    actions.extend(addresses::missing(cluster, observed));
    actions.extend(quorum::marks(cluster, observed, live));
    // Restart no ready node until the StatefulSet controller has observed the new spec.
    let changed: BTreeSet<String> = actions.iter().filter_map(changed_set).collect();
    let mut steps: Vec<Step> = actions.into_iter().map(Step::Kubernetes).collect();
    let defaults = dynamic_config::change(cluster, live);
    if !defaults.is_empty() {
        steps.push(Step::Kafka(Request::SetDefaults(defaults)));
    }
    let quotas = quotas::request(cluster, live).or_else(|| quotas::exemption(cluster, live));
    steps.extend(quotas.map(Step::Kafka));
    steps.extend(cordon::steps(cluster, observed, live));
    let is_observed = |pool: &Pool| {
        let set = observed.stateful_sets.get(&pool.full_name);
        !changed.contains(&pool.full_name) && set.and_then(current_revision).is_some()
    };
    if !cluster.pools.iter().all(is_observed) {
        let next = recover(cluster, observed, (nodes, live), is_observed);
        steps.extend(restart(&next));
        return Ok((steps, next));
    }
    // Removing a voter takes a single request, so it precedes restarts.
    let next = match voters::next(cluster, nodes, live) {
        Change::Remove { id, directory } => {
            steps.push(Step::Kafka(Request::RemoveVoter { id, directory }));
            let message = format!("removing controller {id} from the quorum");
            return Ok((steps, Next::Leave(message)));
        }
        Change::Wait(message) => match roll::next(nodes, live, rolling) {
            Next::Done => Next::Leave(message),
            next => next,
        },
        Change::Nothing => roll::next(nodes, live, rolling),
    };
    match &next {
        Next::Restart { .. } => steps.extend(restart(&next)),
        Next::Elect(partitions) => {
            steps.push(Step::Kafka(Request::Elect(partitions.clone())));
        }
        Next::Done => {
            let forgotten = scale::forgotten(cluster, observed, live).into_iter();
            let short = internal_topics::short(cluster, live);
            let replicate = (!short.is_empty()).then_some(Request::Replicate(short));
            let requests = forgotten.map(Request::Unregister);
            steps.extend(requests.chain(replicate).map(Step::Kafka));
        }
        Next::Leave(_) | Next::Wait(_) | Next::Pause(_) => {}
    }
    Ok((steps, next))
}

/// The StatefulSet that an action changes.
fn changed_set(action: &Action) -> Option<String> {
    match action {
        Action::Apply(object) if object.api.kind == "StatefulSet" => Some(object.name.clone()),
        Action::Replace { name, .. } => Some(name.clone()),
        _ => None,
    }
}

fn restart(next: &Next) -> Option<Step> {
    let Next::Restart { pod, uid, why, exposed } = next else { return None };
    let (pod, uid, exposed) = (pod.clone(), uid.clone(), *exposed);
    Some(Step::Kubernetes(Action::Restart { pod, uid, why, exposed }))
}

/// Picks an unready node to restart while some StatefulSets have not observed the new spec. Ignores
/// pools without a StatefulSet.
fn recover(
    cluster: &Cluster,
    observed: &Observed,
    (nodes, live): (&[Node], Option<&Live>),
    is_observed: impl Fn(&Pool) -> bool,
) -> Next {
    let with_pools = cluster.nodes().zip(nodes);
    let created =
        with_pools.filter(|((_, pool), _)| observed.stateful_sets.contains_key(&pool.full_name));
    let nodes: Vec<Node> = created
        .map(|((_, pool), node)| {
            let mut node = node.clone();
            if let Some(pod) = node.pod.as_mut().filter(|_| !is_observed(pool)) {
                pod.outdated = None;
            }
            node
        })
        .collect();
    roll::recover(&nodes, live).unwrap_or(Next::Done)
}
