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
use crate::cluster::resources::pod::BROKER_CONTAINER;
use crate::cluster::resources::pod::CONFIG;
use crate::cluster::resources::stage_of;
use crate::cluster::spec::image;
use crate::cluster::spec::{Cluster, Stage};
use crate::cluster::state::Facts;
use crate::cluster::state::live::Live;
use crate::cluster::state::observed::Observed;
use crate::k8s::pods;
use crate::k8s::pods::Phase;

/// The state of a cluster's TLS migration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Progress {
    /// The currently desired stage.
    pub stage: Stage,
    /// Whether the operator connects with TLS.
    pub uses_tls: bool,
}

impl Progress {
    /// Plaintext only, with no certificates.
    pub(crate) const OPEN: Self = Self { stage: Stage::Open, uses_tls: false };
}

/// Returns the state of the migration.
#[must_use]
pub(crate) fn progress(cluster: &Cluster, observed: &Observed, live: Option<&Live>) -> Progress {
    let stage = stage(cluster, observed, live);
    let current = observed.pods.values().filter_map(|pod| pod.annotations().get(CONFIG));
    let current: Vec<Stage> = current.map(|config| stage_of(config)).collect();
    let uses_tls = match (current.iter().min(), current.iter().max()) {
        (_, Some(Stage::Closed)) => true,
        (Some(Stage::Open), _) => false,
        // All nodes accept both protocols.
        _ => stage >= Stage::Used,
    };
    Progress { stage, uses_tls }
}

/// Returns the currently desired stage.
#[must_use]
pub(crate) fn stage(cluster: &Cluster, observed: &Observed, live: Option<&Live>) -> Stage {
    let is_open =
        !cluster.has_tls() && (cluster.plaintext_nodes || !may_have_tls(cluster, observed, live));
    let wanted = if is_open { Stage::Open } else { Stage::Closed };
    let before = cluster.pools.iter().filter_map(|pool| observed.replicas(pool));
    if cluster.nodes().count() == 1 && before.sum::<i32>() <= 1 && observed.pods.len() <= 1 {
        // A node without peers needs only one restart.
        return wanted;
    }
    let next = next(wanted, stages(observed));
    if next > Stage::Understood && has_just_reached(next.before(), observed) {
        return next.before();
    }
    next
}

/// Whether all nodes have reached `stage` but one is still starting. Advancing would restart it
/// immediately.
fn has_just_reached(stage: Stage, observed: &Observed) -> bool {
    let starts = |pod: &Pod| pods::phase(pod, BROKER_CONTAINER, observed.at) == Phase::Starting;
    stages(observed).all(|it| it == stage) && observed.pods.values().any(starts)
}

/// Whether the image is known to support TLS.
fn may_have_tls(cluster: &Cluster, observed: &Observed, live: Option<&Live>) -> bool {
    let runs = |image: Option<&String>| image == Some(&cluster.image);
    let has_started = |(image, stage): (Option<&String>, Stage)| {
        // Nodes that connect with TLS could not reach a plaintext-only node.
        stage > Stage::Understood || stage == Stage::Understood && runs(image)
    };
    if seen(observed).any(has_started) {
        return true;
    }
    if seen(observed).next().is_some() && seen(observed).all(|(image, _)| runs(image)) {
        return live.is_some_and(|live| !live.lacks_tls);
    }
    image::tag_supports_tls(&cluster.image)
}

/// Whether the cluster can keep running without certificates.
#[must_use]
pub(crate) fn can_run_without_certificates(cluster: &Cluster, observed: &Observed) -> bool {
    let stages: Vec<Stage> = stages(observed).collect();
    !cluster.has_tls() && !stages.is_empty() && stages.iter().all(|stage| *stage == Stage::Open)
}

