//! Compares the configs and modes in force, which include defaults that `_schemas` does not store.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_registry_client::{RegistryClient, StatusCode};
use serde_json::{Value, json};

use super::finding::{Finding, Kind, Severity};
use crate::commands::schema::config::{LEVEL, VALIDATE_NEW, effective, without_defaults};
use crate::commands::schema::inventory::{Inventory, failed};
use crate::error::Result;
use crate::output::progress::{READS, run_all};
use crate::registry::context;

const POLICY: &str = "compatibilityPolicy";
const FIELDS: [&str; 9] = [
    LEVEL,
    POLICY,
    "compatibilityGroup",
    "normalize",
    "validateFields",
    "defaultMetadata",
    "overrideMetadata",
    "defaultRuleSet",
    "overrideRuleSet",
];

pub(super) async fn compare(
    from: &RegistryClient,
    to: &RegistryClient,
    source: &Inventory,
) -> Result<Vec<Finding>> {
    let scopes: BTreeSet<&str> =
        source.keys().flat_map(|(it, _)| ["", context(it), it.as_str()]).collect();
    let mode = read(to, "").await.map_err(failed("destination"))?.1;
    let may_follow = mode.as_deref() == Some("READONLY");
    let steps = scopes.into_iter().map(|scope| async move {
        let (old, old_mode) = read(from, scope).await.map_err(failed("source"))?;
        let (new, new_mode) = read(to, scope).await.map_err(failed("destination"))?;
        let mut findings = compare_configs(scope, &old, &new);
        findings.extend(compare_modes(scope, old_mode.as_deref(), new_mode.as_deref(), may_follow));
        Ok((scope, findings))
    });
    // A context sorts before its subjects, which need not repeat what they inherit from it.
    let mut by_scope: BTreeMap<&str, Vec<Finding>> = BTreeMap::new();
    for (scope, mut findings) in run_all("settings read", READS, steps).await? {
        if let Some(inherited) = by_scope.get(context(scope)) {
            findings.retain(|own| inherited.iter().all(|it| it.message != own.message));
        }
        by_scope.insert(scope, findings);
    }
    Ok(by_scope.into_values().flatten().collect())
}

/// The config in force, and the scope's own mode.
async fn read(client: &RegistryClient, scope: &str) -> Result<(Value, Option<String>)> {
    let mode = match client.mode(Some(scope).filter(|it| !it.is_empty())).await {
        Err(error) if error.status() == Some(StatusCode::NOT_FOUND) => None,
        result => result?,
    };
    Ok((effective(client, scope).await?, mode))
}

fn compare_configs(scope: &str, old: &Value, new: &Value) -> Vec<Finding> {
    let mut findings = Vec::new();
    // Lifting the rules in the destination only is the remedy for legacy schemas.
    let is_lenient = old[VALIDATE_NEW] == Value::Bool(false);
    for field in FIELDS.into_iter().chain(is_lenient.then_some(VALIDATE_NEW)) {
        let [old, new] = [old, new].map(|config| match (field, &config[field]) {
            (POLICY, Value::Null) => json!("STRICT"),
            (VALIDATE_NEW, value) => json!(value.as_bool().unwrap_or(true)),
            (_, value) => without_defaults(value.clone()),
        });
        if old != new {
            // Metadata and rules can hold secrets.
            let message = if old.is_object() || new.is_object() {
                format!("{field} differs")
            } else {
                format!("{field} would change from {old} to {new}")
            };
            findings.push(Kind::Config.at(scope, message + ": store it with PUT /config"));
        }
    }
    for (is_used, feature) in [
        (old[POLICY] == "LOGICAL", "the compatibility policy LOGICAL"),
        (old["validateRules"] == Value::Bool(true), "validateRules"),
        (old["aliasForDeks"].is_string(), "aliasForDeks"),
    ] {
        findings.extend(is_used.then(|| Kind::Feature.unsupported(scope, feature)));
    }
    findings
}

fn compare_modes(
    scope: &str,
    old: Option<&str>,
    new: Option<&str>,
    may_follow: bool,
) -> Option<Finding> {
    match (old.unwrap_or("READWRITE"), new.unwrap_or("READWRITE")) {
        ("FORWARD", _) => Some(Kind::Mode.unsupported(scope, "the mode FORWARD")),
        (old, new) if old == new => None,
        // Until the takeover, the destination reports every stored mode as READONLY.
        (_, "READONLY") if may_follow => {
            let message = "the destination is READONLY: if it follows the source's topic, the \
                           source's mode applies after the takeover";
            Some(Kind::Mode.at(scope, message).with(Severity::Note))
        }
        // The source is frozen for the migration.
        ("READONLY" | "READONLY_OVERRIDE", "READWRITE") if scope.is_empty() => None,
        (old, new) => {
            let message = format!("{old} would become {new}: see `barnabas schema mode`");
            Some(Kind::Mode.at(scope, message))
        }
    }
}
