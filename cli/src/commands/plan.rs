//! `barnabas plan` and `approve`.

mod dry_run;
mod estimate;
mod loss;
mod preview;

use std::path::PathBuf;

use barnabas_crds::cluster::APPROVE;
use clap::Args;
use kube::ResourceExt;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::input::documents;
use crate::kubernetes::{KAFKA_CLUSTER, items};
use crate::output::{Report, Table};
use crate::text::print_note;

#[derive(Debug, Args)]
pub(crate) struct Plan {
    /// YAML or JSON files with edited KafkaClusters, KafkaTopics or KafkaClusterLinks, or - for
    /// standard input. Nothing is applied. By default, the operator's current plan is shown.
    #[arg(short, long = "file", value_name = "FILE", num_args = 1..)]
    files: Vec<PathBuf>,
    /// Exit with 4 if the edit deletes data or cannot be undone, and with 1 if that is unknown.
    #[arg(long, requires = "files")]
    fail_on_irreversible: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Approve {
    /// Plan ID, as shown by `barnabas plan`. Fails if the plan has changed since. Defaults to the
    /// current plan.
    id: Option<String>,
    /// Validate the request without applying it.
    #[arg(long)]
    dry_run: bool,
}

pub(crate) async fn run(connection: &ConnectionArguments, plan: &Plan) -> Result<Report> {
    let kubernetes = connection.kubernetes()?;
    if !plan.files.is_empty() {
        let manifests = documents::read_files(&plan.files)?;
        return Box::pin(preview::run(connection, manifests, plan.fail_on_irreversible)).await;
    }
    let cluster = kubernetes.cluster_in(&kubernetes.namespace().await?).await?;
    if !is_observed(&cluster) {
        print_note("the operator has not planned the latest spec yet");
    }
    let plan = &cluster.data["status"]["plan"];
    let report = report(plan, plan["heldBy"].as_str().unwrap_or("Running"));
    Ok(if plan.is_null() { report.with_text("No actions are pending.\n".into()) } else { report })
}

pub(crate) async fn approve(connection: &ConnectionArguments, approve: &Approve) -> Result<Report> {
    let kubernetes = connection.kubernetes()?;
    let namespace = kubernetes.namespace().await?;
    let cluster = kubernetes.cluster_in(&namespace).await?;
    let id = approvable(&cluster, approve.id.as_deref())?;
    let name = cluster.name_any();
    namespace.annotate(KAFKA_CLUSTER, &name, APPROVE, Some(id), approve.dry_run).await?;
    let maintenance = &cluster.data["spec"]["maintenance"];
    if maintenance["paused"] == true {
        print_note("the plan starts once spec.maintenance.paused is unset");
    } else if items(&maintenance["windows"]).next().is_some() {
        print_note("the plan runs only during the maintenance windows");
    }
    let status = if approve.dry_run { "Approved (dry run)" } else { "Approved" };
    Ok(report(&cluster.data["status"]["plan"], status))
}

fn is_observed(cluster: &DynamicObject) -> bool {
    cluster.data["status"]["observedGeneration"].as_i64() == cluster.metadata.generation
}

/// Returns the ID of the current plan, if it is the one that the user means.
fn approvable<'a>(cluster: &'a DynamicObject, requested: Option<&str>) -> Result<&'a str> {
    let name = cluster.name_any();
    if !is_observed(cluster) {
        let text = "the operator has not planned the latest spec yet: check that it is running, \
                    and try again";
        return Err(Error::Failed(text.to_owned()));
    }
    match (cluster.data["status"]["plan"]["id"].as_str(), requested) {
        (None, _) => Err(Error::NotFound(format!("KafkaCluster {name} has no plan to approve"))),
        (Some(id), Some(requested)) if id != requested => Err(Error::Failed(format!(
            "the current plan of {name} is {id}, not {requested}: review it with `barnabas plan`"
        ))),
        (Some(id), _) => Ok(id),
    }
}

fn report(plan: &Value, status: &str) -> Report {
    let mut summary = Table::new(&["id", "status", "nextWindowTime"]);
    if plan["id"].is_string() {
        summary.push([plan["id"].clone(), json!(status), plan["nextWindowTime"].clone()]);
    }
    let mut actions = Table::new(&["type", "nodes", "partitions", "bytes", "reason"]);
    for it in items(&plan["actions"]) {
        actions.push(["type", "nodes", "partitions", "bytes", "reason"].map(|key| it[key].clone()));
    }
    Report::from_table("plans", summary).with_table("actions", actions)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn approves_only_current_plan() {
        let approved = |generation: i64, plan: Value, requested: Option<&str>| {
            let status = json!({"observedGeneration": 2, "plan": plan});
            let cluster = json!({"metadata": {"generation": generation}, "status": status});
            let cluster = serde_json::from_value(cluster).unwrap();
            approvable(&cluster, requested).map(str::to_owned).map_err(|it| it.exit_code())
        };
        assert_eq!(approved(2, json!({"id": "a"}), None), Ok("a".to_owned()));
        assert_eq!(approved(2, json!({"id": "a"}), Some("b")), Err(1));
        assert_eq!(approved(3, json!({"id": "a"}), Some("a")), Err(1));
        assert_eq!(approved(2, Value::Null, None), Err(3));
    }
}
