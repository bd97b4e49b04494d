//! Migrates inter-node traffic between plaintext and mutual TLS. No I/O.
//!
//! Each stage takes one rolling update. Adjacent stages interoperate, so clients are unaffected. A
//! node's stage is derived from its configuration. A single node migrates in one restart, and a new
//! cluster starts at the final stage.
//!
//! Brokers of the first release fail to start with TLS configs, so nodes stay on plaintext until
//! the image is known to support TLS.

use barnabas_crds::cluster::{Listener, PLAINTEXT_NODES};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;

use crate::cluster::conflict::Conflict;
use crate::cluster::resources::pod::{BROKER_CONTAINER, CONFIG};
use crate::cluster::resources::stage_of;
use crate::cluster::spec::{Spec, TlsStage, image};
use crate::cluster::state::ClusterState;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::k8s::pods;
use crate::k8s::pods::PodState;

/// The state of a cluster's TLS migration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MigrationState {
    /// The currently desired stage.
    pub stage: TlsStage,
    /// Whether the operator connects with TLS.
    pub uses_tls: bool,
}

impl MigrationState {
    /// Plaintext only, with no certificates.
    pub(crate) const PLAINTEXT: Self = Self { stage: TlsStage::Plaintext, uses_tls: false };
}

/// Returns the state of the migration.
#[must_use]
pub(crate) fn progress(
    spec: &Spec,
    observed: &Observed,
    live: Option<&KafkaState>,
) -> MigrationState {
    let stage = stage(spec, observed, live);
    let current = observed.pods.values().filter_map(|pod| pod.annotations().get(CONFIG));
    let current: Vec<TlsStage> = current.map(|config| stage_of(config)).collect();
    let uses_tls = match (current.iter().min(), current.iter().max()) {
        (_, Some(TlsStage::TlsOnly)) => true,
        (Some(TlsStage::Plaintext), _) => false,
        // All nodes accept both protocols.
        _ => stage >= TlsStage::PrefersTls,
    };
    MigrationState { stage, uses_tls }
}

/// Returns the currently desired stage.
#[must_use]
pub(crate) fn stage(spec: &Spec, observed: &Observed, live: Option<&KafkaState>) -> TlsStage {
    // A restore needs the authorizer, which plaintext nodes do not have.
    let needs_tls = spec.needs_tls() || spec.has_restore_source();
    let is_plaintext = !needs_tls && (spec.plaintext_nodes || !may_have_tls(spec, observed, live));
    let desired = if is_plaintext { TlsStage::Plaintext } else { TlsStage::TlsOnly };
    let before = spec.pools.iter().filter_map(|pool| observed.replicas(pool));
    if spec.nodes().count() == 1 && before.sum::<i32>() <= 1 && observed.pods.len() <= 1 {
        // A node without peers needs only one restart.
        return desired;
    }
    let next = next(desired, stages(observed));
    if next > TlsStage::AcceptsTls && has_just_reached(next.before(), observed) {
        return next.before();
    }
    next
}

/// Whether all nodes have reached `stage` but one is still starting. Advancing would restart it
/// immediately.
fn has_just_reached(stage: TlsStage, observed: &Observed) -> bool {
    let is_starting = |pod: &Pod| {
        matches!(
            pods::phase(pod, BROKER_CONTAINER, observed.at),
            PodState::Starting | PodState::Delayed
        )
    };
    stages(observed).all(|it| it == stage) && observed.pods.values().any(is_starting)
}

/// Whether the image is known to support TLS.
fn may_have_tls(spec: &Spec, observed: &Observed, live: Option<&KafkaState>) -> bool {
    let runs_image = |image: Option<&String>| image == Some(&spec.image);
    let has_started = |(image, stage): (Option<&String>, TlsStage)| {
        // Nodes that connect with TLS could not reach a plaintext-only node.
        stage > TlsStage::AcceptsTls || stage == TlsStage::AcceptsTls && runs_image(image)
    };
    if observed_stages(observed).any(has_started) {
        return true;
    }
    if observed_stages(observed).next().is_some()
        && observed_stages(observed).all(|(image, _)| runs_image(image))
    {
        return live.is_some_and(|live| !live.lacks_tls);
    }
    image::tag_supports_tls(&spec.image)
}

/// Whether the cluster can keep running without certificates.
#[must_use]
pub(crate) fn can_run_without_certificates(spec: &Spec, observed: &Observed) -> bool {
    let stages: Vec<TlsStage> = stages(observed).collect();
    !spec.needs_tls()
        && !stages.is_empty()
        && stages.iter().all(|stage| *stage == TlsStage::Plaintext)
}

