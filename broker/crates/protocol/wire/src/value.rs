//! Wire encodings of field types.

use bytes::Bytes;

use crate::{DecodeError, Decoder, EncodeError, Encoder, ErrorCode, Uuid, Version};

/// A type that can be a message field.
pub trait Value: Sized {
    /// The minimum encoded size in bytes.
    const MIN_SIZE: usize = 1;

    /// Reads a value.
    ///
    /// # Errors
    ///
    /// Fails if the input is malformed.
    fn read(decoder: &mut Decoder, version: Version) -> Result<Self, DecodeError>;

    /// Appends the value.
    ///
    /// # Errors
    ///
    /// Fails if `version` cannot represent the value.
    fn write(&self, encoder: &mut Encoder, version: Version) -> Result<(), EncodeError>;

    /// Whether the value differs from the default of its type.
    fn is_filled(&self) -> bool;
}

/// A value that can be encoded as null.
pub trait Nullable: Value {
    /// Reads a value or null.
    ///
    /// # Errors
    ///
    /// Fails if the input is malformed.
    fn read_nullable(d: &mut Decoder, version: Version) -> Result<Option<Self>, DecodeError>;

    /// Reads a value or null from a tagged field.
    ///
    /// # Errors
    ///
    /// Fails if the input is malformed.
    fn read_tagged(d: &mut Decoder, version: Version) -> Result<Option<Self>, DecodeError> {
        Self::read_nullable(d, version)
    }

    /// Appends a value or null.
    ///
    /// # Errors
    ///
    /// Fails if `version` cannot represent the value.
    fn write_nullable(
        value: Option<&Self>,
        encoder: &mut Encoder,
        version: Version,
    ) -> Result<(), EncodeError>;
}

/// A derived struct. A nullable struct is preceded by a byte: -1 for null, 1 otherwise. In a tagged
/// field, Kafka marks null with 0.
pub trait Struct: Value {}

impl<T: Struct> Nullable for T {
    fn read_nullable(d: &mut Decoder, version: Version) -> Result<Option<Self>, DecodeError> {
        if i8::from_be_bytes(d.array()?) < 0 {
            return Ok(None);
        }
        T::read(d, version).map(Some)
    }

    fn read_tagged(d: &mut Decoder, version: Version) -> Result<Option<Self>, DecodeError> {
        (d.uvarint()? > 0).then(|| T::read(d, version)).transpose()
    }

    fn write_nullable(
        value: Option<&Self>,
        encoder: &mut Encoder,
        version: Version,
    ) -> Result<(), EncodeError> {
        let Some(value) = value else {
            encoder.put(&(-1i8).to_be_bytes());
            return Ok(());
        };
        encoder.put(&1i8.to_be_bytes());
        value.write(encoder, version)
    }
}

macro_rules! numbers {
    ($($type:ty),*) => {$(
        impl Value for $type {
            const MIN_SIZE: usize = size_of::<$type>();

            fn read(decoder: &mut Decoder, _: Version) -> Result<Self, DecodeError> {
                Ok(Self::from_be_bytes(decoder.array()?))
            }

            fn write(&self, encoder: &mut Encoder, _: Version) -> Result<(), EncodeError> {
                encoder.put(&self.to_be_bytes());
                Ok(())
            }

            fn is_filled(&self) -> bool {
                *self != Self::default()
            }
        }
    )*};
}

numbers!(i8, i16, u16, i32, u32, i64, f64);

impl Value for bool {
    fn read(decoder: &mut Decoder, version: Version) -> Result<Self, DecodeError> {
        Ok(i8::read(decoder, version)? != 0)
    }

    fn write(&self, encoder: &mut Encoder, version: Version) -> Result<(), EncodeError> {
        i8::from(*self).write(encoder, version)
    }

    fn is_filled(&self) -> bool {
        *self
    }
}

impl Value for ErrorCode {
    const MIN_SIZE: usize = 2;

    fn read(decoder: &mut Decoder, version: Version) -> Result<Self, DecodeError> {
        i16::read(decoder, version).map(Self)
    }

    fn write(&self, encoder: &mut Encoder, version: Version) -> Result<(), EncodeError> {
        encoder.errors.add(*self);
        self.0.write(encoder, version)
    }

