//! `barnabas import-kafka`: reads the access rules and topics of any Kafka cluster, and prints them
//! as resources or adds them to a standalone cluster.
//!
//! What the import leaves out can only narrow access, and is reported as a note. What could widen
//! access is a blocker: the command then prints and changes nothing.

mod apply;
pub(crate) mod inventory;
mod plan;
mod resources;
mod selection;

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use serde_json::{Value, json};

use self::inventory::Inventory;
use self::plan::Passwords;
use self::selection::{Findings, Selection};
use crate::admin::acls;
use crate::cluster::Cluster;
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::output::{Format, Report};
use crate::text::printable_json;
use crate::{input, yaml};

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("source").required(true).multiple(true)))]
pub(crate) struct ImportKafka {
    /// Comma-separated broker addresses of the source (default: those in --source-properties).
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', group = "source")]
    source_bootstrap: Vec<String>,
    /// Java client properties file for the source.
    #[arg(long, value_name = "PATH", group = "source")]
    source_properties: Option<PathBuf>,
    /// Print KafkaTopics and KafkaUsers instead of changing a cluster. Requires -c.
    #[arg(long, conflicts_with_all = ["passwords", "dry_run"])]
    yaml: bool,
    /// File with a line USER=PASSWORD for each SCRAM user to create, or - for standard input.
    #[arg(long, value_name = "PATH")]
    passwords: Option<PathBuf>,
    /// Principal that you manage yourself (repeatable). It gets no KafkaUser, password, quotas or
    /// Allow ACLs, and its access in the target is not checked.
    #[arg(long, value_name = "PRINCIPAL")]
    exclude: Vec<String>,
    /// Replication factor of the topics (default: as in the source).
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(i16).range(1..=1000))]
    replicas: Option<i16>,
    /// Print the changes without applying them.
    #[arg(long)]
    dry_run: bool,
}

pub(crate) async fn run(
    connection: &ConnectionArguments,
    import: &ImportKafka,
    format: Format,
) -> Result<Report> {
    if !import.yaml {
        return Box::pin(add(connection, import)).await;
    }
    let (cluster, mut findings) = (connection.manifest_cluster()?, Findings::default());
    let selection = import.select(&import.source()?, &mut findings).await?;
    let resources = resources::convert(&selection, cluster, &mut findings);
    let report = findings.report();
    let is_blocked = !report.failures.is_empty();
    Ok(if is_blocked { report } else { report.with_text(render(&resources, format)) })
}

async fn add(connection: &ConnectionArguments, import: &ImportKafka) -> Result<Report> {
    if connection.in_kubernetes().is_some() {
        let text = "the operator manages the users of a KafkaCluster: add --yaml, and apply the \
                    output";
        return Err(Error::Usage(text.to_owned()));
    }
    let passwords = import.passwords.as_ref().map(|path| input::read(path, Passwords::parse));
    let passwords = passwords.transpose()?.unwrap_or_default();
    let (source, target) = (import.source()?, connection.cluster().await?);
    if source.id().await.map_err(on_source)? == target.id().await? {
        let text = "the source and the target have the same cluster ID: select the target with \
                    --bootstrap, --profile or --properties";
        return Err(Error::Usage(text.to_owned()));
    }
    let mut findings = Findings::default();
    let selection = import.select(&source, &mut findings).await?;
    let existing = Box::pin(Inventory::read(&target)).await?;
    let plan = plan::plan(&selection, &existing, &passwords, &mut findings);
    let found = findings.report();
    if !found.failures.is_empty() {
        return Ok(found);
    }
    let applied = Box::pin(apply::run(&target, &plan, import.dry_run)).await;
    let mut report = applied.unwrap_or_else(Report::failed);
    report.warnings = found.warnings;
    Ok(report)
}

impl ImportKafka {
    fn source(&self) -> Result<Cluster> {
        let file = ConnectionArguments::from_profile_or_file(None, self.source_properties.clone());
        let mut connector = file.connector_or_at(&self.source_bootstrap)?;
        if !self.source_bootstrap.is_empty() {
            connector.bootstrap.clone_from(&self.source_bootstrap);
        }
        if connector.bootstrap.is_empty() {
            let text = "--source-properties has no bootstrap.servers: add --source-bootstrap";
            return Err(Error::Usage(text.to_owned()));
        }
        connector.cluster()
    }

    async fn select(&self, source: &Cluster, findings: &mut Findings) -> Result<Selection> {
        let inventory = Box::pin(Inventory::read(source)).await.map_err(on_source)?;
        let excluded = self.exclude.iter().map(|name| acls::principal(name)).collect();
        Ok(Selection::new(inventory, excluded, self.replicas, findings))
    }
}

fn on_source(error: Error) -> Error {
    crate::connection::sides::on_side("source", error)
}

fn render(resources: &[Value], format: Format) -> String {
    if format == Format::Json {
        let list = json!({"apiVersion": "v1", "kind": "List", "items": resources});
        return printable_json(&format!("{list:#}\n"));
    }
    resources.iter().map(yaml::text).collect::<Vec<_>>().join("---\n")
}

#[cfg(test)]
mod tests;
