//! Request and response headers.

use crate::{
    ApiKey, DecodeError, Decoder, EncodeError, Encoder, Nullable, Value, Version, read_text,
};

const PLAIN: Version = Version { number: 1, flexible: false };

/// A request header: version 1, or 2 if the request version is flexible.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestHeader {
    /// The API that the request calls.
    pub api_key: ApiKey,
    /// The version of the request and its response. Not validated, because ApiVersions must respond
    /// even to unsupported versions.
    pub api_version: i16,
    /// Chosen by the client, returned in the response.
    pub correlation_id: i32,
    /// `client.id`.
    pub client_id: Option<String>,
}

impl RequestHeader {
    /// Reads a header.
    ///
    /// # Errors
    ///
    /// Fails if the API key is unknown or the header is malformed.
    pub fn decode(decoder: &mut Decoder) -> Result<Self, DecodeError> {
        let key = i16::read(decoder, PLAIN)?;
        let api_key = ApiKey::try_from(key).map_err(|error| DecodeError::ApiKey(error.0))?;
        let api_version = i16::read(decoder, PLAIN)?;
        let correlation_id = i32::read(decoder, PLAIN)?;
        // The client id is non-compact even in header version 2 (KIP-482).
        let client_id = read_text(decoder, PLAIN)?;
        if api_key.is_flexible(api_version) {
            decoder.skip_tags()?;
        }
        Ok(Self { api_key, api_version, correlation_id, client_id })
    }

    /// Appends the header.
    ///
    /// # Errors
    ///
    /// Fails if the client id is too long.
    pub fn encode(&self, encoder: &mut Encoder) -> Result<(), EncodeError> {
        (self.api_key as i16).write(encoder, PLAIN)?;
        self.api_version.write(encoder, PLAIN)?;
        self.correlation_id.write(encoder, PLAIN)?;
        String::write_nullable(self.client_id.as_ref(), encoder, PLAIN)?;
        if self.api_key.is_flexible(self.api_version) {
            encoder.put_uvarint(0);
        }
        Ok(())
    }
}

/// A response header: version 0, or 1 if the response version is flexible. ApiVersions always uses
/// version 0, so that clients can parse it before version negotiation (KIP-511).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ResponseHeader {
    /// The request's correlation id.
    pub correlation_id: i32,
}

impl ResponseHeader {
    /// Reads a response header.
    ///
    /// # Errors
    ///
    /// Fails if the header is malformed.
    pub fn decode(decoder: &mut Decoder, key: ApiKey, version: i16) -> Result<Self, DecodeError> {
        let correlation_id = i32::read(decoder, PLAIN)?;
        if has_tags(key, version) {
            decoder.skip_tags()?;
        }
        Ok(Self { correlation_id })
    }

    /// Appends the header of a response.
    pub fn encode(self, encoder: &mut Encoder, key: ApiKey, version: i16) {
        encoder.put(&self.correlation_id.to_be_bytes());
        if has_tags(key, version) {
            encoder.put_uvarint(0);
        }
    }
}

fn has_tags(key: ApiKey, version: i16) -> bool {
    key != ApiKey::ApiVersions && key.is_flexible(version)
}