    fn is_filled(&self) -> bool {
        *self != Self::NONE
    }
}

impl Value for Uuid {
    const MIN_SIZE: usize = 16;

    fn read(decoder: &mut Decoder, _: Version) -> Result<Self, DecodeError> {
        decoder.array().map(Self)
    }

    fn write(&self, encoder: &mut Encoder, _: Version) -> Result<(), EncodeError> {
        encoder.put(&self.0);
        Ok(())
    }

    fn is_filled(&self) -> bool {
        *self != Self::ZERO
    }
}

impl Value for String {
    fn read(decoder: &mut Decoder, version: Version) -> Result<Self, DecodeError> {
        Self::read_nullable(decoder, version)?.ok_or(DecodeError::Null)
    }

    fn write(&self, encoder: &mut Encoder, version: Version) -> Result<(), EncodeError> {
        encoder.put_string_length(Some(self.len()), version.flexible)?;
        encoder.put(self.as_bytes());
        Ok(())
    }

    fn is_filled(&self) -> bool {
        !self.is_empty()
    }
}

/// Reads free text or null: see [`Decoder::text`].
///
/// # Errors
///
/// Fails if the input is malformed.
pub fn read_text(d: &mut Decoder, version: Version) -> Result<Option<String>, DecodeError> {
    d.string_length(version.flexible)?.map(|length| d.text(length)).transpose()
}

impl Nullable for String {
    fn read_nullable(d: &mut Decoder, version: Version) -> Result<Option<Self>, DecodeError> {
        d.string_length(version.flexible)?.map(|length| d.string(length)).transpose()
    }

    fn write_nullable(
        value: Option<&Self>,
        encoder: &mut Encoder,
        version: Version,
    ) -> Result<(), EncodeError> {
        match value {
            Some(value) => value.write(encoder, version),
            None => encoder.put_string_length(None, version.flexible),
        }
    }
}

impl Value for Bytes {
    fn read(decoder: &mut Decoder, version: Version) -> Result<Self, DecodeError> {
        Self::read_nullable(decoder, version)?.ok_or(DecodeError::Null)
    }

    fn write(&self, encoder: &mut Encoder, version: Version) -> Result<(), EncodeError> {
        encoder.put_length(Some(self.len()), version.flexible)?;
        encoder.put(self);
        Ok(())
    }

    fn is_filled(&self) -> bool {
        !self.is_empty()
    }
}

impl Nullable for Bytes {
    fn read_nullable(d: &mut Decoder, version: Version) -> Result<Option<Self>, DecodeError> {
        d.length(version.flexible)?.map(|length| d.slice(length)).transpose()
    }

    fn write_nullable(
        value: Option<&Self>,
        encoder: &mut Encoder,
        version: Version,
    ) -> Result<(), EncodeError> {
        match value {
            Some(value) => value.write(encoder, version),
            None => encoder.put_length(None, version.flexible),
        }
    }
}

impl<T: Value> Value for Vec<T> {
    fn read(decoder: &mut Decoder, version: Version) -> Result<Self, DecodeError> {
        Self::read_nullable(decoder, version)?.ok_or(DecodeError::Null)
    }

    fn write(&self, encoder: &mut Encoder, version: Version) -> Result<(), EncodeError> {
        encoder.put_length(Some(self.len()), version.flexible)?;
        self.iter().try_for_each(|value| value.write(encoder, version))
    }

    fn is_filled(&self) -> bool {
        !self.is_empty()
    }
}

impl<T: Value> Nullable for Vec<T> {
    fn read_nullable(d: &mut Decoder, version: Version) -> Result<Option<Self>, DecodeError> {
        let Some(length) = d.length(version.flexible)? else { return Ok(None) };
        d.list(length, T::MIN_SIZE, |d| T::read(d, version)).map(Some)
    }

    fn write_nullable(
        value: Option<&Self>,
        encoder: &mut Encoder,
        version: Version,
    ) -> Result<(), EncodeError> {
        match value {
            Some(value) => value.write(encoder, version),
            None => encoder.put_length(None, version.flexible),
        }
    }
}
