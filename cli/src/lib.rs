//! The `barnabas` CLI. The same binary is a kubectl plugin when named `kubectl-barnabas`, and the
//! plugin's completer when named `kubectl_complete-barnabas`.
//!
//! The CLI talks to brokers only over the Kafka protocol, so it works with Kafka 3.0 and later.
//! `why`, `restart`, `drain`, `uncordon`, `connector` and `mirror` use the Kubernetes API and
//! require the operator.
//! Startup takes milliseconds: the runtime is single-threaded, and files and connections are opened
//! on demand. The Kubernetes client is limited to reads, annotations, logs and port-forwards,
//! without watches or CRD schemas.
//!
//! Each module depends only on those below it:
//!
//! * `kafka_tools`: stands in for Apache Kafka's tools in the drop-in image;
//! * `arguments`: the command line and its completion;
//! * `commands`: one module per command, none of which imports another;
//! * `admin`, `verification`, `strimzi`: operations that commands share;
//! * `connection`, `kubernetes`, `registry`, `cluster`, `properties`: access to clusters;
//! * `input`, `envelope`: option values, files and the JSON format of records;
//! * `output`, `error`, `yaml`, `text`: reports and messages. Names and records are untrusted and
//!   are escaped for the terminal.

mod admin;
mod arguments;
mod cluster;
mod commands;
mod connection;
mod envelope;
mod error;
mod input;
mod kafka_tools;
mod kubernetes;
mod output;
mod properties;
mod registry;
mod strimzi;
mod text;
mod verification;
mod yaml;

use std::io::ErrorKind;
use std::process::ExitCode;
use std::time::Duration;

use clap::{CommandFactory, Parser};
use futures::future::LocalBoxFuture;
use futures::{FutureExt, TryFutureExt};
use serde_json::json;

use arguments::completion::{Names, command_line, complete, filter_candidates, script};
use arguments::{Arguments, Command, tips};
use commands::topic::TopicCommand;
use commands::{
    acl, adopt, backup, bench, config, connections, connector, consume, feature, forward, group,
    import_kafka, import_strimzi, link, mirror, nodes, partition, plan, produce, quota, rebalance,
    report, schema, status, tenant, top, topic, transaction, ui, user, why,
};
use error::{Error, Result};
use output::{Format, Report, Table};

/// Timeout for fetching names during shell completion.
const COMPLETION_TIMEOUT: Duration = Duration::from_secs(1);

/// Parses the process arguments and runs the command.
pub fn main() -> ExitCode {
    let words = command_line(std::env::args_os().collect());
    if kafka_tools::is_invoked(&words) {
        return run(kafka_tools::run(&words).boxed_local(), Format::Table).into();
    }
    let code = match Arguments::try_parse_from(&words) {
        Ok(arguments) => {
            let finish = |report: Report| report.with_undo_note(&arguments.connection.invocation());
            run(check_and_execute(&arguments).map_ok(finish).boxed_local(), arguments.output)
        }
        Err(error) => {
            match tips::for_unknown_option(&error) {
                Some(message) => text::print_error(&message),
                // clap also returns help and version as errors. Ignore a closed stream.
                None => drop(error.print()),
            }
            u8::try_from(error.exit_code()).unwrap_or(u8::MAX)
        }
    };
    if code != 0
        && let Some(tip) = tips::for_count(&words)
    {
        text::print_note(&tip);
    }
    code.into()
}

/// Executes a command, prints its outcome and returns the exit code. The command is boxed so that
/// its code is not duplicated at each of tokio's poll sites.
fn run(command: LocalBoxFuture<'_, Result<Report>>, output: Format) -> u8 {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let outcome = match runtime {
        Ok(runtime) => {
            let outcome = runtime.block_on(command);
            // Do not wait for pending DNS lookups.
            runtime.shutdown_background();
            outcome
        }
        Err(error) => Err(error.into()),
    };
    let printed = outcome.map(|report| {
        report.warnings.iter().for_each(|warning| text::print_note(warning));
        // A closed pipe must not hide the command's own failure.
        let unwritten = text::print_stdout(&report.render(output)).err().map(Error::from);
        unwritten.into_iter().chain(report.failures).collect()
    });
    let failures = printed.unwrap_or_else(|error| vec![error]);
    let (messages, code) = summarize_failures(&failures);
    for message in messages {
        text::print_error(&message);
    }
    code
}

