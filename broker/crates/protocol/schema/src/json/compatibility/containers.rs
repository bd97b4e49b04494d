//! Compares the properties of objects and the items of arrays.

use std::collections::hash_map::Entry;

use super::assertions::names;
use super::changes::*;
use super::view::{Pair, Shape, View};
use super::{Checked, Comparison};
use crate::json::graph::Keyword;
use crate::json::pattern::{self, Scratch};

/// The keywords for undeclared members in order of precedence, each with the changes when the
/// reader forbids or restricts such members.
type Fallbacks = [(Keyword, &'static Change, &'static Change); 2];

const PROPERTIES: Fallbacks = [
    ("additionalProperties", ADDITIONAL_PROPERTIES_REMOVED, ADDITIONAL_PROPERTIES_NARROWED),
    ("unevaluatedProperties", UNEVALUATED_PROPERTIES_REMOVED, UNEVALUATED_PROPERTIES_NARROWED),
];
const ITEMS: Fallbacks = [
    ("additionalItems", ADDITIONAL_ITEMS_REMOVED, ADDITIONAL_ITEMS_NARROWED),
    ("unevaluatedItems", UNEVALUATED_ITEMS_REMOVED, UNEVALUATED_ITEMS_NARROWED),
];

/// What a schema allows for a property or position that it does not declare.
#[derive(Clone, Copy)]
enum Content<'a> {
    Open,
    Closed,
    Restricted(View<'a>),
}

impl<'a> Content<'a> {
    fn of_keyword(view: View<'a>, keyword: Keyword) -> Self {
        let Some(child) = view.child(keyword) else { return Self::Open };
        match child.shape {
            // Confluent distinguishes `true` from `{}`, except in the unevaluated keywords.
            Shape::Any if child.node().literal.is_some() || keyword.starts_with("unevaluated") => {
                Self::Open
            }
            Shape::Never => Self::Closed,
            _ => Self::Restricted(child),
        }
    }

    fn of(view: View<'a>, [additional, unevaluated]: &Fallbacks) -> Self {
        match Self::of_keyword(view, additional.0) {
            Self::Open => Self::of_keyword(view, unevaluated.0),
            other => other,
        }
    }
}

impl<'a> Comparison<'a> {
    pub(super) fn compare_objects(&mut self, pair: Pair<'a>) -> Checked {
        let Pair { reader, writer } = pair;
        let [required, guaranteed] =
            [reader, writer].map(|it| names(it.node().assertion("required")));
        for (name, id) in reader.node().members("properties") {
            let (is_required, has_default) = (required.contains(name), reader.has_default(id));
            let Some(written) = writer.node().member("properties", name) else {
                let property = Property { name, view: reader.at(id), is_required, has_default };
                self.check_added_property(&property, writer)?;
                continue;
            };
            if is_required && !has_default && !guaranteed.contains(name) {
                self.add(Step::Member("required", name), REQUIRED_ATTRIBUTE_ADDED);
            }
            let nested = Pair { reader: reader.at(id), writer: writer.at(written) };
            self.descend(Step::Member("properties", name), nested)?;
        }
        self.check_removed_properties(pair)?;
        self.compare_dependent_schemas(pair)?;
        self.compare_fallbacks(pair, &PROPERTIES)
    }

    pub(super) fn compare_arrays(&mut self, pair: Pair<'a>) -> Checked {
        let step = Step::Keyword("items");
        match (pair.reader.child("items"), pair.writer.child("items")) {
            (Some(reader), Some(writer)) => self.descend(step, Pair { reader, writer })?,
            (Some(_), None) => self.add(step, SCHEMA_ADDED),
            (None, _) => {}
        }
        self.compare_tuples(pair)?;
        self.compare_fallbacks(pair, &ITEMS)
    }

    fn check_added_property(&mut self, property: &Property<'a>, writer: View<'a>) -> Checked {
        let Property { name, view: reader, is_required, has_default } = *property;
        let step = Step::Member("properties", name);
        let content = self.content_for(writer, name)?;
        if let Content::Restricted(writer) = content {
            let change = PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL;
            self.check_covered(step, Pair { reader, writer }, change)?;
        }
        let change = match (content, is_required, has_default) {
            (Content::Open, ..) if reader.shape == Shape::Any => return Ok(()),
            (Content::Open, false, _) => OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL,
            (Content::Open, _, true) => REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL,
            (Content::Open, ..) => REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL,
            (_, true, false) => REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL,
            _ => return Ok(()),
        };
        self.add(step, change);
        Ok(())
    }

