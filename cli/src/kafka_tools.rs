//! A subset of Apache Kafka's tools, for the health checks and init containers of the drop-in
//! image. The binary acts as a tool when it is invoked by that tool's name.

mod acls;
mod clients;
mod cluster_info;
mod configs;
mod consumer;
mod groups;
mod offsets;
mod producer;
mod session;
mod topics;

use std::ffi::OsString;
use std::path::Path;

use clap::Parser;
use clap::error::ErrorKind;

use crate::error::{Error, Result};
use crate::output::Report;

const SUBSET: &str = "This image implements a subset of Apache Kafka's tools, and --help lists a \
    tool's options. For anything else, use `barnabas`, or the tool in the apache/kafka image.";

#[derive(Debug, Parser)]
#[command(multicall = true)]
enum Tool {
    /// List, add or remove ACLs.
    #[command(name = "kafka-acls")]
    Acls(acls::Acls),
    /// Print the API versions that each broker supports.
    #[command(name = "kafka-broker-api-versions")]
    ApiVersions(session::Connection),
    /// Print the cluster ID.
    #[command(name = "kafka-cluster", subcommand)]
    Cluster(cluster_info::ClusterCommand),
    /// Describe or alter the configs, quotas or SCRAM credentials of a resource.
    #[command(name = "kafka-configs")]
    Configs(configs::Configs),
    /// Print the records of a topic.
    #[command(name = "kafka-console-consumer")]
    Consumer(consumer::Consumer),
    /// Produce records from stdin, one per line.
    #[command(name = "kafka-console-producer")]
    Producer(producer::Producer),
    /// List, describe or delete groups, or change their offsets.
    #[command(name = "kafka-consumer-groups")]
    Groups(groups::Groups),
    /// Print the offsets of partitions.
    #[command(name = "kafka-get-offsets")]
    Offsets(offsets::GetOffsets),
    /// Describe the metadata quorum.
    #[command(name = "kafka-metadata-quorum")]
    Quorum(cluster_info::Quorum),
    /// List, create, describe, alter or delete topics.
    #[command(name = "kafka-topics")]
    Topics(topics::Topics),
}

/// Whether the program is named `kafka-*.sh`.
pub(crate) fn is_invoked(words: &[OsString]) -> bool {
    let name = words.first().and_then(|program| Path::new(program).file_name()?.to_str());
    name.is_some_and(|name| name.starts_with("kafka-") && name.ends_with(".sh"))
}

/// Runs the tool that the first word names.
pub(crate) async fn run(words: &[OsString]) -> Result<Report> {
    if words.iter().any(|word| word == "--version") {
        let version = concat!(env!("CARGO_PKG_VERSION"), " (Barnabas)\n");
        return Ok(Report::default().with_text(version.to_owned()));
    }
    let tool = match Tool::try_parse_from(words) {
        Ok(tool) => tool,
        Err(error) => return help_or_error(&error),
    };
    match tool {
        Tool::Acls(acls) => Box::pin(acls.run()).await,
        Tool::ApiVersions(connection) => cluster_info::api_versions(&connection).await,
        Tool::Cluster(command) => command.run().await,
        Tool::Configs(configs) => Box::pin(configs.run()).await,
        Tool::Consumer(consumer) => Box::pin(consumer.run()).await,
        Tool::Producer(producer) => producer.run().await,
        Tool::Groups(groups) => Box::pin(groups.run()).await,
        Tool::Offsets(offsets) => Box::pin(offsets.run()).await,
        Tool::Quorum(quorum) => quorum.run().await,
        Tool::Topics(topics) => Box::pin(topics.run()).await,
    }
}

fn help_or_error(error: &clap::Error) -> Result<Report> {
    let text = error.to_string();
    let message = text.trim_start_matches("error: ").trim_end();
    match error.kind() {
        ErrorKind::DisplayHelp => Ok(Report::default().with_text(text)),
        ErrorKind::UnknownArgument | ErrorKind::InvalidSubcommand => {
            let name = error.context().next().map_or_default(|(_, name)| name.to_string());
            Err(Error::Usage(format!("{name} is not supported\n{SUBSET}")))
        }
        _ => Err(Error::Usage(message.to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    fn words(line: &str) -> Vec<OsString> {
        line.split(' ').map(OsString::from).collect()
    }

    #[test]
    fn clap_definition_is_valid() {
        Tool::command().debug_assert();
    }

    #[test]
    fn only_tool_names_select_a_tool() {
        assert!(is_invoked(&words("/opt/kafka/bin/kafka-topics.sh --list")));
        for line in ["barnabas kafka-topics.sh", "kafka-cli status", "/kafka-a.sh/barnabas"] {
            assert!(!is_invoked(&words(line)), "{line}");
        }
    }

    #[tokio::test]
    async fn rejects_unsupported_usage_before_connecting() {
        for (line, expected) in [
            ("kafka-log-dirs.sh --describe", "kafka-log-dirs is not supported"),
            ("kafka-acls.sh --remove --topic a", "--force"),
            ("kafka-acls.sh --remove --force", "specify --topic"),
            ("kafka-acls.sh --remove --force --topic a --operation Read", "--allow-principal"),
            ("kafka-consumer-groups.sh --reset-offsets --group g --to-latest", "--all-topics"),
            ("kafka-consumer-groups.sh --delete --group g --topic a", "cannot be used with"),
            ("kafka-consumer-groups.sh --delete --group g --dry-run", "cannot be used with"),
            ("kafka-topics.sh --list --zookeeper z:1", "--zookeeper is not supported"),
            ("kafka-topics.sh --delete --topic a.*", "regular expressions"),
            ("kafka-topics.sh --delete", "--topic"),
            ("kafka-topics.sh --list --create --topic a", "cannot be used with"),
            ("kafka-topics.sh --alter --topic a --partitions 2 --config a=b", "--config"),
            ("kafka-console-consumer.sh --topic a --property print.epoch=true", "print.epoch"),
            ("kafka-console-producer.sh --topic a --property null.marker=x", "null.marker"),
            ("kafka-configs.sh --alter --user a --add-config SCRAM-SHA-256=b", "password=TEXT"),
            ("kafka-configs.sh --alter --entity-type users --add-config a=1", "--entity-name"),
        ] {
            let words = words(&format!("{line} --bootstrap-server no-port"));
            let error = Box::pin(run(&words)).await.unwrap_err();
            assert!(error.to_string().contains(expected), "{line}: {error}");
            assert_eq!(error.exit_code(), 2, "{line}");
        }
    }
}
