//! The caller's ACLs and quotas, on a partition that another broker leads.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_client_quotas::{
    AlterClientQuotasRequest, EntityData, EntryData, OpData,
};
use barnabas_wire::api::create_acls::{AclCreation, CreateAclsRequest};
use serde_json::json;

use super::fixture::{Fixture, Http, Response};
use crate::TIMEOUT;
use crate::acls::grant;
use crate::support::eventually;

pub(super) const GROUP: i8 = 3;
pub(super) const READ: i8 = 3;
pub(super) const DENY: i8 = 2;

#[test]
fn applies_the_callers_acls_and_quotas() {
    let fixture = Fixture::start("rest.proxy.consumer.instances.per.user.max=1\n");
    create_acls(
        &fixture,
        vec![grant("app-"), AclCreation { resource_type: GROUP, ..grant("app-") }],
    );
    for topic in ["app-a", "app-b", "other"] {
        fixture.create_topic(topic, 1);
    }
    let app = fixture.http.user("app");
    assert_eq!(app.get("/topics").ok(), json!(["app-a", "app-b"]));
    app.post("/topics/other", &json!({"records": [{"value": 1}]})).assert_error(40301);
    app.get("/topics/other/partitions/0/records").assert_error(40301);
    app.post("/consumers/other", &json!({})).assert_error(40301);

    app.produce("app-a", 0..1);
    let instance = app.subscribe("app-group", "app-a", json!({}));
    app.post(&format!("{instance}/subscription"), &json!({"topics": ["other"]}))
        .assert_error(40301);
    for (broker, user) in (0..3).flat_map(|broker| [(broker, "guest"), (broker, "node")]) {
        let other = fixture.http.via(broker).user(user);
        other.get(&format!("{instance}/records?owner=User:app")).assert_error(40403);
        other.call("DELETE", &instance, "").assert_error(40403);
    }
    assert_eq!(app.take(&instance, 1), [0]);
    let denial = AclCreation { operation: READ, permission_type: DENY, ..grant("app-a") };
    create_acls(&fixture, vec![denial]);
    eventually(TIMEOUT, || app.get(&format!("{instance}/records?timeout=1")).status == 403);
    assert!((0..3).any(|_| app.post("/consumers/app-group", &json!({})).status == 429));

    let leader = fixture.nodes.client(0).leader("app-b").unwrap();
    remote_leader_throttles(&fixture, &app.via((leader + 1) % 3));
}

fn remote_leader_throttles(fixture: &Fixture, app: &Http) {
    let entity = vec![EntityData { entity_type: "user".into(), entity_name: Some("app".into()) }];
    let quota = |key: &str| OpData { key: key.to_owned(), value: 1000.0, remove: false };
    let ops = vec![quota("producer_byte_rate"), quota("consumer_byte_rate")];
    let entries = vec![EntryData { entity, ops }];
    let request = AlterClientQuotasRequest { entries, validate_only: false };
    assert_eq!(fixture.nodes.client(0).call(1, &request).entries[0].error_code, ErrorCode::NONE);
    let requests: [fn(&Http) -> Response; 2] = [
        |http| http.post("/topics/app-b", &json!({"records": [{"value": "x".repeat(8000)}]})),
        |http| http.get("/topics/app-b/partitions/0/records"),
    ];
    for request in requests {
        eventually(TIMEOUT, || {
            let response = request(app);
            response.status == 429 && response.head.contains("retry-after: ")
        });
        request(&app.user("node")).ok();
    }
}

pub(super) fn create_acls(fixture: &Fixture, creations: Vec<AclCreation>) {
    let response = fixture.nodes.client(0).call(3, &CreateAclsRequest { creations });
    assert!(response.results.iter().all(|result| result.error_code.is_none()));
}
