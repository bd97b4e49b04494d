//! Checks encoded messages without building their values, for the produce path.

use std::collections::BTreeMap;

use prost_reflect::prost::encoding::{WireType, decode_key, decode_varint};
use prost_reflect::prost_types::FieldDescriptorProto;
use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::{FileDescriptor, Kind, MessageDescriptor, Syntax};

use super::names::declared;
use crate::error::DataError;
use crate::limits::{DATA_DEPTH_MAX, DECODED_BYTES_MAX};

/// The approximate memory of a decoded value, and of a message's field table.
const VALUE_BYTES: usize = 64;
const MESSAGE_BYTES: usize = 768;

/// The wire layout of every message that a schema can see.
pub(super) struct Layouts {
    messages: Vec<Layout>,
    positions: BTreeMap<String, usize>,
    top_level: Vec<usize>,
    /// The highest number of fields in a oneof.
    pub(super) largest_oneof: usize,
    /// Decoded bytes per byte inside an `Any`, at most. Zero if the schema has no `Any`.
    any_expansion: usize,
}

pub(super) struct Layout {
    pub(super) descriptor: MessageDescriptor,
    /// Sorted by number.
    fields: Vec<FieldLayout>,
    /// The positions of the required fields.
    required: Vec<usize>,
    nested: Vec<usize>,
    /// Memory of the decoded message with all fields at their defaults.
    empty_bytes: usize,
}

struct FieldLayout {
    number: u32,
    name: String,
    label: Label,
    wire_type: WireType,
    message: Option<usize>,
    requires_utf8: bool,
    /// An upper bound on the name that an enum value decodes to.
    symbol_bytes: usize,
    /// Charged per occurrence, for which prost-reflect copies the default and clears the oneof.
    overhead_bytes: usize,
}

impl Layouts {
    pub(super) fn new(file: &FileDescriptor) -> Self {
        let all = || file.parent_pool().all_messages();
        let positions = all().map(|message| message.full_name().to_owned()).zip(0..).collect();
        let oneofs = all().filter_map(|it| it.oneofs().map(|oneof| oneof.fields().len()).max());
        let largest_oneof = oneofs.max().unwrap_or(0);
        let mut layouts = Self {
            messages: Vec::new(),
            positions,
            top_level: Vec::new(),
            largest_oneof,
            any_expansion: 0,
        };
        layouts.top_level = file.messages().filter_map(|it| layouts.position(&it)).collect();
        let symbols = BTreeMap::from_iter(file.parent_pool().all_enums().map(|it| {
            (it.full_name().to_owned(), it.values().map(|it| it.name().len()).max().unwrap_or(0))
        }));
        layouts.messages = all().map(|message| layouts.layout(message, &symbols)).collect();
        if layouts.by_name("google.protobuf.Any").is_some() {
            layouts.any_expansion =
                layouts.messages.iter().map(|it| it.empty_bytes / 2).max().unwrap_or(0);
        }
        layouts
    }

    pub(super) fn by_name(&self, full_name: &str) -> Option<&Layout> {
        self.messages.get(*self.positions.get(full_name)?)
    }

