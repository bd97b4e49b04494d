//! Names of records, enums and fixed types.

use crate::error::{SchemaError, excerpt};

const NAME_BYTES_MAX: usize = 1000;
const TYPE_NAMES: [&str; 14] = [
    "null", "boolean", "int", "long", "float", "double", "bytes", "string", "record", "enum",
    "array", "map", "union", "fixed",
];

/// A full name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Name(String);

impl Name {
    /// Qualifies `name` with `namespace`, unless it contains a dot.
    pub(super) fn new(name: &str, namespace: &str) -> Self {
        match name.rsplit_once('.').unwrap_or((namespace, name)) {
            ("", simple) => Self(simple.to_owned()),
            (namespace, simple) => Self(format!("{namespace}.{simple}")),
        }
    }

    pub(super) fn full(&self) -> &str {
        &self.0
    }

    pub(super) fn simple(&self) -> &str {
        self.0.rsplit_once('.').map_or(&self.0, |(_, simple)| simple)
    }

    /// Empty for the null namespace.
    pub(super) fn namespace(&self) -> &str {
        self.0.rsplit_once('.').map_or("", |(namespace, _)| namespace)
    }

    /// The shortest unambiguous spelling within `namespace`.
    pub(super) fn relative_to(&self, namespace: &str) -> &str {
        let is_local = self.namespace() == namespace && !TYPE_NAMES.contains(&self.simple());
        if is_local { self.simple() } else { self.full() }
    }
}

/// Checks a simple name, field name or enum symbol. Like Java, allows letters outside ASCII.
pub(super) fn check_identifier(name: &str) -> Result<(), SchemaError> {
    let is_valid = name.starts_with(|first: char| first.is_alphabetic() || first == '_')
        && name.chars().all(|it| it.is_alphanumeric() || it == '_');
    if is_valid { check_length(name) } else { Err(invalid_identifier(name)) }
}

pub(super) fn check_length(name: &str) -> Result<(), SchemaError> {
    if name.len() <= NAME_BYTES_MAX {
        return Ok(());
    }
    let name = excerpt(name);
    Err(SchemaError::Invalid(format!("the name {name} is longer than {NAME_BYTES_MAX} bytes")))
}

pub(super) fn invalid_identifier(name: &str) -> SchemaError {
    SchemaError::Invalid(format!("the name {} must match [A-Za-z_][A-Za-z0-9_]*", excerpt(name)))
}
