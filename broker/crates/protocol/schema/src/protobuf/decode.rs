//! Converts a payload to the proto3 JSON mapping.
//!
//! prost-reflect's serializer unpacks `Any` values without a limit, and fails on an empty `Any` and
//! on many field masks, so it only prints the other well-known types.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use prost_reflect::prost_types::{Any, FieldMask};
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, ReflectMessage, Value};
use serde::Serialize;

use super::names::camel_case;
use super::typed::is_ambiguous_decimal;
use super::validate::{Layout, Layouts};
use crate::error::DataError;
use crate::limits::DECODED_BYTES_MAX;
use crate::tree::{Json, Object};

/// The types of `google.protobuf` with a JSON form of their own.
const SPECIAL: [&str; 17] = [
    "Any",
    "BoolValue",
    "BytesValue",
    "DoubleValue",
    "Duration",
    "Empty",
    "FieldMask",
    "FloatValue",
    "Int32Value",
    "Int64Value",
    "ListValue",
    "StringValue",
    "Struct",
    "Timestamp",
    "UInt32Value",
    "UInt64Value",
    "Value",
];

/// Selects the name of a field in JSON.
type FieldName = fn(&FieldDescriptor) -> &str;
type Result<T> = std::result::Result<T, DataError>;

/// Includes fields at their default value, as Confluent's REST Proxy does.
pub(super) fn decode(layouts: &Layouts, payload: &[u8], name: FieldName) -> Result<Json> {
    let (layout, data) = layouts.select(payload)?;
    Decoder { layouts, name, bytes: 0 }.decode(layout, data, 0)
}

struct Decoder<'a> {
    layouts: &'a Layouts,
    name: FieldName,
    bytes: usize,
}

impl Decoder<'_> {
    fn decode(&mut self, layout: &Layout, data: &[u8], depth: usize) -> Result<Json> {
        self.bytes += self.layouts.check(layout, data, depth)?;
        if self.bytes > DECODED_BYTES_MAX {
            return Err(DataError::new(format!(
                "the decoded record exceeds {DECODED_BYTES_MAX} bytes; read it as binary"
            )));
        }
        let message = DynamicMessage::decode(layout.descriptor.clone(), data)
            .map_err(DataError::shortened)?;
        self.message(&message, depth)
    }

    fn message(&mut self, message: &DynamicMessage, depth: usize) -> Result<Json> {
        match special(message.descriptor().full_name()) {
            Some("Any") => self.any(message.transcode_to().map_err(DataError::shortened)?, depth),
            Some("FieldMask") => {
                let mask: FieldMask = message.transcode_to().map_err(DataError::shortened)?;
                let paths = mask.paths.iter().filter(|it| !it.is_empty()).map(|it| camel_case(it));
                Ok(paths.collect::<Vec<_>>().join(",").into())
            }
            Some(_) => serialize(message),
            None => self.fields(message, depth + 1),
        }
    }

    fn fields(&mut self, message: &DynamicMessage, depth: usize) -> Result<Json> {
        let (descriptor, mut members) = (message.descriptor(), Object::new());
        for field in
            descriptor.fields().filter(|it| !it.supports_presence() || message.has_field(it))
        {
            let value = match self.value(&message.get_field(&field), &field.kind(), depth)? {
                Json::String(text) if is_ambiguous_decimal(&descriptor, &text) => {
                    Json::Escaped(text)
                }
                value => value,
            };
            members.insert((self.name)(&field).to_owned(), value);
        }
        for (field, value) in message.extensions() {
            members.insert(field.json_name().to_owned(), self.value(value, &field.kind(), depth)?);
        }
        members.shrink_to_fit();
        Ok(Json::Object(members))
    }

    fn any(&mut self, any: Any, depth: usize) -> Result<Json> {
        if any == Any::default() {
            return Ok(Json::Object(Object::new()));
        }
        let layout = any.type_url.rsplit('/').next().and_then(|it| self.layouts.by_name(it));
        let layout = layout.ok_or_else(|| {
            DataError::new("an Any holds a type that the schema neither declares nor imports")
        })?;
        let mut members = Object::from([("@type".to_owned(), any.type_url.into())]);
        match (self.decode(layout, &any.value, depth + 1)?, special(layout.descriptor.full_name()))
        {
            (Json::Object(fields), None) => members.extend(fields),
            (value, _) => _ = members.insert("value".to_owned(), value),
        }
        Ok(Json::Object(members))
    }

    fn value(&mut self, value: &Value, kind: &Kind, depth: usize) -> Result<Json> {
        match value {
            Value::Message(message) => self.message(message, depth),
            Value::List(values) => {
                let mut items = Vec::with_capacity(values.len());
                for value in values {
                    items.push(self.value(value, kind, depth)?);
                }
                Ok(Json::Array(items))
            }
            Value::Map(entries) => {
                let inner = kind.as_message().map(|it| it.map_entry_value_field().kind());
                let mut members = Object::with_capacity(entries.len());
                for (key, value) in entries {
                    let key = scalar(&key.clone().into(), kind)?;
                    let key = if let Json::String(text) = key { text } else { key.to_string() };
                    members.insert(key, self.value(value, inner.as_ref().unwrap_or(kind), depth)?);
                }
                members.sort_unstable_keys();
                Ok(Json::Object(members))
            }
            _ => scalar(value, kind),
        }
    }
}

fn scalar(value: &Value, kind: &Kind) -> Result<Json> {
    Ok(match (value, kind) {
        (Value::Bool(it), _) => (*it).into(),
        (Value::I32(it), _) => (*it).into(),
        (Value::U32(it), _) => (*it).into(),
        (Value::I64(it), _) => it.to_string().into(),
        (Value::U64(it), _) => it.to_string().into(),
        (Value::F32(it), _) if it.is_finite() => serialize(it)?,
        (Value::F64(it), _) if it.is_finite() => serialize(it)?,
        (Value::F32(it), _) => (*it).into(),
        (Value::F64(it), _) => (*it).into(),
        (Value::String(it), _) => it.as_str().into(),
        (Value::Bytes(it), _) => BASE64_STANDARD.encode(it).into(),
        (Value::EnumNumber(number), Kind::Enum(it))
            if it.full_name() != "google.protobuf.NullValue" =>
        {
            it.get_value(*number).map_or_else(|| (*number).into(), |it| it.name().into())
        }
        _ => Json::Null,
    })
}

fn special(full_name: &str) -> Option<&str> {
    full_name.strip_prefix("google.protobuf.").filter(|name| SPECIAL.contains(name))
}

fn serialize(value: &impl Serialize) -> Result<Json> {
    Ok(Json::parse(&serde_json::to_string(value).map_err(DataError::shortened)?)?)
}
