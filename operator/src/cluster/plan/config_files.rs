//! Decides which values the dynamic configs have in the pods' config files. No I/O.
//!
//! An edit of only dynamic configs leaves the pod template unchanged. No pod becomes outdated, and
//! a pod that restarts meanwhile does not get values that the canary is still testing. The file
//! catches up when the settings or the image of its pool change.

use std::collections::BTreeMap;

use barnabas_crds::config::dynamic::is_dynamic;
use k8s_openapi::api::core::v1::{Pod, PodSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use crate::cluster::resources::maps_client_listeners;
use crate::cluster::resources::pod::{
    BROKER_CONTAINER, CONFIG, SETTINGS_FINGERPRINT, settings_fingerprint,
};
use crate::cluster::spec::{Pool, image};
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::k8s::pods::stuck;
use crate::kafka::Configs;
use crate::reason::Reason;

/// A pod or a pod template.
type Source<'a> = (&'a ObjectMeta, Option<&'a PodSpec>);

/// Sets [`Pool::keeps_client_listeners`], and [`Pool::pinned_configs`] for each pool whose other
/// settings are unchanged.
pub(crate) fn pin(target: &mut Target, observed: &Observed) {
    let kept: Vec<_> =
        target.pools.iter().map(|pool| keeps_client_listeners(target, pool, observed)).collect();
    for (pool, keeps) in target.pools.iter_mut().zip(kept) {
        pool.keeps_client_listeners = keeps;
    }
    let all: Vec<_> = target.pools.iter().map(|pool| pinned(target, pool, observed)).collect();
    for (pool, configs) in target.pools.iter_mut().zip(all) {
        pool.pinned_configs = configs;
    }
}

/// The config files of the StatefulSets' pod templates.
pub(super) fn in_templates(target: &Target, observed: &Observed) -> Vec<Configs> {
    let templates = target.pools.iter().filter_map(|pool| template(pool, observed));
    distinct_files(templates.map(|(metadata, _)| metadata))
}

/// The config files of the existing pods.
pub(super) fn in_pods(observed: &Observed) -> Vec<Configs> {
    distinct_files(observed.pods.values().map(|pod| &pod.metadata))
}

/// Dedicated controllers drop the client listeners only when a new image or listener restarts them.
fn keeps_client_listeners(target: &Target, pool: &Pool, observed: &Observed) -> bool {
    let pods = pool.node_ids().filter_map(|id| observed.pods.get(&pool.pod(id)));
    let pods = pods.map(|pod| (&pod.metadata, pod.spec.as_ref()));
    !pool.broker
        && template(pool, observed).into_iter().chain(pods).any(|(metadata, spec)| {
            let config = metadata.annotations.as_ref().and_then(|it| it.get(CONFIG));
            let running = spec.and_then(image::from_pod_spec);
            config.is_some_and(|it| maps_client_listeners(target, it))
                && running.is_some_and(|it| is_same_image(it, &target.image))
        })
}

fn pinned(target: &Target, pool: &Pool, observed: &Observed) -> Option<Configs> {
    let pods: Vec<&Pod> =
        pool.node_ids().filter_map(|id| observed.pods.get(&pool.pod(id))).collect();
    // Nodes that cannot start may need the new values in their file.
    let keeps_crashing = |pod: &&Pod| {
        stuck(pod, BROKER_CONTAINER).is_some_and(|(reason, _)| reason == Reason::CrashLoopBackOff)
    };
    if !pods.is_empty() && pods.iter().all(keeps_crashing) {
        return None;
    }
    // After a revert, only the pods that were not restarted still have the earlier file.
    let pods = pods.into_iter().map(|pod| (&pod.metadata, pod.spec.as_ref()));
    template(pool, observed).into_iter().chain(pods).find_map(|(metadata, spec)| {
        let annotations = metadata.annotations.as_ref()?;
        let mut configs = parse(annotations.get(CONFIG)?);
        configs.retain(|name, _| is_dynamic(name));
        // No cluster-wide value can stand in for these, because it would override the pools' own.
        if configs.keys().any(|name| is_set_by_pool(target, name)) {
            return None;
        }
        let pool = Pool { pinned_configs: Some(configs), ..pool.clone() };
        let is_unchanged = is_same_image(image::from_pod_spec(spec?)?, &target.image)
            && *annotations.get(SETTINGS_FINGERPRINT)? == settings_fingerprint(target, &pool);
        pool.pinned_configs.filter(|_| is_unchanged)
    })
}

pub(super) fn is_set_by_pool(target: &Target, name: &str) -> bool {
    target.pools.iter().any(|pool| pool.config.contains_key(name))
}

/// Ignores the registry, which admission may have replaced with a mirror.
pub(super) fn is_same_image(left: &str, right: &str) -> bool {
    left.rsplit('/').next() == right.rsplit('/').next()
}

fn template<'a>(pool: &Pool, observed: &'a Observed) -> Option<Source<'a>> {
    let template = &observed.stateful_sets.get(&pool.full_name)?.spec.as_ref()?.template;
    Some((template.metadata.as_ref()?, template.spec.as_ref()))
}