/// Excludes TLS listeners if the spec's image lacks TLS support, since restarted nodes would fail.
/// Returns the conflict.
///
/// # Errors
///
/// Fails if no listener would remain.
pub(crate) fn exclude_conflicting(
    cluster: &mut Cluster,
    observed: &Observed,
    live: Option<&Live>,
) -> Result<Option<Conflict>, Conflict> {
    let runs = |pod: &Pod| pod.spec.as_ref().and_then(image::of) == Some(&cluster.image);
    let stays = cluster.image_given && observed.pods.values().all(runs);
    let lacks_tls = live.is_some_and(|live| live.lacks_tls);
    if cluster.stage == Stage::Open || !stays || !lacks_tls {
        return Ok(None);
    }
    let conflict = Conflict::OldImage { image: cluster.image.clone() };
    if cluster.listeners.iter().all(Listener::has_tls) {
        return Err(conflict);
    }
    cluster.listeners.retain(|listener| !listener.has_tls());
    cluster.stage = Stage::Open;
    Ok(Some(conflict))
}

/// Returns a note that inter-node traffic is plaintext, unless a migration is due. Certificate
/// failures are reported as a [`Conflict`] instead.
#[must_use]
pub(crate) fn status_note(cluster: &Cluster, facts: &Facts) -> Option<String> {
    let is_open = pod_stages(&facts.observed).any(|(_, stage)| stage == Stage::Open);
    if !is_open || cluster.stage != Stage::Open || facts.lacks_certificates {
        return None;
    }
    let end = if cluster.plaintext_nodes {
        format!("the annotation {PLAINTEXT_NODES} is removed")
    } else if facts.live.as_ref().is_some_and(|live| live.lacks_tls) {
        "the nodes run a newer image that supports TLS".to_owned()
    } else {
        "the operator has confirmed that the nodes support TLS".to_owned()
    };
    Some(format!("inter-node traffic is plaintext until {end}"))
}

/// Whether all existing nodes have certificates.
#[must_use]
pub(crate) fn have_certificates(observed: &Observed) -> bool {
    let stages: Vec<Stage> = stages(observed).collect();
    !stages.is_empty() && !stages.contains(&Stage::Open)
}

/// Returns the stages of all pods and pod templates. Ignores a template that is incompatible with
/// the pods: an older operator may have written it, and it is about to be replaced.
fn stages(observed: &Observed) -> impl Iterator<Item = Stage> {
    let pods: Vec<Stage> = pod_stages(observed).map(|(_, stage)| stage).collect();
    let is_near = |set: &Stage| pods.iter().all(|pod| (set.before()..=set.after()).contains(pod));
    let sets: Vec<Stage> =
        template_stages(observed).map(|(_, stage)| stage).filter(is_near).collect();
    pods.into_iter().chain(sets)
}

/// The images and stages of all pods and templates.
fn seen(observed: &Observed) -> impl Iterator<Item = (Option<&String>, Stage)> {
    pod_stages(observed).chain(template_stages(observed))
}

fn pod_stages(observed: &Observed) -> impl Iterator<Item = (Option<&String>, Stage)> {
    observed.pods.values().filter_map(|pod| {
        let config = pod.annotations().get(CONFIG)?;
        Some((pod.spec.as_ref().and_then(image::of), stage_of(config)))
    })
}

fn template_stages(observed: &Observed) -> impl Iterator<Item = (Option<&String>, Stage)> {
    observed.stateful_sets.values().filter_map(|set| {
        let template = &set.spec.as_ref()?.template;
        Some((template.spec.as_ref().and_then(image::of), stage_of(config_of(set)?)))
    })
}

fn config_of(set: &StatefulSet) -> Option<&String> {
    let template = set.spec.as_ref()?.template.metadata.as_ref()?;
    template.annotations.as_ref()?.get(CONFIG)
}

