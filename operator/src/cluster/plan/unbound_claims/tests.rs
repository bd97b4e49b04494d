use serde_json::{Value, json};

use super::super::objects::changes;
use super::*;
use crate::cluster::fixtures::{cluster, running, three_node_cluster};
use crate::cluster::resources::build;
use crate::cluster::target::Target;
use crate::reason::Reason;

const OLDEST: &str = "2026-11-21T11:59:59Z";
const OLD: &str = "2026-11-21T12:00:00Z";
const NEW: &str = "2026-11-21T12:10:00Z";

fn with_class(class: Option<&str>) -> Target {
    cluster(|raw| raw.spec.node_pools[0].storage.class = class.map(str::to_owned))
}

fn claim(name: &str, phase: &str, class: Option<&str>) -> PersistentVolumeClaim {
    let claim = json!({
        "metadata": {
            "name": name, "uid": "claim", "resourceVersion": "7", "creationTimestamp": OLD,
        },
        "spec": {"storageClassName": class, "resources": {"requests": {"storage": "1Gi"}}},
        "status": {"phase": phase},
    });
    serde_json::from_value(claim).unwrap()
}

/// The state after applying a spec, with the given PVC and its pending pod.
fn waiting(target: &Target, claim: PersistentVolumeClaim, set_created: &str) -> Observed {
    let mut observed = running(target);
    let name = claim.name_any();
    let pod = observed.pods.get_mut("events-brokers-0").unwrap();
    pod.status = None;
    observed.claims.insert(name, claim);
    for set in observed.stateful_sets.values_mut() {
        let at: Value = set_created.into();
        set.metadata.creation_timestamp = Some(serde_json::from_value(at).unwrap());
    }
    observed
}

/// The claims that are deleted.
fn dropped(target: &Target, observed: &Observed) -> Vec<KubeAction> {
    let steps = changes(target, &build(target), observed).unwrap();
    steps.into_iter().filter(|step| matches!(step, KubeAction::DropClaim { .. })).collect()
}

const CLAIM: &str = "data-events-brokers-0";

#[test]
fn recreates_unbound_pvc_to_match_spec() {
    let fixed = with_class(Some("standard"));
    // The spec may be corrected within a second of the PVC's creation.
    for (wrong, created) in [(Some("standart"), NEW), (None, NEW), (Some("standart"), OLD)] {
        let observed = waiting(&fixed, claim(CLAIM, "Pending", wrong), created);
        let expected = KubeAction::DropClaim {
            name: CLAIM.to_owned(),
            uid: "claim".to_owned(),
            version: "7".to_owned(),
            pod: Some(("events-brokers-0".to_owned(), "pod".to_owned())),
        };
        assert_eq!(dropped(&fixed, &observed), [expected]);
    }
    // Kubernetes does not change the size of such a claim, either.
    let larger = cluster(|raw| raw.spec.node_pools[0].storage.size.0 = "2Gi".to_owned());
    let observed = waiting(&larger, claim(CLAIM, "Pending", None), NEW);
    let steps = changes(&larger, &build(&larger), &observed).unwrap();
    assert!(matches!(steps.as_slice(), [KubeAction::DropClaim { .. }]), "{steps:?}");
}

#[test]
fn keeps_pvc_that_may_have_data_or_matches_spec() {
    let fixed = with_class(Some("standard"));
    for (claim, created) in [
        (claim(CLAIM, "Bound", Some("standart")), NEW),
        (claim(CLAIM, "Lost", Some("standart")), NEW),
        (PersistentVolumeClaim { status: None, ..claim(CLAIM, "", Some("standart")) }, NEW),
        (claim(CLAIM, "Pending", Some("standard")), NEW),
        // The current StatefulSet created this PVC, so admission changed the class.
        (claim(CLAIM, "Pending", Some("standart")), OLDEST),
    ] {
        assert_eq!(dropped(&fixed, &waiting(&fixed, claim, created)), []);
    }
    // The class that admission fills in is as good as any.
    let any = with_class(None);
    let observed = waiting(&any, claim(CLAIM, "Pending", Some("gp3")), NEW);
    assert_eq!(dropped(&any, &observed), []);
}

#[test]
fn storage_class_change_replaces_stateful_set_first() {
    let observed = waiting(&with_class(None), claim(CLAIM, "Pending", None), OLD);
    let fixed = with_class(Some("standard"));
    let steps = changes(&fixed, &build(&fixed), &observed).unwrap();
    assert!(matches!(steps.as_slice(), [_config_map, KubeAction::Replace { .. }]), "{steps:?}");
}

#[test]
fn deletes_removed_pool_without_volumes() {
    let target = three_node_cluster();
    let mut observed = running(&target);
    observed.sets.insert("one".to_owned(), "events-brokers".to_owned());
    assert_eq!(abandoned(&target, &observed), Ok((Vec::new(), None)));
    observed.sets.insert("two".to_owned(), "events-more".to_owned());
    observed
        .claims
        .insert("data-events-more-9".to_owned(), claim("data-events-more-9", "Pending", None));
    // A PVC of another pool with the same name prefix.
    let other = "data-events-more-disks-9";
    observed.claims.insert(other.to_owned(), claim(other, "Bound", None));
    let (steps, stays) = abandoned(&target, &observed).unwrap();
    let [KubeAction::DropPool { name, uid }, KubeAction::DropClaim { name: claim_name, .. }] =
        steps.as_slice()
    else {
        panic!("{steps:?}")
    };
    assert_eq!((name.as_str(), uid.as_str()), ("events-more", "two"));
    assert_eq!((claim_name.as_str(), stays), ("data-events-more-9", None));
    observed
        .claims
        .insert("data-events-more-9".to_owned(), claim("data-events-more-9", "Bound", None));
    let (steps, stays) = abandoned(&target, &observed).unwrap();
    assert_eq!((steps, stays.unwrap().reason()), (Vec::new(), Reason::PoolHasDisks));
}

#[test]
fn renumbers_only_pools_without_volumes() {
    let before = cluster(|_| {});
    let moved = cluster(|raw| raw.spec.node_pools[0].first_node_id = 10);
    let mut observed = waiting(&before, claim(CLAIM, "Pending", None), OLD);
    observed.sets.insert("one".to_owned(), "events-brokers".to_owned());
    let (steps, _) = abandoned(&moved, &observed).unwrap();
    assert!(matches!(
        steps.as_slice(),
        [KubeAction::DropPool { .. }, KubeAction::DropClaim { .. }]
    ));
    observed.claims.insert(CLAIM.to_owned(), claim(CLAIM, "Bound", None));
    let conflict = abandoned(&moved, &observed).unwrap_err().to_string();
    assert!(conflict.contains("PVC data-events-brokers-0 may hold their data"), "{conflict}");
}
