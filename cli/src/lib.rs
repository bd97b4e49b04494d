//! The command line `barnabas`, which is `kubectl barnabas` as well when the file is called
//! `kubectl-barnabas`. As `kubectl_complete-barnabas`, it completes that.
//!
//! It asks brokers by Kafka's protocol alone, so it works with any Kafka since 3.0. Only `why`,
//! `restart`, `drain` and `uncordon` need our operator, and ask Kubernetes. A process does one
//! thing and ends: it starts in milliseconds, because it has one thread, reads no file that the
//! command does not need, and connects when something is asked. Of the Kubernetes client only what
//! reads and annotates resources, reads logs or forwards ports is linked: no watches, no schemas of
//! our resources.
//!
//! * `connection`, `properties`: which cluster, by the configs of Kafka's Java clients;
//! * `settings`: the same for clients in other languages;
//! * `kubernetes`: the same found in Kubernetes, and connections through its API server;
//! * `cluster`: each request to the broker that can answer it, over the connections of
//!   `barnabas-client`;
//! * `manifest`: resources for the operator, in the place of changes by this program;
//! * `strimzi`: the same out of resources of Strimzi;
//! * `forward`: the cluster for other clients, on ports of this machine;
//! * a module for each command: what it asks, and a report of the answers;
//! * `output`, `text`, `yaml`: tables for people, JSON and YAML for scripts. Names and records are
//!   hostile input for a terminal.

mod acl;
mod advice;
mod arguments;
mod assignment;
mod bench;
mod changes;
mod cluster;
mod completion;
mod config;
mod connection;
mod consume;
mod envelope;
mod error;
mod forward;
mod group;
mod kubernetes;
mod manifest;
mod nodes;
mod output;
mod position;
mod produce;
mod properties;
mod report;
mod settings;
mod status;
mod strimzi;
mod text;
mod tips;
mod top;
mod topic;
mod user;
mod watch;
mod why;
mod yaml;

use std::io::ErrorKind;
use std::process::ExitCode;
use std::time::Duration;

use clap::{CommandFactory, Parser};
use futures::FutureExt;
use serde_json::json;

use arguments::{Arguments, Command};
use completion::{Names, command_line, complete, fitting, script};
use error::{Error, Result};
use output::{Report, Table};
use topic::TopicCommand;

/// Who completes a word does not wait long for names.
const COMPLETION_MAX: Duration = Duration::from_secs(1);

/// Does what the command line says.
#[must_use]
pub fn main() -> ExitCode {
    let words = command_line(std::env::args_os().collect());
    let code = match Arguments::try_parse_from(&words) {
        Ok(arguments) => run(&arguments),
        Err(error) => {
            match tips::for_unknown_option(&error) {
                Some(message) => text::complain(&message),
                // The help and the version are errors of clap, too. The stream may be closed.
                None => drop(error.print()),
            }
            u8::try_from(error.exit_code()).unwrap_or(u8::MAX)
        }
    };
    if code != 0
        && let Some(tip) = tips::for_count(&words)
    {
        text::remark(&tip);
    }
    code.into()
}

/// Executes a command, prints its outcome and returns the exit code.
fn run(arguments: &Arguments) -> u8 {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let outcome = match runtime {
        Ok(runtime) => {
            // As a trait object: each place in tokio that polls it would get its own copy of the
            // code of all commands.
            let outcome = runtime.block_on(execute(arguments).boxed_local());
            // The look-up of a host may still run, and nobody needs it any more.
            runtime.shutdown_background();
            outcome
        }
        Err(error) => Err(error.into()),
    };
    let printed = outcome.and_then(|report| {
        report.gaps.iter().for_each(|gap| text::remark(gap));
        text::say(&report.render(arguments.output))?;
        Ok(report.failures)
    });
    let failures = printed.unwrap_or_else(|error| vec![error]);
    let (messages, code) = verdict(&failures);
    for message in messages {
        text::complain(&message);
    }
    code
}

/// The messages of the failures, and the exit code. The first failure decides the code.
fn verdict(failures: &[Error]) -> (Vec<String>, u8) {
    let failures: Vec<&Error> = failures.iter().filter(|error| !is_closed(error)).collect();
    let code = failures.first().map_or(0, |first| first.exit_code());
    (failures.into_iter().map(Error::to_string).collect(), code)
}

