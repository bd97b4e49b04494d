//! Applies subschemas to the values of one record.

use std::cmp::Ordering;

use indexmap::IndexMap;

use super::assertion::{Assertion, key};
use super::explain::{Cause, Failure};
use super::formats;
use super::rules::Rules;
use super::value::{Members, Value};
use crate::json::decimal::Decimal;
use crate::json::graph::{Graph, Keyword, Node, NodeId, ROOT, Type};
use crate::json::pattern::Scratch;
use crate::tree::{Json, Number};

/// Subschemas that are being evaluated at the same time.
const DEPTH_MAX: usize = 256;
const BYTES_PER_STEP: usize = 64;

type Checked<'a, T = ()> = Result<T, Failure<'a>>;
/// Which items or members of a value were evaluated. Empty unless `unevaluated*` needs to know.
type Marks = [bool];

/// The verdict, and what is left of `steps`.
pub(super) fn evaluate<'a>(
    graph: &'a Graph,
    rules: &'a Rules,
    record: &Value<'_>,
    steps: usize,
) -> (Checked<'a>, usize) {
    let mut evaluator = Evaluator { graph, rules, steps, depth: 0, scratch: Scratch::default() };
    (evaluator.visit(ROOT, record, &mut []), evaluator.steps)
}

struct Evaluator<'a> {
    graph: &'a Graph,
    rules: &'a Rules,
    steps: usize,
    depth: usize,
    scratch: Scratch,
}

/// The keywords that apply to each member of an object.
struct MemberKeywords<'a> {
    names: Option<NodeId>,
    declared: Option<&'a IndexMap<String, NodeId>>,
    patterns: Option<&'a IndexMap<String, NodeId>>,
    additional: Option<NodeId>,
}

impl<'a> Evaluator<'a> {
    /// Changes `marks` only on success.
    fn visit(&mut self, id: NodeId, value: &Value<'_>, marks: &mut Marks) -> Checked<'a> {
        if self.depth == DEPTH_MAX {
            return Err(Cause::TooDeep(DEPTH_MAX).into());
        }
        let id = self.graph.resolve(id);
        let (node, rules) = (&self.graph[id], &self.rules.nodes[id]);
        self.spend(1)?;
        check_type(node, value)?;
        self.spend(rules.steps - 1 + value.as_str().map_or(0, str::len) / BYTES_PER_STEP)?;
        for (assertion, (keyword, argument)) in rules.assertions.iter().zip(&node.assertions) {
            if let Some(assertion) = assertion
                && !self.holds(assertion, argument, value)?
            {
                return Err(Cause::Assertion(keyword, argument).into());
            }
        }
        if node.applicators.is_empty() {
            return Ok(());
        }
        self.depth += 1;
        let result = self.apply(node, value, marks);
        self.depth -= 1;
        result
    }

    fn holds(
        &mut self,
        assertion: &Assertion,
        argument: &'a Json,
        value: &Value<'_>,
    ) -> Checked<'a, bool> {
        Ok(match (assertion, value) {
            (Assertion::Among(keys, longest), _) => {
                key(value, *longest).is_some_and(|it| keys.binary_search(&it).is_ok())
            }
            (Assertion::Bound { of, limit, beyond, is_exclusive }, _) if *of == value.kind() => {
                let size = value.as_str().map_or(value.child_count(), |it| it.chars().count());
                let order = value.as_f64().unwrap_or(size as f64).partial_cmp(limit);
                order != Some(*beyond) && !(*is_exclusive && order == Some(Ordering::Equal))
            }
            (Assertion::Multiple(divisor), _) => {
                value.as_f64().is_none_or(|it| (it / divisor).fract() == 0.0)
            }
            (Assertion::Places(places), _) => {
                value.as_f64().and_then(Decimal::new).is_none_or(|it| -it.exponent <= *places)
            }
            (Assertion::Format(position), Value::String(text)) => formats::matches(*position, text),
            (Assertion::Pattern, Value::String(text)) => {
                self.search(argument.as_str().unwrap_or_default(), text)? != Some(false)
            }
            (Assertion::Unique, Value::Array(items)) => {
                let mut keys = Vec::from_iter(items.iter().filter_map(|it| key(it, usize::MAX)));
                self.spend(keys.iter().map(|it| 1 + it.len() / 16).sum())?;
                keys.sort_unstable();
                keys.windows(2).all(|pair| pair[0] != pair[1])
            }
            (Assertion::Required, Value::Object(_)) => require(argument, value).map(|()| true)?,
            (Assertion::DependentRequired, Value::Object(_)) => {
                let all = argument.as_object().into_iter().flatten();
                all.filter(|it| value.has(it.0)).try_for_each(|it| require(it.1, value))?;
                true
            }
            _ => true,
        })
    }

