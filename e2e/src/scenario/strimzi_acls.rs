//! Creates the ACLs of a Strimzi KafkaUser, as its User Operator does.

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;
use barnabas_wire::api::create_acls::AclCreation;
use serde_json::Value;

/// The protocol's codes for Strimzi's words.
const CODES: [(&str, i8); 13] = [
    ("topic", 2),
    ("group", 3),
    ("cluster", 4),
    ("transactionalId", 5),
    ("literal", 3),
    ("prefix", 4),
    ("All", 2),
    ("Read", 3),
    ("Write", 4),
    ("Describe", 8),
    ("DescribeConfigs", 10),
    ("deny", 2),
    ("allow", 3),
];

pub(super) fn create(connection: &mut Connection, principal: &str, user: &Value) -> Result<()> {
    let code = |word: &Value, default: &str| {
        let found = CODES.iter().find(|(known, _)| word.as_str().unwrap_or(default) == *known);
        found.map(|(_, code)| *code).context(format!("no code for {word} in an ACL"))
    };
    let mut creations = Vec::new();
    for acl in user["spec"]["authorization"]["acls"].as_array().context("no ACLs")? {
        let resource = &acl["resource"];
        for operation in acl["operations"].as_array().context("no operations")? {
            creations.push(AclCreation {
                resource_type: code(&resource["type"], "")?,
                resource_name: resource["name"].as_str().unwrap_or("kafka-cluster").to_owned(),
                resource_pattern_type: code(&resource["patternType"], "literal")?,
                principal: format!("User:{principal}"),
                host: "*".to_owned(),
                operation: code(operation, "")?,
                permission_type: code(&acl["type"], "allow")?,
            });
        }
    }
    connection.create_acls(creations)
}
