//! Schema resolution: whether a reader's schema can read all data of a writer's schema.
//!
//! Verdicts match Java's `SchemaCompatibility`, which however accepts a changed decimal scale or
//! time unit (AVRO-2078). For a change inside a union branch, Java only reports a missing branch;
//! this module reports the field that changed.

mod mismatch;

use std::collections::HashMap;
use std::iter;

use self::mismatch::Mismatch;
use super::model::{Fields, Kind, Model, Type, TypeId};
use crate::compatibility::Incompatibility;
use crate::error::SchemaError;
use crate::limits::{Budget, INCOMPATIBILITIES_MAX};

/// Named types can form chains that are deeper than the schema's text.
const DEPTH_MAX: usize = 300;

/// Whether the reader can read the writer.
type Verdict = Result<bool, SchemaError>;

pub(super) fn incompatibilities(
    reader: &Model,
    writer: &Model,
) -> Result<Vec<Incompatibility>, SchemaError> {
    let mut resolver = Resolver {
        reader,
        writer,
        is_probing: false,
        verdicts: HashMap::new(),
        path: Vec::new(),
        found: Vec::new(),
        budget: Budget::default(),
    };
    resolver.resolve(reader.root, writer.root, 0)?;
    Ok(resolver.found)
}

struct Resolver<'a> {
    reader: &'a Model,
    writer: &'a Model,
    /// Set while trying union branches, whose mismatches are not reported.
    is_probing: bool,
    /// By reader record, writer record and `is_probing`. A pair in progress counts as compatible.
    verdicts: HashMap<(TypeId, TypeId, bool), bool>,
    path: Vec<&'a str>,
    found: Vec<Incompatibility>,
    budget: Budget,
}

impl<'a> Resolver<'a> {
    fn resolve(&mut self, reader_id: TypeId, writer_id: TypeId, depth: usize) -> Verdict {
        use Kind::{Array, Bytes, Double, Float, Int, Long, Map, Union};
        self.budget.spend(1)?;
        if depth > DEPTH_MAX {
            let message =
                format!("types are nested more than {DEPTH_MAX} levels deep: flatten them");
            return Err(SchemaError::TooComplex(message));
        }
        let (reader, writer) = (&self.reader.types[reader_id], &self.writer.types[writer_id]);
        match (&reader.kind, &writer.kind) {
            (_, Union(branches)) => {
                let mut can_read = true;
                for branch in branches {
                    can_read &= self.resolve(reader_id, *branch, depth)?;
                }
                Ok(can_read)
            }
            (Union(branches), _) => self.any_branch(branches, writer_id, depth + 1),
            _ if let Some(mismatch) = Mismatch::of_units(reader, writer) => {
                Ok(self.reject(mismatch))
            }
            (Array(reader), Array(writer)) | (Map(reader), Map(writer)) => {
                self.resolve(*reader, *writer, depth + 1)
            }
            (Long, Int)
            | (Float, Int | Long)
            | (Double, Int | Long | Float)
            | (Bytes, Kind::String)
            | (Kind::String, Bytes) => Ok(true),
            (a, b) if a.name() != b.name() => Ok(self.reject(Mismatch::Type { reader, writer })),
            _ if names_match(reader, writer) => self.contents(reader_id, writer_id, depth),
            _ => {
                self.reject(Mismatch::Name { reader: reader.label(), writer: writer.label() });
                if !self.is_probing {
                    self.contents(reader_id, writer_id, depth)?;
                }
                Ok(false)
            }
        }
    }

    fn any_branch(&mut self, branches: &[TypeId], writer_id: TypeId, depth: usize) -> Verdict {
        let writer = &self.writer.types[writer_id];
        if writer.logical_type().is_some() {
            // A reader prefers the writer's own type to a promotion, whatever its unit.
            self.budget.spend(branches.len())?;
            let mut types = branches.iter().map(|id| &self.reader.types[*id]);
            let same = types.find(|it| it.label() == writer.label());
            if let Some(mismatch) = same.and_then(|it| Mismatch::of_units(it, writer)) {
                return Ok(self.reject(mismatch));
            }
        }
        let was_probing = std::mem::replace(&mut self.is_probing, true);
        let mut can_read = false;
        for branch in branches {
            can_read = self.resolve(*branch, writer_id, depth)?;
            if can_read {
                break;
            }
        }
        self.is_probing = was_probing;
        if can_read || was_probing {
            return Ok(can_read);
        }
        let is_counterpart =
            |reader: &Type| reader.kind.name() == writer.kind.name() && names_match(reader, writer);
        match branches.iter().find(|branch| is_counterpart(&self.reader[**branch])) {
            Some(branch) => self.resolve(*branch, writer_id, depth),
            None => Ok(self.reject(Mismatch::Branch(writer.label()))),
        }
    }

    /// Compares two types of the same kind.
    fn contents(&mut self, reader_id: TypeId, writer_id: TypeId, depth: usize) -> Verdict {
        match (&self.reader.types[reader_id].kind, &self.writer.types[writer_id].kind) {
            (&Kind::Fixed(reader), &Kind::Fixed(writer)) => {
                Ok(reader == writer || self.reject(Mismatch::Size { reader, writer }))
            }
            (Kind::Enum { symbols: known, default: None }, Kind::Enum { symbols, .. }) => {
                self.budget.spend(symbols.len())?;
                let missing: Vec<_> = symbols.difference(known).map(String::as_str).collect();
                Ok(missing.is_empty() || self.reject(Mismatch::Symbols(&missing)))
            }
            (Kind::Record(reader), Kind::Record(writer)) => {
                let key = (reader_id, writer_id, self.is_probing);
                if let Some(verdict) = self.verdicts.get(&key) {
                    return Ok(*verdict);
                }
                self.verdicts.insert(key, true);
                let verdict = self.fields(reader, writer, depth + 1)?;
                self.verdicts.insert(key, verdict);
                Ok(verdict)
            }
            _ => Ok(true),
        }
    }

    fn fields(&mut self, reader: &'a Fields, writer: &Fields, depth: usize) -> Verdict {
        let mut can_read = true;
        for (name, field) in reader {
            self.budget.spend(1 + field.aliases.len())?;
            self.path.push(name);
            let mut written =
                iter::once(name).chain(&field.aliases).filter_map(|it| writer.get(it));
            can_read &= match (written.next(), written.next()) {
                (None, _) => field.default.is_some() || self.reject(Mismatch::Default(name)),
                (Some(written), None) => self.resolve(field.type_id, written.type_id, depth)?,
                (Some(_), Some(_)) => self.reject(Mismatch::Alias(name)),
            };
            self.path.pop();
        }
        Ok(can_read)
    }

    /// Reports `mismatch` at the current path and returns false.
    fn reject(&mut self, mismatch: Mismatch<'_>) -> bool {
        if !self.is_probing && self.found.len() < INCOMPATIBILITIES_MAX {
            self.found.push(mismatch.at(self.path.join(".")));
        }
        false
    }
}

/// Namespaces only matter for aliases. Unnamed types always match.
fn names_match(reader: &Type, writer: &Type) -> bool {
    let (Some(reader), Some(writer)) = (&reader.named, &writer.named) else { return true };
    reader.name.simple() == writer.name.simple() || reader.aliases.contains(&writer.name)
}
