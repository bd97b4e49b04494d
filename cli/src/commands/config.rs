//! `barnabas config`.

use barnabas_crds::cluster::SHARE_VERSION;
use clap::{Args, Subcommand};

use crate::admin::configs::{alter, describe};
use crate::admin::managed::Edit;
use crate::cluster::{Cluster, ConfigChange, Resource, ResourceKind};
use crate::error::{Error, Result};
use crate::input::assignment;
use crate::output::Report;
use crate::output::changes::Changes;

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

impl ConfigCommand {
    pub(crate) fn edit(&self) -> Option<Edit> {
        let Self::Alter { resource, set, unset, .. } = self else { return None };
        let change = ConfigChange { set: set.clone(), unset: unset.clone() };
        Some(Edit::Configs(resource.resource(), change))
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
            let mut changes = Changes::new("changed", *dry_run);
            alter(cluster, &resource, &change, *dry_run, &mut changes).await?;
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
    let level = cluster.feature_level(SHARE_VERSION).await.ok()?;
    (level < 2).then(|| {
        format!(
            "no dead letters are written at share.version {level}: run \
             `barnabas feature upgrade share.version=2`"
        )
    })
}
