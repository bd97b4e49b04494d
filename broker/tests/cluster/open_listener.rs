//! The limits of an open listener beside an authenticated one, as the operator configures them.

use barnabas_metadata::reserved::TENANT_RESOURCE;
use barnabas_metadata::tenant::DEFINITION_KEY;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_acls::{AclCreation, CreateAclsRequest};
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use tempfile::TempDir;

use crate::TIMEOUT;
use crate::acls::{grant, settings_with_users};
use crate::nodes::TestCluster;
use crate::support::client::Client;
use crate::support::ports::reserved_address;
use crate::support::process::CLUSTER;
use crate::support::tls::write_certificates;
use crate::support::{eventually, poll};
use crate::tenant_usage::enable_extensions;

const BROKER_RESOURCE: i8 = 4;

#[test]
fn open_listener_reaches_no_tenant_and_cannot_administer() {
    let dir = TempDir::new().expect("temp dir should be created");
    write_certificates(dir.path(), "node");
    let settings = settings_with_users(dir.path())
        .replace("CONTROLLER:SSL", "CONTROLLER:SSL,OPEN:PLAINTEXT")
        .replace("super.users=User:node", "super.users=User:node;User:ANONYMOUS");
    let roles = ["controller", "broker", "broker"];
    let mut nodes = TestCluster::stopped(CLUSTER, roles, &settings, false, Some("node"));
    let (limited, address) = ("--anonymous-access=Limited", reserved_address());
    let listeners =
        format!("--override=listeners=PLAINTEXT://127.0.0.1:{},OPEN://{address}", nodes.port(1));
    nodes.run_with_flags(0, &[limited]);
    nodes.run_with_flags(1, &[limited, &listeners]);

    let mut admin = nodes.client(1);
    enable_extensions(&mut admin);
    let shop = "topicPrefix=shop.\n";
    assert_eq!(admin.set_config(TENANT_RESOURCE, "shop", DEFINITION_KEY, shop), ErrorCode::NONE);
    let creations = vec![AclCreation { principal: "User:*".to_owned(), ..grant("shop.") }];
    let acls = CreateAclsRequest { creations };
    assert_eq!(admin.call(3, &acls).results[0].error_code, ErrorCode::NONE);
    eventually(TIMEOUT, || admin.create_with("shop.orders", 1) == ErrorCode::NONE);

    let mut open = poll(TIMEOUT, || Client::connect(address).ok());
    assert_eq!(open.create_with("orders", 1), ErrorCode::NONE);
    eventually(TIMEOUT, || open.topics() == ["orders"]);
    let denied = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    assert_eq!(open.create_with("shop.more", 1), denied);
    assert_eq!(open.delete(&["shop.orders"]), denied);
    assert_eq!(open.set_topic_config("shop.orders", "retention.ms", "1"), denied);

    let denied = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    assert_eq!(open.call(3, &acls).results[0].error_code, denied);
    assert_eq!(open.set_config(TENANT_RESOURCE, "shop", DEFINITION_KEY, ""), denied);
    assert_eq!(open.set_config(BROKER_RESOURCE, "", "log.retention.ms", "1"), denied);
    let hint = "spec.anonymousAccess: Full";
    eventually(TIMEOUT, || (nodes.stderr(0) + &nodes.stderr(1)).contains(hint));

    // Frameworks such as ksqlDB read the brokers' defaults for topics.
    let resource = DescribeConfigsResource {
        resource_type: BROKER_RESOURCE,
        resource_name: "1".to_owned(),
        configuration_keys: None,
    };
    let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
    let configs = open.call(4, &request).results.remove(0).configs;
    let has = |name: &str| configs.iter().any(|it| it.name == name);
    assert!(has("num.partitions") && !has("super.users"), "{configs:?}");
}
