//! `barnabas schema check` and `register`.

use barnabas_registry_client::{Compatibility, RegistryClient, SchemaContent, StatusCode, Version};
use clap::Args;
use serde_json::json;

use super::config::broken_rule;
use super::submission::Submission;
use crate::error::{Error, Result};
use crate::output::{Report, Table};
use crate::registry::{Setting, dependencies, find_version, optional, parse};
use crate::text::printable;

#[derive(Debug, Args)]
pub(crate) struct Check {
    #[command(flatten)]
    schema: Submission,
    /// Compare with this version only (default: the versions that the compatibility level covers).
    #[arg(long)]
    version: Option<Version>,
    /// Accept a valid schema if the subject does not exist yet.
    #[arg(long)]
    allow_new: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Register {
    #[command(flatten)]
    schema: Submission,
    /// Check the schema without registering it.
    #[arg(long)]
    dry_run: bool,
}

impl Check {
    pub(super) async fn run(&self, client: &RegistryClient) -> Result<Report> {
        check(client, &self.schema, self.version, self.allow_new).await
    }
}

impl Register {
    pub(super) async fn run(&self, client: &RegistryClient) -> Result<Report> {
        if self.dry_run {
            return check(client, &self.schema, None, true).await;
        }
        self.register(client).await.map_err(|error| self.schema.explain(error))
    }

    async fn register(&self, client: &RegistryClient) -> Result<Report> {
        let (subject, normalize) = (&self.schema.subject, self.schema.normalize);
        let content = self.schema.load(client).await?;
        let (id, version, result) =
            if let Some(it) = find_version(client, subject, &content, normalize).await? {
                (it.id, Some(it.version), "unchanged")
            } else {
                let id = client.register(subject, &content, normalize).await?;
                // The schema is stored, so a failed lookup only leaves its version unknown.
                let found =
                    find_version(client, subject, &content, normalize).await.unwrap_or_default();
                (id, found.map(|it| it.version), "registered")
            };
        let mut table = Table::new(&["subject", "version", "id", "result"]);
        table.push([json!(subject), json!(version), json!(id), json!(result)]);
        Ok(Report::from_table("schemas", table))
    }
}

async fn check(
    client: &RegistryClient,
    schema: &Submission,
    version: Option<Version>,
    allows_new: bool,
) -> Result<Report> {
    let (subject, content) = (&schema.subject, schema.load(client).await?);
    // Registries report an invalid schema as incompatible, or do not parse it for a new subject.
    let validate = async || {
        let parsed = parse(&content, &dependencies(client, subject, &content).await?);
        let parsed = parsed.map_err(|error| schema.invalid(error))?;
        broken_rule(client, subject, &parsed).await.map_or(Ok(()), |it| Err(schema.invalid(it)))
    };
    let mut verdict = Compatibility { is_compatible: true, messages: Vec::new() };
    let versions = optional(client.versions(subject, false).await)?.unwrap_or_default();
    let result = if versions.is_empty() {
        validate().await?;
        if !allows_new {
            let text = format!("subject {subject} not found: check the name, or use --allow-new");
            return Err(Error::NotFound(text));
        }
        "new subject"
    } else if version.is_none()
        && find_version(client, subject, &content, schema.normalize)
            .await
            .map_err(|error| schema.explain(error))?
            .is_some()
    {
        "already registered"
    } else {
        verdict = match version {
            Some(_) => client.check(subject, version, &content).await?,
            None => compare(client, subject, &content, &versions).await?,
        };
        if verdict.is_compatible { "compatible" } else { "incompatible" }
    };
    let Compatibility { is_compatible, messages } = verdict;
    let mut table = Table::new(&["subject", "compatible", "result", "messages"]);
    table.push([json!(subject), json!(is_compatible), json!(result), json!(messages)]);
    let mut lines = vec![format!("{}: {result}\n", printable(subject))];
    lines.extend(messages.iter().map(|message| format!("- {}\n", printable(message))));
    let mut report = Report::from_table("checks", table).with_text(lines.concat());
    if !is_compatible {
        validate().await?;
        report.failures.push(Error::Incompatible(subject.clone()));
    }
    Ok(report)
}

/// Compares with the versions that the level covers, one by one if the registry requires that.
async fn compare(
    client: &RegistryClient,
    subject: &str,
    content: &SchemaContent,
    versions: &[i32],
) -> Result<Compatibility> {
    let unsupported = [StatusCode::NOT_FOUND, StatusCode::METHOD_NOT_ALLOWED].map(Some);
    match client.check(subject, None, content).await {
        Err(error) if unsupported.contains(&error.status()) => {}
        result => return Ok(result?),
    }
    let mut verdict = client.check(subject, Some(Version::Latest), content).await?;
    if Setting::Compatibility.effective(client, Some(subject)).await?.ends_with("_TRANSITIVE") {
        for &version in versions {
            if verdict.is_compatible {
                verdict = client.check(subject, Some(version.into()), content).await?;
            }
        }
    }
    Ok(verdict)
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::registry::mock::Mock;

    const VALID: &str = "\"int\"";

    async fn exit_code(responses: &Value, text: &str, allows_new: bool) -> u8 {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, text).unwrap();
        let schema =
            Submission { subject: "s".into(), file: file.path().into(), ..Submission::default() };
        let report = check(&Mock::start(responses.clone()).0, &schema, None, allows_new).await;
        report.unwrap_or_else(Report::failed).failures.first().map_or(0, Error::exit_code)
    }

    #[tokio::test]
    async fn new_subject_needs_flag_and_valid_schema() {
        let responses = json!({"GET /subjects/s/versions": {"error_code": 40401}});
        assert_eq!(exit_code(&responses, VALID, false).await, 3);
        assert_eq!(exit_code(&responses, VALID, true).await, 0);
        assert_eq!(exit_code(&responses, "\"Unknown\"", true).await, 2);
    }

    #[tokio::test(start_paused = true)]
    async fn wrong_url_or_denial_is_not_new_subject() {
        for code in [404, 401, 40301, 50001] {
            let responses = json!({"GET /subjects/s/versions": {"error_code": code}});
            assert_eq!(exit_code(&responses, VALID, true).await, 1, "{code}");
        }
    }

    #[tokio::test]
    async fn applies_transitive_level_on_older_registries() {
        for (level, expected) in [("FULL", 0), ("FULL_TRANSITIVE", 3)] {
            let responses = json!({
                "GET /subjects/s/versions": [1, 2],
                "POST /subjects/s": {"error_code": 40403},
                "GET /config/s": {"error_code": 40401},
                "GET /config": {"compatibilityLevel": level},
                "POST /compatibility/subjects/s/versions/latest": {"is_compatible": true},
                "POST /compatibility/subjects/s/versions/1": {"is_compatible": false},
            });
            assert_eq!(exit_code(&responses, VALID, false).await, expected, "{level}");
        }
    }
}
