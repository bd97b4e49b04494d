//! Scenarios on real pods: what a person or a failure does, and what must be true after it. Each
//! has a namespace of its own; all share one Kubernetes and one operator.

mod aliases;
mod auth_probe;
mod broken_image_rollout;
mod broker_scaling;
mod brokers;
mod capture;
mod certificate;
mod certificate_renewal;
mod chart_lifecycle;
mod cli_restart_drain;
mod cluster_recreation;
mod container_images;
mod context;
mod controller_scaling;
mod custom_ca;
mod doc_examples;
mod enable_security;
mod encryption_in_transit;
mod external_access;
mod full_cluster_crash;
mod manifest_validation;
mod monitoring;
mod multi_tenancy;
mod name_collision;
mod namespace_removal;
mod operator;
mod operator_crash;
mod operator_performance;
mod password_rotation;
mod pod_failure;
mod quorum_probe;
mod release_files;
mod release_install;
mod release_upgrade;
mod replica_reassignment;
mod rolling_restart;
mod scheduler;
mod service_account_auth;
mod single_node_scale_up;
mod sni_router;
mod tenant_isolation;
mod topic_lifecycle;
mod user;
mod user_access;
mod user_scalability;
mod volume_expansion;
mod volume_loss;
mod watch;
mod zone_failure;

use std::num::NonZero;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc;
use std::thread::available_parallelism;

use barnabas_testkit::artifacts::Binaries;
use barnabas_testkit::cache;
use barnabas_testkit::deployment;
use barnabas_testkit::earlier_release::{EarlierRelease, V0_1_0, V0_2_0};
use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::kubernetes::Kubernetes;
use barnabas_testkit::progress::step;
use barnabas_testkit::results::Tally;
use barnabas_testkit::test_cluster::Bed;

use context::Stage;
use scheduler::Company;