/// Returns the error messages and the exit code of the first failure.
fn summarize_failures(failures: &[Error]) -> (Vec<String>, u8) {
    let failures: Vec<&Error> = failures.iter().filter(|error| !is_broken_pipe(error)).collect();
    let code = failures.first().map_or(0, |first| first.exit_code());
    (failures.into_iter().map(Error::to_string).collect(), code)
}

/// Whether the reader closed the pipe, as `head` does.
fn is_broken_pipe(error: &Error) -> bool {
    matches!(error, Error::Write(error) if error.kind() == ErrorKind::BrokenPipe)
}

async fn check_and_execute(arguments: &Arguments) -> Result<Report> {
    arguments.connection.check()?;
    if !arguments.force {
        Box::pin(admin::managed::check(&arguments.connection, arguments.command.edits())).await?;
    }
    Box::pin(execute(arguments)).await
}

async fn execute(arguments: &Arguments) -> Result<Report> {
    let cluster = async || arguments.connection.cluster().await;
    let registry_if = async |is_needed: bool| {
        if is_needed { arguments.connection.registry().await.map(Some) } else { Ok(None) }
    };
    match &arguments.command {
        Command::Status(status) => {
            status::run(&arguments.connection, *status, arguments.output).await
        }
        Command::Top(command) => top::run(&arguments.connection, command, arguments.output).await,
        Command::Ui(ui) => Box::pin(ui::run(&arguments.connection, ui, arguments.output)).await,
        Command::Report(command) => report::run(&arguments.connection, command).await,
        Command::Topic(TopicCommand::List(list)) if list.unmanaged => {
            Box::pin(topic::unmanaged::run(&arguments.connection)).await
        }
        Command::Topic(TopicCommand::Create(create)) if create.yaml => {
            create.manifests(arguments.connection.manifest_cluster()?)
        }
        Command::Topic(TopicCommand::Pause(it)) => it.run(&arguments.connection, true).await,
        Command::Topic(TopicCommand::Resume(it)) => it.run(&arguments.connection, false).await,
        Command::Topic(command) => topic::run(&cluster().await?, command).await,
        Command::Partition(command) => {
            Box::pin(partition::run(&cluster().await?, command, arguments.output)).await
        }
        Command::Rebalance(command) => Box::pin(rebalance::run(&cluster().await?, command)).await,
        Command::Backup(it) => Box::pin(backup::run(&arguments.connection, it)).await,
        Command::Feature(command) => feature::run(&cluster().await?, command).await,
        Command::Tenant(it) => Box::pin(tenant::run(&cluster().await?, it, arguments.output)).await,
        Command::Link(it) => Box::pin(link::run(&arguments.connection, it, arguments.output)).await,
        Command::Quota(command) => quota::run(&cluster().await?, command).await,
        Command::Produce(command) => {
            let registry = registry_if(command.encoding.is_enabled()).await?;
            Box::pin(produce::run(&cluster().await?, registry, command)).await
        }
        Command::Consume(command) => {
            let registry = registry_if(command.decoding.is_enabled()).await?;
            Box::pin(consume::run(&cluster().await?, registry, command, arguments.output)).await
        }
        Command::Schema(command) => {
            Box::pin(schema::run(&arguments.connection.registry().await?, command)).await
        }
        Command::Group(command) => group::run(&cluster().await?, command, arguments.output).await,
        Command::Transaction(it) => Box::pin(transaction::run(&cluster().await?, it)).await,
        Command::Config(command) => config::run(&cluster().await?, command).await,
        Command::Acl(command) => acl::run(&cluster().await?, command).await,
        Command::User(it) => user::run(&arguments.connection, it, arguments.force).await,
        Command::Connection(it) => connections::run(&cluster().await?, it, arguments.output).await,
        Command::Bench(it) => bench::run(&arguments.connection.connector().await?, it).await,
        Command::Forward(it) => forward::run(arguments.connection.connector().await?, it).await,
        Command::Connector(it) => Box::pin(connector::run(&arguments.connection, it)).await,
        Command::Mirror(command) => Box::pin(mirror::run(&arguments.connection, command)).await,
        Command::Why(command) => Box::pin(why::run(&arguments.connection, command)).await,
        Command::Restart(command) => Box::pin(nodes::restart(&arguments.connection, command)).await,
        Command::Drain(command) => Box::pin(nodes::drain(&arguments.connection, *command)).await,
        Command::Uncordon(it) => Box::pin(nodes::uncordon(&arguments.connection, *it)).await,
        Command::Plan(command) => Box::pin(plan::run(&arguments.connection, command)).await,
        Command::Approve(command) => Box::pin(plan::approve(&arguments.connection, command)).await,
        Command::ImportKafka(it) => {
            Box::pin(import_kafka::run(&arguments.connection, it, arguments.output)).await
        }
        Command::ImportStrimzi(import) => {
            Box::pin(import_strimzi::run(&arguments.connection, import)).await
        }
        Command::Adopt(command) => Box::pin(adopt::run(&arguments.connection, command)).await,
        Command::Completion { shell } => Ok(Report::default().with_text(script(*shell).to_owned())),
        Command::Version => Ok(version()),
        Command::Complete { words } => Ok(Box::pin(completions(words)).await),
    }
}

