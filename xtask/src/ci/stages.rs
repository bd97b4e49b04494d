//! The stages of `make test` and `make qualify`. [`plan`](super::plan) schedules them.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use barnabas_e2e::alerts;
use barnabas_e2e::client_matrix::{self, BrokerSource};
use barnabas_e2e::faults::RunOptions;
use barnabas_e2e::kind;
use barnabas_e2e::object_store::StoreKind;
use barnabas_e2e::suites::Suite;
use barnabas_e2e::{
    authorization, cli, damage, dev_page, drop_in, faults, frameworks, links, memory_limit,
    migration, partitions, power_loss, robustness, scalability, scenario, schema_failover, schemas,
    slow_disks, standalone, suites, tiered_storage, tools,
};
use barnabas_testkit::clients;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kind::Engine;
use barnabas_testkit::results::Tally;
use barnabas_testkit::system::System;
use barnabas_testkit::test_cluster::{LocalCluster, packages};
use barnabas_testkit::{artifacts, checkov, ensure, pip, process, up};

use super::output::{
    SHOWN_LINES, is_progress, is_warning_summary, parse_bug_line, parse_checkov_line,
    parse_seed_line, parse_test_line, run_and_tally, run_quietly,
};
use super::{unprivileged, workflows};
use crate::{deny, promtool};

/// The CLI's startup time limit on a fast machine.
const START_MAX: Duration = Duration::from_millis(10);
/// Name fragments of the tests that `quick` and `make check` leave out: they simulate, fuzz, crash
/// a log at each step, or wait for clusters.
const LONG_TESTS: &str = include_str!("../../long-tests.txt");
/// Shell scripts that predate the ShellCheck stage.
const UNCHECKED_SCRIPTS: &[&str] = &[".cargo/rustc.sh", "e2e/clients/kcat/kcat.sh"];
/// The Java client, and librdkafka through kcat and Python. None of them has to be compiled.
const SMOKE_CLIENTS: &[&str] = &["java", "kcat", "confluent-kafka"];
/// The clients of the matrix that run in `more-clients` instead of `clients`.
const MORE_CLIENTS: &[&str] = &["franz-go", "kafka-python"];
/// The Kubernetes scenarios of the gate, besides `make up`.
const SMOKE_SCENARIOS: &[&str] =
    &["topic-lifecycle", "user-access", "manifest-validation", "broker-scaling", "rolling-restart"];

/// A group of checks with one line in the summary.
pub(super) struct Stage {
    /// The name on the command line.
    pub(super) name: &'static str,
    pub(super) heading: &'static str,
    pub(super) run: fn() -> Result<Tally>,
}

const fn stage(name: &'static str, heading: &'static str, run: fn() -> Result<Tally>) -> Stage {
    Stage { name, heading, run }
}

