//! `barnabas-e2e`: the task runner behind the `make` targets.

mod ci;
mod deny;
mod promtool;
mod release;
mod up;

use std::path::PathBuf;
use std::process::ExitCode;

use barnabas_bench::Against;
use barnabas_e2e::client_matrix::Target;
use barnabas_e2e::faults::Setting;
use barnabas_e2e::suites::Suite;
use barnabas_e2e::{authorization, cli, faults, partitions, scenario};
use barnabas_testkit::artifacts::Architecture;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::load;
use barnabas_testkit::progress::step;
use barnabas_testkit::system::System;
use barnabas_testkit::test_cluster::{Bed, storage};
use barnabas_testkit::user_secret::UserFiles;
use clap::{Args, Parser, Subcommand};

use crate::release::verify;

/// Runs the checks, test clusters, benchmarks and release builds of Barnabas.
#[derive(Parser)]
#[command(version, max_term_width = 100)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// A real three-node Kubernetes on this host.
    #[command(subcommand, visible_alias = "bed")]
    TestCluster(BedCommand),
    /// Broker, operator, a cluster and a topic; a text file goes through it.
    Up {
        /// Where to start them.
        #[arg(long, value_enum, default_value = "local")]
        target: up::Target,
    },
    /// Ends what `up` started.
    Down {
        /// Where `up` started it.
        #[arg(long, value_enum, default_value = "local")]
        target: up::Target,
    },
    /// The files of a release, from the commit that is checked out, and a trial of them.
    Release {
        /// Where the images will be published: chart and manifest name them there.
        #[arg(long, value_name = "HOST/PATH", default_value = barnabas_testkit::release::NOWHERE)]
        registry: String,
        /// For 64-bit ARM, too, with a C compiler that is fetched.
        #[arg(long)]
        arm64: bool,
        /// The command line for macOS, too, with the same compiler.
        #[arg(long)]
        macos: bool,
        /// Leave out the trial, which needs root.
        #[arg(long)]
        files_only: bool,
    },
    /// The gate that every change must pass, or single stages.
    Test {
        /// The stages to run, of the gate or of any shard; the gate if none is named.
        stages: Vec<String>,
        /// Where the summary is written instead of being printed.
        #[arg(long, value_name = "FILE", hide = true)]
        report: Option<PathBuf>,
    },
    /// The checks that are too slow for the gate, in independent shards.
    Qualify {
        /// The shards to run; all if none is named.
        #[arg(value_delimiter = ',')]
        shards: Vec<String>,
    },
    /// Scenarios on real pods.
    Scenarios {
        /// The scenarios to run; all but the long ones if none is named.
        names: Vec<String>,
        /// Leave the test bed up.
        #[arg(long)]
        keep: bool,
    },
    /// Upgrades from earlier releases under load, on test beds of their own.
    Upgrade,
    /// Unmodified clients of the field against one broker.
    Clients(ClientsArguments),
    /// The command line `barnabas`, against our brokers and those of Apache Kafka.
    #[command(visible_alias = "commands")]
    Cli {
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
        /// The command line.
        #[arg(long, value_name = "BINARY")]
        program: PathBuf,
    },
    /// Hostile peers beside an honest client.
    #[command(visible_alias = "hostile")]
    Robustness {
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
    },
    /// The page of `barnabas-broker dev` in Chromium, which has to be installed.
    #[command(visible_alias = "page")]
    DevPage {
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
    },
    /// A directory of Apache Kafka's goes to a broker of ours and back.
    #[command(visible_alias = "takeover")]
    Migration {
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
    },
    /// Faults on three brokers on loopback, under a load that knows what must come of it.
    #[command(visible_alias = "cluster")]
    Faults(FaultArguments),
    /// Apache Kafka's own tools against three brokers on loopback.
    Tools(ClusterArguments),
    /// Kafka Streams and others against brokers on loopback, killed while they run.
    Frameworks(ClusterArguments),
    /// A load on a cluster that runs already: each line of the standard input asks for the longest
    /// wait since the last one, its end for the verdict as JSON.
    Load(LoadArguments),
    /// What partitions cost: many of them on brokers that may open few files.
    Partitions {
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
        /// Three brokers with three replicas of each partition, instead of one broker.
        #[arg(long)]
        replicated: bool,
        /// How many: 100,000 unless told otherwise, or 10,000 with three replicas.
        #[arg(long)]
        count: Option<i32>,
        /// Files that each broker may open.
        #[arg(long, default_value_t = 4_096)]
        files: u32,
    },
    /// What connections, groups, members and configs cost on one broker.
    #[command(visible_alias = "growth")]
    Scalability {
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
    },
    /// Who may do what: every API asked by users with and without rights, as Apache Kafka is.
    #[command(visible_alias = "rights")]
    Authorization {
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
        /// Print what Apache Kafka answers, also where both say the same.
        #[arg(long)]
        print: bool,
    },
    /// A client's own test suite against a fresh broker.
    Suite {
        /// The client whose tests run.
        suite: Suite,
        /// The broker binary to test.
        #[arg(long, value_name = "BINARY")]
        broker: PathBuf,
        /// Only tests whose name contains one of these, as in `0097,0115`.
        #[arg(long, value_name = "PART", value_delimiter = ',')]
        only: Vec<String>,
    },
    /// Our broker and another one side by side: Apache Kafka 4.3.1, or an earlier binary of ours.
    Bench(BenchArguments),
}