struct Scenario {
    name: &'static str,
    company: Company,
    run: fn(&Stage<'_>) -> Result<()>,
}

/// These share the machine, the longest first.
const QUEUE: &[Scenario] = &[
    Scenario { name: "enable-security", company: Company::ROUGH, run: enable_security::run },
    Scenario { name: "controller-scaling", company: Company::ROUGH, run: controller_scaling::run },
    Scenario {
        name: "replica-reassignment",
        company: Company::ROUGH,
        run: replica_reassignment::run,
    },
    Scenario {
        name: "certificate-renewal",
        company: Company::ROUGH,
        run: certificate_renewal::run,
    },
    Scenario {
        name: "full-cluster-crash",
        company: Company::PATIENT,
        run: full_cluster_crash::run,
    },
    Scenario { name: "operator-crash", company: Company::EXACT, run: operator_crash::run },
    Scenario { name: "volume-loss", company: Company::PATIENT, run: volume_loss::run },
    Scenario { name: "pod-failure", company: Company::PATIENT, run: pod_failure::run },
    Scenario {
        name: "manifest-validation",
        company: Company::PATIENT,
        run: manifest_validation::run,
    },
    Scenario {
        name: "broken-image-rollout",
        company: Company::SHARED,
        run: broken_image_rollout::run,
    },
    Scenario { name: "cli-restart-drain", company: Company::SHARED, run: cli_restart_drain::run },
    Scenario { name: "doc-examples", company: Company::SHARED, run: doc_examples::run },
    Scenario { name: "monitoring", company: Company::SHARED, run: monitoring::run },
    Scenario { name: "broker-scaling", company: Company::SHARED, run: broker_scaling::run },
    Scenario { name: "user-access", company: Company::SHARED, run: user_access::run },
    Scenario { name: "external-access", company: Company::SHARED, run: external_access::run },
    Scenario {
        name: "single-node-scale-up",
        company: Company::SHARED,
        run: single_node_scale_up::run,
    },
    Scenario { name: "custom-ca", company: Company::SHARED, run: custom_ca::run },
    Scenario { name: "namespace-removal", company: Company::SHARED, run: namespace_removal::run },
    Scenario { name: "multi-tenancy", company: Company::SHARED, run: multi_tenancy::run },
    Scenario { name: "volume-expansion", company: Company::SHARED, run: volume_expansion::run },
    Scenario {
        name: "encryption-in-transit",
        company: Company::SHARED,
        run: encryption_in_transit::run,
    },
    Scenario { name: "topic-lifecycle", company: Company::SHARED, run: topic_lifecycle::run },
    Scenario { name: "cluster-recreation", company: Company::SHARED, run: cluster_recreation::run },
    Scenario {
        name: "service-account-auth",
        company: Company::SHARED,
        run: service_account_auth::run,
    },
    Scenario { name: "container-images", company: Company::PATIENT, run: container_images::run },
    Scenario { name: "name-collision", company: Company::SHARED, run: name_collision::run },
    Scenario { name: "password-rotation", company: Company::SHARED, run: password_rotation::run },
    // A busy machine may hold another election, and the active controller has to restart last.
    Scenario { name: "rolling-restart", company: Company::ALONE, run: rolling_restart::run },
    Scenario { name: "zone-failure", company: Company::ALONE, run: zone_failure::run },
];

/// These take many minutes: they run only when they are named.
const LONG: &[Scenario] =
    &[Scenario { name: "user-scalability", company: Company::ALONE, run: user_scalability::run }];

/// These compare times or hold them to limits, so they run alone, after all of [`QUEUE`].
const LAST: &[Scenario] = &[
    Scenario { name: "tenant-isolation", company: Company::ALONE, run: tenant_isolation::run },
    Scenario {
        name: "operator-performance",
        company: Company::ALONE,
        run: operator_performance::run,
    },
];

/// These replace and remove the operator: nobody else can be on their Kubernetes.
const INSTALLATIONS: &[Scenario] = &[
    Scenario { name: "chart-lifecycle", company: Company::ALONE, run: chart_lifecycle::run },
    Scenario { name: "release-install", company: Company::ALONE, run: release_install::run },
];

/// These begin with the operator of an earlier release, so each needs its own test cluster.
const UPGRADES: &[Scenario] = &[
    Scenario { name: "upgrade", company: Company::ALONE, run: release_upgrade::from_0_1_0 },
    Scenario {
        name: "upgrade-and-enable-security",
        company: Company::ALONE,
        run: release_upgrade::from_0_1_0_with_security,
    },
    Scenario {
        name: "upgrade-from-0-2-0",
        company: Company::ALONE,
        run: release_upgrade::from_0_2_0,
    },
];

/// How much of the operator's log is shown of a scenario that failed.
const LOG_LINES: usize = 30;

/// The name of the bed that scenarios run on.
pub fn bed_name() -> String {
    format!(
        "test-{}",
        cache::hash(&[barnabas_testkit::repository().display().to_string().as_bytes()])
    )
}

/// The names of all scenarios but the long ones, in two parts with a bed each: those that share an
/// operator, and those that replace and remove it.
pub fn parts() -> [Vec<String>; 2] {
    let names = |part: &[Scenario]| part.iter().map(|one| one.name.to_owned()).collect::<Vec<_>>();
    [[names(QUEUE), names(LAST)].concat(), names(INSTALLATIONS)]
}

/// Installs the operator on a bed and runs the scenarios of these names, or all but the long ones.
///
/// # Errors
/// When there is no scenario of a name, or the operator cannot be installed.
pub fn run(bed: &Bed, names: &[String]) -> Result<Tally> {
    let names: Vec<String> = names.iter().map(|name| aliases::resolve(name).to_owned()).collect();
    let known = known_names();
    if let Some(name) = names.iter().find(|name| !known.contains(&name.as_str())) {
        return Err(Failure::new(format!("no scenario {name}: there are {}", known.join(", "))));
    }
    let binaries = Binaries::build()?;
    let kubernetes = Kubernetes::of(bed);
    step("install the operator", || {
        deployment::load_into_bed(bed, &binaries)?;
        deployment::install(&kubernetes, &[])
    })?;
    let is_named = |one: &&Scenario| names.iter().any(|name| name == one.name);
    let is_chosen = |one: &&Scenario| names.is_empty() || is_named(one);
    let queued = QUEUE.iter().filter(is_chosen).chain(LONG.iter().filter(is_named));
    let queued: Vec<&Scenario> = queued.collect();
    let mut tally = side_by_side(bed, &kubernetes, queued.clone());
    tally.check("removal of their namespaces", || {
        queued.iter().try_for_each(|scenario| await_removal(&kubernetes, scenario.name))
    });
    for scenario in LAST.iter().chain(INSTALLATIONS).filter(is_chosen) {
        tally.add(one(bed, &kubernetes, scenario, false));
        tally.check("removal of its namespace", || await_removal(&kubernetes, scenario.name));
    }
    Ok(tally)
}

fn known_names() -> Vec<&'static str> {
    [QUEUE, LONG, LAST, INSTALLATIONS].into_iter().flatten().map(|one| one.name).collect()
}