/// Every stage. Stages that are named on the command line run in this order.
pub(super) const ALL: &[Stage] = &[
    stage("format", "Format", format),
    stage("lints", "Lints", lints),
    stage("scripts", "ShellCheck", scripts),
    stage("python", "Ruff and mypy", python),
    stage("web", "ESLint and TypeScript", web),
    stage("site", "The manual as a site", site),
    stage("workflows", "actionlint", workflows::lint),
    stage("dependencies", "Licences and sources of crates", dependencies),
    stage("build", "Release build of the broker and the CLI", build),
    stage("quick", "Tests that take seconds", quick_tests),
    stage("unit", "Unit, property and budget tests", unit_tests),
    stage("external", "Tests that are slow or need Java, Go or git", external_tests),
    stage("tests", "The stages unit and external together", all_tests),
    stage("workspace", "The tests without root, Java or Go", || {
        unprivileged::run(artifacts::tests())
    }),
    stage("plain-cargo", "The same tests, built by plain cargo test", || {
        let mut cargo = artifacts::cargo();
        cargo.args(["test", "--workspace", "--locked", "--no-fail-fast"]);
        unprivileged::run(cargo)
    }),
    stage("smoke-clients", "Java and librdkafka clients", smoke_clients),
    stage("smoke-schemas", "Confluent's Python serializers", || with_broker(schemas::smoke)),
    stage("leader-kill", "Leader kills under load", leader_kill),
    stage("smoke-scenarios", "Core scenarios on Kubernetes", smoke_scenarios),
    stage("up", "make up and make down", up),
    stage("redeploy", "A second make up as a rolling upgrade", redeploy),
    stage("smoke-simulation", "Short simulation", smoke_simulation),
    stage("installation", "Operator install, upgrade and uninstall", installations),
    stage("kind", "make kind with Podman", || kind::run(Engine::Podman)),
    stage("docker-kind", "make kind with Docker", || kind::run(Engine::Docker)),
    stage("docker-compose", "The Compose guide with Docker", || {
        kind::run_compose_guide(Some("dev"))
    }),
    stage("release-compose", "The same guide, with its release build", || {
        kind::run_compose_guide(None)
    }),
    stage("scenarios", "All scenarios on Kubernetes", scenarios),
    stage("day-2", "Scaling, rebalancing and rollouts under load", day_2),
    stage("availability", "Drains, lost nodes and rollouts by rack", availability),
    stage("bucket-scenarios", "Tiered storage and restores on Kubernetes", bucket_scenarios),
    stage("connect-scenarios", "Connectors, mirrors and ClickHouse", connect_scenarios),
    stage("adoption", "Adoption of a Strimzi cluster", adoption),
    stage("gitops", "The sync engines of Argo CD and Flux", gitops),
    stage("upgrade", "Upgrades from 0.5.0 under load, and back", scenario::upgrade),
    stage("crash-rollback", "A crashed broker runs 0.5.0, and crashes again", || {
        with_broker(barnabas_e2e::crash_rollback::run)
    }),
    stage("bucket-upgrade", "Upgrade and rollback with backups", || {
        with_cli(tiered_storage::upgrade::run)
    }),
    stage("link-upgrade", "Upgrade and rollback with links", || with_cli(links::upgrade::run)),
    stage("standalone", "The three-node guide in network namespaces", || with_cli(standalone::run)),
    stage("migration", "Migration from and to Apache Kafka", migration),
    stage("link-security", "Cluster links with TLS and authentication", || {
        links::security::run(&artifacts::cli()?, &artifacts::broker()?)
    }),
    stage("link-recovery", "Link failover and fail-back", || with_cli(links::recovery::run)),
    stage("link-readers", "kafka-go, kafka-python and Debezium read a promoted topic", || {
        with_cli(links::readers::run)
    }),
    stage("link-producers", "Producers with the source's ids", || with_cli(links::producers::run)),
    stage("link-kafka-2", "Consumers move from Kafka 2.8", || {
        with_cli(|cli, broker| links::consumers::run(cli, broker, "kafka-2"))
    }),
    stage("link-kafka-3", "Consumers move from Kafka 3.9 with ZooKeeper", || {
        with_cli(|cli, broker| links::consumers::run(cli, broker, "kafka-3"))
    }),
    stage("link-import", "Access is the same after import-kafka and a link", || {
        links::import::run(&artifacts::cli()?, &artifacts::broker()?)
    }),
    stage("link-flink", "A Flink job moves with a savepoint", || with_cli(links::flink::run)),
    stage("link-streams", "Kafka Streams moves through a KafkaClusterLink", || {
        alone("cluster-link")
    }),
    stage("rolling-replacement", "Kafka 4.4 nodes are replaced and restored", || {
        with_broker(migration::rolling::current)
    }),
    stage("rolling-replacement-previous", "Kafka 4.3 nodes are replaced and restored", || {
        with_broker(migration::rolling::previous)
    }),
    stage("lifetime", "A cluster's life with every feature enabled", || alone("lifetime")),
    stage("team-limits", "Three teams reach their limits, and recover", || alone("team-limits")),
    stage("small-volumes", "Retention on volumes of one segment", || alone("small-volumes")),
    stage("incidents", "The manual's incidents, under Flux", || alone("incidents")),
    stage("drop-in", "The drop-in image, and publishing", drop_in::run),
    stage("alerts", "Alerts under faults and during a roll", alerts),
    stage("scalability", "Many connections, groups and topics", scalability),
    stage("memory-limit", "10,000 topics, groups and users within 256 MiB", || {
        memory_limit::run(&artifacts::released_cli()?, &artifacts::released_broker()?, &[])
    }),
    stage("partitions", "Many partitions, few open files", many_partitions),
    stage("cluster-size", "30 brokers with 30,000 partitions", cluster_size),
    stage("slow-disks", "Latency and fairness on a throttled disk", slow_disks),
    stage("counts", "System calls, allocations, copies and instructions per request", counts),
    stage("clients", "Client matrix", client_matrix),
    stage("client-failover", "librdkafka clients through broker failures", || {
        with_broker(barnabas_e2e::client_failover::run)
    }),
    stage("more-clients", "franz-go, kafka-python and Spring", more_clients),
    stage("serializers", "Confluent's serializers", || with_broker(schemas::serializers)),
    stage("openapi", "Schemathesis on the HTTP APIs", || with_broker(schemas::schemathesis)),
    stage("schema-failover", "Registry leader kills", || with_broker(schema_failover::run)),
    stage("stall-simulation", "Simulated clusters with stalled disks", stall_simulation),
    stage("schema-simulation", "Simulated registries under faults", schema_simulation),
    stage("schema-bench", "Registry and validation benchmarks", schema_bench),
    stage("schema-memory", "Validation and REST clients within 256 MiB", schema_memory),
    stage("tenant-bench", "Noisy neighbours, metering and the cost of tenants", tenant_bench),
    stage("s3", "Bucket tests on SeaweedFS", || on_store(StoreKind::SeaweedFs)),
    stage("minio", "Bucket tests on MinIO", || on_store(StoreKind::Minio)),
    stage("object-lock", "MinIO with Object Lock and SSE-KMS", || on_store(StoreKind::LockedMinio)),
    stage("azurite", "Bucket tests on Azurite", || on_store(StoreKind::Azurite)),
    stage("tiered-comparison", "Tiered storage, compared with Apache Kafka", || {
        with_broker(tiered_storage::comparison::run)
    }),
    stage("store-outage", "Brokers whose object store hangs", || {
        with_broker(tiered_storage::outage::run)
    }),
    stage("librdkafka", "Test suite of librdkafka", librdkafka_suite),
    stage("rdkafka", "Test suite of the rdkafka crate", rdkafka_suite),
    stage("cli", "The CLI against Barnabas and Apache Kafka", command_line),
    stage("cli-verdicts", "Health, lag, copy and verify commands under faults", cli_verdicts),
    stage("dev-page", "The web UI in a browser", dev_page),
    stage("console", "The shared console, with Keycloak", || with_cli(dev_page::run_console)),
    stage("console-bench", "Page times and the cost of searches", || {
        dev_page::bench_console(&artifacts::released_cli()?, &artifacts::released_broker()?)?;
        Ok(Tally::ONE)
    }),
    stage("authorization", "ACL matrix, compared with Apache Kafka", access_control),
    stage("keycloak", "OAuth groups with Keycloak", || with_cli(barnabas_e2e::keycloak::run)),
    stage("manifests", "Hardening of the Kubernetes manifests", manifests),
    stage("frameworks", "Frameworks, exactly once", exactly_once),
    stage("tools", "Kafka's tools on three brokers", java_tools),
    stage("dead-letters", "Dead letters, compared with Apache Kafka", dead_letters),
    stage("simulation", "Simulated clusters under faults", simulation),
    stage("dlq-simulation", "Simulated dead-letter queues under faults", dlq_simulation),
    stage("bucket-simulation", "Simulated tiered storage, backup and restore", bucket_simulation),
    stage("combined-simulation", "Simulated feature combinations", combined_simulation),
    stage("tenant-simulation", "Simulated tenants at their limits", tenant_simulation),
    stage("link-simulation", "Simulated cluster links under faults", link_simulation),
    stage("seeded-bugs", "Seeded bugs that the simulator must find", bugs),
    stage("robustness", "Robustness against hostile input", hostile_input),
    stage("faults", "Faults on three brokers", cluster),
    stage("flushes", "Devices flush before each acknowledgement", || {
        cut_power(&["flushes", "flushes-one-broker"])
    }),
    stage("power-loss", "Three brokers lose power", || cut_power(&["three-brokers"])),
    stage("power-loss-single", "One broker loses power", || cut_power(&["one-broker"])),
    stage("power-loss-volume", "One of three volumes never returns", || {
        cut_power(&["lost-volume"])
    }),
    stage("damage", "Three brokers repair damaged files", damage_files),
];

