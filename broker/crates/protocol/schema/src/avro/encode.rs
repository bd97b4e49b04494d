//! Converts Avro's JSON encoding to a payload.
//!
//! Plain JSON also works: fields with defaults may be omitted, and a union value needs no
//! `{"type": value}` tag if it matches only one branch.

use std::str::FromStr;

use super::binary::{OutputSize, Result, check_depth, put_long};
use super::model::{Fields, Kind, Model, TypeId};
use crate::error::{DataError, excerpt};
use crate::tree::{Json, Number, Object};

/// Charged per value, to also bound values that produce no output and failed union branches.
const VALUE_COST_BYTES: usize = 32;

pub(super) fn encode(model: &Model, value: &Json) -> Result<Vec<u8>> {
    if let (true, Json::String(text)) = (model.is_raw_bytes(), value) {
        return latin1(text);
    }
    let mut encoder =
        Encoder { model, out: Vec::new(), size: OutputSize::default(), is_in_default: false };
    encoder.value(model.root, value, 0).map(|()| encoder.out)
}

struct Encoder<'a> {
    model: &'a Model,
    out: Vec<u8>,
    size: OutputSize,
    /// In a default, unions have no tags and use the first branch that matches.
    is_in_default: bool,
}

impl Encoder<'_> {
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
            (kind, _) if kind.has_json_type_of(value) => self.scalar(kind, value),
            _ => Err(self.unexpected(&[id], value)),
        }
    }

    /// `value` has the JSON type of `kind`.
    fn scalar(&mut self, kind: &Kind, value: &Json) -> Result<()> {
        let text = value.as_str().or(value.as_number().map(Number::as_str)).unwrap_or("");
        self.size.add(text.len())?;
        let invalid =
            || DataError::new(format!("{} is not a valid {}", excerpt(text), kind.name()));
        let may_be_infinite = value.as_str().is_some();
        match kind {
            Kind::Boolean => self.out.extend(value.as_bool().map(u8::from)),
            Kind::Int => put_long(&mut self.out, integer::<i32>(text).ok_or_else(invalid)?.into()),
            Kind::Long => put_long(&mut self.out, integer(text).ok_or_else(invalid)?),
            Kind::Float => {
                let number = text.parse().ok().filter(|it: &f32| may_be_infinite || it.is_finite());
                self.out.extend(number.ok_or_else(invalid)?.to_le_bytes());
            }
            Kind::Double => {
                let number = text.parse().ok().filter(|it: &f64| may_be_infinite || it.is_finite());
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
        let was_in_default = self.is_in_default;
        self.size.add(members.keys().map(String::len).sum())?;
        if !was_in_default && let Some(name) = members.keys().find(|it| !fields.contains_key(*it)) {
            return Err(DataError::new(format!("the schema has no field {}", excerpt(name))));
        }
        for (name, field) in fields {
            self.size.add(name.len())?;
            let given = members.get(name);
            let Some(value) = given.or(field.default.as_ref()) else {
                return Err(DataError::new("the field is missing and has no default").within(name));
            };
            self.is_in_default |= given.is_none();
            let result = self.value(field.type_id, value, depth + 1);
            self.is_in_default = was_in_default;
            result.map_err(|error| error.within(name))?;
        }
        Ok(())
    }

    fn union(&mut self, branches: &[TypeId], value: &Json, depth: usize) -> Result<()> {
        self.size.add(branches.len())?;
        let mut first_error = None;
        if let Some((index, inner)) = self.tagged(branches, value) {
            let Err(error) = self.branch(branches, index, inner, depth) else { return Ok(()) };
            self.size.add(error.path.len() + error.message.len())?;
            first_error = Some(error);
        }
        let mut matched = None;
        for (index, id) in branches.iter().enumerate() {
            if !self.model[*id].kind.has_json_type_of(value) {
                continue;
            }
            match (self.branch(branches, index, value, depth), matched) {
                (Ok(()), _) if self.is_in_default => return Ok(()),
                (Ok(()), None) => matched = Some(*id),
                (Ok(()), Some(first)) => return Err(self.ambiguous(first, *id)),
                (Err(error), _) => {
                    self.size.add(error.path.len() + error.message.len())?;
                    first_error.get_or_insert(error);
                }
            }
        }
        matched
            .map(drop)
            .ok_or_else(|| first_error.unwrap_or_else(|| self.unexpected(branches, value)))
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
        let expected: Vec<_> = expected.iter().map(|id| self.model[*id].label()).collect();
        let (expected, found) = (expected.join(" or "), value.type_name());
        DataError::new(format!("expected {expected}, found a JSON {found}"))
    }
}

/// Also accepts a zero fraction, which some JSON libraries add.
fn integer<T: FromStr>(text: &str) -> Option<T> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    whole.parse().ok().filter(|_| fraction.bytes().all(|digit| digit == b'0'))
}

fn latin1(text: &str) -> Result<Vec<u8>> {
    let bytes: Option<_> = text.chars().map(|it| u8::try_from(it).ok()).collect();
    bytes.ok_or_else(|| DataError::new("write each byte as one character from U+0000 to U+00FF"))
}
