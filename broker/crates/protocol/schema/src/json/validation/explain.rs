//! Reduces the errors of `boon`, which quote the record, to one error that only quotes the schema.

use std::collections::BTreeSet;

use boon::{ErrorKind, InstanceToken, ValidationError};

use crate::error::{DataError, excerpt};
use crate::json::graph::{Graph, NodeId, ROOT};

const PATH_CHARS_MAX: usize = 400;

type Failure<'s, 'v> = ValidationError<'s, 'v>;

pub(super) fn explain(graph: &Graph, error: &Failure<'_, '_>, steps: &mut usize) -> DataError {
    let error = most_specific(error);
    let mut fields = declared_fields(graph, &error.instance_location.tokens, steps);
    let message = match &error.kind {
        ErrorKind::Required { want: missing } | ErrorKind::DependentRequired { missing, .. } => {
            fields.extend(missing.first());
            "the required property is missing".to_owned()
        }
        ErrorKind::Type { got, want } => {
            let names: Vec<_> = want.iter().map(|it| it.to_string()).collect();
            format!("expected {}, found {got}", names.join(" or "))
        }
        ErrorKind::AdditionalProperties { .. } => {
            "the object has a property that the schema does not allow".to_owned()
        }
        ErrorKind::FalseSchema => "the schema allows no such property or item".to_owned(),
        ErrorKind::OneOf(Some(_)) => "the value matches several subschemas of oneOf".to_owned(),
        ErrorKind::Not => "the value matches the subschema of 'not'".to_owned(),
        ErrorKind::PropertyName { .. } => "a property name violates propertyNames".to_owned(),
        ErrorKind::Format { want, .. } => format!("the value does not match '{want}'"),
        other => {
            let keyword = other.keyword_path().map_or("the schema", |it| it.keyword);
            let limit = limit(other).map(|it| format!(" {it}")).unwrap_or_default();
            format!("the value violates {keyword}{limit}")
        }
    };
    DataError { path: fields.join(".").chars().take(PATH_CHARS_MAX).collect(), message }
}

/// The deepest error. Between branches, prefers the one for the type of the value.
fn most_specific<'e, 's, 'v>(error: &'e Failure<'s, 'v>) -> &'e Failure<'s, 'v> {
    use ErrorKind::{AllOf, AnyOf, Group, OneOf, Reference, Schema, Type};
    if !matches!(error.kind, Group | Schema { .. } | Reference { .. } | AllOf | AnyOf | OneOf(_)) {
        return error;
    }
    let rank = |it: &&Failure<'_, '_>| {
        let specificity = match &it.kind {
            Type { want, .. } => u8::from(want.iter().any(|it| it != boon::Type::Null)),
            _ => 2,
        };
        (it.instance_location.tokens.len(), specificity)
    };
    error.causes.iter().rev().map(most_specific).max_by_key(rank).unwrap_or(error)
}

fn limit(kind: &ErrorKind<'_, '_>) -> Option<String> {
    match kind {
        ErrorKind::Pattern { want, .. } => Some(excerpt(want)),
        ErrorKind::MinLength { want, .. }
        | ErrorKind::MaxLength { want, .. }
        | ErrorKind::MinItems { want, .. }
        | ErrorKind::MaxItems { want, .. }
        | ErrorKind::MinProperties { want, .. }
        | ErrorKind::MaxProperties { want, .. } => Some(want.to_string()),
        ErrorKind::Minimum { want, .. }
        | ErrorKind::Maximum { want, .. }
        | ErrorKind::ExclusiveMinimum { want, .. }
        | ErrorKind::ExclusiveMaximum { want, .. }
        | ErrorKind::MultipleOf { want, .. } => Some(want.to_string()),
        _ => None,
    }
}

/// The names in `location` that the schema declares there as properties. Others are record data.
fn declared_fields<'a>(
    graph: &Graph,
    location: &'a [InstanceToken<'_>],
    steps: &mut usize,
) -> Vec<&'a str> {
    const MAP: [&str; 3] = ["patternProperties", "additionalProperties", "unevaluatedProperties"];
    const ARRAY: [&str; 4] = ["prefixItems", "items", "additionalItems", "unevaluatedItems"];
    let (mut fields, mut pending) = (Vec::new(), vec![ROOT]);
    for token in location {
        let mut applied = BTreeSet::<NodeId>::new();
        while let Some(id) = pending.pop() {
            *steps = steps.saturating_sub(1);
            if applied.insert(id) {
                pending.extend(graph[id].in_place());
            }
        }
        let nodes = applied.iter().map(|id| &graph[*id]);
        let mut keywords = &ARRAY[..];
        if let InstanceToken::Prop(name) = token {
            pending.extend(nodes.clone().filter_map(|node| node.member("properties", name)));
            if !pending.is_empty() {
                fields.push(name.as_ref());
                continue;
            }
            keywords = &MAP;
        }
        let applicators = nodes.flat_map(|node| &node.applicators);
        pending.extend(applicators.filter(|it| keywords.contains(&it.0)).flat_map(|it| it.1.ids()));
    }
    fields
}
