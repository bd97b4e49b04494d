use std::fs;
use std::path::Path;

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::{Listener, PodTemplate, Rack};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use serde_json::{Value, json};

use super::super::fixtures::{cluster, dedicated_controller_cluster, three_node_cluster};
use super::pod::waits_for_rack;
use super::{RACK, build, names, properties};
use crate::cluster::target::Target;
use crate::k8s::rendered::Rendered;

/// Snapshot of the sample cluster's objects. `UPDATE_SNAPSHOTS=1` regenerates it.
#[test]
fn sample_matches_snapshot() {
    let rendered = build(&cluster(|_| {}));
    let texts: Vec<String> =
        rendered.iter().map(|object| serde_yaml::to_string(&object.value).unwrap()).collect();
    let text = texts.join("---\n");
    let path = Path::new("src/cluster/resources/snapshot.yaml");
    if std::env::var_os("UPDATE_SNAPSHOTS").is_some() {
        fs::write(path, &text).unwrap();
    }
    assert_eq!(text, fs::read_to_string(path).unwrap(), "see UPDATE_SNAPSHOTS above");
}

#[test]
fn every_built_object_is_observed() {
    for target in [cluster(|_| {}), dedicated_controller_cluster()] {
        let objects = build(&target).into_iter().map(|object| (object.api, object.name));
        assert_eq!(objects.collect::<Vec<_>>(), names(&target));
    }
}

fn stateful_set(rendered: &[Rendered]) -> &Value {
    &rendered.iter().find(|object| object.api.kind == "StatefulSet").unwrap().value
}

#[test]
fn pods_meet_restricted_security_standard() {
    let rendered = build(&cluster(|_| {}));
    let pod = &stateful_set(&rendered)["spec"]["template"]["spec"];
    assert_eq!(pod["securityContext"]["runAsNonRoot"], true);
    assert_eq!(pod["securityContext"]["seccompProfile"]["type"], "RuntimeDefault");
    assert_eq!(pod["automountServiceAccountToken"], false);
    for container in pod["containers"].as_array().unwrap() {
        let context = &container["securityContext"];
        assert_eq!(context["allowPrivilegeEscalation"], false);
        assert_eq!(context["readOnlyRootFilesystem"], true);
        assert_eq!(context["capabilities"]["drop"][0], "ALL");
    }
}

#[test]
fn supports_platform_assigned_uids() {
    let mut target = cluster(|_| {});
    let user = |target: &Target| {
        let rendered = build(target);
        let context = &stateful_set(&rendered)["spec"]["template"]["spec"]["securityContext"];
        assert_eq!(context["runAsNonRoot"], true);
        ["runAsUser", "runAsGroup", "fsGroup"].map(|field| context[field].as_i64())
    };
    assert_eq!(user(&target), [Some(65532); 3]);
    target.assigned_users = true;
    assert_eq!(user(&target), [None; 3]);
}

#[test]
fn pods_and_pvcs_have_no_instance_label() {
    let rendered = build(&cluster(|_| {}));
    let set = stateful_set(&rendered);
    let labels = |object: &Value| object["metadata"]["labels"].clone();
    assert_eq!(labels(set)["app.kubernetes.io/instance"], "events");
    for part in [&set["spec"]["template"], &set["spec"]["volumeClaimTemplates"][0]] {
        assert_eq!(labels(part)["app.kubernetes.io/instance"], Value::Null);
        assert_eq!(labels(part)["kafka.barnabas.dev/cluster"], "events");
    }
}

#[test]
fn ordinals_are_node_ids() {
    let rendered = build(&cluster(|raw| raw.spec.node_pools[0].first_node_id = 100));
    let spec = &stateful_set(&rendered)["spec"];
    assert_eq!(spec["ordinals"]["start"], 100);
    let text = serde_json::to_string(&rendered.iter().map(|r| &r.value).collect::<Vec<_>>());
    assert!(text.unwrap().contains("100@events-brokers-100.events-brokers.kafka.svc:9090:"));
}

