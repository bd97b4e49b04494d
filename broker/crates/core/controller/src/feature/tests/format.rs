use barnabas_metadata::FormatVersion::{self, V0_3, V0_4};
use barnabas_metadata::NodeSoftware::{self, Barnabas, EarlyBarnabas, Kafka};
use barnabas_metadata::config::AlterOp;
use barnabas_metadata::image::ConfigResource;
use barnabas_metadata::link::LinkRequest;
use barnabas_metadata::record::ConfigRecord;
use barnabas_metadata::reserved::TENANT_RESOURCE;
use barnabas_metadata::tenant::DEFINITION_KEY;
use barnabas_metadata::{EXTENSIONS_FEATURE, MetadataRecord};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::broker_registration::BrokerRegistrationRequest;
use barnabas_wire::api::controller_registration::{ControllerRegistrationRequest, Feature};
use barnabas_wire::api::unregister_broker::UnregisterBrokerRequest;

use super::{SAFE, UNSAFE, UPGRADE, update};
use crate::tests::{Cluster, heartbeat, registration};
use crate::{Controller, ControllerConfig, Request, Response};

const REJECTED: ErrorCode = ErrorCode::INVALID_UPDATE_VERSION;
const TIERED: (&str, &str) = ("remote.storage.enable", "true");
const VALIDATED: (&str, &str) = ("value.schema.validation", "id");

fn broker(id: i32, software: NodeSoftware) -> BrokerRegistrationRequest {
    let mut request = registration(id, 1);
    request.features.retain(|it| software == Barnabas || !it.name.starts_with("barnabas."));
    if software == Kafka {
        request.features.reverse();
    }
    request
}

fn register_controller(cluster: &mut Cluster, id: i32, software: NodeSoftware) -> ErrorCode {
    let features = broker(id, software).features.into_iter().map(|it| Feature {
        name: it.name,
        min_supported_version: it.min_supported_version,
        max_supported_version: it.max_supported_version,
    });
    let request = ControllerRegistrationRequest {
        controller_id: id,
        features: features.collect(),
        ..ControllerRegistrationRequest::default()
    };
    match cluster.send(&Request::ControllerRegistration(request)) {
        Response::ControllerRegistration(response) => response.error_code,
        other => panic!("{other:?}"),
    }
}

/// A freshly formatted controller that takes over a log without a stored version.
fn take_over(metadata_version: i16, brokers: &[NodeSoftware]) -> Cluster {
    let mut cluster = Cluster::new(0);
    let config = cluster.controller.config.clone();
    cluster.controller = Controller::new(config, Default::default(), 1, 0, None);
    cluster.set_metadata_version(metadata_version);
    for (id, software) in (0..).zip(brokers) {
        assert_eq!(cluster.register_with(broker(id, *software)).error_code, ErrorCode::NONE);
    }
    cluster
}

fn stored(cluster: &Cluster) -> Option<FormatVersion> {
    FormatVersion::stored(cluster.controller.state())
}

fn raise(cluster: &mut Cluster) -> ErrorCode {
    update(cluster, &[(FormatVersion::FEATURE, 1, UPGRADE)], false)
}

/// One Barnabas broker with tiered storage and the topic `t`.
fn with_topic() -> Cluster {
    let mut cluster = Cluster::new(1);
    let file = &mut cluster.controller.config.file;
    file.insert("remote.log.storage.system.enable".to_owned(), "true".to_owned());
    cluster.create_on("t", &[0]);
    cluster
}

/// The error of setting a config, which must be the same for `t` and for a new topic.
fn config_error(cluster: &Cluster, (name, value): (&str, &str)) -> Option<String> {
    let operations = [(name, AlterOp::Set, Some(value))];
    let altered = cluster.controller.alter_resource(&ConfigResource::topic("t"), &operations);
    let created = cluster.controller.new_topic_configs("new", &[(name, Some(value))]);
    let message = altered.err().map(|error| error.message);
    assert_eq!(message, created.err().map(|error| error.message));
    message
}

