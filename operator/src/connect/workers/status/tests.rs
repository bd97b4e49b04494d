use serde_json::{Value, json};

use super::*;

fn health_of(status: &Value) -> Health {
    let pod = json!({"metadata": {"name": "cdc-connect-0"}, "status": status});
    let pod = ObservedPod { pod: serde_json::from_value(pod).unwrap(), worker: None, error: None };
    health(&[pod], 1, 1, &Redactor::new([&b"hunter2"[..]]), Timestamp::UNIX_EPOCH)
}

fn container(name: &str, state: &Value, last_state: &Value) -> Value {
    json!([{
        "name": name, "image": "", "imageID": "", "ready": false, "restartCount": 1,
        "state": state, "lastState": last_state,
    }])
}

#[test]
fn explains_crash_without_secrets() {
    let ended = json!({"terminated": {"exitCode": 1, "message": "x\nConfigException: hunter2\n"}});
    let waiting = json!({"waiting": {"reason": "CrashLoopBackOff"}});
    for (state, last_state) in [(&ended, &json!({})), (&waiting, &ended)] {
        let health =
            health_of(&json!({"containerStatuses": container("connect", state, last_state)}));
        assert_eq!(health.stalled, Some(Reason::WorkerFailed));
        assert!(health.message.contains("ConfigException: [redacted]"), "{}", health.message);
    }
}

#[test]
fn names_plugin_that_cannot_be_pulled() {
    let of_plugin = |waiting: Value| {
        let statuses = container("plugin-pg", &json!({"waiting": waiting}), &json!({}));
        health_of(&json!({"initContainerStatuses": statuses}))
    };
    assert_eq!(of_plugin(json!({"reason": "PodInitializing"})).reconciling, Some(Reason::Starting));
    let health = of_plugin(json!({"reason": "ErrImagePull", "message": "not found"}));
    assert_eq!(health.stalled, Some(Reason::PluginFailed));
    assert!(health.message.contains("plugin pg: not found"), "{}", health.message);
}

#[test]
fn stalls_for_sidecar_only_after_grace_period() {
    let waiting = json!({"waiting": {"reason": "ErrImagePull", "message": "timeout"}});
    for (since, expected) in
        [("1970-01-01T00:00:00Z", None), ("1969-12-31T23:00:00Z", Some(Reason::ErrImagePull))]
    {
        let health = health_of(&json!({
            "phase": "Pending",
            "conditions": [{"type": "PodScheduled", "status": "True", "lastTransitionTime": since}],
            "initContainerStatuses": container("sidecar-a", &waiting, &json!({})),
        }));
        assert_eq!(health.stalled, expected);
    }
}
