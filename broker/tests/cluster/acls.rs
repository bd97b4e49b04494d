//! ACLs in a cluster: nodes are super users, and ACLs propagate to every broker.

use std::path::Path;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_acls::{AclCreation, CreateAclsRequest};
use barnabas_wire::api::describe_acls::DescribeAclsRequest;
use barnabas_wire::api::{CreateDelegationTokenRequest, ListPartitionReassignmentsRequest};
use tempfile::TempDir;

use crate::TIMEOUT;
use crate::nodes::TestCluster;
use crate::support::client::Client;
use crate::support::eventually;
use crate::support::process::CLUSTER;
use crate::support::tls::write_certificates;

const SETTINGS: &str = "\
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
    super.users=User:ANONYMOUS\n";

/// `Create` in an ACL.
const CREATE: i8 = 5;

/// Nodes authenticate as `node`, the only super user: with mTLS to controllers and with a password
/// to brokers. Each user's password is its name.
pub(crate) fn settings_with_users(certificates: &Path) -> String {
    format!(
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SSL\n\
         ssl.keystore.location={0}/node.pem\nssl.truststore.location={0}/ca.pem\n\
         listener.name.controller.ssl.client.auth=required\n\
         ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/\n\
         sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN\n\
         listener.name.plaintext.plain.sasl.jaas.config=\
         org.apache.kafka.common.security.plain.PlainLoginModule required \
         username=\"node\" password=\"node\" \
         user_node=\"node\" user_app=\"app\" user_guest=\"guest\";\n\
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
         super.users=User:node\n",
        certificates.display()
    )
}

/// Allows `User:app` all operations on topics with a prefix.
pub(crate) fn grant(topics: &str) -> AclCreation {
    AclCreation {
        resource_type: 2,
        resource_name: topics.to_owned(),
        resource_pattern_type: 4,
        principal: "User:app".to_owned(),
        host: "*".to_owned(),
        operation: 2,
        permission_type: 3,
    }
}

/// Returns the topic prefixes that have ACLs.
fn granted(client: &mut Client) -> Vec<String> {
    let request = DescribeAclsRequest {
        resource_type_filter: 2,
        resource_name_filter: None,
        pattern_type_filter: 4,
        principal_filter: Some("User:app".to_owned()),
        host_filter: None,
        operation: 1,
        permission_type: 1,
    };
    client.call(3, &request).resources.into_iter().map(|found| found.resource_name).collect()
}

#[test]
fn acls_propagate_to_all_brokers() {
    let nodes = TestCluster::start(SETTINGS);
    assert_eq!(nodes.client(0).create("t"), ErrorCode::NONE);
    for id in 0..3 {
        let mut client = nodes.client(id);
        let request = CreateAclsRequest { creations: vec![grant(&format!("through-{id}"))] };
        let result = client.call(3, &request).results.remove(0);
        assert_eq!(result.error_code, ErrorCode::NONE, "{:?}", result.error_message);
        assert!(granted(&mut client).contains(&format!("through-{id}")));
    }
    for id in 0..3 {
        let mut client = nodes.client(id);
        eventually(TIMEOUT, || granted(&mut client).len() == 3);
    }
}

#[test]
fn forwarded_request_is_authorized_as_original_user() {
    let dir = TempDir::new().expect("temp dir should be created");
    write_certificates(dir.path(), "node");
    let nodes = TestCluster::with_user("node", &settings_with_users(dir.path()));
    let creation =
        AclCreation { operation: CREATE, host: "127.0.0.0/8".to_owned(), ..grant("app-") };
    let request = CreateAclsRequest { creations: vec![creation] };
    let result = nodes.client(0).call(3, &request).results.remove(0);
    assert_eq!(result.error_code, ErrorCode::NONE, "{:?}", result.error_message);
    // One of the brokers is the active controller. The two others forward.
    for id in 0..3 {
        let topic = format!("app-{id}");
        let denied = nodes.client_of("guest", id).create(&topic);
        assert_eq!(denied, ErrorCode::TOPIC_AUTHORIZATION_FAILED, "broker {id}");
        let mut app = nodes.client_of("app", id);
        eventually(TIMEOUT, || app.create(&topic) == ErrorCode::NONE);
        let denied = app.create(&format!("other-{id}"));
        assert_eq!(denied, ErrorCode::TOPIC_AUTHORIZATION_FAILED, "broker {id}");
    }
}

#[test]
fn controller_without_authorizer_does_not_bypass_acls() {
    let dir = TempDir::new().expect("temp dir should be created");
    write_certificates(dir.path(), "node");
    let settings = settings_with_users(dir.path()) + "delegation.token.secret.key=k\n";
    let roles = ["controller", "broker", "broker"];
    let mut nodes = TestCluster::stopped(CLUSTER, roles, &settings, false, Some("node"));
    nodes.run_overriding(0, &["authorizer.class.name="]);
    nodes.run(1);
    let (mut admin, mut guest) = (nodes.client(1), nodes.client_of("guest", 1));
    eventually(TIMEOUT, || admin.create_with("orders", 1) == ErrorCode::NONE);

    let denied = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    assert_eq!([guest.delete(&["orders"]), guest.create_with("new", 1)], [denied; 2]);
    assert_eq!(guest.set_topic_config("orders", "retention.ms", "1"), denied);
    let listed = guest.call_latest(&ListPartitionReassignmentsRequest::default());
    assert_eq!(listed.error_code, ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    let token = |client: &mut Client, owner: &str| {
        let request = CreateDelegationTokenRequest {
            owner_principal_type: Some("User".to_owned()),
            owner_principal_name: Some(owner.to_owned()),
            ..CreateDelegationTokenRequest::default()
        };
        client.call_latest(&request).error_code
    };
    assert_eq!(token(&mut guest, "node"), ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED);
    assert_eq!([token(&mut guest, "guest"), token(&mut admin, "guest")], [ErrorCode::NONE; 2]);

    let request = CreateAclsRequest { creations: vec![grant("app-")] };
    let message = admin.call(3, &request).results.remove(0).error_message;
    assert_eq!(message.as_deref(), Some("No Authorizer is configured on controller 0."));
    assert!(nodes.stderr(1).contains("set authorizer.class.name there"));
    assert_eq!(admin.delete(&["orders"]), ErrorCode::NONE);
}