fn unregister(cluster: &mut Cluster, broker_id: i32) {
    cluster.send(&Request::UnregisterBroker(UnregisterBrokerRequest { broker_id }));
}

#[test]
fn new_cluster_admits_kafka_but_no_early_release() {
    let mut cluster = Cluster::new(0);
    assert_eq!(stored(&cluster), Some(V0_4));
    for (software, expected) in
        [(EarlyBarnabas, ErrorCode::UNSUPPORTED_VERSION), (Kafka, ErrorCode::NONE)]
    {
        assert_eq!(cluster.register_with(broker(1, software)).error_code, expected);
        assert_eq!(register_controller(&mut cluster, 9, software), expected);
    }
}

#[test]
fn bootstrap_records_without_a_version_keep_the_old_formats() {
    let config = ControllerConfig { bootstrap: Vec::new(), ..ControllerConfig::default() };
    let mut controller = Controller::new(config, Default::default(), 1, 0, None);
    controller.activate().unwrap();
    assert_eq!(FormatVersion::stored(controller.state()), Some(V0_3));
}

#[test]
fn only_a_takeover_from_kafka_enables_new_formats() {
    let cases: [(i16, &[NodeSoftware], FormatVersion); 8] = [
        (33, &[], V0_3),
        (33, &[EarlyBarnabas], V0_3),
        (33, &[Barnabas], V0_3),
        (33, &[EarlyBarnabas, Kafka], V0_3),
        (33, &[Kafka], V0_4),
        (33, &[Barnabas, Kafka], V0_4),
        (14, &[Kafka], V0_4),
        (14, &[Barnabas, Kafka], V0_3),
    ];
    for (level, brokers, expected) in cases {
        let mut cluster = take_over(level, brokers);
        assert_eq!(cluster.controller.state().format_version(), expected, "{level} {brokers:?}");
        assert_eq!(cluster.controller.activate().unwrap(), [expected.record()]);
        assert_eq!(cluster.controller.activate().unwrap(), []);
    }
}

#[test]
fn leftover_kafka_registration_does_not_end_rollback() {
    let mut cluster = take_over(33, &[Barnabas]);
    register_controller(&mut cluster, 9, EarlyBarnabas);
    register_controller(&mut cluster, 8, Kafka);
    cluster.controller.activate().unwrap();
    register_controller(&mut cluster, 9, Barnabas);
    cluster.controller.activate().unwrap();
    assert_eq!(cluster.controller.state().format_version(), V0_3);
    assert_eq!(cluster.register_with(broker(0, EarlyBarnabas)).error_code, ErrorCode::NONE);
}

#[test]
fn upgrade_waits_for_early_releases_and_is_final() {
    let mut cluster = take_over(33, &[EarlyBarnabas, Kafka]);
    cluster.controller.activate().unwrap();
    assert_eq!(raise(&mut cluster), REJECTED);
    cluster.register_with(broker(0, Barnabas));
    cluster.controller.config.quorum.voters = vec![9];
    assert_eq!(raise(&mut cluster), REJECTED);
    register_controller(&mut cluster, 9, EarlyBarnabas);
    assert_eq!(raise(&mut cluster), REJECTED);
    register_controller(&mut cluster, 9, Barnabas);
    assert_eq!(stored(&cluster), Some(V0_3));

    assert_eq!(raise(&mut cluster), ErrorCode::NONE);
    assert_eq!(cluster.records, [V0_4.record()], "Kafka would reject a FeatureLevelRecord");
    assert_eq!(raise(&mut cluster), ErrorCode::NONE);
    for (level, upgrade_type) in [(0, UPGRADE), (0, SAFE), (0, UNSAFE), (2, UPGRADE)] {
        let updates = [(FormatVersion::FEATURE, level, upgrade_type)];
        assert_eq!(update(&mut cluster, &updates, false), REJECTED);
    }
    assert_eq!(stored(&cluster), Some(V0_4));
}

