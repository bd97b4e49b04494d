use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use serde_json::json;

use super::super::nodes::nodes;
use super::super::roll::tests::healthy;
use super::{KubeAction, Observed, check_not_moved, formed_before, marks, metadata_loss};
use crate::cluster::fixtures::{running, three_node_cluster};
use crate::cluster::target::Target;
use crate::reason::Reason;

fn claim(id: i32, marked: bool) -> (String, PersistentVolumeClaim) {
    let name = format!("data-events-brokers-{id}");
    let marks = json!({
        "kafka.barnabas.dev/quorum-formed": "true",
        "kafka.barnabas.dev/votes-in": "kafka/events",
    });
    let mark = if marked { marks } else { json!({}) };
    let claim = json!({"metadata": {"name": name, "annotations": mark}});
    (name, serde_json::from_value(claim).unwrap())
}

fn formed(marked: &[i32]) -> (Target, Observed) {
    let mut target = three_node_cluster();
    target.quorum_formed = true;
    let mut observed = running(&target);
    observed.claims = (0..3).map(|id| claim(id, marked.contains(&id))).collect();
    (target, observed)
}

fn stopped(observed: &mut Observed, ids: &[i32]) {
    for id in ids {
        observed.pods.get_mut(&format!("events-brokers-{id}")).unwrap().status = None;
    }
}

#[test]
fn marks_pvcs_of_current_voters() {
    let (mut target, observed) = formed(&[0]);
    let mut live = healthy();
    live.quorum.voters.insert(2, false);
    let mark = |id: i32, votes_in: Option<&str>| KubeAction::MarkClaim {
        name: format!("data-events-brokers-{id}"),
        votes_in: votes_in.map(str::to_owned),
    };
    assert_eq!(marks(&target, &observed, Some(&live)), [mark(1, Some("kafka/events"))]);
    // The pod and its slot in the pool may already be gone.
    let all = formed(&[0, 1, 2]).1;
    assert_eq!(marks(&target, &all, Some(&live)), []);
    live.quorum.voters.remove(&2);
    target.pools[0].replicas = 2;
    assert_eq!(marks(&target, &all, Some(&live)), [mark(2, None)]);
    live.quorum.leader = None;
    assert_eq!(marks(&target, &observed, Some(&live)), []);
    assert_eq!(marks(&target, &observed, None), []);
    target.quorum_formed = false;
    assert_eq!(marks(&target, &observed, Some(&healthy())), []);
}

#[test]
fn rejects_voter_pvcs_from_another_cluster() {
    let (mut target, observed) = formed(&[0, 1]);
    assert_eq!(check_not_moved(&target, &observed), Ok(()));
    target.namespace = "copy".to_owned();
    let conflict = check_not_moved(&target, &observed).unwrap_err();
    assert_eq!(conflict.reason(), Reason::DisksOfAnotherCluster);
    assert!(conflict.to_string().contains("of KafkaCluster kafka/events and"), "{conflict}");
    // A single voter contacts no peers.
    assert_eq!(check_not_moved(&target, &formed(&[0]).1), Ok(()));
}

#[test]
fn marked_pvc_proves_earlier_quorum() {
    assert!(formed_before(&formed(&[2]).1));
    assert!(!formed_before(&formed(&[]).1));
}

#[test]
fn metadata_is_lost_only_with_majority_of_volumes() {
    let of = |marked: &[i32], away: &[i32]| {
        let (target, mut observed) = formed(marked);
        stopped(&mut observed, away);
        metadata_loss(&target, &observed, &nodes(&target, &observed), None)
    };
    assert_eq!(of(&[0, 1, 2], &[0, 1, 2]), None);
    assert_eq!(of(&[0, 1], &[0, 1, 2]), None);
    let message = of(&[0], &[0, 1, 2]).unwrap();
    assert!(message.starts_with("controllers 1, 2 of 3 have new, empty volumes"), "{message}");
    // A quorum with a leader has its metadata.
    let (target, observed) = formed(&[]);
    let nodes = nodes(&target, &observed);
    assert_eq!(metadata_loss(&target, &observed, &nodes, Some(&healthy())), None);
}
