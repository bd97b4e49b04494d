//! Replication tasks: replica fetchers, ISR maintenance and repairs.

mod alter;
mod bootstrap;
mod durable;
mod failure;
mod fetch;
mod queries;
mod repair;
mod reset;
mod run;
mod stall;
mod throttle;
mod watch;

use std::sync::Arc;

use crate::node::Node;

/// Runs the broker's replication tasks. Drop the future before closing the logs.
pub async fn replicate(node: Arc<Node>) {
    tokio::join!(
        run::run(&node),
        alter::send(&node),
        watch::watch_followers(&node),
        repair::run(&node)
    );
}