/// Excludes TLS listeners if the spec's image lacks TLS support, since restarted nodes would fail.
/// Returns the conflict.
///
/// # Errors
///
/// Fails if no listener would remain.
pub(crate) fn exclude_conflicting(
    target: &mut Target,
    observed: &Observed,
    live: Option<&KafkaState>,
) -> Result<Option<Conflict>, Conflict> {
    let runs_image =
        |pod: &Pod| pod.spec.as_ref().and_then(image::from_pod_spec) == Some(&target.image);
    let keeps_image = target.image_given && observed.pods.values().all(runs_image);
    let lacks_tls = live.is_some_and(|live| live.lacks_tls);
    if target.stage == TlsStage::Plaintext || !keeps_image || !lacks_tls {
        return Ok(None);
    }
    let conflict = Conflict::OldImage { image: target.image.clone() };
    let is_secured = |it: &Listener| it.has_tls() || it.authentication.is_some();
    if target.listeners.iter().all(is_secured) {
        return Err(conflict);
    }
    target.listeners.retain(|listener| !is_secured(listener));
    target.stage = TlsStage::Plaintext;
    Ok(Some(conflict))
}

/// Returns a note that inter-node traffic is plaintext, unless a migration is due. Certificate
/// failures are reported as a [`Conflict`] instead.
#[must_use]
pub(crate) fn status_note(target: &Target, state: &ClusterState) -> Option<String> {
    let is_plaintext = pod_stages(&state.observed).any(|(_, stage)| stage == TlsStage::Plaintext);
    if !is_plaintext || target.stage != TlsStage::Plaintext || state.lacks_certificates {
        return None;
    }
    let end = if target.plaintext_nodes {
        format!("the annotation {PLAINTEXT_NODES} is removed")
    } else if state.live.as_ref().is_some_and(|live| live.lacks_tls) {
        "the nodes run a newer image that supports TLS".to_owned()
    } else {
        "the operator has confirmed that the nodes support TLS".to_owned()
    };
    Some(format!("inter-node traffic is plaintext until {end}"))
}

/// Whether all existing nodes have certificates.
#[must_use]
pub(crate) fn have_certificates(observed: &Observed) -> bool {
    let stages: Vec<TlsStage> = stages(observed).collect();
    !stages.is_empty() && !stages.contains(&TlsStage::Plaintext)
}

/// Returns the stages of all pods and pod templates. Ignores a template that is incompatible with
/// the pods: an older operator may have written it, and it is about to be replaced.
fn stages(observed: &Observed) -> impl Iterator<Item = TlsStage> {
    let pods: Vec<TlsStage> = pod_stages(observed).map(|(_, stage)| stage).collect();
    let is_adjacent =
        |set: &TlsStage| pods.iter().all(|pod| (set.before()..=set.after()).contains(pod));
    let sets: Vec<TlsStage> =
        template_stages(observed).map(|(_, stage)| stage).filter(is_adjacent).collect();
    pods.into_iter().chain(sets)
}

/// The images and stages of all pods and templates.
fn observed_stages(observed: &Observed) -> impl Iterator<Item = (Option<&String>, TlsStage)> {
    pod_stages(observed).chain(template_stages(observed))
}

fn pod_stages(observed: &Observed) -> impl Iterator<Item = (Option<&String>, TlsStage)> {
    observed.pods.values().filter_map(|pod| {
        let config = pod.annotations().get(CONFIG)?;
        Some((pod.spec.as_ref().and_then(image::from_pod_spec), stage_of(config)))
    })
}

fn template_stages(observed: &Observed) -> impl Iterator<Item = (Option<&String>, TlsStage)> {
    observed.stateful_sets.values().filter_map(|set| {
        let template = &set.spec.as_ref()?.template;
        Some((template.spec.as_ref().and_then(image::from_pod_spec), stage_of(config_of(set)?)))
    })
}

fn config_of(set: &StatefulSet) -> Option<&String> {
    let template = set.spec.as_ref()?.template.metadata.as_ref()?;
    template.annotations.as_ref()?.get(CONFIG)
}