/// The stage with this name.
pub(super) fn find(name: &str) -> Option<&'static Stage> {
    ALL.iter().find(|stage| stage.name == name)
}

fn format() -> Result<Tally> {
    run_quietly(artifacts::cargo().args(["fmt", "--all", "--check"]))?;
    Ok(Tally::ONE)
}

/// Collects clippy's fresh or cached warnings from compiling the tests.
fn lints() -> Result<Tally> {
    let mut diagnostics: Vec<String> = Vec::new();
    let outcome = process::watch(artifacts::tests().arg("--no-run"), |line| {
        if is_progress(line) {
            println!("{line}");
        } else {
            diagnostics.push(line.to_owned());
        }
    });
    let error = diagnostics.iter().find(|line| line.starts_with("error"));
    outcome.context(error.map_or("clippy", String::as_str))?;
    if !diagnostics.iter().any(|line| is_warning_summary(line)) {
        return Ok(Tally::ONE);
    }
    for line in diagnostics.iter().take(SHOWN_LINES) {
        println!("{line}");
    }
    diagnostics.retain(|line| line.starts_with("warning: "));
    Ok(Tally { failed: 1, causes: diagnostics, ..Tally::default() })
}

fn scripts() -> Result<Tally> {
    packages::ensure(&[("shellcheck", "shellcheck")])?;
    let mut git = Command::new("git");
    let listed = process::output(
        git.current_dir(barnabas_testkit::repository()).args(["ls-files", "*.sh", ".ci/run"]),
    )?;
    let scripts = listed.lines().filter(|path| !UNCHECKED_SCRIPTS.contains(path));
    run_quietly(
        Command::new("shellcheck").current_dir(barnabas_testkit::repository()).args(scripts),
    )?;
    Ok(Tally::ONE)
}

