//! Messages.

use crate::{ApiKey, DecodeError, Decoder, EncodeError, Encoder, Value, Version, VersionRange};

/// A struct that stands on its own on the wire or in a record: derived by `#[derive(Message)]`.
pub trait Message: Value {
    /// Kafka's name of the message.
    const NAME: &'static str;
    /// The versions that can be decoded and encoded.
    const VERSIONS: VersionRange;
    /// The first flexible version, if any is.
    const FLEXIBLE: Option<i16>;

    /// What `number` means for this message.
    fn version(number: i16) -> Version {
        Version { number, flexible: Self::FLEXIBLE.is_some_and(|first| number >= first) }
    }

    /// For how long its sender does not read from the client, ms; none for a message without that
    /// field.
    fn throttle_time_ms(&self) -> Option<i32> {
        None
    }

    /// Sets that time; does nothing to a message without the field.
    fn set_throttle_time_ms(&mut self, _: i32) {}

    /// Reads the message in the version `number`; bytes after it are left in `decoder`.
    ///
    /// # Errors
    /// The message has no such version, or the bytes are not one.
    fn decode(decoder: &mut Decoder, number: i16) -> Result<Self, DecodeError> {
        if !Self::VERSIONS.contains(number) {
            return Err(DecodeError::Version { message: Self::NAME, version: number });
        }
        Self::read(decoder, Self::version(number))
    }

    /// Appends the message in the version `number`.
    ///
    /// # Errors
    /// The message has no such version, or has values that the version cannot carry; then what
    /// was already written stays in `encoder`.
    fn encode(&self, encoder: &mut Encoder, number: i16) -> Result<(), EncodeError> {
        if !Self::VERSIONS.contains(number) {
            return Err(EncodeError::Version { message: Self::NAME, version: number });
        }
        self.write(encoder, Self::version(number))
    }
}

/// The request of an API.
pub trait Request: Message {
    /// The API that this request calls.
    const KEY: ApiKey;
    /// What answers it, in the same version.
    type Response: Message;
}
