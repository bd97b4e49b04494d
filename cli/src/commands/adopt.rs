//! `barnabas adopt strimzi`: replaces the nodes of a running Strimzi cluster in place.
//!
//! The command keeps no state of its own. `spec.adoption` of the KafkaCluster and the pod lists of
//! the StrimziPodSets say who runs each node, and annotations record what going back must restore.
//! A node never runs twice, because both kinds of pod have the same name.

mod checks;
mod confirm;
mod convert;
mod found;
mod nodes;
mod owners;
mod preflight;
mod unsupported;
mod wait;

use std::num::NonZeroUsize;

use clap::{ArgGroup, Args, Subcommand};
use futures::{StreamExt, stream};
use serde_json::{Value, json};

use self::convert::Converted;
use self::found::{Found, Scope, name_of};
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::kubernetes::KAFKA_CLUSTER;
use crate::output::{Report, Table};
use crate::text::print_note;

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

pub(crate) async fn run(connection: &ConnectionArguments, command: &Adopt) -> Result<Report> {
    let Adopt::Strimzi(Strimzi { name, nodes, back, confirm }) = command;
    let kubernetes = connection.kubernetes()?;
    if kubernetes.has_cluster_or_user() {
        return Err(Error::Usage(
            "this command takes the cluster's name: remove -c and --user".into(),
        ));
    }
    let scope = &Scope { namespace: kubernetes.namespace().await?, name: name.clone() };
    let found = Box::pin(Found::read(scope)).await?;
    if found.is_confirmed() {
        if !confirm {
            let text =
                format!("the adoption of {name} is confirmed: only --confirm can be repeated");
            return Err(Error::Failed(text));
        }
        return Box::pin(confirm::run(scope, &found)).await;
    }
    if *back {
        return Box::pin(nodes::back(scope, &found)).await;
    }
    if found.cluster.is_none() && found.kafka["status"]["clusterId"].is_null() {
        return Err(Error::Failed(format!(
            "Kafka {name} has never been Ready: let Strimzi finish"
        )));
    }
    let mut converted = convert::convert(&found);
    converted.blockers.extend(checks::blockers(&found, &converted, jiff::Timestamp::now()));
    converted.blockers.extend(rejections(scope, &found, &converted).await);
    if !converted.blockers.is_empty() || nodes.is_none() && !confirm {
        return Ok(plan(&found, converted));
    }
    match nodes {
        Some(count) => {
            Box::pin(nodes::forward(scope, &found, &converted.cluster, count.get())).await?;
            Ok(plan(&Box::pin(Found::read(scope)).await?, Converted::default()))
        }
        None => Box::pin(confirm::run(scope, &found)).await,
    }
}

/// Asks the API server whether it would accept the new resources.
async fn rejections(scope: &Scope, found: &Found, converted: &Converted) -> Vec<String> {
    let is_new = found.cluster.is_none() && !converted.cluster.is_null();
    let cluster = is_new.then_some((KAFKA_CLUSTER, &converted.cluster));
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
    let results = stream::iter(checks).buffered(found::REQUESTS).collect::<Vec<_>>().await;
    let mut rejections: Vec<String> = results.into_iter().flatten().collect();
    rejections.dedup();
    rejections
}

/// Lists the nodes in the order of their replacement.
fn plan(found: &Found, converted: Converted) -> Report {
    let mut table = Table::new(&["pod", "node", "roles", "runs"]);
    for node in found.nodes() {
        let runs = match (found.is_foreign(node.id), found.listed_pod(&node)) {
            (true, Some(_)) => "Strimzi",
            (false, None) => "Barnabas",
            (true, None) => "neither",
            (false, Some(_)) => "both",
        };
        table.push([json!(node.pod), json!(node.id), json!(node.roles), json!(runs)]);
    }
    let mut report = Report::from_table("nodes", table);
    report.warnings = converted.notes;
    let blockers = converted.blockers.into_iter().map(|it| format!("blocker: {it}"));
    report.failures = blockers.map(Error::Failed).collect();
    if !report.failures.is_empty() {
        let text = "nothing was changed. Resolve the blockers, such as by removing a setting while \
                    Strimzi is unpaused, or copy the cluster: barnabas import-strimzi --link";
        report.failures.push(Error::Failed(text.to_owned()));
    }
    report
}

#[cfg(test)]
mod tests;
