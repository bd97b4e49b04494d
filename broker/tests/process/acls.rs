//! ACL changes take effect immediately and survive a restart.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_acls::{AclCreation, CreateAclsRequest};
use barnabas_wire::api::delete_acls::{DeleteAclsFilter, DeleteAclsRequest};
use barnabas_wire::api::describe_acls::DescribeAclsRequest;
use barnabas_wire::api::metadata::{MetadataRequest, MetadataRequestTopic};
use tempfile::TempDir;

use crate::support::client::Client;
use crate::support::process::Process;

const ANY: i8 = 1;
const TOPIC: i8 = 2;
const LITERAL: i8 = 3;
const READ: i8 = 3;
const ALLOW: i8 = 3;

const SETTINGS: [&str; 3] = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:admin",
    "allow.everyone.if.no.acl.found=true",
];

impl Client {
    /// Allows a principal to read a topic.
    pub(crate) fn grant(&mut self, principal: &str, topic: &str) -> ErrorCode {
        let creation = AclCreation {
            resource_type: TOPIC,
            resource_name: topic.to_owned(),
            resource_pattern_type: LITERAL,
            principal: principal.to_owned(),
            host: "*".to_owned(),
            operation: READ,
            permission_type: ALLOW,
        };
        let request = CreateAclsRequest { creations: vec![creation] };
        self.call_latest(&request).results.remove(0).error_code
    }

    /// Deletes the ACLs of a principal; returns how many there were.
    fn revoke(&mut self, principal: &str) -> usize {
        let filter = DeleteAclsFilter {
            resource_type_filter: ANY,
            resource_name_filter: None,
            pattern_type_filter: ANY,
            principal_filter: Some(principal.to_owned()),
            host_filter: None,
            operation: ANY,
            permission_type: ANY,
        };
        let result =
            self.call_latest(&DeleteAclsRequest { filters: vec![filter] }).filter_results.remove(0);
        assert_eq!(result.error_code, ErrorCode::NONE, "{:?}", result.error_message);
        result.matching_acls.len()
    }

    /// Returns the principals that have ACLs on the topic.
    fn granted(&mut self, topic: &str) -> Vec<String> {
        let request = DescribeAclsRequest {
            resource_type_filter: TOPIC,
            resource_name_filter: Some(topic.to_owned()),
            pattern_type_filter: LITERAL,
            principal_filter: None,
            host_filter: None,
            operation: ANY,
            permission_type: ANY,
        };
        let response = self.call_latest(&request);
        assert_eq!(response.error_code, ErrorCode::NONE, "{:?}", response.error_message);
        let acls = response.resources.into_iter().flat_map(|resource| resource.acls);
        acls.map(|acl| acl.principal).collect()
    }

    /// Returns the topic's error code in a Metadata response.
    fn metadata_error(&mut self, topic: &str) -> ErrorCode {
        let topic = MetadataRequestTopic { name: Some(topic.to_owned()), ..Default::default() };
        let request = MetadataRequest {
            topics: Some(vec![topic]),
            allow_auto_topic_creation: false,
            ..MetadataRequest::default()
        };
        self.call_latest(&request).topics.remove(0).error_code
    }
}

#[test]
fn enforces_acls_from_creation_to_deletion() {
    let dir = TempDir::new().expect("temp dir should be created");
    let data = dir.path().join("data");
    let mut dev = Process::dev_with(&data, &SETTINGS);
    let mut client = dev.client();
    let (unknown, denied) =
        (ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    assert_eq!(client.metadata_error("t"), unknown);
    assert_eq!(client.grant("User:app", "t"), ErrorCode::NONE);
    assert_eq!(client.metadata_error("t"), denied, "only the app has access now");
    assert_eq!(client.metadata_error("u"), unknown);
    assert_eq!(client.grant("User:ANONYMOUS", "t"), ErrorCode::NONE);
    assert_eq!(client.metadata_error("t"), unknown, "Read implies Describe");
    assert_eq!(client.granted("t"), ["User:ANONYMOUS", "User:app"]);
    assert_eq!(client.revoke("User:ANONYMOUS"), 1);
    assert_eq!(client.metadata_error("t"), denied);
    assert_eq!(dev.terminate(), Some(0));

    let mut dev = Process::dev_with(&data, &SETTINGS);
    let mut client = dev.client();
    assert_eq!(client.metadata_error("t"), denied);
    assert_eq!(client.revoke("User:app"), 1);
    assert_eq!(client.metadata_error("t"), unknown);
    assert_eq!(dev.terminate(), Some(0));
}

#[test]
fn audits_denials_and_changes() {
    let dir = TempDir::new().expect("temp dir should be created");
    let log = dir.path().join("log");
    let mut dev = Process::dev_logging(&dir.path().join("data"), &SETTINGS, &log);
    let mut client = dev.client();
    assert_eq!(client.grant("User:app", "t"), ErrorCode::NONE);
    assert_eq!(client.metadata_error("t"), ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    assert_eq!(dev.terminate(), Some(0));
    let log = std::fs::read_to_string(log).expect("log should be readable");
    let has = |parts: &[&str]| log.lines().any(|line| parts.iter().all(|part| line.contains(part)));
    let change = "Allow Read Topic Literal t for User:app from *";
    assert!(has(&["changed", "User:ANONYMOUS", "127.0.0.1", "CreateAcls", change]), "{log}");
    assert!(has(&["refused", "User:ANONYMOUS", "127.0.0.1", "Metadata", "Describe"]), "{log}");
}

/// Covers a migration from Apache Kafka that omits the authorizer config.
#[test]
fn warns_about_unenforced_acls_at_startup() {
    let dir = TempDir::new().expect("temp dir should be created");
    let data = dir.path().join("data");
    let mut dev = Process::dev_with(&data, &SETTINGS);
    assert_eq!(dev.client().grant("User:app", "t"), ErrorCode::NONE);
    assert_eq!(dev.terminate(), Some(0));

    let log = dir.path().join("log");
    let mut dev = Process::dev_logging(&data, &[], &log);
    let logged = std::fs::read_to_string(log).expect("log should be readable");
    assert!(logged.contains("1 ACLs in the metadata are kept, but not enforced"), "{logged}");
    assert_eq!(dev.terminate(), Some(0));
}
