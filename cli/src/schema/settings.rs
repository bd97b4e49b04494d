//! `barnabas schema config` and `mode`.

use barnabas_registry_client::RegistryClient;
use clap::{ArgGroup, Args};
use serde_json::json;

use crate::changes::Changes;
use crate::error::Result;
use crate::output::{Report, Table};
use crate::registry::Setting;

const LEVELS: [&str; 7] = [
    "BACKWARD",
    "BACKWARD_TRANSITIVE",
    "FORWARD",
    "FORWARD_TRANSITIVE",
    "FULL",
    "FULL_TRANSITIVE",
    "NONE",
];
const MODES: [&str; 4] = ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"];

#[derive(Debug, Args)]
pub(crate) struct Config {
    #[command(flatten)]
    scope: Scope,
    /// Compatibility level to set.
    #[arg(long, value_name = "LEVEL", value_parser = LEVELS, ignore_case = true)]
    #[arg(requires = "target")]
    set: Option<String>,
    /// Remove the whole config, so that the defaults apply.
    #[arg(long, requires = "target", conflicts_with = "set")]
    unset: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Mode {
    #[command(flatten)]
    scope: Scope,
    /// Mode to set.
    #[arg(long, value_name = "MODE", value_parser = MODES, ignore_case = true, requires = "target")]
    set: Option<String>,
    /// Remove the mode, so that the default applies.
    #[arg(long, requires = "target", conflicts_with = "set")]
    unset: bool,
    /// Enter IMPORT mode even if schemas exist, and keep soft-deleted versions.
    #[arg(long, requires = "set")]
    force: bool,
}

// An unset shell variable must not turn a change of one subject into a global one.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("target").args(["subject", "global"]))]
struct Scope {
    /// Subject, or a context such as :.sales:.
    subject: Option<String>,
    /// Select the registry's default. Required to change it.
    #[arg(long)]
    global: bool,
    /// Print the change without applying it.
    #[arg(long)]
    dry_run: bool,
}

impl Config {
    pub(super) async fn run(&self, client: &RegistryClient) -> Result<Report> {
        let subject = self.scope.subject.as_deref();
        let current = Setting::Compatibility.effective(client, subject).await;
        match &self.set {
            None if !self.unset => {
                return Ok(self.scope.show(&["subject", "compatibility"], &current?));
            }
            _ if self.scope.dry_run => drop(current?),
            Some(level) => client.set_compatibility(subject, &level.to_ascii_uppercase()).await?,
            None => client.delete_config(subject).await?,
        }
        Ok(self.scope.changed())
    }
}

impl Mode {
    pub(super) async fn run(&self, client: &RegistryClient) -> Result<Report> {
        let subject = self.scope.subject.as_deref();
        let current = Setting::Mode.effective(client, subject).await;
        match &self.set {
            None if !self.unset => return Ok(self.scope.show(&["subject", "mode"], &current?)),
            _ if self.scope.dry_run => drop(current?),
            Some(mode) => client.set_mode(subject, &mode.to_ascii_uppercase(), self.force).await?,
            None => client.delete_mode(subject).await?,
        }
        Ok(self.scope.changed())
    }
}

impl Scope {
    fn show(&self, columns: &'static [&'static str], value: &str) -> Report {
        let mut table = Table::new(columns);
        table.push([json!(self.subject), json!(value)]);
        Report::from_table("settings", table)
    }

    fn changed(&self) -> Report {
        let mut changes = Changes::new("altered", self.dry_run);
        changes.record(self.subject.as_deref().unwrap_or("(global)"), Ok(()));
        changes.report()
    }
}
