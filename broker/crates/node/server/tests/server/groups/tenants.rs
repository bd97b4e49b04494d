//! A tenant's limits on groups and transactional ids.

use std::collections::BTreeSet;
use std::time::Duration;

use barnabas_metadata::record::AccessControlEntryRecord;
use barnabas_metadata::reserved::TRANSACTIONAL_ID_RESOURCE;
use barnabas_metadata::tenant::{IDLE_MS_KEY, Limit, Tenant, TenantOption};
use barnabas_metadata::usage::Meter;
use barnabas_net::ListenerRole;
use barnabas_security::Principal;
use barnabas_server::lifecycle::UsageMeter;
use barnabas_wire::api::{DeleteGroupsRequest, ListTransactionsRequest};
use barnabas_wire::{ErrorCode, Uuid};

use super::broker::{self, TOPIC};
use super::client::{commit, join, join_request, wait_until_loaded};
use super::producers::{
    COMMIT, begin_transaction, coordinate_transactions, end_transaction, with_retries,
};
use crate::support::usage::{measure, tenant};
use crate::support::{Broker, Log, requests};

#[tokio::test]
async fn rejects_only_new_groups_at_limit() {
    let broker = broker::start().await;
    broker.commit(&[tenant("g", Limit::Groups, 1)]).await;
    wait_until_loaded(&broker).await;
    // Before and after the totals include the first group.
    for _ in 0..2 {
        assert_eq!(commit(&broker, "g1", TOPIC, 1).await, ErrorCode::NONE);
        assert_eq!(commit(&broker, "other", TOPIC, 1).await, ErrorCode::NONE);
        assert_eq!(commit(&broker, "g2", TOPIC, 1).await, ErrorCode::POLICY_VIOLATION);
        assert_eq!(broker.call(9, &join_request("")).await.error_code, ErrorCode::POLICY_VIOLATION);
        assert_eq!(measure(&broker.node, Meter::Groups).await, 1);
    }
    broker.call(2, &DeleteGroupsRequest { groups_names: vec!["g1".to_owned()] }).await;
    assert_eq!(measure(&broker.node, Meter::Groups).await, 0);
    assert_eq!(join(&broker).await.error_code, ErrorCode::NONE);
}

#[tokio::test]
async fn rejects_only_new_transactional_ids_at_limit() {
    let broker = broker::start().await;
    coordinate_transactions(&broker).await;
    broker.commit(&[tenant("a", Limit::TransactionalIds, 1)]).await;
    assert_eq!(init(&broker, "a1").await, Ok(()));
    assert_eq!(init(&broker, "a2").await, Err(ErrorCode::POLICY_VIOLATION));
    assert_eq!(init(&broker, "b").await, Ok(()));
    assert_eq!(measure(&broker.node, Meter::TransactionalIds).await, 1);
    broker.commit(&[tenant("a", Limit::TransactionalIds, 0)]).await;
    assert_eq!(init(&broker, "a1").await, Ok(()));
}

#[tokio::test]
async fn deleting_idle_transactional_id_makes_room() {
    let broker = broker::start().await;
    coordinate_transactions(&broker).await;
    broker.commit(&[tenant("pay", Limit::TransactionalIds, 1)]).await;
    let producer = begin_transaction(&broker).await;
    assert_eq!(delete(&broker, "admin", "payments", "0").await, ErrorCode::INVALID_TXN_STATE);
    end_transaction(&broker, producer, COMMIT).await;
    for (idle_ms, expected) in
        [("86400000", ErrorCode::INVALID_TXN_STATE), ("-1", ErrorCode::INVALID_CONFIG)]
    {
        assert_eq!(delete(&broker, "admin", "payments", idle_ms).await, expected);
    }
    let mut dry_run = requests::set_config(TRANSACTIONAL_ID_RESOURCE, "payments", IDLE_MS_KEY, "0");
    dry_run.validate_only = true;
    assert_eq!(broker.call(1, &dry_run).await.responses[0].error_code, ErrorCode::NONE);
    assert_eq!(init(&broker, "pay2").await, Err(ErrorCode::POLICY_VIOLATION));
    for expected in [ErrorCode::NONE, ErrorCode::TRANSACTIONAL_ID_NOT_FOUND] {
        assert_eq!(delete(&broker, "admin", "payments", "0").await, expected);
    }
    assert_eq!(measure(&broker.node, Meter::TransactionalIds).await, 0);
    assert_eq!(init(&broker, "pay2").await, Ok(()));
}

#[tokio::test]
async fn members_delete_only_ids_of_their_tenant() {
    let broker = broker::with_acls().await;
    coordinate_transactions(&broker).await;
    let write = AccessControlEntryRecord {
        id: Uuid([1; 16]),
        resource_type: 5,
        resource_name: "a.".into(),
        pattern_type: 4,
        principal: "User:*".into(),
        host: "*".into(),
        operation: 4,
        permission_type: 3,
    };
    let [outer, inner] = [
        ("outer", "principal=User:alice\ngroupPrefix=a"),
        ("inner", "principal=User:bob\ngroupPrefix=a.b."),
    ]
    .map(|(name, definition)| Tenant::parse(name, definition).unwrap().record());
    broker.commit(&[write.into(), outer, inner]).await;
    for id in ["a.1", "a.b.1"] {
        init(&broker, id).await.unwrap();
    }
    for (user, id) in [("alice", "a.b.1"), ("bob", "a.1"), ("eve", "a.1"), ("alice", "a-no-acl")] {
        let code = delete(&broker, user, id, "0").await;
        assert_eq!(code, ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED, "{user} {id}");
    }
    for (user, id) in [("alice", "a.1"), ("bob", "a.b.1")] {
        assert_eq!(delete(&broker, user, id, "0").await, ErrorCode::NONE, "{user} {id}");
    }
}

