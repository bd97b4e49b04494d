//! Converts the proto3 JSON mapping to a payload.

use prost_reflect::prost::Message;
use prost_reflect::prost::encoding::{
    DecodeContext, WireType, decode_key, decode_varint, encode_varint, skip_field,
};
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor};

use super::validate::Layouts;
use crate::error::{DataError, excerpt};
use crate::tree::{Json, Number};

/// To set a field, prost-reflect visits all fields of its oneof.
const ONEOF_VISITS_MAX: usize = 64_000_000;
const PLAIN_NUMBER: &str = ": write a plain number without commas or blanks, or omit the field";
/// Parts of prost-reflect's errors, and what to do about them.
const ADVICE: [(&str, &str); 6] = [
    ("invalid digit", PLAIN_NUMBER),
    ("from empty string", PLAIN_NUMBER),
    ("invalid float literal", PLAIN_NUMBER),
    ("expected a boolean", ": write true or false without quotes, or omit the field"),
    ("unrecognized enum value", ": write a name that the schema declares, or omit the field"),
    ("rfc3339", ": write it like 2026-12-31T23:59:00Z, or omit the field"),
];

pub(super) fn encode(
    layouts: &Layouts,
    descriptor: &MessageDescriptor,
    value: &Json,
) -> Result<Vec<u8>, DataError> {
    let mut survey = Survey::default();
    survey.visit(value)?;
    let values_max = ONEOF_VISITS_MAX / layouts.largest_oneof.max(1);
    if survey.values > values_max {
        return Err(DataError::new(format!(
            "the schema's largest oneof limits a record to {values_max} values: split the record"
        )));
    }
    if survey.has_rounded_number {
        // prost-reflect would store the rounded value in an integer field, but rejects a fraction.
        let mut probe = value.clone();
        replace_rounded_numbers(&mut probe);
        deserialize(descriptor, &probe)?;
    }
    let message = deserialize(descriptor, value)?;
    let mut payload = message_indexes(descriptor);
    let start = payload.len();
    message.encode(&mut payload).map_err(DataError::shortened)?;
    // prost-reflect does not enforce required fields.
    layouts.validate(&payload)?;
    sort_maps(descriptor, &mut payload[start..]);
    Ok(payload)
}

#[derive(Default)]
struct Survey {
    values: usize,
    has_rounded_number: bool,
}

impl Survey {
    fn visit(&mut self, value: &Json) -> Result<(), DataError> {
        self.values += 1;
        match value {
            Json::Number(number) if number.as_f64().is_infinite() => {
                Err(DataError::new(format!("{} is out of range", excerpt(number.as_str()))))
            }
            Json::Number(number) => {
                self.has_rounded_number |= rounds_to_integer(number);
                Ok(())
            }
            Json::Array(items) => items.iter().try_for_each(|it| self.visit(it)),
            Json::Object(members) => members.values().try_for_each(|it| self.visit(it)),
            _ => Ok(()),
        }
    }
}

/// Whether converting `number` to a 64-bit integer by way of a double could change it.
fn rounds_to_integer(number: &Number) -> bool {
    let double = number.as_f64();
    if number.as_i64().is_some() || number.as_u64().is_some() || double.fract() != 0.0 {
        return false;
    }
    let digits = |text: &str| text.replace(['-', '.'], "").trim_matches('0').to_owned();
    let mantissa = number.as_str().split(['e', 'E']).next().unwrap_or_default();
    let rounded = double as i128;
    // These two pass the range check, and then saturate.
    [1 << 63, 1 << 64].contains(&rounded) || digits(mantissa) != digits(&rounded.to_string())
}

fn replace_rounded_numbers(value: &mut Json) {
    match value {
        Json::Number(number) if rounds_to_integer(number) => *value = 0.5_f64.into(),
        Json::Array(items) => items.iter_mut().for_each(replace_rounded_numbers),
        Json::Object(members) => members.values_mut().for_each(replace_rounded_numbers),
        _ => {}
    }
}

fn deserialize(descriptor: &MessageDescriptor, value: &Json) -> Result<DynamicMessage, DataError> {
    let mut track = serde_path_to_error::Track::new();
    let input = serde_path_to_error::Deserializer::new(value.to_value(), &mut track);
    let message = DynamicMessage::deserialize(descriptor.clone(), input);
    // The location can contain map keys, so it must stay out of the error's path.
    message.map_err(|error| {
        let text = error.to_string();
        let advice = ADVICE.iter().find(|it| text.contains(it.0)).map_or("", |it| it.1);
        match track.path().to_string().as_str() {
            "." => DataError::shortened(format_args!("{text}{advice}")),
            location => DataError::shortened(format_args!("{location}: {text}{advice}")),
        }
    })
}

pub(super) fn message_indexes(descriptor: &MessageDescriptor) -> Vec<u8> {
    // A descriptor's path alternates between field numbers and indexes.
    let mut indexes: Vec<_> = descriptor.path().iter().skip(1).step_by(2).copied().collect();
    if indexes == [0] {
        indexes.clear();
    }
    let mut encoded = Vec::new();
    encode_varint((indexes.len() as u64) << 1, &mut encoded);
    for index in indexes {
        encode_varint(u64::from(index.unsigned_abs()) << 1, &mut encoded);
    }
    encoded
}

/// prost-reflect writes map entries in random order, but partitioning and compaction need equal
/// record keys to have equal bytes. Does not enter groups, extensions or `Any` values.
fn sort_maps(descriptor: &MessageDescriptor, data: &mut [u8]) -> Option<()> {
    let (mut start, mut fields) = (0, Vec::new());
    while start < data.len() {
        let mut rest = &data[start..];
        let (number, wire_type) = decode_key(&mut rest).ok()?;
        let mut content = rest;
        skip_field(wire_type, number, &mut rest, DecodeContext::default()).ok()?;
        let (end, field) = (data.len() - rest.len(), descriptor.get_field(number));
        if wire_type == WireType::LengthDelimited
            && let Some(Kind::Message(nested)) = field.as_ref().map(FieldDescriptor::kind)
        {
            let length = decode_varint(&mut content).ok()? as usize;
            sort_maps(&nested, &mut data[end - length..end])?;
        }
        fields.push((number, field.is_some_and(|it| it.is_map()), start..end));
        start = end;
    }
    if fields.iter().any(|(_, is_map, _)| *is_map) {
        fields
            .sort_by_key(|(number, is_map, range)| (*number, is_map.then(|| &data[range.clone()])));
        let sorted = Vec::from_iter(fields.into_iter().map(|(.., range)| &data[range])).concat();
        data.copy_from_slice(&sorted);
    }
    Some(())
}
