use barnabas_crds::labels::PAUSED;
use barnabas_metadata::link::{CutoverKind, Link, LinkPhase};
use serde_json::json;

use super::*;
use crate::cluster::ResourceKind;
use crate::kubernetes::{KAFKA_TOPIC, mock};

fn object(spec: &Value, status: &Value) -> Value {
    let metadata =
        json!({"namespace": "shop", "name": "a", "finalizers": ["kafka.barnabas.dev/user"]});
    let mut object = json!({"metadata": metadata, "spec": spec, "status": status});
    object["spec"]["clusterRef"] = json!({"name": "events", "namespace": "kafka"});
    object
}

fn topic() -> Value {
    let spec = json!({"partitions": 3, "replicas": 2, "config": {"retention.ms": 5}});
    object(&spec, &json!({"topicName": "t", "topicId": "id", "copiedConfigs": ["segment.ms"]}))
}

/// Sets `NAME=VALUE`, or unsets `NAME`.
fn config(kind: ResourceKind, name: &str, text: &str) -> Edit {
    let mut change = ConfigChange::default();
    match text.split_once('=') {
        Some((name, value)) => change.set.push((name.to_owned(), value.to_owned())),
        None => change.unset.push(text.to_owned()),
    }
    Edit::Configs(Resource { kind, name: name.to_owned() }, change)
}

fn quota(user: Option<&str>, value: Option<f64>) -> Edit {
    let entity = [("user".to_owned(), user.map(str::to_owned))].into();
    Edit::Quotas(entity, vec![("producer_byte_rate".to_owned(), value)])
}

fn assert_objections(object: &Value, cases: &[(Edit, Option<&str>)]) {
    for (edit, expected) in cases {
        let found = rules::objection(edit, object);
        assert_eq!(found.is_some(), expected.is_some(), "{edit:?}: {found:?}");
        assert!(found.unwrap_or_default().contains(expected.unwrap_or_default()), "{edit:?}");
    }
}

#[test]
fn topic_objects_to_departures_from_its_spec() {
    let of_topic = |text: &str| config(ResourceKind::Topic, "t", text);
    let cases = [
        (of_topic("retention.ms=1"), Some("KafkaTopic shop/a would revert")),
        (of_topic("retention.ms"), Some("`barnabas topic pause t`")),
        (of_topic("retention.bytes=1"), Some("spec.config")),
        (of_topic("retention.ms=5"), None),
        (of_topic("retention.bytes"), None),
        (of_topic("segment.ms=1"), None),
        (of_topic("leader.replication.throttled.replicas=0:1"), None),
        (config(ResourceKind::Topic, "other", "retention.ms=1"), None),
        (Edit::ReplicationFactor("t".to_owned(), 3), Some("spec.replicas")),
        (Edit::ReplicationFactor("t".to_owned(), 2), None),
        (Edit::Partitions("t".to_owned(), 4), Some("spec.partitions")),
        (Edit::Partitions("t".to_owned(), 3), None),
        (Edit::TopicDeletion("t".to_owned()), Some("would recreate t")),
    ];
    assert_objections(&topic(), &cases);
}

#[test]
fn ignores_paused_deleted_and_unadopted_topics() {
    let (mut paused, mut deleted, mut unadopted) = (topic(), topic(), topic());
    paused["metadata"]["annotations"] = json!({PAUSED: "true"});
    deleted["metadata"]["deletionTimestamp"] = json!("2020-01-01T00:00:00Z");
    unadopted["status"]["topicId"] = Value::Null;
    for object in [paused, deleted, unadopted] {
        assert_objections(&object, &[(config(ResourceKind::Topic, "t", "retention.ms=1"), None)]);
    }
}

