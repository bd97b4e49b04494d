use barnabas_crds::KafkaCluster;
use serde_json::{Value, json};

use super::*;
use crate::connect::testing::{connect, grant, resource, storage};

fn cluster(listeners: &Value) -> ClusterView {
    let spec = json!({"nodePools": [], "listeners": listeners});
    let cluster: KafkaCluster = resource("KafkaCluster", "events", spec, &json!({}));
    cluster.into()
}

#[test]
fn prefers_internal_authenticated_listener_and_never_lets_tenant_in_anonymously() {
    let open = json!({"name": "plain", "port": 9092});
    let secured = |type_: &str, kind: &str| {
        let login = json!({"type": type_});
        json!({"name": type_, "port": 1, "tls": true, "type": kind, "authentication": login})
    };
    let all =
        cluster(&json!([open, secured("scram-sha-512", "nodePort"), secured("tls", "internal")]));
    assert_eq!(login(&all, true), Ok(Login::User(AuthenticationType::Tls)));
    let only_open = cluster(&json!([secured("service-account", "internal"), open]));
    assert_eq!(login(&only_open, false), Ok(Login::Anonymous(&only_open.listeners()[1])));
    assert_eq!(login(&only_open, true).unwrap_err().stalled.unwrap(), Reason::NoListener);
}

#[test]
fn keeps_login_until_added_listener_is_served() {
    let added = "listeners: [{name: clients, port: 9092}, \
        {name: mtls, port: 9093, tls: true, authentication: {type: tls}}]";
    let view = crate::view::tests::edited(&crate::cluster::fixtures::resource(), added);
    assert_eq!(login(&view, false), Ok(Login::Anonymous(&view.listeners()[0])));
    assert_eq!(login(&view, true).unwrap_err().reconciling, Some(Reason::WaitingForCluster));
}

#[test]
fn confirms_only_type_of_ready_user() {
    use AuthenticationType::{ScramSha512, Tls};
    let names = crate::connect::testing::names();
    let mut user = user(&connect(&json!({})), &names, ScramSha512, &storage(), None);
    assert!(!is_in_use(&user, ScramSha512));
    let conditions = Health::ready(Reason::Granted, "").conditions(&[], None, Default::default());
    user.status = serde_json::from_value(json!({"conditions": conditions})).unwrap();
    assert!(is_in_use(&user, ScramSha512) && !is_in_use(&user, Tls));
}

#[test]
fn keeps_acls_within_grant() {
    let grant = grant(&json!({"readOnlyTopicPrefixes": ["public."], "limits": {"topics": 9}}));
    for spec in [json!({}), json!({"access": {"topics": ["shop.a", "public.news"]}})] {
        let acls = acls(&connect(&spec), &storage(), Some(&grant));
        let [topics, groups, ids, read_only] = &acls[..] else { panic!("{acls:?}") };
        assert!(topics.topics.iter().all(|it| grant.allows_topic(it)), "{topics:?}");
        assert!(!topics.operations.contains(&AclOperation::Create));
        assert!(groups.groups.iter().all(|it| grant.allows_group(it)), "{groups:?}");
        assert!(ids.transactional_ids.iter().all(|it| grant.allows_transactional_id(it)));
        assert!(read_only.topics[0].starts_with("public."));
        assert_eq!(read_only.operations, [AclOperation::Read, AclOperation::DescribeConfigs]);
    }
}

#[test]
fn asks_for_topic_administration_only_while_enforced() {
    let mut grant = grant(&json!({"allowTopicAdmin": true, "limits": {"topics": 9}}));
    for is_enforced in [true, false] {
        grant.is_enforced = is_enforced;
        let acls = acls(&connect(&json!({})), &storage(), Some(&grant));
        assert_eq!(acls[0].operations.contains(&AclOperation::Create), is_enforced);
    }
}

#[test]
fn access_narrows_acls_to_listed_and_own_names() {
    let acls = |spec: Value| acls(&connect(&spec), &storage(), None);
    assert!(acls(json!({}))[0].topics.contains(&"*".to_owned()));
    let narrowed = acls(json!({"access": {"topics": ["orders"]}}));
    assert_eq!(
        narrowed[0].topics,
        [
            "mm2-offset-syncs.shop.cdc-connect-Mirror-*",
            "orders",
            "shop.cdc-connect-Mirror-*",
            "shop.cdc-connect-configs",
            "shop.cdc-connect-offsets",
            "shop.cdc-connect-status",
        ]
    );
    assert_eq!(narrowed[1].groups, ["shop.cdc-connect", "shop.cdc-connect-*"]);
}
