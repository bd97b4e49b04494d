//! All that a pass does, in order: pure.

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

/// What a pass does.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    /// The steps, in order.
    pub steps: Vec<Step>,
    /// How far a roll is.
    pub next: Next,
    /// What is in the way: there are no steps then.
    pub conflict: Option<Conflict>,
    /// The nodes that the plan is for.
    pub nodes: Vec<Node>,
}

/// The steps towards a target.
#[must_use]
pub(crate) fn plan(target: &Target, facts: &Facts) -> Plan {
    let (cluster, observed, live) = (&target.cluster, &facts.observed, facts.live.as_ref());
    let mut nodes = nodes(cluster, observed);
    racks::learn(&mut nodes, cluster, observed, live);
    addresses::learn(&mut nodes, cluster, observed);
    let decided = decide(cluster, &target.objects, observed, (&nodes, live), facts.rolling);
    let (steps, next, conflict) = match decided {
        Ok((mut steps, next)) => {
            // Nothing moves during a rolling update, nor while topics get more replicas.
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

/// The steps of a pass, and how far a roll is.
///
/// # Errors
/// An object of the same name belongs to somebody else, or the disks are those of another cluster.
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
    // No node that serves is restarted before Kubernetes has taken up the new spec.
    let changed: BTreeSet<String> = actions.iter().filter_map(changed_set).collect();
    let mut steps: Vec<Step> = actions.into_iter().map(Step::Kubernetes).collect();
    let defaults = dynamic_config::change(cluster, live);
    if !defaults.is_empty() {
        steps.push(Step::Kafka(Request::SetDefaults(defaults)));
    }
    let quotas = quotas::request(cluster, live).or_else(|| quotas::exemption(cluster, live));
    steps.extend(quotas.map(Step::Kafka));
    steps.extend(cordon::steps(cluster, observed, live));
    let taken_up = |pool: &Pool| {
        let set = observed.stateful_sets.get(&pool.full_name);
        !changed.contains(&pool.full_name) && set.and_then(current_revision).is_some()
    };
    if !cluster.pools.iter().all(taken_up) {
        let next = mend(cluster, observed, (nodes, live), taken_up);
        steps.extend(restart(&next));
        return Ok((steps, next));
    }
    // To remove a voter takes one request. Restarts wait for it.
    let next = match voters::next(cluster, nodes, live) {
        Change::Remove { id, directory } => {
            steps.push(Step::Kafka(Request::RemoveVoter { id, directory }));
            let message = format!("controller {id} leaves the quorum");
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

/// The restart of a node that does not serve, while Kubernetes has not taken up the spec of all
/// pools. Pools without a StatefulSet have no nodes yet and are left out.
fn mend(
    cluster: &Cluster,
    observed: &Observed,
    (nodes, live): (&[Node], Option<&Live>),
    taken_up: impl Fn(&Pool) -> bool,
) -> Next {
    let of_pools = cluster.nodes().zip(nodes);
    let made =
        of_pools.filter(|((_, pool), _)| observed.stateful_sets.contains_key(&pool.full_name));
    let nodes: Vec<Node> = made
        .map(|((_, pool), node)| {
            let mut node = node.clone();
            if let Some(pod) = node.pod.as_mut().filter(|_| !taken_up(pool)) {
                pod.outdated = None;
            }
            node
        })
        .collect();
    roll::mend(&nodes, live).unwrap_or(Next::Done)
}
