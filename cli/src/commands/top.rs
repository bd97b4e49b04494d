//! `barnabas top`: ranks topics by throughput or size, groups by lag, clients by traffic, and
//! tenants by usage.

mod clients;
mod tenants;
mod topics;

use std::time::Duration;

use clap::{Args, Subcommand};
use futures::FutureExt;

use self::clients::Clients;
use self::tenants::Tenants;
use self::topics::Topics;
use crate::admin::lag;
use crate::connection::ConnectionArguments;
use crate::error::Result;
use crate::output::watch::Watch;
use crate::output::{Format, Report};

#[derive(Debug, Subcommand)]
pub(crate) enum TopCommand {
    /// List topics by produce rate or size, highest first.
    ///
    /// Sizes count one replica. BYTES are the retained records, wherever they are. LOCAL-BYTES on
    /// the leaders' volumes and REMOTE-BYTES in the bucket can overlap. Apache Kafka reports
    /// neither remote bytes nor byte rates; a dash means unknown.
    Topics(Topics),
    /// List groups by lag, highest first.
    Groups(Sampling),
    /// List the clients of a Barnabas cluster by traffic or request time, highest first.
    ///
    /// Each row sums one user, client ID and address over all brokers, for at most 20 seconds. A
    /// request percentage of 100 is one busy thread. You see your own clients and those of your
    /// tenant, or all with DescribeConfigs on the cluster.
    Clients(Clients),
    /// List tenants by usage relative to their limits, highest first.
    ///
    /// Reads KafkaTenants, unless --bootstrap, --properties or --profile selects the cluster.
    Tenants(Tenants),
}

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Sampling {
    /// Sampling interval in seconds.
    #[arg(long, default_value_t = 2)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=3600))]
    seconds: u32,
    /// Maximum number of rows.
    #[arg(short, long, value_name = "COUNT", default_value_t = 10)]
    max: usize,
    #[command(flatten)]
    watch: Watch,
}

impl Sampling {
    fn interval(self) -> Duration {
        Duration::from_secs(self.seconds.into())
    }
}

pub(crate) async fn run(
    connection: &ConnectionArguments,
    command: &TopCommand,
    output: Format,
) -> Result<Report> {
    match command {
        TopCommand::Topics(it) => {
            let cluster = connection.cluster().await?;
            it.sampling.watch.repeat(output, &|| topics::run(&cluster, *it).boxed_local()).await
        }
        TopCommand::Groups(sampling) => {
            let cluster = connection.cluster().await?;
            let rank = || lag::ranking(&cluster, sampling.interval(), sampling.max).boxed_local();
            sampling.watch.repeat(output, &rank).await
        }
        TopCommand::Clients(it) => {
            let cluster = connection.cluster().await?;
            it.sampling.watch.repeat(output, &|| clients::run(&cluster, *it).boxed_local()).await
        }
        TopCommand::Tenants(tenants) => Box::pin(tenants::run(connection, *tenants, output)).await,
    }
}
