//! Compares the keywords that have no subschemas.

use std::collections::HashSet;

use super::Comparison;
use super::changes::*;
use super::view::{Pair, Shape};
use crate::error::excerpt;
use crate::json::decimal::Decimal;
use crate::json::graph::{Keyword, Node, Type};
use crate::tree::{Json, Number};

/// A keyword, and the changes when the reader adds it or makes it stricter.
type Limit = (Keyword, &'static Change, &'static Change);

/// Upper limits, each with its lower limit.
fn limits(of: Type) -> &'static [[Limit; 2]] {
    match of {
        Type::Null | Type::Boolean => &[],
        Type::String => &[[
            ("maxLength", MAX_LENGTH_ADDED, MAX_LENGTH_DECREASED),
            ("minLength", MIN_LENGTH_ADDED, MIN_LENGTH_INCREASED),
        ]],
        Type::Integer | Type::Number => &[
            [
                ("maximum", MAXIMUM_ADDED, MAXIMUM_DECREASED),
                ("minimum", MINIMUM_ADDED, MINIMUM_INCREASED),
            ],
            [
                ("exclusiveMaximum", EXCLUSIVE_MAXIMUM_ADDED, EXCLUSIVE_MAXIMUM_DECREASED),
                ("exclusiveMinimum", EXCLUSIVE_MINIMUM_ADDED, EXCLUSIVE_MINIMUM_INCREASED),
            ],
        ],
        Type::Array => &[
            [
                ("maxItems", MAX_ITEMS_ADDED, MAX_ITEMS_DECREASED),
                ("minItems", MIN_ITEMS_ADDED, MIN_ITEMS_INCREASED),
            ],
            [
                ("maxContains", MAX_CONTAINS_ADDED, MAX_CONTAINS_DECREASED),
                ("minContains", MIN_CONTAINS_ADDED, MIN_CONTAINS_INCREASED),
            ],
        ],
        Type::Object => &[[
            ("maxProperties", MAX_PROPERTIES_ADDED, MAX_PROPERTIES_DECREASED),
            ("minProperties", MIN_PROPERTIES_ADDED, MIN_PROPERTIES_INCREASED),
        ]],
    }
}

impl<'a> Comparison<'a> {
    pub(super) fn compare_assertions(&mut self, pair: Pair<'a>) {
        let (reader, writer) = (pair.reader.node(), pair.writer.node());
        match pair.reader.shape {
            Shape::Enum => self.compare_values("enum", reader, writer),
            Shape::Const => self.compare_values("const", reader, writer),
            Shape::Typed(Type::Integer | Type::Number) => self.compare_numbers(pair),
            Shape::Typed(Type::Object) => self.compare_dependent_names(reader, writer),
            Shape::Typed(Type::String) => {
                let step = Step::Keyword("pattern");
                match (reader.assertion("pattern"), writer.assertion("pattern")) {
                    (Some(_), None) => self.add(step, PATTERN_ADDED),
                    (Some(read), Some(written)) if read != written => {
                        self.add(step, PATTERN_CHANGED);
                    }
                    _ => {}
                }
            }
            Shape::Typed(Type::Array)
                if reader.is_set("uniqueItems") && !writer.is_set("uniqueItems") =>
            {
                self.add(Step::Keyword("uniqueItems"), UNIQUE_ITEMS_ADDED);
            }
            _ => {}
        }
        if let Shape::Typed(of) = pair.reader.shape {
            for [upper, lower] in limits(of) {
                self.compare_limit(pair, *upper, |read, written| read < written);
                self.compare_limit(pair, *lower, |read, written| read > written);
            }
        }
    }

    fn compare_limit(&mut self, pair: Pair<'a>, limit: Limit, is_stricter: fn(f64, f64) -> bool) {
        let (keyword, added, tightened) = limit;
        let Some(read) = pair.reader.node().number(keyword) else { return };
        let (change, written) = match pair.writer.node().number(keyword) {
            None => (added, "none"),
            Some(it) if is_stricter(read.as_f64(), it.as_f64()) => (tightened, it.as_str()),
            Some(_) => return,
        };
        let finding = Finding::between(change, read.as_str(), written);
        self.findings.push((Step::Keyword(keyword), finding));
    }

    fn compare_numbers(&mut self, Pair { reader, writer }: Pair<'a>) {
        if reader.shape == Shape::Typed(Type::Integer) && writer.shape != reader.shape {
            self.findings.push((Step::Here, Finding::between(TYPE_NARROWED, "integer", "number")));
        }
        let divisor = |node: &Node| Decimal::new(node.number("multipleOf")?.as_f64());
        let Some(read) = divisor(reader.node()) else { return };
        let change = match divisor(writer.node()) {
            None => MULTIPLE_OF_ADDED,
            Some(written) if written == read || written.is_multiple_of(read) => return,
            Some(written) if read.is_multiple_of(written) => MULTIPLE_OF_EXPANDED,
            Some(_) => MULTIPLE_OF_CHANGED,
        };
        self.add(Step::Keyword("multipleOf"), change);
    }

    fn compare_values(&mut self, keyword: Keyword, reader: &Node, writer: &Node) {
        let [read, written] = [reader, writer].map(|node| match node.assertion(keyword) {
            Some(Json::Array(values)) if keyword == "enum" => values.iter().map(identity).collect(),
            value => value.into_iter().map(identity).collect::<HashSet<_>>(),
        });
        let Some(lost) = written.difference(&read).min() else { return };
        let change =
            if read.is_subset(&written) { ENUM_ARRAY_NARROWED } else { ENUM_ARRAY_CHANGED };
        let finding = Finding::Change(change, excerpt(lost.trim_matches('"')));
        self.findings.push((Step::Keyword(keyword), finding));
    }

    fn compare_dependent_names(&mut self, reader: &'a Node, writer: &Node) {
        let Some(Json::Object(dependencies)) = reader.assertion("dependentRequired") else {
            return;
        };
        for (name, read) in dependencies {
            let read = names(Some(read));
            let change =
                match names(writer.assertion("dependentRequired").and_then(|it| it.get(name))) {
                    written if read.is_subset(&written) => continue,
                    written if written.is_empty() => DEPENDENCY_ARRAY_ADDED,
                    written if written.is_subset(&read) => DEPENDENCY_ARRAY_EXTENDED,
                    _ => DEPENDENCY_ARRAY_CHANGED,
                };
            self.add(Step::Member("dependencies", name), change);
        }
    }
}

pub(super) fn names(list: Option<&Json>) -> HashSet<&str> {
    list.and_then(Json::as_array).into_iter().flatten().filter_map(Json::as_str).collect()
}

/// A text that is independent of the order of members and of the notation of a fraction.
fn identity(value: &Json) -> String {
    if let Some(fraction) = value.as_number().filter(|it| !it.is_integer()).map(Number::as_f64) {
        return fraction.to_string();
    }
    let mut sorted = value.clone();
    sorted.sort_keys();
    sorted.to_string()
}
