//! `barnabas-e2e`: the task runner behind the `make` targets.

mod ci;
mod deny;
mod promtool;
mod release;

use std::path::PathBuf;
use std::process::ExitCode;

use barnabas_bench::{BenchCommand, cases};
use barnabas_e2e::client_matrix::BrokerSource;
use barnabas_e2e::faults::RunOptions;
use barnabas_e2e::suites::Suite;
use barnabas_e2e::{
    authorization, cli, damage, faults, memory_limit, partitions, power_loss, scenario,
    tiered_storage,
};
use barnabas_testkit::artifacts::Architecture;
use barnabas_testkit::error::{Context, Result, exit_code};
use barnabas_testkit::load;
use barnabas_testkit::progress::step;
use barnabas_testkit::system::System;
use barnabas_testkit::test_cluster::LocalCluster;
use barnabas_testkit::up::command::DeployCommand;
use barnabas_testkit::user_secret::UserFiles;
use clap::{Args, Parser, Subcommand};

use crate::release::verify;

/// Run Barnabas checks, test clusters, benchmarks and release builds.
#[derive(Parser)]
#[command(version, max_term_width = 100)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    #[command(flatten)]
    Deploy(DeployCommand),
    /// Build and verify the release artifacts of the current commit.
    Release {
        /// The image registry that the chart and manifest refer to.
        #[arg(
            long,
            value_name = "HOST/PATH",
            default_value = barnabas_testkit::release::LOCAL_REGISTRY
        )]
        registry: String,
        /// Also build for arm64. Downloads a cross-compiler.
        #[arg(long)]
        arm64: bool,
        /// Also build the CLI for macOS. Downloads a cross-compiler.
        #[arg(long)]
        macos: bool,
        /// Optimize the x86-64 binaries with a profile of the benchmarks. Builds the broker twice.
        #[arg(long)]
        pgo: bool,
        /// Skip verification, which needs root.
        #[arg(long)]
        files_only: bool,
    },
    /// Run the pre-merge checks or individual stages.
    Test {
        /// Stages to run. Defaults to all pre-merge stages.
        stages: Vec<String>,
        /// Write the summary to this file instead of printing it.
        #[arg(long, value_name = "FILE", hide = true)]
        report: Option<PathBuf>,
    },
    /// Run the slower checks, in independent shards.
    Qualify {
        /// Shards to run. Defaults to all.
        #[arg(value_delimiter = ',')]
        shards: Vec<String>,
    },
    /// Run end-to-end scenarios on Kubernetes.
    Scenarios {
        /// The scenarios to run. Defaults to all except the long-running ones.
        names: Vec<String>,
        /// Keep the test cluster running afterwards.
        #[arg(long)]
        keep: bool,
    },
    /// Test upgrades from 0.5.0 under load, on separate test clusters.
    Upgrade,
    /// Test unmodified third-party clients against one broker.
    Clients(ClientsArguments),
    /// Test the `barnabas` CLI against Barnabas and Apache Kafka.
    Cli(CliArguments),
    /// Overload a broker with 10,000 topics, groups and users in a 256 MiB cgroup. Needs root.
    MemoryLimit(CliArguments),
    /// Test that hostile peers do not disrupt a well-behaved client.
    Robustness {
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
    },
    /// Test the web UI in Chromium, which must be installed.
    DevPage {
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
    },
    /// Test migrating a log directory from Apache Kafka to Barnabas and back.
    Migration {
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
    },
    /// Inject faults into three local brokers while a verifiable producer and consumer run.
    Faults(FaultArguments),
    /// Cut the power of local brokers on loop devices, under load. Needs root.
    PowerLoss(PowerLossArguments),
    /// Damage the files of three local brokers, which must repair them unnoticed.
    Damage(DamageArguments),
    /// Run Apache Kafka's tools against three local brokers.
    Tools(ClusterArguments),
    /// Test Kafka Streams and other frameworks on local brokers, with injected crashes.
    Frameworks(ClusterArguments),
    /// Run a verifiable producer and consumer against an existing cluster.
    ///
    /// Each line on stdin prints the maximum latency since the previous line. Closing stdin prints
    /// the result as JSON.
    Load(LoadArguments),
    /// Measure brokers with many partitions and a low open-file limit.
    Partitions {
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
        /// Use three brokers with replication factor 3 instead of one broker.
        #[arg(long)]
        replicated: bool,
        /// Take this many brokers through a rolling restart and a controller failover.
        #[arg(long, value_parser = clap::value_parser!(u8).range(3..=100))]
        brokers: Option<u8>,
        /// The partition count. Defaults to 100,000, to 10,000 with --replicated, and to 1,000 per
        /// broker with --brokers.
        #[arg(long)]
        count: Option<i32>,
        /// The open-file limit of each broker.
        #[arg(long, default_value_t = 4_096)]
        files: u32,
    },
    /// Measure how one broker scales with connections, groups, members and configs.
    Scalability {
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
        /// Write the memory sizes to the documentation, as measured at this commit.
        #[arg(long, value_name = "COMMIT")]
        publish: Option<String>,
    },
    /// Check latency and fairness on a throttled disk. Needs root.
    SlowDisks {
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
    },
    /// Compare ACL enforcement for every API with Apache Kafka.
    Authorization {
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
        /// Print Apache Kafka's responses even where Barnabas matches them.
        #[arg(long)]
        print: bool,
    },
    /// Run a client's own test suite against a fresh broker.
    Suite {
        /// The client whose tests run.
        suite: Suite,
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
        /// Filter tests by name substring, such as `0097,0115`.
        #[arg(long, value_name = "SUBSTRING", value_delimiter = ',')]
        only: Vec<String>,
    },
    #[command(flatten)]
    Bench(BenchCommand),
    /// Compare tiered storage with Apache Kafka's.
    TieredComparison {
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
    },
    /// Hang the object store while a client produces.
    StoreOutage {
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
    },
    /// Kill the Schema Registry's leader while clients register schemas.
    SchemaFailover {
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
    },
}

