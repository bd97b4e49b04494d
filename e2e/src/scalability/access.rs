//! Creates ACLs and users one at a time.

use barnabas_security::sasl::ScramMechanism;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::Connection;
use barnabas_wire::api::create_acls::AclCreation;

pub(super) const PROPERTIES: [&str; 2] = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
];
const TOPIC: i8 = 2;
const LITERAL: i8 = 3;
const READ: i8 = 3;
const ALLOW: i8 = 3;

/// Each ACL has its own topic and principal, which takes the most memory.
pub(super) fn add_acl(connection: &mut Connection, index: usize) -> Result<()> {
    let creations = vec![AclCreation {
        resource_type: TOPIC,
        resource_name: format!("topic-{index}"),
        resource_pattern_type: LITERAL,
        principal: format!("User:user-{index}"),
        host: "*".to_owned(),
        operation: READ,
        permission_type: ALLOW,
    }];
    connection.create_acls(creations)
}

/// Adds a SCRAM credential and a produce quota.
pub(super) fn add_user(connection: &mut Connection, index: usize) -> Result<()> {
    let name = format!("user-{index}");
    connection.add_user(ScramMechanism::Sha512, &name, "password")?;
    connection.set_produce_quotas("user", [Some(name)], 1e6)
}
