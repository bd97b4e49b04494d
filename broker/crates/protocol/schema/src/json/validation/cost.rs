//! Bounds the work and the recursion of `boon` for one record, by visiting every pair of subschema
//! and value that it could evaluate.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use serde_json::{Map, Value};

use crate::error::{DataError, SchemaError};
use crate::json::graph::{Graph, Node, NodeId, ROOT, Type};
use crate::json::pattern::Pattern;
use crate::limits::{Budget, STEPS_MAX};
use crate::tree::Json;

/// Subschemas that are being evaluated at the same time. Unoptimized, each takes 20 KiB of stack.
const DEPTH_MAX: usize = 64;
const STEPS_MIN: usize = 1000;
const STEPS_PER_RECORD_BYTE: usize = 64;
const STRING_BYTES_PER_STEP: usize = 64;

pub(super) struct CostModel {
    /// The supported patterns, by their text in the schema.
    patterns: HashMap<String, Pattern>,
    /// The steps that even the smallest record may take.
    allowance: usize,
}

impl CostModel {
    pub(super) fn new(graph: &Graph) -> Result<Self, SchemaError> {
        let (mut patterns, mut budget) = (HashMap::new(), Budget::default());
        // Repeated patterns count each time, since `boon` does not share them.
        for source in graph.nodes.iter().flat_map(pattern_sources) {
            let pattern = Pattern::compile(source, &mut budget).map_err(|_| {
                let message = "its patterns need too much memory: share them through $ref, and \
                               replace large repetition counts with maxLength";
                SchemaError::TooLarge(message.to_owned())
            })?;
            patterns.extend(pattern.map(|it| (source.to_owned(), it)));
        }
        let allowance = STEPS_MIN + 2 * graph.nodes.iter().map(node_steps).sum::<usize>();
        Ok(Self { patterns, allowance })
    }

    pub(super) fn pattern(&self, source: &str) -> Option<&Pattern> {
        self.patterns.get(source)
    }

    pub(super) fn supports_patterns_of(&self, node: &Node) -> bool {
        pattern_sources(node).all(|source| self.patterns.contains_key(source))
    }

    /// Fails if the work is out of proportion to the sizes of schema and record, or exceeds
    /// `budget`. Subtracts the work from `budget` in either case.
    pub(super) fn estimate<'a>(
        &'a self,
        graph: &'a Graph,
        record: &Value,
        record_bytes: usize,
        budget: &mut usize,
    ) -> Result<Estimate<'a>, DataError> {
        let limit = STEPS_MAX.min(self.allowance + STEPS_PER_RECORD_BYTE * record_bytes);
        let limit = limit.min(*budget);
        let mut estimate = Estimate { model: self, graph, limit, steps: 0, deepest: 0 };
        let visited = estimate.visit(ROOT, record, 0);
        *budget -= estimate.steps.min(limit);
        visited.map(|()| estimate)
    }
}

pub(super) struct Estimate<'a> {
    model: &'a CostModel,
    graph: &'a Graph,
    limit: usize,
    steps: usize,
    deepest: usize,
}

type Checked = Result<(), DataError>;

