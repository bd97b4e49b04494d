//! Top-level commands and global flags.

pub(crate) mod completion;
pub(crate) mod tips;

use clap::{Parser, Subcommand, ValueEnum};

use crate::admin::managed::Edit;
use crate::commands::acl::AclCommand;
use crate::commands::adopt::Adopt;
use crate::commands::backup::BackupCommand;
use crate::commands::bench::BenchCommand;
use crate::commands::config::ConfigCommand;
use crate::commands::connections::ConnectionCommand;
use crate::commands::connector::ConnectorCommand;
use crate::commands::consume::Consume;
use crate::commands::feature::FeatureCommand;
use crate::commands::forward::Forward;
use crate::commands::group::GroupCommand;
use crate::commands::import_kafka::ImportKafka;
use crate::commands::import_strimzi::ImportStrimzi;
use crate::commands::link::LinkCommand;
use crate::commands::mirror::MirrorCommand;
use crate::commands::nodes::{Drain, Restart, Uncordon};
use crate::commands::partition::PartitionCommand;
use crate::commands::plan::{Approve, Plan};
use crate::commands::produce::Produce;
use crate::commands::quota::QuotaCommand;
use crate::commands::rebalance::Rebalance;
use crate::commands::report::ReportArguments;
use crate::commands::schema::SchemaCommand;
use crate::commands::status::Status;
use crate::commands::tenant::TenantCommand;
use crate::commands::top::TopCommand;
use crate::commands::topic::TopicCommand;
use crate::commands::transaction::TransactionCommand;
use crate::commands::ui::Ui;
use crate::commands::user::UserCommand;
use crate::commands::why::Why;
use crate::connection::ConnectionArguments;
use crate::output::Format;

