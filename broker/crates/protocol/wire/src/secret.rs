//! Bytes that must not be logged.

use std::fmt;

use bytes::Bytes;

use crate::{DecodeError, Decoder, EncodeError, Encoder, Nullable, Value, Version};

/// A password or data derived from one, hidden from `Debug` output.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct SecretBytes(pub Bytes);

impl fmt::Debug for SecretBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

impl Value for SecretBytes {
    fn read(decoder: &mut Decoder, version: Version) -> Result<Self, DecodeError> {
        Bytes::read(decoder, version).map(Self)
    }

    fn write(&self, encoder: &mut Encoder, version: Version) -> Result<(), EncodeError> {
        self.0.write(encoder, version)
    }

    fn is_filled(&self) -> bool {
        self.0.is_filled()
    }
}

impl Nullable for SecretBytes {
    fn read_nullable(decoder: &mut Decoder, version: Version) -> Result<Option<Self>, DecodeError> {
        Ok(Bytes::read_nullable(decoder, version)?.map(Self))
    }

    fn write_nullable(
        value: Option<&Self>,
        encoder: &mut Encoder,
        version: Version,
    ) -> Result<(), EncodeError> {
        Bytes::write_nullable(value.map(|secret| &secret.0), encoder, version)
    }
}
