//! Reads all versions of a registry.

use std::cell::Cell;
use std::collections::BTreeMap;

use barnabas_registry_client::{RegistryClient, SubjectVersion};
use serde_json::json;

use crate::error::{Error, Result};
use crate::registry::{context, optional};
use crate::schema::progress::{READS, run_all};

/// Maximum size of one registry's versions as JSON.
const BYTES_MAX: usize = 512 << 20;

/// Versions by subject and number.
pub(super) type Inventory = BTreeMap<(String, i32), Stored>;

#[derive(Clone, Debug)]
pub(super) struct Stored {
    pub entry: SubjectVersion,
    pub is_deleted: bool,
}

/// Includes soft-deleted versions, because records may still use their ids.
pub(super) async fn read(client: &RegistryClient) -> Result<Inventory> {
    let (subjects, bytes) = (client.subjects(true).await?, Cell::new(0));
    let steps = subjects.iter().map(|subject| versions(client, subject, &bytes));
    let all = run_all("subjects read", READS, steps).await?.into_iter().flatten();
    Ok(all.map(|it| ((it.entry.subject.clone(), it.entry.version), it)).collect())
}

/// Gives the destination's subjects the names under which the source's are imported. With
/// `/contexts/.NAME` in its URL, a registry qualifies each subject with that context.
pub(super) async fn without_url_context(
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