#[test]
fn config_change_alters_only_pod_annotations() {
    let before = build(&cluster(|_| {}));
    let after = build(&cluster(|raw| {
        let value = serde_json::from_str("3").unwrap();
        raw.spec.config.insert("num.partitions".to_owned(), value);
    }));
    let template = |rendered: &[Rendered]| stateful_set(rendered)["spec"]["template"].clone();
    let (mut one, mut two) = (template(&before), template(&after));
    for name in ["kafka.barnabas.dev/server.properties", "kafka.barnabas.dev/asked"] {
        let annotation = |template: &mut Value| template["metadata"]["annotations"][name].take();
        assert_ne!(annotation(&mut one), annotation(&mut two));
    }
    assert_eq!(one, two);
}

#[test]
fn escapes_java_properties() {
    let target = cluster(|raw| {
        let value = serde_json::from_str(r#"" a\\b""#).unwrap();
        raw.spec.config.insert("max.connections.per.ip.overrides".to_owned(), value);
    });
    let text = properties::text(&target, &target.pools[0]);
    assert!(text.contains("max.connections.per.ip.overrides=\\ a\\\\b\n"), "{text}");
}

#[test]
fn roles_determine_listeners() {
    let target = dedicated_controller_cluster();
    let (control, brokers) = (&target.pools[0], &target.pools[1]);
    let text = properties::text(&target, control);
    assert!(text.contains("\nlisteners=CONTROLLER://:9090\n"), "{text}");
    assert!(text.contains("\nprocess.roles=controller\n"), "{text}");
    let text = properties::text(&target, brokers);
    assert!(text.contains("\nlisteners=REPLICATION://:9091,CLIENTS://:9092\n"), "{text}");
    assert!(text.contains("\nprocess.roles=broker\n"), "{text}");
    let rendered = build(&target);
    let sets: Vec<&Value> = rendered
        .iter()
        .filter(|object| object.api.kind == "StatefulSet")
        .map(|object| &object.value["spec"]["template"])
        .collect();
    let ports = |template: &Value| {
        let ports = template["spec"]["containers"][0]["ports"].as_array().unwrap().clone();
        ports.iter().map(|port| port["containerPort"].as_i64().unwrap()).collect::<Vec<_>>()
    };
    assert_eq!(ports(sets[0]), [8080, 9090]);
    assert_eq!(ports(sets[1]), [8080, 9091, 9092]);
    let broker =
        |template: &Value| template["metadata"]["labels"]["kafka.barnabas.dev/broker"].clone();
    assert_eq!((broker(sets[0]), broker(sets[1])), ("false".into(), "true".into()));
    let service = rendered.iter().find(|object| object.name == "events-bootstrap").unwrap();
    assert_eq!(service.value["spec"]["selector"]["kafka.barnabas.dev/broker"], "true");
}

#[test]
fn three_node_defaults_tolerate_one_broker_failure() {
    let has = |text: &str, line: &str| text.lines().any(|found| found == line);
    let target = three_node_cluster();
    let text = properties::text(&target, &target.pools[0]);
    assert!(has(&text, "default.replication.factor=3"), "{text}");
    assert!(has(&text, "min.insync.replicas=2"), "{text}");
    assert!(has(&text, "offsets.topic.replication.factor=3"), "{text}");
    let one = super::super::fixtures::cluster(|_| {});
    let text = properties::text(&one, &one.pools[0]);
    assert!(has(&text, "offsets.topic.replication.factor=1"), "{text}");
    assert!(!text.contains("min.insync.replicas"), "{text}");
}

/// Checks which pools' pods a rack spread constraint selects.
#[test]
fn rack_spreading_spans_pools() {
    let counts = |target: &Target, chosen: usize, other: usize| {
        let rendered = build(target);
        let sets: Vec<&Value> = rendered
            .iter()
            .filter(|object| object.api.kind == "StatefulSet")
            .map(|object| &object.value["spec"]["template"])
            .collect();
        let constraints = &sets[chosen]["spec"]["topologySpreadConstraints"];
        let over_racks = constraints.as_array().unwrap().iter();
        let mut over_racks =
            over_racks.filter(|c| c["topologyKey"] == "topology.kubernetes.io/zone");
        let selected = over_racks.next().unwrap()["labelSelector"]["matchLabels"].as_object();
        let labels = &sets[other]["metadata"]["labels"];
        selected.unwrap().iter().all(|(name, value)| labels[name] == *value)
    };
    let pools = cluster(|raw| {
        let pools = &mut raw.spec.node_pools;
        for (name, id) in [("second", 10), ("third", 20)] {
            pools.push(pools[0].clone());
            let pool = pools.last_mut().unwrap();
            (pool.name, pool.first_node_id) = (name.to_owned(), id);
        }
    });
    assert!(counts(&pools, 0, 1) && counts(&pools, 1, 2) && counts(&pools, 2, 2));
    let (control, brokers) = (0, 1);
    assert!(
        counts(&dedicated_controller_cluster(), control, control)
            && counts(&dedicated_controller_cluster(), brokers, brokers)
    );
    assert!(
        !counts(&dedicated_controller_cluster(), control, brokers)
            && !counts(&dedicated_controller_cluster(), brokers, control)
    );
}

#[test]
fn supports_hostname_as_rack() {
    let keys = |topology_key: &str| -> Vec<Value> {
        let rack = Rack { topology_key: topology_key.to_owned() };
        let rendered = build(&cluster(|raw| raw.spec.rack = Some(rack)));
        let pod = &stateful_set(&rendered)["spec"]["template"]["spec"];
        let constraints = pod["topologySpreadConstraints"].as_array().unwrap();
        constraints.iter().map(|constraint| constraint["topologyKey"].clone()).collect()
    };
    assert_eq!(keys("example.com/rack"), ["example.com/rack", "kubernetes.io/hostname"]);
    assert_eq!(keys("kubernetes.io/hostname"), ["kubernetes.io/hostname"]);
}

#[test]
fn waits_for_rack_unless_set_by_pool() {
    let arguments = |rendered: &[Rendered]| {
        let pod = &stateful_set(rendered)["spec"]["template"]["spec"];
        (pod["containers"][0]["args"].to_string(), pod["volumes"].to_string())
    };
    let waits = |rendered: &[Rendered]| {
        let template = stateful_set(rendered)["spec"]["template"].clone();
        let mut pod: Pod = serde_json::from_value(template).unwrap();
        let waits = waits_for_rack(&pod);
        pod.annotations_mut().insert(RACK.to_owned(), "zone-a".to_owned());
        (waits, waits_for_rack(&pod))
    };
    assert_eq!(waits(&build(&three_node_cluster())), (true, false));
    let (args, volumes) = arguments(&build(&three_node_cluster()));
    assert!(args.contains("--rack-file=/etc/barnabas-place/rack"), "{args}");
    assert!(volumes.contains("metadata.annotations['kafka.barnabas.dev/rack']"), "{volumes}");
    assert!(volumes.contains("metadata.labels['topology.kubernetes.io/zone']"), "{volumes}");
    let fixed = cluster(|raw| raw.spec.node_pools[0].rack = Some("basement".to_owned()));
    assert_eq!(waits(&build(&fixed)), (false, false));
    let (args, volumes) = arguments(&build(&fixed));
    assert!(!args.contains("rack-file") && !volumes.contains("place"), "{args} {volumes}");
    let text = properties::text(&fixed, &fixed.pools[0]);
    assert!(text.contains("broker.rack=basement\n"), "{text}");
}

#[test]
fn forming_the_quorum_changes_no_pod() {
    let mut target = three_node_cluster();
    let before = build(&target);
    target.quorum_formed = true;
    let after = build(&target);
    assert_eq!(stateful_set(&before), stateful_set(&after));
    let config = |rendered: &[Rendered]| {
        let map = rendered.iter().find(|object| object.api.kind == "ConfigMap").unwrap();
        map.value["data"]["initial-controllers"].as_str().unwrap().to_owned()
    };
    assert!(config(&before).starts_with("0@events-brokers-0."));
    assert_eq!(config(&after), "");
}

#[test]
fn fingerprint_changes_only_with_pod_template() {
    let template = |edit: &dyn Fn(&mut KafkaCluster)| {
        let rendered = build(&cluster(edit));
        let mut template = stateful_set(&rendered)["spec"]["template"].clone();
        let fingerprint = template["metadata"]["annotations"]["kafka.barnabas.dev/asked"].take();
        (fingerprint, template)
    };
    let before = template(&|_| {});
    let same = [
        template(&|raw| raw.spec.image = Some("barnabas/broker:test".to_owned())),
        template(&|raw| raw.spec.node_pools[0].template = Some(PodTemplate::default())),
        template(&|raw| raw.spec.node_pools[0].storage.size.0 = "2Gi".to_owned()),
    ];
    for after in same {
        assert_eq!(after, before);
    }
    let other = [
        template(&|raw| raw.spec.node_pools[0].replicas = 3),
        template(&|raw| raw.spec.node_pools[0].rack = Some("a".to_owned())),
        template(&|raw| raw.spec.listeners[0].port = 9095),
        template(&|raw| {
            raw.spec.config.insert("num.partitions".to_owned(), serde_json::from_str("3").unwrap());
        }),
    ];
    for (fingerprint, template) in other {
        assert!(fingerprint != before.0 && template != before.1, "{template}");
    }
}

#[test]
fn listener_allows_only_listed_peers() {
    let sources = |peers: &[&str]| {
        let peers: Vec<String> = peers.iter().map(|&peer| peer.to_owned()).collect();
        let rendered = build(&cluster(|raw| raw.spec.listeners[0].network_policy = peers));
        let policy = rendered.iter().find(|object| object.api.kind == "NetworkPolicy").unwrap();
        let rules = policy.value["spec"]["ingress"].as_array().unwrap().clone();
        assert!(rules.iter().all(|rule| !rule["ports"].as_array().unwrap().is_empty()));
        let mut rules = rules.into_iter().filter(|rule| rule["ports"][0]["port"] == 9092);
        let found = rules.next().unwrap();
        assert_eq!(rules.next(), None);
        found["from"].clone()
    };
    assert_eq!(sources(&[]), Value::Null);
    let namespace = json!({"matchLabels": {"kubernetes.io/metadata.name": "shop"}});
    let named = json!([{"ipBlock": {"cidr": "10.0.0.0/8"}}, {"namespaceSelector": namespace}]);
    assert_eq!(sources(&["shop", "10.0.0.0/8"]), named);
}

#[test]
fn denies_internal_ports_to_other_namespaces() {
    let rendered = build(&three_node_cluster());
    let policy = rendered.iter().find(|object| object.api.kind == "NetworkPolicy").unwrap();
    let rules = policy.value["spec"]["ingress"].as_array().unwrap().iter();
    let internal = rules.filter(|it| matches!(it["ports"][0]["port"].as_i64(), Some(9090 | 9091)));
    let peers = internal.flat_map(|rule| rule["from"].as_array().unwrap());
    let selectors: Vec<&Value> = peers.filter_map(|peer| peer.get("namespaceSelector")).collect();
    let operator = json!({"matchLabels": {"kubernetes.io/metadata.name": "barnabas-system"}});
    assert_eq!(selectors, [&operator]);
}

#[test]
fn tenants_restrict_metrics_port() {
    let mut target = three_node_cluster();
    target.metrics_peers = serde_json::from_value(json!([{"podSelector": {}}])).unwrap();
    let rendered = build(&target);
    let policy = rendered.iter().find(|object| object.api.kind == "NetworkPolicy").unwrap();
    let rules = policy.value["spec"]["ingress"].as_array().unwrap();
    let from = |port: i32| &rules.iter().find(|it| it["ports"][0]["port"] == port).unwrap()["from"];
    let operator = &from(9091)[1];
    assert_eq!(*from(8080), json!([{"podSelector": {}}, operator]));
}

#[test]
fn allows_operator_by_label_if_namespace_is_unknown() {
    let mut target = three_node_cluster();
    target.operator_namespace = None;
    let rendered = build(&target);
    let policy = rendered.iter().find(|object| object.api.kind == "NetworkPolicy").unwrap();
    let mut rules = policy.value["spec"]["ingress"].as_array().unwrap().iter();
    let replication = rules.find(|rule| rule["ports"][0]["port"] == 9091).unwrap();
    let label = json!({"matchLabels": {"app.kubernetes.io/name": "barnabas-operator"}});
    assert_eq!(replication["from"][1], json!({"namespaceSelector": {}, "podSelector": label}));
}

#[test]
fn routing_and_network_policy_cause_no_restart() {
    let with = |edit: fn(&mut Listener)| {
        let rendered = build(&cluster(|raw| {
            let listener = json!({
                "name": "world", "port": 9096, "tls": true, "authentication": {"type": "tls"},
                "type": "sni", "host": "kafka.example.com",
            });
            let mut listener: Listener = serde_json::from_value(listener).unwrap();
            edit(&mut listener);
            raw.spec.listeners.push(listener);
        }));
        stateful_set(&rendered).clone()
    };
    let before = with(|_| {});
    assert_eq!(with(|it| it.network_policy = vec!["shop".to_owned()]), before);
    assert_eq!(with(|it| it.gateway = Some("gateways/public".to_owned())), before);
    assert_eq!(with(|it| it.ingress_class = Some("nginx".to_owned())), before);
}

#[test]
fn each_broker_has_external_service_and_routes() {
    let target = cluster(|raw| {
        raw.spec.node_pools[0].replicas = 3;
        let listener = json!({
            "name": "partners", "port": 9095, "tls": true, "authentication": {"type": "tls"},
            "type": "loadBalancer", "networkPolicy": ["203.0.113.0/24", "shop"],
        });
        raw.spec.listeners.push(serde_json::from_value(listener).unwrap());
        let listener = json!({
            "name": "world", "port": 9096, "tls": true, "authentication": {"type": "tls"},
            "type": "sni", "host": "kafka.example.com", "gateway": "gateways/public",
            "ingressClass": "nginx",
        });
        raw.spec.listeners.push(serde_json::from_value(listener).unwrap());
    });
    let rendered = build(&target);
    let objects = rendered.iter().map(|object| (object.api.clone(), object.name.clone()));
    assert_eq!(objects.collect::<Vec<_>>(), names(&target));
    let service = rendered.iter().find(|object| object.name == "events-2-partners").unwrap();
    let spec = &service.value["spec"];
    assert_eq!(spec["selector"]["statefulset.kubernetes.io/pod-name"], "events-brokers-2");
    assert_eq!(spec["loadBalancerSourceRanges"], json!(["203.0.113.0/24"]));
    assert_eq!(spec["externalTrafficPolicy"], "Local", "preserves client addresses");
    let route = rendered.iter().find(|object| object.title() == "TLSRoute events-2-world").unwrap();
    let spec = &route.value["spec"];
    assert_eq!(spec["hostnames"], json!(["broker-2.kafka.example.com"]));
    assert_eq!(spec["parentRefs"], json!([{"namespace": "gateways", "name": "public"}]));
    assert_eq!(spec["rules"][0]["backendRefs"], json!([{"name": "events-2-world", "port": 9096}]));
    let ingress = rendered.iter().find(|object| object.title() == "Ingress events-2-world");
    let ingress = &ingress.unwrap().value;
    let backend = json!({"service": {"name": "events-2-world", "port": {"number": 9096}}});
    let path = json!({"path": "/", "pathType": "Prefix", "backend": backend});
    let rule = json!({"host": "broker-2.kafka.example.com", "http": {"paths": [path]}});
    assert_eq!(ingress["spec"], json!({"ingressClassName": "nginx", "rules": [rule]}));
    let annotations = &ingress["metadata"]["annotations"];
    assert_eq!(annotations["nginx.ingress.kubernetes.io/ssl-passthrough"], "true");
    assert_eq!(annotations["ingress.kubernetes.io/ssl-passthrough"], "true");
}
