use barnabas_backup_core::snapshot::SEALED_FILES_LABEL;
use barnabas_backup_core::status::FOREIGN_BACKUP_LABEL;
use barnabas_backup_core::{BackupKey, seal_files};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use k8s_openapi::ByteString;
use kube::core::Selector;
use serde_json::{Value, from_value, json};

use super::*;
use crate::cluster::fixtures::{cluster, resource, running, spec, with_bucket, with_restore};
use crate::cluster::resources::{build, labels, pod};
use crate::cluster::target::Target;
use crate::fake::{FakeApi, Fault};
use crate::reason::Reason;

const POD: (&str, &str) = ("kafka", "events-bucket-check");
const CA_SECRET: (&str, &str) = ("kafka", "events-authorities");
const KEY: [u8; 32] = [b'k'; 32];

struct World {
    api: FakeApi,
    raw: KafkaCluster,
    observed: Observed,
}

impl World {
    fn new(observed: Observed, edit: fn(&mut KafkaCluster)) -> Self {
        let mut world = Self { api: FakeApi::default(), raw: resource(), observed };
        edit(&mut world.raw);
        world.put_secret("store", "1");
        world.put_secret("backup-key", "1");
        world
    }

    fn put_secret(&self, name: &str, version: &str) {
        let data = json!({"key": ByteString(KEY.into())});
        let secret = json!({"metadata": {"resourceVersion": version}, "data": data});
        self.api.put("secrets", ("kafka", name), secret);
    }

    /// Returns the cluster that the other stages see, and the reason and message of the check.
    async fn resolve(&mut self) -> (Target, String) {
        self.observed.objects.retain(|(_, name), _| !name.ends_with("bucket-check"));
        let kinds = ["pods", "networkpolicies", "serviceaccounts"];
        for object in kinds.into_iter().flat_map(|kind| self.api.list(kind)) {
            let key = from_value(json!([object["kind"], object["metadata"]["name"]])).unwrap();
            self.observed.objects.insert(key, object);
        }
        let (client, spec) = (self.api.client(), spec(|raw| raw.clone_from(&self.raw)));
        let history = History::read(&spec, &self.observed);
        let check = check_bucket(&client, &self.raw, &spec, &history, &self.observed);
        let pending = Box::pin(check).await.unwrap();
        let spec = bucket::select(spec, &history, pending.is_some(), bucket::phase(&self.raw));
        let text =
            |it: Health| format!("{} {}", it.stalled.map_or_default(Reason::name), it.message);
        (Target::initial(&spec), pending.map_or_default(text))
    }

    fn pod(&self) -> Value {
        self.api.get("pods", POD).unwrap_or_default()
    }

    fn exit(&self, code: i32, output: &str) {
        let mut pod = self.pod();
        let state = json!({"terminated": {"exitCode": code, "message": output}});
        pod["status"] = json!({"containerStatuses": [{"name": "broker", "state": state}]});
        self.api.put("pods", POD, pod);
        self.api.put("logs", POD, json!(output));
    }
}

#[tokio::test]
async fn nodes_get_settings_only_after_check_passes() {
    let old = cluster(|_| {});
    let mut world = World::new(running(&old), with_bucket);
    assert_eq!(build(&world.resolve().await.0), build(&old));
    assert!(world.pod()["metadata"]["labels"][labels::CLUSTER].is_null());
    assert_eq!(world.pod()["spec"]["serviceAccountName"], "events-broker");
    world.exit(1, "access denied\n");
    let (kept, pending) = world.resolve().await;
    assert!(pending.starts_with("BucketCheckFailed") && pending.ends_with("access denied"));
    assert_eq!(kept, old);

    world.exit(0, "");
    let accepted = (cluster(with_bucket), String::new());
    assert_eq!(world.resolve().await, accepted);
    world.observed = running(&accepted.0);
    assert_eq!(world.resolve().await, accepted);
    assert!(world.pod().is_null());
}

#[tokio::test]
async fn names_restore_source_if_prefix_has_foreign_backup() {
    let output = format!("belongs to cluster Old, {FOREIGN_BACKUP_LABEL} 41; set a config\n");
    for (observed, step) in [
        (Observed::default(), "41. To restore that cluster, give this KafkaCluster an unused"),
        (running(&cluster(|_| {})), "create a KafkaCluster with another name"),
    ] {
        let mut world = World::new(observed, with_bucket);
        world.resolve().await;
        world.exit(1, &output);
        let (kept, pending) = world.resolve().await;
        assert!(kept.bucket.is_none() && pending.contains(step), "{pending}");
        assert!(pending.contains("`restoreFrom: {url: s3://kafka/new}`"), "{pending}");
        assert!(!pending.contains("set a config"), "{pending}");
    }
}

#[tokio::test]
async fn discards_result_for_other_settings_or_secrets() {
    let old = cluster(with_bucket);
    let mut world = World::new(running(&old), with_bucket);
    for (region, version) in [("a", "1"), ("b", "1"), ("b", "2")] {
        world.raw.spec.tiered_storage.as_mut().unwrap().access.region = Some(region.to_owned());
        world.put_secret("store", version);
        for _ in 0..2 {
            assert_eq!(world.resolve().await.0, old);
        }
        world.exit(0, "");
    }
    assert_ne!(world.resolve().await.0, old);
}

