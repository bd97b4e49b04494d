use barnabas_metadata::tenant::{Limit, TopicPolicy};
use barnabas_wire::Uuid;
use barnabas_wire::api::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use barnabas_wire::api::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use barnabas_wire::api::{alter_configs as legacy, incremental_alter_configs as incremental};

use super::*;
use crate::tests::{Cluster, topic};
use crate::{RestoreRequest, RestoredTopic, TypedRequest};

const OK: ErrorCode = ErrorCode::NONE;
const DENIED: ErrorCode = ErrorCode::POLICY_VIOLATION;
const RETENTION: &str = "retention.bytes";

/// Sets a tenant whose name is also its prefix.
fn put(cluster: &mut Cluster, name: &str, limits: &[(Limit, u64)], policy: TopicPolicy) {
    let tenant = Tenant {
        name: name.into(),
        topic_prefixes: vec![name.to_owned(), format!("{name}1")],
        limits: limits.iter().copied().collect(),
        policy,
        ..Tenant::default()
    };
    cluster.controller.apply(&[tenant.record()]).unwrap();
}

fn call<R: TypedRequest>(cluster: &mut Cluster, request: R) -> R::Response {
    R::extract_response(cluster.send(&request.into())).unwrap()
}

fn create(cluster: &mut Cluster, names: &[&str], validate_only: bool) -> Vec<ErrorCode> {
    let topics = names.iter().map(|name| topic(name, 1, 1)).collect();
    let request = CreateTopicsRequest { topics, timeout_ms: 0, validate_only };
    call(cluster, request).topics.iter().map(|it| it.error_code).collect()
}

fn create_with(cluster: &mut Cluster, name: &str, config: &str, value: &str) -> ErrorCode {
    let config = CreatableTopicConfig { name: config.to_owned(), value: Some(value.to_owned()) };
    cluster.create(CreatableTopic { configs: vec![config], ..topic(name, 1, 1) }).error_code
}

fn grow(cluster: &mut Cluster, names: &[&str], count: i32) -> Vec<ErrorCode> {
    let topic =
        |name: &&str| CreatePartitionsTopic { name: (*name).to_owned(), count, assignments: None };
    let topics = names.iter().map(topic).collect();
    let request = CreatePartitionsRequest { topics, ..Default::default() };
    call(cluster, request).results.iter().map(|it| it.error_code).collect()
}

fn alter(cluster: &mut Cluster, names: &[&str], key: &str, value: Option<&str>) -> Vec<ErrorCode> {
    let resource = |name: &&str| incremental::AlterConfigsResource {
        resource_type: 2,
        resource_name: (*name).to_owned(),
        configs: vec![incremental::AlterableConfig {
            name: key.to_owned(),
            config_operation: i8::from(value.is_none()),
            value: value.map(str::to_owned),
        }],
    };
    let resources = names.iter().map(resource).collect();
    let request = incremental::IncrementalAlterConfigsRequest { resources, validate_only: false };
    call(cluster, request).responses.iter().map(|it| it.error_code).collect()
}

#[test]
fn counts_earlier_topics_of_request_against_every_tenant() {
    let cluster = &mut Cluster::new(1);
    put(cluster, "a", &[(Limit::Partitions, 3)], TopicPolicy::default());
    put(cluster, "ab", &[(Limit::Topics, 1)], TopicPolicy::default());
    for validate_only in [true, false] {
        let codes = create(cluster, &["ab1", "ab2", "a", "a1", "a2", "b"], validate_only);
        assert_eq!(codes, [OK, DENIED, OK, OK, DENIED, OK]);
    }
    let message = cluster.create(topic("a2", 2, 1)).error_message.unwrap();
    assert!(message.contains("limited to 3 partitions, uses 3, and requests 2 more"), "{message}");
    put(cluster, "a", &[(Limit::Partitions, 4), (Limit::Topics, 0)], TopicPolicy::default());
    assert_eq!(grow(cluster, &["a", "a1"], 2), [OK, DENIED]);
    // `resend` recognizes a successful first attempt by these errors.
    assert_eq!(create(cluster, &["a"], false), [ErrorCode::TOPIC_ALREADY_EXISTS]);
    assert_eq!(grow(cluster, &["a"], 2), [ErrorCode::INVALID_PARTITIONS]);
}

#[test]
fn limits_retention_but_allows_reductions() {
    let cluster = &mut Cluster::new(1);
    put(cluster, "a", &[(Limit::StorageBytes, 30)], TopicPolicy::default());
    assert_eq!(create(cluster, &["a1"], false), [DENIED]);
    assert_eq!(["a1", "a2"].map(|it| create_with(cluster, it, RETENTION, "10")), [OK, OK]);
    assert_eq!(alter(cluster, &["a1", "a2"], RETENTION, Some("20")), [OK, DENIED]);
    assert_eq!(grow(cluster, &["a2"], 2), [DENIED]);
    assert_eq!(alter(cluster, &["a1"], RETENTION, None), [DENIED]);
    assert_eq!(alter(cluster, &["a1"], "cleanup.policy", Some("compact")), [DENIED]);
    let resources = vec![legacy::AlterConfigsResource {
        resource_type: 2,
        resource_name: "a1".to_owned(),
        configs: Vec::new(),
    }];
    let reset = call(cluster, legacy::AlterConfigsRequest { resources, validate_only: false });
    assert_eq!(reset.responses[0].error_code, DENIED);
    put(cluster, "a", &[(Limit::StorageBytes, 1)], TopicPolicy::default());
    assert_eq!(alter(cluster, &["a1"], RETENTION, Some("19")), [OK]);
}