/// Returns the next stage towards `desired`, waiting for nodes at earlier stages.
fn next(desired: TlsStage, seen: impl Iterator<Item = TlsStage>) -> TlsStage {
    let (first, last) = seen.fold((None, None), |(first, last): (Option<TlsStage>, _), stage| {
        let first = first.map_or(stage, |first| first.min(stage));
        (Some(first), last.max(Some(stage)))
    });
    match (first, last) {
        (Some(first), _) if first < desired => first.after(),
        (_, Some(last)) if last > desired => last.before(),
        _ => desired,
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use barnabas_crds::KafkaCluster;
    use serde_json::json;

    use super::super::roll::tests::healthy;
    use super::*;
    use crate::cluster::fixtures::{cluster, running, three_node_cluster, with_restore};
    use crate::reason::Reason;

    #[test]
    fn only_adjacent_stages_run_together() {
        for (desired, mut stage) in
            [(TlsStage::TlsOnly, TlsStage::Plaintext), (TlsStage::Plaintext, TlsStage::TlsOnly)]
        {
            let mut rolls = 0;
            while stage != desired {
                let target = next(desired, [stage; 3].into_iter());
                assert!(target == stage.after() || target == stage.before());
                // The stage does not advance during a rolling update.
                assert_eq!(next(desired, [stage, target, target].into_iter()), target);
                stage = target;
                rolls += 1;
            }
            assert_eq!(rolls, 3);
        }
        assert_eq!(next(TlsStage::TlsOnly, std::iter::empty()), TlsStage::TlsOnly, "a new cluster");
    }

    #[test]
    fn single_node_migrates_in_one_restart() {
        let plaintext = Target::initial(&cluster(|_| {}).spec.with(|it| it.plaintext_nodes = true));
        let tls = cluster(|raw| raw.spec.listeners[0].tls = Some(true));
        let tls = Target { stage: TlsStage::TlsOnly, ..tls };
        for (before, after) in [(&plaintext, &tls), (&tls, &plaintext)] {
            let mut observed = running(before);
            let config = observed.stateful_sets.values().find_map(config_of).unwrap().clone();
            let pod = observed.pods.values_mut().next().unwrap();
            pod.annotations_mut().insert(CONFIG.to_owned(), config);
            let uses_tls = before.stage == TlsStage::TlsOnly;
            let expected = MigrationState { stage: after.stage, uses_tls };
            assert_eq!(progress(after, &observed, None), expected);
        }
        let grows = cluster(|raw| {
            raw.spec.listeners[0].tls = Some(true);
            raw.spec.node_pools[0].replicas = 3;
        });
        assert_eq!(
            stage(&grows, &running(&plaintext), None),
            TlsStage::AcceptsTls,
            "others join it"
        );
    }

    #[test]
    fn excludes_tls_listeners_for_image_without_tls() {
        let desired = |is_plaintext: bool, image: &str| {
            let mut target = cluster(|raw| {
                raw.spec.image = Some(image.to_owned());
                if !is_plaintext {
                    raw.spec.listeners.clear();
                }
                let secure = json!({"name": "secure", "port": 9093, "tls": true});
                raw.spec.listeners.push(serde_json::from_value(secure).unwrap());
            });
            target.stage = TlsStage::AcceptsTls;
            target
        };
        let observed = running(&cluster(|_| {}));
        let (old, new) = (KafkaState { lacks_tls: true, ..healthy() }, healthy());
        let image = "barnabas/broker:test";
        let mut restricted = desired(true, image);
        let why = exclude_conflicting(&mut restricted, &observed, Some(&old)).unwrap().unwrap();
        assert_eq!(why.reason(), Reason::ImageTooOld);
        assert_eq!((restricted.stage, restricted.listeners.len()), (TlsStage::Plaintext, 1));
        assert_eq!(
            exclude_conflicting(&mut desired(false, image), &observed, Some(&old)),
            Err(why)
        );
        let proceeds = |mut target: Target, live: &KafkaState| {
            exclude_conflicting(&mut target, &observed, Some(live)) == Ok(None)
                && target.stage == TlsStage::AcceptsTls
        };
        assert!(proceeds(desired(true, image), &new));
        assert!(
            proceeds(desired(true, "barnabas/broker:next"), &old),
            "the image is being upgraded"
        );
    }

    #[test]
    fn enabling_tls_runs_all_stages() {
        let mut desired = cluster(|raw| {
            raw.spec.listeners[0].tls = Some(true);
            raw.spec.node_pools[0].replicas = 3;
        });
        let mut observed = running(&three_node_cluster());
        for expected in
            [TlsStage::AcceptsTls, TlsStage::PrefersTls, TlsStage::TlsOnly, TlsStage::TlsOnly]
        {
            assert_eq!(stage(&desired, &observed, None), expected);
            desired.stage = expected;
            observed = running(&desired);
        }
    }

    /// The Kubernetes state of a running `target`, including the pods' config annotations.
    pub(crate) fn rolled(target: &Target) -> Observed {
        let mut observed = running(target);
        let config = observed.stateful_sets.values().find_map(config_of).unwrap().clone();
        for pod in observed.pods.values_mut() {
            pod.annotations_mut().insert(CONFIG.to_owned(), config.clone());
        }
        observed
    }

    #[test]
    fn next_stage_waits_for_starting_nodes() {
        for (now, after) in [
            (TlsStage::AcceptsTls, TlsStage::PrefersTls),
            (TlsStage::PrefersTls, TlsStage::TlsOnly),
        ] {
            let mut observed = rolled(&Target { stage: now, ..three_node_cluster() });
            assert_eq!(stage(&three_node_cluster(), &observed, None), after);
            observed.pods.values_mut().next_back().unwrap().status = None;
            assert_eq!(stage(&three_node_cluster(), &observed, None), now);
        }
    }

    #[test]
    fn older_operator_template_does_not_revert_to_plaintext() {
        let mut observed = rolled(&Target { stage: TlsStage::TlsOnly, ..three_node_cluster() });
        observed.stateful_sets = running(&three_node_cluster()).stateful_sets;
        assert_eq!(stage(&three_node_cluster(), &observed, None), TlsStage::TlsOnly);
    }

    #[test]
    fn migrates_once_image_is_known_to_support_tls() {
        let of = |image: &str| {
            Target::initial(&three_node_cluster().spec.with(|it| it.image = image.to_owned()))
        };
        let (ours, other) = (of(crate::BROKER_IMAGE), of("example.com:5000/broker:mine"));
        let new = |target: &Target| stage(target, &Observed::default(), None);
        assert_eq!((new(&ours), new(&other)), (TlsStage::TlsOnly, TlsStage::Plaintext));
        let pinned = of(&format!("{}@sha256:0a", crate::BROKER_IMAGE));
        assert_eq!(new(&pinned), TlsStage::TlsOnly);
        let restored = Target::initial(
            &other.spec.clone().with(|it| it.bucket = cluster(with_restore).spec.settings.bucket),
        );
        assert_eq!(new(&restored), TlsStage::TlsOnly);
        assert_eq!(stage(&ours, &running(&other), None), TlsStage::AcceptsTls, "an upgrade");
        assert_eq!(
            stage(&other, &running(&ours), None),
            TlsStage::Plaintext,
            "it may be an old image"
        );
        // The tag of a running image proves nothing, since it may have been overwritten.
        for target in [&ours, &other] {
            let stage_with = |live: Option<&KafkaState>| stage(target, &running(target), live);
            let old = KafkaState { lacks_tls: true, ..healthy() };
            assert_eq!(
                (stage_with(None), stage_with(Some(&old))),
                (TlsStage::Plaintext, TlsStage::Plaintext)
            );
            assert_eq!(stage_with(Some(&healthy())), TlsStage::AcceptsTls);
        }
        let started = running(&Target { stage: TlsStage::AcceptsTls, ..other.clone() });
        assert_eq!(
            stage(&other, &started, None),
            TlsStage::PrefersTls,
            "no broker response is needed"
        );
        assert_eq!(
            stage(&of("broker:old"), &started, None),
            TlsStage::Plaintext,
            "the migration is reverted"
        );
    }

    #[test]
    fn restore_overrides_plaintext_annotation() {
        let restored =
            Target::initial(&cluster(with_restore).spec.with(|it| it.plaintext_nodes = true));
        assert_eq!(stage(&restored, &Observed::default(), None), TlsStage::TlsOnly);
        let started = running(&Target { stage: TlsStage::TlsOnly, ..restored.clone() });
        assert_eq!(stage(&restored, &started, None), TlsStage::TlsOnly);
    }

    #[test]
    fn plaintext_annotation_reverts_migration() {
        let downgrade = |raw: &mut KafkaCluster| {
            raw.spec.node_pools[0].replicas = 3;
            raw.annotations_mut().insert(PLAINTEXT_NODES.to_owned(), "true".to_owned());
        };
        let tls_only = running(&Target { stage: TlsStage::TlsOnly, ..three_node_cluster() });
        assert_eq!(stage(&three_node_cluster(), &tls_only, None), TlsStage::TlsOnly);
        assert_eq!(stage(&cluster(downgrade), &tls_only, None), TlsStage::PrefersTls);
        let secure = cluster(|raw| {
            downgrade(raw);
            raw.spec.listeners[0].tls = Some(true);
        });
        assert_eq!(stage(&secure, &tls_only, None), TlsStage::TlsOnly, "clients need certificates");
    }
}