fn python() -> Result<Tally> {
    let root = barnabas_testkit::repository();
    let tools = pip::cached("linters", &root.join("xtask/requirements.txt"))?;
    let mut ruff = Command::new(tools.join("bin/ruff"));
    run_quietly(ruff.current_dir(root).args(["check", "--no-cache"]))?;
    let mut mypy = Command::new("python3");
    run_quietly(mypy.current_dir(root).env("PYTHONPATH", tools).args(["-m", "mypy"]))?;
    Ok(Tally::ONE)
}

fn site() -> Result<Tally> {
    let script = barnabas_testkit::repository().join("hack/site/build.sh");
    run_quietly(Command::new(script).arg(artifacts::target().join("site")))?;
    Ok(Tally::ONE)
}

fn with_broker(check: fn(&Path) -> Result<()>) -> Result<Tally> {
    check(&artifacts::broker()?)?;
    Ok(Tally::ONE)
}

fn with_cli(check: fn(&Path, &Path) -> Result<()>) -> Result<Tally> {
    check(&artifacts::cli()?, &artifacts::broker()?)?;
    Ok(Tally::ONE)
}

fn on_store(store: StoreKind) -> Result<Tally> {
    tiered_storage::stores::run(store, &artifacts::cli()?, &artifacts::broker()?)
}

