//! How a running cluster gets from open connections among its nodes to mutual TLS, and back: pure.
//!
//! Each stage takes one rolling update. Nodes of one stage understand those of the next, so clients
//! notice nothing. How far the nodes are is seen from their configurations. A single node goes all
//! the way at once, and a new cluster begins at its end.
//!
//! Brokers of the first release do not start with a configuration that has TLS. So open nodes stay
//! open until it is known that the image can do more.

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

/// How far a cluster is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Progress {
    /// The stage that its nodes are to have now.
    pub stage: Stage,
    /// Whether the operator talks TLS with them.
    pub speaks_tls: bool,
}

impl Progress {
    /// Nobody needs a certificate.
    pub(crate) const OPEN: Self = Self { stage: Stage::Open, speaks_tls: false };
}

/// How far a cluster is.
#[must_use]
pub(crate) fn progress(cluster: &Cluster, observed: &Observed, live: Option<&Live>) -> Progress {
    let stage = stage(cluster, observed, live);
    let of_pods = observed.pods.values().filter_map(|pod| pod.annotations().get(CONFIG));
    let of_pods: Vec<Stage> = of_pods.map(|config| stage_of(config)).collect();
    let speaks_tls = match (of_pods.iter().min(), of_pods.iter().max()) {
        (_, Some(Stage::Closed)) => true,
        (Some(Stage::Open), _) => false,
        // All of them understand both.
        _ => stage >= Stage::Used,
    };
    Progress { stage, speaks_tls }
}

/// The stage that the nodes of a cluster are to have now.
#[must_use]
pub(crate) fn stage(cluster: &Cluster, observed: &Observed, live: Option<&Live>) -> Stage {
    let is_open =
        !cluster.has_tls() && (cluster.plaintext_nodes || !may_have_tls(cluster, observed, live));
    let wanted = if is_open { Stage::Open } else { Stage::Closed };
    let before = cluster.pools.iter().filter_map(|pool| observed.replicas(pool));
    if cluster.nodes().count() == 1 && before.sum::<i32>() <= 1 && observed.pods.len() <= 1 {
        // There is nobody whom this node has to understand: one restart is enough.
        return wanted;
    }
    let next = next(wanted, stages(observed));
    if next > Stage::Understood && has_just_come(next.before(), observed) {
        return next.before();
    }
    next
}

/// Whether all nodes have a stage, and the last of them still starts: it would be restarted at once
/// for the next one.
fn has_just_come(stage: Stage, observed: &Observed) -> bool {
    let starts = |pod: &Pod| pods::phase(pod, BROKER_CONTAINER, observed.at) == Phase::Starting;
    stages(observed).all(|it| it == stage) && observed.pods.values().any(starts)
}

/// Whether the nodes of a cluster would start with TLS, as far as that is known.
fn may_have_tls(cluster: &Cluster, observed: &Observed, live: Option<&Live>) -> bool {
    let runs = |image: Option<&String>| image == Some(&cluster.image);
    let has_begun = |(image, stage): (Option<&String>, Stage)| {
        // Nodes that speak TLS could not talk to one that does not understand it.
        stage > Stage::Understood || stage == Stage::Understood && runs(image)
    };
    if seen(observed).any(has_begun) {
        return true;
    }
    if seen(observed).next().is_some() && seen(observed).all(|(image, _)| runs(image)) {
        return live.is_some_and(|live| !live.lacks_tls);
    }
    image::is_named_with_tls(&cluster.image)
}

/// Whether a cluster that cannot get certificates can go on as it is.
#[must_use]
pub(crate) fn does_without(cluster: &Cluster, observed: &Observed) -> bool {
    let stages: Vec<Stage> = stages(observed).collect();
    !cluster.has_tls() && !stages.is_empty() && stages.iter().all(|stage| *stage == Stage::Open)
}

