//! Converts a payload to the text of Avro's JSON encoding.

use std::fmt::Debug;
use std::io::Write;
use std::ops::Range;

use indexmap::IndexMap;

use super::binary::{OutputSize, Reader, Result, check_depth};
use super::logical::{DecimalType, TemporalType, check_string};
use super::model::{Fields, Kind, Model, TypeId};
use crate::decoded::{DecimalBytes, JsonForm, LogicalTypes};
use crate::tree::{Json, write_escaped};
use crate::write;

/// May leave a part of the text in `out` on failure.
pub(super) fn decode(
    model: &Model,
    payload: &[u8],
    form: JsonForm,
    out: &mut Vec<u8>,
) -> Result<()> {
    let is_readable = form != JsonForm::Encodable(LogicalTypes::Raw);
    Decoder { model, size: OutputSize::default(), out: Some(out), form, is_readable }.root(payload)
}

/// The size of the tree of the values that decoding reads before it ends or fails.
pub(super) fn measure(model: &Model, payload: &[u8]) -> usize {
    let (size, form) = (OutputSize::default(), JsonForm::Encodable(LogicalTypes::Raw));
    let mut decoder = Decoder { model, size, out: None, form, is_readable: false };
    _ = decoder.root(payload);
    decoder.size.0
}

struct Decoder<'a> {
    model: &'a Model,
    /// Counts the size of a tree, so that the text can be parsed within the same limit.
    size: OutputSize,
    /// `None` only measures.
    out: Option<&'a mut Vec<u8>>,
    form: JsonForm,
    /// Whether logical types get their readable form in the current union branch.
    is_readable: bool,
}

