//! Replication between brokers: followers fetch, leaders keep the in-sync replicas.

mod alter;
mod failure;
mod fetch;
mod reset;
mod run;
mod stall;
mod throttle;
mod watch;

use std::sync::Arc;

use crate::node::Node;

/// Does the broker's share of replication for as long as it is polled: to be dropped before the
/// logs are closed.
pub async fn replicate(node: Arc<Node>) {
    tokio::join!(run::run(&node), alter::send(&node), watch::watch_followers(&node));
}