/// Leaves out listeners with TLS where the spec names an image of a release that knows none: a node
/// that is restarted with them would not come back. Answers with why.
///
/// # Errors
/// There is no other listener.
pub(crate) fn leave_out(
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

/// Says that nodes talk plaintext and how that ends, if it does not end by a rolling update that is
/// due. Those that cannot get certificates have a [`Conflict`] that says so.
#[must_use]
pub(crate) fn status_note(cluster: &Cluster, facts: &Facts) -> Option<String> {
    let is_open = of_pods(&facts.observed).any(|(_, stage)| stage == Stage::Open);
    if !is_open || cluster.stage != Stage::Open || facts.uncertified {
        return None;
    }
    let end = if cluster.plaintext_nodes {
        format!("somebody removes the annotation {PLAINTEXT_NODES}")
    } else if facts.live.as_ref().is_some_and(|live| live.lacks_tls) {
        "they have a newer image, since theirs knows no TLS".to_owned()
    } else {
        "the operator has asked them whether they know TLS".to_owned()
    };
    Some(format!("the nodes talk plaintext among themselves until {end}"))
}

/// Whether all nodes that there are have certificates.
#[must_use]
pub(crate) fn are_certified(observed: &Observed) -> bool {
    let stages: Vec<Stage> = stages(observed).collect();
    !stages.is_empty() && !stages.contains(&Stage::Open)
}

/// The stages of all nodes that there are, or may come while this pass lasts. A template that the
/// pods would not understand does not count: an operator of an older release may have written it,
/// and it is about to be replaced.
fn stages(observed: &Observed) -> impl Iterator<Item = Stage> {
    let pods: Vec<Stage> = of_pods(observed).map(|(_, stage)| stage).collect();
    let is_near = |set: &Stage| pods.iter().all(|pod| (set.before()..=set.after()).contains(pod));
    let sets: Vec<Stage> = of_sets(observed).map(|(_, stage)| stage).filter(is_near).collect();
    pods.into_iter().chain(sets)
}

/// The images and stages of all pods and templates.
fn seen(observed: &Observed) -> impl Iterator<Item = (Option<&String>, Stage)> {
    of_pods(observed).chain(of_sets(observed))
}

fn of_pods(observed: &Observed) -> impl Iterator<Item = (Option<&String>, Stage)> {
    observed.pods.values().filter_map(|pod| {
        let config = pod.annotations().get(CONFIG)?;
        Some((pod.spec.as_ref().and_then(image::of), stage_of(config)))
    })
}

fn of_sets(observed: &Observed) -> impl Iterator<Item = (Option<&String>, Stage)> {
    observed.stateful_sets.values().filter_map(|set| {
        let template = &set.spec.as_ref()?.template;
        Some((template.spec.as_ref().and_then(image::of), stage_of(config_of(set)?)))
    })
}

fn config_of(set: &StatefulSet) -> Option<&String> {
    let template = set.spec.as_ref()?.template.metadata.as_ref()?;
    template.annotations.as_ref()?.get(CONFIG)
}

/// The next stage on the way to the wanted one. Nodes that are behind are waited for.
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
    fn nodes_of_neighbouring_stages_only_run_together() {
        for (wanted, mut stage) in [(Stage::Closed, Stage::Open), (Stage::Open, Stage::Closed)] {
            let mut rolls = 0;
            while stage != wanted {
                let target = next(wanted, [stage; 3].into_iter());
                assert!(target == stage.after() || target == stage.before());
                // Half-way through the rolling update nothing else begins.
                assert_eq!(next(wanted, [stage, target, target].into_iter()), target);
                stage = target;
                rolls += 1;
            }
            assert_eq!(rolls, 3);
        }
        assert_eq!(next(Stage::Closed, std::iter::empty()), Stage::Closed, "a new cluster");
    }

    #[test]
    fn a_single_node_is_restarted_once_and_talked_to_as_it_is() {
        let open = Cluster { plaintext_nodes: true, ..cluster(|_| {}) };
        let tls = cluster(|raw| raw.spec.listeners[0].tls = Some(true));
        let tls = Cluster { stage: Stage::Closed, ..tls };
        for (before, after) in [(&open, &tls), (&tls, &open)] {
            let mut observed = running(before);
            let config = observed.stateful_sets.values().find_map(config_of).unwrap().clone();
            let pod = observed.pods.values_mut().next().unwrap();
            pod.annotations_mut().insert(CONFIG.to_owned(), config);
            let speaks_tls = before.stage == Stage::Closed;
            let expected = Progress { stage: after.stage, speaks_tls };
            assert_eq!(progress(after, &observed, None), expected);
        }
        let grows = cluster(|raw| {
            raw.spec.listeners[0].tls = Some(true);
            raw.spec.node_pools[0].replicas = 3;
        });
        assert_eq!(stage(&grows, &running(&open), None), Stage::Understood, "others join it");
    }

    #[test]
    fn an_image_of_a_release_without_tls_gets_no_listener_that_it_would_not_start_with() {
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
        let why = leave_out(&mut held, &observed, Some(&old)).unwrap().unwrap();
        assert_eq!(why.reason(), "ImageTooOld");
        assert_eq!((held.stage, held.listeners.len()), (Stage::Open, 1));
        assert_eq!(leave_out(&mut wanted(false, image), &observed, Some(&old)), Err(why));
        let goes_on = |mut cluster: Cluster, live: &Live| {
            leave_out(&mut cluster, &observed, Some(live)) == Ok(None)
                && cluster.stage == Stage::Understood
        };
        assert!(goes_on(wanted(true, image), &new));
        assert!(goes_on(wanted(true, "barnabas/broker:next"), &old), "a newer one is on its way");
    }

    #[test]
    fn a_cluster_that_wants_tls_goes_through_all_stages() {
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

    /// What the API server has once `cluster` runs, with the configurations of its pods.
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
    fn the_template_of_an_older_operator_takes_no_node_back_to_plaintext() {
        let mut observed = rolled(&Cluster { stage: Stage::Closed, ..three() });
        observed.stateful_sets = running(&three()).stateful_sets;
        assert_eq!(stage(&three(), &observed, None), Stage::Closed);
    }

    #[test]
    fn nodes_get_tls_as_soon_as_it_is_known_that_their_image_has_it() {
        let of = |image: &str| Cluster { image: image.to_owned(), ..three() };
        let (ours, other) = (of(crate::BROKER_IMAGE), of("example.com:5000/broker:mine"));
        let new = |cluster: &Cluster| stage(cluster, &Observed::default(), None);
        assert_eq!((new(&ours), new(&other)), (Stage::Closed, Stage::Open));
        let pinned = of(&format!("{}@sha256:0a", crate::BROKER_IMAGE));
        assert_eq!(new(&pinned), Stage::Closed);
        assert_eq!(stage(&ours, &running(&other), None), Stage::Understood, "an upgrade");
        assert_eq!(stage(&other, &running(&ours), None), Stage::Open, "it may be an old image");
        // The name says nothing about an image that runs: somebody may have replaced it.
        for cluster in [&ours, &other] {
            let asked = |live: Option<&Live>| stage(cluster, &running(cluster), live);
            let old = Live { lacks_tls: true, ..well() };
            assert_eq!((asked(None), asked(Some(&old))), (Stage::Open, Stage::Open));
            assert_eq!(asked(Some(&well())), Stage::Understood);
        }
        let begun = running(&Cluster { stage: Stage::Understood, ..other.clone() });
        assert_eq!(stage(&other, &begun, None), Stage::Used, "nobody has to answer any more");
        assert_eq!(stage(&of("broker:old"), &begun, None), Stage::Open, "it is taken back");
    }

    #[test]
    fn nodes_that_are_to_go_back_to_an_old_release_talk_plaintext_again() {
        let goes_back = |raw: &mut KafkaCluster| {
            raw.spec.node_pools[0].replicas = 3;
            raw.annotations_mut().insert(PLAINTEXT_NODES.to_owned(), "true".to_owned());
        };
        let closed = running(&Cluster { stage: Stage::Closed, ..three() });
        assert_eq!(stage(&three(), &closed, None), Stage::Closed);
        assert_eq!(stage(&cluster(goes_back), &closed, None), Stage::Used);
        let secure = cluster(|raw| {
            goes_back(raw);
            raw.spec.listeners[0].tls = Some(true);
        });
        assert_eq!(stage(&secure, &closed, None), Stage::Closed, "clients need certificates");
    }
}
