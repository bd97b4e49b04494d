//! Converts between payloads and the proto3 JSON mapping.

use std::fmt::Display;

use prost_reflect::prost::Message;
use prost_reflect::prost::encoding::encode_varint;
use prost_reflect::prost_types::Any;
use prost_reflect::{DynamicMessage, MessageDescriptor, ReflectMessage, SerializeOptions, Value};

use super::validate::{Layout, Layouts};
use crate::error::DataError;
use crate::limits::DECODED_BYTES_MAX;
use crate::tree::Json;

pub(super) fn encode(descriptor: &MessageDescriptor, value: &Json) -> Result<Vec<u8>, DataError> {
    let mut track = serde_path_to_error::Track::new();
    let input = serde_path_to_error::Deserializer::new(value.to_value(), &mut track);
    let message = DynamicMessage::deserialize(descriptor.clone(), input);
    // The location can contain map keys, so it must stay out of the error's path.
    let message = message.map_err(|error| match track.path().to_string().as_str() {
        "." => data_error(error),
        location => data_error(format_args!("{location}: {error}")),
    })?;
    // A descriptor's path alternates between field numbers and indexes.
    let mut indexes: Vec<_> = descriptor.path().iter().skip(1).step_by(2).copied().collect();
    if indexes == [0] {
        indexes.clear();
    }
    let mut payload = Vec::new();
    encode_varint((indexes.len() as u64) << 1, &mut payload);
    for index in indexes {
        encode_varint(u64::from(index.unsigned_abs()) << 1, &mut payload);
    }
    message.encode(&mut payload).map_err(data_error)?;
    Ok(payload)
}

/// Includes fields at their default value, as Confluent's REST Proxy does.
pub(super) fn decode(layouts: &Layouts, payload: &[u8]) -> Result<Json, DataError> {
    let (layout, data) = layouts.select(payload)?;
    let message = Decoder { layouts, bytes: 0 }.decode(layout, data, 0)?;
    let mut output = serde_json::Serializer::new(Vec::new());
    let options = SerializeOptions::new().skip_default_fields(false);
    message.serialize_with_options(&mut output, &options).map_err(data_error)?;
    Json::from_slice(&output.into_inner()).map_err(data_error)
}

/// Limits depth and memory across `Any` values, which prost-reflect unpacks without a limit.
struct Decoder<'a> {
    layouts: &'a Layouts,
    bytes: usize,
}

impl Decoder<'_> {
    fn decode(
        &mut self,
        layout: &Layout,
        data: &[u8],
        depth: usize,
    ) -> Result<DynamicMessage, DataError> {
        self.bytes += self.layouts.check(layout, data, depth)?;
        if self.bytes > DECODED_BYTES_MAX {
            return Err(data_error(format_args!(
                "the decoded record exceeds {DECODED_BYTES_MAX} bytes; read it as binary"
            )));
        }
        let message =
            DynamicMessage::decode(layout.descriptor.clone(), data).map_err(data_error)?;
        self.inspect(&message, depth)?;
        Ok(message)
    }

    fn inspect(&mut self, message: &DynamicMessage, depth: usize) -> Result<(), DataError> {
        if message.descriptor().full_name() == "google.protobuf.Any" {
            let any: Any = message.transcode_to().map_err(data_error)?;
            let layout = any.type_url.rsplit('/').next().and_then(|it| self.layouts.by_name(it));
            let layout = layout.ok_or_else(|| {
                DataError::new("an Any holds a type that the schema neither declares nor imports")
            })?;
            return self.decode(layout, &any.value, depth + 1).map(drop);
        }
        let mut values = message.fields().map(|it| it.1).chain(message.extensions().map(|it| it.1));
        values.try_for_each(|value| self.inspect_value(value, depth + 1))
    }

    fn inspect_value(&mut self, value: &Value, depth: usize) -> Result<(), DataError> {
        match value {
            Value::Message(message) => self.inspect(message, depth),
            Value::List(items) => items.iter().try_for_each(|it| self.inspect_value(it, depth)),
            Value::Map(map) => map.values().try_for_each(|it| self.inspect_value(it, depth)),
            _ => Ok(()),
        }
    }
}

/// Shortens the message, since libraries quote whole values.
fn data_error(error: impl Display) -> DataError {
    DataError::new(format!("{:.500}", error.to_string()))
}
