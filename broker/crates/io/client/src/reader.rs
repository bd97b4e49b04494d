//! Reads response frames within a size limit and an optional memory budget.

use barnabas_runtime::network::PeerStream;
use barnabas_wire::FrameBuffer;
use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt, ReadHalf};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout_at};

use crate::PeerError;
use crate::budget::{Reservation, ResponseBudget};

pub(crate) struct FrameReader {
    stream: ReadHalf<Box<dyn PeerStream>>,
    buffer: FrameBuffer,
    budget: Option<ResponseBudget>,
    /// Stored so that a cancelled read keeps its place in the budget's queue. The mutex only makes
    /// the reader `Sync`.
    reserving: Option<Mutex<BoxFuture<'static, Reservation>>>,
    /// The memory for the incoming frame, and the time at which it was granted.
    reserved: Option<(Reservation, Instant)>,
}

impl FrameReader {
    pub(crate) fn new(
        stream: ReadHalf<Box<dyn PeerStream>>,
        max_frame: usize,
        budget: Option<ResponseBudget>,
    ) -> Self {
        let budget_max = budget.as_ref().map_or(usize::MAX, ResponseBudget::max_response_bytes);
        let buffer = FrameBuffer::for_responses(max_frame.min(budget_max));
        Self { stream, buffer, budget, reserving: None, reserved: None }
    }

    /// Reads at least one more byte. Cancel safe.
    pub(crate) async fn fill(&mut self) -> Result<(), PeerError> {
        let (Some(budget), Some(size)) = (&self.budget, self.buffer.frame_size()) else {
            return self.read().await;
        };
        let limit = budget.receive_timeout;
        let granted_at = if let Some((_, granted_at)) = self.reserved {
            granted_at
        } else {
            let reserving = self
                .reserving
                .get_or_insert_with(|| Mutex::new(Box::pin(budget.clone().reserve(size))));
            let reservation = reserving.get_mut().await;
            self.reserving = None;
            self.reserved.insert((reservation, Instant::now())).1
        };
        timeout_at(granted_at + limit, self.read()).await.unwrap_or(Err(PeerError::Stalled(limit)))
    }

    async fn read(&mut self) -> Result<(), PeerError> {
        match self.stream.read_buf(&mut self.buffer.spare_capacity()).await {
            Ok(count) if count > 0 => Ok(()),
            Ok(_) | Err(_) => Err(PeerError::Disconnected),
        }
    }

    /// Takes the next frame if it is complete. Hold the reservation until the frame is decoded.
    pub(crate) fn next_frame(&mut self) -> Result<Option<(Bytes, Reservation)>, PeerError> {
        let Some(frame) = self.buffer.next_frame()? else { return Ok(None) };
        if self.budget.is_some() {
            // Otherwise an idle connection would keep the frame's allocation alive.
            self.buffer.release();
        }
        let reservation = self.reserved.take().map(|(reservation, _)| reservation);
        Ok(Some((frame, reservation.unwrap_or_default())))
    }

    /// Whether part of a frame has arrived.
    pub(crate) fn is_partial(&self) -> bool {
        self.buffer.is_partial()
    }
}
