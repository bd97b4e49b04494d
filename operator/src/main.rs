//! The operator's binary.

use std::process::ExitCode;

fn main() -> ExitCode {
    barnabas_operator::main()
}
