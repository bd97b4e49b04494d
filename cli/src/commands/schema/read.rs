//! `barnabas schema list` and `get`.

use std::io::{self, IsTerminal};

use barnabas_registry_client::{RegistryClient, StatusCode, SubjectVersion, Version};
use barnabas_ui::indent_schema;
use clap::Args;
use serde_json::json;

use crate::error::Result;
use crate::output::progress::{READS, run_all};
use crate::output::{Report, Table};
use crate::registry::{optional, read_version, some_latest_versions};
use crate::text::printable_bytes;

#[derive(Debug, Args)]
pub(crate) struct List {
    /// Subject whose versions to list.
    subject: Option<String>,
    /// Include soft-deleted subjects and versions.
    #[arg(long)]
    deleted: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Get {
    /// Subject, such as orders-value.
    #[arg(required_unless_present = "id")]
    subject: Option<String>,
    /// Version number, or latest.
    #[arg(long, default_value = "latest")]
    version: Version,
    /// Select the schema by its ID.
    #[arg(long, conflicts_with_all = ["subject", "version"])]
    id: Option<i32>,
    /// Include soft-deleted versions.
    #[arg(long)]
    deleted: bool,
}

impl List {
    pub(super) async fn run(&self, client: &RegistryClient) -> Result<Report> {
        match &self.subject {
            Some(subject) => self.versions(client, subject).await,
            None => self.subjects(client).await,
        }
    }

    async fn subjects(&self, client: &RegistryClient) -> Result<Report> {
        let mut live = client.subjects(false).await?;
        live.sort();
        let mut all = if self.deleted { client.subjects(true).await? } else { live.clone() };
        all.sort();
        let (live, known) = (&live, &some_latest_versions(client).await);
        let rows = all.iter().map(|name| async move {
            let is_deleted = live.binary_search(name).is_err();
            let latest = match known.get(name) {
                Some(latest) => Some(latest.clone()),
                None => readable(client, name, Version::Latest, is_deleted).await?,
            };
            let it = latest.as_ref();
            let (version, id) = (it.map(|it| it.version), it.map(|it| it.id));
            let format = it.map(|it| it.content.format());
            Ok([json!(name), json!(version), json!(id), json!(format), json!(is_deleted)])
        });
        let mut table = Table::new(&["subject", "version", "id", "schemaType", "deleted"]);
        for row in run_all("subjects read", READS, rows).await? {
            table.push(row);
        }
        Ok(Report::from_table("subjects", table))
    }

    async fn versions(&self, client: &RegistryClient, subject: &str) -> Result<Report> {
        let all = client.versions(subject, self.deleted).await?;
        let live = &optional(client.versions(subject, false).await)?.unwrap_or_default();
        let rows = all.into_iter().map(|version| async move {
            let found = readable(client, subject, version.into(), self.deleted).await?;
            let (id, format) = found.as_ref().map(|it| (it.id, it.content.format())).unzip();
            Ok([json!(version), json!(id), json!(format), json!(!live.contains(&version))])
        });
        let mut table = Table::new(&["version", "id", "schemaType", "deleted"]);
        for row in run_all("versions read", READS, rows).await? {
            table.push(row);
        }
        Ok(Report::from_table("versions", table))
    }
}

impl Get {
    /// The JSON output has the fields of the registry's API, and `register` accepts it.
    pub(super) async fn run(&self, client: &RegistryClient) -> Result<Report> {
        let (id, version, content) = if let Some(id) = self.id {
            (id, None, client.schema(id, None).await?)
        } else {
            let subject = self.subject.as_deref().unwrap_or_default();
            let found = read_version(client, subject, self.version, self.deleted).await?;
            (found.id, Some(found.version), found.content)
        };
        let mut table = Table::new(&[
            "subject",
            "version",
            "id",
            "schemaType",
            "schema",
            "references",
            "metadata",
            "ruleSet",
        ]);
        table.push([
            json!(self.subject),
            json!(version),
            json!(id),
            json!(content.format()),
            json!(content.schema),
            json!(content.references),
            json!(content.metadata),
            json!(content.rule_set),
        ]);
        let text = format!("{}\n", indent_schema(&content.schema).trim_end());
        let text = if io::stdout().is_terminal() { printable_bytes(text.as_bytes()) } else { text };
        Ok(Report::from_table("schemas", table).with_text(text))
    }
}

/// `None` if the user may list the subject but not read it, or it was deleted meanwhile.
async fn readable(
    client: &RegistryClient,
    subject: &str,
    version: Version,
    deleted: bool,
) -> Result<Option<SubjectVersion>> {
    match client.version(subject, version, deleted).await {
        Err(error) if error.status() == Some(StatusCode::FORBIDDEN) => Ok(None),
        result => optional(result),
    }
}
