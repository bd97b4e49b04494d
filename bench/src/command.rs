//! The commands that `barnabas-bench` and `barnabas-e2e` share.

use std::path::PathBuf;

use barnabas_testkit::artifacts;
use barnabas_testkit::error::Result;
use clap::{Args, Subcommand};

use crate::cases;
use crate::comparison::{Baseline, Options};

/// A benchmark.
#[derive(Subcommand)]
pub enum BenchCommand {
    /// Benchmark Barnabas against Apache Kafka 4.4.0 or another Barnabas binary.
    Bench(BenchArguments),
    /// Benchmark the Schema Registry and schema validation.
    BenchSchemas {
        /// The broker binary to measure. Defaults to a release build of this checkout.
        #[arg(long, value_name = "BINARY")]
        broker: Option<PathBuf>,
        /// Also write the results to this file.
        #[arg(long, value_name = "FILE")]
        json: Option<PathBuf>,
    },
    /// Benchmark the isolation, metering and cost of tenants.
    BenchTenants {
        /// The parts to run. Defaults to all.
        #[arg(value_parser = clap::builder::PossibleValuesParser::new(cases::tenants::parts()))]
        parts: Vec<String>,
        /// The broker binary to measure. Defaults to a release build of this checkout.
        #[arg(long, value_name = "BINARY")]
        broker: Option<PathBuf>,
        /// Compare with this Barnabas binary, which need not support tenants.
        #[arg(long, value_name = "BINARY")]
        against: Option<PathBuf>,
        /// The length of a flood, and of each side of an overhead comparison.
        #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u32).range(1..=120))]
        seconds: u32,
        /// Scale the rates of the floods.
        #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=500))]
        rate_percent: u32,
    },
}

/// The arguments of `bench`.
#[derive(Args)]
pub struct BenchArguments {
    /// Run these cases instead of the default ones.
    #[arg(value_parser = cases::names())]
    #[arg(conflicts_with_all = ["cluster", "consume", "secured", "coordinated", "openmessaging"])]
    cases: Vec<String>,
    /// Write the results of the cases to bench/results and the documentation.
    #[arg(long)]
    publish: bool,
    /// Measure nothing, and regenerate the documentation from bench/results.
    #[arg(long, exclusive = true)]
    render: bool,
    /// Run the cases without Apache Kafka.
    #[arg(long, conflicts_with_all = ["control", "against"])]
    barnabas_only: bool,
    /// Measure this binary instead of building the release.
    #[arg(long, value_name = "BINARY", conflicts_with = "control")]
    broker: Option<PathBuf>,
    /// The commit from which --broker was built.
    #[arg(long, requires = "broker")]
    commit: Option<String>,
    /// Set a broker config of the measured binary, but not of the systems it is compared with.
    #[arg(long = "config", value_name = "NAME=VALUE", conflicts_with = "control")]
    configs: Vec<String>,
    /// Also measure this earlier Barnabas binary, and list regressions.
    #[arg(long, value_name = "BINARY", conflicts_with_all = ["control", "against"])]
    previous: Option<PathBuf>,
    /// The commit from which --previous was built.
    #[arg(long, value_name = "COMMIT", requires = "previous")]
    previous_commit: Option<String>,
    /// Run one short turn of each workload, as a smoke test.
    #[arg(long)]
    quick: bool,
    /// Run the cases small-requests, production and openmessaging.
    #[arg(long)]
    cluster: bool,
    /// Run the case backlog.
    #[arg(long, conflicts_with = "cluster")]
    consume: bool,
    /// Run the case production.
    #[arg(long, conflicts_with_all = ["cluster", "consume"])]
    secured: bool,
    /// Run the case transactions.
    #[arg(long, conflicts_with_all = ["cluster", "consume", "secured"])]
    coordinated: bool,
    /// Run the case openmessaging.
    #[arg(long, conflicts_with_all = ["cluster", "consume", "secured", "coordinated"])]
    openmessaging: bool,
    /// Compare Apache Kafka with itself to measure the machine's noise.
    #[arg(long)]
    control: bool,
    /// Compare with this Barnabas binary instead of Apache Kafka.
    #[arg(long, value_name = "BINARY", conflicts_with = "control")]
    against: Option<PathBuf>,
}

impl BenchCommand {
    /// Runs the benchmark.
    ///
    /// # Errors
    ///
    /// Fails if a build or a measurement fails.
    pub fn run(self) -> Result<()> {
        match self {
            Self::Bench(arguments) => bench(arguments),
            Self::BenchSchemas { broker, json } => {
                let broker = broker.map_or_else(artifacts::released_broker, Ok)?;
                cases::schemas::run(&broker, json.as_deref())
            }
            Self::BenchTenants { parts, broker, against, seconds, rate_percent } => {
                let plan = cases::tenants::Plan { broker, against, parts, seconds, rate_percent };
                cases::tenants::run(&plan)
            }
        }
    }
}

fn bench(arguments: BenchArguments) -> Result<()> {
    let against = match arguments.against {
        Some(binary) => Baseline::Binary(binary),
        None if arguments.control => Baseline::Itself,
        None => Baseline::Apache,
    };
    if arguments.render {
        return cases::render();
    }
    let BenchArguments { quick, broker, commit, configs, previous, previous_commit, .. } =
        arguments;
    let options = Options { quick, against, broker, commit, configs, previous, previous_commit };
    let BenchArguments { mut cases, barnabas_only, publish, .. } = arguments;
    let aliases = [
        (arguments.cluster, "small-requests"),
        (arguments.cluster || arguments.secured, "production"),
        (arguments.cluster || arguments.openmessaging, "openmessaging"),
        (arguments.consume, "backlog"),
        (arguments.coordinated, "transactions"),
    ];
    cases.extend(aliases.into_iter().filter(|it| it.0).map(|it| it.1.to_owned()));
    cases::run(&options, &cases::Selection { cases, barnabas_only, publish })
}
