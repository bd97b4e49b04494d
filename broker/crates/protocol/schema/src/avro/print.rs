//! Prints a schema exactly as Java's `Schema.toString` does. Schema ids depend on this text.

use std::collections::HashSet;

use super::model::{Field, Kind, Model, Named, Type, TypeId};
use crate::error::SchemaError;
use crate::limits::{JSON_DEPTH_MAX, SCHEMA_BYTES_MAX};
use crate::tree::{FloatStyle, Json, Object};

type Printed = Result<Json, SchemaError>;

/// Prints the top-level types of references by name. Fails if the text could not be parsed again.
pub(super) fn canonical(model: &Model) -> Result<String, SchemaError> {
    let defined = model.referenced.iter().copied().collect();
    let json = Printer { model, defined }.schema(model.root, "", 0)?;
    if nesting(&json) > JSON_DEPTH_MAX {
        return Err(too_deep());
    }
    let text = json.to_jackson(FloatStyle::Double);
    if text.len() > SCHEMA_BYTES_MAX {
        return Err(SchemaError::TooLarge(format!(
            "the canonical schema exceeds {SCHEMA_BYTES_MAX} bytes: split it with references"
        )));
    }
    Ok(text)
}

/// Prints a self-contained schema, with all references inlined.
pub(super) fn resolved(model: &Model) -> Result<String, SchemaError> {
    let json = Printer { model, defined: HashSet::new() }.schema(model.root, "", 0)?;
    Ok(json.to_jackson(FloatStyle::Double))
}

struct Printer<'a> {
    model: &'a Model,
    /// Types that are printed by name.
    defined: HashSet<TypeId>,
}

impl Printer<'_> {
    fn schema(&mut self, id: TypeId, namespace: &str, depth: usize) -> Printed {
        if depth > JSON_DEPTH_MAX {
            return Err(too_deep());
        }
        let schema = &self.model.types[id];
        if let Some(named) = &schema.named {
            if self.defined.insert(id) {
                return self.definition(schema, named, namespace, depth);
            }
            return Ok(named.name.relative_to(namespace).into());
        }
        let mut child = |id: &TypeId| self.schema(*id, namespace, depth + 1);
        let mut object = Members::default();
        object.put("type", schema.kind.name());
        match &schema.kind {
            Kind::Union(ids) => {
                return ids.iter().map(child).collect::<Result<_, _>>().map(Json::Array);
            }
            Kind::Array(items) => object.put("items", child(items)?),
            Kind::Map(values) => object.put("values", child(values)?),
            kind if schema.properties.is_empty() => return Ok(kind.name().into()),
            _ => {}
        }
        object.0.extend(schema.properties.clone());
        Ok(Json::Object(object.0))
    }

    fn definition(
        &mut self,
        schema: &Type,
        named: &Named,
        enclosing: &str,
        depth: usize,
    ) -> Printed {
        let namespace = named.name.namespace();
        let mut object = Members::default();
        object.put("type", if named.is_error { "error" } else { schema.kind.name() });
        object.put("name", named.name.simple());
        object.put_some("namespace", (namespace != enclosing).then_some(namespace));
        object.put_some("doc", named.doc.as_deref());
        match &schema.kind {
            Kind::Record(fields) => {
                let mut printed = Vec::new();
                for (name, field) in fields {
                    printed.push(field_json(
                        name,
                        field,
                        self.schema(field.type_id, namespace, depth + 1)?,
                    ));
                }
                object.put("fields", Json::Array(printed));
            }
            Kind::Enum { symbols, default } => {
                object
                    .put("symbols", Json::Array(symbols.iter().cloned().map(Json::from).collect()));
                object.put_some("default", default.as_deref());
            }
            Kind::Fixed(size) => object.put("size", *size),
            _ => {}
        }
        object.0.extend(schema.properties.clone());
        object.put_aliases(named.aliases.iter().map(|alias| alias.relative_to(namespace)));
        Ok(Json::Object(object.0))
    }
}

fn field_json(name: &str, field: &Field, schema: Json) -> Json {
    let mut object = Members::default();
    object.put("name", name);
    object.put("type", schema);
    object.put_some("doc", field.doc.as_deref());
    object.put_some("default", field.default.clone());
    object.put_some("order", field.order);
    object.put_aliases(field.aliases.iter().map(String::as_str));
    object.0.extend(field.properties.clone());
    Json::Object(object.0)
}

#[derive(Default)]
struct Members(Object);

impl Members {
    fn put(&mut self, key: &str, value: impl Into<Json>) {
        self.0.insert(key.to_owned(), value.into());
    }

    fn put_some(&mut self, key: &str, value: Option<impl Into<Json>>) {
        if let Some(value) = value {
            self.put(key, value);
        }
    }

    fn put_aliases<'a>(&mut self, aliases: impl ExactSizeIterator<Item = &'a str>) {
        if aliases.len() > 0 {
            self.put("aliases", Json::Array(aliases.map(Json::from).collect()));
        }
    }
}

fn nesting(json: &Json) -> usize {
    match json {
        Json::Array(items) => 1 + items.iter().map(nesting).max().unwrap_or(0),
        Json::Object(members) => 1 + members.values().map(nesting).max().unwrap_or(0),
        _ => 0,
    }
}

fn too_deep() -> SchemaError {
    SchemaError::TooComplex(format!(
        "the schema is nested more than {JSON_DEPTH_MAX} levels deep: split it with references"
    ))
}
