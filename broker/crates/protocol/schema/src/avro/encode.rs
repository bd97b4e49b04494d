//! Converts Avro's JSON encoding to a payload.
//!
//! Plain JSON also works: fields with defaults may be omitted, and a union value needs no
//! `{"type": value}` tag if it matches only one branch. Decimals may be numbers, and dates and
//! times may be ISO 8601 text.

mod stream;

use std::str::FromStr;

pub(super) use self::stream::encode_text;
use super::binary::{OutputSize, Reader, Result, check_depth, latin1, put_long};
use super::logical::{DecimalType, TemporalType, check_string};
use super::model::{Field, Fields, Kind, Model, TypeId};
use crate::decoded::DecimalBytes;
use crate::error::{DataError, excerpt};
use crate::limits::DECODED_BYTES_MAX;
use crate::tree::{Json, Number, Object};

/// Charged per value, to also bound values that produce no output and failed union branches.
const VALUE_COST_BYTES: usize = 32;

pub(super) fn encode(model: &Model, value: &Json, decimals: DecimalBytes) -> Result<Vec<u8>> {
    let mut encoder = Encoder::new(model, decimals);
    encoder.value(model.root, value, 0)?;
    encoder.finish()
}

/// The approximate size of the payload, if each object omits `default_bytes`.
pub(super) fn estimate(value: &Json, default_bytes: usize) -> usize {
    let nested = |value| estimate(value, default_bytes);
    let content = match value {
        Json::Array(items) => items.iter().map(nested).sum(),
        Json::Object(members) => {
            default_bytes + members.iter().map(|(key, it)| key.len() + nested(it)).sum::<usize>()
        }
        scalar => scalar.retained_bytes(),
    };
    DECODED_BYTES_MAX.min(size_of::<u64>() + content)
}

struct Encoder<'a> {
    model: &'a Model,
    out: Vec<u8>,
    size: OutputSize,
    /// In a default, unions have no tags and use the first branch that matches.
    is_in_default: bool,
    /// Whether the current union branch contains the readable form of a logical type.
    has_readable: bool,
    decimals: DecimalBytes,
}

impl<'a> Encoder<'a> {
    fn new(model: &'a Model, decimals: DecimalBytes) -> Self {
        let (out, size) = Default::default();
        Self { model, out, size, is_in_default: false, has_readable: false, decimals }
    }

    fn finish(self) -> Result<Vec<u8>> {
        if self.model.is_raw_bytes() {
            return Reader(&self.out).bytes().map(Vec::from);
        }
        Ok(self.out)
    }

    fn value(&mut self, id: TypeId, value: &Json, depth: usize) -> Result<()> {
        check_depth(depth)?;
        self.size.add(VALUE_COST_BYTES)?;
        match (&self.model.types[id].kind, value) {
            (Kind::Union(branches), _) => self.union(branches, value, depth),
            (Kind::Record(fields), Json::Object(members)) => self.record(fields, members, depth),
            (Kind::Array(id), Json::Array(items)) => {
                self.block(items.iter(), |this, item| this.value(*id, item, depth + 1))
            }
            (Kind::Map(id), Json::Object(members)) => {
                self.block(members.iter(), |this, (key, value)| {
                    this.size.add(key.len())?;
                    this.bytes(key.as_bytes());
                    this.value(*id, value, depth + 1)
                })
            }
            (Kind::Boolean, Json::Bool(value)) => {
                self.out.push(u8::from(*value));
                Ok(())
            }
            (kind, _) if kind.has_json_type_of(value) => {
                self.check_meaning(id, value)?;
                let text = value.as_str().or(value.as_number().map(Number::as_str));
                self.scalar(kind, text.unwrap_or(""), value.as_str().is_some())
            }
            _ => self.readable(id, value),
        }
    }

    /// Encodes the readable form of a logical type.
    fn readable(&mut self, id: TypeId, value: &Json) -> Result<()> {
        let schema = &self.model.types[id];
        self.has_readable = true;
        match (value, DecimalType::of(schema), TemporalType::of(schema)) {
            (Json::Number(number), Some(decimal), _) => {
                self.size.add(number.as_str().len())?;
                let bytes = decimal.encode(number.as_str())?;
                // Also bounds the quadratic time of the conversion.
                self.size.add(bytes.len() + bytes.len().pow(2) / 16)?;
                if let Kind::Fixed(size) = schema.kind {
                    self.size.add(size)?;
                    let sign = if bytes[0] < 0x80 { 0 } else { 0xff };
                    self.out.extend(std::iter::repeat_n(sign, size.saturating_sub(bytes.len())));
                    self.out.extend(bytes);
                } else {
                    self.bytes(&bytes);
                }
            }
            (Json::String(text) | Json::Escaped(text), _, Some(temporal)) => {
                self.size.add(text.len())?;
                put_long(&mut self.out, temporal.encode(text)?);
            }
            _ => return Err(self.unexpected(&[id], value)),
        }
        Ok(())
    }

