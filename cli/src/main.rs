//! Entry point of `barnabas` and the `kubectl-barnabas` plugin.

use std::process::ExitCode;

fn main() -> ExitCode {
    barnabas_cli::main()
}
