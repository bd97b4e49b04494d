//! Command-line arguments.

use std::convert::Infallible;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use barnabas_console::Action;
use barnabas_security::sasl::Secret;
use barnabas_wire::Uuid;
use clap::{Args, Parser, Subcommand, ValueEnum};

/// A Kafka broker and controller without the JVM.
#[derive(Debug, Parser)]
#[command(name = "barnabas-broker", version, arg_required_else_help = true)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Command,
    #[command(flatten)]
    pub(crate) log: LogArguments,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run a node until SIGTERM or SIGINT.
    ///
    /// The log directories must be formatted. Run `format` first, or pass --cluster-id.
    Run(RunArguments),
    /// Format a node's log directories.
    ///
    /// Writes meta.properties and bootstrap.checkpoint, like `kafka-storage.sh format`.
    Format(FormatArguments),
    /// Run a single-node development broker that needs no configuration.
    Dev(DevArguments),
    /// Run a node configured by KAFKA_* environment variables, like the apache/kafka image.
    Container(ContainerArguments),
    /// Write the container's settings to server.properties, and format its log directories.
    #[command(hide = true)]
    ContainerSetup(SetupArguments),
    /// Check whether Barnabas can replace the Apache Kafka node that runs on this machine.
    ///
    /// Reads the properties, the key stores and the node's replica of the metadata log, and changes
    /// nothing. Use Kafka's user, working directory and KAFKA_OPTS. Exits with 3 on blockers.
    Preflight(PreflightArguments),
    /// Check that the bucket works with the barnabas.bucket.* settings.
    ///
    /// Writes, reads, lists and deletes one small object, and verifies conditional writes.
    CheckBucket(CheckBucketArguments),
    /// Succeed if this release supports a feature level. The operator of 0.5.0 runs it.
    #[command(hide = true)]
    CheckFeature {
        #[arg(value_parser = ["barnabas.extensions.version=1", "barnabas.extensions.version=2"])]
        level: String,
    },
    /// Give up the objects in the bucket of a topic that the brokers report as unknown.
    ///
    /// Records the topic's deletion, after which the brokers delete its objects. Has no effect on a
    /// topic that exists.
    PurgeTopic(PurgeTopicArguments),
    /// Give up the backups whose topic list is missing or corrupt.
    ///
    /// Such backups cannot be restored, and stop all deletions from the bucket. Other backups stay.
    PurgeUnreadableBackups {
        #[command(flatten)]
        bucket: CheckBucketArguments,
        /// Give up this backup instead, whether or not it is damaged, and the backups of rewound
        /// topics that are from it.
        #[arg(long, value_name = "NUMBER")]
        generation: Option<u64>,
        /// Only print the backups that would be removed.
        #[arg(long)]
        dry_run: bool,
    },
    /// Print a random UUID for use as a cluster or directory ID.
    RandomUuid,
    /// Print the version.
    Version,
}

#[derive(Debug, Args)]
pub(crate) struct ConfigSource {
    /// Kafka properties file (see docs/standalone/run.md).
    #[arg(short = 'c', long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// Override a property from the file. Can be repeated.
    #[arg(long = "override", value_name = "NAME=VALUE")]
    pub(crate) overrides: Vec<String>,
    /// Log unknown properties instead of rejecting them.
    #[arg(long)]
    pub(crate) ignore_unknown: bool,
    /// Default log.dirs as `container` does. For the drop-in image's scripts.
    #[arg(long, hide = true)]
    pub(crate) in_container: bool,
}

#[derive(Debug, Args)]
pub(crate) struct RunArguments {
    #[command(flatten)]
    pub(crate) source: ConfigSource,
    /// Cluster ID. Empty log directories are formatted with this ID, and directories of another
    /// cluster are rejected.
    #[arg(long, value_name = "ID")]
    pub(crate) cluster_id: Option<String>,
    /// Format no log directory that has the data of another node beside it.
    #[arg(long)]
    pub(crate) exclusive_volume: bool,
    #[command(flatten)]
    pub(crate) voters: VoterArguments,
    /// When formatting, use the feature levels of this Apache Kafka release, such as 4.3. Defaults
    /// to the latest.
    #[arg(long, env = "BARNABAS_RELEASE_VERSION", value_name = "VERSION")]
    pub(crate) release_version: Option<String>,
    /// Sets barnabas.hold.token. For the operator.
    #[arg(long, env = "BARNABAS_HOLD_TOKEN", hide = true)]
    pub(crate) hold_token: Option<String>,
    /// Cancels a hold token of the same value.
    #[arg(long, env = "BARNABAS_RELEASED_TOKEN", hide = true)]
    pub(crate) released_token: Option<String>,
    /// The KafkaCluster's anonymousAccess. For the operator.
    #[arg(long, env = "BARNABAS_ANONYMOUS_ACCESS", hide = true, value_parser = ["Limited", "Full"])]
    pub(crate) anonymous_access: Option<String>,
    /// Read broker.rack from this file (`-` in the file means no rack). Startup waits up to 60
    /// seconds for content. Can be repeated; the first non-empty file is used.
    #[arg(long = "rack-file", value_name = "FILE")]
    pub(crate) rack_files: Vec<PathBuf>,
    /// Read advertised.listeners from this file. Startup waits up to 60 seconds for content, then
    /// falls back to the configured value.
    #[arg(long = "advertised-file", value_name = "FILE")]
    pub(crate) advertised_file: Option<PathBuf>,
    /// Address for /livez, /readyz and /metrics. Overrides barnabas.http.listener.
    #[arg(long, value_name = "ADDRESS:PORT")]
    pub(crate) http: Option<SocketAddr>,
}