/// Returns the next stage towards `wanted`, waiting for nodes at earlier stages.
fn next(wanted: Stage, seen: impl Iterator<Item = Stage>) -> Stage {
    let (first, last) = seen.fold((None, None), |(first, last): (Option<Stage>, _), stage| {
        let first = first.map_or(stage, |first| first.min(stage));
        (Some(first), last.max(Some(stage)))
    });
    match (first, last) {
        (Some(first), _) if first < wanted => first.after(),
        (_, Some(last)) if last > wanted => last.before(),
        _ => wanted,
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use barnabas_crds::KafkaCluster;
    use serde_json::json;

    use super::super::roll::tests::well;
    use super::*;
    use crate::cluster::fixtures::{cluster, running, three};

    #[test]
    fn only_adjacent_stages_run_together() {
        for (wanted, mut stage) in [(Stage::Closed, Stage::Open), (Stage::Open, Stage::Closed)] {
            let mut rolls = 0;
            while stage != wanted {
                let target = next(wanted, [stage; 3].into_iter());
                assert!(target == stage.after() || target == stage.before());
                // The stage does not advance during a rolling update.
                assert_eq!(next(wanted, [stage, target, target].into_iter()), target);
                stage = target;
                rolls += 1;
            }
            assert_eq!(rolls, 3);
        }
        assert_eq!(next(Stage::Closed, std::iter::empty()), Stage::Closed, "a new cluster");
    }

    #[test]
    fn single_node_migrates_in_one_restart() {
        let open = Cluster { plaintext_nodes: true, ..cluster(|_| {}) };
        let tls = cluster(|raw| raw.spec.listeners[0].tls = Some(true));
        let tls = Cluster { stage: Stage::Closed, ..tls };
        for (before, after) in [(&open, &tls), (&tls, &open)] {
            let mut observed = running(before);
            let config = observed.stateful_sets.values().find_map(config_of).unwrap().clone();
            let pod = observed.pods.values_mut().next().unwrap();
            pod.annotations_mut().insert(CONFIG.to_owned(), config);
            let uses_tls = before.stage == Stage::Closed;
            let expected = Progress { stage: after.stage, uses_tls };
            assert_eq!(progress(after, &observed, None), expected);
        }
        let grows = cluster(|raw| {
            raw.spec.listeners[0].tls = Some(true);
            raw.spec.node_pools[0].replicas = 3;
        });
        assert_eq!(stage(&grows, &running(&open), None), Stage::Understood, "others join it");
    }

    #[test]
    fn excludes_tls_listeners_for_image_without_tls() {
        let wanted = |is_open: bool, image: &str| {
            let mut cluster = cluster(|raw| {
                raw.spec.image = Some(image.to_owned());
                if !is_open {
                    raw.spec.listeners.clear();
                }
                let secure = json!({"name": "secure", "port": 9093, "tls": true});
                raw.spec.listeners.push(serde_json::from_value(secure).unwrap());
            });
            cluster.stage = Stage::Understood;
            cluster
        };
        let observed = running(&cluster(|_| {}));
        let (old, new) = (Live { lacks_tls: true, ..well() }, well());
        let image = "barnabas/broker:test";
        let mut held = wanted(true, image);
        let why = exclude_conflicting(&mut held, &observed, Some(&old)).unwrap().unwrap();
        assert_eq!(why.reason(), "ImageTooOld");
        assert_eq!((held.stage, held.listeners.len()), (Stage::Open, 1));
        assert_eq!(exclude_conflicting(&mut wanted(false, image), &observed, Some(&old)), Err(why));
        let proceeds = |mut cluster: Cluster, live: &Live| {
            exclude_conflicting(&mut cluster, &observed, Some(live)) == Ok(None)
                && cluster.stage == Stage::Understood
        };
        assert!(proceeds(wanted(true, image), &new));
        assert!(
            proceeds(wanted(true, "barnabas/broker:next"), &old),
            "the image is being upgraded"
        );
    }

    #[test]
    fn enabling_tls_runs_all_stages() {
        let mut wanted = cluster(|raw| {
            raw.spec.listeners[0].tls = Some(true);
            raw.spec.node_pools[0].replicas = 3;
        });
        let mut observed = running(&three());
        for expected in [Stage::Understood, Stage::Used, Stage::Closed, Stage::Closed] {
            assert_eq!(stage(&wanted, &observed, None), expected);
            wanted.stage = expected;
            observed = running(&wanted);
        }
    }

    /// The Kubernetes state of a running `cluster`, including the pods' config annotations.
    pub(crate) fn rolled(cluster: &Cluster) -> Observed {
        let mut observed = running(cluster);
        let config = observed.stateful_sets.values().find_map(config_of).unwrap().clone();
        for pod in observed.pods.values_mut() {
            pod.annotations_mut().insert(CONFIG.to_owned(), config.clone());
        }
        observed
    }

    #[test]
    fn no_node_that_still_starts_is_restarted_for_the_next_stage() {
        for (now, after) in [(Stage::Understood, Stage::Used), (Stage::Used, Stage::Closed)] {
            let mut observed = rolled(&Cluster { stage: now, ..three() });
            assert_eq!(stage(&three(), &observed, None), after);
            observed.pods.values_mut().next_back().unwrap().status = None;
            assert_eq!(stage(&three(), &observed, None), now);
        }
    }

    #[test]
    fn older_operator_template_does_not_revert_to_plaintext() {
        let mut observed = rolled(&Cluster { stage: Stage::Closed, ..three() });
        observed.stateful_sets = running(&three()).stateful_sets;
        assert_eq!(stage(&three(), &observed, None), Stage::Closed);
    }

    #[test]
    fn migrates_once_image_is_known_to_support_tls() {
        let of = |image: &str| Cluster { image: image.to_owned(), ..three() };
        let (ours, other) = (of(crate::BROKER_IMAGE), of("example.com:5000/broker:mine"));
        let new = |cluster: &Cluster| stage(cluster, &Observed::default(), None);
        assert_eq!((new(&ours), new(&other)), (Stage::Closed, Stage::Open));
        let pinned = of(&format!("{}@sha256:0a", crate::BROKER_IMAGE));
        assert_eq!(new(&pinned), Stage::Closed);
        assert_eq!(stage(&ours, &running(&other), None), Stage::Understood, "an upgrade");
        assert_eq!(stage(&other, &running(&ours), None), Stage::Open, "it may be an old image");
        // The tag of a running image proves nothing, since it may have been overwritten.
        for cluster in [&ours, &other] {
            let stage_with = |live: Option<&Live>| stage(cluster, &running(cluster), live);
            let old = Live { lacks_tls: true, ..well() };
            assert_eq!((stage_with(None), stage_with(Some(&old))), (Stage::Open, Stage::Open));
            assert_eq!(stage_with(Some(&well())), Stage::Understood);
        }
        let started = running(&Cluster { stage: Stage::Understood, ..other.clone() });
        assert_eq!(stage(&other, &started, None), Stage::Used, "no broker response is needed");
        assert_eq!(
            stage(&of("broker:old"), &started, None),
            Stage::Open,
            "the migration is reverted"
        );
    }

    #[test]
    fn plaintext_annotation_reverts_migration() {
        let downgrade = |raw: &mut KafkaCluster| {
            raw.spec.node_pools[0].replicas = 3;
            raw.annotations_mut().insert(PLAINTEXT_NODES.to_owned(), "true".to_owned());
        };
        let closed = running(&Cluster { stage: Stage::Closed, ..three() });
        assert_eq!(stage(&three(), &closed, None), Stage::Closed);
        assert_eq!(stage(&cluster(downgrade), &closed, None), Stage::Used);
        let secure = cluster(|raw| {
            downgrade(raw);
            raw.spec.listeners[0].tls = Some(true);
        });
        assert_eq!(stage(&secure, &closed, None), Stage::Closed, "clients need certificates");
    }
}
