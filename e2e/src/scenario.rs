//! Scenarios that apply user actions and failures to real pods. Each has its own namespace; all
//! share one Kubernetes cluster and one operator.

mod adoption;
mod application;
mod auth_probe;
mod availability;
mod broken_image_rollout;
mod broker_scaling;
mod brokers;
mod bulk;
mod caching_dns;
mod canary_rollback;
mod capture;
mod certificate;
mod certificate_renewal;
mod chart_lifecycle;
mod chart_values;
mod cli_restart_drain;
pub(crate) mod cli_ui;
mod clickhouse;
mod client_examples;
mod client_stalls;
mod cluster_link;
mod cluster_recreation;
mod connect;
mod console;
mod container_images;
mod context;
mod controller_scaling;
mod custom_ca;
mod default_deny;
mod disaster_recovery;
mod doc_examples;
mod dynamic_config;
mod enable_security;
mod encryption_in_transit;
mod examples;
mod external_access;
mod full_cluster_crash;
mod gitops;
mod gitops_example;
mod hibernation;
mod incidents;
mod lifetime;
mod link;
mod maintenance;
mod manifest_validation;
mod minikube_storage;
mod monitoring;
mod multi_tenancy;
mod name_collision;
mod namespace_removal;
mod oidc;
mod operator;
mod operator_capacity;
mod operator_crash;
mod operator_performance;
mod password_rotation;
mod pod_failure;
mod pool_replacement;
mod quorum_probe;
mod release_files;
mod release_install;
mod release_upgrade;
mod replica_reassignment;
mod revocation;
mod roll_repair;
mod rolling_restart;
mod scale_and_balance;
mod scheduler;
mod schema_registry;
mod secret_restore;
mod self_healing;
mod service_account_auth;
mod single_node_scale_up;
mod small_volumes;
mod steady_load;
mod store;
mod strimzi_acls;
mod team_limits;
mod tenant;
mod tenant_enforcement;
mod tenant_isolation;
mod tiered_storage;
mod topic_lifecycle;
mod user;
mod user_access;
mod user_scalability;
mod volume_expansion;
mod volume_loss;
mod watch;
mod zone_failure;
mod zone_traffic;

use std::num::NonZero;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc;
use std::thread::available_parallelism;

use barnabas_testkit::artifacts::Binaries;
use barnabas_testkit::earlier_release::EarlierRelease;
use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::kubernetes::Kubernetes;
use barnabas_testkit::progress::step;
use barnabas_testkit::results::Tally;
use barnabas_testkit::test_cluster::LocalCluster;
use barnabas_testkit::{cache, deployment};
use context::Fixture;
use scheduler::Isolation;

