//! `kafka-broker-api-versions.sh`, `kafka-cluster.sh` and `kafka-metadata-quorum.sh`.

use barnabas_client::PeerAddress;
use barnabas_client::cluster::metadata_request;
use barnabas_wire::ApiKey;
use barnabas_wire::api::ApiVersionsRequest;
use barnabas_wire::api::api_versions::ApiVersion;
use barnabas_wire::api::describe_quorum::ReplicaState;
use clap::{Args, Subcommand};
use futures::future::join_all;

use super::session::Connection;
use crate::cluster::{Cluster, Metadata};
use crate::error::{Error, Rejection, Result};
use crate::output::Report;
use crate::text::printable;

#[derive(Debug, Subcommand)]
pub(super) enum ClusterCommand {
    /// Print the cluster ID.
    ClusterId {
        #[command(flatten)]
        connection: Connection,
        /// Same as --command-config.
        #[arg(short, long, value_name = "FILE", conflicts_with = "command_config")]
        config: Option<String>,
    },
}

#[derive(Debug, Args)]
pub(super) struct Quorum {
    #[command(flatten)]
    connection: Connection,
    /// Action to perform.
    #[arg(value_parser = ["describe"])]
    action: String,
    /// Show the leader, voters and observers.
    #[arg(long, required = true)]
    status: bool,
}

impl ClusterCommand {
    pub(super) async fn run(self) -> Result<Report> {
        let Self::ClusterId { mut connection, config } = self;
        connection.command_config = connection.command_config.or(config);
        let id = printable(&connection.connect().await?.id().await?);
        Ok(Report::default().with_text(format!("Cluster ID: {id}\n")))
    }
}

impl Quorum {
    pub(super) async fn run(&self) -> Result<Report> {
        let cluster = self.connection.connect().await?;
        let quorum = cluster.describe_quorum().await?;
        let quorum = quorum.ok_or_else(|| Error::Failed("the broker reports no quorum".into()))?;
        let ids = |nodes: &[ReplicaState]| {
            format!("{:?}", nodes.iter().map(|node| node.replica_id).collect::<Vec<_>>())
        };
        let fields = [
            ("ClusterId:", printable(&cluster.id().await?)),
            ("LeaderId:", quorum.leader_id.to_string()),
            ("LeaderEpoch:", quorum.leader_epoch.to_string()),
            ("HighWatermark:", quorum.high_watermark.to_string()),
            ("CurrentVoters:", ids(&quorum.current_voters)),
            ("CurrentObservers:", ids(&quorum.observers)),
        ];
        let lines = fields.map(|(name, value)| format!("{name:<24}{value}\n"));
        Ok(Report::default().with_text(lines.concat()))
    }
}

/// As in Apache Kafka, only an unreachable bootstrap server is a failure. Advertised addresses
/// are often unreachable from inside a container.
pub(super) async fn api_versions(connection: &Connection) -> Result<Report> {
    let cluster = connection.client().await?;
    let response = cluster.admin(metadata_request(Some(&[]))).await?;
    let metadata = Metadata::from(response.clone());
    let brokers = metadata.brokers.values().map(async |broker| {
        let PeerAddress { id, host, port } = broker;
        let entry = response.brokers.iter().find(|it| it.node_id == *id);
        let rack = entry.and_then(|it| it.rack.as_deref()).unwrap_or("null");
        let versions = versions(&cluster, broker).await.unwrap_or_else(|it| format!("ERROR: {it}"));
        format!("{}:{port} (id: {id} rack: {}) -> {versions}\n", printable(host), printable(rack))
    });
    Ok(Report::default().with_text(join_all(brokers).await.concat()))
}

async fn versions(cluster: &Cluster, broker: &PeerAddress) -> Result<String> {
    // Later versions only add features and the client's name.
    let response = cluster.send_in(broker, 0, 2, ApiVersionsRequest::default()).await?;
    Rejection::check("API versions", response.error_code, None)?;
    let line = |&ApiVersion { api_key, min_version, max_version }| {
        let name = ApiKey::try_from(api_key).map_or("UNKNOWN", ApiKey::name);
        format!("\t{name}({api_key}): {min_version} to {max_version}")
    };
    let lines: Vec<String> = response.api_keys.iter().map(line).collect();
    Ok(format!("(\n{}\n)", lines.join(",\n")))
}
