use serde_json::{Value, json};

use super::*;
use crate::connect::testing::{connect, defaults, names};
use crate::connect::workers::objects::stateful_set;

fn template(spec: &Value, has_image_volumes: bool, revision: &str) -> Result<Value, Health> {
    let pods =
        Pods { connect: &connect(spec), names: &names(), defaults: &defaults(), has_image_volumes };
    pods.check().map(|()| json!(pods.template(revision)))
}

#[test]
fn mounts_plugins_as_images_or_copies_them() {
    let spec = |path: &str| json!({"plugins": [{"name": "pg", "image": "ok/pg", "path": path}]});
    let mounted = &template(&spec("/opt/pg/"), true, "").unwrap()["spec"];
    assert_eq!(mounted["initContainers"], json!([]));
    assert_eq!(mounted["volumes"][5]["image"]["reference"], "ok/pg");
    assert_eq!(mounted["containers"][0]["volumeMounts"][5]["subPath"], "opt/pg");

    let copier = &template(&spec("/opt/pg/"), false, "").unwrap()["spec"]["initContainers"][0];
    assert_eq!(copier["command"], json!(["cp", "-RL", "/opt/pg/.", "/mnt/plugins/pg"]));
    assert_eq!(
        copier["volumeMounts"],
        json!([{"name": "plugin-pg", "mountPath": "/mnt/plugins/pg"}])
    );
    assert!(template(&spec("/"), true, "").is_ok() && template(&spec("/"), false, "").is_err());
}

#[test]
fn restarts_for_files_and_pod_settings_but_not_for_secrets_or_replicas() {
    let fingerprint = |spec: Value, revision: &str| {
        template(&spec, false, revision).unwrap()["metadata"]["annotations"][TEMPLATE].take()
    };
    let before = fingerprint(json!({}), "1");
    assert_eq!(fingerprint(json!({"secrets": ["db"], "replicas": 3}), "1"), before);
    assert_ne!(fingerprint(json!({}), "2"), before);
    assert_ne!(fingerprint(json!({"template": {"metadata": {"labels": {"a": "b"}}}}), "1"), before);
}

#[test]
fn sizes_heap_by_limit_or_request() {
    let heap = |resources: Value| heap_mib(&connect(&json!({"resources": resources})).spec);
    assert_eq!(
        heap(json!({"requests": {"memory": "1000Mi"}, "limits": {"memory": "2000Mi"}})),
        1400
    );
    assert_eq!(heap(json!({"requests": {"memory": "1000Mi"}})), 700);
    assert_eq!(heap(json!({"requests": {"cpu": 1}})), heap(Value::Null));
}

#[test]
fn prefers_init_containers_but_keeps_existing_image_volumes() {
    let spec = |path: &str| json!({"plugins": [{"name": "pg", "image": "ok/pg", "path": path}]});
    let needs = |path: &str, found: Option<&StatefulSet>| {
        needs_image_volumes(&connect(&spec(path)).spec, found)
    };
    assert!(needs("/", None) && !needs("/pg", None));
    for is_mounted in [false, true] {
        let template = template(&spec("/pg"), is_mounted, "").unwrap();
        let found = json!({"spec": {"selector": {}, "template": template}});
        assert_eq!(needs("/pg", Some(&serde_json::from_value(found).unwrap())), is_mounted);
    }
}

#[test]
fn passes_jvm_options_and_metrics_agent() {
    let spec = json!({"jvmOptions": ["-Da=b"], "metrics": {"agentJar": "/a.jar"}});
    let pod = &template(&spec, false, "").unwrap()["spec"];
    let worker = &pod["containers"][0];
    assert_eq!(
        worker["env"][3]["value"],
        "-Da=b -javaagent:/a.jar=9404:/mnt/pod/jmx-exporter.yaml"
    );
    assert_eq!(worker["ports"][1]["name"], "metrics");
    assert_eq!(pod["volumes"][2]["downwardAPI"]["items"][1]["path"], METRICS_FILE);
}

#[test]
fn restarts_for_another_cloud_identity() {
    let with = |role: &str| template(&json!({"serviceAccountAnnotations": {"a": role}}), false, "");
    assert_ne!(with("reader"), with("writer"));
}

#[test]
fn keeps_only_inherited_image_volumes() {
    let plugin = json!({"name": "pg", "image": "ok/pg", "path": "/pg"});
    let connect = &connect(&json!({"pluginMount": "ImageVolume", "plugins": [plugin]}));
    let pods = Pods { connect, names: &names(), defaults: &defaults(), has_image_volumes: true };
    let parent = Parent::from(connect);
    let mut found = stateful_set(&parent, &pods, "", None);
    assert!(!needs_image_volumes(&connect.spec, Some(&found)));
    found.metadata.annotations = None;
    let updated = stateful_set(&parent, &pods, "", Some(&found));
    assert!(needs_image_volumes(&connect.spec, Some(&updated)));
    assert_eq!(template_fingerprint(&updated), template_fingerprint(&found));
}

#[test]
fn detects_plugin_image_without_cp() {
    let missing = r#"exec: "cp": executable file not found in $PATH"#;
    for (name, message, expected) in [
        ("plugin-a", missing, true),
        ("sidecar-a", missing, false),
        ("plugin-a", "cp: no such directory", false),
    ] {
        let status = json!({"name": name, "lastState": {"terminated": {"message": message}}});
        let pod = serde_json::from_value(json!({"status": {"initContainerStatuses": [status]}}));
        assert_eq!(lacks_cp(&pod.unwrap()), expected);
    }
}