#[tokio::test]
async fn expires_oldest_own_id_after_rejection_if_tenant_opts_in() {
    let broker = broker::with_transaction_timeout("1").await;
    coordinate_transactions(&broker).await;
    let mut shop = Tenant::parse("shop", "groupPrefix=a\ntransactionalIds=3").unwrap();
    let inner = Tenant::parse("inner", "groupPrefix=a.b.").unwrap();
    broker.commit(&[shop.record(), inner.record()]).await;
    for id in ["a.b.oldest", "a.old", "a.new"] {
        init(&broker, id).await.unwrap();
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    assert_eq!(ids(&broker).await.len(), 3);
    assert_eq!(init(&broker, "a.next").await, Err(ErrorCode::POLICY_VIOLATION));
    assert_eq!(ids(&broker).await.len(), 3);
    shop.options.insert(TenantOption::ExpireTransactionalIds);
    broker.commit(&[shop.record()]).await;
    assert_eq!(ids(&broker).await.len(), 3, "no producer waits for room");
    let waiting = broker.call(5, &requests::init_producer_id("a.next", 1)).await;
    assert!(waiting.error_code.is_retriable(), "{waiting:?}");
    let log = Log::start();
    assert_eq!(ids(&broker).await, ["a.b.oldest", "a.new"].map(String::from).into());
    assert_eq!(ids(&broker).await.len(), 2, "nothing expires below the limit");
    let lines = log.lines("barnabas_server::audit");
    let [line] = lines.as_slice() else { panic!("{lines:?}") };
    assert!(line.contains("expired") && line.contains(r#"tenant="shop" transactional_id="a.old""#));
    assert_eq!(init(&broker, "a.next").await, Ok(()));
}

#[tokio::test]
async fn other_broker_expires_id_if_rejecting_broker_has_none() {
    let mut shop = Tenant::parse("shop", "groupPrefix=a\ntransactionalIds=1").unwrap();
    shop.options.insert(TenantOption::ExpireTransactionalIds);
    let start = async || {
        let broker = broker::with_transaction_timeout("1").await;
        coordinate_transactions(&broker).await;
        broker.commit(&[shop.record()]).await;
        broker
    };
    let (holder, empty) = (start().await, start().await);
    init(&holder, "a.old").await.unwrap();
    tokio::time::sleep(Duration::from_millis(5)).await;
    // Each broker leads all partitions, so the totals have the coverage of one.
    let heartbeats = async || {
        let mut reports = Vec::new();
        for broker in [&holder, &empty] {
            UsageMeter::default().measure(&broker.node).await;
            reports.push(broker.node.replicas.partitions.usage.ledger().report());
        }
        let mut totals = reports[0].1.clone();
        for (sum, amount) in totals[0].amounts.iter_mut().zip(&reports[1].1[0].amounts) {
            *sum += amount;
        }
        for (broker, (round, _)) in [&holder, &empty].into_iter().zip(&reports) {
            let tenants = &broker.node.cluster.image.load().tenants;
            broker.node.replicas.partitions.usage.update(tenants, *round, &totals, 0);
        }
    };
    // These ids wait until both partitions are loaded.
    for id in ["b", "c"] {
        init(&holder, id).await.unwrap();
        init(&empty, id).await.unwrap();
    }
    heartbeats().await;
    let waiting = empty.call(5, &requests::init_producer_id("a.next", 1)).await;
    assert!(waiting.error_code.is_retriable(), "{waiting:?}");
    heartbeats().await;
    heartbeats().await;
    assert_eq!(init(&empty, "a.next").await, Ok(()));
    assert_eq!(ids(&holder).await, ["b", "c"].map(String::from).into());
}

/// The transactional ids after two measurements. Each acts on the totals of the previous one.
async fn ids(broker: &Broker) -> BTreeSet<String> {
    for _ in 0..2 {
        measure(&broker.node, Meter::TransactionalIds).await;
    }
    let listed = broker.call(2, &ListTransactionsRequest::default()).await.transaction_states;
    listed.into_iter().map(|it| it.transactional_id).collect()
}

async fn delete(broker: &Broker, user: &str, id: &str, idle_ms: &str) -> ErrorCode {
    let request = requests::set_config(TRANSACTIONAL_ID_RESOURCE, id, IDLE_MS_KEY, idle_ms);
    let client = broker.local_as(Principal::user(user), "SSL", ListenerRole::Broker);
    client.call(1, &request).await.responses[0].error_code
}

async fn init(broker: &Broker, id: &str) -> Result<(), ErrorCode> {
    let request = requests::init_producer_id(id, 1);
    with_retries(async || match broker.call(5, &request).await.error_code {
        ErrorCode::NONE => Ok(()),
        error => Err(error),
    })
    .await
}
