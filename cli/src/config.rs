//! `barnabas config`.

use barnabas_crds::cluster::SHARE_VERSION;
use barnabas_wire::api::describe_configs::DescribeConfigsResourceResult;
use clap::{Args, Subcommand};
use serde_json::{Value, json};

use crate::changes::Changes;
use crate::cluster::{Cluster, ConfigChange, Resource, ResourceKind};
use crate::error::{Error, Result};
use crate::output::{Report, Table};
use crate::{assignment, feature};

/// `ConfigSource.DEFAULT_CONFIG`.
const DEFAULT: i8 = 5;
const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";

#[derive(Debug, Subcommand)]
pub(crate) enum ConfigCommand {
    /// Show non-default configs.
    Describe {
        #[command(flatten)]
        resource: ResourceArguments,
        /// Include default values.
        #[arg(long)]
        all: bool,
    },
    /// Alter dynamic configs.
    Alter {
        #[command(flatten)]
        resource: ResourceArguments,
        /// Set a config (repeatable).
        #[arg(long, value_name = "NAME=VALUE", value_parser = assignment::parse)]
        set: Vec<(String, String)>,
        /// Reset a config to its default (repeatable).
        #[arg(long, value_name = "NAME")]
        unset: Vec<String>,
        /// Validate the changes without applying them.
        #[arg(long)]
        dry_run: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct ResourceArguments {
    /// Resource type.
    #[arg(value_enum)]
    kind: ResourceKind,
    /// Topic name, group name, broker ID, or `default` for all brokers.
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
            let change = ConfigChange { set: set.clone(), unset: unset.clone() };
            if change.is_empty() {
                return Err(Error::Usage("nothing to change: add --set or --unset".to_owned()));
            }
            let resource = resource.resource();
            cluster.change_configs(&resource, &change, *dry_run).await?;
            let mut changes = Changes::new("changed", *dry_run);
            changes.record(&resource.to_string(), Ok(()));
            let mut report = changes.report();
            report.warnings.extend(dead_letter_warning(cluster, &change).await);
            Ok(report)
        }
    }
}

/// Below `share.version` 2, brokers accept a dead-letter topic but discard the records.
async fn dead_letter_warning(cluster: &Cluster, change: &ConfigChange) -> Option<String> {
    change.set.iter().find(|(name, topic)| name == DEAD_LETTER_TOPIC && !topic.is_empty())?;
    let level = feature::level(cluster, SHARE_VERSION).await.ok()?;
    (level < 2).then(|| {
        format!(
            "no dead letters are written at share.version {level}: run \
             `barnabas feature upgrade share.version=2`"
        )
    })
}

/// Lists the configs of a resource. Defaults are included only if `all` is set.
pub(crate) async fn describe(cluster: &Cluster, resource: &Resource, all: bool) -> Result<Report> {
    let configs = cluster.configs(resource).await?;
    let mut table = Table::new(&["name", "value", "source"]);
    for config in configs.iter().filter(|it| all || it.config_source != DEFAULT) {
        table.push([json!(config.name), value(config), json!(source(config))]);
    }
    Ok(Report::from_table("configs", table))
}

fn value(config: &DescribeConfigsResourceResult) -> Value {
    if config.is_sensitive { json!("[hidden]") } else { json!(config.value) }
}

/// Returns the display name of the `ConfigEntry.ConfigSource`.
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
