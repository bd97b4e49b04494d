use barnabas_crds::KafkaConnectStatus;
use serde_json::{Value, json};

use super::*;
use crate::connect::testing::{connect, grant, storage};

fn tenant() -> AccessScope {
    AccessScope::Tenant(grant(&json!({})))
}

fn rejection(
    connect: &KafkaConnect,
    siblings: &[Arc<KafkaConnect>],
    running: i32,
) -> Option<Reason> {
    let request = Request { connect, siblings, running, default_image: "apache/kafka:1" };
    check_tenancy(&request, &tenant()).err().and_then(|health| health.stalled)
}

#[test]
fn derives_names_within_prefix_and_keeps_them() {
    let mut connect = connect(&json!({}));
    let permitted = |connect: &KafkaConnect, scope: &AccessScope| {
        check_tenancy(&Request { connect, siblings: &[], running: 0, default_image: "" }, scope)
    };
    assert_eq!(permitted(&connect, &tenant()), Ok(storage()));
    assert_eq!(permitted(&connect, &AccessScope::Owner).unwrap().group_id, "cdc-connect");
    connect.status = Some(KafkaConnectStatus { storage: Some(storage()), ..Default::default() });
    let wider = grant(&json!({"topicPrefixes": ["a-{namespace}.", "{namespace}."]}));
    assert_eq!(permitted(&connect, &AccessScope::Tenant(wider)), Ok(storage()));
    for scope in [AccessScope::Denied, AccessScope::Tenant(grant(&json!({"connect": null})))] {
        assert_eq!(
            permitted(&connect, &scope).unwrap_err().stalled.unwrap(),
            Reason::ConnectNotGranted
        );
    }
}

#[test]
fn rejects_everything_outside_grant() {
    let plugin = |image: &str| json!({"plugins": [{"name": "a", "image": image}]});
    let mut foreign = json!(storage());
    foreign["offsetTopic"] = json!("billing.offsets");
    for (spec, reason) in [
        (plugin("ok/debezium:1"), None),
        (json!({"image": "apache/kafka:1", "secrets": ["db", "db-*"], "replicas": 3}), None),
        (plugin("ok.example/debezium"), Some(Reason::ImageNotGranted)),
        (json!({"image": "apache/kafka:2"}), Some(Reason::ImageNotGranted)),
        (json!({"secrets": ["d*"]}), Some(Reason::SecretNotGranted)),
        (json!({"imagePullSecrets": [{"name": "registry"}]}), Some(Reason::SecretNotGranted)),
        (
            json!({"template": {"metadata": {"annotations": {"a": ""}}}}),
            Some(Reason::AnnotationsNotGranted),
        ),
        (json!({"replicas": 4}), Some(Reason::ReplicaLimit)),
        (json!({"storage": foreign}), Some(Reason::StoragePrefix)),
    ] {
        assert_eq!(rejection(&connect(&spec), &[], 0), reason, "{spec}");
    }
}

#[test]
fn limits_workers_per_namespace_without_revoking_any() {
    let sibling = |name: &str, requested: i32, running: i32| {
        let mut other = connect(&json!({"replicas": requested}));
        other.metadata.name = Some(name.to_owned());
        other.status = Some(KafkaConnectStatus { replicas: running, ..Default::default() });
        [Arc::new(other)]
    };
    let two = connect(&json!({"replicas": 2}));
    let fits = |siblings: &[_], running| rejection(&two, siblings, running).is_none();
    assert!(!fits(&sibling("an-older", 2, 0), 0) && fits(&sibling("newer", 2, 0), 0));
    assert!(!fits(&sibling("newer", 0, 2), 0), "workers count until they are gone");
    assert!(!fits(&sibling("newer", 2, 1), 1) && fits(&sibling("an-older", 3, 3), 2));
}

/// The reason for rejecting a pod template under the tenant's `rules`.
fn verdict(template: &Value, rules: &Value) -> Option<Reason> {
    let connect = &connect(&json!({"template": template}));
    let request = Request { connect, siblings: &[], running: 0, default_image: "" };
    let scope = AccessScope::Tenant(grant(&json!({"connect": rules})));
    check_tenancy(&request, &scope).err().and_then(|it| it.stalled)
}

#[test]
fn confines_pod_settings_to_granted_images_and_secrets() {
    let env =
        |name| json!([{"name": "A", "valueFrom": {"secretKeyRef": {"name": name, "key": "a"}}}]);
    let sidecar =
        |image, secret| json!({"sidecars": [{"name": "a", "image": image, "env": env(secret)}]});
    let rules = json!({"podSettings": ["Env", "Volumes", "Sidecars"]});
    for (template, reason) in [
        (json!({"env": env("db")}), None),
        (sidecar("ok/a", "db"), None),
        (sidecar("other", "db"), Some(Reason::ImageNotGranted)),
        (sidecar("ok/a", "hr"), Some(Reason::SecretNotGranted)),
        (json!({"env": env("hr")}), Some(Reason::SecretNotGranted)),
        (
            json!({"volumes": [{"name": "a", "secret": {"secretName": "hr"}}]}),
            Some(Reason::SecretNotGranted),
        ),
        (json!({"securityContext": {"fsGroup": 1}}), Some(Reason::PodSettingNotGranted)),
        (json!({"livenessProbe": {"periodSeconds": 1}}), Some(Reason::PodSettingNotGranted)),
    ] {
        assert_eq!(verdict(&template, &rules), reason, "{template}");
        assert_ne!(verdict(&template, &json!({})), None, "{template}");
    }
}

#[test]
fn restricts_scheduling_only_on_request() {
    let template = json!({
        "priorityClassName": "high", "tolerations": [{"operator": "Exists"}],
        "nodeSelector": {"team": "a"},
    });
    for rules in [json!({}), json!({"priorityClasses": ["high"], "nodeSelector": {"team": "a"}})] {
        assert_eq!(verdict(&template, &rules), None);
    }
    for rules in [
        json!({"priorityClasses": []}),
        json!({"tolerationKeys": ["team*"]}),
        json!({"nodeSelector": {"team": "b"}}),
    ] {
        assert_eq!(verdict(&template, &rules), Some(Reason::SchedulingNotGranted), "{rules}");
    }
}
