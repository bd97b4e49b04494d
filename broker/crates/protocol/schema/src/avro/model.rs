//! A parsed Avro schema. Types refer to each other by index, which allows recursion.

use std::ops::Index;

use indexmap::{IndexMap, IndexSet};

use super::name::Name;
use crate::memory;
use crate::tree::{Json, Object};

/// An index into [`Model::types`].
pub(super) type TypeId = usize;

pub(super) type Fields = IndexMap<String, Field>;

#[derive(Clone, Debug, Default)]
pub(super) struct Model {
    /// The types of the dependencies, then those of the schema itself.
    pub(super) types: Vec<Type>,
    pub(super) first_own: TypeId,
    pub(super) root: TypeId,
    /// The top-level type of each dependency.
    pub(super) referenced: Vec<TypeId>,
}

#[derive(Clone, Debug)]
pub(super) struct Type {
    pub(super) kind: Kind,
    /// Set for records, enums and fixed types.
    pub(super) named: Option<Box<Named>>,
    /// Attributes that do not affect the encoding, such as `logicalType`.
    pub(super) properties: Object,
}

#[derive(Clone, Debug)]
pub(super) enum Kind {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
    Array(TypeId),
    Map(TypeId),
    /// Invariant: no branch is a union.
    Union(Vec<TypeId>),
    Record(Fields),
    Enum {
        symbols: IndexSet<String>,
        default: Option<String>,
    },
    Fixed(usize),
}

#[derive(Clone, Debug)]
pub(super) struct Named {
    pub(super) name: Name,
    pub(super) doc: Option<String>,
    pub(super) aliases: IndexSet<Name>,
    /// Whether a record was declared with `"type": "error"`.
    pub(super) is_error: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Field {
    pub(super) type_id: TypeId,
    pub(super) doc: Option<String>,
    pub(super) default: Option<Json>,
    /// `None` is ascending.
    pub(super) order: Option<&'static str>,
    pub(super) aliases: Vec<String>,
    pub(super) properties: Object,
}

impl Model {
    pub(super) fn retained_bytes(&self) -> usize {
        memory::list(&self.types, Type::retained_bytes) + memory::list(&self.referenced, |_| 0)
    }

    /// Whether another of a union's `branches` could read the tag of `id` as a key or field name.
    pub(super) fn is_tag_ambiguous(&self, branches: &[TypeId], id: TypeId) -> bool {
        branches.iter().filter(|it| **it != id).any(|other| match &self[*other].kind {
            Kind::Record(fields) => fields.contains_key(self[id].label()),
            kind => matches!(kind, Kind::Map(_)),
        })
    }

    /// The most text that the defaults of one record have.
    pub(super) fn default_bytes(&self) -> usize {
        let of_type = |schema: &Type| {
            let Kind::Record(fields) = &schema.kind else { return 0 };
            fields.values().filter_map(|it| Some(it.default.as_ref()?.to_string().len())).sum()
        };
        self.types.iter().map(of_type).max().unwrap_or(0)
    }

    /// Confluent's serializers write a top-level `bytes` value without its length.
    pub(super) fn is_raw_bytes(&self) -> bool {
        matches!(self[self.root].kind, Kind::Bytes)
    }
}

impl Index<TypeId> for Model {
    type Output = Type;

    fn index(&self, id: TypeId) -> &Type {
        &self.types[id]
    }
}

impl Type {
    /// The full name of a named type, otherwise the kind. Identifies a union branch.
    pub(super) fn label(&self) -> &str {
        self.named.as_ref().map_or(self.kind.name(), |named| named.name.full())
    }

    pub(super) fn logical_type(&self) -> Option<&str> {
        self.properties.get("logicalType")?.as_str()
    }

    fn retained_bytes(&self) -> usize {
        let optional = |text: &Option<String>| text.as_deref().map_or(0, memory::text);
        let named = self.named.as_ref().map_or(0, |named| {
            let names = named.aliases.iter().chain([&named.name]);
            memory::block(size_of::<Named>())
                + optional(&named.doc)
                + memory::table::<()>(named.aliases.capacity())
                + names.map(|it| 2 * memory::text(it.full())).sum::<usize>()
        });
        let content = match &self.kind {
            Kind::Union(branches) => memory::list(branches, |_| 0),
            Kind::Record(fields) => memory::map(fields, |field| {
                optional(&field.doc)
                    + field.default.as_ref().map_or(0, Json::retained_bytes)
                    + memory::list(&field.aliases, |it| memory::text(it))
                    + memory::object(&field.properties)
            }),
            Kind::Enum { symbols, default } => {
                memory::table::<()>(symbols.capacity())
                    + symbols.iter().chain(default).map(|it| memory::text(it)).sum::<usize>()
            }
            _ => 0,
        };
        named + content + memory::object(&self.properties)
    }
}

impl Kind {
    pub(super) fn primitive(name: &str) -> Option<Self> {
        use Kind::{Boolean, Bytes, Double, Float, Int, Long, Null, String};
        let primitives = [Null, Boolean, Int, Long, Float, Double, Bytes, String];
        primitives.into_iter().find(|kind| kind.name() == name)
    }

    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Boolean => "boolean",
            Self::Int => "int",
            Self::Long => "long",
            Self::Float => "float",
            Self::Double => "double",
            Self::Bytes => "bytes",
            Self::String => "string",
            Self::Array(_) => "array",
            Self::Map(_) => "map",
            Self::Union(_) => "union",
            Self::Record(_) => "record",
            Self::Enum { .. } => "enum",
            Self::Fixed(_) => "fixed",
        }
    }

    /// Whether `value` has the JSON type that represents this kind. False for unions.
    pub(super) fn has_json_type_of(&self, value: &Json) -> bool {
        match (self, value) {
            (Self::Float | Self::Double, Json::String(text) | Json::Escaped(text)) => {
                ["NaN", "Infinity", "-Infinity"].contains(&text.as_str())
            }
            (Self::Null, Json::Null)
            | (Self::Boolean, Json::Bool(_))
            | (Self::Int | Self::Long | Self::Float | Self::Double, Json::Number(_))
            | (
                Self::Bytes | Self::String | Self::Enum { .. } | Self::Fixed(_),
                Json::String(_) | Json::Escaped(_),
            )
            | (Self::Array(_), Json::Array(_))
            | (Self::Map(_) | Self::Record(_), Json::Object(_)) => true,
            _ => false,
        }
    }
}
