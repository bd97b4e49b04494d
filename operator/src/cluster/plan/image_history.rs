//! The history of default images recorded on StatefulSets. No I/O.

use crate::cluster::spec::Spec;
use crate::cluster::spec::image::{ARCHITECTURE, defaults, from_pod_spec};
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;

/// Number of images recorded, since another upgrade may start during a rolling update.
const DEFAULTS_MAX: usize = 4;

/// Copies the image history and the architecture selector from the existing StatefulSets.
pub(crate) fn carry_over(target: &mut Target, observed: &Observed) {
    let Spec { pools, settings, architecture: own, .. } = &mut target.spec;
    for pool in pools {
        let Some(set) = observed.stateful_sets.get(&pool.full_name) else { continue };
        let Some(pod) = set.spec.as_ref().and_then(|set| set.template.spec.as_ref()) else {
            continue;
        };
        let image = from_pod_spec(pod);
        if image == Some(&settings.image) {
            let architecture = pod.node_selector.as_ref().and_then(|nodes| nodes.get(ARCHITECTURE));
            pool.own_architecture = architecture == Some(own);
        }
        let mut images = defaults(set);
        if images.is_empty() && !settings.image_given {
            // Earlier releases recorded no history.
            images.extend(image.cloned());
        }
        if !settings.image_given {
            images.retain(|image| *image != settings.image);
            images.insert(0, settings.image.clone());
        }
        images.truncate(DEFAULTS_MAX);
        pool.default_images = images;
    }
}

#[cfg(test)]
mod tests {

    use serde_json::json;

    use super::super::objects::changes;
    use super::*;
    use crate::cluster::fixtures::{cluster, running};
    use crate::cluster::resources::build;
    use crate::cluster::spec::image::node_selector;

    fn with_image(image: Option<&str>) -> Target {
        cluster(|raw| raw.spec.image = image.map(str::to_owned))
    }

    /// Returns the architecture that the pods select, given the observed state.
    fn architecture(mut target: Target, observed: &Observed) -> Option<String> {
        carry_over(&mut target, observed);
        let pool = &target.pools[0];
        node_selector(&pool.template, target.pinned_architecture(pool)).remove(ARCHITECTURE)
    }

    #[test]
    fn selects_architecture_of_default_image() {
        let native_architecture = Some("amd64".to_owned());
        let nothing = Observed::default();
        assert_eq!(architecture(with_image(None), &nothing), native_architecture);
        let emulated =
            Target::initial(&Spec { architecture: "arm64".to_owned(), ..with_image(None).spec });
        assert_eq!(architecture(emulated, &nothing).as_deref(), Some("arm64"));
        assert_eq!(architecture(with_image(Some("mine")), &nothing), None);
        let explicit = cluster(|raw| {
            let selector = [(ARCHITECTURE.to_owned(), "riscv64".to_owned())].into();
            raw.spec.node_pools[0].template.get_or_insert_default().node_selector = selector;
        });
        assert_eq!(architecture(explicit, &nothing).as_deref(), Some("riscv64"));
        let explicit = cluster(|raw| {
            let terms = json!({"nodeAffinity": {
                "requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [{
                    "matchExpressions": [{"key": ARCHITECTURE, "operator": "Exists"}],
                }]},
            }});
            let affinity = serde_json::from_value(terms).unwrap();
            raw.spec.node_pools[0].template.get_or_insert_default().affinity = Some(affinity);
        });
        assert_eq!(architecture(explicit, &nothing), None);
    }

    #[test]
    fn architecture_selector_alone_causes_no_restart() {
        // An earlier release set no selector, and the image is unchanged.
        let mut old = running(&with_image(None));
        let set = old.stateful_sets.get_mut("events-brokers").unwrap();
        let template = set.spec.as_mut().unwrap().template.spec.as_mut().unwrap();
        template.node_selector = None;
        assert_eq!(architecture(with_image(None), &old), None);
        // The user pins the current image.
        let running = running(&with_image(None));
        let pinned = with_image(Some("barnabas/broker:test"));
        assert_eq!(architecture(pinned, &running), Some("amd64".to_owned()));
    }

    #[test]
    fn plans_nothing_for_unchanged_spec() {
        let mut target = with_image(None);
        let observed = running(&target);
        carry_over(&mut target, &observed);
        assert_eq!(changes(&target, &build(&target), &observed), Ok(Vec::new()));
    }

    #[test]
    fn records_only_default_images() {
        let images = |target: &Target, observed: &Observed| {
            let mut target = target.clone();
            carry_over(&mut target, observed);
            target.pools[0].default_images.clone()
        };
        let before = running(&with_image(None));
        let pinned = with_image(Some("typo"));
        assert_eq!(images(&pinned, &before), ["barnabas/broker:test"]);
        let mut upgraded = with_image(None);
        upgraded.image = "barnabas/broker:newer".to_owned();
        let both = ["barnabas/broker:newer", "barnabas/broker:test"];
        assert_eq!(images(&upgraded, &before), both);
        // The previous release recorded no history.
        let mut older = before;
        older.stateful_sets.get_mut("events-brokers").unwrap().metadata.annotations = None;
        assert_eq!(images(&upgraded, &older), both);
        assert_eq!(images(&pinned, &older), [""; 0]);
    }
}
