//! Confluent's compatibility rules for Protobuf. Fields are matched by number, messages by name.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use prost_reflect::{
    Cardinality, FieldDescriptor, FileDescriptor, Kind, MessageDescriptor, OneofDescriptor, Syntax,
};

use super::names::declared;
use crate::compatibility::Incompatibility;
use crate::error::SchemaError;
use crate::limits::{Budget, INCOMPATIBILITIES_MAX};

const NEW_NUMBER: &str = "keep the field as it is, and add another with a new number";

pub(super) fn compare(
    reader: &FileDescriptor,
    writer: &FileDescriptor,
) -> Result<Vec<Incompatibility>, SchemaError> {
    let mut check = Check::default();
    if reader.package_name() != writer.package_name() {
        let message = differs("package", reader.package_name(), writer.package_name());
        check.report("PACKAGE_CHANGED", "", message, "keep the package, or use another subject");
    }
    check.declarations(reader.messages(), writer.messages());
    let mut budget = Budget::default();
    while let Some((reader, writer)) = check.pending.pop_front() {
        for message in [&reader, &writer] {
            budget.spend(1 + message.fields().len() + message.child_messages().len())?;
        }
        check.fields(&reader, &writer);
        check.oneofs(&reader, &writer);
        check.declarations(reader.child_messages(), writer.child_messages());
    }
    Ok(check.found)
}

#[derive(Default)]
struct Check {
    /// Pairs of reader and writer. A chain of references can be too long for recursion.
    pending: VecDeque<(MessageDescriptor, MessageDescriptor)>,
    seen: BTreeSet<(String, String)>,
    found: Vec<Incompatibility>,
}

impl Check {
    fn declarations(
        &mut self,
        readers: impl Iterator<Item = MessageDescriptor>,
        writers: impl Iterator<Item = MessageDescriptor>,
    ) {
        let readers: BTreeMap<_, _> = readers.map(|it| (it.name().to_owned(), it)).collect();
        for writer in writers.filter(|writer| !writer.is_map_entry()) {
            match readers.get(writer.name()) {
                Some(reader) => self.enqueue(reader.clone(), writer),
                None => self.report(
                    "MESSAGE_REMOVED",
                    writer.full_name(),
                    "the reader lacks this message",
                    "declare the message in both schemas",
                ),
            }
        }
    }

    fn fields(&mut self, reader: &MessageDescriptor, writer: &MessageDescriptor) {
        for field in reader.fields() {
            match writer.get_field(field.number()) {
                Some(written) => self.field(declared(field.full_name()), &field, &written),
                None if field.is_required() => self.report(
                    "REQUIRED_FIELD_ADDED",
                    declared(field.full_name()),
                    "the reader requires a field that the writer lacks",
                    "add only optional fields, and keep the required ones",
                ),
                None => {}
            }
        }
        for field in writer.fields().filter(FieldDescriptor::is_required) {
            if reader.get_field(field.number()).is_none() {
                self.report(
                    "REQUIRED_FIELD_REMOVED",
                    declared(field.full_name()),
                    "the writer requires a field that the reader lacks",
                    "keep the required fields, and add only optional ones",
                );
            }
        }
    }

    fn field(&mut self, path: &str, reader: &FieldDescriptor, writer: &FieldDescriptor) {
        let kind = match (reader.kind(), writer.kind()) {
            _ if reader.is_map() != writer.is_map() => "FIELD_KIND_CHANGED",
            (Kind::Message(read), Kind::Message(written)) if reader.is_map() => {
                for (read, written) in read.fields().zip(written.fields()) {
                    self.field(&format!("{path}.{}", read.name()), &read, &written);
                }
                return;
            }
            (Kind::Message(read), Kind::Message(written)) => {
                if local_name(&read) == local_name(&written) {
                    return self.enqueue(read, written);
                }
                "FIELD_NAMED_TYPE_CHANGED"
            }
            (Kind::Message(_), _) | (_, Kind::Message(_)) => "FIELD_KIND_CHANGED",
            (read, written) if family(&read) != family(&written) => "FIELD_SCALAR_KIND_CHANGED",
            (Kind::String | Kind::Bytes, _) => return,
            _ => {
                let labels = label(reader).zip(label(writer));
                if let Some((read, written)) = labels.filter(|(read, written)| read != written) {
                    let message = differs("label", read, written);
                    self.report("FIELD_NUMERIC_LABEL_CHANGED", path, message, NEW_NUMBER);
                }
                return;
            }
        };
        self.report(kind, path, differs("type", &type_of(reader), &type_of(writer)), NEW_NUMBER);
    }

