//! The entry point: arguments, logging and the runtime.

use std::process::ExitCode;

use clap::Parser;
use tracing_subscriber::EnvFilter;

use crate::cli::{Cli, Command};
use crate::run::{release_topics, run};

/// Log filter used if `RUST_LOG` is unset. Silences kube's line per failed request, because callers
/// log the failures that matter.
const DEFAULT_LOG_FILTER: &str = "warn,barnabas_operator=info,kube_client::client::builder=off";

/// Runs the command in the process's arguments.
// Callers see a blocking function. An exported future would be compiled again in the binary.
// One thread: the operator waits most of the time, and each thread costs memory.
#[tokio::main(flavor = "current_thread")]
pub async fn main() -> ExitCode {
    // Abort on a task panic in every build profile, as release builds do.
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        report(panic);
        std::process::abort();
    }));
    let command = Cli::parse().command;
    let filter =
        EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new(DEFAULT_LOG_FILTER));
    let logs = tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr);
    if matches!(&command, Command::Run(options) if options.json) {
        logs.json().init();
    } else {
        logs.init();
    }
    let outcome = match command {
        Command::Run(options) => run(*options).await,
        Command::ReleaseTopics(options) => release_topics(options).await,
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            tracing::error!(target: "barnabas_operator", %error, "exiting after a fatal error");
            ExitCode::FAILURE
        }
    }
}
