//! `barnabas-bench`: the benchmarks without the test harness, which is slow to optimize.

use std::process::ExitCode;

use barnabas_bench::BenchCommand;
use barnabas_testkit::error::exit_code;
use clap::Parser;

/// Run Barnabas benchmarks.
#[derive(Parser)]
#[command(version, max_term_width = 100)]
struct Arguments {
    #[command(subcommand)]
    command: BenchCommand,
}

fn main() -> ExitCode {
    exit_code(Arguments::parse().command.run())
}