#[test]
fn stores_version_under_a_name_that_kafka_parses() {
    let MetadataRecord::Config(record) = V0_4.record() else { panic!("expected a config") };
    assert!(record.resource_name.parse::<i32>().unwrap() < 0);
}

#[test]
fn extensions_need_every_broker_and_voter() {
    let raised = [(EXTENSIONS_FEATURE, 1, UPGRADE)];
    for software in [Kafka, EarlyBarnabas] {
        assert_eq!(update(&mut take_over(33, &[Barnabas, software]), &raised, false), REJECTED);
        let mut cluster = take_over(33, &[Barnabas]);
        cluster.controller.config.quorum.voters = [cluster.controller.config.node_id, 9].into();
        register_controller(&mut cluster, 9, software);
        assert_eq!(update(&mut cluster, &raised, false), REJECTED);
        register_controller(&mut cluster, 9, Barnabas);
        assert_eq!(update(&mut cluster, &raised, true), ErrorCode::NONE);
        cluster.set_metadata_version(14);
        assert_eq!(update(&mut cluster, &raised, false), REJECTED, "controllers do not register");
    }
}

#[test]
fn extensions_exclude_other_software_until_lowered() {
    for software in [Kafka, EarlyBarnabas] {
        let mut cluster = take_over(33, &[Barnabas]);
        update(&mut cluster, &[(EXTENSIONS_FEATURE, 1, UPGRADE)], false);
        assert!(matches!(cluster.records[..], [MetadataRecord::Config(_)]));
        for (definition, lowered, registered) in [
            (Some(""), REJECTED, ErrorCode::UNSUPPORTED_VERSION),
            (None, ErrorCode::NONE, ErrorCode::NONE),
        ] {
            cluster.configure(TENANT_RESOURCE, "shop", DEFINITION_KEY, definition);
            assert_eq!(update(&mut cluster, &[(EXTENSIONS_FEATURE, 0, SAFE)], false), lowered);
            assert_eq!(cluster.register_with(broker(1, software)).error_code, registered);
            assert_eq!(register_controller(&mut cluster, 9, software), registered);
        }
    }
}

#[test]
fn extensions_level_2_excludes_0_4_0_until_lowered() {
    let mut cluster = take_over(33, &[Barnabas]);
    assert_eq!(update(&mut cluster, &[(EXTENSIONS_FEATURE, 2, UPGRADE)], false), ErrorCode::NONE);
    let mut old = broker(1, Barnabas);
    let feature = old.features.iter_mut().find(|it| it.name == EXTENSIONS_FEATURE);
    feature.unwrap().max_supported_version = 1;
    assert_eq!(cluster.register_with(old.clone()).error_code, ErrorCode::UNSUPPORTED_VERSION);
    assert_eq!(update(&mut cluster, &[(EXTENSIONS_FEATURE, 1, SAFE)], false), ErrorCode::NONE);
    assert_eq!(cluster.register_with(old).error_code, ErrorCode::NONE);
    assert_eq!(update(&mut cluster, &[(EXTENSIONS_FEATURE, 2, UPGRADE)], false), REJECTED);
}

#[test]
fn extensions_level_2_stays_once_a_topic_is_sealed_at_it() {
    for (level, lowered) in [(1, ErrorCode::NONE), (2, REJECTED)] {
        let mut cluster = Cluster::with_copy();
        update(&mut cluster, &[(EXTENSIONS_FEATURE, level, UPGRADE)], false);
        cluster.fail_link_over();
        update(&mut cluster, &[(EXTENSIONS_FEATURE, 2, UPGRADE)], false);
        assert_eq!(update(&mut cluster, &[(EXTENSIONS_FEATURE, 1, UNSAFE)], false), lowered);
    }
}