    /// Reads the message indexes: a count and a path of nested messages, as zigzag varints.
    /// Returns the selected message and its encoding.
    pub(super) fn select<'a>(&self, mut data: &'a [u8]) -> Result<(&Layout, &'a [u8]), DataError> {
        let mut next = || {
            let zigzag = decode_varint(&mut data).ok().filter(|zigzag| zigzag & 1 == 0)?;
            usize::try_from(zigzag >> 1).ok()
        };
        let mut find = || {
            let count = next()?;
            let first = if count == 0 { 0 } else { next()? };
            let mut layout = &self.messages[*self.top_level.get(first)?];
            for _ in 1..count {
                layout = &self.messages[*layout.nested.get(next()?)?];
            }
            Some(layout)
        };
        let layout = find()
            .ok_or_else(|| DataError::new("the message indexes select no message of the schema"))?;
        Ok((layout, data))
    }

    pub(super) fn validate(&self, payload: &[u8]) -> Result<(), DataError> {
        let (layout, data) = self.select(payload)?;
        self.check(layout, data, 0).map(drop)
    }

    /// The approximate memory of the decoded message; zero if decoding fails before it allocates.
    pub(super) fn decoded_bytes(&self, payload: &[u8]) -> usize {
        let bytes = self.select(payload).and_then(|(layout, data)| self.check(layout, data, 0));
        let bytes = bytes.ok().filter(|it| *it <= DECODED_BYTES_MAX);
        bytes.map_or(0, |it| DECODED_BYTES_MAX.min(it + payload.len() * self.any_expansion))
    }

    /// Checks a message at `depth`, and returns the approximate memory of its decoded form.
    ///
    /// Unknown fields are accepted, because a producer may forward them from a newer schema.
    pub(super) fn check(
        &self,
        layout: &Layout,
        mut data: &[u8],
        depth: usize,
    ) -> Result<usize, DataError> {
        self.message(Some(layout), &mut data, None, depth)
    }

    /// Reads to the end of `data`, or of the `group` with that number.
    fn message(
        &self,
        layout: Option<&Layout>,
        data: &mut &[u8],
        group: Option<u32>,
        depth: usize,
    ) -> Result<usize, DataError> {
        if depth >= DATA_DEPTH_MAX {
            return Err(DataError::new(format!("nested deeper than {DATA_DEPTH_MAX} levels")));
        }
        let fields = layout.map_or(&[][..], |layout| &layout.fields);
        let mut bytes = layout.map_or(MESSAGE_BYTES, |layout| layout.empty_bytes);
        let mut required = Vec::new();
        while !data.is_empty() || group.is_some() {
            let (number, wire_type) =
                decode_key(data).map_err(|_| DataError::new("invalid or truncated field tag"))?;
            if wire_type == WireType::EndGroup && group == Some(number) {
                break;
            }
            let field = fields.binary_search_by_key(&number, |it| it.number).ok();
            let field = field.map(|index| &fields[index]);
            bytes += self.value(field, number, wire_type, data, depth).map_err(|error| {
                if let Some(field) = field { error.within(&field.name) } else { error }
            })?;
            bytes += field.map_or(0, |field| field.overhead_bytes);
            if field.is_some_and(|field| field.label == Label::Required) {
                required.push(number);
            }
        }
        layout.map_or(Ok(()), |layout| layout.check_required(required))?;
        Ok(bytes)
    }

    fn value(
        &self,
        field: Option<&FieldLayout>,
        number: u32,
        wire_type: WireType,
        data: &mut &[u8],
        depth: usize,
    ) -> Result<usize, DataError> {
        let layout = field.and_then(|field| field.message).map(|index| &self.messages[index]);
        // As in Confluent, a group in a binary descriptor becomes a message field.
        if wire_type == WireType::StartGroup && (field.is_none() || layout.is_some()) {
            return self.message(layout, data, Some(number), depth + 1);
        }
        if let Some(field) = field.filter(|field| field.wire_type != wire_type) {
            let is_packable = field.label == Label::Repeated && layout.is_none();
            if !is_packable || wire_type != WireType::LengthDelimited {
                let message =
                    format!("expected wire type {:?}, not {wire_type:?}", field.wire_type);
                return Err(DataError::new(message));
            }
            let (mut items, mut bytes) = (read(wire_type, data)?, 0);
            while !items.is_empty() {
                read(field.wire_type, &mut items)?;
                bytes += VALUE_BYTES + field.symbol_bytes;
            }
            return Ok(bytes);
        }
        let content = read(wire_type, data)?;
        if let Some(layout) = layout {
            return self.check(layout, content, depth + 1);
        }
        if field.is_some_and(|field| field.requires_utf8)
            && !content.is_ascii()
            && std::str::from_utf8(content).is_err()
        {
            return Err(DataError::new("the string is not valid UTF-8"));
        }
        Ok(VALUE_BYTES + content.len() + field.map_or(0, |field| field.symbol_bytes))
    }

    fn position(&self, message: &MessageDescriptor) -> Option<usize> {
        self.positions.get(message.full_name()).copied()
    }

    /// The messages that the indexes within `parent` select.
    ///
    /// Go's serializer counts the entries of `map<>` fields, which Java's does not. No record is a
    /// map entry, so an index that points at one is read as if the maps were declared first.
    fn nested(&self, parent: &MessageDescriptor) -> Vec<usize> {
        let (entries, declared): (Vec<_>, Vec<_>) =
            parent.child_messages().partition(MessageDescriptor::is_map_entry);
        let children = parent.child_messages().enumerate().filter_map(|(index, child)| {
            let shifted = declared.get(index.saturating_sub(entries.len()));
            self.position(if child.is_map_entry() { shifted? } else { &child })
        });
        children.collect()
    }

    /// `symbols` has the length of the longest constant of each enum.
    fn layout(&self, descriptor: MessageDescriptor, symbols: &BTreeMap<String, usize>) -> Layout {
        let is_proto3 = descriptor.parent_file().syntax() == Syntax::Proto3;
        let describe = |field: &FieldDescriptorProto, kind: Kind, overhead: usize| FieldLayout {
            number: field.number().unsigned_abs(),
            name: declared(field.name()).to_owned(),
            label: field.label(),
            wire_type: match field.r#type() {
                Type::Group => WireType::StartGroup,
                _ => kind.wire_type(),
            },
            message: kind.as_message().and_then(|message| self.position(message)),
            requires_utf8: is_proto3 && kind == Kind::String,
            symbol_bytes: kind.as_enum().map_or(0, |it| symbols[it.full_name()]),
            overhead_bytes: overhead + field.default_value().len(),
        };
        let mut fields = Vec::new();
        for field in descriptor.fields() {
            let siblings = field.containing_oneof().map_or(0, |oneof| oneof.fields().len());
            fields.push(describe(field.field_descriptor_proto(), field.kind(), siblings));
        }
        for field in descriptor.extensions() {
            let name_bytes = field.json_name().len();
            fields.push(describe(field.field_descriptor_proto(), field.kind(), name_bytes));
        }
        fields.sort_by_key(|field| field.number);
        let name_bytes: usize = descriptor.fields().map(|field| field.json_name().len()).sum();
        let nested = self.nested(&descriptor);
        Layout {
            required: (0..fields.len()).filter(|it| fields[*it].label == Label::Required).collect(),
            empty_bytes: MESSAGE_BYTES + fields.len() * VALUE_BYTES + name_bytes,
            descriptor,
            fields,
            nested,
        }
    }
}

impl Layout {
    fn check_required(&self, mut present: Vec<u32>) -> Result<(), DataError> {
        present.sort_unstable();
        present.dedup();
        if present.len() == self.required.len() {
            return Ok(());
        }
        let mut required = self.required.iter().map(|position| &self.fields[*position]);
        let missing = required.find(|field| present.binary_search(&field.number).is_err());
        let name = missing.map_or("", |field| &field.name);
        Err(DataError::new("the required field is missing").within(name))
    }
}

/// Consumes one value and returns its content, which is empty for a varint.
fn read<'a>(wire_type: WireType, data: &mut &'a [u8]) -> Result<&'a [u8], DataError> {
    let length = match wire_type {
        WireType::Varint => decode_varint(data).ok().map(|_| 0),
        WireType::ThirtyTwoBit => Some(4),
        WireType::SixtyFourBit => Some(8),
        WireType::LengthDelimited => decode_varint(data).ok().and_then(|n| n.try_into().ok()),
        WireType::StartGroup | WireType::EndGroup => None,
    };
    let split = length.and_then(|length| data.split_at_checked(length));
    let (content, rest) = split.ok_or_else(|| DataError::new("invalid or truncated value"))?;
    *data = rest;
    Ok(content)
}