/// Manage topics, records, schemas, groups, configs, ACLs and users of any Kafka cluster.
///
/// Exit codes: 0 success, 1 failure, 2 usage error, 3 not found, unhealthy or incompatible,
/// 4 irreversible plan.
#[derive(Debug, Parser)]
#[command(name = "barnabas", version, arg_required_else_help = true)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    pub command: Command,
    /// Output format.
    #[arg(long, global = true, value_enum, default_value_t, value_name = "FORMAT")]
    pub output: Format,
    /// Make a change even if the operator will revert it.
    #[arg(long, global = true)]
    pub force: bool,
    // Must be last: later fields would inherit its help heading.
    #[command(flatten)]
    pub connection: ConnectionArguments,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Show broker and partition health.
    Status(Status),
    /// Show topic throughput, consumer lag, client traffic and tenant usage.
    #[command(subcommand)]
    Top(TopCommand),
    /// Serve a web UI for the cluster on localhost.
    ///
    /// Prints a link with an access token, and runs until interrupted. The UI uses your
    /// credentials and shows only what your ACLs allow. It is read-only without --actions.
    Ui(Ui),
    /// Manage topics.
    #[command(subcommand)]
    Topic(TopicCommand),
    /// List, move and verify partitions, and elect leaders.
    #[command(subcommand)]
    Partition(PartitionCommand),
    /// Balance replicas, leaders and bytes across the brokers, or drain brokers.
    ///
    /// Waits for the moves. Ctrl-C cancels the unfinished ones and removes the throttle. For a
    /// KafkaCluster, prefer `spec.balancing`: this command ignores KafkaTopic placement.
    Rebalance(Rebalance),
    /// Produce records from stdin, one per line.
    Produce(Produce),
    /// Consume records from a topic and print them.
    Consume(Consume),
    /// Manage schemas in any Confluent-compatible schema registry.
    #[command(subcommand)]
    Schema(SchemaCommand),
    /// Manage consumer groups.
    #[command(subcommand)]
    Group(GroupCommand),
    /// List transactional IDs, and delete idle ones.
    #[command(subcommand)]
    Transaction(TransactionCommand),
    /// Manage topic, broker and group configs.
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Manage ACLs.
    #[command(subcommand)]
    Acl(AclCommand),
    /// Manage SCRAM users, and block or throttle any user.
    #[command(subcommand)]
    User(UserCommand),
    /// Show the clients that are connected to a Barnabas cluster.
    #[command(subcommand)]
    Connection(ConnectionCommand),
    /// Manage client quotas.
    #[command(subcommand)]
    Quota(QuotaCommand),
    /// Manage the tenants of a Barnabas cluster, and show their usage.
    #[command(subcommand)]
    Tenant(TenantCommand),
    /// Copy another cluster's topics into a Barnabas cluster at the same offsets, and switch over.
    #[command(subcommand)]
    Link(LinkCommand),
    /// Inspect and restart Kafka Connect connectors in Kubernetes, and manage their offsets.
    #[command(subcommand)]
    Connector(ConnectorCommand),
    /// Verify a KafkaMirror.
    #[command(subcommand)]
    Mirror(MirrorCommand),
    /// List and change feature levels, such as `metadata.version`.
    #[command(subcommand)]
    Feature(FeatureCommand),
    /// List and verify the backups in a bucket. Needs no running cluster.
    #[command(subcommand)]
    Backup(BackupCommand),
    /// Benchmark throughput and latency.
    #[command(subcommand)]
    Bench(BenchCommand),
    /// Collect a support bundle.
    ///
    /// The bundle contains broker, topic, config and group metadata, but no records or secrets.
    /// With the Kubernetes flags, it also contains custom resources, Events, pods and logs. Items
    /// that cannot be collected are skipped and listed with the reason.
    Report(ReportArguments),
    /// Forward local ports to the cluster, for use by any Kafka client.
    Forward(Forward),
    /// Explain why a KafkaCluster or another Barnabas resource is not ready.
    Why(Why),
    /// Restart nodes in Kubernetes in a rolling update, waiting for replicas to be in sync.
    Restart(Restart),
    /// Cordon a broker in Kubernetes and move its replicas to other brokers.
    Drain(Drain),
    /// Allow new replicas on a drained broker.
    Uncordon(Uncordon),
    /// Show what the operator will restart, reconfigure, move or delete, now or after an edit.
    Plan(Plan),
    /// Approve the plan of a KafkaCluster that requires manual approval.
    Approve(Approve),
    /// Import the ACLs, users, quotas, topics and group configs of another Kafka cluster.
    ///
    /// Adds what is missing to a standalone cluster, or prints resources with --yaml. Nothing is
    /// changed or removed, so you can repeat the command. It fails before any change if a Deny ACL
    /// cannot be imported, or the target would allow more than the source. What is left out is
    /// listed on stderr. To copy the records, create a link afterwards.
    ImportKafka(ImportKafka),
    /// Convert Strimzi resources to Barnabas resources.
    ///
    /// Reads a Kafka resource and its KafkaNodePools, KafkaTopics and KafkaUsers, and any
    /// KafkaConnect, KafkaConnector and KafkaMirrorMaker2, from a namespace or from files, and
    /// prints the result without applying it. Settings that have no equivalent are listed on stderr
    /// with a suggested action. To copy the data with its offsets, add --link.
    ImportStrimzi(ImportStrimzi),
    /// Take over a running cluster in place, one node at a time.
    #[command(subcommand)]
    Adopt(Adopt),
    /// Print a shell completion script for commands, topics and groups.
    Completion {
        /// Shell to generate the script for.
        shell: Shell,
    },
    /// Print the client version.
    Version,
    /// Print completions for a partial command line.
    #[command(hide = true)]
    Complete {
        #[arg(last = true, allow_hyphen_values = true)]
        words: Vec<String>,
    },
}