    fn is_readable(&self, id: TypeId, value: &Json) -> bool {
        match value {
            Json::Number(_) => DecimalType::of(&self.model[id]).is_some(),
            Json::String(_) | Json::Escaped(_) => TemporalType::of(&self.model[id]).is_some(),
            _ => false,
        }
    }

    /// Rejects raw values that are probably mistakes. Defaults and escaped strings are exempt.
    fn check_meaning(&mut self, id: TypeId, value: &Json) -> Result<()> {
        let schema = &self.model.types[id];
        match value {
            Json::String(text) if !self.is_in_default && schema.logical_type().is_some() => {
                self.size.add(text.len())?;
                check_string(schema, text, self.decimals)
            }
            Json::Number(number) if !self.is_in_default && self.decimals == DecimalBytes::Typed => {
                TemporalType::of(schema).map_or(Ok(()), |it| it.check_typed(number.as_str()))
            }
            _ => Ok(()),
        }
    }

    /// `text` is a string or number of the JSON type of `kind`.
    fn scalar(&mut self, kind: &Kind, text: &str, is_string: bool) -> Result<()> {
        self.size.add(text.len())?;
        let invalid =
            || DataError::new(format!("{} is not a valid {}", excerpt(text), kind.name()));
        match kind {
            Kind::Int => put_long(&mut self.out, integer::<i32>(text).ok_or_else(invalid)?.into()),
            Kind::Long => put_long(&mut self.out, integer(text).ok_or_else(invalid)?),
            Kind::Float => {
                let number = text.parse().ok().filter(|it: &f32| is_string || it.is_finite());
                self.out.extend(number.ok_or_else(invalid)?.to_le_bytes());
            }
            Kind::Double => {
                let number = text.parse().ok().filter(|it: &f64| is_string || it.is_finite());
                self.out.extend(number.ok_or_else(invalid)?.to_le_bytes());
            }
            Kind::String => self.bytes(text.as_bytes()),
            Kind::Bytes => self.bytes(&latin1(text)?),
            Kind::Fixed(size) if text.chars().count() == *size => self.out.extend(latin1(text)?),
            Kind::Fixed(size) => return Err(DataError::new(format!("expected {size} bytes"))),
            Kind::Enum { symbols, .. } => {
                let unknown =
                    || DataError::new(format!("the enum has no symbol {}", excerpt(text)));
                put_long(&mut self.out, symbols.get_index_of(text).ok_or_else(unknown)? as i64);
            }
            _ => {}
        }
        Ok(())
    }

    fn bytes(&mut self, bytes: &[u8]) {
        put_long(&mut self.out, bytes.len() as i64);
        self.out.extend_from_slice(bytes);
    }

    fn block<T>(
        &mut self,
        mut items: impl ExactSizeIterator<Item = T>,
        encode: impl Fn(&mut Self, T) -> Result<()>,
    ) -> Result<()> {
        if items.len() > 0 {
            put_long(&mut self.out, items.len() as i64);
        }
        items.try_for_each(|item| encode(self, item))?;
        self.out.push(0);
        Ok(())
    }

    fn record(&mut self, fields: &Fields, members: &Object, depth: usize) -> Result<()> {
        self.size.add(members.keys().map(String::len).sum())?;
        if members.keys().eq(fields.keys()) {
            let mut pairs = fields.iter().zip(members.values());
            return pairs
                .try_for_each(|((name, it), value)| self.field(name, it, Some(value), depth));
        }
        if !self.is_in_default
            && let Some(name) = members.keys().find(|it| !fields.contains_key(*it))
        {
            return Err(DataError::new(format!("the schema has no field {}", excerpt(name))));
        }
        fields.iter().try_for_each(|(name, it)| self.field(name, it, members.get(name), depth))
    }

    fn field(
        &mut self,
        name: &str,
        field: &Field,
        given: Option<&Json>,
        depth: usize,
    ) -> Result<()> {
        self.size.add(name.len())?;
        let Some(value) = given.or(field.default.as_ref()) else {
            return Err(DataError::new("the field is missing and has no default").within(name));
        };
        let was_in_default = self.is_in_default;
        self.is_in_default |= given.is_none();
        let result = self.value(field.type_id, value, depth + 1);
        self.is_in_default = was_in_default;
        result.map_err(|error| error.within(name))
    }

