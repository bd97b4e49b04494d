//! `barnabas connector`. Statuses come from Kubernetes, and everything else from a worker.

mod offsets;
mod rest;

use std::path::PathBuf;

use barnabas_connect_client::ConnectClient;
use clap::{Args, Subcommand};
use kube::api::DynamicObject;

use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::input;
use crate::kubernetes::connectors::{ManagedConnector, config_errors, overview, tasks};
use crate::kubernetes::status::conditions;
use crate::kubernetes::{ApiKind, KAFKA_CONNECTOR, KAFKA_MIRROR, Namespace};
use crate::output::Report;
use crate::output::changes::Changes;

#[derive(Debug, Subcommand)]
pub(crate) enum ConnectorCommand {
    /// List the connectors of the namespace's KafkaConnectors and KafkaMirrors.
    List,
    /// Show a connector's state, tasks and errors.
    Describe(Named),
    /// Restart a connector and its tasks.
    Restart(RestartConnector),
    /// List a connector's committed offsets.
    Offsets(Named),
    /// Remove or set the offsets of a stopped connector.
    ///
    /// Without --file, removes all offsets, so that the connector starts over. First set
    /// `spec.state: stopped` in the KafkaConnector or KafkaMirror.
    ResetOffsets(ResetOffsets),
}

#[derive(Debug, Args)]
pub(crate) struct Named {
    /// Name of a KafkaConnector, or `MIRROR_source` or `MIRROR_checkpoint` for a KafkaMirror.
    name: String,
}

#[derive(Debug, Args)]
pub(crate) struct RestartConnector {
    #[command(flatten)]
    connector: Named,
    /// Restart only what has failed.
    #[arg(long)]
    failed: bool,
    /// Check that a worker is reachable, without restarting.
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
pub(crate) struct ResetOffsets {
    #[command(flatten)]
    connector: Named,
    /// Set only these offsets, as printed by `offsets --output json`; - reads stdin. A null offset
    /// is removed.
    #[arg(short, long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// Show the changes without applying them.
    #[arg(long)]
    dry_run: bool,
}

pub(crate) async fn run(
    connection: &ConnectionArguments,
    command: &ConnectorCommand,
) -> Result<Report> {
    let namespace = connection.kubernetes()?.namespace().await?;
    let Named { name } = match command {
        ConnectorCommand::List => return Box::pin(list(&namespace)).await,
        ConnectorCommand::Describe(named)
        | ConnectorCommand::Offsets(named)
        | ConnectorCommand::Restart(RestartConnector { connector: named, .. })
        | ConnectorCommand::ResetOffsets(ResetOffsets { connector: named, .. }) => named,
    };
    let (kind, owner) = owner(name)?;
    let resource = namespace.get(kind, owner).await?;
    let connector = find(kind, &resource, name)?;
    let worker = async || {
        connector.ensure_managed()?;
        Box::pin(rest::worker(&namespace, connector.connect())).await
    };
    match command {
        ConnectorCommand::List | ConnectorCommand::Describe(_) => Ok(describe(connector)),
        ConnectorCommand::Offsets(_) => offsets::list(&worker().await?, &connector).await,
        ConnectorCommand::Restart(flags) => restart(&worker().await?, &connector, flags).await,
        ConnectorCommand::ResetOffsets(reset) => {
            let given =
                reset.file.as_deref().map(|it| input::read(it, offsets::parse)).transpose()?;
            connector.ensure_stopped()?;
            offsets::reset(&worker().await?, &connector, given, reset.dry_run).await
        }
    }
}

async fn list(namespace: &Namespace) -> Result<Report> {
    let (connectors, mirrors) = tokio::join!(
        Box::pin(namespace.list(KAFKA_CONNECTOR, None)),
        Box::pin(namespace.list_if_installed(KAFKA_MIRROR)),
    );
    let connectors = connectors.map_err(|error| match error {
        Error::NotFound(_) => Error::NotFound(
            "the KafkaConnector CRD is not installed: upgrade the operator and its CRDs".to_owned(),
        ),
        error => error,
    })?;
    let of_mirrors = mirrors.iter().flatten().flat_map(|it| ManagedConnector::of(KAFKA_MIRROR, it));
    let all = connectors.iter().flat_map(|it| ManagedConnector::of(KAFKA_CONNECTOR, it));
    let all: Vec<_> = all.chain(of_mirrors).collect();
    let mut report = Report::from_table("connectors", overview(&all));
    report.warnings.extend(mirrors.as_ref().err().map(ToString::to_string));
    Ok(report)
}

fn describe(connector: ManagedConnector<'_>) -> Report {
    let only = [connector];
    Report::from_table("connectors", overview(&only))
        .with_table("conditions", conditions(only[0].resource))
        .with_table("tasks", tasks(&only, |_| true))
        .with_table("configErrors", config_errors(&only))
}

async fn restart(
    worker: &ConnectClient,
    connector: &ManagedConnector<'_>,
    flags: &RestartConnector,
) -> Result<Report> {
    if !flags.dry_run {
        rest::call(connector, || worker.restart(&connector.name, flags.failed)).await?;
    }
    let done = if flags.failed { "restarted where failed" } else { "restarted" };
    let mut changes = Changes::new(done, flags.dry_run);
    changes.record(&connector.name, Ok(()));
    Ok(changes.report())
}

/// The kind and name of the resource that declares a connector.
fn owner(name: &str) -> Result<(ApiKind, &str)> {
    let (kind, owner) = match name.rsplit_once('_') {
        Some((mirror, "source" | "checkpoint")) => (KAFKA_MIRROR, mirror),
        _ => (KAFKA_CONNECTOR, name),
    };
    let is_valid = |it: u8| it.is_ascii_lowercase() || it.is_ascii_digit() || b"-.".contains(&it);
    if owner.starts_with(char::is_alphanumeric) && owner.bytes().all(is_valid) {
        return Ok((kind, owner));
    }
    Err(Error::Usage(format!("invalid connector name {name}: see `barnabas connector list`")))
}

fn find<'a>(
    kind: ApiKind,
    resource: &'a DynamicObject,
    name: &str,
) -> Result<ManagedConnector<'a>> {
    let found = ManagedConnector::of(kind, resource).into_iter().find(|it| it.name == name);
    found.ok_or_else(|| {
        Error::NotFound(format!("connector {name} not found: the KafkaMirror selects no groups"))
    })
}

#[cfg(test)]
mod tests;