impl Command {
    /// The command's changes to what a resource can manage.
    pub(crate) fn edits(&self) -> Vec<Edit> {
        match self {
            Self::Topic(it) => it.edits(),
            Self::Partition(it) => Vec::from_iter(it.edit()),
            Self::Schema(it) => Vec::from_iter(it.edit()),
            Self::Config(it) => Vec::from_iter(it.edit()),
            Self::Acl(it) => it.edits(),
            Self::User(it) => it.edits(),
            Self::Quota(it) => Vec::from_iter(it.edit()),
            Self::Tenant(it) => it.edits(),
            Self::Link(it) => Vec::from_iter(it.edit()),
            _ => Vec::new(),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Shell {
    /// `source <(barnabas completion bash)`
    Bash,
    /// `source <(barnabas completion zsh)`
    Zsh,
    /// `barnabas completion fish | source`
    Fish,
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn parses_examples_of_reference() {
        let examples = include_str!("../tests/documentation/examples.txt").lines();
        for line in examples.filter(|line| !line.is_empty() && !line.starts_with('#')) {
            let words = line.split(' ').take_while(|word| !["<", ">"].contains(word));
            let parsed = Arguments::try_parse_from(words.map(|word| word.trim_matches('\'')));
            assert_eq!(parsed.err().map(|error| error.to_string()), None, "{line}");
        }
    }

    #[test]
    fn writes_declare_their_edits() {
        let count = |line: &str| {
            let words = ["barnabas"].into_iter().chain(line.split(' '));
            Arguments::try_parse_from(words).unwrap().command.edits().len()
        };
        for line in [
            "topic alter t --set a=b",
            "topic alter t --replicas 2",
            "topic delete t",
            "partition move t -p 0 --to 1 --change-replication-factor",
            "config alter group g --unset a",
            "acl create a --on cluster --operation alter --deny",
            "acl delete a --all",
            "user password a",
            "user delete a",
            "quota set user:a --quota a=1",
            "quota delete default-user",
            "schema delete s",
            "schema config s --unset",
            "tenant delete t",
            "link pause l",
            "link promote l --force",
        ] {
            assert_eq!(count(line), 1, "{line}");
        }
        for line in [
            "user create a --yaml",
            "user block a",
            "schema config s",
            "schema mode s --set import --force",
            "link promote l --dry-run",
            "link failover l",
        ] {
            assert_eq!(count(line), 0, "{line}");
        }
    }

    #[test]
    fn clap_definition_is_valid() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn connection_flags_are_global() {
        for line in ["barnabas -b h:1 topic list", "barnabas topic list --bootstrap h:1"] {
            let parsed = Arguments::try_parse_from(line.split(' ')).unwrap();
            assert!(format!("{:?}", parsed.connection).contains("h:1"), "{line}");
        }
    }

    #[test]
    fn monitoring_commands_accept_watch() {
        let all = [
            "status",
            "top topics",
            "top groups",
            "top tenants",
            "top clients",
            "connection list",
            "group list",
            "tenant usage",
        ];
        for line in all.map(|command| format!("barnabas {command} --watch")) {
            let parsed = Arguments::try_parse_from(line.split(' '));
            assert!(parsed.is_ok(), "{line}: {parsed:?}");
        }
    }

    #[test]
    fn connection_flags_have_their_own_headings() {
        let command = Arguments::command();
        let heading = |name: &str| {
            let mut options = command.get_arguments();
            options.find(|option| option.get_id() == name).unwrap().get_help_heading()
        };
        assert_eq!(heading("output"), None);
        assert_eq!(heading("bootstrap"), Some("Connection"));
        assert_eq!(heading("namespace"), Some("Kubernetes connection"));
    }

    #[test]
    fn consume_benchmark_rejects_unused_producer_flags() {
        let parses = |line: &str| {
            Arguments::try_parse_from(["barnabas", "bench"].into_iter().chain(line.split(' ')))
                .is_ok()
        };
        assert!(parses("consume t --records 5") && parses("consume --size 100 --acks 1"));
        assert!(parses("produce t --size 100 --acks 1 --rate 5") && parses("e2e t --rate 5"));
        for line in ["consume t --size 100", "consume t --acks 1", "consume --rate 5"] {
            assert!(!parses(line), "{line}");
        }
    }

    #[test]
    fn import_strimzi_help_names_connect_kinds() {
        let help = Arguments::try_parse_from(["barnabas", "import-strimzi", "--help"]);
        let help = help.err().unwrap().to_string();
        for kind in ["KafkaConnect,", "KafkaConnector", "KafkaMirrorMaker2"] {
            assert!(help.contains(kind), "{kind} in {help}");
        }
    }

    #[test]
    fn import_strimzi_accepts_namespace_files_or_stdin() {
        let parses = |line: &str| {
            let words = ["barnabas", "import-strimzi"].into_iter().chain(line.split_whitespace());
            Arguments::try_parse_from(words).is_ok()
        };
        assert!(parses("-f a.yaml b.yaml") && parses("-f a.yaml -f b.yaml"));
        assert!(parses("-f -") && parses("--file -"));
        assert!(parses("") && parses("-n kafka --context old"));
        assert!(!parses("-f") && !parses("a.yaml"));
    }

    #[test]
    fn schema_flags_are_unambiguous() {
        let parses =
            |line: &str| Arguments::try_parse_from(format!("barnabas {line}").split(' ')).is_ok();
        for line in ["schema mode", "schema config --global --set full", "produce --encode t"] {
            assert!(parses(line), "{line}");
        }
        for line in [
            "schema config --set NONE",
            "schema mode s --global",
            "schema copy",
            "consume t --on-error skip",
        ] {
            assert!(!parses(line), "{line}");
        }
    }

    #[test]
    fn positions_may_begin_with_a_hyphen() {
        let lines =
            ["barnabas consume t -o -10 -e", "barnabas group reset g --to -10 --topic t --dry-run"];
        for line in lines {
            let parsed = Arguments::try_parse_from(line.split(' '));
            assert!(parsed.is_ok(), "{line}: {parsed:?}");
        }
    }
}
