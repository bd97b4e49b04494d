//! Rejects typed text that passes for base64. In a `confluent.type.Decimal`, `"1999"` is -2629763.

use prost_reflect::{Kind, MessageDescriptor};

use crate::error::{DataError, DataErrorKind, excerpt};
use crate::tree::Json;

/// Nobody types base64's padding by accident. The empty string is the field's default.
pub(super) fn is_ambiguous_decimal(message: &MessageDescriptor, base64: &str) -> bool {
    message.full_name() == "confluent.type.Decimal" && !base64.is_empty() && !base64.ends_with('=')
}

/// Escaped strings are exempt.
pub(super) fn check(message: &MessageDescriptor, value: &Json) -> Result<(), DataError> {
    if let Some(items) = value.as_array() {
        return items.iter().try_for_each(|item| check(message, item));
    }
    for (name, member) in value.as_object().into_iter().flatten() {
        let field = if message.is_map_entry() {
            Some(message.map_entry_value_field())
        } else {
            message.get_field_by_json_name(name).or_else(|| message.get_field_by_name(name))
        };
        match (field.map(|it| it.kind()), member) {
            (Some(Kind::Message(nested)), _) => check(&nested, member)?,
            (Some(Kind::Bytes), Json::String(text)) if is_ambiguous_decimal(message, text) => {
                return Err(DataErrorKind::DecimalBytes.with(format!(
                    "the decimal's value {} may be text: write the unscaled number's bytes in \
                     base64, such as \"B88=\" for 1999, and without padding, escape a character",
                    excerpt(text)
                )));
            }
            (Some(Kind::Bytes), Json::String(text)) if !text.len().is_multiple_of(4) => {
                let text = excerpt(text);
                return Err(DataError::new(format!("{text} is not bytes: write padded base64")));
            }
            _ => {}
        }
    }
    Ok(())
}
