//! Keeps clients out of a cluster that starts from zero brokers, until the access that was removed
//! in the meantime is revoked. No I/O.
//!
//! The token enters the pod templates in the same write that starts the brokers, and stays until
//! the next such start, so it restarts nothing. Its release is recorded in the pools' ConfigMaps.

use k8s_openapi::api::core::v1::{ConfigMap, PodSpec};
use serde::Deserialize;

use super::config_files::is_same_image;
use crate::cluster::resources::RELEASED_TOKEN;
use crate::cluster::resources::pod::HOLD_VARIABLE;
use crate::cluster::spec::{Pool, Spec, image};
use crate::cluster::state::ClusterState;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::{ClientHold, Target};
use crate::condition::Health;
use crate::kafka::ApiError;
use crate::reason::Reason;

/// Annotation of a KafkaCluster that ends the hold with this token, even if revocations remain.
pub(crate) const ADMIT_CLIENTS: &str = "kafka.barnabas.dev/admit-clients";
/// The config that opens the client listeners of the brokers that started with the same value.
pub(crate) const HOLD_TOKEN: &str = "barnabas.hold.token";

/// Returns the hold to render. `spec` also has the pools that `target` excludes.
pub(super) fn desired(spec: &Spec, target: &Target, state: &ClusterState) -> Option<ClientHold> {
    if spec.pools.iter().any(|pool| pool.broker && !pod_specs(pool, &state.observed).is_empty()) {
        return current(spec, state);
    }
    let token = state.observed.at.as_millisecond().to_string();
    (target.quorum_formed && target.has_users() && target.adoption.is_none())
        .then_some(ClientHold { token, is_released: false })
}

/// Returns the token for whose release the brokers wait.
pub(crate) fn pending(spec: &Spec, state: &ClusterState) -> Option<String> {
    current(spec, state).filter(|it| !it.is_released).map(|it| it.token)
}

/// Whether a rejected release shows that all nodes run a release without holds.
pub(crate) fn is_unsupported(rejection: &ApiError, spec: &Spec, observed: &Observed) -> bool {
    let pods = spec.pools.iter().flat_map(|pool| pod_specs(pool, observed));
    let images: Vec<&String> = pods.filter_map(image::from_pod_spec).collect();
    rejection.message.contains(&format!("Unknown broker config name: {HOLD_TOKEN}"))
        && images.iter().all(|it| is_same_image(it, images[0]))
}

/// A cluster is not ready during a hold. Other causes keep their reason, but do not hide the token.
pub(crate) fn explain(health: Health, spec: &Spec, state: &ClusterState) -> Health {
    let is_running = health.ready.0 || state.live.is_some();
    let Some(token) = pending(spec, state).filter(|_| is_running) else { return health };
    let message = format!(
        "clients are rejected until removed users and ACLs are revoked: if this lasts, check the \
         KafkaUsers and the operator's log, or set the annotation {ADMIT_CLIENTS}={token}"
    );
    if !health.ready.0 {
        return Health { message: format!("{}; {message}", health.message), ..health };
    }
    Health { ready: (false, Reason::RevokingAccess), ..health }
        .or_failure(Health::reconciling(Reason::RevokingAccess, message))
}

fn current(spec: &Spec, state: &ClusterState) -> Option<ClientHold> {
    let pods = spec.pools.iter().flat_map(|pool| pod_specs(pool, &state.observed));
    let variables = pods
        .flat_map(|it| &it.containers)
        .filter(|it| it.name == image::CONTAINER)
        .flat_map(|it| it.env.iter().flatten());
    let token =
        variables.filter(|it| it.name == HOLD_VARIABLE).filter_map(|it| it.value.clone()).max()?;
    let is_recorded = |pool: &Pool| {
        let map = state.observed.objects.get(&("ConfigMap".to_owned(), pool.full_name.clone()));
        let data = map.and_then(|it| ConfigMap::deserialize(it).ok()?.data);
        data.is_some_and(|it| it.get(RELEASED_TOKEN) == Some(&token))
    };
    let is_released =
        state.released_hold.as_ref() == Some(&token) || spec.pools.iter().any(is_recorded);
    Some(ClientHold { token, is_released })
}

/// The pods that a pool runs, or that Kubernetes creates without the operator.
fn pod_specs<'a>(pool: &Pool, observed: &'a Observed) -> Vec<&'a PodSpec> {
    let set = observed.stateful_sets.get(&pool.full_name).and_then(|it| it.spec.as_ref());
    let template = set.filter(|it| it.replicas != Some(0)).and_then(|it| it.template.spec.as_ref());
    let pods = observed.pods.iter().filter(|(name, pod)| {
        pool.node_id(name).is_some() && pod.metadata.deletion_timestamp.is_none()
    });
    pods.filter_map(|(_, pod)| pod.spec.as_ref()).chain(template).collect()
}

#[cfg(test)]
mod tests {
    use barnabas_wire::ErrorCode;

    use super::super::pod_change::before_roll;
    use super::super::roll::tests::healthy;
    use super::*;
    use crate::cluster::fixtures::{running, three_node_cluster};

    #[test]
    fn names_token_while_unready_for_another_cause() {
        let mut target = three_node_cluster();
        target.client_hold = Some(ClientHold { token: "7".to_owned(), is_released: false });
        let (observed, live) = (running(&target), Some(healthy()));
        let state = ClusterState { observed, live, ..ClusterState::default() };
        let health = explain(Health::reconciling(Reason::Starting, "waiting"), &target, &state);
        assert_eq!(health.reconciling, Some(Reason::Starting));
        assert!(health.message.ends_with("admit-clients=7"), "{}", health.message);
    }

    #[test]
    fn skips_release_only_if_no_node_knows_holds() {
        let (old, mut new) = (three_node_cluster(), three_node_cluster());
        new.image.push_str("-next");
        let unknown = "Unknown broker config name: barnabas.hold.token.";
        for (message, next, expected) in
            [(unknown, &old, true), (unknown, &new, false), ("", &old, false)]
        {
            let rejection =
                ApiError { code: ErrorCode::INVALID_CONFIG, message: message.to_owned() };
            assert_eq!(is_unsupported(&rejection, next, &before_roll(&old, next)), expected);
        }
    }
}
