//! The command line.

use std::convert::Infallible;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use barnabas_security::sasl::Secret;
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
    /// Runs a node until SIGTERM or SIGINT.
    ///
    /// The log directories must be formatted: by `format`, or here when --cluster-id is given.
    Run(RunArguments),
    /// Prepares the log directories of a node for a cluster.
    ///
    /// Writes meta.properties and bootstrap.checkpoint, as `kafka-storage.sh format` does.
    Format(FormatArguments),
    /// Runs a broker for development; no configuration is needed.
    Dev(DevArguments),
    /// Runs a node in a container, configured by KAFKA_... variables as the image apache/kafka is.
    Container(ContainerArguments),
    /// Prints a new id, for a cluster or a directory.
    RandomUuid,
    /// Prints the version.
    Version,
}

#[derive(Debug, Args)]
pub(crate) struct Source {
    /// The properties file, with Kafka's names (docs/configuration.md).
    #[arg(short = 'c', long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// Sets one property over the file; can be repeated.
    #[arg(long = "override", value_name = "NAME=VALUE")]
    pub(crate) overrides: Vec<String>,
    /// Logs properties that no config has the name of, instead of refusing them.
    #[arg(long)]
    pub(crate) ignore_unknown: bool,
}

#[derive(Debug, Args)]
pub(crate) struct RunArguments {
    #[command(flatten)]
    pub(crate) source: Source,
    /// The cluster that the node belongs to: empty log directories are formatted for it, those of
    /// another cluster are refused.
    #[arg(long, value_name = "ID")]
    pub(crate) cluster_id: Option<String>,
    #[command(flatten)]
    pub(crate) voters: VoterArguments,
    /// A file that somebody writes the broker's rack into once it is known (`-` for none): the
    /// start waits a minute for it. Can be repeated; the first that has text counts.
    #[arg(long = "rack-file", value_name = "FILE")]
    pub(crate) rack_files: Vec<PathBuf>,
    /// A file that somebody writes advertised.listeners into once the addresses are known: the
    /// start waits a minute for it, and then does with what is configured.
    #[arg(long = "advertised-file", value_name = "FILE")]
    pub(crate) advertised_file: Option<PathBuf>,
    /// Address of /livez, /readyz and /metrics; the same as barnabas.http.listener.
    #[arg(long, value_name = "ADDRESS:PORT")]
    pub(crate) http: Option<SocketAddr>,
}

/// Who votes first in a dynamic quorum; nothing of it for static voters.
#[derive(Clone, Debug, Default, Args)]
#[group(multiple = false)]
pub(crate) struct VoterArguments {
    /// Empty directories: this controller is the only voter.
    #[arg(short = 's', long)]
    pub(crate) standalone: bool,
    /// Empty directories: these controllers are the voters, as ID@HOST:PORT:DIRECTORY-ID,... The
    /// same on every node. An empty list is none.
    #[arg(short = 'I', long, value_name = "VOTERS", value_delimiter = ',')]
    pub(crate) initial_controllers: Vec<String>,
    /// Empty directories: the voters are those of the running quorum, which this controller may
    /// join.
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
    pub(crate) source: Source,
    /// Id of the cluster, the same for all its nodes, as `random-uuid` prints one.
    #[arg(short = 't', long, value_name = "ID")]
    pub(crate) cluster_id: String,
    #[command(flatten)]
    pub(crate) voters: VoterArguments,
    #[command(flatten)]
    pub(crate) bootstrap: BootstrapArguments,
    /// Leaves log directories alone that are formatted for this cluster and node already. They get
    /// no users either.
    #[arg(short = 'g', long)]
    pub(crate) ignore_formatted: bool,
}

/// The feature levels and users that a new cluster starts with.
#[derive(Debug, Default, Args)]
pub(crate) struct BootstrapArguments {
    /// The Apache Kafka release whose feature levels the cluster starts with, as 4.1 or 4.1-IV1.
    /// The default is the latest.
    #[arg(short = 'r', long, value_name = "VERSION")]
    pub(crate) release_version: Option<String>,
    /// The initial level of one feature, as group.version=1; can be repeated.
    #[arg(short = 'f', long = "feature", value_name = "NAME=LEVEL")]
    pub(crate) features: Vec<String>,
    /// A user of the new cluster, as SCRAM-SHA-256=[name=alice,password=…], or with
    /// saltedpassword, salt and iterations; can be repeated. Others on the machine can see what
    /// is typed here.
    #[arg(short = 'S', long, value_name = "CREDENTIAL", value_parser = secret)]
    pub(crate) add_scram: Vec<Secret>,
}

#[derive(Debug, Args)]
pub(crate) struct ContainerArguments {
    #[command(flatten)]
    pub(crate) voters: VoterArguments,
}

fn secret(text: &str) -> Result<Secret, Infallible> {
    Ok(Secret::new(text))
}

#[derive(Debug, Args)]
pub(crate) struct DevArguments {
    /// Where the data is kept; created if it does not exist.
    #[arg(long, value_name = "DIRECTORY", default_value = "barnabas-data")]
    pub(crate) dir: PathBuf,
    /// Address to listen on. With 0.0.0.0, as in a container, clients are told to use localhost.
    #[arg(long, value_name = "ADDRESS", default_value_t = IpAddr::V4(Ipv4Addr::LOCALHOST))]
    pub(crate) listen: IpAddr,
    /// Port of the broker; 0 takes a free one.
    #[arg(long, default_value_t = 9092)]
    pub(crate) port: u16,
    /// Address of /livez, /readyz and /metrics; none if absent.
    #[arg(long, value_name = "ADDRESS:PORT")]
    pub(crate) http: Option<SocketAddr>,
    /// Port of the page with topics, records and groups, for browsers on this machine. Without it
    /// 9080 or, if that is taken, a free one.
    #[arg(long, value_name = "PORT")]
    pub(crate) page_port: Option<u16>,
    /// Sets one property; can be repeated.
    #[arg(long = "override", value_name = "NAME=VALUE")]
    pub(crate) overrides: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct LogArguments {
    /// What is logged to standard error: a level, or targets with levels as in
    /// `warn,barnabas_server=debug`.
    #[arg(long, global = true, env = "BARNABAS_LOG", value_name = "FILTER")]
    #[arg(default_value = "warn,barnabas_broker=info,barnabas_server::audit=info,\
                           barnabas_server::cluster_events=info,barnabas_server::tls=info")]
    pub(crate) log: String,
    /// How it is logged; text on a terminal, JSON otherwise.
    #[arg(long, global = true, env = "BARNABAS_LOG_FORMAT", value_name = "FORMAT")]
    pub(crate) log_format: Option<LogFormat>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogFormat {
    /// Lines for people.
    Text,
    /// One JSON object a line.
    Json,
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        Cli::command().debug_assert();
    }

    #[test]
    fn the_operator_s_command_line_is_understood() {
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