fn dependencies() -> Result<Tally> {
    run_quietly(&mut deny::check()?)?;
    Ok(Tally::ONE)
}

fn alerts() -> Result<Tally> {
    let mut tally = Tally::default();
    tally.check("on synthetic series", || run_quietly(&mut promtool::check()?));
    tally.add(alerts::run(&artifacts::broker()?));
    Ok(tally)
}

fn quick_tests() -> Result<Tally> {
    let mut cargo = artifacts::tests();
    cargo.arg("--").args(LONG_TESTS.lines().flat_map(|name| ["--skip", name]));
    Ok(run_and_tally(&mut cargo, parse_test_line))
}

/// Tests that are slow or need Java, Go or git history are `#[ignore]`d, and count as skipped.
fn unit_tests() -> Result<Tally> {
    Ok(run_and_tally(&mut artifacts::tests(), parse_test_line))
}

fn external_tests() -> Result<Tally> {
    tests_with_tools("--ignored")
}

fn all_tests() -> Result<Tally> {
    tests_with_tools("--include-ignored")
}

fn tests_with_tools(selection: &str) -> Result<Tally> {
    let mut cargo = artifacts::tests();
    cargo.args(["--", selection]).env("KAFKA_LIBS", clients::kafka_libs()?);
    cargo.env("SCHEMA_LIBS", clients::schema_libs()?);
    Ok(run_and_tally(&mut cargo, parse_test_line))
}

fn smoke_simulation() -> Result<Tally> {
    let once = ["--cycle", "--seeds", "0..11", "--budget", "42"];
    let twice = ["--cycle", "--seeds", "0..1", "--budget", "5"];
    Ok(simulate(&artifacts::simulator()?, &once, &twice))
}

/// `SIM_SEEDS=0..5000` selects other seeds, without a time budget.
fn simulation() -> Result<Tally> {
    let program = artifacts::optimized_simulator()?;
    let twice = ["--seeds", "0..24", "--budget", "120"];
    Ok(match std::env::var("SIM_SEEDS") {
        Ok(seeds) => simulate(&program, &["--seeds", &seeds], &twice),
        Err(_) => simulate(&program, &["--seeds", "0..500", "--budget", "600"], &twice),
    })
}

fn stall_simulation() -> Result<Tally> {
    let once = ["--seeds", "500000..500060", "--budget", "90"];
    let twice = ["--seeds", "500000..500004", "--budget", "20"];
    Ok(simulate(&artifacts::optimized_simulator()?, &once, &twice))
}

fn dlq_simulation() -> Result<Tally> {
    let once = ["--seeds", "600000..600100", "--budget", "120"];
    let twice = ["--seeds", "600000..600008", "--budget", "30"];
    Ok(simulate(&artifacts::optimized_simulator()?, &once, &twice))
}

fn bucket_simulation() -> Result<Tally> {
    let once = ["--seeds", "700000..700100", "--budget", "180"];
    let twice = ["--seeds", "700000..700008", "--budget", "40"];
    let program = artifacts::optimized_simulator()?;
    let mut tally = simulate(&program, &once, &twice);
    let once = ["--seeds", "750000..750100", "--budget", "90"];
    let twice = ["--seeds", "750000..750005", "--budget", "20"];
    tally.add(simulate(&program, &once, &twice));
    Ok(tally)
}

fn combined_simulation() -> Result<Tally> {
    let once = ["--seeds", "800000..800200", "--budget", "240"];
    let twice = ["--seeds", "800000..800008", "--budget", "40"];
    Ok(simulate(&artifacts::optimized_simulator()?, &once, &twice))
}

