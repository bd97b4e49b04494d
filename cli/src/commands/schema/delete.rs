//! `barnabas schema delete`.

use barnabas_registry_client::{Method, RegistryClient, Version};
use clap::Args;
use serde_json::json;

use crate::admin::managed::Edit;
use crate::error::{Error, Result};
use crate::output::undo::Undo;
use crate::output::{Report, Table};
use crate::registry::optional;

/// The most schema text that undo commands print.
const UNDO_BYTES_MAX: usize = 16 << 10;

#[derive(Debug, Args)]
pub(crate) struct Delete {
    /// Subject to delete. Its records stay readable unless the deletion is permanent.
    subject: String,
    /// Delete only this version: a number, or latest.
    #[arg(long)]
    version: Option<Version>,
    /// Erase versions that are already soft-deleted. Records that use them become unreadable.
    #[arg(long)]
    permanent: bool,
    /// List the versions without deleting them.
    #[arg(long)]
    dry_run: bool,
}

impl Delete {
    pub(super) fn edit(&self) -> Option<Edit> {
        (!self.permanent).then(|| Edit::SchemaDeletion(self.subject.clone(), self.version))
    }

    pub(super) async fn run(&self, client: &RegistryClient) -> Result<Report> {
        let (subject, permanent) = (&self.subject, self.permanent);
        // With `exact`, a dry run rejects an alias as the deletion would.
        let query = [("deleted", if permanent { "true" } else { "" }), ("exact", "true")];
        let path = ["subjects", subject.as_str(), "versions"];
        let mut versions: Vec<i32> = client.call(Method::GET, &path, &query, None).await?;
        let latest = versions.iter().copied().max();
        let selected = match self.version {
            Some(Version::Latest) if permanent => {
                return Err(Error::Usage("--permanent requires a version number".to_owned()));
            }
            Some(Version::Latest) => Some(latest.unwrap_or_default()),
            Some(Version::Number(number)) => Some(number),
            None => None,
        };
        versions.retain(|version| selected.is_none_or(|it| it == *version));
        if let (Some(number), true) = (selected, versions.is_empty()) {
            return Err(Error::NotFound(format!("subject {subject} has no version {number}")));
        }
        if permanent
            && let Some(live) = optional(client.versions(subject, false).await)?
            && let Some(version) = versions.iter().find(|it| live.contains(it))
        {
            return Err(Error::Failed(format!(
                "version {version} of {subject} is not soft-deleted: run the command without \
                 --permanent first"
            )));
        }
        let versions = match selected {
            _ if self.dry_run => versions,
            Some(number) => vec![client.delete_version(subject, number.into(), permanent).await?],
            None => client.delete_subject(subject, permanent).await?,
        };
        let would = if self.dry_run { "would be " } else { "" };
        let result = if permanent { "permanently deleted" } else { "soft-deleted" };
        let mut table = Table::new(&["subject", "versions", "result"]);
        table.push([json!(subject), json!(versions), json!(format!("{would}{result}"))]);
        let mut report = Report::from_table("changes", table);
        if permanent {
            report.warnings.push("a permanent deletion cannot be undone".to_owned());
        } else if !self.dry_run {
            // Registering an older version again would make it the latest one.
            if selected.is_none() || selected == latest {
                report.undo = self.registrations(client, &versions).await.unwrap_or_default();
            }
            if report.undo.is_empty() {
                report.warnings.push(
                    "to restore a schema as the latest version, pipe `barnabas schema get SUBJECT \
                     --version N --deleted --output json` into `barnabas schema register SUBJECT -`"
                        .to_owned(),
                );
            }
        }
        Ok(report)
    }

    /// Commands that register soft-deleted schemas again, under new version numbers. `None` if the
    /// schemas are unreadable or too long.
    async fn registrations(&self, client: &RegistryClient, versions: &[i32]) -> Option<Vec<Undo>> {
        let (mut commands, mut bytes_left) = (Vec::new(), UNDO_BYTES_MAX);
        for &version in versions {
            let content = client.version(&self.subject, version.into(), true).await.ok()?.content;
            // A data contract can hold secrets.
            if content.metadata.is_some() || content.rule_set.is_some() {
                return None;
            }
            let text = json!(content).to_string();
            bytes_left = bytes_left.checked_sub(text.len())?;
            let register = Undo::new("schema register").argument(&self.subject).argument("-");
            commands.push(register.input(&text));
        }
        Some(commands)
    }
}