#[test]
fn tolerates_older_topic_until_it_grows() {
    let cluster = &mut Cluster::new(1);
    assert_eq!(create_with(cluster, "a", "flush.ms", "1"), OK);
    let policy = TopicPolicy { configs: Some(vec!["retention.ms".into()]), ..Default::default() };
    put(cluster, "a", &[(Limit::StorageBytes, 0), (Limit::Topics, 0)], policy);
    assert_eq!(alter(cluster, &["a"], "retention.ms", Some("1")), [OK]);
    assert_eq!(alter(cluster, &["a"], "flush.ms", Some("2")), [DENIED]);
    assert_eq!(alter(cluster, &["a"], "flush.ms", None), [OK]);
    assert_eq!(grow(cluster, &["a"], 2), [DENIED]);
}

#[test]
fn rejects_new_topic_with_unlisted_throttle() {
    let cluster = &mut Cluster::new(1);
    put(cluster, "a", &[], TopicPolicy { configs: Some(Vec::new()), ..Default::default() });
    assert_eq!(create_with(cluster, "a", "leader.replication.throttled.replicas", "*"), DENIED);
}

#[test]
fn exempts_connect_topics_throttles_and_delegated_tenants() {
    let cluster = &mut Cluster::new(1);
    let limits = [(Limit::StorageBytes, 0), (Limit::Topics, 1)];
    let strict = TopicPolicy { configs: Some(Vec::new()), ..Default::default() };
    put(cluster, "a", &limits, TopicPolicy { connect_topics: true, ..strict.clone() });
    put(cluster, "b", &limits, TopicPolicy { delegated: true, ..strict.clone() });
    put(cluster, "c", &limits, strict);
    let names = ["a", "a2", "b", "b2", "c"];
    let codes = names.map(|name| create_with(cluster, name, "cleanup.policy", "compact"));
    assert_eq!(codes, [OK, DENIED, OK, OK, DENIED]);
    assert_eq!(alter(cluster, &["a"], "leader.replication.throttled.replicas", Some("*")), [OK]);
    assert_eq!(grow(cluster, &["a"], 5), [OK]);
    assert_eq!(grow(cluster, &["a"], 6), [DENIED]);
}

#[test]
fn tolerates_unlimited_retention_of_older_but_not_of_exempt_topic() {
    let cluster = &mut Cluster::new(1);
    assert_eq!(create(cluster, &["a1"], false), [OK]);
    let policy = TopicPolicy { connect_topics: true, ..Default::default() };
    put(cluster, "a", &[(Limit::StorageBytes, 10)], policy);
    assert_eq!(create_with(cluster, "a2", "cleanup.policy", "compact"), OK);
    assert_eq!(alter(cluster, &["a2"], "cleanup.policy", None), [DENIED]);
    assert_eq!(alter(cluster, &["a1", "a2"], RETENTION, Some("20")), [OK, DENIED]);
    assert_eq!(alter(cluster, &["a1"], RETENTION, Some("21")), [DENIED]);
}

#[test]
fn places_replicas_within_brokers_and_bounds() {
    let cluster = &mut Cluster::new(5);
    let policy = TopicPolicy {
        min_replicas: Some(2),
        brokers: Some(vec![2, 3, 4]),
        default_brokers: Some(vec![3, 4]),
        ..Default::default()
    };
    put(cluster, "a", &[], policy);
    for (name, factor, expected) in [("a1", -1, vec![3, 4]), ("a2", 3, vec![2, 3, 4])] {
        assert_eq!(cluster.create(topic(name, 5, factor)).error_code, OK);
        assert_eq!(grow(cluster, &[name], 10), [OK]);
        let partitions = &cluster.controller.state().topics.by_name(name).unwrap().partitions;
        let used: BTreeSet<i32> = partitions.values().flat_map(|it| it.replicas.clone()).collect();
        assert_eq!(Vec::from_iter(used), expected);
    }
    assert_eq!([1, 4].map(|factor| cluster.create(topic("a", 1, factor)).error_code), [DENIED; 2]);
    for (broker_ids, code) in [(vec![2, 0], DENIED), (vec![2], DENIED), (vec![2, 3], OK)] {
        let assignments = vec![CreatableReplicaAssignment { partition_index: 0, broker_ids }];
        let manual = CreatableTopic { assignments, ..topic("a", -1, -1) };
        assert_eq!(cluster.create(manual).error_code, code);
    }
}

#[test]
fn checks_restored_topic() {
    let cluster = &mut Cluster::new(3);
    let policy = TopicPolicy { brokers: Some(vec![2]), ..Default::default() };
    put(cluster, "a", &[(Limit::Topics, 1)], policy);
    let codes = ["a1", "a2"].map(|name| {
        let topic = RestoredTopic {
            name: name.to_owned(),
            id: Uuid([7; 16]),
            configs: Default::default(),
            replication_factor: 1,
            leader_epochs: vec![0],
            offsets: Vec::new(),
            rewind_until_ms: 0,
            copy_ends: None,
        };
        let request = RestoreRequest::Topic { topic, generation: 1, validate_only: false };
        call(cluster, request).err().map(|error| error.code)
    });
    assert_eq!(codes, [None, Some(DENIED)]);
    assert_eq!(cluster.partition("a1").replicas, [2]);
}
