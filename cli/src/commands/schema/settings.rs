//! `barnabas schema config` and `mode`.

use barnabas_registry_client::RegistryClient;
use clap::{ArgGroup, Args};
use serde_json::json;

use super::config;
use crate::admin::managed::Edit;
use crate::error::{Error, Result};
use crate::output::changes::Changes;
use crate::output::{Report, Table};
use crate::registry::{Setting, context, qualify};
use crate::text::{print_note, printable};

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
/// The scope that contains all contexts.
const ALL_CONTEXTS: &str = ":.__GLOBAL:";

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
    /// Enter IMPORT mode even if schemas exist. They are kept, including soft-deleted ones.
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
    pub(super) fn edit(&self) -> Option<Edit> {
        let subject = self.scope.subject.clone().filter(|_| self.set.is_some() || self.unset)?;
        Some(Edit::Compatibility(subject, self.set.clone()))
    }

    pub(super) async fn run(&self, client: &RegistryClient) -> Result<Report> {
        let subject = self.scope.subject.as_deref();
        let current = Setting::Compatibility.effective(client, subject).await;
        if self.set.is_none() && !self.unset {
            return Ok(self.scope.show(&["subject", "compatibility"], &current?));
        }
        let (scope, set) = (subject.unwrap_or_default(), self.set.as_deref());
        if self.scope.dry_run {
            return Ok(self.scope.changed(client, Some(current?), set).await);
        }
        let previous = config::read(client, scope).await;
        match set {
            Some(level) => client.set_compatibility(subject, &level.to_ascii_uppercase()).await?,
            None => client.delete_config(subject).await?,
        }
        let mut report = self.scope.changed(client, current.ok(), set).await;
        match previous {
            Ok(previous) => config::add_undo(&mut report, scope, previous.as_ref(), self.unset),
            Err(error) => report.warnings.push(format!("the previous config is unknown: {error}")),
        }
        Ok(report)
    }
}

impl Mode {
    pub(super) async fn run(&self, client: &RegistryClient) -> Result<Report> {
        let subject = self.scope.subject.as_deref();
        let current = Setting::Mode.effective(client, subject).await;
        let is_import = |mode: &str| mode.eq_ignore_ascii_case("IMPORT");
        if self.set.as_deref().is_some_and(is_import)
            && !self.force
            && !current.as_deref().is_ok_and(is_import)
        {
            require_empty(client, &qualify("", subject.unwrap_or_default())).await?;
        }
        if self.set.is_none() && !self.unset {
            return Ok(self.scope.show(&["subject", "mode"], &current?));
        }
        let (scope, set) = (subject.unwrap_or_default(), self.set.as_deref());
        if self.scope.dry_run {
            return Ok(self.scope.changed(client, Some(current?), set).await);
        }
        let previous = client.mode(subject).await;
        match set {
            Some(mode) => client.set_mode(subject, &mode.to_ascii_uppercase(), self.force).await?,
            None => client.delete_mode(subject).await?,
        }
        let mut report = self.scope.changed(client, current.ok(), set).await;
        match previous {
            Ok(mode) => report.undo.push(config::restore("schema mode", scope, mode.as_deref())),
            Err(error) => report.warnings.push(format!("the previous mode is unknown: {error}")),
        }
        Ok(report)
    }
}

impl Scope {
    fn show(&self, columns: &'static [&'static str], value: &str) -> Report {
        let mut table = Table::new(columns);
        table.push([json!(self.subject), json!(value)]);
        Report::from_table("settings", table)
    }

    async fn changed(
        &self,
        client: &RegistryClient,
        old: Option<String>,
        new: Option<&str>,
    ) -> Report {
        let (name, is_set) = (self.subject.as_deref().unwrap_or("(global)"), new.is_some());
        let old = old.unwrap_or_else(|| "unknown".to_owned());
        let new = new.map_or_else(|| "inherited".to_owned(), str::to_ascii_uppercase);
        print_note(&printable(&format!("{name}: {old} -> {new}")));
        let mut changes = Changes::new("altered", self.dry_run);
        changes.record(name, Ok(()));
        let mut report = changes.report();
        // A setting may precede the first version, so registries accept a misspelled subject.
        if let Some(subject) = self.subject.as_deref().filter(|it| is_set && !it.ends_with(':'))
            && client.versions(subject, true).await.is_err_and(|error| error.is_not_found())
        {
            report.warnings.push(format!("subject {subject} has no versions yet: check its name"));
        }
        report
    }
}

/// Without `force`, a registry that enters import mode erases the scope's soft-deleted versions.
async fn require_empty(client: &RegistryClient, scope: &str) -> Result<()> {
    let subjects = client.subjects(true).await?;
    match subjects.iter().find(|it| [it.as_str(), context(it), ALL_CONTEXTS].contains(&scope)) {
        Some(subject) => Err(Error::Failed(format!(
            "subject {subject} has live or soft-deleted versions: use --force to keep them and \
             enter IMPORT mode"
        ))),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::mock::Mock;

    #[tokio::test]
    async fn undo_restores_own_level_or_inheritance() {
        for (own, expected) in [
            (json!({"compatibilityLevel": "FULL"}), "--set=FULL"),
            (json!({"error_code": 40408}), "--unset"),
        ] {
            let (client, _) = Mock::start(json!({"GET /config/a": own, "PUT /config/a": {}}));
            let scope = Scope { subject: Some("a".to_owned()), global: false, dry_run: false };
            let config = Config { scope, set: Some("none".to_owned()), unset: false };
            let report = config.run(&client).await.unwrap();
            assert!(report.undo[0].render(&["barnabas".to_owned()]).contains(expected));
        }
    }

    #[tokio::test]
    async fn import_mode_needs_force_unless_scope_is_empty() {
        for (subject, force, is_sent) in [
            (None, false, false),
            (Some("a"), false, false),
            (Some(":.:a"), false, false),
            (Some(":.x:"), false, false),
            (Some(ALL_CONTEXTS), false, false),
            (Some("a"), true, true),
            (Some("b"), false, true),
        ] {
            let (client, mock) = Mock::start(
                json!({"GET /subjects": ["a", ":.x:b"], "PUT /mode/a": {}, "PUT /mode/b": {}}),
            );
            let global = subject.is_none();
            let scope = Scope { subject: subject.map(str::to_owned), global, dry_run: false };
            let mode = Mode { scope, set: Some("import".to_owned()), unset: false, force };
            assert_eq!(mode.run(&client).await.is_ok(), is_sent, "{subject:?}");
            let has_put = mock.requests.lock().unwrap().iter().any(|it| it.starts_with("PUT"));
            assert_eq!(has_put, is_sent, "{subject:?}");
        }
    }
}
