//! A tenant's limits on groups and transactional ids.

use barnabas_metadata::tenant::Limit;
use barnabas_metadata::usage::Meter;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::DeleteGroupsRequest;

use super::broker::{self, TOPIC};
use super::client::{commit, join, join_request, wait_until_loaded};
use super::producers::{coordinate_transactions, with_retries};
use crate::support::usage::{measure, tenant};
use crate::support::{Broker, requests};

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

async fn init(broker: &Broker, id: &str) -> Result<(), ErrorCode> {
    let request = requests::init_producer_id(id, 60_000);
    with_retries(async || match broker.call(5, &request).await.error_code {
        ErrorCode::NONE => Ok(()),
        error => Err(error),
    })
    .await
}
