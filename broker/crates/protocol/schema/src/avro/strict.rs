//! Rules that only new schemas must follow: ASCII names, valid namespaces and valid defaults.

use super::model::{Kind, Model, TypeId};
use super::name::{check_identifier, invalid_identifier};
use crate::error::{SchemaError, excerpt};
use crate::limits::{Budget, DATA_DEPTH_MAX};
use crate::tree::Json;

pub(super) fn check(model: &Model) -> Result<(), SchemaError> {
    let mut defaults = Defaults { model, budget: Budget::default() };
    for schema in &model.types[model.first_own..] {
        schema.label().split('.').try_for_each(check_ascii)?;
        if let Kind::Enum { symbols, .. } = &schema.kind {
            symbols.iter().try_for_each(|symbol| check_ascii(symbol))?;
        }
        let Kind::Record(fields) = &schema.kind else { continue };
        for (name, field) in fields {
            check_ascii(name)?;
            if let Some(default) = &field.default
                && !defaults.is_valid(field.type_id, default, 0)?
            {
                return Err(SchemaError::Invalid(format!(
                    "the default of {}.{name} does not match its type {}: change one of them",
                    schema.label(),
                    excerpt(model[field.type_id].label()),
                )));
            }
        }
    }
    Ok(())
}

fn check_ascii(name: &str) -> Result<(), SchemaError> {
    if name.is_ascii() { check_identifier(name) } else { Err(invalid_identifier(name)) }
}

struct Defaults<'a> {
    model: &'a Model,
    budget: Budget,
}

impl<'a> Defaults<'a> {
    /// As in Java, any string is a valid enum or fixed default, and any union branch may match.
    fn is_valid(&mut self, id: TypeId, value: &'a Json, depth: usize) -> Result<bool, SchemaError> {
        self.budget.spend(1)?;
        match (&self.model.types[id].kind, value) {
            _ if depth > DATA_DEPTH_MAX => Ok(false),
            (Kind::Int, _) => Ok(value.as_i64().is_some_and(|it| i32::try_from(it).is_ok())),
            (Kind::Long, _) => Ok(value.as_i64().is_some()),
            (Kind::Array(id), Json::Array(items)) => {
                self.are_valid(items.iter().map(|it| (*id, Some(it))), depth)
            }
            (Kind::Map(id), Json::Object(members)) => {
                self.are_valid(members.values().map(|it| (*id, Some(it))), depth)
            }
            (Kind::Record(fields), Json::Object(members)) => {
                let values = fields.iter().map(|(name, field)| {
                    (field.type_id, members.get(name).or(field.default.as_ref()))
                });
                self.are_valid(values, depth)
            }
            (Kind::Union(branches), _) => {
                for branch in branches {
                    if self.is_valid(*branch, value, depth)? {
                        return Ok(true);
                    }
                }
                Ok(false)
            }
            (kind, _) => Ok(kind.has_json_type_of(value)),
        }
    }

    fn are_valid(
        &mut self,
        values: impl Iterator<Item = (TypeId, Option<&'a Json>)>,
        depth: usize,
    ) -> Result<bool, SchemaError> {
        for (id, value) in values {
            if !value.map_or(Ok(false), |value| self.is_valid(id, value, depth + 1))? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
