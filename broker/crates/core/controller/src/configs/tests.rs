use barnabas_metadata::image::ConfigResource;
use barnabas_metadata::record::MetadataRecord;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_configs as legacy;
use barnabas_wire::api::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};

use crate::tests::{Cluster, registration, topic};
use crate::{Request, Response};

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const CLIENT_METRICS: i8 = 16;
const GROUP: i8 = 32;

fn alter(
    cluster: &mut Cluster,
    (resource_type, resource_name): (i8, &str),
    (name, config_operation, value): (&str, i8, Option<&str>),
) -> (ErrorCode, String) {
    let configs = vec![AlterableConfig {
        name: name.to_owned(),
        config_operation,
        value: value.map(str::to_owned),
    }];
    let resource_name = resource_name.to_owned();
    let resources = vec![AlterConfigsResource { resource_type, resource_name, configs }];
    let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
    match cluster.send(&Request::IncrementalAlterConfigs(request)) {
        Response::IncrementalAlterConfigs(response) => {
            let result = response.responses[0].clone();
            (result.error_code, result.error_message.unwrap_or_default())
        }
        other => panic!("{other:?}"),
    }
}

fn with_topic() -> Cluster {
    let mut cluster = Cluster::new(1);
    cluster.create(topic("t", 1, 1));
    cluster
}

fn value(cluster: &Cluster, name: &str) -> Option<String> {
    let configs = &cluster.controller.state().configs;
    configs.value(&ConfigResource::topic("t"), name).map(str::to_owned)
}

#[test]
fn configs_are_set_extended_and_deleted() {
    let mut cluster = with_topic();
    let t = (TOPIC, "t");
    assert_eq!(alter(&mut cluster, t, ("retention.ms", 0, Some("5"))).0, ErrorCode::NONE);
    assert_eq!(value(&cluster, "retention.ms").as_deref(), Some("5"));
    alter(&mut cluster, t, ("retention.ms", 0, Some("5")));
    assert_eq!(cluster.records, [], "nothing changes");
    alter(&mut cluster, t, ("cleanup.policy", 3, Some("delete")));
    assert_eq!(value(&cluster, "cleanup.policy").as_deref(), Some(""), "the default is a list too");
    alter(&mut cluster, t, ("cleanup.policy", 2, Some("delete")));
    assert_eq!(value(&cluster, "cleanup.policy").as_deref(), Some("delete"));
    alter(&mut cluster, t, ("cleanup.policy", 1, None));
    assert_eq!(value(&cluster, "cleanup.policy"), None);
}

