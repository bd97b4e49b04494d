//! Kafka protocol messages, headers and error codes: a bounded codec without I/O.
//!
//! * [`api`]: requests and responses, one file per API, named as in Kafka's message definitions.
//! * [`consumer_protocol`]: the payloads that consumers embed in JoinGroup and SyncGroup.
//! * [`Decoder`]: reads untrusted input and never panics. Lengths are checked against the remaining
//!   bytes, and allocations against a budget.
//! * [`Encoder`]: writes messages, leaving a [`Gap`] for record data that is sent from files.
//! * [`FrameBuffer`]: splits a connection's input into frames.
//! * `#[derive(Message)]`: the versioned encoding of messages and of internal topic records.

// Derived code refers to this crate as `barnabas_wire`.
extern crate self as barnabas_wire;

#[allow(missing_docs, reason = "the fields are Kafka's; each module documents its API")]
pub mod api;
mod api_key;
mod arbitrary;
#[allow(missing_docs, reason = "the fields are Kafka's")]
pub mod consumer_protocol;
mod decoder;
mod encoded_list;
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
pub use decoder::{Decoder, Extent};
pub use encoded_list::EncodedList;
pub use encoder::{Encoder, Gap};
pub use error::{DecodeError, EncodeError};
pub use error_code::ErrorCode;
pub use error_counts::ErrorCounts;
pub use frame::{Frame, FramePart, encode_counted_response, encode_request, encode_response};
pub use frame_buffer::{FrameBuffer, FrameError, LARGE_FRAME};
pub use header::{RequestHeader, ResponseHeader};
pub use message::{Message, Request};
pub use records::Records;
pub use secret::SecretBytes;
pub use uuid::{ParseUuidError, Uuid};
pub use value::{Nullable, Struct, Value, read_text};
pub use version::{Version, VersionRange};
