//! `barnabas adopt strimzi`: replaces the nodes of a running Strimzi cluster in place.
//!
//! The command keeps no state of its own. `spec.adoption` of the KafkaCluster and the pod lists of
//! the StrimziPodSets say who runs each node, and annotations record what going back must restore.
//! A node never runs twice, because both kinds of pod have the same name.
//!
//! [`run`] observes the cluster, asks [`next_step`] what to do, executes that step and repeats.

mod checks;
mod confirm;
mod convert;
mod found;
mod nodes;
mod objects;
mod owners;
mod preflight;
mod step;
mod unsupported;
mod wait;

use std::num::NonZeroUsize;

use clap::{ArgGroup, Args, Subcommand};
use futures::{StreamExt, stream};
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};

use self::convert::Converted;
use self::found::{Found, Members, node_selector};
use self::objects::{CONFIG_MAP, CONFIRMED, POLICY, REQUESTS, Scope, name_in, name_of};
use self::step::{Done, Goal, Step, next_step};
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::kubernetes::{ApiKind, KAFKA_CLUSTER};
use crate::output::{Report, Table};
use crate::text::print_note;

const BUDGET: ApiKind = ApiKind::new("policy", "v1", "PodDisruptionBudget", "poddisruptionbudgets");
const RETURNED: &str =
    "Strimzi runs all nodes again. Remove the pause annotation from its Kafka.\n";

#[derive(Debug, Subcommand)]
pub(crate) enum Adopt {
    /// Replace Strimzi's nodes on their volumes, without changing a client.
    ///
    /// Without an option, prints the plan and every blocker, and changes nothing. Every step can be
    /// interrupted and repeated.
    Strimzi(Strimzi),
}

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("step")))]
pub(crate) struct Strimzi {
    /// Name of Strimzi's Kafka resource.
    name: String,
    /// Replace nodes one at a time, until Barnabas runs this many or all of them.
    #[arg(long, group = "step", value_name = "N")]
    nodes: Option<NonZeroUsize>,
    /// Return all nodes to Strimzi, and remove the KafkaCluster.
    #[arg(long, group = "step")]
    back: bool,
    /// Take over topics, users, Services and PVCs, and print the manifests to commit. This cannot
    /// be undone.
    #[arg(long, group = "step")]
    confirm: bool,
}

/// What one run of the command carries from step to step.
#[derive(Default)]
struct Run {
    done: Done,
    members: Members,
    converted: Converted,
}

pub(crate) async fn run(connection: &ConnectionArguments, command: &Adopt) -> Result<Report> {
    let Adopt::Strimzi(Strimzi { name, nodes, back, confirm }) = command;
    let kubernetes = connection.kubernetes()?;
    if kubernetes.has_cluster_or_user() {
        return Err(Error::Usage(
            "this command takes the cluster's name: remove -c and --user".into(),
        ));
    }
    let scope = &Scope { namespace: kubernetes.namespace().await?, name: name.clone() };
    let goal = match nodes {
        Some(count) => Goal::Nodes(count.get()),
        None if *back => Goal::Back,
        None if *confirm => Goal::Confirm,
        None => Goal::Plan,
    };
    let mut run = Run::default();
    loop {
        let found = Box::pin(Found::read(scope)).await?;
        let step = next_step(&found, goal, &run.done)?;
        if let Some(report) = Box::pin(run.execute(scope, &found, goal, &step)).await? {
            return Ok(report);
        }
        run.done.0.push(step);
    }
}

impl Run {
    /// Returns a report if the step ends the command.
    async fn execute(
        &mut self,
        scope: &Scope,
        found: &Found,
        goal: Goal,
        step: &Step,
    ) -> Result<Option<Report>> {
        let Scope { namespace, name } = scope;
        match step {
            Step::Note(text) => print_note(text),
            Step::Check => {
                self.converted = Box::pin(check(scope, found, goal)).await?;
                if goal == Goal::Plan || !self.converted.blockers.is_empty() {
                    return Ok(Some(plan(found, &self.converted, &self.done)));
                }
            }
            Step::ReleaseOwners => owners::edit_all(scope, found, owners::release).await?,
            Step::CreateCluster => create_cluster(scope, self.converted.cluster.take()).await?,
            Step::Node(id, step) => {
                if let Some(node) = found.nodes.iter().find(|it| it.id == *id) {
                    Box::pin(nodes::execute(scope, node, *step)).await?;
                }
            }
            Step::AwaitInSync => nodes::await_in_sync(scope).await?,
            Step::ReportNodes => return Ok(Some(plan(found, &Converted::default(), &self.done))),
            Step::AwaitPodsReady => nodes::await_ready(scope, &found.nodes).await?,
            Step::DeleteCluster => namespace.delete(KAFKA_CLUSTER, name).await?,
            Step::DeleteLeftovers => nodes::delete_leftovers(scope).await?,
            Step::RestoreOwners => {
                owners::edit_all(scope, found, |it| owners::restore(found, it)).await?;
            }
            Step::ReportBack => return Ok(Some(Report::default().with_text(RETURNED.to_owned()))),
            Step::Confirm => scope.patch(KAFKA_CLUSTER, name, confirmation()).await?,
            Step::StopEntityOperator => confirm::stop_entity_operator(scope).await?,
            Step::ConvertMembers => {
                self.members = Members::read(scope).await?;
                self.converted = confirm::convert(found, &self.members)?;
            }
            Step::ReleaseUserSecrets => confirm::release_secrets(scope, &self.members).await?,
            Step::CreateMembers => confirm::create(scope, &self.members, &self.converted).await?,
            Step::UnmanageTopics => confirm::unmanage_topics(scope, &self.members).await?,
            Step::TakeOverObjects => {
                owners::edit_all(scope, found, |it| owners::take_over(name, it)).await?;
            }
            Step::DeleteBudget => namespace.delete(BUDGET, &format!("{name}-kafka")).await?,
            Step::EndAdoption => {
                scope.patch(KAFKA_CLUSTER, name, json!({"spec": {"adoption": null}})).await?;
            }
            Step::AwaitReconciled => wait::cluster(scope, None).await?,
            Step::DeletePolicies => {
                for policy in &found.objects.policies {
                    namespace.delete(POLICY, name_in(&policy.metadata)).await?;
                }
            }
            Step::ReportManifests => return confirm::manifests(scope, found).await.map(Some),
        }
        Ok(None)
    }
}

