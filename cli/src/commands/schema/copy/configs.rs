//! Finds the configs to copy. A subject's config in the destination is never overwritten.

use std::collections::BTreeSet;

use barnabas_registry_client::{Method, RegistryClient};
use serde_json::Value;

use crate::commands::schema::config::{Fields, path, read};
use crate::commands::schema::inventory::Inventory;
use crate::error::Result;
use crate::output::progress::{READS, run_all};
use crate::registry::context;

/// A config that differs in the destination.
pub(super) struct Difference<'a> {
    /// A subject or a context; empty for the global config.
    pub scope: &'a str,
    pub is_copied: bool,
    pub existing: Option<Fields>,
    fields: Fields,
}

impl Difference<'_> {
    pub(super) async fn write(&self, client: &RegistryClient) -> Result<()> {
        let mut fields = self.fields.clone();
        // The API names this field differently in updates.
        if let Some(level) = fields.remove("compatibilityLevel") {
            fields.insert("compatibility".to_owned(), level);
        }
        client.call::<Value>(Method::PUT, &path(self.scope), &[], Some(fields.into())).await?;
        Ok(())
    }
}

pub(super) async fn differences<'a>(
    from: &RegistryClient,
    source: &'a Inventory,
    to: &RegistryClient,
    destination: &Inventory,
) -> Result<Vec<Difference<'a>>> {
    let scopes: BTreeSet<&str> =
        source.keys().flat_map(|(it, _)| [it.as_str(), context(it)]).collect();
    // A context's config would also apply to the subjects that only the destination has.
    let others = destination.keys().filter(|(it, _)| !scopes.contains(it.as_str()));
    let shared: &BTreeSet<&str> = &others.map(|(it, _)| context(it)).collect();
    let steps = scopes.into_iter().map(|scope| async move {
        let Some(fields) = read(from, scope).await? else { return Ok(None) };
        let existing = read(to, scope).await?;
        let is_copied =
            if scope == context(scope) { !shared.contains(scope) } else { existing.is_none() };
        let differs = existing.as_ref() != Some(&fields);
        Ok(differs.then_some(Difference { scope, is_copied, existing, fields }))
    });
    Ok(run_all("configs read", READS, steps).await?.into_iter().flatten().collect())
}
