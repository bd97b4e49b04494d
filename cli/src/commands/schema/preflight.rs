//! `barnabas schema preflight`.

mod finding;
mod settings;
#[cfg(test)]
mod tests;
mod versions;

use barnabas_registry_client::{Method, RegistryClient, StatusCode};
use clap::Args;
use serde_json::{Value, json};

use self::finding::{Finding, Kind, Severity};
use super::inventory::{self, SourceRegistry, failed};
use crate::error::{Error, Result};
use crate::output::{Report, Table};
use crate::text::printable;

const IDENTITY: &str = "v1/metadata/id";
/// A registry with Confluent's GUIDs responds with an empty list.
const GUID_PROBE: &str = "schemas/guids/00000000-0000-0000-0000-000000000000/ids";
/// Routes that list the uses of a feature that Barnabas lacks.
const FEATURES: [(&str, &str); 2] =
    [("exporters", "schema exporters"), ("dek-registry/v1/keks", "encryption keys")];
const NOT_VISIBLE: &str = "not compared: credentials and ACLs, server properties other than the \
    compatibility level, associations, and subjects that have no versions (such as aliases) or \
    that you cannot list";

#[derive(Debug, Default, Args)]
pub(crate) struct Preflight {
    #[command(flatten)]
    source: SourceRegistry,
    /// Report findings of this kind as notes, which do not affect the exit code (repeatable).
    #[arg(long, value_name = "KIND", value_delimiter = ',')]
    accept: Vec<Kind>,
}

impl Preflight {
    pub(super) async fn run(&self, to: &RegistryClient) -> Result<Report> {
        let from = self.source.connect().await?;
        // Exit code 3 must mean that a complete comparison found differences.
        self.compare(&from, to).await.map_err(|error| Error::Failed(error.to_string()))
    }

    async fn compare(&self, from: &RegistryClient, to: &RegistryClient) -> Result<Report> {
        let identity = require_barnabas(to).await?;
        let (source, destination) = inventory::read_both(from, to).await?;
        let has_guids = !matches!(probe(from, GUID_PROBE).await, Ok(Value::Null));
        let comparison = versions::Comparison {
            from,
            to,
            source: &source,
            destination: &destination,
            has_guids,
        };
        let mut findings = comparison.run().await?;
        findings.extend(settings::compare(from, to, &source).await?);
        // Only a note: two contexts share an ID, as do clusters formatted from one template.
        if probe(from, IDENTITY).await.is_ok_and(|it| it == identity) {
            let message =
                "both URLs have one cluster ID: check that the source is the old registry";
            findings.push(Kind::Feature.at("", message).with(Severity::Note));
        }
        for (route, name) in FEATURES {
            match probe(from, route).await {
                Ok(list) if list.as_array().is_none_or(Vec::is_empty) => {}
                Ok(_) => findings.push(Kind::Feature.unsupported("", name)),
                Err(error) => {
                    let message = format!("cannot list the source's {name}: {error}");
                    findings.push(Kind::Feature.at("", message).with(Severity::Unchecked));
                }
            }
        }
        findings.push(Kind::Feature.at("", NOT_VISIBLE).with(Severity::Note));
        for finding in findings.iter_mut().filter(|it| self.accept.contains(&it.kind)) {
            finding.severity = Severity::Note;
        }
        findings.sort_by_key(|it| it.severity);
        Ok(report(source.len(), &findings))
    }
}

/// Returns the destination's identity. Rejects a profile that still names the old registry.
async fn require_barnabas(to: &RegistryClient) -> Result<Value> {
    let identity = probe(to, IDENTITY).await.map_err(failed("destination"))?;
    let clusters = &identity["scope"]["clusters"];
    if clusters["kafka-cluster"].is_string()
        && clusters["kafka-cluster"] == clusters["schema-registry-cluster"]
        && probe(to, GUID_PROBE).await?.is_array()
    {
        return Ok(identity);
    }
    let text = "the destination is not a Barnabas registry: check --registry";
    Err(Error::Failed(text.to_owned()))
}

/// Returns `null` if the registry lacks the route.
async fn probe(client: &RegistryClient, route: &str) -> Result<Value> {
    let path: Vec<&str> = route.split('/').collect();
    match client.call(Method::GET, &path, &[], None).await {
        Err(error) if error.status() == Some(StatusCode::NOT_FOUND) => Ok(Value::Null),
        result => Ok(result?),
    }
}

fn report(versions: usize, findings: &[Finding]) -> Report {
    let [differences, unchecked] = [Severity::Difference, Severity::Unchecked]
        .map(|severity| findings.iter().filter(|it| it.severity == severity).count());
    let mut summary = Table::new(&["ready", "versions", "differences", "unchecked"]);
    let is_ready = differences + unchecked == 0;
    summary.push([json!(is_ready), json!(versions), json!(differences), json!(unchecked)]);
    let mut table = Table::new(&["severity", "kind", "subject", "message"]);
    let mut lines = Vec::new();
    for Finding { severity, kind, subject, message } in findings {
        let [severity, kind] =
            [format!("{severity:?}"), format!("{kind:?}")].map(|it| it.to_lowercase());
        let subject = (!subject.is_empty()).then_some(subject.as_str());
        table.push([json!(severity), json!(kind), json!(subject), json!(message)]);
        let subject = subject.unwrap_or("(global)");
        lines.push(printable(&format!("{severity} [{kind}] {subject}: {message}")));
    }
    lines.push(format!(
        "versions: {versions}, differences: {differences}, unchecked: {unchecked}\n"
    ));
    let mut report = Report::from_table("summary", summary).with_table("findings", table);
    let advice = "resolve the findings, or use --accept KIND for those that do not affect you";
    if unchecked > 0 {
        report.failures.push(Error::Failed(format!("the comparison is incomplete: {advice}")));
    } else if differences > 0 {
        report.failures.push(Error::Unhealthy(format!("the registries differ: {advice}")));
    }
    report.with_text(lines.join("\n"))
}