async fn create_cluster(scope: &Scope, converted: Value) -> Result<()> {
    // The run has started with a KafkaCluster, or has created one before.
    if converted.is_null() {
        return Err(Error::NotFound(format!("KafkaCluster {} is gone", scope.name)));
    }
    scope.namespace.create(KAFKA_CLUSTER, &converted).await.map(drop)
}

fn confirmation() -> Value {
    let metadata = json!({"annotations": {CONFIRMED: "true"}});
    json!({"metadata": metadata, "spec": {"adoption": {"confirmed": true}}})
}

/// Converts Strimzi's resources, and collects the blockers of `goal`.
async fn check(scope: &Scope, found: &Found, goal: Goal) -> Result<Converted> {
    let members = Members::read(scope).await?;
    let maps: Vec<ConfigMap> = scope.select(CONFIG_MAP, &node_selector(&scope.name)).await?;
    let mut converted = convert::convert(found, &members);
    if !matches!(goal, Goal::Nodes(_)) {
        converted.blockers.append(&mut converted.unready);
    }
    let now = jiff::Timestamp::now();
    converted.blockers.extend(checks::blockers(found, &members, &maps, &converted.cluster, now));
    let rejected = rejections(scope, &converted).await;
    converted.blockers.extend(rejected);
    Ok(converted)
}

/// Asks the API server whether it would accept the new resources.
async fn rejections(scope: &Scope, converted: &Converted) -> Vec<String> {
    let cluster = (!converted.cluster.is_null()).then_some((KAFKA_CLUSTER, &converted.cluster));
    let all: Vec<_> = cluster.into_iter().chain(converted.members()).collect();
    print_note(&format!("checking {} resources", all.len()));
    let checks = all.into_iter().map(async |(kind, resource): (_, &Value)| {
        let name = name_of(resource);
        if let Ok(Some(_)) = scope.namespace.find(kind, name).await {
            return Some(format!("Barnabas already has a {} {name}: delete it", kind.name));
        }
        match scope.namespace.dry_run(kind, name, resource, false).await.err()? {
            Error::NotFound(_) => Some("Barnabas's CRDs are missing: install the operator".into()),
            error => Some(error.to_string()),
        }
    });
    let results = stream::iter(checks).buffered(REQUESTS).collect::<Vec<_>>().await;
    let mut rejections: Vec<String> = results.into_iter().flatten().collect();
    rejections.dedup();
    rejections
}

/// Lists the nodes in the order of their replacement.
fn plan(found: &Found, converted: &Converted, done: &Done) -> Report {
    let mut table = Table::new(&["pod", "node", "roles", "runs"]);
    for node in &found.nodes {
        let runs = match (node.is_foreign, &node.listed) {
            (true, Some(_)) => "Strimzi",
            (false, None) => "Barnabas",
            (true, None) => "neither",
            (false, Some(_)) => "both",
        };
        table.push([json!(node.pod), json!(node.id), json!(node.roles), json!(runs)]);
    }
    let mut report = Report::from_table("nodes", table);
    report.warnings.clone_from(&converted.notes);
    let blockers = converted.blockers.iter().map(|it| format!("blocker: {it}"));
    report.failures = blockers.map(Error::Failed).collect();
    if !report.failures.is_empty() {
        report.failures.push(Error::Failed(format!(
            "{}. Resolve the blockers, such as by removing a setting while Strimzi is unpaused, or \
             copy the cluster: barnabas import-strimzi --link",
            done.changes()
        )));
    }
    report
}

#[cfg(test)]
mod tests;
