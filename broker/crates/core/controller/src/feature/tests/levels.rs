use barnabas_metadata::NodeSoftware::{self, Barnabas, EarlyBarnabas, Kafka};
use barnabas_metadata::config::AlterOp;
use barnabas_metadata::image::ConfigResource;
use barnabas_metadata::link::LinkRequest;
use barnabas_metadata::record::{BrokerFeature, ConfigRecord, RegisterBrokerRecord};
use barnabas_metadata::reserved::TENANT_RESOURCE;
use barnabas_metadata::tenant::DEFINITION_KEY;
use barnabas_metadata::{EXTENSIONS_FEATURE, FORMAT_FEATURE, MetadataRecord, level_record};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::broker_registration::BrokerRegistrationRequest;
use barnabas_wire::api::controller_registration::{ControllerRegistrationRequest, Feature};
use barnabas_wire::api::unregister_broker::UnregisterBrokerRequest;

use super::{SAFE, UNSAFE, UPGRADE, update};
use crate::tests::{Cluster, heartbeat, registration};
use crate::{Controller, Request, Response};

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

/// A broker of 0.4.0.
fn of_level_1(id: i32) -> BrokerRegistrationRequest {
    let mut request = broker(id, Barnabas);
    let feature = request.features.iter_mut().find(|it| it.name == EXTENSIONS_FEATURE);
    feature.unwrap().max_supported_version = 1;
    request
}

/// A controller that takes over a log with these `levels` and registrations.
fn take_over(levels: &[(&str, i16)], brokers: &[BrokerRegistrationRequest]) -> Cluster {
    let mut cluster = Cluster::new(0);
    let config = cluster.controller.config.clone();
    cluster.controller = Controller::new(config, Default::default(), 1, 0, None);
    cluster.set_metadata_version(33);
    let mut records: Vec<_> = levels.iter().map(|it| level_record(it.0, it.1)).collect();
    for BrokerRegistrationRequest { broker_id, features, .. } in brokers.iter().cloned() {
        let features = features.into_iter().map(|it| BrokerFeature {
            name: it.name,
            min_supported_version: it.min_supported_version,
            max_supported_version: it.max_supported_version,
        });
        let (features, fenced) = (features.collect(), false);
        let record = RegisterBrokerRecord { broker_id, features, fenced, ..Default::default() };
        records.push(record.into());
    }
    cluster.controller.apply(&records).unwrap();
    cluster.controller.activate().unwrap();
    cluster
}

