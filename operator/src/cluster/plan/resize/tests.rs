use serde_json::json;

use super::*;
use crate::cluster::fixtures::{cluster, running};

const NOON: &str = "2026-11-21T12:00:00Z";
const NAME: &str = "data-events-brokers-0";

fn with_size(size: &str) -> Cluster {
    cluster(|raw| raw.spec.node_pools[0].storage.size.0 = size.to_owned())
}

/// A disk that asks for one size and has another, some minutes after it was asked for.
fn disk(asks: &str, has: &str, minutes: i64) -> Observed {
    let asked = json!({
        "manager": "barnabas", "operation": "Update", "time": NOON,
        "fieldsV1": {"f:spec": {"f:resources": {"f:requests": {"f:storage": {}}}}},
    });
    let claim = json!({
        "metadata": {"name": NAME, "managedFields": [asked]},
        "spec": {"resources": {"requests": {"storage": asks}}},
        "status": {"phase": "Bound", "capacity": {"storage": has}, "conditions": [
            {"type": "Resizing", "status": "True"},
            {"type": "ControllerResizeError", "status": "True", "message": "over the quota"},
        ]},
    });
    let mut observed = running(&cluster(|_| {}));
    observed.claims.insert(NAME.to_owned(), serde_json::from_value(claim).unwrap());
    observed.at = NOON.parse::<Timestamp>().unwrap() + SignedDuration::from_mins(minutes);
    observed
}

/// The size that the disk is made to ask for, if it is not the one that it asks for already.
fn corrected(size: &str, asks: &str, has: &str) -> Option<String> {
    match steps(&with_size(size).pools[0], &disk(asks, has, 0)).as_slice() {
        [] => None,
        [Action::ResizeClaim { size, .. }] => Some(size.0.clone()),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_request_follows_the_spec_as_long_as_it_can() {
    assert_eq!(corrected("2Gi", "1Gi", "1Gi").as_deref(), Some("2Gi"));
    assert_eq!(corrected("2Gi", "10Ti", "1Gi").as_deref(), Some("2Gi"), "it did not grow");
    assert_eq!(corrected("2Gi", "2048Mi", "1Gi"), None);
    // Kubernetes takes no request back for what the disk has, and none can shrink.
    assert_eq!(corrected("1Gi", "10Ti", "1Gi"), None);
    assert_eq!(corrected("1Gi", "2Gi", "2Gi"), None);
}

#[test]
fn a_disk_that_does_not_grow_fails_after_a_while_with_the_words_of_kubernetes() {
    let growth = |size: &str, observed: &Observed| growth(&with_size(size), observed);
    let waits = format!("waiting for disk {NAME} to grow: over the quota");
    assert_eq!(growth("10Ti", &disk("10Ti", "1Gi", 4)), Some(Growth::Waits(waits)));
    let fails = |size: &str| match growth(size, &disk("10Ti", "1Gi", 6)) {
        Some(Growth::Fails(message)) => message,
        other => panic!("{other:?}"),
    };
    let fact = format!("disk {NAME} has 1Gi and does not grow to 10Ti: over the quota; ");
    let advice = "set storage.size of pool brokers to a size that its storage can give";
    assert_eq!(fails("10Ti"), format!("{fact}{advice}"));
    assert!(fails("1Gi").contains("set storage.size of pool brokers to a little more"));
    assert_eq!(growth("2Gi", &disk("2Gi", "2Gi", 6)), None);
    let mut infeasible = disk("10Ti", "1Gi", 0);
    let status = infeasible.claims.get_mut(NAME).unwrap().status.as_mut().unwrap();
    let said = ("storage".to_owned(), "ControllerResizeInfeasible".to_owned());
    status.allocated_resource_statuses = Some([said].into());
    assert!(matches!(growth("10Ti", &infeasible), Some(Growth::Fails(_))));
}

#[test]
fn only_a_size_that_the_spec_had_once_cannot_shrink() {
    let small = with_size("1Gi");
    assert_eq!(too_large(&small, &disk("2Gi", "2Gi", 0)), None, "something else made it larger");
    assert_eq!(too_large(&small, &disk("1Gi", "2Gi", 0)), None, "the storage rounds up");
    // The StatefulSet still has the size that the spec had until now.
    let mut observed = running(&with_size("2Gi"));
    observed.claims = disk("3Gi", "3Gi", 0).claims;
    let expected = format!(
        "disk {NAME} has 3Gi and cannot shrink: set storage.size of pool brokers to 2Gi or more"
    );
    assert_eq!(too_large(&small, &observed), Some(expected.clone()));
    assert_eq!(asked(&small.pools[0], &observed).0, "2Gi");
    // Then the status does.
    let mut small = small;
    small.pools[0].asked_disk = Some(Quantity("2Gi".to_owned()));
    let replaced = disk("3Gi", "3Gi", 0);
    assert_eq!(too_large(&small, &replaced), Some(expected));
    assert_eq!(too_large(&with_size("2Gi"), &replaced), None);
    assert_eq!(asked(&small.pools[0], &disk("1Gi", "1Gi", 0)).0, "1Gi", "it was replaced");
}