#[test]
fn rejects_invalid_changes() {
    let mut cluster = with_topic();
    let t = (TOPIC, "t");
    let (code, message) = alter(&mut cluster, t, ("retention.mz", 0, Some("5")));
    assert_eq!(code, ErrorCode::INVALID_CONFIG);
    assert!(message.contains("retention.ms"), "{message}");
    let cases = [
        (t, ("retention.ms", 2, Some("5")), ErrorCode::INVALID_CONFIG),
        (t, ("retention.ms", 9, Some("5")), ErrorCode::INVALID_REQUEST),
        ((TOPIC, "u"), ("retention.ms", 0, Some("5")), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
        ((BROKER, "7"), ("log.retention.ms", 0, Some("5")), ErrorCode::BROKER_ID_NOT_REGISTERED),
        ((BROKER, "x"), ("log.retention.ms", 0, Some("5")), ErrorCode::INVALID_REQUEST),
        (t, ("retention.ms", 0, Some("soon")), ErrorCode::INVALID_CONFIG),
        ((BROKER, ""), ("log.retention.ms", 0, Some("soon")), ErrorCode::INVALID_REQUEST),
        ((BROKER, "0"), ("message.max.bytes", 0, Some("-7")), ErrorCode::INVALID_REQUEST),
        ((BROKER, ""), ("node.id", 0, Some("5")), ErrorCode::INVALID_REQUEST),
        ((3, ""), ("node.id", 0, Some("5")), ErrorCode::INVALID_REQUEST),
        ((BROKER, "0"), ("min.insync.replicas", 0, Some("2")), ErrorCode::INVALID_CONFIG),
        ((BROKER, ""), ("min.insync.replicas", 1, None), ErrorCode::INVALID_CONFIG),
        ((BROKER, ""), ("min.insync.replicas", 0, Some("2")), ErrorCode::NONE),
    ];
    for (resource, change, code) in cases {
        assert_eq!(alter(&mut cluster, resource, change).0, code, "{resource:?} {change:?}");
    }
}

#[test]
fn validates_client_metrics_subscriptions_like_kafka() {
    let mut cluster = Cluster::new(1);
    let s = (CLIENT_METRICS, "s");
    let cases = [
        ((CLIENT_METRICS, ""), ("metrics", 0, Some("*")), ErrorCode::INVALID_REQUEST),
        (s, ("metric", 0, Some("*")), ErrorCode::INVALID_REQUEST),
        (s, ("interval.ms", 0, Some("99")), ErrorCode::INVALID_REQUEST),
        (s, ("interval.ms", 0, Some("soon")), ErrorCode::INVALID_CONFIG),
        (s, ("match", 0, Some("host=a")), ErrorCode::INVALID_CONFIG),
        (s, ("match", 0, Some("client_id=a.*")), ErrorCode::NONE),
    ];
    for (resource, change, code) in cases {
        assert_eq!(alter(&mut cluster, resource, change).0, code, "{resource:?} {change:?}");
    }
    let subscription = ConfigResource::client_metrics("s");
    let configs = &cluster.controller.state().configs;
    assert_eq!(configs.value(&subscription, "match"), Some("client_id=a.*"));
    assert_eq!(configs.value(&subscription, "interval.ms"), None);
}

#[test]
fn changing_min_isr_clears_elr() {
    let mut cluster = with_topic();
    alter(&mut cluster, (TOPIC, "t"), ("min.insync.replicas", 0, Some("2")));
    assert!(
        matches!(&cluster.records[..], [MetadataRecord::Config(_), MetadataRecord::ClearElr(r)]
        if r.topic_name == "t")
    );
}

#[test]
fn legacy_alter_resets_omitted_configs() {
    let mut cluster = with_topic();
    alter(&mut cluster, (TOPIC, "t"), ("retention.ms", 0, Some("5")));
    let resources = vec![legacy::AlterConfigsResource {
        resource_type: TOPIC,
        resource_name: "t".to_owned(),
        configs: vec![legacy::AlterableConfig {
            name: "segment.ms".to_owned(),
            value: Some("1000000".to_owned()),
        }],
    }];
    let request = legacy::AlterConfigsRequest { resources, validate_only: false };
    cluster.send(&Request::AlterConfigs(request));
    assert_eq!(value(&cluster, "retention.ms"), None);
    assert_eq!(value(&cluster, "segment.ms").as_deref(), Some("1000000"));
}

#[test]
fn rejects_resources_beyond_the_batch_size_limit() {
    let mut cluster = Cluster::new(1);
    let resource = |number: usize| AlterConfigsResource {
        resource_type: GROUP,
        resource_name: format!("{number:030000}"),
        configs: vec![AlterableConfig {
            name: "consumer.session.timeout.ms".to_owned(),
            config_operation: 0,
            value: Some("45000".to_owned()),
        }],
    };
    let resources = (0..300).map(resource).collect();
    let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
    let Response::IncrementalAlterConfigs(response) =
        cluster.send(&Request::IncrementalAlterConfigs(request))
    else {
        panic!("unexpected response")
    };
    let accepted =
        response.responses.iter().take_while(|it| it.error_code == ErrorCode::NONE).count();
    assert_eq!(accepted, crate::record_budget::BYTES_PER_OPERATION_MAX / 30_064);
    assert_eq!(cluster.records.len(), accepted);
    assert_eq!(response.responses[299].error_code, ErrorCode::POLICY_VIOLATION);
}

#[test]
fn trims_whitespace_in_values() {
    let mut cluster = with_topic();
    cluster.configure(TOPIC, "t", "min.insync.replicas", Some(" 2 "));
    cluster.configure(TOPIC, "t", "unclean.leader.election.enable", Some("True "));
    let controller = &cluster.controller;
    assert_eq!(controller.min_isr(controller.state(), "t"), 2);
    assert!(controller.unclean_election(controller.state(), "t"));
}

#[test]
fn rejects_excessive_cleaner_threads() {
    let mut cluster = Cluster::new(1);
    for (threads, code) in [("16", ErrorCode::NONE), ("134217728", ErrorCode::INVALID_REQUEST)] {
        let change = ("log.cleaner.threads", 0, Some(threads));
        assert_eq!(alter(&mut cluster, (BROKER, ""), change).0, code);
    }
}

#[test]
fn default_opt_out_waits_until_all_nodes_are_upgraded() {
    let name = "barnabas.log.durable.acks";
    let set = |cluster: &mut Cluster| alter(cluster, (BROKER, ""), (name, 0, Some("false")));
    let mut cluster = Cluster::new(1);
    let mut earlier = registration(1, 1);
    earlier.features.retain(|it| it.name != "barnabas.release");
    cluster.register_with(earlier);
    let (error_code, message) = set(&mut cluster);
    assert_eq!(error_code, ErrorCode::INVALID_CONFIG);
    assert!(message.contains("0.6 or later on every node: upgrade broker 1"), "{message}");
    assert_eq!(alter(&mut cluster, (BROKER, ""), (name, 1, None)).0, ErrorCode::NONE);
    cluster.register(1, 2);
    cluster.controller.config.quorum.voters = vec![0, 9];
    assert!(set(&mut cluster).1.contains("upgrade controller 9"));
    cluster.controller.config.quorum.voters = vec![0];
    assert_eq!(set(&mut cluster).0, ErrorCode::NONE);
}
