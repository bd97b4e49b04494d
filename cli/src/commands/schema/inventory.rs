//! Reads and compares the versions of two registries.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::PathBuf;

use barnabas_registry_client::{RegistryClient, SubjectVersion};
use clap::{ArgGroup, Args};
use serde_json::json;

use super::config::without_defaults;
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result, registry_hint};
use crate::output::progress::{READS, run_all};
use crate::registry::{context, dependencies, optional, parse};

/// Maximum size of one registry's versions as JSON.
const BYTES_MAX: usize = 512 << 20;

/// Versions by subject and number.
pub(super) type Inventory = BTreeMap<(String, i32), Stored>;

#[derive(Clone, Debug)]
pub(super) struct Stored {
    pub entry: SubjectVersion,
    pub is_deleted: bool,
}

#[derive(Debug, Default, Args)]
#[command(group = ArgGroup::new("source").required(true))]
pub(super) struct SourceRegistry {
    /// URL of a source registry that needs no credentials.
    #[arg(long, value_name = "URL", group = "source")]
    from: Option<String>,
    /// Java client properties file with the source's URL and credentials.
    #[arg(long, value_name = "PATH", group = "source")]
    from_properties: Option<PathBuf>,
    /// Profile of the source registry.
    #[arg(long, value_name = "NAME", group = "source")]
    from_profile: Option<String>,
}

impl SourceRegistry {
    pub(super) async fn connect(&self) -> Result<RegistryClient> {
        let source = ConnectionArguments::from_profile_or_file(
            self.from_profile.clone(),
            self.from_properties.clone(),
        );
        let from = source.with_registry(self.from.clone()).registry().await;
        from.map_err(|error| Error::Usage(format!("source: {error}")))
    }
}

/// Returns the versions of the source, which must have some, and of the destination.
pub(super) async fn read_both(
    from: &RegistryClient,
    to: &RegistryClient,
) -> Result<(Inventory, Inventory)> {
    let destination = read(to).await.map_err(failed("destination"))?;
    let source = read(from).await.map_err(|error| match error {
        Error::Registry(error) => {
            let hint = registry_hint(&error, ["--from", "--from-properties"]);
            Error::Failed(format!("source: {error}{hint}"))
        }
        error => failed("source")(error),
    })?;
    if source.is_empty() {
        let text = "the source has no subjects, or none that its ACLs let you list";
        return Err(Error::NotFound(text.to_owned()));
    }
    let destination = without_url_context(to, destination, &source).await?;
    Ok((source, destination))
}

/// Whether a version of `from` has the content of another one, however it is printed.
pub(super) async fn has_same_content(
    from: &RegistryClient,
    ours: &SubjectVersion,
    theirs: &SubjectVersion,
) -> Result<bool> {
    let (a, b) = (&ours.content, &theirs.content);
    let contracts = [a, b].map(|it| without_defaults(json!([it.metadata, it.rule_set])));
    Ok(a.format() == b.format()
        && a.references == b.references
        && contracts[0] == contracts[1]
        && (a.schema == b.schema || {
            let dependencies = dependencies(from, &ours.subject, a).await?;
            let [a, b] = [a, b].map(|it| parse(it, &dependencies).map(|it| it.normalized()));
            a.is_ok() && a == b
        }))
}

pub(super) fn failed<E: std::fmt::Display>(what: impl std::fmt::Display) -> impl Fn(E) -> Error {
    move |error| Error::Failed(format!("{what}: {error}"))
}

/// Includes soft-deleted versions, because records may still use their ids.
async fn read(client: &RegistryClient) -> Result<Inventory> {
    let (subjects, bytes) = (client.subjects(true).await?, Cell::new(0));
    let steps = subjects.iter().map(|subject| versions(client, subject, &bytes));
    let all = run_all("subjects read", READS, steps).await?.into_iter().flatten();
    Ok(all.map(|it| ((it.entry.subject.clone(), it.entry.version), it)).collect())
}

/// Gives the destination's subjects the names under which the source's are imported. With
/// `/contexts/.NAME` in its URL, a registry qualifies each subject with that context.
async fn without_url_context(
    client: &RegistryClient,
    destination: Inventory,
    source: &Inventory,
) -> Result<Inventory> {
    let Some((first, _)) = destination.keys().next().cloned() else { return Ok(destination) };
    let prefix = context(&first);
    let is_inside = |(subject, _): &(String, i32)| context(subject) == prefix;
    if prefix.is_empty()
        || !destination.keys().all(is_inside)
        || source.keys().any(is_inside)
        || optional(client.versions(&first[prefix.len()..], true).await)?.is_none()
    {
        return Ok(destination);
    }
    let renamed = destination.into_values().map(|mut stored| {
        stored.entry.subject.replace_range(..prefix.len(), "");
        ((stored.entry.subject.clone(), stored.entry.version), stored)
    });
    Ok(renamed.collect())
}

async fn versions(
    client: &RegistryClient,
    subject: &str,
    bytes: &Cell<usize>,
) -> Result<Vec<Stored>> {
    // In this order, a concurrently registered version cannot look deleted.
    let all = client.versions(subject, true).await?;
    let live = optional(client.versions(subject, false).await)?.unwrap_or_default();
    let mut found = Vec::new();
    for version in all {
        let entry = client.version(subject, version.into(), true).await?;
        bytes.set(bytes.get() + json!(entry).to_string().len());
        if bytes.get() > BYTES_MAX {
            let text = format!("the schemas exceed {} MiB: copy _schemas instead", BYTES_MAX >> 20);
            return Err(Error::Failed(text));
        }
        if entry.subject != subject {
            let text = format!("an alias hides the versions of {subject}: remove the alias first");
            return Err(Error::Failed(text));
        }
        found.push(Stored { entry, is_deleted: !live.contains(&version) });
    }
    Ok(found)
}