#[derive(Debug, Args)]
pub(crate) struct PreflightArguments {
    #[command(flatten)]
    pub(crate) source: ConfigSource,
    /// Format of the report.
    #[arg(short = 'o', long, value_enum, default_value = "text")]
    pub(crate) output: ReportFormat,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum ReportFormat {
    /// Human-readable text.
    Text,
    /// One JSON object, with all affected resources.
    Json,
}

#[derive(Debug, Args)]
pub(crate) struct CheckBucketArguments {
    /// Kafka properties file. Only the bucket settings are required.
    #[arg(short = 'c', long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Set or override a property. Can be repeated.
    #[arg(long = "override", value_name = "NAME=VALUE")]
    pub(crate) overrides: Vec<String>,
    /// Fail if the prefix belongs to a cluster with another ID.
    #[arg(long, value_name = "ID")]
    pub(crate) cluster_id: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct PurgeTopicArguments {
    #[command(flatten)]
    pub(crate) bucket: CheckBucketArguments,
    /// The topic's ID, from the brokers' log or backup status.
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    pub(crate) topic_id: Uuid,
}

/// The initial voters of a dynamic quorum. Not allowed with static voters.
#[derive(Clone, Debug, Default, Args)]
#[group(multiple = false)]
pub(crate) struct VoterArguments {
    /// When formatting, make this controller the only voter.
    #[arg(short = 's', long)]
    pub(crate) standalone: bool,
    /// When formatting, set the initial voters: ID@HOST:PORT:DIRECTORY-ID,... Use the same list on
    /// every node. An empty list sets no initial voters.
    #[arg(short = 'I', long, value_name = "VOTERS", value_delimiter = ',')]
    pub(crate) initial_controllers: Vec<String>,
    /// When formatting, set no initial voters. Use this to join an existing quorum.
    #[arg(short = 'N', long)]
    pub(crate) no_initial_controllers: bool,
}

impl VoterArguments {
    /// Whether none of the options is given.
    pub(crate) fn is_empty(&self) -> bool {
        !self.standalone && !self.no_initial_controllers && self.initial_controllers.is_empty()
    }
}

#[derive(Debug, Args)]
pub(crate) struct FormatArguments {
    #[command(flatten)]
    pub(crate) source: ConfigSource,
    /// Cluster ID, the same on all nodes. Generate it with `random-uuid`.
    #[arg(short = 't', long, value_name = "ID")]
    pub(crate) cluster_id: String,
    #[command(flatten)]
    pub(crate) voters: VoterArguments,
    #[command(flatten)]
    pub(crate) bootstrap: BootstrapArguments,
    /// Skip log directories that are already formatted for this cluster and node. --add-scram does
    /// not apply to them.
    #[arg(short = 'g', long)]
    pub(crate) ignore_formatted: bool,
}

/// The feature levels and users that a new cluster starts with.
#[derive(Debug, Default, Args)]
pub(crate) struct BootstrapArguments {
    /// Apache Kafka release that sets the initial feature levels, such as 4.1 or 4.1-IV1. Defaults
    /// to the latest.
    #[arg(short = 'r', long, value_name = "VERSION")]
    pub(crate) release_version: Option<String>,
    /// Initial level of a feature, such as group.version=1. Can be repeated.
    #[arg(short = 'f', long = "feature", value_name = "NAME=LEVEL")]
    pub(crate) features: Vec<String>,
    /// Add a SCRAM credential, such as SCRAM-SHA-256=[name=alice,password=…]. Also accepts
    /// saltedpassword, salt and iterations. Can be repeated. The value is visible to other users of
    /// this machine.
    #[arg(short = 'S', long, value_name = "CREDENTIAL", value_parser = secret)]
    pub(crate) add_scram: Vec<Secret>,
}

#[derive(Debug, Args)]
pub(crate) struct ContainerArguments {
    #[command(flatten)]
    pub(crate) voters: VoterArguments,
}

/// The options of `KafkaDockerWrapper setup`.
#[derive(Debug, Args)]
pub(crate) struct SetupArguments {
    /// Only the image's own directory is supported.
    #[arg(short = 'D', long = "default-configs-dir", value_parser = ["/etc/kafka/docker"])]
    _defaults: Option<String>,
    /// Only the image's own directory is supported.
    #[arg(short = 'M', long = "mounted-configs-dir", value_parser = ["/mnt/shared/config"])]
    _mounted: Option<String>,
    /// Where to write server.properties.
    #[arg(short = 'F', long, value_name = "DIR")]
    pub(crate) final_configs_dir: PathBuf,
}

fn secret(text: &str) -> Result<Secret, Infallible> {
    Ok(Secret::new(text))
}

#[derive(Debug, Args)]
pub(crate) struct DevArguments {
    /// Data directory. Created if it does not exist.
    #[arg(long, value_name = "DIRECTORY", default_value = "barnabas-data")]
    pub(crate) dir: PathBuf,
    /// Address to listen on. With 0.0.0.0, as in a container, the broker advertises localhost.
    #[arg(long, value_name = "ADDRESS", default_value_t = IpAddr::V4(Ipv4Addr::LOCALHOST))]
    pub(crate) listen: IpAddr,
    /// Broker port. Use 0 to pick a free port.
    #[arg(long, default_value_t = 9092)]
    pub(crate) port: u16,
    /// Address for /livez, /readyz and /metrics. Disabled by default.
    #[arg(long, value_name = "ADDRESS:PORT")]
    pub(crate) http: Option<SocketAddr>,
    /// Port of the local web UI. Defaults to 9080, or to a free port if 9080 is in use.
    #[arg(long, value_name = "PORT")]
    pub(crate) page_port: Option<u16>,
    /// Actions to enable in the web UI, separated by commas: produce, resend, reset-offsets,
    /// create-topic. The UI is read-only by default.
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    pub(crate) page_actions: Vec<Action>,
    #[command(flatten)]
    pub(crate) apis: DevApiArguments,
    /// Override a property. Can be repeated.
    #[arg(long = "override", value_name = "NAME=VALUE")]
    pub(crate) overrides: Vec<String>,
}

#[derive(Debug, Default, Args)]
pub(crate) struct DevApiArguments {
    /// Also serve the Schema Registry and the REST proxy.
    #[arg(long)]
    pub(crate) registry: bool,
    /// Schema Registry port. Use 0 to pick a free port.
    #[arg(long, value_name = "PORT", default_value_t = 8081, requires = "registry")]
    pub(crate) registry_port: u16,
    /// REST proxy port. Use 0 to pick a free port.
    #[arg(long, value_name = "PORT", default_value_t = 8082, requires = "registry")]
    pub(crate) rest_port: u16,
}

#[derive(Debug, Args)]
pub(crate) struct LogArguments {
    /// Log filter: a level, or per-target levels such as `warn,barnabas_server=debug`. Logs are
    /// written to standard error.
    #[arg(long, global = true, env = "BARNABAS_LOG", value_name = "FILTER")]
    #[arg(default_value = "warn,barnabas_broker=info,barnabas_server::audit=info,\
                           barnabas_server::cluster_events=info,barnabas_server::tls=info,\
                           barnabas_backups::retention=info")]
    pub(crate) log: String,
    /// Log format. Defaults to text on a terminal, and to JSON otherwise.
    #[arg(long, global = true, env = "BARNABAS_LOG_FORMAT", value_name = "FORMAT")]
    pub(crate) log_format: Option<LogFormat>,
    /// With `run` and `container`, print Apache Kafka's startup messages to standard output once
    /// the node is serving. Testcontainers waits for them.
    #[arg(long, global = true)]
    pub(crate) announce_ready: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogFormat {
    /// Human-readable text.
    Text,
    /// One JSON object per line.
    Json,
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn clap_definition_is_valid() {
        Cli::command().debug_assert();
    }

    #[test]
    fn parses_arguments_passed_by_operator() {
        let cli = Cli::try_parse_from([
            "barnabas-broker",
            "run",
            "--config",
            "/etc/barnabas/server.properties",
            "--cluster-id",
            "4L6g3nShT-eMCtK--X86sw",
            "--override",
            "node.id=3",
            "--override",
            "advertised.listeners=A://h:1,B://h:2",
            "--advertised-file",
            "/etc/barnabas-addresses/advertised.listeners",
            "--http",
            "0.0.0.0:8080",
        ]);
        let Ok(Cli { command: Command::Run(run), .. }) = cli else { panic!("{cli:?}") };
        assert_eq!(run.source.overrides.len(), 2);
        assert!(run.advertised_file.is_some());
        assert_eq!(run.http, Some(SocketAddr::from(([0, 0, 0, 0], 8080))));
    }
}
