//! Applies a compatibility level to a new schema and the versions before it.

use std::sync::Arc;

use barnabas_schema::{Policy, Schema};

use crate::content::{Content, Entry};
use crate::error::{Code, Error};
use crate::image::Image;
use crate::references::Parser;
use crate::settings::Config;

/// Describes the conflicts with the most recent version that has any. `earlier` is ascending.
pub(crate) fn conflicts(
    image: &Image,
    parser: &dyn Parser,
    config: &Config,
    (schema, content): (&Schema, &Content),
    earlier: &[Arc<Entry>],
) -> Result<Vec<String>, Error> {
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