struct Scenario {
    name: &'static str,
    isolation: Isolation,
    run: fn(&Fixture<'_>) -> Result<()>,
}

/// Scenarios that share the machine, longest first.
const QUEUE: &[Scenario] = &[
    Scenario {
        name: "enable-security",
        isolation: Isolation::DISRUPTIVE,
        run: enable_security::run,
    },
    Scenario {
        name: "controller-scaling",
        isolation: Isolation::DISRUPTIVE,
        run: controller_scaling::run,
    },
    Scenario {
        name: "replica-reassignment",
        isolation: Isolation::DISRUPTIVE,
        run: replica_reassignment::run,
    },
    Scenario {
        name: "certificate-renewal",
        isolation: Isolation::DISRUPTIVE,
        run: certificate_renewal::run,
    },
    Scenario {
        name: "full-cluster-crash",
        isolation: Isolation::TOLERANT,
        run: full_cluster_crash::run,
    },
    Scenario {
        name: "operator-crash",
        isolation: Isolation::SOLE_DISRUPTOR,
        run: operator_crash::run,
    },
    Scenario { name: "volume-loss", isolation: Isolation::TOLERANT, run: volume_loss::run },
    Scenario { name: "pod-failure", isolation: Isolation::TOLERANT, run: pod_failure::run },
    Scenario {
        name: "manifest-validation",
        isolation: Isolation::TOLERANT,
        run: manifest_validation::run,
    },
    Scenario {
        name: "broken-image-rollout",
        isolation: Isolation::SHARED,
        run: broken_image_rollout::run,
    },
    Scenario {
        name: "cli-restart-drain",
        isolation: Isolation::SHARED,
        run: cli_restart_drain::run,
    },
    Scenario { name: "cli-ui", isolation: Isolation::SHARED, run: cli_ui::run },
    Scenario { name: "maintenance", isolation: Isolation::SHARED, run: maintenance::run },
    Scenario { name: "doc-examples", isolation: Isolation::SHARED, run: doc_examples::run },
    Scenario { name: "monitoring", isolation: Isolation::SHARED, run: monitoring::run },
    Scenario { name: "broker-scaling", isolation: Isolation::SHARED, run: broker_scaling::run },
    Scenario {
        name: "address-conflicts",
        isolation: Isolation::SHARED,
        run: external_access::conflicts::run,
    },
    Scenario {
        name: "tenant-enforcement",
        isolation: Isolation::SHARED,
        run: tenant_enforcement::run,
    },
    Scenario { name: "user-access", isolation: Isolation::SHARED, run: user_access::run },
    Scenario { name: "external-access", isolation: Isolation::SHARED, run: external_access::run },
    Scenario {
        name: "single-node-scale-up",
        isolation: Isolation::SHARED,
        run: single_node_scale_up::run,
    },
    Scenario { name: "minikube-storage", isolation: Isolation::SHARED, run: minikube_storage::run },
    Scenario { name: "hibernation", isolation: Isolation::SHARED, run: hibernation::run },
    Scenario { name: "oidc", isolation: Isolation::SHARED, run: oidc::run },
    Scenario { name: "secret-restore", isolation: Isolation::SHARED, run: secret_restore::run },
    Scenario { name: "custom-ca", isolation: Isolation::SHARED, run: custom_ca::run },
    Scenario {
        name: "namespace-removal",
        isolation: Isolation::SHARED,
        run: namespace_removal::run,
    },
    Scenario { name: "dynamic-config", isolation: Isolation::SHARED, run: dynamic_config::run },
    Scenario { name: "multi-tenancy", isolation: Isolation::SHARED, run: multi_tenancy::run },
    Scenario { name: "volume-expansion", isolation: Isolation::SHARED, run: volume_expansion::run },
    Scenario {
        name: "encryption-in-transit",
        isolation: Isolation::SHARED,
        run: encryption_in_transit::run,
    },
    Scenario { name: "console", isolation: Isolation::SHARED, run: console::run },
    Scenario { name: "schema-registry", isolation: Isolation::SHARED, run: schema_registry::run },
    Scenario { name: "topic-lifecycle", isolation: Isolation::SHARED, run: topic_lifecycle::run },
    Scenario {
        name: "cluster-recreation",
        isolation: Isolation::SHARED,
        run: cluster_recreation::run,
    },
    Scenario {
        name: "service-account-auth",
        isolation: Isolation::SHARED,
        run: service_account_auth::run,
    },
    Scenario {
        name: "container-images",
        isolation: Isolation::TOLERANT,
        run: container_images::run,
    },
    Scenario { name: "chart-values", isolation: Isolation::TOLERANT, run: chart_values::run },
    Scenario { name: "name-collision", isolation: Isolation::SHARED, run: name_collision::run },
    Scenario {
        name: "password-rotation",
        isolation: Isolation::SHARED,
        run: password_rotation::run,
    },
    // A busy machine may hold another election, and the active controller has to restart last.
    Scenario { name: "rolling-restart", isolation: Isolation::ALONE, run: rolling_restart::run },
    Scenario { name: "caching-dns", isolation: Isolation::ALONE, run: caching_dns::run },
    Scenario { name: "zone-failure", isolation: Isolation::ALONE, run: zone_failure::run },
];

/// Slow scenarios that run only when named.
const LONG: &[Scenario] = &[
    Scenario { name: "user-scalability", isolation: Isolation::ALONE, run: user_scalability::run },
    Scenario { name: "cluster-link", isolation: Isolation::ALONE, run: cluster_link::run },
    Scenario { name: "lifetime", isolation: Isolation::ALONE, run: lifetime::run },
    Scenario { name: "team-limits", isolation: Isolation::ALONE, run: team_limits::run },
    Scenario { name: "small-volumes", isolation: Isolation::ALONE, run: small_volumes::run },
    Scenario { name: "incidents", isolation: Isolation::ALONE, run: incidents::run },
    Scenario {
        name: "operator-capacity-large",
        isolation: Isolation::ALONE,
        run: operator_capacity::large,
    },
];

/// Scaling, rebalancing, rollouts and capacity. They run in the `day-2` stage, or when named.
const DAY_2: &[Scenario] = &[
    Scenario { name: "roll-repair", isolation: Isolation::SHARED, run: roll_repair::run },
    Scenario { name: "pool-replacement", isolation: Isolation::ALONE, run: pool_replacement::run },
    Scenario { name: "client-examples", isolation: Isolation::ALONE, run: client_examples::run },
    Scenario { name: "revocation", isolation: Isolation::ALONE, run: revocation::run },
    Scenario {
        name: "canary-rollback",
        isolation: Isolation::SOLE_DISRUPTOR,
        run: canary_rollback::run,
    },
    Scenario {
        name: "single-node-rollback",
        isolation: Isolation::SHARED,
        run: canary_rollback::single_node,
    },
    Scenario {
        name: "scale-and-balance",
        isolation: Isolation::ALONE,
        run: scale_and_balance::run,
    },
    Scenario { name: "self-healing", isolation: Isolation::ALONE, run: self_healing::run },
    Scenario {
        name: "operator-capacity",
        isolation: Isolation::ALONE,
        run: operator_capacity::run,
    },
];

/// Drains, lost nodes and zones. They run in the `availability` stage, or when named.
const AVAILABILITY: &[Scenario] = &[
    Scenario {
        name: "node-drain",
        isolation: Isolation::ALONE,
        run: availability::node_drain::run,
    },
    Scenario {
        name: "rack-rollout",
        isolation: Isolation::ALONE,
        run: availability::rack_rollout::run,
    },
    Scenario { name: "node-loss", isolation: Isolation::ALONE, run: availability::node_loss::run },
    Scenario { name: "zone-traffic", isolation: Isolation::ALONE, run: zone_traffic::run },
];

/// Scenarios with an object store. They run in the `bucket-scenarios` stage, or when named.
const BUCKET: &[Scenario] = &[
    Scenario {
        name: "disaster-recovery",
        isolation: Isolation::ALONE,
        run: disaster_recovery::run,
    },
    Scenario { name: "gitops-example", isolation: Isolation::ALONE, run: gitops_example::run },
    Scenario {
        name: "bucket-outage",
        isolation: Isolation::ALONE,
        run: tiered_storage::bucket_outage,
    },
    Scenario {
        name: "team-recovery",
        isolation: Isolation::ALONE,
        run: disaster_recovery::teams::run,
    },
    Scenario {
        name: "tiered-volume-loss",
        isolation: Isolation::ALONE,
        run: tiered_storage::volume_loss,
    },
];

/// Kafka Connect and other pipelines. They run in the `connect-scenarios` stage, or when named.
const CONNECT: &[Scenario] = &[
    Scenario { name: "debezium", isolation: Isolation::ALONE, run: connect::debezium::run },
    Scenario { name: "iceberg", isolation: Isolation::ALONE, run: connect::iceberg::run },
    Scenario { name: "clickhouse", isolation: Isolation::ALONE, run: clickhouse::run },
    Scenario { name: "connector-errors", isolation: Isolation::ALONE, run: connect::errors::run },
    Scenario { name: "mirror", isolation: Isolation::ALONE, run: connect::mirror::run },
    Scenario {
        name: "mirror-faults",
        isolation: Isolation::ALONE,
        run: connect::mirror_faults::run,
    },
];

/// Scenarios with the engines of Argo CD and Flux. They run in the `gitops` stage, or when named.
const GITOPS: &[Scenario] = &[
    Scenario {
        name: "argo-cd",
        isolation: Isolation::ALONE,
        run: |it| gitops::run(it, gitops::ARGO_CD),
    },
    Scenario { name: "flux", isolation: Isolation::ALONE, run: |it| gitops::run(it, gitops::FLUX) },
];

/// Scenarios that start with a Strimzi cluster. They run in the `adoption` stage, or when named.
const ADOPTION: &[Scenario] = &[
    Scenario { name: "adoption", isolation: Isolation::ALONE, run: adoption::node_by_node },
    Scenario { name: "strimzi-layout", isolation: Isolation::ALONE, run: adoption::with_a_stop },
];

/// Scenarios that run only when named.
const ON_REQUEST: [&[Scenario]; 7] = [LONG, DAY_2, AVAILABILITY, BUCKET, CONNECT, GITOPS, ADOPTION];

/// Timing-sensitive scenarios, which run alone after [`QUEUE`].
const LAST: &[Scenario] = &[
    Scenario { name: "tenant-isolation", isolation: Isolation::ALONE, run: tenant_isolation::run },
    Scenario {
        name: "operator-performance",
        isolation: Isolation::ALONE,
        run: operator_performance::run,
    },
];

/// Scenarios that replace or uninstall the operator and need exclusive use of the cluster.
const INSTALLATIONS: &[Scenario] = &[
    Scenario { name: "default-deny", isolation: Isolation::ALONE, run: default_deny::run },
    Scenario { name: "chart-lifecycle", isolation: Isolation::ALONE, run: chart_lifecycle::run },
    Scenario { name: "release-install", isolation: Isolation::ALONE, run: release_install::run },
];

/// Scenarios that start from release 0.5.0, each on its own test cluster.
const UPGRADES: &[Scenario] = &[
    Scenario {
        name: "upgrade",
        isolation: Isolation::ALONE,
        run: release_upgrade::round_trip::run,
    },
    Scenario {
        name: "operator-upgrade",
        isolation: Isolation::ALONE,
        run: release_upgrade::operator_only::run,
    },
];

/// Operator log lines printed for a failed scenario.
const LOG_LINES: usize = 30;

/// The name of the test cluster that scenarios run on.
pub fn test_cluster_name() -> String {
    format!(
        "test-{}",
        cache::hash(&[barnabas_testkit::repository().display().to_string().as_bytes()])
    )
}

/// Returns all but the long scenarios in two groups, one per test cluster: scenarios that share an
/// operator, and scenarios that replace it.
pub fn parts() -> [Vec<String>; 2] {
    let names = |part: &[Scenario]| {
        part.iter().map(|scenario| scenario.name.to_owned()).collect::<Vec<_>>()
    };
    [[names(QUEUE), names(LAST)].concat(), names(INSTALLATIONS)]
}

/// Returns the scenarios of the `day-2` stage.
pub fn day_2() -> Vec<String> {
    DAY_2.iter().map(|scenario| scenario.name.to_owned()).collect()
}

/// Returns the scenarios of the `availability` stage.
pub fn availability() -> Vec<String> {
    AVAILABILITY.iter().map(|scenario| scenario.name.to_owned()).collect()
}

/// Returns the scenarios of the `bucket-scenarios` stage.
pub fn with_bucket() -> Vec<String> {
    BUCKET.iter().map(|scenario| scenario.name.to_owned()).collect()
}

/// Returns the scenarios of the `connect-scenarios` stage.
pub fn with_connect() -> Vec<String> {
    CONNECT.iter().map(|scenario| scenario.name.to_owned()).collect()
}

/// Returns the scenarios of the `gitops` stage.
pub fn with_gitops() -> Vec<String> {
    GITOPS.iter().map(|scenario| scenario.name.to_owned()).collect()
}

/// Returns the scenarios of the `adoption` stage.
pub fn with_strimzi() -> Vec<String> {
    ADOPTION.iter().map(|scenario| scenario.name.to_owned()).collect()
}

/// Installs the operator and runs the named scenarios, or all but the long ones.
///
/// # Errors
///
/// Fails if a name is unknown or the operator cannot be installed.
pub fn run(local_cluster: &LocalCluster, names: &[String]) -> Result<Tally> {
    let valid_names = known_names();
    if let Some(name) = names.iter().find(|name| !valid_names.contains(&name.as_str())) {
        return Err(Failure::new(format!(
            "unknown scenario {name}; expected one of {}",
            valid_names.join(", ")
        )));
    }
    let binaries = Binaries::build()?;
    let kubernetes = Kubernetes::for_local_cluster(local_cluster);
    step("install the operator", || {
        deployment::load_images(local_cluster, &binaries)?;

        deployment::install(&kubernetes, &[context::NO_DNS_WAIT])
    })?;
    let is_named = |one: &&Scenario| names.iter().any(|name| name == one.name);
    if CONNECT.iter().any(|one| is_named(&one)) {
        step("load the Kafka Connect images", || {
            barnabas_testkit::connect::load_images(local_cluster)
        })?;
    }
    let is_chosen = |one: &&Scenario| names.is_empty() || is_named(one);
    let queued =
        QUEUE.iter().filter(is_chosen).chain(ON_REQUEST.into_iter().flatten().filter(is_named));
    let queued: Vec<&Scenario> = queued.collect();
    let mut tally = run_concurrently(local_cluster, &kubernetes, queued.clone());
    tally.check("removal of their namespaces", || {
        queued.iter().try_for_each(|scenario| await_removal(&kubernetes, scenario.name))
    });
    for scenario in LAST.iter().chain(INSTALLATIONS).filter(is_chosen) {
        tally.add(run_scenario(local_cluster, &kubernetes, scenario, false));
        tally.check("removal of its namespace", || await_removal(&kubernetes, scenario.name));
    }
    Ok(tally)
}

fn known_names() -> Vec<&'static str> {
    let lists = [QUEUE].into_iter().chain(ON_REQUEST).chain([LAST, INSTALLATIONS]);
    lists.flatten().map(|scenario| scenario.name).collect()
}