#[derive(Args)]
struct BenchArguments {
    /// Fewer and shorter runs.
    #[arg(long)]
    quick: bool,
    /// Three brokers with three replicas of each partition, instead of one broker.
    #[arg(long)]
    cluster: bool,
    /// Consuming alone.
    #[arg(long, conflicts_with = "cluster")]
    consume: bool,
    /// TLS, SASL and ACLs alone.
    #[arg(long, conflicts_with_all = ["cluster", "consume"])]
    secured: bool,
    /// Transactions, rebalances and share groups alone.
    #[arg(long, conflicts_with_all = ["cluster", "consume", "secured"])]
    coordinated: bool,
    /// The workloads of the OpenMessaging Benchmark alone.
    #[arg(long, conflicts_with_all = ["cluster", "consume", "secured", "coordinated"])]
    openmessaging: bool,
    /// Apache Kafka against itself: what the machine alone does to the ratios.
    #[arg(long)]
    control: bool,
    /// Another broker binary of ours in the place of Apache Kafka: what became better or worse.
    #[arg(long, value_name = "BINARY", conflicts_with = "control")]
    against: Option<PathBuf>,
}

#[derive(Args)]
#[group(required = true, multiple = false)]
struct ClientsTarget {
    /// The broker binary to test: each client gets a fresh broker.
    #[arg(long, value_name = "BINARY")]
    broker: Option<PathBuf>,
    /// The address of a broker that runs already.
    #[arg(long, value_name = "HOST:PORT")]
    bootstrap: Option<String>,
}

#[derive(Args)]
struct ClientsArguments {
    #[command(flatten)]
    target: ClientsTarget,
    /// Only clients whose name contains this.
    #[arg(long, value_name = "PART")]
    only: Option<String>,
}

#[derive(Args)]
struct ClusterArguments {
    /// The broker binary to test; without it, Apache Kafka, for comparison.
    #[arg(long, value_name = "BINARY")]
    broker: Option<PathBuf>,
    /// Few repetitions.
    #[arg(long)]
    short: bool,
    /// What to run; all if none is named.
    names: Vec<String>,
}

#[derive(Args)]
struct FaultArguments {
    #[command(flatten)]
    cluster: ClusterArguments,
    /// Where the figures are written as JSON.
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

#[derive(Args)]
struct LoadArguments {
    /// The first brokers to ask.
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',')]
    bootstrap: Vec<String>,
    /// The topic, which is empty.
    #[arg(long)]
    topic: String,
    /// How many partitions it has.
    #[arg(long)]
    partitions: i32,
    /// Records a second.
    #[arg(long, default_value_t = 1_000.0)]
    rate: f64,
    /// Give a broker that says nothing one second instead of thirty.
    #[arg(long)]
    impatient: bool,
    /// Connect as a KafkaUser: the folder with the files of its Secret.
    #[arg(long, value_name = "FOLDER")]
    secret: Option<PathBuf>,
}

