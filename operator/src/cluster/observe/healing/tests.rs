use serde_json::{Value, json};

use super::*;
use crate::fake::FakeApi;
use crate::fake::http::failure;

fn claim() -> PersistentVolumeClaim {
    let metadata = json!({"uid": "claim", "annotations": {SELECTED_NODE: "worker"}});
    serde_json::from_value(json!({"metadata": metadata, "spec": {"volumeName": "pv"}})).unwrap()
}

fn term(key: &str, operator: &str, values: &[&str]) -> Value {
    json!({"matchExpressions": [{"key": key, "operator": operator, "values": values}]})
}

fn volume(claim: &str, terms: &[Value]) -> PersistentVolume {
    let affinity = json!({"required": {"nodeSelectorTerms": terms}});
    let spec = json!({"claimRef": {"uid": claim}, "nodeAffinity": affinity});
    serde_json::from_value(json!({"metadata": {}, "spec": spec})).unwrap()
}

#[test]
fn only_volumes_of_a_single_node_qualify() {
    let is_local = |terms: &[Value]| node_requirement(&volume("claim", terms), &claim()).is_some();
    let on = |host| term(HOSTNAME, "In", &[host]);
    assert!(is_local(&[on("a")]));
    assert!(is_local(&[term("lvm.example.com/node", "In", &["worker"])]));
    assert!(!is_local(&[term("topology.kubernetes.io/zone", "In", &["zone-a"])]));
    assert!(!is_local(&[term(HOSTNAME, "In", &["a", "b"])]));
    assert!(!is_local(&[term(HOSTNAME, "NotIn", &["a"])]));
    assert!(!is_local(&[on("a"), on("b")]) && !is_local(&[]));
    assert_eq!(node_requirement(&volume("other", &[on("a")]), &claim()), None);
}

/// Checks a volume on the Node `host`.
async fn check(api: &FakeApi) -> kube::Result<Option<String>> {
    let volume = volume("claim", &[term(HOSTNAME, "In", &["host"])]);
    api.put("persistentvolumes", ("", "pv"), json!(volume));
    let result = deleted_node(&api.client(), &claim()).await;
    for request in api.take_requests() {
        assert!(!request.query.contains("resourceVersion"), "a cached list may be stale");
    }
    result
}

#[tokio::test]
async fn node_is_deleted_only_if_no_name_or_label_matches() {
    let api = FakeApi::default();
    assert_eq!(check(&api).await.unwrap().as_deref(), Some("host"));
    for (name, hostname) in [("host", "other"), ("worker", "other"), ("other", "host")] {
        let node = json!({"metadata": {"name": name, "labels": {HOSTNAME: hostname}}});
        api.put("nodes", ("", name), node);
        assert_eq!(check(&api).await.unwrap(), None, "{name}");
        api.remove("nodes", ("", name));
    }
}

#[tokio::test]
async fn errors_are_no_proof_of_deletion() {
    for request in ["persistentvolumes", "fieldSelector", "labelSelector"] {
        for code in [403, 404, 500] {
            let api = FakeApi::default();
            api.set_hook(move |it| {
                let fails = it.kind == request || it.parameter(request).is_some();
                fails.then(|| Err(failure(code, "injected")))
            });
            assert!(check(&api).await.is_err(), "{request} {code}");
        }
    }
}