    fn oneofs(&mut self, reader: &MessageDescriptor, writer: &MessageDescriptor) {
        let mut names = BTreeSet::new();
        for oneof in reader.oneofs().filter(is_declared) {
            names.insert(oneof.name().to_owned());
            let (mut independent, mut origins) = (0, BTreeSet::new());
            for written in oneof.fields().filter_map(|field| writer.get_field(field.number())) {
                match written.containing_oneof().filter(is_declared) {
                    Some(origin) => _ = origins.insert(origin.name().to_owned()),
                    None => independent += 1,
                }
            }
            let kind = match (independent, independent + origins.len()) {
                (2.., _) => "MULTIPLE_FIELDS_MOVED_TO_ONEOF",
                (_, 2..) => "FIELD_MOVED_TO_EXISTING_ONEOF",
                _ => continue,
            };
            self.report(
                kind,
                oneof.full_name(),
                "the writer can set several fields of this oneof, and the reader keeps only one",
                "move at most one existing field, and only into a new oneof",
            );
        }
        for oneof in writer.oneofs().filter(is_declared) {
            let (kept, removed): (Vec<_>, Vec<_>) =
                oneof.fields().partition(|field| reader.get_field(field.number()).is_some());
            if kept.is_empty() && !names.contains(oneof.name()) {
                continue;
            }
            for field in removed {
                self.report(
                    "ONEOF_FIELD_REMOVED",
                    declared(field.full_name()),
                    format!("the reader lacks this field of oneof {}", oneof.name()),
                    "declare the field in both schemas",
                );
            }
        }
    }

    fn enqueue(&mut self, reader: MessageDescriptor, writer: MessageDescriptor) {
        if self.seen.insert((reader.full_name().to_owned(), writer.full_name().to_owned())) {
            self.pending.push_back((reader, writer));
        }
    }

    fn report(&mut self, kind: &'static str, path: &str, message: impl Into<String>, advice: &str) {
        if self.found.len() < INCOMPATIBILITIES_MAX {
            let (path, message, advice) = (path.into(), message.into(), advice.into());
            self.found.push(Incompatibility { kind, path, message, advice });
        }
    }
}

fn differs(property: &str, reader: &str, writer: &str) -> String {
    format!("the {property} is '{reader}' in the reader and '{writer}' in the writer")
}

/// False for the oneof that implements a proto3 `optional`.
fn is_declared(oneof: &OneofDescriptor) -> bool {
    !oneof.fields().next().is_some_and(|field| field.field_descriptor_proto().proto3_optional())
}

/// The label as written. Confluent compares labels only if both fields have one.
fn label(field: &FieldDescriptor) -> Option<&'static str> {
    match field.cardinality() {
        Cardinality::Repeated => Some("repeated"),
        Cardinality::Required => Some("required"),
        Cardinality::Optional => match field.containing_oneof() {
            Some(oneof) => !is_declared(&oneof),
            None => field.parent_file().syntax() == Syntax::Proto2,
        }
        .then_some("optional"),
    }
}

/// A representative of the scalar types that share an encoding with `kind`.
fn family(kind: &Kind) -> &Kind {
    match kind {
        Kind::Int32 | Kind::Uint32 | Kind::Uint64 | Kind::Bool | Kind::Enum(_) => &Kind::Int64,
        Kind::Sint32 => &Kind::Sint64,
        Kind::String => &Kind::Bytes,
        Kind::Sfixed32 => &Kind::Fixed32,
        Kind::Sfixed64 => &Kind::Fixed64,
        other => other,
    }
}

fn local_name(message: &MessageDescriptor) -> &str {
    let name = message.full_name();
    name.strip_prefix(message.package_name()).unwrap_or(name).trim_start_matches('.')
}

fn type_of(field: &FieldDescriptor) -> String {
    match field.kind() {
        _ if field.is_map() => "map".to_owned(),
        kind => format!("{kind:?}"),
    }
}