#[test]
fn user_objects_once_it_has_taken_over() {
    let spec = json!({"quotas": {"producerByteRate": 5}, "groupConfigs": {"g": {"a": "b"}}});
    let status = json!({"userName": "shop.a", "serviceAccounts": ["web"], "groups": ["g"]});
    let mut user = object(&spec, &status);
    let acl = |principal: &str| Acl::allowing_all(principal, "topic:t").unwrap();
    let with_client = [("user", "shop.a"), ("client-id", "c")];
    let with_client = with_client.map(|(kind, name)| (kind.to_owned(), Some(name.to_owned())));
    let cases = [
        (Edit::AclCreation(acl("User:shop.a")), Some("`barnabas user block shop.a`")),
        (Edit::AclDeletion(acl("User:system:serviceaccount:shop:web").filter()), Some("spec.acls")),
        (Edit::AclCreation(acl("User:system:serviceaccount:other:web")), None),
        (Edit::AclCreation(acl("User:*")), None),
        (Edit::Password("shop.a".to_owned()), Some("spec.authentication")),
        (quota(Some("shop.a"), Some(1.0)), Some("`barnabas user throttle shop.a`")),
        (quota(Some("shop.a"), None), Some("spec.quotas")),
        (quota(Some("shop.a"), Some(5.0)), None),
        (Edit::Quotas(with_client.into(), Vec::new()), None),
        (config(ResourceKind::Group, "g", "a=c"), Some("spec.groupConfigs")),
        (config(ResourceKind::Group, "other", "a=c"), None),
    ];
    assert_objections(&user, &cases);
    user["metadata"]["finalizers"] = json!([]);
    assert_objections(&user, &cases.map(|(edit, _)| (edit, None)));
}

#[test]
fn schema_objects_to_loss_of_its_version_and_level() {
    let status = json!({"subject": "s", "version": 2, "latestVersion": 3});
    let deletion = |version| Edit::SchemaDeletion("s".to_owned(), version);
    let level = |level: &str| Edit::Compatibility("s".to_owned(), Some(level.to_owned()));
    let cases = [
        (deletion(None), Some("KafkaSchema shop/a")),
        (deletion(Some(Version::Number(2))), Some("again")),
        (deletion(Some(Version::Latest)), None),
        (level("none"), Some("spec.compatibility")),
        (level("full"), None),
    ];
    assert_objections(&object(&json!({"compatibility": "FULL"}), &status), &cases);
    assert_objections(&object(&json!({}), &status), &[(level("none"), None)]);
}

#[test]
fn cluster_objects_unless_suspended() {
    let spec = json!({"defaultUserQuotas": {"producerByteRate": 5}});
    let mut cluster = object(&spec, &json!({}));
    let cases = [
        (config(ResourceKind::Broker, "default", "min.insync.replicas=1"), Some("spec.config")),
        (config(ResourceKind::Broker, "default", "log.retention.ms=1"), None),
        (quota(None, Some(1.0)), Some("spec.defaultUserQuotas")),
    ];
    assert_objections(&cluster, &cases);
    cluster["spec"]["suspend"] = json!(true);
    assert_objections(&cluster, &cases.map(|(edit, _)| (edit, None)));
    assert_objections(&object(&json!({}), &json!({})), &[(quota(None, Some(1.0)), None)]);
}

#[test]
fn link_objects_to_another_state_before_its_cutover() {
    let mut link = Link::default();
    assert_eq!(rules::link(&link, None), None);
    link.definition.owner = Some("kafka/old".to_owned());
    let states = [None, Some(DesiredState::Paused), Some(DesiredState::Mirroring)];
    assert_eq!(states.map(|it| rules::link(&link, it).is_some()), [true, true, false]);
    link.phase = LinkPhase::Finished(CutoverKind::Promotion);
    assert_eq!(rules::link(&link, None), None);
}

#[tokio::test]
async fn searches_the_namespaces_that_the_caller_may_list() {
    let count = async |routes: Value, cluster: &str| {
        let (namespace, edits) = (mock::serve(routes).await, [Edit::TopicDeletion("t".to_owned())]);
        let found = of_resources(&namespace, (cluster, "kafka"), KAFKA_TOPIC, &edits).await;
        found.ok().map(|it| it.len())
    };
    assert_eq!(count(json!({"*/kafkatopics": [topic()]}), "events").await, Some(1));
    assert_eq!(count(json!({"*/kafkatopics": [topic()]}), "other").await, Some(0));
    let team = json!({"*/kafkatopics": 403, "kafka/kafkatopics": 403, "kafkatopics": [topic()]});
    assert_eq!(count(team, "events").await, Some(1));
    assert_eq!(count(json!({"*/kafkatopics": 403}), "events").await, None);
}

#[tokio::test]
async fn rejects_edit_of_operators_tenant_without_connecting() {
    let connection = ConnectionArguments::default();
    let edits = |name: &str| vec![Edit::Tenant(name.to_owned())];
    let error = check(&connection, edits("namespace/shop")).await.unwrap_err();
    assert!(error.exit_code() == 1 && error.to_string().contains("--force"), "{error}");
    check(&connection, edits("shop")).await.unwrap();
}
