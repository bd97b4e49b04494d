//! Converts a payload to the proto3 JSON mapping.

use prost_reflect::prost_types::Any;
use prost_reflect::{DynamicMessage, ReflectMessage, SerializeOptions, Value};

use super::validate::{Layout, Layouts};
use crate::error::DataError;
use crate::limits::DECODED_BYTES_MAX;
use crate::tree::Json;

/// Includes fields at their default value, as Confluent's REST Proxy does.
pub(super) fn decode(layouts: &Layouts, payload: &[u8]) -> Result<Json, DataError> {
    let (layout, data) = layouts.select(payload)?;
    let message = Decoder { layouts, bytes: 0 }.decode(layout, data, 0)?;
    let mut output = serde_json::Serializer::new(Vec::new());
    let options = SerializeOptions::new().skip_default_fields(false);
    message.serialize_with_options(&mut output, &options).map_err(DataError::shortened)?;
    Json::from_slice(&output.into_inner()).map_err(DataError::shortened)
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
            return Err(DataError::new(format!(
                "the decoded record exceeds {DECODED_BYTES_MAX} bytes; read it as binary"
            )));
        }
        let message = DynamicMessage::decode(layout.descriptor.clone(), data)
            .map_err(DataError::shortened)?;
        self.inspect(&message, depth)?;
        Ok(message)
    }

    fn inspect(&mut self, message: &DynamicMessage, depth: usize) -> Result<(), DataError> {
        if message.descriptor().full_name() == "google.protobuf.Any" {
            let any: Any = message.transcode_to().map_err(DataError::shortened)?;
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
