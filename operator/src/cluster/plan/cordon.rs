//! Brokers that are to go, or are drained, get no new replicas: pure.
//!
//! Otherwise a broker could get replicas after the operator has looked what it holds, and they
//! would be lost with it. A mark on the disk says that the operator cordoned the broker. So a
//! broker that stays or comes back gets replicas again, and a cordon of somebody else is left
//! alone.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;

use super::scale::{keep, surplus};
use super::step::{Action, Request, Step};
use crate::cluster::resources::{DRAINED, GOES, LEAVING};
use crate::cluster::spec::{Cluster, Pool};
use crate::cluster::state::live::Live;
use crate::cluster::state::observed::Observed;
use crate::cluster::state::volumes::was_to_go;

/// Keeps brokers that are to go until they get no new replicas. Answers with what is waited for.
pub(crate) fn hold(
    cluster: &mut Cluster,
    observed: &Observed,
    live: Option<&Live>,
) -> Option<String> {
    let mut waits = Vec::new();
    for pool in cluster.pools.iter_mut().filter(|pool| pool.broker) {
        let leaving = surplus(pool, observed);
        let is_marked = |id: i32| observed.claims.get(&pool.claim(id)).is_none_or(was_to_go);
        let cordoned = live.is_some_and(|live| live.cordoned) && leaving.clone().all(is_marked);
        if leaving.is_empty() || cordoned {
            continue;
        }
        waits.extend(leaving.clone().map(|id| id.to_string()));
        keep(pool, leaving, &mut cluster.voters);
    }
    (!waits.is_empty())
        .then(|| format!("brokers {} go as soon as they get no new replicas", waits.join(", ")))
}

/// What has to be done so that brokers that are to go or are drained get no new replicas, and all
/// others do.
#[must_use]
pub(crate) fn steps(cluster: &Cluster, observed: &Observed, live: Option<&Live>) -> Vec<Step> {
    let Some(live) = live.filter(|live| live.quorum.leader.is_some()) else { return Vec::new() };
    let disk = |(id, pool): (i32, &Pool)| Some((id, observed.claims.get(&pool.claim(id))?));
    let (go, stay): (Vec<_>, Vec<_>) =
        cluster.nodes().filter_map(disk).partition(|(id, _)| cluster.is_cordoned(*id));
    // The controllers do not know a broker that never started. It leaves like the others.
    let is_known = |(id, _): &&(i32, &PersistentVolumeClaim)| live.brokers.contains_key(id);
    let due = |id: i32| if cluster.leaving.contains(&id) { GOES } else { DRAINED };
    let unmarked: Vec<_> =
        go.iter().filter(|(id, claim)| mark_of(claim) != Some(due(*id))).collect();
    let marked: Vec<_> =
        stay.iter().filter(is_known).filter(|(_, claim)| mark_of(claim).is_some()).collect();
    let mark = |claim: &PersistentVolumeClaim, mark: Option<&'static str>| {
        Step::Kubernetes(Action::MarkLeaving { name: claim.name_any(), mark })
    };
    let cordon = |brokers: Vec<i32>, leaving: bool| {
        (!brokers.is_empty()).then_some(Step::Kafka(Request::Cordon { brokers, leaving }))
    };
    // The mark is set before the cordon and removed after it: a cordoned broker always has one.
    let mut steps: Vec<Step> =
        unmarked.iter().map(|(id, claim)| mark(claim, Some(due(*id)))).collect();
    if !unmarked.is_empty() || !live.cordoned {
        steps.extend(cordon(go.iter().filter(is_known).map(|(id, _)| *id).collect(), true));
    }
    steps.extend(cordon(marked.iter().map(|(id, _)| *id).collect(), false));
    steps.extend(marked.iter().map(|(_, claim)| mark(claim, None)));
    steps
}

fn mark_of(claim: &PersistentVolumeClaim) -> Option<&str> {
    claim.annotations().get(LEAVING).map(String::as_str)
}

#[cfg(test)]
mod tests;
