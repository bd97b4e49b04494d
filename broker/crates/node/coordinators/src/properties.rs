//! Typed access to broker properties, which were validated when the file was read.

use std::collections::BTreeMap;

use barnabas_metadata::config::{Layers, Scope, Value, definition};
use barnabas_metadata::image::ResourceConfigs;

pub(crate) struct Properties<'a> {
    file: &'a BTreeMap<String, String>,
    dynamic: ResourceConfigs,
}

impl<'a> Properties<'a> {
    pub(crate) fn new(file: &'a BTreeMap<String, String>) -> Self {
        Self { file, dynamic: ResourceConfigs::new() }
    }

    /// Whether the file sets the config explicitly, even to its default.
    pub(crate) fn is_set(&self, name: &str) -> bool {
        self.file.contains_key(defined(name))
    }

    pub(crate) fn text(&self, name: &str) -> String {
        self.layers()
            .get(defined(name))
            .map_or_else(String::new, |(text, _)| text.trim().to_owned())
    }

    pub(crate) fn number(&self, name: &str) -> i64 {
        match self.layers().value(defined(name)) {
            Some(Value::Integer(number)) => number,
            other => {
                debug_assert!(other.is_none(), "{name} is not an integer");
                0
            }
        }
    }

    pub(crate) fn int(&self, name: &str) -> i32 {
        i32::try_from(self.number(name)).unwrap_or(i32::MAX)
    }

    pub(crate) fn short(&self, name: &str) -> i16 {
        i16::try_from(self.number(name)).unwrap_or(i16::MAX)
    }

    pub(crate) fn size(&self, name: &str) -> usize {
        usize::try_from(self.number(name)).unwrap_or(0)
    }

    fn layers(&self) -> Layers<'_> {
        let Self { file, dynamic } = self;
        Layers { broker: dynamic, default_broker: dynamic, file }
    }
}

/// Asserts that the config exists, because a mistyped name would read as 0 or empty.
fn defined(name: &str) -> &str {
    debug_assert!(definition(Scope::Broker, name).is_some(), "{name} is not a broker config");
    name
}