async fn completions(words: &[String]) -> Report {
    let completions = complete(Arguments::command(), words);
    let mut all = completions.words;
    if let (Some(names), Some(last)) = (completions.names, words.last()) {
        let lookup = fetch_names(words, names);
        let fetched = tokio::time::timeout(COMPLETION_TIMEOUT, lookup).await;
        // On error or timeout, offer no names.
        all.extend(filter_candidates(fetched.unwrap_or(Ok(Vec::new())).unwrap_or_default(), last));
    }
    Report::default().with_text(all.into_iter().map(|word| word + "\n").collect())
}

/// The default format matches `--version`.
fn version() -> Report {
    let mut table = Table::new(&["version"]);
    table.push([json!(env!("CARGO_PKG_VERSION"))]);
    let text = concat!("barnabas ", env!("CARGO_PKG_VERSION"), "\n");
    Report::from_table("version", table).with_text(text.to_owned())
}

/// Fetches resource names from the cluster selected by a partial command line.
async fn fetch_names(words: &[String], names: Names) -> Result<Vec<String>> {
    let connection = connection::from_partial(Arguments::command(), words);
    connection.check()?;
    let cluster = connection.cluster().await?;
    match names {
        Names::Topics => Ok(cluster.metadata(None).await?.topics.into_keys().collect()),
        Names::Tenants => {
            Ok(cluster.tenants().await?.iter().map(|it| it.name.to_string()).collect())
        }
        Names::Links => Ok(cluster.links().await?.into_iter().map(|it| it.name).collect()),
        Names::Groups => Ok(admin::groups::list_all(&cluster).await?.into_keys().collect()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::Format;

    #[test]
    fn version_command_matches_flag() {
        let option = Arguments::command().render_version();
        assert_eq!(version().render(Format::Table), option);
        assert_eq!(option, format!("barnabas {}", version().render(Format::Name)));
    }

    #[test]
    fn first_failure_determines_exit_code() {
        let missing = Error::NotFound("a".to_owned());
        let failed = Error::Failed("b".to_owned());
        let expected = (vec!["a".to_owned(), "b".to_owned()], 3);
        assert_eq!(summarize_failures(&[missing, failed]), expected);
    }

    #[test]
    fn broken_pipe_is_not_a_failure() {
        assert_eq!(
            summarize_failures(&[Error::Write(ErrorKind::BrokenPipe.into())]),
            (Vec::new(), 0)
        );
        assert_eq!(summarize_failures(&[Error::Write(ErrorKind::StorageFull.into())]).1, 1);
    }
}
