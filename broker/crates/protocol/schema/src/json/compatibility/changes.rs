//! The incompatible changes, under Confluent's names.
//!
//! The reader is the new schema in a backward check and the old one in a forward check, so the
//! texts hold for both.

use super::view::PairId;
use crate::compatibility::Incompatibility;
use crate::json::graph::{Keyword, extend_pointer};

pub(super) struct Change {
    kind: &'static str,
    message: &'static str,
    advice: &'static str,
    /// Whether the lenient policy allows the change.
    pub(super) is_lenient: bool,
}

impl Change {
    pub(super) fn at(&self, path: String, detail: &str) -> Incompatibility {
        let lenient = if self.is_lenient { ", or set compatibilityPolicy to LENIENT" } else { "" };
        Incompatibility {
            kind: self.kind,
            path: if path == "#" { path + "/" } else { path },
            message: format!("{}{detail}", self.message),
            advice: format!("{}{lenient}", self.advice),
        }
    }
}

pub(super) enum Finding {
    /// A change, and text to append to its message.
    Change(&'static Change, String),
    /// The findings for a pair of nested subschemas.
    Nested(PairId),
}

impl Finding {
    pub(super) fn between(change: &'static Change, reader: &str, writer: &str) -> Self {
        Self::Change(change, format!(" (reader: {reader:.60}, writer: {writer:.60})"))
    }
}

/// The location of a finding within its subschema.
#[derive(Clone, Copy)]
pub(super) enum Step<'a> {
    Here,
    Keyword(Keyword),
    Member(Keyword, &'a str),
    Item(Keyword, usize),
}

impl Step<'_> {
    pub(super) fn extend(self, path: &str) -> String {
        match self {
            Self::Here => path.to_owned(),
            Self::Keyword(keyword) => extend_pointer(path, keyword),
            Self::Member(keyword, name) => extend_pointer(&extend_pointer(path, keyword), name),
            Self::Item(keyword, index) => Step::Member(keyword, &index.to_string()).extend(path),
        }
    }
}

macro_rules! changes {
    (is_lenient: $lenient:literal; $($($kind:ident)|+ => $message:literal, $advice:literal;)*) => {
        $($(pub(super) const $kind: &Change = &Change {
            kind: stringify!($kind),
            message: $message,
            advice: $advice,
            is_lenient: $lenient,
        };)+)*
    };
}

changes! {
    is_lenient: true;
    OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL
    | REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL =>
        "only the reader declares this property, and the writer's object is open, so its records \
         may hold any value under that name",
        "use \"additionalProperties\": false from the first version on";
    PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL =>
        "only the writer declares this property, and the reader allows no additional properties",
        "declare the property in both schemas";
    ADDITIONAL_PROPERTIES_REMOVED | ADDITIONAL_PROPERTIES_NARROWED
    | UNEVALUATED_PROPERTIES_REMOVED | UNEVALUATED_PROPERTIES_NARROWED =>
        "the reader rejects undeclared properties that the writer allows",
        "leave this keyword unchanged";
}

changes! {
    is_lenient: false;
    TYPE_CHANGED | TYPE_NARROWED =>
        "the reader's type does not include the writer's",
        "keep the type, or use a property with another name";
    MAX_LENGTH_ADDED | MAX_LENGTH_DECREASED | MIN_LENGTH_ADDED | MIN_LENGTH_INCREASED
    | MAXIMUM_ADDED | MAXIMUM_DECREASED | MINIMUM_ADDED | MINIMUM_INCREASED
    | EXCLUSIVE_MAXIMUM_ADDED | EXCLUSIVE_MAXIMUM_DECREASED
    | EXCLUSIVE_MINIMUM_ADDED | EXCLUSIVE_MINIMUM_INCREASED
    | MAX_ITEMS_ADDED | MAX_ITEMS_DECREASED | MIN_ITEMS_ADDED | MIN_ITEMS_INCREASED
    | MAX_CONTAINS_ADDED | MAX_CONTAINS_DECREASED | MIN_CONTAINS_ADDED | MIN_CONTAINS_INCREASED
    | MAX_PROPERTIES_ADDED | MAX_PROPERTIES_DECREASED
    | MIN_PROPERTIES_ADDED | MIN_PROPERTIES_INCREASED =>
        "the reader's limit is stricter than the writer's",
        "leave the limit unchanged";
    MULTIPLE_OF_ADDED | MULTIPLE_OF_EXPANDED | MULTIPLE_OF_CHANGED =>
        "the reader rejects numbers that the writer allows",
        "make the writer's multipleOf a multiple of the reader's";
    PATTERN_ADDED | PATTERN_CHANGED =>
        "the reader has a pattern that the writer does not have",
        "leave the pattern unchanged";
    ENUM_ARRAY_NARROWED | ENUM_ARRAY_CHANGED =>
        "the reader rejects the writer's value ",
        "allow the value in both schemas or in neither";
    REQUIRED_ATTRIBUTE_ADDED | REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL
    | REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL =>
        "the reader requires this property, but the writer may omit it",
        "leave 'required' unchanged, or give the reader's property a default";
    PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL
    | PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL =>
        "only one schema declares this property, and the other allows different values for it",
        "give it the schema of the matching patternProperties or additionalProperties";
    DEPENDENCY_ARRAY_ADDED | DEPENDENCY_ARRAY_EXTENDED | DEPENDENCY_ARRAY_CHANGED
    | DEPENDENCY_SCHEMA_ADDED =>
        "the reader has a dependency for this property that the writer does not have",
        "leave the dependency unchanged";
    SCHEMA_ADDED | UNIQUE_ITEMS_ADDED | ADDITIONAL_ITEMS_REMOVED | ADDITIONAL_ITEMS_NARROWED
    | UNEVALUATED_ITEMS_REMOVED | UNEVALUATED_ITEMS_NARROWED =>
        "the reader rejects items that the writer allows",
        "leave this keyword unchanged";
    ITEM_ADDED_TO_OPEN_CONTENT_MODEL | ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL
    | ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL
    | ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL =>
        "the reader rejects values that the writer allows at this position",
        "keep the length of the tuple";
    COMBINED_TYPE_CHANGED =>
        "the schemas combine their subschemas differently",
        "keep allOf, anyOf or oneOf as it was";
    PRODUCT_TYPE_EXTENDED =>
        "the reader combines more conditions than the writer",
        "keep the same conditions in both schemas";
    SUM_TYPE_NARROWED =>
        "the reader has fewer alternatives than the writer",
        "list each of the writer's alternatives in the reader";
    COMBINED_TYPE_SUBSCHEMAS_CHANGED =>
        "a subschema has no compatible counterpart in the other schema",
        "change each subschema compatibly";
    NOT_TYPE_EXTENDED =>
        "the reader excludes values that the writer allows",
        "leave 'not' unchanged";
}
