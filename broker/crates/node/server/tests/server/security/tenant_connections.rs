//! A tenant's connection limit on listeners with authentication.

use std::path::Path;
use std::sync::atomic::Ordering;

use barnabas_metadata::tenant::{Limit, Tenant};
use barnabas_net::ListenerRole;
use barnabas_security::Principal;
use barnabas_security::sasl::Mechanism;
use barnabas_server::config::{BrokerConfig, Settings};

use super::broker;
use super::sasl::CONFIG;
use crate::support::deny_by_default;

#[tokio::test]
async fn connection_counts_for_tenant_once_authenticated() {
    let config = BrokerConfig::new(Settings::parse(CONFIG, Path::new("f")).unwrap()).unwrap();
    let tenant = Tenant {
        name: "shop".into(),
        principals: vec!["User:alice".into()],
        limits: [(Limit::Connections, 1)].into(),
        ..Tenant::default()
    };
    let metadata = [tenant.record()];
    let broker = broker::start_with(&metadata, |node| {
        node.security.sasl = config.sasl;
        node.security.authorizer = deny_by_default();
    });
    let broker = broker.await;
    let [first, second] = [(); 2].map(|()| broker.local("CLIENTS", ListenerRole::Broker));
    first.authenticate(Mechanism::Plain, "alice", "pencil").await.unwrap();
    let counters = broker.node.monitoring.metrics.tenants.get("shop").unwrap();
    assert!(counters.received_bytes.load(Ordering::Relaxed) > 0, "the exchange should count");
    let error = second.authenticate(Mechanism::Plain, "alice", "pencil").await.unwrap_err();
    assert!(error.to_string().contains("limit of 1 connections"), "{error}");
    let certified = Principal::user("alice");
    assert!(broker.local_as(certified, "TLS", ListenerRole::Broker).0.admit().is_err());
}
