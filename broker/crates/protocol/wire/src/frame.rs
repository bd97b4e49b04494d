//! Frames: a size of 4 bytes, a header and a message.

use bytes::Bytes;

use crate::{
    ApiKey, EncodeError, Encoder, ErrorCounts, Gap, Message, Request, RequestHeader, ResponseHeader,
};

/// Initial buffer capacity, enough for most messages without records.
const CAPACITY: usize = 256;

/// An encoded frame, ready to be sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Frame {
    /// The bytes in memory, the leading size included.
    pub bytes: Bytes,
    /// The gaps for external data, in order of position.
    pub gaps: Vec<Gap>,
}

/// A piece of a frame, in the order of sending.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FramePart {
    /// Bytes in memory.
    Bytes(Bytes),
    /// The number of bytes to take from the next external source.
    External(usize),
}

impl Frame {
    /// Bytes that the frame takes on the wire.
    pub fn len(&self) -> usize {
        self.gaps.iter().fold(self.bytes.len(), |total, gap| total.saturating_add(gap.length))
    }

    /// Whether the frame is empty. An encoded frame never is.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The parts of the frame. Empty byte parts are omitted, but empty gaps are kept so that gaps
    /// match their external sources one to one.
    pub fn parts(&self) -> impl Iterator<Item = FramePart> {
        let ends = self.gaps.iter().map(|gap| gap.position).chain([self.bytes.len()]);
        let mut start = 0;
        ends.enumerate().flat_map(move |(index, end)| {
            let bytes = self.bytes.slice(start..end);
            start = end;
            let external = self.gaps.get(index).map(|gap| FramePart::External(gap.length));
            let bytes = (!bytes.is_empty()).then_some(FramePart::Bytes(bytes));
            bytes.into_iter().chain(external)
        })
    }
}

/// Encodes a request with its header.
///
/// # Errors
///
/// Fails if the request cannot be encoded in `version`, or the frame exceeds 2 GiB.
pub fn encode_request<R: Request>(
    version: i16,
    correlation_id: i32,
    client_id: Option<&str>,
    request: &R,
) -> Result<Frame, EncodeError> {
    let mut encoder = start(0);
    let client_id = client_id.map(str::to_owned);
    RequestHeader { api_key: R::KEY, api_version: version, correlation_id, client_id }
        .encode(&mut encoder)?;
    request.encode(&mut encoder, version)?;
    finish(encoder)
}

/// Encodes a response with its header.
///
/// # Errors
///
/// Fails if the response cannot be encoded in `version`, or the frame exceeds 2 GiB.
pub fn encode_response<M: Message>(
    key: ApiKey,
    version: i16,
    correlation_id: i32,
    response: &M,
) -> Result<Frame, EncodeError> {
    encode_counted_response(key, version, correlation_id, response, 0).map(|(frame, _)| frame)
}

/// Like [`encode_response`], but also returns the error code counts. The buffer starts with room
/// for `expected_bytes`, so that records are not copied again as it grows.
///
/// # Errors
///
/// Fails like [`encode_response`].
pub fn encode_counted_response<M: Message>(
    key: ApiKey,
    version: i16,
    correlation_id: i32,
    response: &M,
    expected_bytes: usize,
) -> Result<(Frame, ErrorCounts), EncodeError> {
    let mut encoder = start(expected_bytes);
    ResponseHeader { correlation_id }.encode(&mut encoder, key, version);
    response.encode(&mut encoder, version)?;
    let errors = std::mem::take(&mut encoder.errors);
    Ok((finish(encoder)?, errors))
}

fn start(expected_bytes: usize) -> Encoder {
    let mut encoder = Encoder::with_capacity(CAPACITY + expected_bytes);
    encoder.put(&[0; 4]);
    encoder
}

fn finish(mut encoder: Encoder) -> Result<Frame, EncodeError> {
    let size = encoder.total_len() - 4;
    let size = i32::try_from(size).map_err(|_| EncodeError::Length(size))?;
    encoder.patch_i32(0, size);
    let (bytes, gaps) = encoder.into_parts();
    Ok(Frame { bytes, gaps })
}
