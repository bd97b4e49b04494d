//! Messages and advice for incompatible Avro schemas. Either schema may be the new one.

use crate::avro::logical::unit;
use crate::avro::model::{Kind, Type};
use crate::compatibility::Incompatibility;
use crate::error::excerpt;

pub(super) enum Mismatch<'a> {
    Type { reader: &'a Type, writer: &'a Type },
    Unit { reader: String, writer: String },
    Name { reader: &'a str, writer: &'a str },
    Size { reader: usize, writer: usize },
    Symbols(&'a [&'a str]),
    Branch(&'a str),
    Default(&'a str),
    Alias(&'a str),
}

impl Mismatch<'_> {
    /// Adding or removing a logical type is compatible.
    pub(super) fn of_units(reader: &Type, writer: &Type) -> Option<Self> {
        let (reader, writer) = (unit(reader)?, unit(writer)?);
        (reader != writer).then_some(Self::Unit { reader, writer })
    }

    pub(super) fn at(self, path: String) -> Incompatibility {
        let (kind, message, advice) = match self {
            Self::Type { reader, writer } => (
                "TYPE_MISMATCH",
                format!(
                    "the reader's {} cannot read the writer's {}",
                    describe(reader),
                    describe(writer)
                ),
                if matches!(writer.kind, Kind::Null) {
                    "make the type nullable in both schemas or in neither"
                } else {
                    "keep the type, or add a field with a new name and a default"
                },
            ),
            Self::Unit { reader, writer } => (
                "TYPE_MISMATCH",
                format!("the reader's {reader} would misread the writer's {writer}"),
                "keep the scale or time unit, or add a field with a new name and a default",
            ),
            Self::Name { reader, writer } => (
                "NAME_MISMATCH",
                format!(
                    "the reader names the type {}, the writer {}",
                    excerpt(reader),
                    excerpt(writer)
                ),
                "keep the name, or add the writer's name to the reader's aliases",
            ),
            Self::Size { reader, writer } => (
                "FIXED_SIZE_MISMATCH",
                format!("the reader's fixed type has {reader} bytes, the writer's {writer}"),
                "keep the size, or add a field with a new name and a default",
            ),
            Self::Symbols(symbols) => (
                "MISSING_ENUM_SYMBOLS",
                format!("the reader's enum lacks {}", excerpt(&symbols.join(", "))),
                "keep the same symbols, or give the reader's enum a default",
            ),
            Self::Branch(writer) => (
                "MISSING_UNION_BRANCH",
                format!("the reader's union has no branch for {}", excerpt(writer)),
                "keep the same branches, or add that type to the reader's union",
            ),
            Self::Default(field) => (
                "READER_FIELD_MISSING_DEFAULT_VALUE",
                format!("the reader's field '{field}' has no default, and the writer lacks it"),
                "give the field a default when adding it or before removing it",
            ),
            Self::Alias(field) => (
                "NAME_MISMATCH",
                format!("the name and aliases of '{field}' match the writer more than once"),
                "remove the alias",
            ),
        };
        Incompatibility { kind, path, message, advice: advice.to_owned() }
    }
}

fn describe(schema: &Type) -> String {
    match &schema.named {
        Some(named) => format!("{} {}", schema.kind.name(), excerpt(named.name.full())),
        None => schema.kind.name().to_owned(),
    }
}
