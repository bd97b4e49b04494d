//! `barnabas schema copy`.

mod configs;
mod plan;

use std::collections::BTreeSet;

use barnabas_registry_client::{Method, RegistryClient, RegistryError, SubjectVersion};
use clap::Args;
use serde_json::{Value, json};

use self::configs::Difference;
use self::plan::{Plan, label};
use super::config;
use super::inventory::{self, SourceRegistry, failed, has_same_content};
use crate::error::{Error, Result};
use crate::input::interrupt::Interrupts;
use crate::output::progress::{READS, run_all};
use crate::output::{Report, Table};
use crate::registry::{Setting, context};

const CONFLICTS_SHOWN: usize = 20;

#[derive(Debug, Default, Args)]
pub(crate) struct CopySchemas {
    #[command(flatten)]
    source: SourceRegistry,
    /// Check for conflicts and count the changes without copying.
    #[arg(long)]
    dry_run: bool,
}

/// A context that must enter import mode (`None` is the default one), and its own mode before.
type Switch<'a> = (Option<&'a str>, Option<String>);

impl CopySchemas {
    pub(super) async fn run(&self, to: &RegistryClient) -> Result<Report> {
        self.copy(&self.source.connect().await?, to).await
    }

    async fn copy(&self, from: &RegistryClient, to: &RegistryClient) -> Result<Report> {
        let (source, destination) = inventory::read_both(from, to).await?;
        let plan = plan::plan(&source, &destination);
        check_conflicts(from, to, &plan).await?;
        let configs = configs::differences(from, &source, to, &destination).await?;
        let (configs, kept): (Vec<_>, Vec<_>) = configs.into_iter().partition(|it| it.is_copied);
        let mut table = Table::new(&["versions", "softDeleted", "configs", "unchanged", "result"]);
        table.push([
            json!(plan.imports.len()),
            json!(plan.deletions.len()),
            json!(configs.len()),
            json!(source.len() - plan.imports.len()),
            json!(if self.dry_run { "would be copied" } else { "copied" }),
        ]);
        let mut report = Report::from_table("copies", table);
        for Difference { scope, .. } in kept {
            let scope = if scope.is_empty() { "the registry" } else { scope };
            report.warnings.push(format!("the destination keeps its different config for {scope}"));
        }
        let mut switches = Vec::new();
        for name in source.keys().map(|(it, _)| context(it)).collect::<BTreeSet<_>>() {
            let scope = Some(name).filter(|it| !it.is_empty());
            match Setting::Mode.effective(to, scope).await?.as_str() {
                "IMPORT" => report.warnings.push(still_importing(scope)),
                _ if !plan.imports.iter().any(|it| context(&it.subject) == name) => {}
                "READWRITE" => switches.push((scope, to.mode(scope).await?)),
                mode => {
                    let text = format!("the destination is {mode}: see `barnabas schema mode`");
                    return Err(Error::Failed(text));
                }
            }
        }
        if !self.dry_run {
            while_importing(to, &switches, write(to, &plan, &configs)).await?;
            for it in configs.iter().filter(|it| it.existing.is_some()) {
                config::add_undo(&mut report, it.scope, it.existing.as_ref(), true);
            }
        }
        Ok(report)
    }
}

fn still_importing(scope: Option<&str>) -> String {
    let scope = scope.unwrap_or("--global");
    format!("to end IMPORT mode, run `barnabas schema mode {scope} --set READWRITE`")
}

/// A subject's own mode overrides the import mode of its context, and would stop the copy midway.
async fn mode_conflicts(to: &RegistryClient, plan: &Plan<'_>) -> Result<Vec<String>> {
    let subjects: BTreeSet<&str> = plan.imports.iter().map(|it| it.subject.as_str()).collect();
    let steps = subjects.into_iter().map(|subject| async move {
        let own = to.mode(Some(subject)).await?.filter(|mode| mode != "IMPORT");
        Ok(own.map(|mode| {
            format!("{subject} is {mode} in the destination: see `barnabas schema mode --unset`")
        }))
    });
    Ok(run_all("modes read", READS, steps).await?.into_iter().flatten().collect())
}

async fn check_conflicts(
    from: &RegistryClient,
    to: &RegistryClient,
    plan: &Plan<'_>,
) -> Result<()> {
    let mut conflicts = plan.conflicts.clone();
    conflicts.extend(mode_conflicts(to, plan).await?);
    for &(ours, theirs) in &plan.to_compare {
        if !has_same_content(from, ours, theirs).await? {
            conflicts.push(format!(
                "ID {} of {} is a different schema in the destination ({})",
                ours.id,
                label(ours),
                label(theirs)
            ));
        }
    }
    let count = conflicts.len();
    conflicts.truncate(CONFLICTS_SHOWN);
    if count == 0 {
        return Ok(());
    }
    Err(Error::Failed(format!(
        "nothing was copied because of conflicts ({count}):\n{}\nResolve them, or copy to an empty \
         registry.",
        conflicts.join("\n")
    )))
}

