//! Splits a subschema into parts of one shape each, as Confluent's JSON Schema library does.
//!
//! `{"type": "string", "enum": ["a"]}` is an implicit `allOf` of a string and an enum, and a list
//! of types is an implicit `anyOf`.

use std::ptr;

use crate::json::graph::{Graph, Keyword, Node, NodeId, ROOT, Type};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Shape {
    Any,
    Never,
    Typed(Type),
    TypeList,
    Enum,
    Const,
    Not,
    Conditional,
    AllOf,
    AnyOf,
    OneOf,
    /// Several of the other shapes.
    Mixed,
}

/// One part of a subschema.
#[derive(Clone, Copy)]
pub(super) struct View<'a> {
    graph: &'a Graph,
    id: NodeId,
    pub(super) shape: Shape,
}

#[derive(Clone, Copy)]
pub(super) struct Pair<'a> {
    pub(super) reader: View<'a>,
    pub(super) writer: View<'a>,
}

pub(super) type PairId = [(*const Node, Shape); 2];

impl Pair<'_> {
    pub(super) fn id(self) -> PairId {
        [self.reader, self.writer].map(|view| (ptr::from_ref(view.node()), view.shape))
    }
}

impl<'a> View<'a> {
    pub(super) fn root(graph: &'a Graph) -> Self {
        Self { graph, id: ROOT, shape: Shape::Any }.at(ROOT)
    }

    /// Another subschema of the same schema.
    pub(super) fn at(self, id: NodeId) -> Self {
        let id = self.graph.resolve(id);
        let node = &self.graph[id];
        let shape = match parts(node)[..] {
            _ if node.literal == Some(false) => Shape::Never,
            _ if node.child("$ref").is_some() => Shape::Mixed,
            [] => Shape::Any,
            [only] => only,
            _ => Shape::Mixed,
        };
        Self { id, shape, ..self }
    }

    pub(super) fn node(self) -> &'a Node {
        &self.graph[self.id]
    }

    pub(super) fn child(self, keyword: &str) -> Option<Self> {
        Some(self.at(self.node().child(keyword)?))
    }

    /// Whether the subschema `id` or the target of its reference has a default.
    pub(super) fn has_default(self, id: NodeId) -> bool {
        self.graph[id].has_default || self.graph[self.graph.resolve(id)].has_default
    }

    /// Whether both can be compared keyword by keyword.
    pub(super) fn resembles(self, other: Self) -> bool {
        let is_number = |it: Self| matches!(it.shape, Shape::Typed(Type::Integer | Type::Number));
        self.shape == other.shape
            || is_number(self) && is_number(other)
            || self.combinator().is_some() && other.combinator().is_some()
    }

    pub(super) fn combinator(self) -> Option<Keyword> {
        match self.shape {
            Shape::AllOf | Shape::Mixed => Some("allOf"),
            Shape::AnyOf | Shape::TypeList => Some("anyOf"),
            Shape::OneOf => Some("oneOf"),
            _ => None,
        }
    }

    /// The distinct operands of the combinator, each with its index unless it is implicit.
    pub(super) fn branches(self) -> Vec<(Option<usize>, Self)> {
        let node = self.node();
        let part = |shape| (None, Self { shape, ..self });
        match (self.shape, self.combinator()) {
            (Shape::TypeList, _) => node.types.iter().map(|it| part(Shape::Typed(*it))).collect(),
            (Shape::Mixed, _) => {
                let target = self.child("$ref").map(|view| (None, view));
                parts(node).into_iter().map(part).chain(target).collect()
            }
            (_, Some(keyword)) => {
                let ids = node.list(keyword).iter().enumerate();
                let distinct = ids.filter(|(_, id)| !self.graph[**id].is_repeated);
                distinct.map(|(index, id)| (Some(index), self.at(*id))).collect()
            }
            (_, None) => Vec::new(),
        }
    }

    pub(super) fn describe(self) -> String {
        let name = match self.shape {
            Shape::Any => "any value",
            Shape::Never => "false",
            Shape::Typed(it) => it.name(),
            Shape::Enum => "enum",
            Shape::Const => "const",
            Shape::Not => "not",
            Shape::Conditional => "if",
            Shape::AllOf | Shape::AnyOf | Shape::OneOf => self.combinator().unwrap_or_default(),
            Shape::TypeList => {
                return Vec::from_iter(self.node().types.iter().map(|it| it.name())).join(" or ");
            }
            Shape::Mixed => {
                let own = parts(self.node()).into_iter().map(|shape| Self { shape, ..self });
                let reference = self.node().child("$ref").map(|_| "$ref".to_owned());
                return Vec::from_iter(own.map(Self::describe).chain(reference)).join(" with ");
            }
        };
        name.to_owned()
    }
}

fn parts(node: &Node) -> Vec<Shape> {
    let mut parts = match node.types[..] {
        [] => Vec::new(),
        [only] => vec![Shape::Typed(only)],
        _ => vec![Shape::TypeList],
    };
    for shape in node.keywords().filter_map(shape_of) {
        let is_overridden = matches!(shape, Shape::Typed(_)) && !node.types.is_empty();
        if !is_overridden && !parts.contains(&shape) {
            parts.push(shape);
        }
    }
    parts
}

fn shape_of(keyword: Keyword) -> Option<Shape> {
    Some(match keyword {
        "enum" => Shape::Enum,
        "const" => Shape::Const,
        "not" => Shape::Not,
        "if" | "then" | "else" => Shape::Conditional,
        "allOf" => Shape::AllOf,
        "anyOf" => Shape::AnyOf,
        "oneOf" => Shape::OneOf,
        "minLength" | "maxLength" | "pattern" | "format" => Shape::Typed(Type::String),
        "minimum" | "maximum" | "exclusiveMinimum" | "exclusiveMaximum" | "multipleOf" => {
            Shape::Typed(Type::Number)
        }
        "items" | "contains" => Shape::Typed(Type::Array),
        "properties" | "required" | "propertyNames" | "dependentRequired" | "dependentSchemas" => {
            Shape::Typed(Type::Object)
        }
        _ if keyword.ends_with("Items") => Shape::Typed(Type::Array),
        _ if keyword.ends_with("Properties") => Shape::Typed(Type::Object),
        _ => return None,
    })
}