    fn check_removed_properties(&mut self, pair: Pair<'a>) -> Checked {
        for (name, id) in pair.writer.node().members("properties") {
            if pair.reader.node().member("properties", name).is_some() {
                continue;
            }
            let (step, writer) = (Step::Member("properties", name), pair.writer.at(id));
            match self.content_for(pair.reader, name)? {
                Content::Closed if writer.shape != Shape::Never => {
                    self.add(step, PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL);
                }
                Content::Restricted(reader) => {
                    let change = PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL;
                    self.check_covered(step, Pair { reader, writer }, change)?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn compare_dependent_schemas(&mut self, Pair { reader, writer }: Pair<'a>) -> Checked {
        for (name, id) in reader.node().members("dependentSchemas") {
            let step = Step::Member("dependencies", name);
            match writer.node().member("dependentSchemas", name).map(|id| writer.at(id)) {
                Some(writer) => self.descend(step, Pair { reader: reader.at(id), writer })?,
                None => self.add(step, DEPENDENCY_SCHEMA_ADDED),
            }
        }
        Ok(())
    }

    fn compare_tuples(&mut self, pair: Pair<'a>) -> Checked {
        let [read, written] = [pair.reader, pair.writer].map(|it| it.node().list("prefixItems"));
        for index in 0..read.len().max(written.len()) {
            let step = Step::Item("items", index);
            let [reader, writer] =
                [(pair.reader, read), (pair.writer, written)].map(|(view, ids)| {
                    let declared = ids.get(index).map(|id| Content::Restricted(view.at(*id)));
                    declared.unwrap_or_else(|| Content::of(view, &ITEMS))
                });
            match (reader, writer) {
                (Content::Restricted(reader), Content::Restricted(writer)) => {
                    let nested = Pair { reader, writer };
                    if index >= written.len() {
                        let change = ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL;
                        self.check_covered(step, nested, change)?;
                    } else if index >= read.len() {
                        let change = ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL;
                        self.check_covered(step, nested, change)?;
                    } else {
                        self.descend(step, nested)?;
                    }
                }
                (Content::Restricted(reader), Content::Open) if reader.shape != Shape::Any => {
                    self.add(step, ITEM_ADDED_TO_OPEN_CONTENT_MODEL);
                }
                (Content::Closed, Content::Restricted(writer)) if writer.shape != Shape::Never => {
                    self.add(step, ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL);
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn compare_fallbacks(&mut self, pair: Pair<'a>, fallbacks: &Fallbacks) -> Checked {
        for &(keyword, forbidden, restricted) in fallbacks {
            let step = Step::Keyword(keyword);
            match [pair.reader, pair.writer].map(|view| Content::of_keyword(view, keyword)) {
                [Content::Open, _] | [_, Content::Closed] => {}
                [Content::Closed, _] => self.add(step, forbidden),
                [_, Content::Open] => self.add(step, restricted),
                [Content::Restricted(reader), Content::Restricted(writer)] => {
                    self.descend(step, Pair { reader, writer })?;
                }
            }
        }
        Ok(())
    }

    fn check_covered(
        &mut self,
        step: Step<'a>,
        pair: Pair<'a>,
        change: &'static Change,
    ) -> Checked {
        if !self.accepts(pair)? {
            self.descend(step, pair)?;
            self.add(step, change);
        }
        Ok(())
    }

    fn content_for(&mut self, object: View<'a>, name: &str) -> Checked<Content<'a>> {
        let mut content = Content::of(object, &PROPERTIES);
        for (source, id) in object.node().members("patternProperties") {
            let pattern = match self.patterns.entry(source) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => entry.insert(pattern::compile(source, &mut self.budget)?),
            };
            let (scratch, left) = (&mut Scratch::default(), self.budget.left());
            let (found, steps) = pattern.as_ref().map(|it| it.search(name, scratch, left)).unzip();
            self.budget.spend(source.len() / 64 + steps.unwrap_or(1))?;
            // An unsupported pattern might match.
            if found != Some(false) {
                return Ok(Content::Restricted(object.at(id)));
            }
            // For Confluent, an object with patterns is not open.
            if matches!(content, Content::Open) {
                content = Content::Closed;
            }
        }
        Ok(content)
    }
}

/// A property that only the reader declares.
struct Property<'a> {
    name: &'a str,
    view: View<'a>,
    is_required: bool,
    has_default: bool,
}