#[derive(Subcommand)]
enum BedCommand {
    /// Starts it, or finds it running.
    Up {
        /// Its name: several can live side by side.
        #[arg(long, default_value = "bed")]
        name: String,
    },
    /// Ends it and removes all that it made.
    Down {
        /// Its name.
        #[arg(long, default_value = "bed")]
        name: String,
    },
    /// Lists the beds of this host and their processes.
    Status,
    /// Kills a node as a power cut would: its kubelet, its containerd, its pods. The disks stay.
    KillNode {
        /// The bed.
        #[arg(long, default_value = "bed")]
        name: String,
        /// The node: node1, node2 or node3.
        node: String,
    },
    /// Starts a node that was killed.
    StartNode {
        /// The bed.
        #[arg(long, default_value = "bed")]
        name: String,
        /// The node: node1, node2 or node3.
        node: String,
    },
    /// Serves the volumes of a bed (started by `bed up`).
    #[command(hide = true)]
    Provisioner {
        /// Where the volumes are.
        #[arg(long)]
        folder: PathBuf,
    },
}

fn main() -> ExitCode {
    match run(Arguments::parse().command) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            println!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn run(command: Command) -> Result<()> {
    match command {
        Command::TestCluster(command) => bed(command),
        Command::Clients(arguments) => clients(&arguments),
        Command::Cli { broker, program } => cli::run(&program, &broker).conclude(),
        Command::Robustness { broker } => barnabas_e2e::robustness::run(&broker)?.conclude(),
        Command::Partitions { broker, replicated, count, files } => {
            let options = partitions::Options::new(broker, replicated);
            let count = count.unwrap_or(options.count);
            partitions::run(&partitions::Options { count, files, ..options })
        }
        Command::DevPage { broker } => barnabas_e2e::dev_page::run(&broker),
        Command::Migration { broker } => barnabas_e2e::migration::run(&broker),
        Command::Authorization { broker, print } => authorization::run(&broker, print)?.conclude(),
        Command::Scalability { broker } => barnabas_e2e::scalability::run(&broker),
        Command::Suite { suite, broker, only } => barnabas_e2e::suites::run(suite, &broker, &only),
        Command::Faults(arguments) => cluster(&arguments),
        Command::Tools(arguments) => tools(&arguments),
        Command::Frameworks(arguments) => frameworks(&arguments),
        Command::Load(arguments) => load(&arguments),
        Command::Up { target } => up::up(target),
        Command::Down { target } => up::down(target),
        Command::Release { registry, arm64, macos, files_only } => {
            make_release(&registry, arm64, macos, files_only)
        }
        Command::Test { stages, report } => ci::test(&stages, report.as_deref()),
        Command::Qualify { shards } => ci::qualify(&shards),
        Command::Scenarios { names, keep } => scenarios(&names, keep),
        Command::Upgrade => scenario::upgrade()?.conclude(),
        Command::Bench(arguments) => bench(arguments),
    }
}

fn make_release(registry: &str, arm64: bool, macos: bool, files_only: bool) -> Result<()> {
    if !files_only {
        // Before minutes of building.
        verify::check().context("the files are tried, too, unless there is FILES_ONLY=1")?;
    }
    let both = [Architecture::Amd64, Architecture::Arm64];
    let folder = release::make(registry, if arm64 { &both[..] } else { &both[..1] }, macos)?;
    if !files_only {
        let what = format!("try the release in {}", folder.display());
        step(&what, || verify::run(&folder))?;
    }
    println!("\nThe release is in {}. To publish it, see docs/releases.md.", folder.display());
    Ok(())
}

fn bench(arguments: BenchArguments) -> Result<()> {
    let against = match arguments.against {
        Some(binary) => Against::Binary(binary),
        None if arguments.control => Against::Itself,
        None => Against::Apache,
    };
    let options = barnabas_bench::Options { quick: arguments.quick, against };
    if arguments.cluster {
        barnabas_bench::run_cluster(&options)
    } else if arguments.consume {
        barnabas_bench::run_consume(&options)
    } else if arguments.secured {
        barnabas_bench::run_secured(&options)
    } else if arguments.coordinated {
        barnabas_bench::run_coordinated(&options)
    } else if arguments.openmessaging {
        barnabas_bench::run_openmessaging(&options)
    } else {
        barnabas_bench::run(&options)
    }
}

fn cluster(arguments: &FaultArguments) -> Result<()> {
    let FaultArguments { cluster, json } = arguments;
    let system = cluster.system();
    let setting = Setting { system: &system, is_short: cluster.short };
    faults::run(setting, &cluster.names, json.as_deref())?.conclude()
}

fn tools(arguments: &ClusterArguments) -> Result<()> {
    let system = arguments.system();
    let setting = Setting { system: &system, is_short: arguments.short };
    barnabas_e2e::tools::run(setting, &arguments.names)?.conclude()
}

fn frameworks(arguments: &ClusterArguments) -> Result<()> {
    let system = arguments.system();
    let setting = Setting { system: &system, is_short: arguments.short };
    barnabas_e2e::frameworks::run(setting, &arguments.names)?.conclude()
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
        options.patience = load::Patience::SHORT;
    }
    if let Some(folder) = &arguments.secret {
        options.dialer = UserFiles::of(folder).dialer()?;
    }
    load::serve(&options)
}

