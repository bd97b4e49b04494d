use barnabas_crds::{KafkaCluster, KafkaClusterStatus};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::super::nodes::nodes;
use super::*;
use crate::cluster::fixtures::{cluster, running};
use crate::cluster::resources::custom_certificates;
use crate::cluster::status::bootstrap::bootstrap;
use crate::cluster::target::Target;

/// The only broker of the cluster.
const POD: &str = "events-brokers-0";

/// A cluster with an external listener that has the extra fields `more`.
fn with_external_listener(more: &Value) -> Target {
    let mut listener = json!({
        "name": "office", "port": 9095, "tls": true, "authentication": {"type": "scram-sha-512"},
    });
    let fields = more.as_object().unwrap().clone();
    listener.as_object_mut().unwrap().extend(fields);
    let add = |raw: &mut KafkaCluster| {
        raw.spec.listeners.push(serde_json::from_value(listener).unwrap());
    };
    cluster(add)
}

fn object(target: &Target, kind: &str, name: &str) -> Value {
    running(target).objects[&(kind.to_owned(), name.to_owned())].clone()
}

/// The state `age` seconds after the waiting broker's container started. `service` supplies the
/// Service's status and node port.
fn waiting(target: &Target, age: i64, service: &Value) -> Observed {
    let mut observed = running(target);
    observed.at = Timestamp::UNIX_EPOCH + SignedDuration::from_secs(age);
    let template = observed.stateful_sets["events-brokers"].spec.clone().unwrap().template;
    let pod = observed.pods.get_mut(POD).unwrap();
    pod.metadata.annotations = template.metadata.unwrap().annotations;
    pod.spec.as_mut().unwrap().node_name = Some("node-1".to_owned());
    let started = json!({"running": {"startedAt": "1970-01-01T00:00:00Z"}});
    let status = json!({"hostIP": "172.18.0.3", "containerStatuses": [{
        "name": "broker", "image": "i", "imageID": "i", "ready": false, "restartCount": 0,
        "started": false, "state": started,
    }]});
    pod.status = Some(serde_json::from_value(status).unwrap());
    let name = ("Service".to_owned(), "events-0-office".to_owned());
    if let Some(live) = observed.objects.get_mut(&name) {
        live["status"] = service["status"].clone();
        live["spec"]["ports"][0]["nodePort"] = service["nodePort"].clone();
    }
    observed
}

/// Returns the broker's external listener address, if any.
fn new_address(target: &Target, observed: &Observed) -> Option<String> {
    let actions = address_actions(target, observed);
    let [KubeAction::SetAddresses { addresses, .. }] = actions.as_slice() else {
        assert_eq!(actions, []);
        return None;
    };
    assert!(addresses.contains("CLIENTS://events-brokers-0.events-brokers.kafka.svc:9092,"));
    Some(addresses.split_once("OFFICE://").unwrap().1.to_owned())
}

#[test]
fn advertises_node_port() {
    let target = with_external_listener(&json!({"type": "nodePort"}));
    let mut observed = waiting(&target, 0, &json!({"nodePort": 31_234}));
    assert_eq!(new_address(&target, &observed).as_deref(), Some("172.18.0.3:31234"));
    observed.hosts.insert("node-1".to_owned(), "203.0.113.3".to_owned());
    assert_eq!(new_address(&target, &observed).as_deref(), Some("203.0.113.3:31234"));
    assert_eq!(Vec::from_iter(hosts(&target, &observed)), ["203.0.113.3"]);
    let bootstrap = bootstrap(&target, &target.listeners[1], &observed);
    assert_eq!(bootstrap.as_deref(), Some("203.0.113.3:31234"));
    observed.pods.get_mut(POD).unwrap().spec.as_mut().unwrap().node_name = None;
    assert_eq!(new_address(&target, &observed), None, "it has no Kubernetes node yet");
}

