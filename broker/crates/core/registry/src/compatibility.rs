//! Applies a compatibility level to a new schema and the versions before it.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_schema::{Policy, Schema};

use crate::content::{Content, Entry};
use crate::error::{Code, Error};
use crate::image::Image;
use crate::references::Parser;
use crate::settings::Config;

/// The metadata property that lists reserved field names, separated by commas.
const RESERVED: &str = "confluent:reserved";

/// Describes the conflicts with the most recent version that has any. `earlier` is ascending.
pub(crate) fn conflicts(
    image: &Image,
    parser: &dyn Parser,
    config: &Config,
    schema: &Schema,
    content: &Content,
    earlier: &[Arc<Entry>],
) -> Result<Vec<String>, Error> {
    if config.field("validateFields") == Some(true)
        && let Some(conflict) = reservation_conflict(schema, content, earlier)
    {
        return Ok(vec![conflict]);
    }
    let level = config.level();
    if !level.is_backward() && !level.is_forward() {
        return Ok(Vec::new());
    }
    let is_lenient = config.text("compatibilityPolicy") == Some("LENIENT");
    let policy = if is_lenient { Policy::Lenient } else { Policy::Strict };
    let group = config.text("compatibilityGroup");
    let relevant = earlier.iter().rev().filter(|entry| {
        !entry.is_deleted
            && group.is_none_or(|group| entry.content.property(group) == content.property(group))
    });
    for entry in relevant.take(if level.is_transitive() { usize::MAX } else { 1 }) {
        let version = entry.version;
        let old = parser.parse(image, entry).map_err(|error| {
            Code::InvalidSchema.with(format!(
                "Cannot check compatibility with version {version}; delete that version or set \
                 the level NONE. {error}"
            ))
        })?;
        let mut messages = Vec::new();
        if level.is_backward() {
            let found = schema.incompatibilities(&old, policy)?.into_iter();
            let context = format!("The new schema cannot read data of version {version}");
            messages.extend(found.map(|conflict| format!("{context}: {conflict}")));
        }
        if level.is_forward() {
            let found = old.incompatibilities(schema, policy)?.into_iter();
            let context = format!("Version {version} cannot read data of the new schema");
            messages.extend(found.map(|conflict| format!("{context}: {conflict}")));
        }
        if !messages.is_empty() {
            return Ok(messages);
        }
    }
    Ok(Vec::new())
}

/// A reserved name must stay reserved and unused, at every compatibility level.
fn reservation_conflict(
    schema: &Schema,
    content: &Content,
    earlier: &[Arc<Entry>],
) -> Option<String> {
    let names: BTreeSet<&str> = reserved(content).collect();
    if let Some(latest) = earlier.iter().rfind(|entry| !entry.is_deleted)
        && let Some(name) = reserved(&latest.content).find(|name| !names.contains(name))
    {
        return Some(format!("The field '{name:.200}' is reserved: keep it in {RESERVED}"));
    }
    let name = schema.top_level_fields().into_iter().find(|it| names.contains(it.as_str()))?;
    Some(format!("The field '{name:.200}' is listed in {RESERVED}: use another name"))
}

fn reserved(content: &Content) -> impl Iterator<Item = &str> {
    let names = content.property(RESERVED).unwrap_or_default().split(',');
    names.map(str::trim).filter(|name| !name.is_empty())
}