#[test]
fn extensions_stay_raised_until_links_and_copies_are_gone() {
    let (mut cluster, lowered) = (Cluster::with_copy(), [(EXTENSIONS_FEATURE, 0, UNSAFE)]);
    let delete = || LinkRequest::Delete { name: "old".to_owned() };
    cluster.send_link(delete());
    assert_eq!(update(&mut cluster, &lowered, false), REJECTED, "a topic is read-only");
    cluster.fail_link_over();
    assert_eq!(update(&mut cluster, &lowered, false), REJECTED, "the link exists");
    cluster.send_link(delete());
    let safely = [(EXTENSIONS_FEATURE, 0, SAFE)];
    assert_eq!(update(&mut cluster, &safely, false), REJECTED, "a copied topic exists");
    assert_eq!(update(&mut cluster, &lowered, false), ErrorCode::NONE);
    assert_eq!(update(&mut cluster, &safely, false), ErrorCode::NONE, "nothing changes");
}

#[test]
fn kafka_nodes_block_topic_features_until_removed() {
    for config in [TIERED, VALIDATED] {
        let mut cluster = with_topic();
        cluster.register_with(broker(1, Kafka));
        register_controller(&mut cluster, 9, Kafka);
        cluster.controller.config.quorum.voters = vec![0, 9];
        assert!(config_error(&cluster, config).unwrap().contains("(broker 1, controller 9)"));
        assert_eq!(config_error(&cluster, (TIERED.0, "false")), None);
        unregister(&mut cluster, 1);
        assert!(config_error(&cluster, config).unwrap().contains("(controller 9)"));
        cluster.controller.config.quorum.voters = vec![0];
        assert_eq!(config_error(&cluster, config), None);
    }
}

#[test]
fn topic_features_exclude_kafka_until_disabled() {
    for (name, value) in [TIERED, VALIDATED] {
        let mut cluster = with_topic();
        cluster.configure(2, "t", name, Some(value));
        let outcome = cluster.controller.register_broker(0, &broker(1, Kafka)).unwrap();
        assert_eq!(outcome.response.error_code, ErrorCode::UNSUPPORTED_VERSION);
        assert!(outcome.rejection.unwrap().contains(name));
        cluster.configure(2, "t", "remote.log.delete.on.disable", Some("true"));
        cluster.configure(2, "t", name, None);
        assert_eq!(cluster.register_with(broker(1, Kafka)).error_code, ErrorCode::NONE);
    }
}

#[test]
fn kafka_broker_restarts_after_kafka_controller_enabled_tiering() {
    let mut cluster = with_topic();
    cluster.register_with(broker(1, Kafka));
    let (name, value) = (TIERED.0.to_owned(), Some(TIERED.1.to_owned()));
    let record = ConfigRecord { resource_type: 2, resource_name: "t".to_owned(), name, value };
    cluster.controller.apply(&[record.into()]).unwrap();
    assert_eq!(cluster.register_with(broker(1, Kafka)).error_code, ErrorCode::NONE);
    cluster.configure(2, "t", "retention.ms", Some("5"));
}

#[test]
fn stale_kafka_broker_blocks_only_format_upgrade() {
    let mut cluster = with_topic();
    cluster.controller.apply(&[V0_3.record()]).unwrap();
    let epoch = cluster.register_with(broker(1, Kafka)).broker_epoch;
    cluster.heartbeat(heartbeat(1, epoch));
    assert!(config_error(&cluster, TIERED).is_some());
    cluster.expire_session(1);
    assert!(cluster.controller.state().serving_kafka_nodes().is_empty());
    cluster.configure(2, "t", TIERED.0, Some(TIERED.1));
    assert_eq!(cluster.register_with(broker(1, Kafka)).error_code, ErrorCode::UNSUPPORTED_VERSION);
    assert_eq!(raise(&mut cluster), REJECTED);
    unregister(&mut cluster, 1);
    assert_eq!(raise(&mut cluster), ErrorCode::NONE);
}
