//! The command line.

use clap::{Parser, Subcommand, ValueEnum};

use crate::acl::AclCommand;
use crate::bench::BenchCommand;
use crate::config::ConfigCommand;
use crate::connection::ConnectionArguments;
use crate::consume::Consume;
use crate::forward::Forward;
use crate::group::GroupCommand;
use crate::nodes::{Drain, Restart, Uncordon};
use crate::output::Format;
use crate::produce::Produce;
use crate::report::Gather;
use crate::status::Status;
use crate::strimzi::ImportStrimzi;
use crate::top::TopCommand;
use crate::topic::TopicCommand;
use crate::user::UserCommand;
use crate::why::Why;

/// Topics, records, groups, configs, ACLs and users of any Kafka.
///
/// Exit codes: 0 done, 1 failed, 2 not understood, 3 not found or not healthy.
#[derive(Debug, Parser)]
#[command(name = "barnabas", version, arg_required_else_help = true)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    pub command: Command,
    /// How results are printed.
    #[arg(long, global = true, value_enum, default_value_t, value_name = "FORMAT")]
    pub output: Format,
    // The last one: what follows would stand below its heading in the help.
    #[command(flatten)]
    pub connection: ConnectionArguments,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Shows whether all brokers and partitions work.
    Status(Status),
    /// Shows which topics grow fastest, which groups are furthest behind, and what tenants use.
    #[command(subcommand)]
    Top(TopCommand),
    /// Topics.
    #[command(subcommand)]
    Topic(TopicCommand),
    /// Sends lines of the standard input as records.
    Produce(Produce),
    /// Prints records.
    Consume(Consume),
    /// Consumer groups.
    #[command(subcommand)]
    Group(GroupCommand),
    /// Configs of topics, brokers and groups.
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Who may do what.
    #[command(subcommand)]
    Acl(AclCommand),
    /// Users with a password.
    #[command(subcommand)]
    User(UserCommand),
    /// Measures how fast the cluster takes records, and gives them back.
    #[command(subcommand)]
    Bench(BenchCommand),
    /// Writes an archive for somebody who helps with the cluster. No secret is in it.
    ///
    /// It has what Kafka says about brokers, topics, configs and groups, but no records. With the
    /// options of Kubernetes, it has the resources, Events, pods and logs, too. What cannot be read
    /// is left out, and the list that this prints says why.
    Report(Gather),
    /// Makes the cluster available to any client on ports of this machine.
    Forward(Forward),
    /// Shows why a cluster, topic or user in Kubernetes is not ready.
    Why(Why),
    /// Restarts nodes in Kubernetes, one at a time, while all others have all replicas.
    Restart(Restart),
    /// Moves all replicas of a broker in Kubernetes to others, and keeps new ones away from it.
    Drain(Drain),
    /// Lets a drained broker have new replicas again.
    Uncordon(Uncordon),
    /// Prints resources of Strimzi as resources for the operator of Barnabas.
    ///
    /// It reads a Kafka with its KafkaNodePools, KafkaTopics and KafkaUsers from a namespace or
    /// from files, and changes nothing. What has no equivalent is listed on the standard error,
    /// with what to do about it.
    ImportStrimzi(ImportStrimzi),
    /// Prints what a shell needs to complete commands, topics and groups.
    Completion {
        /// The shell.
        shell: Shell,
    },
    /// Prints the version of this program, as --version does. It asks no cluster.
    Version,
    /// What completes the words of a command line.
    #[command(hide = true)]
    Complete {
        #[arg(last = true, allow_hyphen_values = true)]
        words: Vec<String>,
    },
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
    fn the_command_line_is_consistent() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn options_of_the_connection_stand_anywhere() {
        for line in ["barnabas -b h:1 topic list", "barnabas topic list --bootstrap h:1"] {
            let parsed = Arguments::try_parse_from(line.split(' ')).unwrap();
            assert!(format!("{:?}", parsed.connection).contains("h:1"), "{line}");
        }
    }

    #[test]
    fn what_changes_can_be_watched() {
        let all = ["status", "top topics", "top groups", "top tenants", "group list"];
        for line in all.map(|command| format!("barnabas {command} --watch")) {
            let parsed = Arguments::try_parse_from(line.split(' '));
            assert!(parsed.is_ok(), "{line}: {parsed:?}");
        }
    }

    #[test]
    fn the_help_has_the_connection_apart() {
        let command = Arguments::command();
        let heading = |name: &str| {
            let mut options = command.get_arguments();
            options.find(|option| option.get_id() == name).unwrap().get_help_heading()
        };
        assert_eq!(heading("output"), None);
        assert_eq!(heading("bootstrap"), Some("Connection"));
        assert_eq!(heading("namespace"), Some("Connection in Kubernetes"));
    }

    #[test]
    fn a_benchmark_that_sends_nothing_refuses_how_to_send() {
        let is_taken = |line: &str| {
            Arguments::try_parse_from(["barnabas", "bench"].into_iter().chain(line.split(' ')))
                .is_ok()
        };
        assert!(is_taken("consume t --records 5") && is_taken("consume --size 100 --acks 1"));
        assert!(is_taken("produce t --size 100 --acks 1 --rate 5") && is_taken("e2e t --rate 5"));
        for line in ["consume t --size 100", "consume t --acks 1", "consume --rate 5"] {
            assert!(!is_taken(line), "{line}");
        }
    }

    #[test]
    fn resources_of_strimzi_come_from_a_namespace_from_files_or_the_standard_input() {
        let is_taken = |line: &str| {
            let words = ["barnabas", "import-strimzi"].into_iter().chain(line.split_whitespace());
            Arguments::try_parse_from(words).is_ok()
        };
        assert!(is_taken("-f a.yaml b.yaml") && is_taken("-f a.yaml -f b.yaml"));
        assert!(is_taken("-f -") && is_taken("--file -"));
        assert!(is_taken("") && is_taken("-n kafka --context old"));
        assert!(!is_taken("-f") && !is_taken("a.yaml"));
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