/// The stored levels of the format and of the extensions.
fn stored(cluster: &Cluster) -> (Option<i16>, i16) {
    let state = cluster.controller.state();
    (state.stored_level(FORMAT_FEATURE), state.extensions_level())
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
fn admits_kafka_but_no_release_before_0_5_0() {
    let mut cluster = Cluster::new(0);
    assert_eq!(stored(&cluster), (Some(1), 0));
    for old in [broker(1, EarlyBarnabas), of_level_1(1)] {
        let outcome = cluster.controller.register_broker(0, &old).unwrap();
        assert_eq!(outcome.response.error_code, ErrorCode::UNSUPPORTED_VERSION);
        assert!(outcome.rejection.unwrap().contains("upgrade through 0.5.0"));
    }
    assert_eq!(register_controller(&mut cluster, 9, EarlyBarnabas), ErrorCode::UNSUPPORTED_VERSION);
    assert_eq!(cluster.register_with(broker(1, Kafka)).error_code, ErrorCode::NONE);
    assert_eq!(register_controller(&mut cluster, 9, Kafka), ErrorCode::NONE);
}

#[test]
fn new_controller_raises_levels_but_leaves_extensions_off() {
    let old = [(FORMAT_FEATURE, 0), (EXTENSIONS_FEATURE, 1)];
    let cases: [(&[_], _, _); 4] =
        [(&old, Barnabas, 2), (&old[..1], Barnabas, 0), (&old[..1], Kafka, 0), (&[], Kafka, 0)];
    for (levels, software, extensions) in cases {
        let mut cluster = take_over(levels, &[broker(0, software)]);
        assert_eq!(stored(&cluster), (Some(1), extensions), "{levels:?} {software:?}");
        assert_eq!(cluster.controller.activate().unwrap(), []);
    }
}

#[test]
fn levels_stay_until_older_brokers_are_replaced() {
    let of_0_4_0 = [(FORMAT_FEATURE, 0), (EXTENSIONS_FEATURE, 1)];
    let cases: [(&[_], _, _, _); 2] =
        [(&[], broker(0, EarlyBarnabas), 0, 0), (&of_0_4_0, of_level_1(0), 1, 2)];
    for (levels, old, before, after) in cases {
        let mut cluster = take_over(levels, std::slice::from_ref(&old));
        assert_eq!(stored(&cluster), (Some(0), before));
        assert_eq!(cluster.controller.state().outdated_broker(), Some(0));
        let restarted = BrokerRegistrationRequest { features: old.features, ..broker(1, Barnabas) };
        assert_eq!(cluster.register_with(restarted).error_code, ErrorCode::NONE);
        unregister(&mut cluster, 1);
        cluster.expire_session(0);
        assert_eq!(cluster.register_with(broker(0, Barnabas)).error_code, ErrorCode::NONE);
        assert_eq!(stored(&cluster), (Some(1), after));
    }
}

#[test]
fn accepts_current_levels_and_no_older_ones() {
    let mut cluster = Cluster::with_copy();
    for (name, level) in [(FORMAT_FEATURE, 1), (EXTENSIONS_FEATURE, 2)] {
        assert_eq!(update(&mut cluster, &[(name, level, UPGRADE)], false), ErrorCode::NONE);
        for upgrade_type in [UPGRADE, SAFE, UNSAFE] {
            assert_eq!(update(&mut cluster, &[(name, level - 1, upgrade_type)], false), REJECTED);
        }
    }
}

#[test]
fn stores_levels_under_a_name_that_kafka_parses() {
    let MetadataRecord::Config(record) = level_record(FORMAT_FEATURE, 1) else { panic!() };
    assert!(record.resource_name.parse::<i32>().unwrap() < 0);
}

#[test]
fn extensions_need_every_broker_and_voter() {
    let raised = [(EXTENSIONS_FEATURE, 2, UPGRADE)];
    for other in [broker(1, Kafka), broker(1, EarlyBarnabas), of_level_1(1)] {
        assert_eq!(update(&mut take_over(&[], &[other]), &raised, false), REJECTED);
    }
    let mut cluster = Cluster::new(1);
    cluster.controller.config.quorum.voters = [cluster.controller.config.node_id, 9].into();
    register_controller(&mut cluster, 9, Kafka);
    assert_eq!(update(&mut cluster, &raised, false), REJECTED);
    register_controller(&mut cluster, 9, Barnabas);
    assert_eq!(update(&mut cluster, &raised, true), ErrorCode::NONE);
    cluster.set_metadata_version(14);
    assert_eq!(update(&mut cluster, &raised, false), REJECTED, "controllers do not register");
}

#[test]
fn extensions_exclude_kafka_until_lowered() {
    let mut cluster = Cluster::new(1);
    update(&mut cluster, &[(EXTENSIONS_FEATURE, 2, UPGRADE)], false);
    assert!(matches!(cluster.records[..], [MetadataRecord::Config(_)]));
    for (definition, lowered, registered) in [
        (Some(""), REJECTED, ErrorCode::UNSUPPORTED_VERSION),
        (None, ErrorCode::NONE, ErrorCode::NONE),
    ] {
        cluster.configure(TENANT_RESOURCE, "shop", DEFINITION_KEY, definition);
        assert_eq!(update(&mut cluster, &[(EXTENSIONS_FEATURE, 0, SAFE)], false), lowered);
        assert_eq!(cluster.register_with(broker(1, Kafka)).error_code, registered);
        assert_eq!(register_controller(&mut cluster, 9, Kafka), registered);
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
    let epoch = cluster.register_with(broker(1, Kafka)).broker_epoch;
    cluster.controller.apply(&[level_record(FORMAT_FEATURE, 0)]).unwrap();
    cluster.heartbeat(heartbeat(1, epoch));
    assert!(config_error(&cluster, TIERED).is_some());
    cluster.expire_session(1);
    assert!(cluster.controller.state().serving_kafka_nodes().is_empty());
    cluster.configure(2, "t", TIERED.0, Some(TIERED.1));
    assert_eq!(cluster.register_with(broker(1, Kafka)).error_code, ErrorCode::UNSUPPORTED_VERSION);
    cluster.controller.activate().unwrap();
    assert!(cluster.controller.state().blocking_kafka_nodes(&[]).is_empty(), "uploads continue");
    unregister(&mut cluster, 1);
    assert_eq!(stored(&cluster), (Some(1), 0));
}