    fn apply(&mut self, node: &'a Node, value: &Value<'_>, outer: &mut Marks) -> Checked<'a> {
        let count = value.child_count();
        self.spend(count / 2)?;
        let rest = node.child(if value.kind() == Type::Array {
            "unevaluatedItems"
        } else {
            "unevaluatedProperties"
        });
        let mut marks = vec![false; if rest.is_some() { count } else { outer.len() }];
        match value {
            Value::Array(items) => self.items(node, items, &mut marks)?,
            Value::Object(members) => self.members(node, members, &mut marks)?,
            _ => {}
        }
        for (keyword, _) in &node.applicators {
            self.in_place(node, keyword, value, &mut marks)?;
        }
        if let Some(id) = rest.filter(|_| !node.in_place().any(|id| self.is_inexact(id))) {
            let members = value.members().iter().map(|it| &it.1);
            let children = value.items().iter().chain(members);
            for (child, _) in children.zip(&marks).filter(|it| !it.1) {
                self.child(id, child, None)?;
            }
        }
        for (outer, mark) in outer.iter_mut().zip(marks) {
            *outer |= mark || rest.is_some();
        }
        Ok(())
    }

    fn in_place(
        &mut self,
        node: &'a Node,
        keyword: Keyword,
        value: &Value<'_>,
        marks: &mut Marks,
    ) -> Checked<'a> {
        match (keyword, node.child(keyword)) {
            ("$ref", Some(id)) => self.visit(id, value, marks),
            ("allOf", _) => {
                node.list(keyword).iter().try_for_each(|id| self.visit(*id, value, marks))
            }
            ("anyOf" | "oneOf", _) => {
                let ids = node.list(keyword);
                let is_exclusive = keyword == "oneOf" && !ids.iter().any(|id| self.is_inexact(*id));
                self.alternatives(ids, is_exclusive, value, marks)
            }
            ("not", Some(id)) if !self.is_inexact(id) => ensure(
                !self.accepts(id, value, &mut [])?,
                "the value matches the subschema of 'not'",
            ),
            ("if", Some(id)) if !self.is_inexact(id) => {
                let branch = if self.accepts(id, value, marks)? { "then" } else { "else" };
                node.child(branch).map_or(Ok(()), |id| self.visit(id, value, marks))
            }
            ("dependentSchemas", _) => {
                let mut present = node.members(keyword).filter(|it| value.has(it.0));
                present.try_for_each(|(_, id)| self.visit(id, value, marks))
            }
            _ => Ok(()),
        }
    }

    fn alternatives(
        &mut self,
        ids: &[NodeId],
        is_exclusive: bool,
        value: &Value<'_>,
        marks: &mut Marks,
    ) -> Checked<'a> {
        let (mut is_matched, mut closest) = (false, None::<Failure<'a>>);
        for id in ids {
            match self.visit(*id, value, marks) {
                Ok(()) if !is_exclusive && marks.is_empty() => return Ok(()),
                Ok(()) if is_exclusive && is_matched => {
                    return Err(
                        Cause::Other("the value matches several subschemas of oneOf").into()
                    );
                }
                Ok(()) => is_matched = true,
                Err(failure) if failure.is_limit() => return Err(failure),
                Err(failure) => {
                    closest = closest.filter(|it| it.rank() >= failure.rank()).or(Some(failure));
                }
            }
        }
        closest.filter(|_| !is_matched).map_or(Ok(()), Err)
    }

    fn items(&mut self, node: &'a Node, items: &[Value<'_>], marks: &mut Marks) -> Checked<'a> {
        let prefix = node.list("prefixItems");
        let has_prefix = node.children("prefixItems").is_some();
        let rest = node.child(if has_prefix { "additionalItems" } else { "items" });
        for (index, item) in items.iter().enumerate() {
            let Some(id) = prefix.get(index).copied().or(rest) else { break };
            self.child(id, item, None)?;
            mark(marks, index);
        }
        let Some(id) = node.child("contains") else { return Ok(()) };
        let mut count = 0.0;
        for (index, item) in items.iter().enumerate() {
            if self.accepts(id, item, &mut [])? {
                count += 1.0;
                mark(marks, index);
            }
        }
        let limit = |keyword| node.number(keyword).map(Number::as_f64);
        ensure(count >= limit("minContains").unwrap_or(1.0), "too few items match 'contains'")?;
        let most = limit("maxContains").filter(|_| !self.is_inexact(id));
        ensure(most.is_none_or(|most| count <= most), "the value violates maxContains")
    }

    /// Checks scalars first, so that a wrong tag ends an alternative before it recurses.
    fn members(&mut self, node: &'a Node, members: &Members<'_>, marks: &mut Marks) -> Checked<'a> {
        let keywords = MemberKeywords {
            names: node.child("propertyNames"),
            declared: node.map("properties"),
            patterns: node.map("patternProperties"),
            additional: node.child("additionalProperties"),
        };
        for is_nested in [false, true] {
            for (index, (name, value)) in members.iter().enumerate() {
                if is_nested == (value.child_count() > 0) && self.member(&keywords, name, value)? {
                    mark(marks, index);
                }
            }
        }
        Ok(())
    }

    /// Whether a subschema applies to the member's value.
    fn member(
        &mut self,
        keywords: &MemberKeywords<'a>,
        name: &str,
        value: &Value<'_>,
    ) -> Checked<'a, bool> {
        self.spend(name.len() / BYTES_PER_STEP)?;
        if let Some(id) = keywords.names {
            ensure(
                self.accepts(id, &Value::String(name.into()), &mut [])?,
                "a property name violates propertyNames",
            )?;
        }
        let declared = keywords.declared.and_then(|it| it.get_key_value(name));
        let field = declared.map(|it| it.0.as_str());
        if let Some((_, id)) = declared {
            self.child(*id, value, field)?;
        }
        let mut is_matched = declared.is_some();
        for (source, &id) in keywords.patterns.into_iter().flatten() {
            let found = self.search(source, name)?;
            // An unsupported pattern might match, so the property does not count as additional.
            is_matched |= found != Some(false);
            if found == Some(true) {
                self.child(id, value, field)?;
            }
        }
        let Some(id) = keywords.additional.filter(|_| !is_matched) else {
            return Ok(is_matched);
        };
        let is_open = self.graph[id].literal != Some(false);
        ensure(is_open, "the object has a property that the schema does not allow")?;
        self.child(id, value, None).map(|()| true)
    }

    fn child(&mut self, id: NodeId, value: &Value<'_>, field: Option<&'a str>) -> Checked<'a> {
        self.visit(id, value, &mut []).map_err(|failure| failure.within(field))
    }

    /// Fails only at a limit.
    fn accepts(&mut self, id: NodeId, value: &Value<'_>, marks: &mut Marks) -> Checked<'a, bool> {
        match self.visit(id, value, marks) {
            Err(failure) if failure.is_limit() => Err(failure),
            verdict => Ok(verdict.is_ok()),
        }
    }

    /// `None` if the pattern is unsupported.
    fn search(&mut self, source: &str, text: &str) -> Checked<'a, Option<bool>> {
        let pattern = self.rules.patterns.get(source).and_then(Option::as_ref);
        let (found, steps) =
            pattern.map(|it| it.search(text, &mut self.scratch, self.steps)).unzip();
        self.spend(source.len() / BYTES_PER_STEP + steps.unwrap_or(1)).map(|()| found)
    }

    fn is_inexact(&self, id: NodeId) -> bool {
        self.rules.nodes[id].is_inexact
    }

    fn spend(&mut self, steps: usize) -> Checked<'a> {
        let left = self.steps.checked_sub(steps);
        self.steps = left.unwrap_or(0);
        left.map(drop).ok_or_else(|| Cause::OutOfSteps.into())
    }
}

fn check_type<'a>(node: &'a Node, value: &Value<'_>) -> Checked<'a> {
    ensure(node.literal != Some(false), "the schema allows no such property or item")?;
    let (types, found) = (&node.types, value.kind());
    let is_integer = || value.as_f64().is_some_and(|it| it.fract() == 0.0);
    if types.is_empty() || types.contains(&found) || types.contains(&Type::Integer) && is_integer()
    {
        return Ok(());
    }
    Err(Cause::Type(types, found).into())
}

fn require<'a>(names: &'a Json, value: &Value<'_>) -> Checked<'a> {
    let mut names = names.as_array().into_iter().flatten().filter_map(Json::as_str);
    names.find(|it| !value.has(it)).map_or(Ok(()), |it| Err(Cause::Missing(it).into()))
}

fn ensure(is_valid: bool, message: &'static str) -> Checked<'static> {
    if is_valid { Ok(()) } else { Err(Cause::Other(message).into()) }
}

fn mark(marks: &mut Marks, index: usize) {
    if let Some(mark) = marks.get_mut(index) {
        *mark = true;
    }
}
