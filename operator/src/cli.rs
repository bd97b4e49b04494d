//! The command line.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use clap::{Args, Parser, Subcommand};

/// Runs Kafka clusters in Kubernetes.
#[derive(Debug, Parser)]
#[command(name = "barnabas-operator", version)]
pub struct Cli {
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

/// What to do.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Reconciles KafkaCluster, KafkaTopic and KafkaUser resources.
    Run(Run),
    /// Lets KafkaTopics and KafkaUsers go without an operator: run it after the operator was
    /// removed for good.
    ///
    /// Takes the finalizer off every KafkaTopic with deletionPolicy: Delete, and off every
    /// KafkaUser. Topics and users in Kafka stay.
    ReleaseTopics(ReleaseTopics),
}

/// Which topics and users to release.
#[derive(Clone, Debug, Args)]
pub struct ReleaseTopics {
    /// Namespaces of the resources, separated by commas; all, if none is given.
    #[arg(long, env = "BARNABAS_NAMESPACES", value_delimiter = ',')]
    pub namespaces: Vec<String>,
    /// Name of the lease of the operator that was removed: as long as one holds it, nothing is
    /// released.
    #[arg(long)]
    pub lease_name: Option<String>,
    /// Namespace of that lease, by default the one that this runs in.
    #[arg(long, env = "POD_NAMESPACE")]
    pub lease_namespace: Option<String>,
}

/// How to run. Each option can be an environment variable.
#[derive(Clone, Debug, Args)]
pub struct Run {
    /// Namespaces to look after, separated by commas; all, if none is given.
    #[arg(long, env = "BARNABAS_NAMESPACES", value_delimiter = ',')]
    pub namespaces: Vec<String>,
    /// Further namespaces that hold only KafkaTopics and KafkaUsers, separated by commas. The
    /// operator runs no KafkaClusters there, and needs no permissions for workloads.
    #[arg(
        long,
        env = "BARNABAS_TENANT_NAMESPACES",
        value_delimiter = ',',
        requires = "namespaces"
    )]
    pub tenant_namespaces: Vec<String>,
    /// Image of brokers whose KafkaCluster names none.
    #[arg(long, env = "BARNABAS_BROKER_IMAGE", default_value = crate::BROKER_IMAGE)]
    pub broker_image: String,
    /// Leaves it to Kubernetes as which user and group brokers run: for OpenShift, which has some
    /// for each namespace and refuses others.
    #[arg(long, env = "BARNABAS_ASSIGNED_USERS")]
    pub assigned_users: bool,
    /// Address of /livez, /readyz and /metrics.
    #[arg(long, env = "BARNABAS_HTTP", default_value = "[::]:8080")]
    pub http: SocketAddr,
    /// Acts without holding a lease: only where no second operator can run.
    #[arg(long, env = "BARNABAS_NO_LEADER_ELECTION")]
    pub no_leader_election: bool,
    /// Namespace of the lease, by default the one that the operator runs in.
    #[arg(long, env = "POD_NAMESPACE")]
    pub lease_namespace: Option<String>,
    /// Namespace of the operator's pods, which the NetworkPolicies of clusters admit to the
    /// replication port. By default that of the mounted ServiceAccount, or else `POD_NAMESPACE`.
    #[arg(long, env = "BARNABAS_POD_NAMESPACE")]
    pub pod_namespace: Option<String>,
    /// Name of the lease. Operators with the same one take turns.
    #[arg(long, env = "BARNABAS_LEASE_NAME", default_value = "barnabas-operator")]
    pub lease_name: String,
    /// Name of this process in the lease and in Events, by default the host's.
    #[arg(long, env = "POD_NAME")]
    pub identity: Option<String>,
    /// Logs as JSON, one object a line.
    #[arg(long, env = "BARNABAS_JSON_LOGS")]
    pub json: bool,
    /// Where brokers answer the operator, with {namespace} and {cluster} to fill in.
    #[arg(
        long,
        env = "BARNABAS_BROKER_ADDRESS",
        default_value = "{cluster}-brokers.{namespace}.svc:9091",
        hide = true
    )]
    pub broker_address: String,
}

impl Run {
    /// The namespaces whose KafkaTopics and KafkaUsers are reconciled, each once; empty for all.
    #[must_use]
    pub fn watched_namespaces(&self) -> Vec<String> {
        if self.namespaces.is_empty() {
            return Vec::new();
        }
        let all: BTreeSet<&String> =
            self.namespaces.iter().chain(&self.tenant_namespaces).collect();
        all.into_iter().cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(arguments: &[&str]) -> Option<Run> {
        let all = ["barnabas-operator", "run"].iter().chain(arguments);
        match Cli::try_parse_from(all).ok()?.command {
            Command::Run(options) => Some(options),
            Command::ReleaseTopics(_) => None,
        }
    }

    #[test]
    fn tenant_namespaces_are_watched_beside_those_with_clusters() {
        let both = options(&["--namespaces=kafka", "--tenant-namespaces=shop,kafka"]).unwrap();
        assert_eq!(both.namespaces, ["kafka"]);
        assert_eq!(both.watched_namespaces(), ["kafka", "shop"]);
        assert!(options(&[]).unwrap().watched_namespaces().is_empty());
        assert!(options(&["--tenant-namespaces=shop"]).is_none());
    }
}
