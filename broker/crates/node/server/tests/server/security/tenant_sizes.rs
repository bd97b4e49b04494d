//! A tenant's members see the sizes of its topics without a permission on the cluster.

use barnabas_metadata::record::AccessControlEntryRecord;
use barnabas_metadata::tenant::Tenant;
use barnabas_net::ListenerRole;
use barnabas_security::Principal;
use barnabas_wire::api::DescribeLogDirsRequest;
use barnabas_wire::{ErrorCode, Uuid};

use super::broker::{self, NODE};
use crate::support::{deny_by_default, records};

#[tokio::test]
async fn member_sees_only_own_topics_that_it_may_describe() {
    let tenant = Tenant::parse("shop", "principal=User:alice\ntopicPrefix=shop.").unwrap();
    let mut metadata = vec![tenant.record()];
    for (id, name) in [(1, "shop.open"), (2, "shop.hidden"), (3, "other.open")] {
        metadata.extend(records::topic(name, Uuid([id; 16]), 1, &[NODE]));
        let describe = AccessControlEntryRecord {
            id: Uuid([id; 16]),
            resource_type: 2,
            resource_name: name.replace("hidden", "unused"),
            pattern_type: 3,
            principal: "User:*".into(),
            host: "*".into(),
            operation: 8,
            permission_type: 3,
        };
        metadata.push(describe.into());
    }
    let broker = broker::start_with(&metadata, |it| it.security.authorizer = deny_by_default());
    let (broker, request) = (broker.await, DescribeLogDirsRequest { topics: None });
    let client = |name| broker.local_as(Principal::user(name), "SSL", ListenerRole::Broker);
    let dir = client("alice").call(4, &request).await.results.remove(0);
    let names: Vec<&str> = dir.topics.iter().map(|topic| topic.name.as_str()).collect();
    assert_eq!((names, dir.total_bytes, dir.usable_bytes), (vec!["shop.open"], -1, -1));
    let outsider = client("bob").call(4, &request).await;
    assert_eq!(outsider.error_code, ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
}
