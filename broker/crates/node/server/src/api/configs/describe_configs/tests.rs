use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_metadata::LiveConfig;
use barnabas_metadata::image::Provenance;
use barnabas_metadata::record::{ConfigRecord, TopicRecord};
use barnabas_wire::Uuid;

use super::*;

const EVERYTHING: DescribeOptions = DescribeOptions { synonyms: true, documentation: true };

fn describe_resource(
    resource_type: i8,
    name: &str,
    keys: Option<&[&str]>,
    shown: &DescribeOptions,
) -> DescribeConfigsResult {
    let config = ConfigRecord {
        resource_type: 2,
        resource_name: "orders".to_owned(),
        name: "retention.ms".to_owned(),
        value: Some("5".to_owned()),
    };
    let topic = TopicRecord { name: "orders".to_owned(), topic_id: Uuid([7; 16]) };
    let records = [topic.into(), config.into()];
    let image =
        Image::from_records(&records, Provenance::default()).expect("records should replay");
    let file = BTreeMap::from([("node.id".to_owned(), "1".to_owned())]);
    let live = LiveConfig::new(Arc::new(file)).with_image(1, &image);
    let resource = DescribeConfigsResource {
        resource_type,
        resource_name: name.to_owned(),
        configuration_keys: keys.map(|keys| keys.iter().map(|&key| key.to_owned()).collect()),
    };
    let described = describe(1, &image, live.layers(), ResourceId { resource_type, name });
    let entries = |configs: Vec<DescribedConfig>| configs.into_iter().map(|it| entry(it, shown));
    result(resource, described.map(|configs| entries(configs).collect()))
}

#[test]
fn describes_topic_config_with_source_type_and_documentation() {
    let response = describe_resource(2, "orders", Some(&["retention.ms"]), &EVERYTHING);
    assert_eq!(response.error_code, ErrorCode::NONE);
    let [config] = &response.configs[..] else { panic!("{response:?}") };
    assert_eq!(config.value.as_deref(), Some("5"));
    assert_eq!((config.config_source, config.config_type), (1, 5));
    assert!(!config.read_only && !config.is_sensitive);
    assert!(config.documentation.is_some());
    assert_eq!(
        config.synonyms.first().map(|s| (s.name.as_str(), s.source)),
        Some(("retention.ms", 1))
    );
}

#[test]
fn omits_unrequested_details() {
    let shown = DescribeOptions { synonyms: false, documentation: false };
    let all = describe_resource(2, "orders", None, &shown);
    assert_eq!(all.configs.len(), 37);
    assert!(all.configs.iter().all(|c| c.synonyms.is_empty() && c.documentation.is_none()));
    assert_eq!(describe_resource(2, "orders", Some(&[]), &shown).configs.len(), 37);
}

#[test]
fn describes_only_local_broker() {
    let local = describe_resource(4, "1", Some(&["node.id", "log.dirs"]), &EVERYTHING);
    let shown: Vec<_> =
        local.configs.iter().map(|c| (c.name.as_str(), c.config_source, c.read_only)).collect();
    assert_eq!(shown, [("log.dirs", 5, true), ("node.id", 4, true)]);
    assert_eq!(describe_resource(4, "", None, &EVERYTHING).configs, []);
    let other = describe_resource(4, "2", None, &EVERYTHING);
    assert_eq!(other.error_code, ErrorCode::INVALID_REQUEST);
}

#[test]
fn rejects_unknown_resources() {
    let code =
        |resource_type, name| describe_resource(resource_type, name, None, &EVERYTHING).error_code;
    assert_eq!(code(2, "nowhere"), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    assert_eq!(code(2, "no/where"), ErrorCode::INVALID_TOPIC_EXCEPTION);
    assert_eq!(code(32, ""), ErrorCode::INVALID_REQUEST);
    assert_eq!(code(32, "g"), ErrorCode::NONE);
    assert_eq!(code(16, ""), ErrorCode::INVALID_REQUEST);
    assert_eq!(code(16, "s"), ErrorCode::NONE);
    assert_eq!(code(77, "x"), ErrorCode::INVALID_REQUEST);
}

#[test]
fn encoded_response_has_the_versions_of_the_plain_one() {
    assert_eq!(EncodedResponse::VERSIONS, DescribeConfigsResponse::VERSIONS);
    assert_eq!(EncodedResponse::FLEXIBLE, DescribeConfigsResponse::FLEXIBLE);
}