#[test]
fn bootstrap_servers_are_stable_while_pod_is_recreated() {
    let listener = with_external_listener(&json!({"type": "nodePort"})).listeners[1].clone();
    let servers = |before: &str, is_there: bool| {
        let target = cluster(|raw| {
            raw.spec.listeners.push(listener.clone());
            let listeners = json!([{"name": "office", "bootstrapServers": before}]);
            let listeners = serde_json::from_value(listeners).unwrap();
            raw.status = Some(KafkaClusterStatus { listeners, ..KafkaClusterStatus::default() });
        });
        let mut observed = waiting(&target, 0, &json!({"nodePort": 31_234}));
        observed.pods.retain(|_, _| is_there);
        bootstrap(&target, &listener, &observed).unwrap()
    };
    assert_eq!(servers("172.18.0.3:31234", false), "172.18.0.3:31234");
    assert_eq!(
        servers("172.18.0.2:31234", true),
        "172.18.0.3:31234",
        "address should follow the pod"
    );
}

#[test]
fn uses_explicit_node_port_and_host() {
    let target =
        with_external_listener(&json!({"type": "nodePort", "port": 30_050, "host": "localhost"}));
    let port =
        object(&target, "Service", "events-0-office")["spec"]["ports"][0]["nodePort"].as_i64();
    assert_eq!(port, Some(30_050));
    let observed = waiting(&target, 0, &json!({"nodePort": port}));
    assert_eq!(new_address(&target, &observed).as_deref(), Some("localhost:30050"));
}

#[test]
fn waits_for_load_balancer_until_timeout() {
    let target = with_external_listener(&json!({"type": "loadBalancer"}));
    let balancer = json!({"status": {"loadBalancer": {"ingress": [{"ip": "fd00::9"}]}}});
    assert_eq!(new_address(&target, &waiting(&target, 0, &balancer)).unwrap(), "[fd00::9]:9095");
    assert_eq!(new_address(&target, &waiting(&target, 29, &json!({}))), None);
    let late = waiting(&target, 30, &json!({}));
    let inside = "events-brokers-0.events-brokers.kafka.svc:9095";
    assert_eq!(new_address(&target, &late).as_deref(), Some(inside));
    assert!(pending_load_balancer(&target, &late).unwrap().contains("Service events-0-office"));
    assert_eq!(
        new_address(&target, &waiting(&target, 55, &balancer)),
        None,
        "the broker may have stopped waiting"
    );
}

/// Returns the restart reason of a ready broker that advertises `addresses`.
fn restart(target: &Target, service: &Value, addresses: &str) -> Option<&'static str> {
    let mut observed = waiting(target, 100, service);
    let pod = observed.pods.get_mut(POD).unwrap();
    let serves = json!({"hostIP": "172.18.0.3",
                        "conditions": [{"type": "Ready", "status": "True"}]});
    pod.status = Some(serde_json::from_value(serves).unwrap());
    pod.annotations_mut().insert(ADVERTISED.to_owned(), addresses.to_owned());
    let mut nodes = nodes(target, &observed);
    mark_outdated(&mut nodes, target, &observed);
    nodes[0].pod.as_ref().unwrap().outdated
}

#[test]
fn restarts_broker_with_outdated_addresses() {
    let target = with_external_listener(&json!({"type": "nodePort"}));
    let observed = waiting(&target, 0, &json!({"nodePort": 31_234}));
    let (right, _) = advertised(&target, 0, &target.pools[0], &observed, &BTreeMap::new());
    assert_eq!(restart(&target, &json!({"nodePort": 31_234}), &right), None);
    assert_eq!(restart(&target, &json!({"nodePort": 31_235}), &right), Some(MOVED));
    assert_eq!(restart(&target, &json!({}), &right), None, "the new address is unknown");
}

#[test]
fn skips_restart_while_load_balancer_address_matches() {
    let target = with_external_listener(&json!({"type": "loadBalancer"}));
    let balancer = |addresses: &[&str]| {
        let ingress: Vec<Value> = addresses.iter().map(|ip| json!({"ip": ip})).collect();
        json!({"status": {"loadBalancer": {"ingress": ingress}}})
    };
    let observed = waiting(&target, 0, &balancer(&["10.0.0.2"]));
    let (addresses, _) = advertised(&target, 0, &target.pools[0], &observed, &BTreeMap::new());
    let more = balancer(&["10.0.0.1", "10.0.0.2"]);
    assert_eq!(restart(&target, &more, &addresses), None);
    assert_eq!(restart(&target, &balancer(&["10.0.0.1"]), &addresses), Some(MOVED));
}

