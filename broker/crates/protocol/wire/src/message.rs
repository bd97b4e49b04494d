//! Messages.

use crate::{
    ApiKey, DecodeError, Decoder, EncodeError, Encoder, ErrorCode, Extent, Value, Version,
    VersionRange,
};

/// A top-level versioned struct on the wire or in a record. Implemented by `#[derive(Message)]`.
pub trait Message: Value {
    /// Kafka's name of the message.
    const NAME: &'static str;
    /// The versions that can be decoded and encoded.
    const VERSIONS: VersionRange;
    /// The first flexible version, if any.
    const FLEXIBLE: Option<i16>;

    /// The encoding parameters of version `number`.
    fn version(number: i16) -> Version {
        Version { number, flexible: Self::FLEXIBLE.is_some_and(|first| number >= first) }
    }

    /// The `throttle_time_ms` field, if the message has one.
    fn throttle_time_ms(&self) -> Option<i32> {
        None
    }

    /// Sets the `throttle_time_ms` field, if the message has one.
    fn set_throttle_time_ms(&mut self, _: i32) {}

    /// A response that has only an error, if the message has its own `error_code` and a nullable
    /// `error_message`. Some versions may lack these fields.
    fn rejection(_: ErrorCode, _: &str) -> Option<Self> {
        None
    }

    /// Reads the message in version `number`, leaving trailing bytes in `decoder`.
    ///
    /// # Errors
    ///
    /// Fails if the version is unsupported or the input is malformed.
    fn decode(decoder: &mut Decoder, number: i16) -> Result<Self, DecodeError> {
        if !Self::VERSIONS.contains(number) {
            return Err(DecodeError::Version { message: Self::NAME, version: number });
        }
        Self::read(decoder, Self::version(number))
    }

    /// Appends the message in version `number`.
    ///
    /// # Errors
    ///
    /// Fails if the version is unsupported or cannot represent a value. Partial output remains in
    /// `encoder`.
    fn encode(&self, encoder: &mut Encoder, number: i16) -> Result<(), EncodeError> {
        if !Self::VERSIONS.contains(number) {
            return Err(EncodeError::Version { message: Self::NAME, version: number });
        }
        self.write(encoder, Self::version(number))
    }
}

impl Decoder {
    /// Measures the next message, without consuming it or allocating its lists. Also returns the
    /// message with all lists empty.
    ///
    /// # Errors
    ///
    /// Fails if the input is malformed, or as soon as the lists exceed `entries_max` in total.
    pub fn outline<M: Message>(
        &self,
        version: i16,
        entries_max: usize,
    ) -> Result<(M, Extent), DecodeError> {
        self.measure(entries_max, |decoder| M::decode(decoder, version))
    }
}

/// The request of an API.
pub trait Request: Message {
    /// The API that this request calls.
    const KEY: ApiKey;
    /// The response type, which uses the same version.
    type Response: Message;
}