#[derive(Args)]
struct CliArguments {
    /// The broker binary to test.
    #[arg(long, value_name = "BINARY")]
    broker: PathBuf,
    /// The CLI binary to test.
    #[arg(long, value_name = "BINARY")]
    program: PathBuf,
    /// Run only the checks whose names start with this (repeatable).
    #[arg(long, value_name = "PREFIX")]
    only: Vec<String>,
}

#[derive(Args)]
#[group(required = true, multiple = false)]
struct ClientsTarget {
    /// The broker binary to test: each client gets a fresh broker.
    #[arg(long, value_name = "BINARY")]
    broker: Option<PathBuf>,
    /// The address of a running broker.
    #[arg(long, value_name = "HOST:PORT")]
    bootstrap: Option<String>,
}

#[derive(Args)]
struct ClientsArguments {
    #[command(flatten)]
    target: ClientsTarget,
    /// Filter clients by name substring.
    #[arg(long, value_name = "SUBSTRING")]
    only: Option<String>,
}

#[derive(Args)]
struct ClusterArguments {
    /// The broker binary to test. Defaults to Apache Kafka, for comparison.
    #[arg(long, value_name = "BINARY")]
    broker: Option<PathBuf>,
    /// Run fewer repetitions.
    #[arg(long)]
    short: bool,
    /// The checks to run. Defaults to all.
    names: Vec<String>,
}

