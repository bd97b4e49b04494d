//! Handler return types.

use std::time::Duration;

use barnabas_net::External;
use barnabas_wire::Message;

/// An optional response, with its file slices, throttle time and connection handling.
#[derive(Debug)]
pub struct Reply<M> {
    /// The response; `None` when the client expects none (Produce with acks=0).
    pub message: Option<M>,
    /// File slices for the response's external records, in order.
    pub files: Vec<External>,
    /// The estimated size of the encoded response without `files`; 0 if it is not known.
    pub expected_bytes: usize,
    /// The throttle time, if the handler has charged the request. Otherwise the request is charged
    /// when the response is encoded.
    pub throttle: Option<Duration>,
    /// Whether to close the connection, the only way to report a failure to a client that expects
    /// no response.
    pub hang_up: bool,
}

impl<M> Reply<M> {
    /// Creates a reply from a response and the file slices of its external records.
    pub fn new(message: M, files: Vec<External>) -> Self {
        Self { message: Some(message), files, expected_bytes: 0, throttle: None, hang_up: false }
    }

    /// No response.
    pub fn silent(hang_up: bool) -> Self {
        Self { message: None, files: Vec::new(), expected_bytes: 0, throttle: None, hang_up }
    }
}

/// A handler's return type: the response `M` itself or a [`Reply`].
pub trait IntoReply<M> {
    /// Converts the value into a reply.
    fn into_reply(self) -> Reply<M>;
}

impl<M: Message> IntoReply<M> for M {
    fn into_reply(self) -> Reply<M> {
        Reply::new(self, Vec::new())
    }
}

impl<M: Message> IntoReply<M> for Reply<M> {
    fn into_reply(self) -> Reply<M> {
        self
    }
}
