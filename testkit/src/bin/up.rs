//! `barnabas-up`: the part of `barnabas-e2e` that `make up` and `make down` need.

use std::process::ExitCode;

use barnabas_testkit::error::exit_code;
use barnabas_testkit::up::command::DeployCommand;
use clap::Parser;

/// Deploy Barnabas, and manage Kubernetes test clusters.
#[derive(Parser)]
#[command(name = "barnabas-up", version, max_term_width = 100)]
struct Arguments {
    #[command(subcommand)]
    command: DeployCommand,
}

fn main() -> ExitCode {
    exit_code(Arguments::parse().command.run())
}