#[derive(Args)]
struct FaultArguments {
    #[command(flatten)]
    cluster: ClusterArguments,
    /// Write the measurements to this JSON file.
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

#[derive(Args)]
struct PowerLossArguments {
    /// The broker binary to test.
    #[arg(long, value_name = "BINARY")]
    broker: PathBuf,
    /// The number of power cuts of each case.
    #[arg(long, default_value_t = power_loss::CUTS)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    cuts: u32,
    /// Selects the moments of the cuts. Defaults to a new seed.
    #[arg(long)]
    seed: Option<u64>,
    /// The cases to run. Defaults to all.
    names: Vec<String>,
}

#[derive(Args)]
struct DamageArguments {
    /// The broker binary to test.
    #[arg(long, value_name = "BINARY")]
    broker: PathBuf,
    /// The CLI binary to test.
    #[arg(long, value_name = "BINARY")]
    program: PathBuf,
    /// The number of damaged files.
    #[arg(long, default_value_t = damage::ROUNDS)]
    rounds: u32,
    /// Selects the records and the damage. Defaults to a new seed.
    #[arg(long)]
    seed: Option<u64>,
}

#[derive(Args)]
struct LoadArguments {
    /// The bootstrap servers.
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',')]
    bootstrap: Vec<String>,
    /// An existing, empty topic.
    #[arg(long)]
    topic: String,
    /// The topic's partition count.
    #[arg(long)]
    partitions: i32,
    /// Records per second.
    #[arg(long, default_value_t = 1_000.0)]
    rate: f64,
    /// Use a request timeout of 1 s instead of 30 s.
    #[arg(long)]
    impatient: bool,
    /// Authenticate with the KafkaUser Secret files in this directory.
    #[arg(long, value_name = "DIR")]
    secret: Option<PathBuf>,
}

fn main() -> ExitCode {
    exit_code(run(Arguments::parse().command))
}

fn run(command: Command) -> Result<()> {
    match command {
        Command::Deploy(command) => command.run(),
        Command::Clients(arguments) => clients(&arguments),
        Command::Cli(it) => cli::run(&it.program, &it.broker, &it.only).conclude(),
        Command::MemoryLimit(it) => {
            memory_limit::run(&it.program, &it.broker, &it.only)?.conclude()
        }
        Command::Robustness { broker } => barnabas_e2e::robustness::run(&broker)?.conclude(),
        Command::Partitions { broker, replicated, brokers, count, files } => {
            let options = match brokers {
                Some(brokers) => partitions::Options::cluster(broker, brokers),
                None => partitions::Options::new(broker, replicated),
            };
            let count = count.unwrap_or(options.count);
            partitions::run(&partitions::Options { count, files, ..options })
        }
        Command::DevPage { broker } => barnabas_e2e::dev_page::run(&broker),
        Command::Migration { broker } => barnabas_e2e::migration::run(&broker),
        Command::Authorization { broker, print } => authorization::run(&broker, print)?.conclude(),
        Command::Scalability { broker, publish: None } => barnabas_e2e::scalability::run(&broker),
        Command::Scalability { broker, publish: Some(commit) } => {
            cases::publish_scalability(commit, &barnabas_e2e::scalability::memory_kib(&broker)?)
        }
        Command::SlowDisks { broker } => barnabas_e2e::slow_disks::run(&broker),
        Command::Suite { suite, broker, only } => barnabas_e2e::suites::run(suite, &broker, &only),
        Command::Faults(arguments) => cluster(&arguments),
        Command::PowerLoss(arguments) => cut_power(&arguments),
        Command::Damage(arguments) => damage_files(&arguments),
        Command::Tools(arguments) => tools(&arguments),
        Command::Frameworks(arguments) => frameworks(&arguments),
        Command::Load(arguments) => load(&arguments),
        Command::Release { registry, arm64, macos, pgo, files_only } => {
            build_release(&registry, arm64, macos, pgo, files_only)
        }
        Command::Test { stages, report } => ci::test(&stages, report.as_deref()),
        Command::Qualify { shards } => ci::qualify(&shards),
        Command::Scenarios { names, keep } => scenarios(&names, keep),
        Command::Upgrade => scenario::upgrade()?.conclude(),
        Command::Bench(command) => command.run(),
        Command::TieredComparison { broker } => tiered_storage::comparison::run(&broker),
        Command::StoreOutage { broker } => tiered_storage::outage::run(&broker),
        Command::SchemaFailover { broker } => barnabas_e2e::schema_failover::run(&broker),
    }
}

