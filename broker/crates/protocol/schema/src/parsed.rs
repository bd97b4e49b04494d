//! The interface that each format implements.

use std::any::Any;

use crate::compatibility::{Incompatibility, Policy};
use crate::decoded::{DecimalBytes, JsonForm};
use crate::error::{DataError, SchemaError};
use crate::tree::Json;

type Comparison = Result<Vec<Incompatibility>, SchemaError>;

/// A schema of one format. [`Schema`](crate::Schema) documents the methods.
pub(crate) trait ParsedSchema: Any + Send + Sync {
    fn check_new(&self) -> Result<(), SchemaError> {
        Ok(())
    }

    fn canonical(&self) -> &str;

    fn normalized(&self) -> String;

    /// `None` selects the canonical text.
    fn formatted(&self, _name: &str) -> Option<String> {
        None
    }

    fn record_name(&self) -> Option<&str>;

    fn record_name_of(&self, _payload: &[u8]) -> Option<String> {
        self.record_name().map(str::to_owned)
    }

    fn top_level_fields(&self) -> Vec<String>;

    fn has_inline_tags(&self) -> bool {
        self.canonical().contains(r#""confluent:tags""#)
    }

    fn incompatibilities(&self, writer: &Self, policy: Policy) -> Comparison
    where
        Self: Sized;

    fn compile(&self) {}

    /// The heap memory after parsing.
    fn parsed_bytes(&self) -> usize;

    /// The memory that compilation has added.
    fn compiled_bytes(&self) -> usize {
        0
    }

    fn validation_bytes(&self, _payload: &[u8]) -> usize {
        0
    }

    fn encoding_bytes(&self, value: &Json) -> usize;

    fn decoding_bytes(&self, payload: &[u8]) -> usize;

    fn validate(&self, payload: &[u8]) -> Result<(), DataError>;

    /// The default suits a format whose work per byte does not depend on the schema.
    fn validate_within(&self, payload: &[u8], _steps: &mut usize) -> Result<(), DataError> {
        self.validate(payload)
    }

    fn encode(&self, value: &Json, message: Option<&str>) -> Result<Vec<u8>, DataError>;

    fn decode(&self, payload: &[u8]) -> Result<Json, DataError>;

    fn encode_as(
        &self,
        value: &Json,
        message: Option<&str>,
        _decimals: DecimalBytes,
    ) -> Result<Vec<u8>, DataError> {
        self.encode(value, message)
    }

    /// Encodes JSON text without its tree. `None` if that is impossible, or the text is invalid.
    fn try_encode_text(&self, _text: &[u8], _decimals: DecimalBytes) -> Option<Vec<u8>> {
        None
    }

    /// May leave a part of the text in `out` on failure.
    fn decode_to(
        &self,
        payload: &[u8],
        form: JsonForm,
        out: &mut Vec<u8>,
    ) -> Result<(), DataError> {
        let is_declared = form == JsonForm::Declared;
        let value = if is_declared { self.decode_declared(payload) } else { self.decode(payload) }?;
        value.write(out, form.is_encodable());
        Ok(())
    }

    /// The tree of [`JsonForm::Declared`], for the default [`Self::decode_to`].
    fn decode_declared(&self, payload: &[u8]) -> Result<Json, DataError> {
        self.decode(payload)
    }

    fn decode_message(&self, data: &[u8], _message: Option<&str>) -> Result<Json, DataError> {
        self.decode(data)
    }
}

/// Makes [`ParsedSchema::incompatibilities`] available on trait objects.
pub(crate) trait AnySchema: ParsedSchema {
    /// `None` if `writer` has another format.
    fn compare(&self, writer: &dyn Any, policy: Policy) -> Option<Comparison>;
}

impl<T: ParsedSchema> AnySchema for T {
    fn compare(&self, writer: &dyn Any, policy: Policy) -> Option<Comparison> {
        Some(self.incompatibilities(writer.downcast_ref()?, policy))
    }
}
