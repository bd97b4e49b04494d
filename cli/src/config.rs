//! `barnabas config`.

use barnabas_wire::api::describe_configs::DescribeConfigsResourceResult;
use clap::{Args, Subcommand};
use serde_json::{Value, json};

use crate::assignment;
use crate::changes::Changes;
use crate::cluster::{Change, Cluster, Resource, ResourceKind};
use crate::error::{Error, Result};
use crate::output::{Report, Table};

/// `ConfigSource.DEFAULT_CONFIG`.
const DEFAULT: i8 = 5;

#[derive(Debug, Subcommand)]
pub(crate) enum ConfigCommand {
    /// Shows the configs that differ from their defaults.
    Describe {
        #[command(flatten)]
        resource: ResourceArguments,
        /// Those with their default values, too.
        #[arg(long)]
        all: bool,
    },
    /// Changes configs while the cluster runs.
    Alter {
        #[command(flatten)]
        resource: ResourceArguments,
        /// Sets a config; can be repeated.
        #[arg(long, value_name = "NAME=VALUE", value_parser = assignment::parse)]
        set: Vec<(String, String)>,
        /// Leaves a config to its default; can be repeated.
        #[arg(long, value_name = "NAME")]
        unset: Vec<String>,
        /// Only ask whether they can be changed.
        #[arg(long)]
        dry_run: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct ResourceArguments {
    /// What has the configs.
    #[arg(value_enum)]
    kind: ResourceKind,
    /// Its name; for a broker its id, or `default` for all brokers.
    name: String,
}

impl ResourceArguments {
    fn resource(&self) -> Resource {
        Resource { kind: self.kind, name: self.name.clone() }
    }
}

pub(crate) async fn run(cluster: &Cluster, command: &ConfigCommand) -> Result<Report> {
    match command {
        ConfigCommand::Describe { resource, all } => {
            describe(cluster, &resource.resource(), *all).await
        }
        ConfigCommand::Alter { resource, set, unset, dry_run } => {
            let change = Change { set: set.clone(), unset: unset.clone() };
            if change.is_empty() {
                return Err(Error::Usage("nothing to change: add --set or --unset".to_owned()));
            }
            let resource = resource.resource();
            cluster.change_configs(&resource, &change, *dry_run).await?;
            let mut changes = Changes::new("changed", *dry_run);
            changes.note(&resource.to_string(), Ok(()));
            Ok(changes.report())
        }
    }
}

/// The configs of something, or only those that differ from their defaults.
pub(crate) async fn describe(cluster: &Cluster, of: &Resource, all: bool) -> Result<Report> {
    let configs = cluster.configs(of).await?;
    let mut table = Table::new(&["name", "value", "source"]);
    for config in configs.iter().filter(|it| all || it.config_source != DEFAULT) {
        table.push([json!(config.name), value(config), json!(source(config))]);
    }
    Ok(Report::of("configs", table))
}

fn value(config: &DescribeConfigsResourceResult) -> Value {
    if config.is_sensitive { json!("[hidden]") } else { json!(config.value) }
}

/// Who has set it (`ConfigEntry.ConfigSource`).
fn source(config: &DescribeConfigsResourceResult) -> &'static str {
    match config.config_source {
        1 => "topic",
        2 => "broker",
        3 => "all brokers",
        4 => "file",
        DEFAULT => "default",
        8 => "group",
        _ => "other",
    }
}