#[tokio::test]
async fn upgrade_keeps_pods_of_cluster_with_disabled_backups() {
    fn disabled(raw: &mut KafkaCluster) {
        with_bucket(raw);
        let backup = from_value(json!({"enabled": false, "generations": 288})).unwrap();
        raw.spec.tiered_storage.as_mut().unwrap().backup = backup;
    }
    let mut old = cluster(disabled);
    old.bucket.as_mut().unwrap().retains_while_disabled = false;
    assert_ne!(build(&old), build(&cluster(disabled)));
    let mut world = World::new(running(&old), disabled);
    assert_eq!(build(&world.resolve().await.0), build(&old));
}

#[tokio::test]
async fn check_uses_bucket_configs() {
    let mut world = World::new(Observed::default(), with_bucket);
    let config =
        json!({"barnabas.bucket.kms.key.id": "key", "barnabas.bucket.checksum.enable": "true"});
    world.raw.spec.config = serde_json::from_value(config).unwrap();
    world.resolve().await;
    assert!(world.pod().to_string().contains("--override=barnabas.bucket.kms.key.id=key"));
    assert!(world.pod().to_string().contains("--override=barnabas.bucket.checksum.enable=true"));
}

#[tokio::test]
async fn reports_what_prevents_check() {
    let mut world = World::new(Observed::default(), with_bucket);
    world.api.set_fault(Fault::Writes("pods", 403));
    assert!(world.resolve().await.1.contains("Kubernetes rejected the check"));
    let foreign = json!({"kind": "Pod", "metadata": {"name": POD.1}});
    world.api.put("pods", POD, foreign);
    assert!(world.resolve().await.1.starts_with("NameTaken"));
    world.api.remove("secrets", ("kafka", "store"));
    assert!(world.resolve().await.1.contains("Secret store does not exist"));
    world.observed = running(&cluster(with_bucket));
    world.raw.spec.tiered_storage.as_mut().unwrap().url.push('2');
    assert!(world.resolve().await.1.contains("already use s3://kafka/new:"));
}

#[tokio::test]
async fn check_gets_identity_and_egress() {
    let mut world = World::new(running(&cluster(|_| {})), with_bucket);
    world.observed.egress.isolating.push(Selector::default());
    let identity = json!({"workloadIdentity": {"serviceAccountAnnotations": {"role": "kafka"}}});
    world.raw.spec.tiered_storage.as_mut().unwrap().access = from_value(identity).unwrap();
    let (kept, _) = world.resolve().await;
    let account = &world.api.list("serviceaccounts")[0];
    assert_eq!(account["metadata"]["annotations"]["role"], "kafka");
    let planned = &build(&kept)[0].value;
    assert_eq!(planned["metadata"]["annotations"], account["metadata"]["annotations"]);
    assert!(world.pod().to_string().contains("barnabas.bucket.workload.identity=true"));
    assert!(world.api.list("networkpolicies")[0].to_string().contains(r#""port":443"#));

    world.raw.spec.tiered_storage = None;
    world.resolve().await;
    assert!(world.pod().is_null() && world.api.list("networkpolicies").is_empty());
}

#[tokio::test]
async fn restores_cas_before_first_node_and_never_replaces_them() {
    let mut world = World::new(Observed::default(), with_restore);
    world.resolve().await;
    world.exit(0, "truncated");
    assert!(world.resolve().await.1.contains("cannot restore the CAs"));
    for content in ["first", "second"] {
        let files = [("nodes-ca.key".to_owned(), content.into())].into();
        let sealed = seal_files(&BackupKey::parse(&KEY).unwrap(), [0; 12], &files).unwrap();
        world.exit(0, &format!("{SEALED_FILES_LABEL} {}\n", STANDARD.encode(sealed)));
        assert_eq!(world.resolve().await.1, "");
        let secret = world.api.get("secrets", CA_SECRET).unwrap();
        assert_eq!(secret["data"], json!({"nodes-ca.key": STANDARD.encode("first")}));
    }
}

#[tokio::test]
async fn finished_restore_ignores_scaling_and_source() {
    let mut world = World::new(running(&cluster(with_restore)), with_restore);
    let (restored, _) = world.resolve().await;
    assert_eq!(restored.bucket.as_ref().unwrap().restore_brokers, 1);
    world.observed = running(&restored);
    world.raw.status = from_value(json!({"restore": {"phase": "Independent"}})).unwrap();
    world.raw.spec.node_pools[0].replicas = 3;
    assert_eq!(world.resolve().await.0.bucket, restored.bucket);
    world.raw.spec.tiered_storage.as_mut().unwrap().backup = None;
    world.resolve().await;
    let pod = world.pod().to_string();
    assert!(pod.contains("barnabas.bucket.url") && !pod.contains("barnabas.restore"), "{pod}");
}

#[test]
fn brokers_mount_ca_keys_only_for_encrypted_backups() {
    for (backup, is_mounted) in [
        (json!({"encryptionKeySecretName": "key"}), true),
        (json!({"encryptionKeySecretName": "key", "enabled": false}), false),
        (json!({}), false),
    ] {
        let target = cluster(|raw| {
            with_bucket(raw);
            raw.spec.tiered_storage.as_mut().unwrap().backup = from_value(backup).unwrap();
        });
        let template = json!(pod::template(&target, &target.pools[0])).to_string();
        assert_eq!(template.contains(CA_SECRET.1), is_mounted);
    }
}