fn tenant_simulation() -> Result<Tally> {
    let once = ["--seeds", "400000..400060", "--budget", "90"];
    let twice = ["--seeds", "400000..400003", "--budget", "20"];
    Ok(simulate(&artifacts::optimized_simulator()?, &once, &twice))
}

fn link_simulation() -> Result<Tally> {
    let once = ["--seeds", "300000..300120", "--budget", "150"];
    let twice = ["--seeds", "300000..300008", "--budget", "30"];
    Ok(simulate(&artifacts::optimized_simulator()?, &once, &twice))
}

fn schema_simulation() -> Result<Tally> {
    let once = ["--seeds", "1000000..1000100", "--budget", "180"];
    let twice = ["--seeds", "1000000..1000008", "--budget", "40"];
    Ok(simulate(&artifacts::simulator()?, &once, &twice))
}

fn counts() -> Result<Tally> {
    packages::ensure(&[
        ("python3", "python3"),
        ("strace", "strace"),
        ("valgrind", "valgrind"),
        ("openssl", "openssl"),
        ("readelf", "binutils"),
    ])?;
    let script = barnabas_testkit::repository().join("bench/counts/run.py");
    let broker = artifacts::profiled_broker()?;
    process::run(Command::new("python3").arg("-B").arg(script).arg("--broker").arg(broker))?;
    Ok(Tally::ONE)
}

fn tenant_bench() -> Result<Tally> {
    barnabas_bench::cases::tenants::run(&barnabas_bench::cases::tenants::Plan::default())?;
    Ok(Tally::ONE)
}

fn schema_bench() -> Result<Tally> {
    let json = artifacts::target().join("schemas.json");
    barnabas_bench::schemas::run(&artifacts::released_broker()?, Some(&json))?;
    Ok(Tally::ONE)
}

/// Runs the `once` seeds, then runs each `twice` seed twice to check determinism. Budgets are CPU
/// seconds per job, so a slow machine runs fewer seeds.
fn simulate(program: &Path, once: &[&str], twice: &[&str]) -> Tally {
    let mut tally = run_and_tally(simulator(program, once).arg("--keep-going"), parse_seed_line);
    tally.add(run_and_tally(
        simulator(program, twice).args(["--keep-going", "--twice"]),
        parse_seed_line,
    ));
    tally
}

/// Enables each seeded bug in turn until a check finds it. The seeds that found it last, on this
/// machine or in the repository, are tried first. A bug that is not found within the budget fails.
fn bugs() -> Result<Tally> {
    let local_seeds = artifacts::target().join("found-by.json");
    let committed_seeds =
        barnabas_testkit::repository().join("broker/crates/testing/sim/found-by.json");
    let program = artifacts::optimized_simulator()?;
    let mut command = simulator(&program, &["--bugs", "--seeds", "0..1000", "--budget", "1200"]);
    command.arg("--memory").arg(local_seeds).arg("--memory").arg(committed_seeds);
    Ok(run_and_tally(&mut command, parse_bug_line))
}

fn simulator(program: &Path, arguments: &[&str]) -> Command {
    let mut simulator = Command::new(program);
    simulator.args(["--seconds", "20"]).args(arguments);
    simulator
}

fn build() -> Result<Tally> {
    let broker = std::fs::metadata(artifacts::released_broker()?)?.len();
    let command_line = artifacts::released_cli()?;
    let size = std::fs::metadata(&command_line)?.len();
    let start = cli::start_within(START_MAX, &command_line).context("the CLI")?;
    println!("  the broker has {broker} bytes; the CLI has {size} and starts in {start:.1?}");
    Ok(Tally { passed: 2, ..Tally::default() })
}

fn smoke_clients() -> Result<Tally> {
    client_matrix::run(&BrokerSource::Binary(&artifacts::broker()?), SMOKE_CLIENTS)
}

fn client_matrix() -> Result<Tally> {
    let names: Vec<&str> = client_matrix::names().filter(|it| !MORE_CLIENTS.contains(it)).collect();
    client_matrix::run(&BrokerSource::Binary(&artifacts::broker()?), &names)
}