fn distinct_files<'a>(objects: impl Iterator<Item = &'a ObjectMeta>) -> Vec<Configs> {
    let mut files = BTreeMap::new();
    for text in objects.filter_map(|metadata| metadata.annotations.as_ref()?.get(CONFIG)) {
        files.entry(text).or_insert_with(|| parse(text));
    }
    files.into_values().collect()
}

/// Does not unescape: the CRD admits no value of a dynamic config that needs escaping.
fn parse(text: &str) -> Configs {
    let pairs = text.lines().filter_map(|line| line.split_once('='));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::PodTemplateSpec;

    use super::*;
    use crate::cluster::fixtures::{dedicated_controller_cluster, running};
    use crate::cluster::resources::pod;

    const SCRAM: &str = "{name: a, port: 9093, tls: true, authentication: {type: scram-sha-512}}";
    const EXTERNAL: &str =
        "{name: b, port: 9094, tls: true, authentication: {type: tls}, type: nodePort}";

    fn with_listeners(listeners: &[&str]) -> Target {
        let mut target = dedicated_controller_cluster();
        target.listeners = listeners.iter().map(|it| serde_yaml::from_str(it).unwrap()).collect();
        target
    }

    /// The controllers' pods once `new` replaces `old`.
    fn controllers(old: &Target, mut new: Target) -> PodTemplateSpec {
        pin(&mut new, &running(old));
        pod::template(&new, &new.pools[0])
    }

    #[test]
    fn controllers_restart_only_for_listeners_that_change_authorization() {
        let old = with_listeners(&[SCRAM]);
        let before = pod::template(&old, &old.pools[0]);
        assert_eq!(controllers(&old, with_listeners(&[SCRAM, EXTERNAL])), before);
        assert_ne!(controllers(&old, with_listeners(&[SCRAM, "{name: c, port: 9092}"])), before);
        let annotations = before.metadata.unwrap().annotations.unwrap();
        assert_eq!(parse(&annotations[CONFIG])["ssl.allow.san.changes"], "true");
    }

    #[test]
    fn upgrade_keeps_controllers_until_their_image_or_listeners_change() {
        let mut old = with_listeners(&[SCRAM]);
        old.pools[0].keeps_client_listeners = true;
        assert_eq!(controllers(&old, with_listeners(&[SCRAM])), pod::template(&old, &old.pools[0]));
        let mut upgraded = with_listeners(&[SCRAM]);
        upgraded.image = "barnabas/broker:next".to_owned();
        for new in [upgraded, with_listeners(&[SCRAM, EXTERNAL])] {
            assert_eq!(controllers(&old, new.clone()), pod::template(&new, &new.pools[0]));
        }
    }
}