fn build_release(
    registry: &str,
    arm64: bool,
    macos: bool,
    pgo: bool,
    files_only: bool,
) -> Result<()> {
    if !files_only {
        // Fail before the long build.
        verify::check().context("cannot verify the release (FILES_ONLY=1 skips verification)")?;
    }
    let both = [Architecture::Amd64, Architecture::Arm64];
    let dir = release::make(registry, if arm64 { &both[..] } else { &both[..1] }, macos, pgo)?;
    if !files_only {
        let what = format!("verify the release in {}", dir.display());
        step(&what, || verify::run(&dir))?;
    }
    println!(
        "\nThe release is in {}. To publish it, see docs/internals/releases.md.",
        dir.display()
    );
    Ok(())
}

fn cluster(arguments: &FaultArguments) -> Result<()> {
    let FaultArguments { cluster, json } = arguments;
    let system = cluster.system();
    let options = RunOptions { system: &system, is_short: cluster.short };
    faults::run(options, &cluster.names, json.as_deref())?.conclude()
}

fn cut_power(arguments: &PowerLossArguments) -> Result<()> {
    let defaults = power_loss::Options::new(&arguments.broker);
    let seed = arguments.seed.unwrap_or(defaults.seed);
    let names: Vec<&str> = arguments.names.iter().map(String::as_str).collect();
    power_loss::run(power_loss::Options { cuts: arguments.cuts, seed, ..defaults }, &names)?
        .conclude()
}

fn damage_files(arguments: &DamageArguments) -> Result<()> {
    let defaults = damage::Options::new(&arguments.broker, &arguments.program);
    let seed = arguments.seed.unwrap_or(defaults.seed);
    damage::run(damage::Options { rounds: arguments.rounds, seed, ..defaults }).conclude()
}

fn tools(arguments: &ClusterArguments) -> Result<()> {
    let system = arguments.system();
    let options = RunOptions { system: &system, is_short: arguments.short };
    barnabas_e2e::tools::run(options, &arguments.names)?.conclude()
}

fn frameworks(arguments: &ClusterArguments) -> Result<()> {
    let system = arguments.system();
    let options = RunOptions { system: &system, is_short: arguments.short };
    barnabas_e2e::frameworks::run(options, &arguments.names)?.conclude()
}

impl ClusterArguments {
    fn system(&self) -> System {
        self.broker.clone().map_or(System::Apache, System::Barnabas)
    }
}

fn load(arguments: &LoadArguments) -> Result<()> {
    let mut options =
        load::Options::new(&arguments.bootstrap, &arguments.topic, arguments.partitions);
    options.rate = arguments.rate;
    if arguments.impatient {
        options.timeouts = load::Timeouts::SHORT;
    }
    if let Some(dir) = &arguments.secret {
        options.dialer = UserFiles::from_dir(dir).dialer()?;
    }
    load::serve(&options)
}

fn scenarios(names: &[String], keep: bool) -> Result<()> {
    let local = LocalCluster::up(&scenario::test_cluster_name())?;
    let outcome = scenario::run(&local, names);
    if !keep {
        local.down();
    }
    outcome?.conclude()
}

fn clients(arguments: &ClientsArguments) -> Result<()> {
    let target = match &arguments.target {
        ClientsTarget { broker: Some(binary), .. } => BrokerSource::Binary(binary),
        ClientsTarget { bootstrap, .. } => {
            BrokerSource::Bootstrap(bootstrap.as_deref().unwrap_or(""))
        }
    };
    barnabas_e2e::client_matrix::run(&target, arguments.only.as_deref().as_slice())?.conclude()
}