fn more_clients() -> Result<Tally> {
    let broker = artifacts::broker()?;
    let mut tally = client_matrix::run(&BrokerSource::Binary(&broker), MORE_CLIENTS)?;
    tally.check("spring", || barnabas_e2e::spring::run(&broker));
    Ok(tally)
}

fn librdkafka_suite() -> Result<Tally> {
    suites::run(Suite::Librdkafka, &artifacts::optimized_broker()?, &[])?;
    Ok(Tally::ONE)
}

fn rdkafka_suite() -> Result<Tally> {
    suites::run(Suite::Rdkafka, &artifacts::optimized_broker()?, &[])?;
    Ok(Tally::ONE)
}

fn leader_kill() -> Result<Tally> {
    let system = System::Barnabas(artifacts::broker()?);
    faults::kill_leaders_untimed(RunOptions { system: &system, is_short: true })?;
    Ok(Tally::ONE)
}

fn command_line() -> Result<Tally> {
    Ok(cli::run(&artifacts::cli()?, &artifacts::broker()?, &[]))
}

fn cli_verdicts() -> Result<Tally> {
    Ok(barnabas_e2e::cli_verdicts::run(&artifacts::cli()?, &artifacts::broker()?))
}

fn hostile_input() -> Result<Tally> {
    robustness::run(&artifacts::broker()?)
}

fn many_partitions() -> Result<Tally> {
    let broker = artifacts::optimized_broker()?;
    let mut tally = Tally::default();
    for (name, is_replicated) in [("one broker", false), ("three brokers", true)] {
        let options = partitions::Options::scaled_down(broker.clone(), is_replicated);
        tally.check(name, || partitions::run(&options));
    }
    Ok(tally)
}

fn cluster_size() -> Result<Tally> {
    partitions::run(&partitions::Options::cluster(artifacts::optimized_broker()?, 30))?;
    Ok(Tally::ONE)
}

fn migration() -> Result<Tally> {
    migration::run(&artifacts::broker()?)?;
    Ok(Tally::ONE)
}

fn access_control() -> Result<Tally> {
    authorization::run(&artifacts::broker()?, false)
}

fn manifests() -> Result<Tally> {
    let tally = run_and_tally(&mut checkov::check()?, parse_checkov_line);
    ensure!(tally.passed + tally.failed > 0, "checkov ran no checks");
    Ok(tally)
}

fn cluster() -> Result<Tally> {
    let system = System::Barnabas(artifacts::optimized_broker()?);
    faults::run(RunOptions { system: &system, is_short: true }, &[], None)
}

fn cut_power(cases: &[&str]) -> Result<Tally> {
    power_loss::run(power_loss::Options::new(&artifacts::broker()?), cases)
}

fn damage_files() -> Result<Tally> {
    Ok(damage::run(damage::Options::new(&artifacts::broker()?, &artifacts::cli()?)))
}

fn java_tools() -> Result<Tally> {
    let system = System::Barnabas(artifacts::broker()?);
    tools::run(RunOptions { system: &system, is_short: true }, &[])
}

fn dead_letters() -> Result<Tally> {
    let mut tally = Tally::default();
    for system in [System::Apache, System::Barnabas(artifacts::broker()?)] {
        println!("  {}", system.name());
        let options = RunOptions { system: &system, is_short: true };
        tally.add(tools::run(options, &["dead-letters".to_owned()])?);
    }
    Ok(tally)
}

fn exactly_once() -> Result<Tally> {
    let system = System::Barnabas(artifacts::broker()?);
    frameworks::run(RunOptions { system: &system, is_short: true }, &[])
}

fn scalability() -> Result<Tally> {
    scalability::run_on_shared_machine(&artifacts::released_broker()?)?;
    Ok(Tally::ONE)
}

fn schema_memory() -> Result<Tally> {
    schemas::memory(&artifacts::released_broker()?)?;
    Ok(Tally::ONE)
}

