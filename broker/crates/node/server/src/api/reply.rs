//! What handlers return.

use std::time::Duration;

use barnabas_runtime::network::FileSlice;
use barnabas_wire::Message;

/// A response that is more, or less, than a message.
#[derive(Debug)]
pub struct Reply<M> {
    /// The response; `None` when the client expects none (Produce with acks=0).
    pub message: Option<M>,
    /// What fills the response's external records, in the order they appear in it.
    pub files: Vec<FileSlice>,
    /// For how long the client is throttled, if the handler has charged the request. Otherwise it
    /// is charged when it is answered.
    pub throttle: Option<Duration>,
    /// Whether the connection ends: the one way to report a failure to a client that expects no
    /// response.
    pub hang_up: bool,
}

impl<M> Reply<M> {
    /// A response, with what fills its external records.
    pub fn new(message: M, files: Vec<FileSlice>) -> Self {
        Self { message: Some(message), files, throttle: None, hang_up: false }
    }

    /// No response.
    pub fn silent(hang_up: bool) -> Self {
        Self { message: None, files: Vec::new(), throttle: None, hang_up }
    }
}

/// What a handler may return for a response `M`: the message itself or a [`Reply`].
pub trait IntoReply<M> {
    /// Wraps a message in a reply; a reply stays as it is.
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