/// Runs scenarios concurrently, as [`scheduler`] permits.
fn run_concurrently(
    local_cluster: &LocalCluster,
    kubernetes: &Kubernetes,
    mut waiting: Vec<&'static Scenario>,
) -> Tally {
    let is_shared = waiting.len() > 1;
    let capacity = scheduler::capacity(available_parallelism().map_or(1, NonZero::get));
    let isolation =
        |scenarios: &[&Scenario]| scenarios.iter().map(|one| one.isolation).collect::<Vec<_>>();
    let mut running: Vec<&Scenario> = Vec::new();
    let mut tally = Tally::default();
    let (results_tx, results_rx) = mpsc::channel();
    std::thread::scope(|scope| {
        loop {
            while let Some(index) =
                scheduler::next(capacity, &isolation(&running), &isolation(&waiting))
            {
                let scenario = waiting.remove(index);
                running.push(scenario);
                let results_tx = results_tx.clone();
                scope.spawn(move || {
                    let outcome = run_scenario(local_cluster, kubernetes, scenario, is_shared);
                    // The receiver outlives all scenarios.
                    let _sent = results_tx.send((scenario.name, outcome));
                });
            }
            if running.is_empty() {
                return;
            }
            let Ok((name, outcome)) = results_rx.recv() else { return };
            running.retain(|scenario| scenario.name != name);
            tally.add(outcome);
        }
    });
    tally
}

