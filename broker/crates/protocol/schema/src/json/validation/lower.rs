//! Generates the draft 2020-12 schema that `boon` compiles.
//!
//! A subschema is *inexact* if it contains a keyword that cannot be fully checked, and so accepts
//! too much. Keywords that would turn that into rejecting a valid record, like `not`, are relaxed.

use serde_json::{Map, Value, json};

use super::cost::CostModel;
use super::formats;
use crate::error::SchemaError;
use crate::json::decimal::Decimal;
use crate::json::graph::{Children, Graph, Node, NodeId, ROOT};
use crate::tree::Json;

/// The definition that wraps the root in `not` twice, under which `boon` omits error details.
pub(super) const SUMMARY: &str = "summary";
/// Bounds the time of compiling mutually recursive definitions, which is quadratic.
const NODES_MAX: usize = 10_000;

pub(super) struct Lowered {
    pub(super) document: Value,
    /// The names under `$defs`, in breadth-first order.
    pub(super) definitions: Vec<NodeId>,
    pub(super) root: NodeId,
}

pub(super) fn lower(graph: &Graph, costs: &CostModel) -> Result<Lowered, SchemaError> {
    let count = graph.nodes.len();
    if count > NODES_MAX {
        let message = format!("it has {count} subschemas: reduce them to {NODES_MAX} or fewer");
        return Err(SchemaError::TooLarge(message));
    }
    let ids = (0..count).filter(|id| graph[*id].alias().is_none());
    let mut parents = vec![Vec::new(); count];
    for id in ids.clone() {
        for child in graph[id].applicators.iter().flat_map(|it| it.1.ids()) {
            parents[graph.resolve(child)].push(id);
        }
    }
    let mut inexact = vec![false; count];
    let mut pending: Vec<_> = ids.clone().filter(|id| !is_exact(&graph[*id], costs)).collect();
    while let Some(id) = pending.pop() {
        if !std::mem::replace(&mut inexact[id], true) {
            pending.extend(&parents[id]);
        }
    }
    let lowering = Lowering { graph, costs, parents, inexact };
    let definitions: Vec<_> = ids.filter(|id| !lowering.is_inlined(*id)).collect();
    let mut members: Map<_, _> =
        definitions.iter().map(|id| (id.to_string(), lowering.body(*id))).collect();
    members.insert(SUMMARY.to_owned(), json!({"not": {"not": lowering.subschema(ROOT)}}));
    let document = Value::from_iter([("$defs", members)]);
    Ok(Lowered { document, definitions, root: graph.resolve(ROOT) })
}

fn is_exact(node: &Node, costs: &CostModel) -> bool {
    let is_checked =
        |it: Decimal| it.is_binary() || it.digits == 1 && formats::for_places_of(it).is_some();
    divisor(node).is_none_or(is_checked) && costs.supports_patterns_of(node)
}

fn divisor(node: &Node) -> Option<Decimal> {
    Decimal::new(node.number("multipleOf")?.as_f64()).filter(|it| it.digits != 0)
}

struct Lowering<'a> {
    graph: &'a Graph,
    costs: &'a CostModel,
    parents: Vec<Vec<NodeId>>,
    inexact: Vec<bool>,
}

impl Lowering<'_> {
    fn is_inlined(&self, id: NodeId) -> bool {
        self.graph[id].applicators.is_empty() && self.parents[id].len() == 1
    }

    fn is_inexact(&self, ids: impl IntoIterator<Item = NodeId>) -> bool {
        ids.into_iter().any(|id| self.inexact[self.graph.resolve(id)])
    }

    fn subschema(&self, id: NodeId) -> Value {
        let id = self.graph.resolve(id);
        if self.is_inlined(id) { self.body(id) } else { json!({"$ref": format!("#/$defs/{id}")}) }
    }

    fn body(&self, id: NodeId) -> Value {
        let node = &self.graph[id];
        if let Some(literal) = node.literal {
            return literal.into();
        }
        let mut body = json!({});
        if !node.types.is_empty() {
            body["type"] = node.types.iter().map(|it| it.name()).collect();
        }
        let mut all_of = Vec::new();
        for (keyword, value) in &node.assertions {
            match self.assertion(node, keyword, value) {
                Some((name, value)) if body.get(name).is_some() => {
                    all_of.push(json!({name: value}));
                }
                Some((name, value)) => body[name] = value,
                None => {}
            }
        }
        for (keyword, children) in &node.applicators {
            let is_inexact = self.is_inexact(children.ids());
            match *keyword {
                _ if children.ids().next().is_none() => {}
                "not" | "if" if is_inexact => {}
                "unevaluatedItems" | "unevaluatedProperties"
                    if self.is_inexact(node.in_place()) =>
                {
                    body[keyword] = true.into();
                }
                "additionalItems" if node.children("prefixItems").is_none() => {}
                "additionalItems" => body["items"] = self.children(children),
                "oneOf" if is_inexact => all_of.push(json!({"anyOf": self.children(children)})),
                "$ref" | "allOf" => all_of.extend(children.ids().map(|id| self.subschema(id))),
                "patternProperties" => body[keyword] = self.pattern_properties(node),
                _ => body[keyword] = self.children(children),
            }
        }
        if !all_of.is_empty() {
            body["allOf"] = all_of.into();
        }
        body
    }

    fn assertion<'k>(&self, node: &Node, name: &'k str, value: &Json) -> Option<(&'k str, Value)> {
        let name = match name {
            "pattern" => {
                return Some((name, self.costs.pattern(value.as_str()?)?.regex.as_str().into()));
            }
            "multipleOf" if !divisor(node)?.is_binary() => {
                return Some(("format", formats::for_places_of(divisor(node)?)?.into()));
            }
            "format" if !formats::CHECKED.contains(&value.as_str()?) => return None,
            "maxContains" if self.is_inexact(node.child("contains")) => return None,
            "exclusiveMinimum" | "exclusiveMaximum" if value.as_bool().is_some() => return None,
            "minimum" if node.is_set("exclusiveMinimum") => "exclusiveMinimum",
            "maximum" if node.is_set("exclusiveMaximum") => "exclusiveMaximum",
            other => other,
        };
        // The parser of the records also parses these numbers, so that both are rounded alike.
        Some((name, serde_json::from_str(&value.to_string()).unwrap_or_else(|_| value.to_value())))
    }

    fn children(&self, children: &Children) -> Value {
        match children {
            Children::One(id) => self.subschema(*id),
            Children::List(ids) => ids.iter().map(|id| self.subschema(*id)).collect(),
            Children::Map(ids) => ids.iter().map(|(key, id)| (key, self.subschema(*id))).collect(),
        }
    }

    fn pattern_properties(&self, node: &Node) -> Value {
        let mut members = Map::new();
        for (source, id) in node.members("patternProperties") {
            match self.costs.pattern(source) {
                Some(pattern) => {
                    let mut text = pattern.regex.to_string();
                    // `\d` and `[0-9]` have one translation. The suffix matches the empty string.
                    while members.contains_key(&text) {
                        text = format!("{text}(?:{id}){{0}}");
                    }
                    members.insert(text, self.subschema(id));
                }
                // Any name might match, so no property counts as additional.
                None => _ = members.entry("").or_insert(true.into()),
            }
        }
        members.into()
    }
}