#[test]
fn sni_addresses_are_static() {
    let target = with_external_listener(&json!({"type": "sni", "host": "kafka.example.com"}));
    let observed = waiting(&target, 0, &json!({}));
    assert_eq!(new_address(&target, &observed), None);
    assert_eq!(Vec::from_iter(hosts(&target, &observed)), ["*.kafka.example.com"]);
    let bootstrap = bootstrap(&target, &target.listeners[1], &observed);
    assert_eq!(bootstrap.as_deref(), Some("broker-0.kafka.example.com:443"));
    let set = &observed.objects[&("StatefulSet".to_owned(), "events-brokers".to_owned())];
    let arguments = set["spec"]["template"]["spec"]["containers"][0]["args"].to_string();
    assert!(arguments.contains("OFFICE://broker-$(NODE_ID).kafka.example.com:443"), "{arguments}");
    assert!(!arguments.contains("--advertised-file"), "{arguments}");
}

#[test]
fn skips_pod_with_different_listeners() {
    let old = with_external_listener(&json!({"type": "nodePort", "name": "home"}));
    let new = with_external_listener(&json!({"type": "nodePort"}));
    let mut observed = waiting(&new, 0, &json!({"nodePort": 31_234}));
    assert!(new_address(&new, &observed).is_some());
    observed.pods = waiting(&old, 0, &json!({})).pods;
    assert_eq!(new_address(&new, &observed), None);
}

#[test]
fn advertises_configured_address_before_load_balancer_exists() {
    let target = with_external_listener(&json!({
        "type": "loadBalancer", "loadBalancerClass": "private", "bootstrap": {"host": "k.test"},
        "advertisedHost": "k{nodeId}.test", "advertisedPort": "9100+{nodeId}",
    }));
    let (listener, observed) = (&target.listeners[1], waiting(&target, 0, &json!({})));
    assert_eq!(new_address(&target, &observed).unwrap(), "k0.test:9100");
    assert_eq!(bootstrap(&target, listener, &observed), None);
    assert_eq!(Vec::from_iter(hosts(&target, &observed)), ["k.test", "k0.test"]);
    assert_eq!(custom_certificates::hosts(&target, listener), ["k0.test", "k.test"]);
    for (name, port) in [("events-0-office", 9100), ("events-boot-office", 9095)] {
        let spec = &object(&target, "Service", name)["spec"];
        assert_eq!(spec["loadBalancerClass"], "private");
        assert_eq!(spec["ports"][0]["port"], port);
        assert_eq!(spec["ports"][0]["targetPort"], 9095);
    }
}

#[test]
fn metadata_reaches_all_external_objects_but_no_pod() {
    let mut listener = json!({
        "type": "sni", "advertisedHost": "k{nodeId}.test", "advertisedPort": 8443,
        "gateway": "a/b", "ingressClass": "c",
    });
    let set = |target: &Target| object(target, "StatefulSet", "events-brokers");
    let before = set(&with_external_listener(&listener));
    assert!(before.to_string().contains("OFFICE://k$(NODE_ID).test:8443"));
    let entries = json!({"scheme": "internal", "dns": "k{nodeId}", "tier": "a"});
    (listener["labels"], listener["annotations"]) = (entries.clone(), entries);
    listener["bootstrap"] =
        json!({"host": "k.test", "labels": {"tier": "b"}, "annotations": {"tier": "b"}});
    let target = with_external_listener(&listener);
    assert_eq!(set(&target), before);
    for kind in ["Service", "Ingress", "TLSRoute"] {
        for part in ["labels", "annotations"] {
            let values = |name: &str| {
                let found = &object(&target, kind, name)["metadata"][part];
                json!([found["scheme"], found["dns"], found["tier"]])
            };
            assert_eq!(values("events-0-office"), json!(["internal", "k0", "a"]));
            assert_eq!(values("events-boot-office"), json!(["internal", null, "b"]));
        }
    }
    let mut observed = running(&target);
    for (kind, expected) in [("Ingress", Some("k.test:8443")), ("TLSRoute", None)] {
        observed.objects.retain(|(it, _), _| it != kind);
        assert_eq!(bootstrap(&target, &target.listeners[1], &observed).as_deref(), expected);
    }
}