    fn union(&mut self, branches: &[TypeId], value: &Json, depth: usize) -> Result<()> {
        self.size.add(branches.len())?;
        let (mut first_error, had_readable) = (None, self.has_readable);
        let (origin, mut matched, mut tie) = (self.out.len(), None, None);
        if let Some((index, inner)) = self.tagged(branches, value) {
            let id = branches[index];
            self.has_readable = false;
            if let Err(error) = self.branch(branches, index, inner, depth) {
                // A rejected decimal must not become a map of strings.
                self.check_meaning(id, inner)?;
                self.size.add(error.path.len() + error.message.len())?;
                first_error = Some(error);
            } else if self.has_readable && self.model.is_tag_ambiguous(branches, id) {
                matched = Some((id, false));
            } else {
                self.has_readable |= had_readable;
                return Ok(());
            }
        }
        // A branch that takes the value in Avro's own encoding wins over readable forms.
        for (index, id) in branches.iter().enumerate() {
            if !self.model[*id].kind.has_json_type_of(value) && !self.is_readable(*id, value) {
                continue;
            }
            let start = self.out.len();
            self.has_readable = false;
            let result = self.branch(branches, index, value, depth);
            let is_raw = !self.has_readable;
            match (result, matched) {
                (Ok(()), Some((first, was_raw))) if is_raw == was_raw => tie = Some((first, *id)),
                (Ok(()), Some((_, true))) => self.out.truncate(start),
                (Ok(()), _) => {
                    self.out.drain(origin..start);
                    (matched, tie) = (Some((*id, is_raw)), None);
                    if self.is_in_default && is_raw {
                        break;
                    }
                }
                (Err(error), _) => {
                    self.size.add(error.path.len() + error.message.len())?;
                    first_error.get_or_insert(error);
                }
            }
        }
        match (tie, matched) {
            (Some((first, second)), _) => Err(self.ambiguous(first, second)),
            (_, Some((_, is_raw))) => {
                self.has_readable = had_readable || !is_raw;
                Ok(())
            }
            _ => Err(self.unmatched(branches, value, first_error)),
        }
    }

    fn unmatched(&self, branches: &[TypeId], value: &Json, first: Option<DataError>) -> DataError {
        let mut error = first.unwrap_or_else(|| self.unexpected(branches, value));
        let is_nullable = branches.iter().any(|id| matches!(self.model[*id].kind, Kind::Null));
        if is_nullable && value.as_str().is_some() {
            error.message.push_str("; write null for a missing value");
        }
        error
    }

    /// The branch index and content of a `{"type": value}` object.
    fn tagged<'v>(&self, branches: &[TypeId], value: &'v Json) -> Option<(usize, &'v Json)> {
        let members = value.as_object().filter(|it| it.len() == 1 && !self.is_in_default)?;
        let (tag, inner) = members.first()?;
        Some((branches.iter().position(|id| self.model[*id].label() == tag)?, inner))
    }

    /// Writes nothing on failure.
    fn branch(
        &mut self,
        branches: &[TypeId],
        index: usize,
        value: &Json,
        depth: usize,
    ) -> Result<()> {
        let start = self.out.len();
        put_long(&mut self.out, index as i64);
        self.value(branches[index], value, depth).inspect_err(|_| self.out.truncate(start))
    }

    fn ambiguous(&self, first: TypeId, second: TypeId) -> DataError {
        let (first, second) = (self.model[first].label(), self.model[second].label());
        DataError::new(format!(
            "the value matches both {first} and {second}: select one with {{\"{first}\": VALUE}}"
        ))
    }

    fn unexpected(&self, expected: &[TypeId], value: &Json) -> DataError {
        let takes = |sample: Json| {
            let fits = |id| self.model[id].kind.has_json_type_of(&sample);
            expected.iter().any(|id| fits(*id) || self.is_readable(*id, &sample))
        };
        let advice = match value {
            Json::Null => ": the schema requires a value",
            Json::Array(_) | Json::Object(_) => "",
            _ if takes(0.into()) => ": write a number such as 20, without quotes",
            _ if takes(true.into()) => ": write true or false, without quotes",
            _ if takes("".into()) => ": put it in double quotes",
            _ => "",
        };
        let expected: Vec<_> = expected.iter().map(|id| self.model[*id].label()).collect();
        let (expected, found) = (expected.join(" or "), value.type_name());
        DataError::new(format!("expected {expected}, found a JSON {found}{advice}"))
    }
}

/// Also accepts a zero fraction, which some JSON libraries add.
fn integer<T: FromStr>(text: &str) -> Option<T> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    whole.parse().ok().filter(|_| fraction.bytes().all(|digit| digit == b'0'))
}
