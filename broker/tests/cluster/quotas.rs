//! Quotas set through one broker apply to all brokers.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_client_quotas::{
    AlterClientQuotasRequest, EntityData, EntryData, OpData,
};
use barnabas_wire::api::describe_client_quotas::{ComponentData, DescribeClientQuotasRequest};

use crate::TIMEOUT;
use crate::nodes::TestCluster;
use crate::support::client::Client;
use crate::support::eventually;

const KEY: &str = "controller_mutation_rate";
/// Partitions per second. One mutation exhausts the quota for more than a minute.
const RATE: f64 = 0.01;

fn set(client: &mut Client) -> ErrorCode {
    let all = EntityData { entity_type: "client-id".to_owned(), entity_name: None };
    let op = OpData { key: KEY.to_owned(), value: RATE, remove: false };
    let entry = EntryData { entity: vec![all], ops: vec![op] };
    let request = AlterClientQuotasRequest { entries: vec![entry], validate_only: false };
    client.call(1, &request).entries.remove(0).error_code
}

fn is_set(client: &mut Client) -> bool {
    let entity_type = "client-id".to_owned();
    let component = ComponentData { entity_type, match_type: 1, r#match: None };
    let request = DescribeClientQuotasRequest { components: vec![component], strict: true };
    let entries = client.call(1, &request).entries.expect("response should have entries");
    let values = entries.iter().flat_map(|entry| &entry.values);
    values.map(|value| (value.key.as_str(), value.value)).eq([(KEY, RATE)])
}

#[test]
fn quota_applies_to_all_brokers() {
    let nodes = TestCluster::start("");
    assert_eq!(set(&mut nodes.client(0)), ErrorCode::NONE);
    for id in 0..3 {
        eventually(TIMEOUT, || is_set(&mut nodes.client(id)));
    }
    // The active controller enforces the quota across all forwarding brokers.
    assert_eq!(nodes.client(0).create("first"), ErrorCode::NONE);
    for id in 0..3 {
        let more = nodes.client(id).create(&format!("more-{id}"));
        assert_eq!(more, ErrorCode::THROTTLING_QUOTA_EXCEEDED, "broker {id}");
    }
}
