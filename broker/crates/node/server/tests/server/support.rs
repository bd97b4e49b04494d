//! Test fixtures: in-process nodes whose metadata is managed by a real controller.

mod broker;
mod client;
mod connection;
mod listener;
mod log;
mod offload;
mod page;
mod quorum;
pub(crate) mod records;
pub(crate) mod replica;
pub(crate) mod requests;
mod standalone;
pub(crate) mod usage;
mod wait;
pub(crate) mod wire;

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::LiveConfig;
use barnabas_net::Limits;
use barnabas_runtime::SystemClock;
use barnabas_runtime::network::TcpDialer;
use barnabas_security::acl::{AccessRules, SuperUsers};
use barnabas_server::access::StandardAuthorizer;
use barnabas_server::node::{Identity, NodeParts};

pub(crate) use broker::{Broker, Builder, dir_id};
pub(crate) use client::Client;
pub(crate) use connection::{LocalClient, connection, frame};
pub(crate) use listener::{listen, listen_with_tls};
pub(crate) use log::Log;
pub(crate) use offload::{Offloader, StoreMode};
pub(crate) use page::Page;
pub(crate) use quorum::{Quorum, TOKEN_SECRET};
pub(crate) use standalone::{StandaloneBroker, registration};
pub(crate) use wait::{SOON, poll, until};

/// Generous enough for a busy machine.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

/// Node 1 with Kafka's defaults and delegation tokens, and without log directories.
pub(crate) fn parts() -> NodeParts {
    NodeParts {
        identity: Identity { node_id: 1, cluster_id: "cluster".into() },
        clock: Arc::new(SystemClock::default()),
        limits: Limits::default(),
        config: LiveConfig::from_iter(&[("delegation.token.secret.key", TOKEN_SECRET)]),
        dirs: Vec::new(),
        absent_dirs: Vec::new(),
        replica_lag_time_max_ms: 30_000,
        fetch_session_slots: 10,
        inter_broker_listener: "PLAINTEXT".to_owned(),
        dialer: Arc::new(TcpDialer),
    }
}

/// An authorizer that allows nothing without ACLs.
pub(crate) fn deny_by_default() -> Arc<StandardAuthorizer> {
    Arc::new(StandardAuthorizer::new(AccessRules::new(SuperUsers::default(), false)))
}