/// Tests upgrades from release 0.5.0, each on a new test cluster.
///
/// # Errors
///
/// Fails if a release cannot be built or a test cluster does not start.
pub fn upgrade() -> Result<Tally> {
    // Build first, so that builds do not compete with the test cluster.
    EarlierRelease::build()?;
    Binaries::build()?;
    let name = format!("upgrade-{}", test_cluster_name());
    let mut tally = Tally::default();
    for scenario in UPGRADES {
        if let Some(interrupted) = LocalCluster::find(&name)? {
            interrupted.down();
        }
        let local_cluster = LocalCluster::up(&name)?;
        tally.add(run_scenario(
            &local_cluster,
            &Kubernetes::for_local_cluster(&local_cluster),
            scenario,
            false,
        ));
        local_cluster.down();
    }
    Ok(tally)
}

/// Runs a scenario and prints its result.
fn run_scenario(
    local_cluster: &LocalCluster,
    kubernetes: &Kubernetes,
    scenario: &Scenario,
    is_shared: bool,
) -> Tally {
    println!("  {} …", scenario.name);
    let run = || {
        let mut tally = Tally::default();
        tally.check(scenario.name, || {
            in_namespace(local_cluster, kubernetes, scenario, is_shared).map_err(|error| {
                Failure::new(format!("{error}\n{}", operator_log(kubernetes, scenario.name)))
            })
        });
        tally
    };
    // A panic fails only this scenario.
    let panicked = |_| Tally::failure(&format!("{} panicked", scenario.name));
    catch_unwind(AssertUnwindSafe(run)).unwrap_or_else(panicked)
}