impl Estimate<'_> {
    /// Whether there is memory for an error at every step, each with a copy of its location.
    pub(super) fn allows_details(&self) -> bool {
        self.steps * (self.deepest + 4) <= STEPS_MAX
    }

    fn visit(&mut self, id: NodeId, value: &Value, depth: usize) -> Checked {
        if depth >= DEPTH_MAX {
            return Err(DataError::new(format!(
                "validation nests more than {DEPTH_MAX} subschemas: flatten the record or schema"
            )));
        }
        self.deepest = self.deepest.max(depth);
        let node = &self.graph[self.graph.resolve(id)];
        // `boon` may list the unevaluated members before it checks the type.
        let members = value.as_array().map(Vec::len).or(value.as_object().map(Map::len));
        self.spend(node_steps(node) + members.unwrap_or(0) / 2)?;
        if !node.types.is_empty() && !node.types.iter().any(|it| may_have_type(value, *it)) {
            return Ok(());
        }
        match value {
            Value::String(text) => {
                let source = node.assertion("pattern").and_then(Json::as_str);
                let pattern = source.and_then(|it| self.model.pattern(it));
                self.spend(text.len() / STRING_BYTES_PER_STEP)?;
                self.spend(pattern.map_or(0, |it| it.cost(text)))?;
            }
            Value::Array(items) => self.visit_items(node, items, depth + 1)?,
            Value::Object(members) => self.visit_members(node, members, depth + 1)?,
            _ => {}
        }
        for child in node.in_place() {
            self.visit(child, value, depth + 1)?;
        }
        Ok(())
    }

    fn visit_items(&mut self, node: &Node, items: &[Value], depth: usize) -> Checked {
        let prefix = node.list("prefixItems");
        let rest = node.child("items").or(node.child("additionalItems"));
        let (contains, unevaluated) = (node.child("contains"), node.child("unevaluatedItems"));
        for (index, item) in items.iter().enumerate() {
            let own = prefix.get(index).copied().or(rest);
            for id in [own, contains, unevaluated].into_iter().flatten() {
                self.visit(id, item, depth)?;
            }
        }
        if node.is_set("uniqueItems") {
            // Items with the same hash are compared in pairs.
            let mut counts = HashMap::new();
            for item in items {
                let mut hasher = DefaultHasher::new();
                let size = hash_like_boon(item, &mut hasher);
                let count = counts.entry(hasher.finish()).or_insert(0);
                self.spend(size + size * *count / 16)?;
                *count += 1;
            }
        }
        Ok(())
    }

    fn visit_members(
        &mut self,
        node: &Node,
        members: &Map<String, Value>,
        depth: usize,
    ) -> Checked {
        let rest = node.child("additionalProperties").or(node.child("unevaluatedProperties"));
        let names = node.child("propertyNames");
        for (name, value) in members {
            self.spend(name.len() / STRING_BYTES_PER_STEP)?;
            let mut is_matched = false;
            for (source, id) in node.members("patternProperties") {
                let pattern = self.model.pattern(source);
                self.spend(source.len() / STRING_BYTES_PER_STEP)?;
                self.spend(pattern.map_or(1, |it| it.cost(name)))?;
                if pattern.is_some_and(|it| it.regex.is_match(name)) {
                    is_matched = true;
                    self.visit(id, value, depth)?;
                }
            }
            if let Some(id) = node.member("properties", name).or(rest.filter(|_| !is_matched)) {
                self.visit(id, value, depth)?;
            }
            if let Some(id) = names {
                self.visit(id, &name.as_str().into(), depth)?;
            }
        }
        Ok(())
    }

    fn spend(&mut self, steps: usize) -> Checked {
        self.steps = self.steps.saturating_add(steps);
        if self.steps > self.limit {
            return Err(DataError::new(format!(
                "validation may take more than {} steps: split the record, or simplify the \
                 schema's patterns and nested allOf, anyOf and oneOf",
                self.limit
            )));
        }
        Ok(())
    }
}

fn pattern_sources(node: &Node) -> impl Iterator<Item = &str> {
    let names = node.members("patternProperties").map(|it| it.0);
    names.chain(node.assertion("pattern").and_then(Json::as_str))
}

fn node_steps(node: &Node) -> usize {
    1 + node.applicators.len() + node.assertions.len() / 2 + node.weight / 16
}

fn may_have_type(value: &Value, expected: Type) -> bool {
    match expected {
        Type::Null => value.is_null(),
        Type::Boolean => value.is_boolean(),
        Type::Integer | Type::Number => value.is_number(),
        Type::String => value.is_string(),
        Type::Array => value.is_array(),
        Type::Object => value.is_object(),
    }
}

/// Ignores what the hash of `boon` ignores: the nesting of arrays, and digits beyond a double.
/// Returns the size of `value` in steps.
fn hash_like_boon(value: &Value, hasher: &mut DefaultHasher) -> usize {
    let hash_text = |text: &str, hasher: &mut DefaultHasher| {
        text.hash(hasher);
        text.len() / STRING_BYTES_PER_STEP
    };
    1 + match value {
        Value::Array(items) => items.iter().map(|it| hash_like_boon(it, hasher)).sum(),
        Value::Object(members) => members
            .iter()
            .map(|(key, it)| hash_text(key, hasher) + hash_like_boon(it, hasher))
            .sum(),
        Value::String(text) => hash_text(text, hasher),
        // These all hash as a zero.
        _ if value.as_f64() == Some(0.0) || value.as_bool() == Some(false) => 0,
        _ => {
            value.as_f64().map(f64::to_bits).hash(hasher);
            0
        }
    }
}
