//! `barnabas status`.

mod connect;
mod links;
mod resource;

use std::time::Duration;

use clap::Args;
use futures::FutureExt;
use tokio::time::{Instant, sleep};

use crate::admin::health::{POLL_INTERVAL, kafka_status};
use crate::cluster::Cluster;
use crate::connection::ConnectionArguments;
use crate::error::Result;
use crate::output::watch::Watch;
use crate::output::{Format, Report};

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Status {
    /// Wait up to this many seconds for the cluster to become healthy.
    #[arg(long, value_name = "SECONDS", default_value_t = 0, hide_default_value = true)]
    #[arg(conflicts_with = "watch")]
    wait: u32,
    #[command(flatten)]
    watch: Watch,
}

pub(crate) async fn run(
    connection: &ConnectionArguments,
    status: Status,
    output: Format,
) -> Result<Report> {
    let cluster = connection.cluster().await?;
    let source = || collect(&cluster, connection, status.wait).boxed_local();
    status.watch.repeat(output, &source).await
}

async fn collect(cluster: &Cluster, connection: &ConnectionArguments, wait: u32) -> Result<Report> {
    let deadline = Instant::now() + Duration::from_secs(wait.into());
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        let report = Box::pin(kafka_status(cluster, left)).await?;
        let Some(kubernetes) = connection.in_kubernetes() else { return Ok(report) };
        let report = resource::add_to(report, kubernetes).await;
        if report.failures.is_empty() || Instant::now() >= deadline {
            let report = links::add_to(report, kubernetes).await;
            return Ok(connect::add_to(report, kubernetes).await);
        }
        sleep(POLL_INTERVAL).await;
    }
}