impl Decoder<'_> {
    fn root(&mut self, payload: &[u8]) -> Result<()> {
        if self.model.is_raw_bytes() {
            return self.bytes(self.model.root, payload);
        }
        let mut reader = Reader(payload);
        self.value(self.model.root, &mut reader, 0)?;
        reader.finish()
    }

    fn value(&mut self, id: TypeId, reader: &mut Reader<'_>, depth: usize) -> Result<()> {
        check_depth(depth)?;
        self.size.add(size_of::<Json>())?;
        match &self.model.types[id].kind {
            Kind::Null => self.write(|out| out.extend_from_slice(b"null")),
            Kind::Boolean => {
                let value = reader.boolean()?;
                self.write(|out| write::boolean(out, value));
            }
            Kind::Int => self.integer(id, reader.int()?),
            Kind::Long => self.integer(id, reader.long()?),
            Kind::Float => self.float(f32::from_le_bytes(reader.array()?)),
            Kind::Double => self.float(f64::from_le_bytes(reader.array()?)),
            Kind::Bytes => self.bytes(id, reader.bytes()?)?,
            Kind::Fixed(size) => self.bytes(id, reader.fixed(*size)?)?,
            Kind::String => {
                let text = reader.string()?;
                self.count(text)?;
                self.string(id, text);
            }
            Kind::Enum { symbols, .. } => {
                let symbol = &symbols[reader.index(symbols.len())?];
                self.count(symbol)?;
                self.write(|out| write::string(out, symbol));
            }
            Kind::Union(ids) => self.union(ids, reader, depth)?,
            Kind::Array(items) => self.array(*items, reader, depth + 1)?,
            Kind::Map(values) => self.map(*values, reader, depth + 1)?,
            Kind::Record(fields) => self.record(fields, reader, depth + 1)?,
        }
        Ok(())
    }

    fn record(&mut self, fields: &Fields, reader: &mut Reader<'_>, depth: usize) -> Result<()> {
        self.write(|out| out.push(b'{'));
        for (name, field) in fields {
            self.write(|out| write::name(out, name));
            self.value(field.type_id, reader, depth).map_err(|error| error.within(name))?;
            self.count(name)?;
        }
        self.write(|out| out.push(b'}'));
        Ok(())
    }

    fn union(&mut self, ids: &[TypeId], reader: &mut Reader<'_>, depth: usize) -> Result<()> {
        let (id, was_readable) = (ids[reader.index(ids.len())?], self.is_readable);
        if was_readable {
            self.size.add(ids.len())?;
            // Encoding would prefer the other branch to a readable form.
            self.is_readable = !self.model.is_tag_ambiguous(ids, id);
        }
        let branch = &self.model.types[id];
        if self.form == JsonForm::Declared || matches!(branch.kind, Kind::Null) {
            self.value(id, reader, depth)?;
        } else {
            self.write(|out| {
                out.push(b'{');
                write::name(out, branch.label());
            });
            self.value(id, reader, depth)?;
            self.count(branch.label())?;
            self.write(|out| out.push(b'}'));
        }
        self.is_readable = was_readable;
        Ok(())
    }

    fn array(&mut self, id: TypeId, reader: &mut Reader<'_>, depth: usize) -> Result<()> {
        self.write(|out| out.push(b'['));
        reader.blocks(|reader, count| {
            (0..count).try_for_each(|_| {
                self.write(write::separator);
                self.value(id, reader, depth)
            })
        })?;
        self.write(|out| out.push(b']'));
        Ok(())
    }

    /// A repeated key keeps its first position and its last value.
    fn map(&mut self, id: TypeId, reader: &mut Reader<'_>, depth: usize) -> Result<()> {
        self.write(|out| out.push(b'{'));
        let (origin, mut has_repeats) = (self.position(), false);
        let mut values = IndexMap::<&str, Range<usize>>::new();
        reader.blocks(|reader, count| {
            for _ in 0..count {
                let key = reader.string()?;
                self.write(|out| write::name(out, key));
                let start = self.position() - origin;
                self.value(id, reader, depth)?;
                self.count(key)?;
                self.write(|out| {
                    has_repeats |= values.insert(key, start..out.len() - origin).is_some();
                });
            }
            Ok(())
        })?;
        self.write(|out| {
            if has_repeats {
                let entries = out.split_off(origin);
                for (key, value) in values {
                    write::name(out, key);
                    out.extend_from_slice(&entries[value]);
                }
            }
            out.push(b'}');
        });
        Ok(())
    }

    fn integer(&mut self, id: TypeId, value: i64) {
        let schema = self.is_readable.then_some(&self.model.types[id]);
        self.write(|out| match schema.and_then(|it| TemporalType::of(it)?.decode(value)) {
            Some(text) => write::string(out, &text),
            None => write::integer(out, value),
        });
    }

    fn float<T: Copy + Debug + Into<f64> + Into<Json>>(&mut self, value: T) {
        self.write(|out| {
            if Into::<f64>::into(value).is_finite() {
                let _ = write!(out, "{value:?}");
            } else {
                Into::<Json>::into(value).write(out, false);
            }
        });
    }

    fn bytes(&mut self, id: TypeId, bytes: &[u8]) -> Result<()> {
        self.size.add(2 * bytes.len())?;
        if self.is_readable
            && let Some(decimal) = DecimalType::of(&self.model[id])
            && let Some(number) = decimal.decode(bytes)
        {
            self.size.add(decimal.scale)?;
            self.write(|out| number.write(out, false));
        } else if self.out.is_some() {
            self.string(id, &bytes.iter().copied().map(char::from).collect::<String>());
        }
        Ok(())
    }

    fn string(&mut self, id: TypeId, text: &str) {
        let (schema, is_encodable) = (&self.model.types[id], self.form.is_encodable());
        self.write(|out| {
            if is_encodable && check_string(schema, text, DecimalBytes::Typed).is_err() {
                write_escaped(out, text);
            } else {
                write::string(out, text);
            }
        });
    }

    fn count(&mut self, text: &str) -> Result<()> {
        self.size.add(size_of::<String>() + text.len())
    }

    fn position(&self) -> usize {
        self.out.as_deref().map_or(0, Vec::len)
    }

    #[inline]
    fn write(&mut self, append: impl FnOnce(&mut Vec<u8>)) {
        if let Some(out) = &mut self.out {
            append(out);
        }
    }
}