fn scenarios(names: &[String], keep: bool) -> Result<()> {
    let bed = Bed::up(&scenario::bed_name())?;
    let outcome = scenario::run(&bed, names);
    if !keep {
        bed.down();
    }
    outcome?.conclude()
}

fn clients(arguments: &ClientsArguments) -> Result<()> {
    let target = match &arguments.target {
        ClientsTarget { broker: Some(binary), .. } => Target::Binary(binary),
        ClientsTarget { bootstrap, .. } => Target::Bootstrap(bootstrap.as_deref().unwrap_or("")),
    };
    barnabas_e2e::client_matrix::run(&target, arguments.only.as_deref().as_slice())?.conclude()
}

fn found(name: &str) -> Result<Bed> {
    Bed::find(name)?.context(format!("there is no bed {name}"))
}

fn bed(command: BedCommand) -> Result<()> {
    match command {
        BedCommand::Up { name } => {
            let bed = Bed::up(&name)?;
            println!("export KUBECONFIG={}", bed.kubeconfig().display());
            println!("export PATH={}:$PATH", bed.programs().display());
        }
        BedCommand::Down { name } => match Bed::find(&name)? {
            Some(bed) => {
                bed.down();
                println!("{name} is down");
            }
            None => println!("there is no bed {name}"),
        },
        BedCommand::KillNode { name, node } => found(&name)?.kill_node(&node)?,
        BedCommand::StartNode { name, node } => found(&name)?.start_node(&node)?,
        BedCommand::Status => {
            for bed in Bed::all()? {
                let state = if bed.is_alive() { "running" } else { "broken" };
                println!("{} {state} {}", bed.name(), bed.kubeconfig().display());
                for daemon in bed.daemons() {
                    let state = if daemon.is_alive() { "running" } else { "ended" };
                    println!("  {:<26} {:>8} {state}", daemon.name, daemon.pid);
                }
            }
        }
        BedCommand::Provisioner { folder } => {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(async {
                let client = kube::Client::try_default().await?;
                storage::serve(client, folder).await
            })?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepts_former_command_names() {
        for line in [
            "bed status",
            "up --target bed",
            "cluster --short",
            "commands --broker b --program p",
            "growth --broker b",
            "hostile --broker b",
            "page --broker b",
            "rights --broker b",
            "takeover --broker b",
        ] {
            let words = ["barnabas-e2e"].into_iter().chain(line.split(' '));
            assert!(Arguments::try_parse_from(words).is_ok(), "{line}");
        }
    }
}
