//! Command-line arguments.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use clap::{Args, Parser, Subcommand};

use crate::lease::LeaseTimings;

/// Run Kafka clusters in Kubernetes.
#[derive(Debug, Parser)]
#[command(name = "barnabas-operator", version)]
pub(crate) struct Cli {
    /// The subcommand to run.
    #[command(subcommand)]
    pub command: Command,
}

/// The operator's subcommands.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Reconcile the Barnabas custom resources.
    Run(Box<Run>),
    /// Remove finalizers so that KafkaTopics, KafkaUsers and KafkaSchemas can be deleted. Run this
    /// after uninstalling the operator.
    ///
    /// Applies to every KafkaTopic with deletionPolicy: Delete and to every KafkaUser. Topics and
    /// users are retained in Kafka.
    ReleaseTopics(ReleaseTopics),
}

/// Options of `release-topics`.
#[derive(Clone, Debug, Args)]
pub(crate) struct ReleaseTopics {
    /// Comma-separated namespaces of the resources. Defaults to all namespaces.
    #[arg(long, env = "BARNABAS_NAMESPACES", value_delimiter = ',')]
    pub namespaces: Vec<String>,
    /// Name of the uninstalled operator's lease. No finalizers are removed while the lease is held.
    #[arg(long)]
    pub lease_name: Option<String>,
    /// Namespace of the lease. Defaults to the current namespace.
    #[arg(long, env = "POD_NAMESPACE")]
    pub lease_namespace: Option<String>,
}

/// Options of `run`. Each can also be set by an environment variable.
#[derive(Clone, Debug, Args)]
pub(crate) struct Run {
    /// Comma-separated namespaces to watch. Defaults to all namespaces.
    #[arg(long, env = "BARNABAS_NAMESPACES", value_delimiter = ',')]
    pub namespaces: Vec<String>,
    /// Additional comma-separated namespaces to watch for topics, users and schemas only. The
    /// operator needs no workload permissions in them.
    #[arg(
        long,
        env = "BARNABAS_TENANT_NAMESPACES",
        value_delimiter = ',',
        requires = "namespaces"
    )]
    pub tenant_namespaces: Vec<String>,
    /// Broker image for KafkaClusters that do not specify one.
    #[arg(long, env = "BARNABAS_BROKER_IMAGE", default_value = crate::BROKER_IMAGE)]
    pub broker_image: String,
    /// Worker image for KafkaConnects that do not specify one.
    #[arg(long, env = "BARNABAS_CONNECT_IMAGE", default_value = crate::CONNECT_IMAGE)]
    pub connect_image: String,
    /// Let the platform assign the pods' user and group IDs. Required on OpenShift, which
    /// rejects IDs outside the namespace's range.
    #[arg(long, env = "BARNABAS_ASSIGNED_USERS")]
    pub assigned_users: bool,
    /// The default of a KafkaCluster's rollout.clientDnsCacheSeconds.
    #[arg(long, env = "BARNABAS_CLIENT_DNS_CACHE_SECONDS", default_value_t = 60)]
    #[arg(value_parser = clap::value_parser!(i32).range(0..=3600))]
    pub client_dns_cache_seconds: i32,
    /// Address of /livez, /readyz and /metrics.
    #[arg(long, env = "BARNABAS_HTTP", default_value = "[::]:8080")]
    pub http: SocketAddr,
    /// Comma-separated namespaces that may read metrics even if a KafkaTenant selects them.
    #[arg(long, env = "BARNABAS_SCRAPER_NAMESPACES", value_delimiter = ',')]
    pub scraper_namespaces: Vec<String>,
    /// NetworkPolicy in the operator's namespace whose ingress rules are replaced by one that opens
    /// the operator's metrics to all but the tenants' namespaces.
    #[arg(long, env = "BARNABAS_METRICS_POLICY")]
    pub metrics_policy: Option<String>,
    /// Disable leader election. Only safe with a single operator instance.
    #[arg(long, env = "BARNABAS_NO_LEADER_ELECTION")]
    pub no_leader_election: bool,
    /// Namespace of the lease. Defaults to the operator's namespace.
    #[arg(long, env = "POD_NAMESPACE")]
    pub lease_namespace: Option<String>,
    /// Namespace the operator runs in. NetworkPolicies allow traffic from it to the replication
    /// port. Defaults to the ServiceAccount namespace, then `POD_NAMESPACE`.
    #[arg(long, env = "BARNABAS_POD_NAMESPACE")]
    pub pod_namespace: Option<String>,
    /// Kubernetes node the operator runs on. Brokers with the default image are scheduled on nodes
    /// of the same CPU architecture.
    #[arg(long, env = "NODE_NAME")]
    pub node_name: Option<String>,
    /// Name of the lease. Operators that share a lease elect one leader.
    #[arg(long, env = "BARNABAS_LEASE_NAME", default_value = "barnabas-operator")]
    pub lease_name: String,
    #[command(flatten)]
    pub lease_timings: LeaseTimings,
    /// Identity of this process in the lease and in Events. Defaults to the hostname.
    #[arg(long, env = "POD_NAME")]
    pub identity: Option<String>,
    /// Log as JSON, one object per line.
    #[arg(long, env = "BARNABAS_JSON_LOGS")]
    pub json: bool,
    /// Broker address template, with the placeholders {namespace} and {cluster}.
    #[arg(
        long,
        env = "BARNABAS_BROKER_ADDRESS",
        default_value = "{cluster}-brokers.{namespace}.svc:9091",
        hide = true
    )]
    pub broker_address: String,
}

impl Run {
    /// The namespaces whose topics, users and schemas are reconciled, each once; empty for all.
    #[must_use]
    pub(crate) fn watched_namespaces(&self) -> Vec<String> {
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
            Command::Run(options) => Some(*options),
            Command::ReleaseTopics(_) => None,
        }
    }

    #[test]
    fn watches_tenant_and_cluster_namespaces() {
        let both = options(&["--namespaces=kafka", "--tenant-namespaces=shop,kafka"]).unwrap();
        assert_eq!(both.namespaces, ["kafka"]);
        assert_eq!(both.watched_namespaces(), ["kafka", "shop"]);
        assert!(options(&[]).unwrap().watched_namespaces().is_empty());
        assert!(options(&["--tenant-namespaces=shop"]).is_none());
    }
}
