//! The subschemas of a schema, with references resolved and annotations removed.
//!
//! Keywords have their meaning of draft 2020-12, with two exceptions that compatibility checks
//! need. The items after `prefixItems` are `additionalItems`, and exclusive bounds may be the
//! booleans of draft 4.

use std::ops::Index;

use indexmap::IndexMap;

use crate::error::SchemaError;
use crate::memory;
use crate::tree::{Json, Number};

pub(super) type NodeId = usize;
pub(super) type Keyword = &'static str;

pub(super) const ROOT: NodeId = 0;

#[derive(Debug, Default, PartialEq)]
pub(super) struct Graph {
    pub(super) nodes: Vec<Node>,
    /// The first `$ref` without a target. Other registries store schemas with remote references,
    /// which must remain readable.
    pub(super) unresolved: Option<SchemaError>,
}

#[derive(Debug, Default, PartialEq)]
pub(super) struct Node {
    /// Set for the schemas `true` and `false`.
    pub(super) literal: Option<bool>,
    pub(super) types: Vec<Type>,
    /// Keywords without subschemas, except `type`.
    pub(super) assertions: Vec<(Keyword, Json)>,
    pub(super) applicators: Vec<(Keyword, Children)>,
    /// The approximate number of values in this subschema, without its children.
    pub(super) weight: usize,
    pub(super) has_default: bool,
    /// Whether Kafka Connect maps the value to bytes.
    pub(super) is_connect_bytes: bool,
    /// Whether an earlier subschema in the same list has the same text.
    pub(super) is_repeated: bool,
}

#[derive(Debug, PartialEq)]
pub(super) enum Children {
    One(NodeId),
    List(Vec<NodeId>),
    Map(IndexMap<String, NodeId>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Type {
    Null,
    Boolean,
    Integer,
    Number,
    String,
    Array,
    Object,
}

impl Type {
    pub(super) fn from_name(name: &str) -> Option<Self> {
        use Type::{Array, Boolean, Integer, Null, Number, Object, String};
        let all = [Null, Boolean, Integer, Number, String, Array, Object];
        all.into_iter().find(|it| it.name() == name)
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Boolean => "boolean",
            Self::Integer => "integer",
            Self::Number => "number",
            Self::String => "string",
            Self::Array => "array",
            Self::Object => "object",
        }
    }
}

impl Graph {
    /// Skips subschemas that only hold a reference. The loader has rejected cycles of those.
    pub(super) fn resolve(&self, mut id: NodeId) -> NodeId {
        while let Some(target) = self[id].alias() {
            id = target;
        }
        id
    }

    pub(super) fn retained_bytes(&self) -> usize {
        memory::list(&self.nodes, |node| {
            memory::list(&node.types, |_| 0)
                + memory::list(&node.assertions, |it| it.1.retained_bytes())
                + memory::list(&node.applicators, |it| match &it.1 {
                    Children::One(_) => 0,
                    Children::List(ids) => memory::list(ids, |_| 0),
                    Children::Map(ids) => memory::map(ids, |_| 0),
                })
        })
    }

    pub(super) fn check_resolved(&self) -> Result<(), SchemaError> {
        self.unresolved.clone().map_or(Ok(()), Err)
    }
}

impl Index<NodeId> for Graph {
    type Output = Node;

    fn index(&self, id: NodeId) -> &Node {
        &self.nodes[id]
    }
}

impl Node {
    /// The target, if this subschema only holds a reference.
    pub(super) fn alias(&self) -> Option<NodeId> {
        let is_bare = self.types.is_empty() && self.assertions.is_empty();
        if is_bare && self.applicators.len() == 1 { self.child("$ref") } else { None }
    }

    pub(super) fn keywords(&self) -> impl Iterator<Item = Keyword> {
        self.assertions.iter().map(|it| it.0).chain(self.applicators.iter().map(|it| it.0))
    }

    pub(super) fn assertion(&self, keyword: &str) -> Option<&Json> {
        self.assertions.iter().find(|it| it.0 == keyword).map(|it| &it.1)
    }

    pub(super) fn number(&self, keyword: &str) -> Option<&Number> {
        self.assertion(keyword)?.as_number()
    }

    pub(super) fn is_set(&self, keyword: &str) -> bool {
        self.assertion(keyword) == Some(&Json::Bool(true))
    }

    pub(super) fn children(&self, keyword: &str) -> Option<&Children> {
        self.applicators.iter().find(|it| it.0 == keyword).map(|it| &it.1)
    }

    pub(super) fn child(&self, keyword: &str) -> Option<NodeId> {
        if let Children::One(id) = self.children(keyword)? { Some(*id) } else { None }
    }

    pub(super) fn list(&self, keyword: &str) -> &[NodeId] {
        if let Some(Children::List(ids)) = self.children(keyword) { ids } else { &[] }
    }

    pub(super) fn member(&self, keyword: &str, name: &str) -> Option<NodeId> {
        self.map(keyword)?.get(name).copied()
    }

    pub(super) fn members(&self, keyword: Keyword) -> impl Iterator<Item = (&str, NodeId)> {
        self.map(keyword).into_iter().flatten().map(|(name, id)| (name.as_str(), *id))
    }

    /// The subschemas that apply to the same value as this one.
    pub(super) fn in_place(&self) -> impl Iterator<Item = NodeId> {
        const KEYWORDS: [Keyword; 9] =
            ["$ref", "allOf", "anyOf", "oneOf", "not", "if", "then", "else", "dependentSchemas"];
        self.applicators.iter().filter(|it| KEYWORDS.contains(&it.0)).flat_map(|it| it.1.ids())
    }

    pub(super) fn map(&self, keyword: &str) -> Option<&IndexMap<String, NodeId>> {
        if let Children::Map(members) = self.children(keyword)? { Some(members) } else { None }
    }
}

impl Children {
    pub(super) fn ids(&self) -> impl Iterator<Item = NodeId> {
        let (list, map) = match self {
            Self::One(id) => (std::slice::from_ref(id), None),
            Self::List(ids) => (ids.as_slice(), None),
            Self::Map(members) => (&[][..], Some(members.values())),
        };
        list.iter().chain(map.into_iter().flatten()).copied()
    }
}

/// Appends `token` to a JSON pointer for a message. Long pointers end with `...`.
pub(super) fn extend_pointer(pointer: &str, token: &str) -> String {
    const BYTES_MAX: usize = 400;
    if pointer.len() >= BYTES_MAX {
        return pointer.to_owned();
    }
    let mut extended = format!("{pointer}/");
    for character in token.chars() {
        match character {
            _ if extended.len() >= BYTES_MAX => break,
            '~' => extended.push_str("~0"),
            '/' => extended.push_str("~1"),
            _ if character.is_control() => extended.extend(character.escape_debug()),
            _ => extended.push(character),
        }
    }
    if extended.len() >= BYTES_MAX { extended + "..." } else { extended }
}