fn in_namespace(
    local_cluster: &LocalCluster,
    kubernetes: &Kubernetes,
    scenario: &Scenario,
    is_shared: bool,
) -> Result<()> {
    let namespace = scenario.name.to_owned();
    kubernetes.restricted_namespace(&namespace)?;
    let fixture = Fixture { local_cluster, kubernetes: kubernetes.clone(), namespace, is_shared };
    let outcome = (scenario.run)(&fixture);
    let cleaned = clean_up(&fixture);
    outcome?;
    cleaned
}

/// Stops a scenario's brokers to free the machine. The rest of the namespace is deleted in the
/// background; see [`await_removal`].
///
/// Pods are force-deleted first, because Kubernetes waits half a grace period before it rechecks
/// whether a namespace is empty.
fn clean_up(fixture: &Fixture<'_>) -> Result<()> {
    fixture.kubectl(&["delete", "kafkaclusters", "--all", "--timeout=120s"])?;
    fixture.kubectl(&["delete", "pods", "--all", "--grace-period=0", "--force"])?;
    let arguments = ["delete", "namespace", &fixture.namespace, "--wait=false"];
    fixture.kubernetes.kubectl(&arguments).map(|_| ())
}

/// Waits until a namespace is gone. That of a [`LONG`] scenario may hold thousands of resources.
fn await_removal(kubernetes: &Kubernetes, namespace: &str) -> Result<()> {
    let is_long = LONG.iter().any(|scenario| scenario.name == namespace);
    let timeout = if is_long { "--timeout=1800s" } else { "--timeout=180s" };
    let namespace = format!("namespace/{namespace}");
    kubernetes.kubectl(&["wait", &namespace, "--for=delete", timeout]).map(|_| ())
}

/// Returns the operator's last log lines about a scenario, or the log tail if there are none.
fn operator_log(kubernetes: &Kubernetes, scenario: &str) -> String {
    let arguments =
        ["logs", "-n", deployment::OPERATOR_NAMESPACE, "-l", OPERATOR_LABEL, "--tail=1000"];
    let log = kubernetes.kubectl(&arguments).unwrap_or_else(|error| error.to_string());
    let all: Vec<&str> = log.lines().collect();
    let matching: Vec<&str> = all.iter().copied().filter(|line| line.contains(scenario)).collect();
    let shown = if matching.is_empty() { all } else { matching };
    shown[shown.len().saturating_sub(LOG_LINES)..].join("\n")
}

/// Selects the pods of the operator.
const OPERATOR_LABEL: &str = "app.kubernetes.io/name=barnabas-operator";
