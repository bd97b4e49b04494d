//! A request in the queue of its connection.

use std::task::{Context, Poll};

use crate::wake_filter::WakeFilter;
use crate::{BadRequest, CompletedRequest, Pending};

pub(super) enum RequestSlot {
    /// Starts on reaching the head of the queue.
    Deferred {
        pending: Pending,
        outlives: bool,
        frame_bytes: usize,
        /// The result of [`crate::Session::has_large_response`].
        is_large: bool,
    },
    /// The flag is the result of [`crate::Session::outlives_connection`]. Only a request that
    /// started behind an unfinished one has a filter, which costs an allocation.
    Running(Pending, bool, Option<WakeFilter>),
    Done(CompletedRequest),
}

pub(super) fn poll_request(
    pending: &mut Pending,
    filter: Option<&mut WakeFilter>,
    cx: &mut Context<'_>,
) -> Poll<Result<CompletedRequest, BadRequest>> {
    match filter {
        Some(filter) => filter.poll(pending.as_mut(), cx),
        None => pending.as_mut().poll(cx),
    }
}

impl RequestSlot {
    pub(super) fn start(
        mut pending: Pending,
        outlives: bool,
        mut filter: Option<WakeFilter>,
        cx: &mut Context<'_>,
    ) -> Result<Self, BadRequest> {
        Ok(match poll_request(&mut pending, filter.as_mut(), cx) {
            Poll::Ready(completed) => Self::Done(completed?),
            Poll::Pending => Self::Running(pending, outlives, filter),
        })
    }

    /// Memory held, in bytes.
    pub(super) fn memory(&self) -> usize {
        match self {
            Self::Deferred { frame_bytes, .. } => *frame_bytes,
            Self::Running(..) => 0,
            Self::Done(completed) => completed.memory(),
        }
    }
}