/// Runs scenarios as [`scheduler`] says, until none is left.
fn side_by_side(bed: &Bed, kubernetes: &Kubernetes, mut waiting: Vec<&'static Scenario>) -> Tally {
    let is_shared = waiting.len() > 1;
    let room = scheduler::room(available_parallelism().map_or(1, NonZero::get));
    let company = |of: &[&Scenario]| of.iter().map(|one| one.company).collect::<Vec<_>>();
    let mut running: Vec<&Scenario> = Vec::new();
    let mut tally = Tally::default();
    let (ends, ended) = mpsc::channel();
    std::thread::scope(|scope| {
        loop {
            while let Some(index) = scheduler::next(room, &company(&running), &company(&waiting)) {
                let scenario = waiting.remove(index);
                running.push(scenario);
                let ends = ends.clone();
                scope.spawn(move || {
                    let outcome = one(bed, kubernetes, scenario, is_shared);
                    // Somebody listens until all have ended.
                    let _heard = ends.send((scenario.name, outcome));
                });
            }
            if running.is_empty() {
                return;
            }
            let Ok((name, outcome)) = ended.recv() else { return };
            running.retain(|scenario| scenario.name != name);
            tally.add(outcome);
        }
    });
    tally
}

/// Upgrades from earlier releases, each time on a new bed.
///
/// # Errors
/// When a release cannot be built, or a bed does not come up.
pub fn upgrade() -> Result<Tally> {
    // A bed does not have to share the machine with builds.
    EarlierRelease::build(V0_1_0)?;
    EarlierRelease::build(V0_2_0)?;
    Binaries::build()?;
    let name = format!("upgrade-{}", bed_name());
    let mut tally = Tally::default();
    for scenario in UPGRADES {
        if let Some(interrupted) = Bed::find(&name)? {
            interrupted.down();
        }
        let bed = Bed::up(&name)?;
        tally.add(one(&bed, &Kubernetes::of(&bed), scenario, false));
        bed.down();
    }
    Ok(tally)
}

/// Runs a scenario and prints what came of it.
fn one(bed: &Bed, kubernetes: &Kubernetes, scenario: &Scenario, is_shared: bool) -> Tally {
    println!("  {} …", scenario.name);
    let run = || {
        let mut tally = Tally::default();
        tally.check(scenario.name, || {
            in_namespace(bed, kubernetes, scenario, is_shared).map_err(|error| {
                Failure::new(format!("{error}\n{}", operator_log(kubernetes, scenario.name)))
            })
        });
        tally
    };
    // One that panics has failed, and the others go on.
    let panicked = |_| Tally::failure(&format!("{} panicked", scenario.name));
    catch_unwind(AssertUnwindSafe(run)).unwrap_or_else(panicked)
}

fn in_namespace(
    bed: &Bed,
    kubernetes: &Kubernetes,
    scenario: &Scenario,
    is_shared: bool,
) -> Result<()> {
    let namespace = scenario.name.to_owned();
    kubernetes.restricted_namespace(&namespace)?;
    let stage = Stage { bed, kubernetes: kubernetes.clone(), namespace, is_shared };
    let outcome = (scenario.run)(&stage);
    let left = leave(&stage);
    outcome?;
    left
}

/// Ends the brokers of a scenario: the next one is not to share the machine with them. The rest of
/// the namespace goes while others run, see [`await_removal`].
///
/// Kubernetes looks only half a pod's grace period later whether a namespace is empty: the pods go
/// first, and without grace.
fn leave(stage: &Stage<'_>) -> Result<()> {
    stage.kubectl(&["delete", "kafkaclusters", "--all", "--timeout=120s"])?;
    stage.kubectl(&["delete", "pods", "--all", "--grace-period=0", "--force"])?;
    let arguments = ["delete", "namespace", &stage.namespace, "--wait=false"];
    stage.kubernetes.kubectl(&arguments).map(|_| ())
}

/// Waits until a namespace is gone.
fn await_removal(kubernetes: &Kubernetes, namespace: &str) -> Result<()> {
    let namespace = format!("namespace/{namespace}");
    kubernetes.kubectl(&["wait", &namespace, "--for=delete", "--timeout=180s"]).map(|_| ())
}

/// What the operator said last of a scenario, or of anything if it said nothing of this one.
fn operator_log(kubernetes: &Kubernetes, scenario: &str) -> String {
    let arguments = ["logs", "-n", deployment::SYSTEM, "-l", OPERATOR_LABEL, "--tail=1000"];
    let log = kubernetes.kubectl(&arguments).unwrap_or_else(|error| error.to_string());
    let all: Vec<&str> = log.lines().collect();
    let own: Vec<&str> = all.iter().copied().filter(|line| line.contains(scenario)).collect();
    let shown = if own.is_empty() { all } else { own };
    shown[shown.len().saturating_sub(LOG_LINES)..].join("\n")
}

/// Selects the pods of the operator.
const OPERATOR_LABEL: &str = "app.kubernetes.io/name=barnabas-operator";