/// Whoever read the output has had enough, as `head` has.
fn is_closed(error: &Error) -> bool {
    matches!(error, Error::Write(error) if error.kind() == ErrorKind::BrokenPipe)
}

async fn execute(arguments: &Arguments) -> Result<Report> {
    let cluster = async || arguments.connection.cluster().await;
    match &arguments.command {
        Command::Status(status) => {
            status::run(&arguments.connection, *status, arguments.output).await
        }
        Command::Top(command) => top::run(&arguments.connection, command, arguments.output).await,
        Command::Report(gather) => report::run(&arguments.connection, gather).await,
        Command::Topic(TopicCommand::Create(create)) if create.yaml => {
            create.manifests(arguments.connection.home()?)
        }
        Command::Topic(command) => topic::run(&cluster().await?, command).await,
        Command::Produce(command) => produce::run(&cluster().await?, command).await,
        Command::Consume(command) => {
            consume::run(&cluster().await?, command, arguments.output).await
        }
        Command::Group(command) => group::run(&cluster().await?, command, arguments.output).await,
        Command::Config(command) => config::run(&cluster().await?, command).await,
        Command::Acl(command) => acl::run(&cluster().await?, command).await,
        Command::User(command) => user::run(&arguments.connection, command).await,
        Command::Bench(command) => bench::run(&arguments.connection.reach().await?, command).await,
        Command::Forward(command) => {
            forward::run(arguments.connection.reach().await?, command).await
        }
        Command::Why(command) => Box::pin(why::run(&arguments.connection, command)).await,
        Command::Restart(command) => Box::pin(nodes::restart(&arguments.connection, command)).await,
        Command::Drain(command) => Box::pin(nodes::drain(&arguments.connection, *command)).await,
        Command::Uncordon(command) => {
            Box::pin(nodes::uncordon(&arguments.connection, *command)).await
        }
        Command::ImportStrimzi(import) => {
            Box::pin(strimzi::run(&arguments.connection, import)).await
        }
        Command::Completion { shell } => Ok(Report::default().saying(script(*shell).to_owned())),
        Command::Version => Ok(version()),
        Command::Complete { words } => {
            let found = complete(Arguments::command(), words);
            let mut all = found.words;
            if let (Some(names), Some(last)) = (found.names, words.last()) {
                let asked = names_of(words, names);
                let known = tokio::time::timeout(COMPLETION_MAX, asked).await;
                // Without names there is nothing to complete.
                all.extend(fitting(known.unwrap_or(Ok(Vec::new())).unwrap_or_default(), last));
            }
            Ok(Report::default().saying(all.into_iter().map(|word| word + "\n").collect()))
        }
    }
}

/// People read the same as from `--version`.
fn version() -> Report {
    let mut table = Table::new(&["version"]);
    table.push([json!(env!("CARGO_PKG_VERSION"))]);
    let text = concat!("barnabas ", env!("CARGO_PKG_VERSION"), "\n");
    Report::of("version", table).saying(text.to_owned())
}

/// The names in the cluster that an unfinished command line is about.
async fn names_of(words: &[String], names: Names) -> Result<Vec<String>> {
    let cluster = connection::of_unfinished(Arguments::command(), words).cluster().await?;
    match names {
        Names::Topics => Ok(cluster.metadata(None).await?.topics.into_keys().collect()),
        Names::Groups => Ok(group::all(&cluster).await?.into_keys().collect()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::Format;

    #[test]
    fn the_version_is_the_same_as_that_of_the_option() {
        let option = Arguments::command().render_version();
        assert_eq!(version().render(Format::Table), option);
        assert_eq!(option, format!("barnabas {}", version().render(Format::Name)));
    }

    #[test]
    fn failures_are_reported_in_order_and_the_first_decides() {
        let missing = Error::NotFound("a".to_owned());
        let failed = Error::Failed("b".to_owned());
        let expected = (vec!["a".to_owned(), "b".to_owned()], 3);
        assert_eq!(verdict(&[missing, failed]), expected);
    }

    #[test]
    fn a_reader_who_has_had_enough_is_no_failure() {
        assert_eq!(verdict(&[Error::Write(ErrorKind::BrokenPipe.into())]), (Vec::new(), 0));
        assert_eq!(verdict(&[Error::Write(ErrorKind::StorageFull.into())]).1, 1);
    }
}