/// Switches whole contexts, so that no client takes an id that the copy still needs. Restores the
/// modes after a failure or an interruption too.
async fn while_importing(
    to: &RegistryClient,
    switches: &[Switch<'_>],
    work: impl Future<Output = Result<()>>,
) -> Result<()> {
    let mut interrupts = Interrupts::all()?;
    let (mut outcome, mut entered) = (Ok(()), Vec::new());
    for switch in switches {
        // Without force, entering import mode erases soft-deleted versions.
        let result = to.set_mode(switch.0, "IMPORT", true).await;
        // After a timeout, the mode may have changed.
        if result.as_ref().err().is_none_or(RegistryError::is_retriable) {
            entered.push(switch);
        }
        if let Err(error) = result {
            outcome = Err(error.to_string());
            break;
        }
    }
    if outcome.is_ok() {
        outcome = tokio::select! {
            result = work => result.map_err(|error| error.to_string()),
            () = interrupts.next() => Err("interrupted".to_owned()),
        }
        .map_err(|error| error + "\nThe copy is incomplete: repeat the command to resume.");
    }
    let mut problems = Vec::from_iter(outcome.err());
    for (scope, previous) in entered {
        let restored = match previous {
            Some(mode) => to.set_mode(*scope, mode, false).await,
            None => to.delete_mode(*scope).await,
        };
        problems
            .extend(restored.err().map(|error| format!("{error}: {}", still_importing(*scope))));
    }
    if problems.is_empty() { Ok(()) } else { Err(Error::Failed(problems.join("\n"))) }
}

async fn write(to: &RegistryClient, plan: &Plan<'_>, configs: &[Difference<'_>]) -> Result<()> {
    run_all("versions copied", 1, plan.imports.iter().map(|entry| import(to, entry))).await?;
    let deletions = plan.deletions.iter().map(|it| async move {
        to.delete_version(&it.subject, it.version.into(), false).await.map_err(failed(label(it)))
    });
    run_all("versions soft-deleted", 1, deletions).await?;
    run_all("configs copied", 1, configs.iter().map(|config| config.write(to))).await.map(drop)
}

async fn import(to: &RegistryClient, entry: &SubjectVersion) -> Result<()> {
    let mut body = json!(entry.content);
    body["id"] = json!(entry.id);
    body["version"] = json!(entry.version);
    let path = ["subjects", &entry.subject, "versions"];
    let query = [("exact", "true")];
    let response: Value =
        to.call(Method::POST, &path, &query, Some(body)).await.map_err(failed(label(entry)))?;
    if response["id"] == entry.id {
        return Ok(());
    }
    let (label, id) = (label(entry), &response["id"]);
    Err(Error::Failed(format!("{label}: the destination assigned ID {id} instead of {}", entry.id)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::mock::Mock;

    fn registry(subject: &str, schema: &str, import: &Value) -> Value {
        json!({
            "GET /subjects": [subject],
            format!("GET /subjects/{subject}/versions"): [1],
            format!("GET /subjects/{subject}/versions/1"):
                {"subject": subject, "version": 1, "id": 7, "schema": schema},
            "GET /config": {"compatibilityLevel": subject},
            "GET /config/a": {"error_code": 40408},
            "GET /mode": {"mode": "READWRITE"},
            "GET /mode/a": {"error_code": 40409},
            "PUT /mode": {},
            "POST /subjects/a/versions": import,
        })
    }

    /// Returns whether the copy succeeded, and the destination's writes.
    async fn copy(destination: Value) -> (bool, Vec<String>) {
        let (from, _) = Mock::start(registry("a", r#"{"type": "int"}"#, &Value::Null));
        let (to, mock) = Mock::start(destination);
        let is_ok = Box::pin(CopySchemas::default().copy(&from, &to)).await.is_ok();
        let requests = mock.requests.lock().unwrap().clone();
        (is_ok, requests.into_iter().filter(|it| !it.starts_with("GET")).collect())
    }

    #[tokio::test]
    async fn writes_nothing_if_id_is_taken() {
        assert_eq!(copy(registry("b", "\"long\"", &json!({"id": 7}))).await, (false, Vec::new()));
    }

    #[tokio::test]
    async fn verifies_id_and_always_restores_mode() {
        for response in [json!({"id": 7}), json!({"id": 8}), json!({"error_code": 42201})] {
            let (is_ok, writes) = copy(registry("b", "\"int\"", &response)).await;
            assert_eq!(is_ok, response["id"] == 7);
            assert_eq!(writes[2..], [r#"PUT /mode{"mode":"READWRITE"}"#]);
        }
    }

    #[tokio::test]
    async fn writes_nothing_if_subject_has_own_mode() {
        let mut destination = registry("b", "\"int\"", &json!({"id": 7}));
        destination["GET /mode/a"] = json!({"mode": "READWRITE"});
        assert_eq!(copy(destination).await, (false, Vec::new()));
    }
}
