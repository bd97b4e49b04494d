//! The values of `format` that are checked. `boon` exposes its checks only through schemas.

use std::sync::LazyLock;

use boon::{Compiler, SchemaIndex, Schemas};
use serde_json::json;

/// Formats that `boon` checks in linear time.
pub(super) const CHECKED: [&str; 10] = [
    "date",
    "date-time",
    "email",
    "hostname",
    "ipv4",
    "ipv6",
    "json-pointer",
    "time",
    "uri",
    "uri-reference",
];

static SCHEMAS: LazyLock<(Schemas, [Option<SchemaIndex>; CHECKED.len()])> = LazyLock::new(|| {
    let (mut compiler, mut schemas) = (Compiler::new(), Schemas::new());
    compiler.enable_format_assertions();
    let indexes = CHECKED.map(|name| {
        let uri = format!("mem:/{name}");
        compiler.add_resource(&uri, json!({"format": name})).ok()?;
        compiler.compile(&uri, &mut schemas).ok()
    });
    (schemas, indexes)
});

/// Whether `text` has the format at `position` in [`CHECKED`].
pub(super) fn matches(position: usize, text: &str) -> bool {
    let (schemas, indexes) = &*SCHEMAS;
    indexes[position].is_some_and(|index| schemas.validate(&text.into(), index).is_ok())
}
