//! Converts a payload to Avro's JSON encoding.

use super::binary::{OutputSize, Reader, Result, check_depth};
use super::logical::{DecimalType, TemporalType, check_string};
use super::model::{Kind, Model, TypeId};
use crate::decoded::{DecimalBytes, LogicalTypes};
use crate::tree::{Json, Object};

pub(super) fn decode(model: &Model, payload: &[u8], form: LogicalTypes) -> Result<Json> {
    Decoder::new(model, Some(form)).root(payload)
}

pub(super) fn decode_untagged(model: &Model, payload: &[u8]) -> Result<Json> {
    Decoder { tags_unions: false, ..Decoder::new(model, Some(LogicalTypes::Readable)) }
        .root(payload)
}

/// The size of the values that decoding builds before it ends or fails.
pub(super) fn measure(model: &Model, payload: &[u8]) -> usize {
    let mut decoder = Decoder::new(model, None);
    _ = decoder.root(payload);
    decoder.size.0
}

struct Decoder<'a> {
    model: &'a Model,
    size: OutputSize,
    /// `None` only measures: arrays and strings stay empty, and objects drop their members.
    form: Option<LogicalTypes>,
    tags_unions: bool,
}

impl<'a> Decoder<'a> {
    fn new(model: &'a Model, form: Option<LogicalTypes>) -> Self {
        Self { model, size: OutputSize::default(), form, tags_unions: true }
    }

    fn root(&mut self, payload: &[u8]) -> Result<Json> {
        if self.model.is_raw_bytes() {
            return self.bytes(self.model.root, payload);
        }
        let mut reader = Reader(payload);
        let value = self.value(self.model.root, &mut reader, 0)?;
        reader.finish().map(|()| value)
    }

    fn value(&mut self, id: TypeId, reader: &mut Reader<'_>, depth: usize) -> Result<Json> {
        check_depth(depth)?;
        self.size.add(size_of::<Json>())?;
        match &self.model.types[id].kind {
            Kind::Null => Ok(Json::Null),
            Kind::Boolean => reader.boolean().map(Json::from),
            Kind::Int => reader.int().map(|it| self.integer(id, it)),
            Kind::Long => reader.long().map(|it| self.integer(id, it)),
            Kind::Float => reader.array().map(|bytes| f32::from_le_bytes(bytes).into()),
            Kind::Double => reader.array().map(|bytes| f64::from_le_bytes(bytes).into()),
            Kind::Bytes => self.bytes(id, reader.bytes()?),
            Kind::Fixed(size) => self.bytes(id, reader.fixed(*size)?),
            Kind::String => self.text(reader.string()?).map(|it| self.string(id, it)),
            Kind::Enum { symbols, .. } => {
                self.text(&symbols[reader.index(symbols.len())?]).map(Json::from)
            }
            Kind::Union(ids) => self.union(ids, reader, depth),
            Kind::Array(items) => self.array(*items, reader, depth + 1),
            Kind::Map(values) => self.map(*values, reader, depth + 1),
            Kind::Record(fields) => {
                let mut members = Object::new();
                for (name, field) in fields {
                    let value = self.value(field.type_id, reader, depth + 1);
                    let value = value.map_err(|error| error.within(name))?;
                    self.insert(&mut members, name, value)?;
                }
                members.shrink_to_fit();
                Ok(Json::Object(members))
            }
        }
    }

    fn union(&mut self, ids: &[TypeId], reader: &mut Reader<'_>, depth: usize) -> Result<Json> {
        let (id, form) = (ids[reader.index(ids.len())?], self.form);
        if form == Some(LogicalTypes::Readable) {
            self.size.add(ids.len())?;
            // Encoding would prefer the other branch to a readable form.
            if self.model.is_tag_ambiguous(ids, id) {
                self.form = Some(LogicalTypes::Raw);
            }
        }
        let value = self.value(id, reader, depth)?;
        self.form = form;
        Ok(match value {
            value if value.is_null() || !self.tags_unions => value,
            value => Json::object([(self.text(self.model.types[id].label())?, value)]),
        })
    }

    fn array(&mut self, id: TypeId, reader: &mut Reader<'_>, depth: usize) -> Result<Json> {
        let mut items = Vec::new();
        reader.blocks(|reader, count| {
            for _ in 0..count {
                let item = self.value(id, reader, depth)?;
                items.extend(self.form.map(|_| item));
            }
            Ok(())
        })?;
        items.shrink_to_fit();
        Ok(Json::Array(items))
    }

    fn map(&mut self, id: TypeId, reader: &mut Reader<'_>, depth: usize) -> Result<Json> {
        let mut members = Object::new();
        reader.blocks(|reader, count| {
            for _ in 0..count {
                let (key, value) = (reader.string()?, self.value(id, reader, depth)?);
                self.insert(&mut members, key, value)?;
            }
            Ok(())
        })?;
        Ok(Json::Object(members))
    }

    fn insert(&mut self, members: &mut Object, key: &str, value: Json) -> Result<()> {
        let key = self.text(key)?;
        if self.form.is_some() {
            members.insert(key, value);
        }
        Ok(())
    }

    fn text(&mut self, text: &str) -> Result<String> {
        self.size.add(size_of::<String>() + text.len())?;
        Ok(self.form.map_or("", |_| text).to_owned())
    }

    fn integer(&self, id: TypeId, value: i64) -> Json {
        let readable = self.form.filter(|it| *it == LogicalTypes::Readable);
        let text = readable.and_then(|_| TemporalType::of(&self.model[id])?.decode(value));
        text.map_or_else(|| value.into(), Json::from)
    }

    fn bytes(&mut self, id: TypeId, bytes: &[u8]) -> Result<Json> {
        self.size.add(2 * bytes.len())?;
        let Some(form) = self.form else { return Ok("".into()) };
        if form == LogicalTypes::Readable
            && let Some(decimal) = DecimalType::of(&self.model[id])
            && let Some(number) = decimal.decode(bytes)
        {
            return self.size.add(decimal.scale).map(|()| number);
        }
        Ok(self.string(id, bytes.iter().copied().map(char::from).collect()))
    }

    fn string(&self, id: TypeId, text: String) -> Json {
        let check = |_| check_string(&self.model[id], &text, DecimalBytes::Typed).err();
        if self.form.and_then(check).is_some() { Json::Escaped(text) } else { Json::String(text) }
    }
}
