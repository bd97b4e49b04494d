//! Converts a payload to Avro's JSON encoding.

use super::binary::{OutputSize, Reader, Result, check_depth};
use super::model::{Kind, Model, TypeId};
use crate::tree::{Json, Object};

pub(super) fn decode(model: &Model, payload: &[u8]) -> Result<Json> {
    let mut decoder = Decoder { model, size: OutputSize::default() };
    if model.is_raw_bytes() {
        return decoder.latin1(payload);
    }
    let mut reader = Reader(payload);
    let value = decoder.value(model.root, &mut reader, 0)?;
    reader.finish().map(|()| value)
}

struct Decoder<'a> {
    model: &'a Model,
    size: OutputSize,
}

impl Decoder<'_> {
    fn value(&mut self, id: TypeId, reader: &mut Reader<'_>, depth: usize) -> Result<Json> {
        check_depth(depth)?;
        self.size.add(size_of::<Json>())?;
        match &self.model.types[id].kind {
            Kind::Null => Ok(Json::Null),
            Kind::Boolean => reader.boolean().map(Json::from),
            Kind::Int => reader.int().map(Json::from),
            Kind::Long => reader.long().map(Json::from),
            Kind::Float => reader.array().map(|bytes| f32::from_le_bytes(bytes).into()),
            Kind::Double => reader.array().map(|bytes| f64::from_le_bytes(bytes).into()),
            Kind::Bytes => self.latin1(reader.bytes()?),
            Kind::Fixed(size) => self.latin1(reader.fixed(*size)?),
            Kind::String => self.text(reader.string()?).map(Json::from),
            Kind::Enum { symbols, .. } => {
                self.text(&symbols[reader.index(symbols.len())?]).map(Json::from)
            }
            Kind::Union(ids) => self.branch(ids[reader.index(ids.len())?], reader, depth),
            Kind::Array(items) => self.array(*items, reader, depth + 1),
            Kind::Map(values) => self.map(*values, reader, depth + 1),
            Kind::Record(fields) => {
                let mut members = Object::new();
                for (name, field) in fields {
                    let value = self.value(field.type_id, reader, depth + 1);
                    let value = value.map_err(|error| error.within(name))?;
                    members.insert(self.text(name)?, value);
                }
                members.shrink_to_fit();
                Ok(Json::Object(members))
            }
        }
    }

    fn branch(&mut self, id: TypeId, reader: &mut Reader<'_>, depth: usize) -> Result<Json> {
        Ok(match self.value(id, reader, depth)? {
            Json::Null => Json::Null,
            value => Json::object([(self.text(self.model.types[id].label())?, value)]),
        })
    }

    fn array(&mut self, id: TypeId, reader: &mut Reader<'_>, depth: usize) -> Result<Json> {
        let mut items = Vec::new();
        reader.blocks(|reader, count| {
            (0..count).try_for_each(|_| self.value(id, reader, depth).map(|item| items.push(item)))
        })?;
        items.shrink_to_fit();
        Ok(Json::Array(items))
    }

    fn map(&mut self, id: TypeId, reader: &mut Reader<'_>, depth: usize) -> Result<Json> {
        let mut members = Object::new();
        reader.blocks(|reader, count| {
            for _ in 0..count {
                members.insert(self.text(reader.string()?)?, self.value(id, reader, depth)?);
            }
            Ok(())
        })?;
        Ok(Json::Object(members))
    }

    fn text(&mut self, text: &str) -> Result<String> {
        self.size.add(size_of::<String>() + text.len()).map(|()| text.to_owned())
    }

    fn latin1(&mut self, bytes: &[u8]) -> Result<Json> {
        self.size.add(2 * bytes.len())?;
        Ok(Json::String(bytes.iter().copied().map(char::from).collect()))
    }
}
