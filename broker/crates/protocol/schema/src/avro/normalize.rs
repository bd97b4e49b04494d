//! Confluent's normalization: sorted properties and aliases, and defaults in their field's type.

use super::logical::{DecimalType, TemporalType};
use super::model::{Kind, Model, Type, TypeId};
use crate::error::SchemaError;
use crate::limits::Budget;
use crate::tree::{Json, Number, Object};

pub(super) fn normalize(model: &Model) -> Result<Model, SchemaError> {
    let (mut normalized, mut budget) = (model.clone(), Budget::default());
    for schema in &mut normalized.types {
        let leading = logical_type_keys(schema);
        sort(&mut schema.properties, leading);
        if let Some(named) = &mut schema.named {
            named.is_error = false;
            named.doc.take_if(|doc| doc.is_empty());
            named.aliases.sort();
        }
        let Kind::Record(fields) = &mut schema.kind else { continue };
        for field in fields.values_mut() {
            sort(&mut field.properties, &[]);
            field.aliases.sort();
            let Some(default) = &mut field.default else { continue };
            default.sort_keys();
            if !convert(model, field.type_id, default, &mut budget)? {
                field.default = None;
            }
        }
    }
    Ok(normalized)
}

fn sort(properties: &mut Object, leading: &[&str]) {
    let rank = |key: &str| leading.iter().position(|it| *it == key).unwrap_or(leading.len());
    properties.sort_by(|a, _, b, _| {
        rank(a).cmp(&rank(b)).then_with(|| a.encode_utf16().cmp(b.encode_utf16()))
    });
    properties.values_mut().for_each(Json::sort_keys);
}

/// The attributes of a valid logical type, which precede all other properties.
fn logical_type_keys(schema: &Type) -> &'static [&'static str] {
    let is_other = matches!(
        (schema.logical_type().unwrap_or(""), &schema.kind),
        ("big-decimal", Kind::Bytes)
            | ("duration", Kind::Fixed(12))
            | ("uuid", Kind::String | Kind::Fixed(16))
    );
    match DecimalType::of(schema).map(|it| it.scale) {
        Some(0) => &["logicalType", "precision"],
        Some(_) => &["logicalType", "precision", "scale"],
        None if is_other || TemporalType::of(schema).is_some() => &["logicalType"],
        None => &[],
    }
}

/// Converts the numbers of a default to their declared type, like Java's `Field.defaultVal`.
/// Returns false for a value of the wrong type, which Confluent drops.
fn convert(
    model: &Model,
    id: TypeId,
    value: &mut Json,
    budget: &mut Budget,
) -> Result<bool, SchemaError> {
    budget.spend(1)?;
    match (&model[id].kind, &mut *value) {
        (_, Json::Null | Json::Bool(_)) => {}
        (Kind::Union(branches), value) => {
            for branch in branches {
                if convert(model, *branch, value, budget)? {
                    return Ok(true);
                }
            }
            return Ok(false);
        }
        (Kind::Int | Kind::Long, value) => return Ok(value.as_i64().is_some()),
        (Kind::Float, Json::Number(number)) => *value = (double(number) as f32).into(),
        (Kind::Double, Json::Number(number)) => *value = double(number).into(),
        (Kind::Array(id), Json::Array(items)) => {
            for item in items {
                convert(model, *id, item, budget)?;
            }
        }
        (Kind::Map(id), Json::Object(members)) => {
            for member in members.values_mut() {
                convert(model, *id, member, budget)?;
            }
        }
        (Kind::Record(fields), Json::Object(members)) => {
            for (name, member) in members {
                if let Some(field) = fields.get(name) {
                    convert(model, field.type_id, member, budget)?;
                }
            }
        }
        (kind, value) => return Ok(kind.has_json_type_of(value)),
    }
    Ok(true)
}

/// Jackson reads `-0` as an integer, which has no sign.
fn double(number: &Number) -> f64 {
    number.as_i64().map_or_else(|| number.as_f64(), |integer| integer as f64)
}