#[test]
fn ingress_for_openshift_has_no_path() {
    let target = with_external_listener(&json!({
        "type": "sni", "host": "test", "ingressClass": "openshift-default",
        "annotations": {"route.openshift.io/termination": "passthrough"},
    }));
    let ingress = object(&target, "Ingress", "events-0-office");
    let path = &ingress["spec"]["rules"][0]["http"]["paths"][0];
    assert_eq!(json!([path["path"], path["pathType"]]), json!([null, "ImplementationSpecific"]));
}

#[test]
fn reports_and_omits_unusable_addresses() {
    let (shared, distinct) = ("127.0.0.1:65535", "127.0.0.1:91,127.0.0.1:92,127.0.0.1:93");
    for (mut listener, advice, servers) in [
        (json!({}), Some("minikube tunnel"), None),
        (json!({"advertisedHost": "k.test"}), Some("put {nodeId}"), None),
        (json!({"advertisedPort": "65535+{nodeId}"}), Some("exceeds 65535"), Some(shared)),
        (json!({"advertisedPort": "91+{nodeId}"}), None, Some(distinct)),
    ] {
        listener["type"] = json!("loadBalancer");
        let mut target = with_external_listener(&listener);
        target.pools[0].replicas = 3;
        let mut observed = running(&target);
        for object in observed.objects.values_mut() {
            object["status"] = json!({"loadBalancer": {"ingress": [{"ip": "127.0.0.1"}]}});
        }
        let message = error(&target, &observed).map(|(_, message)| message);
        assert_eq!(message.is_some(), advice.is_some(), "{listener}");
        assert!(message.unwrap_or_default().contains(advice.unwrap_or_default()), "{listener}");
        assert_eq!(bootstrap(&target, &target.listeners[1], &observed).as_deref(), servers);
    }
}

#[test]
fn new_pod_keeps_earlier_address_while_load_balancers_share_one() {
    let mut target = with_external_listener(&json!({"type": "loadBalancer"}));
    target.pools[0].replicas = 2;
    let in_cluster = |id| format!("events-brokers-{id}.events-brokers.kafka.svc:9095");
    for (peer, peer_balancer, expected) in [
        ("172.18.0.4:31001", "127.0.0.1", "172.18.0.3:31000"),
        (&in_cluster(1), "127.0.0.1", &in_cluster(0)),
        ("127.0.0.1:9095", "127.0.0.1", "127.0.0.1:9095"),
        ("172.18.0.4:31001", "127.0.0.2", "127.0.0.1:9095"),
    ] {
        let status = |ip: &str| json!({"loadBalancer": {"ingress": [{"ip": ip}]}});
        let own = json!({"status": status("127.0.0.1"), "nodePort": 31_000});
        let mut observed = waiting(&target, 30, &own);
        let name = ("Service".to_owned(), "events-1-office".to_owned());
        let service = observed.objects.get_mut(&name).unwrap();
        service["status"] = status(peer_balancer);
        service["spec"]["ports"][0]["nodePort"] = json!(31_001);
        let pod = observed.pods.get_mut("events-brokers-1").unwrap();
        pod.annotations_mut().insert(ADVERTISED.to_owned(), format!("OFFICE://{peer}"));
        assert_eq!(new_address(&target, &observed).as_deref(), Some(expected), "{peer}");
        let uses_node = expected.starts_with("172.18.0.3");
        assert_eq!(hosts(&target, &observed).contains("172.18.0.3"), uses_node, "{peer}");
        assert_eq!(needs_node_addresses(&target, &observed), uses_node, "{peer}");
        observed.pods.get_mut(POD).unwrap().status = None;
        let waits = new_address(&target, &observed).is_none();
        assert_eq!(waits, !expected.starts_with("127."), "{peer}, before the pod has a host IP");
    }
}

#[test]
fn omits_listener_that_no_pod_has() {
    for type_ in ["internal", "nodePort"] {
        let new = with_external_listener(&json!({"type": type_}));
        let mut observed = waiting(&new, 0, &json!({"nodePort": 31_234}));
        assert!(bootstrap(&new, &new.listeners[1], &observed).is_some());
        observed.pods = waiting(&cluster(|_| {}), 0, &json!({})).pods;
        assert_eq!(bootstrap(&new, &new.listeners[1], &observed), None);
    }
}
