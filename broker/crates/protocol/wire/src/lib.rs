//! Kafka protocol messages, headers and error codes: a bounded codec without I/O.
//!
//! * [`api`]: the requests and responses, one file per API, with the names of Kafka's message
//!   definitions; [`consumer_protocol`]: what consumers exchange through JoinGroup and SyncGroup.
//! * [`Decoder`]: reads hostile bytes. Each length is checked against the bytes that remain, and
//!   each allocation against a budget, before it is made; it never panics.
//! * [`Encoder`]: writes; record data that lies in files is left out and marked by a [`Cut`].
//! * [`FrameBuffer`]: cuts the bytes of a connection into frames.
//! * `#[derive(Message)]`: the encoding of a struct in all its versions, for messages and for the
//!   records of Kafka's internal topics alike.

// The derive names this crate by its own name.
extern crate self as barnabas_wire;

#[allow(missing_docs, reason = "the fields are Kafka's; each module says what the API is for")]
pub mod api;
mod api_key;
mod arbitrary;
#[allow(missing_docs, reason = "the fields are Kafka's")]
pub mod consumer_protocol;
mod decoder;
mod encoder;
mod error;
mod error_code;
mod error_counts;
mod frame;
mod frame_buffer;
mod header;
mod message;
mod records;
mod secret;
mod uuid;
mod value;
mod varint;
mod version;

pub use api_key::{ApiKey, Listeners, UnknownApiKey};
#[cfg(feature = "arbitrary")]
pub use arbitrary::{Arbitrary, Source, Vocabulary};
pub use barnabas_wire_derive::Message;
pub use decoder::Decoder;
pub use encoder::{Cut, Encoder};
pub use error::{DecodeError, EncodeError};
pub use error_code::ErrorCode;
pub use error_counts::ErrorCounts;
pub use frame::{Frame, Part, encode_counted_response, encode_request, encode_response};
pub use frame_buffer::{FrameBuffer, FrameError, LARGE_FRAME};
pub use header::{RequestHeader, ResponseHeader};
pub use message::{Message, Request};
pub use records::Records;
pub use secret::SecretBytes;
pub use uuid::{ParseUuidError, Uuid};
pub use value::{Nullable, Struct, Value, read_text};
pub use version::{Version, VersionRange};
