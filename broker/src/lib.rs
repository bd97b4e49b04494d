//! A Kafka broker and controller without the JVM. The binary is built from this library, so that
//! the simulator can run many nodes in one process.

mod bootstrap;
mod check_bucket;
mod check_restore;
mod cli;
mod console;
mod environment;
mod error;
mod format;
mod host;
mod http_apis;
mod injected_files;
mod log;
mod options;
mod peers;
mod permissions;
mod preflight;
mod preset;
mod purge;
mod repeats;
mod run;
mod scram;
mod service;
mod sockets;
mod voters;

use std::io::Write;
use std::process::ExitCode;

use clap::Parser;

use cli::{Cli, Command};

pub use error::StartError;
pub use format::{FormattedDir, prepare};
pub use scram::AddScramError;
pub use service::Service;
pub use voters::InitialVoters;

/// Parses the command line and runs the command.
pub fn main() -> ExitCode {
    let cli = Cli::parse();
    permissions::restrict_new_files();
    match execute(cli) {
        Ok(code) => code,
        Err(error) => {
            let hint = permissions::hint(&error).unwrap_or_default();
            // User-facing output, so bypass the logger.
            let _ = writeln!(std::io::stderr(), "error: {error}{hint}");
            ExitCode::FAILURE
        }
    }
}

fn execute(cli: Cli) -> Result<ExitCode, StartError> {
    let result = match cli.command {
        Command::Preflight(arguments) => return preflight::command(&arguments, &cli.log),
        Command::Version => {
            println!("barnabas-broker {} (Kafka 4.4)", env!("CARGO_PKG_VERSION"));
            Ok(())
        }
        Command::CheckFeature { level } => {
            println!("{level} is supported");
            Ok(())
        }
        Command::RandomUuid => {
            println!("{}", format::new_id());
            Ok(())
        }
        Command::Format(arguments) => format::command(&arguments),
        Command::CheckBucket(arguments) => check_bucket::command(&arguments),
        Command::PurgeTopic(arguments) => {
            purge::command(&arguments.bucket, purge::Target::Topic(arguments.topic_id))
        }
        Command::PurgeUnreadableBackups { bucket, generation, dry_run } => {
            purge::command(&bucket, purge::Target::Backups { generation, dry_run })
        }
        Command::Run(arguments) => run::command(arguments, &cli.log),
        Command::Dev(arguments) => run::dev(&arguments, &cli.log),
        Command::Container(arguments) => run::container(&arguments, &cli.log),
        Command::ContainerSetup(arguments) => run::set_up_container(&arguments, &cli.log),
    };
    result.map(|()| ExitCode::SUCCESS)
}