fn slow_disks() -> Result<Tally> {
    slow_disks::run(&artifacts::released_broker()?)?;
    Ok(Tally::ONE)
}

fn web() -> Result<Tally> {
    dev_page::lint()?;
    Ok(Tally::ONE)
}

fn dev_page() -> Result<Tally> {
    dev_page::install_browser()?;
    dev_page::run(&artifacts::broker()?)?;
    Ok(Tally::ONE)
}

fn smoke_scenarios() -> Result<Tally> {
    let names: Vec<String> = SMOKE_SCENARIOS.iter().map(|&name| name.to_owned()).collect();
    on_new_cluster(&scenario::test_cluster_name(), &names)
}

fn scenarios() -> Result<Tally> {
    let [names, _] = scenario::parts();
    on_new_cluster(&scenario::test_cluster_name(), &names)
}

fn day_2() -> Result<Tally> {
    on_new_cluster(&format!("day-2-{}", scenario::test_cluster_name()), &scenario::day_2())
}

fn availability() -> Result<Tally> {
    on_new_cluster(&format!("avail-{}", scenario::test_cluster_name()), &scenario::availability())
}

fn bucket_scenarios() -> Result<Tally> {
    on_new_cluster(&format!("bucket-{}", scenario::test_cluster_name()), &scenario::with_bucket())
}

fn connect_scenarios() -> Result<Tally> {
    on_new_cluster(&format!("connect-{}", scenario::test_cluster_name()), &scenario::with_connect())
}

fn adoption() -> Result<Tally> {
    let name = format!("adoption-{}", scenario::test_cluster_name());
    on_new_cluster(&name, &scenario::with_strimzi())
}

fn gitops() -> Result<Tally> {
    on_new_cluster(&format!("gitops-{}", scenario::test_cluster_name()), &scenario::with_gitops())
}

/// Runs one scenario on a test cluster of its own.
fn alone(name: &str) -> Result<Tally> {
    on_new_cluster(&format!("{name}-{}", scenario::test_cluster_name()), &[name.to_owned()])
}

fn installations() -> Result<Tally> {
    let [_, names] = scenario::parts();
    on_new_cluster(&format!("install-{}", scenario::test_cluster_name()), &names)
}

fn redeploy() -> Result<Tally> {
    up::checks::redeploy_test(&format!("redeploy-{}", scenario::test_cluster_name()))?;
    Ok(Tally::ONE)
}

fn up() -> Result<Tally> {
    up::checks::smoke_test(&format!("up-{}", scenario::test_cluster_name()))?;
    Ok(Tally::ONE)
}

/// Runs scenarios on a test cluster of their own.
fn on_new_cluster(name: &str, scenarios: &[String]) -> Result<Tally> {
    let local = LocalCluster::up(name)?;
    let outcome = scenario::run(&local, scenarios);
    local.down();
    outcome
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stage_names_are_unique() {
        let mut names: Vec<&str> = ALL.iter().map(|stage| stage.name).collect();
        names.sort_unstable();
        assert!(names.windows(2).all(|pair| pair[0] != pair[1]), "{names:?}");
    }

    #[test]
    fn smoke_clients_and_scenarios_exist() {
        let [scenarios, _] = scenario::parts();
        for name in SMOKE_SCENARIOS {
            assert!(scenarios.iter().any(|it| it == name), "{name}");
        }
        for name in SMOKE_CLIENTS.iter().chain(MORE_CLIENTS) {
            assert!(client_matrix::names().any(|it| it == *name), "{name}");
        }
    }

    #[test]
    fn long_tests_name_existing_functions() {
        for name in LONG_TESTS.lines().filter(|name| !name.ends_with("::")) {
            let mut git = Command::new("git");
            git.args(["grep", "--quiet", "--fixed-strings", &format!("fn {name}("), "--", ":/"]);
            assert!(git.status().unwrap().success(), "no test is named {name}");
        }
    }
}
