//! What validation needs in addition to the graph.

use indexmap::IndexMap;

use super::assertion::{Assertion, has_exact_divisor};
use crate::error::SchemaError;
use crate::json::graph::{Graph, Node};
use crate::json::pattern::{self, Pattern};
use crate::limits::Budget;
use crate::memory;
use crate::tree::Json;

/// The compiled patterns of one schema.
pub(in crate::json) const PATTERNS_BYTES_MAX: usize = 5 << 20;

/// Patterns by their text in the schema. `None` if unsupported.
type Patterns = IndexMap<String, Option<Pattern>>;

pub(in crate::json) struct Rules {
    /// One for each node of the graph.
    pub(super) nodes: Vec<NodeRules>,
    pub(super) patterns: Patterns,
    /// The steps of applying each subschema once.
    pub(super) steps: usize,
    pub(in crate::json) retained_bytes: usize,
}

pub(super) struct NodeRules {
    /// One for each assertion of the node.
    pub(super) assertions: Vec<Option<Assertion>>,
    pub(super) steps: usize,
    /// Whether the subschema contains a keyword that cannot be fully checked, and so accepts too
    /// much. Keywords that would turn that into rejecting a valid record, like `not`, are relaxed.
    pub(super) is_inexact: bool,
}

impl Rules {
    pub(in crate::json) fn compile(graph: &Graph) -> Result<Self, SchemaError> {
        graph.check_resolved()?;
        let patterns = compile_patterns(graph).ok_or_else(|| {
            let message = "its patterns need too much memory: replace large repetition counts \
                           with maxLength";
            SchemaError::TooLarge(message.to_owned())
        })?;
        let (mut nodes, mut inexact) = (Vec::with_capacity(graph.nodes.len()), Vec::new());
        let mut parents = vec![Vec::new(); graph.nodes.len()];
        for (id, node) in graph.nodes.iter().enumerate() {
            let assertions = node.assertions.iter().map(|it| Assertion::new(node, it.0, &it.1));
            let steps = 1 + node.applicators.len() + node.assertions.len() / 2 + node.weight / 16;
            nodes.push(NodeRules { assertions: assertions.collect(), steps, is_inexact: false });
            for child in node.applicators.iter().flat_map(|it| it.1.ids()) {
                parents[child].push(id);
            }
            if !has_exact_divisor(node) || pattern_sources(node).any(|it| patterns[it].is_none()) {
                inexact.push(id);
            }
        }
        while let Some(id) = inexact.pop() {
            if !std::mem::replace(&mut nodes[id].is_inexact, true) {
                inexact.extend(&parents[id]);
            }
        }
        let weigh = |it: &Option<Assertion>| it.as_ref().map_or(0, Assertion::retained_bytes);
        let retained_bytes = memory::list(&nodes, |it| memory::list(&it.assertions, weigh))
            + memory::map(&patterns, |it| it.as_ref().map_or(0, Pattern::retained_bytes));
        Ok(Self { steps: nodes.iter().map(|it| it.steps).sum(), nodes, patterns, retained_bytes })
    }
}

fn compile_patterns(graph: &Graph) -> Option<Patterns> {
    let (mut patterns, mut budget) = (Patterns::new(), Budget::default());
    let mut room = PATTERNS_BYTES_MAX;
    for source in graph.nodes.iter().flat_map(pattern_sources) {
        if !patterns.contains_key(source) {
            let pattern = pattern::compile(source, &mut budget).ok()?;
            room = room.checked_sub(pattern.as_ref().map_or(0, Pattern::retained_bytes))?;
            patterns.insert(source.to_owned(), pattern);
        }
    }
    Some(patterns)
}

fn pattern_sources(node: &Node) -> impl Iterator<Item = &str> {
    let names = node.members("patternProperties").map(|it| it.0);
    names.chain(node.assertion("pattern").and_then(Json::as_str))
}
