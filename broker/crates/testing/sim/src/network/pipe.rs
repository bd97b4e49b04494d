//! One direction of a connection.

use std::collections::VecDeque;
use std::task::Waker;
use std::time::Duration;

use bytes::{Buf, Bytes};
use tokio::time::Instant;

/// Maximum bytes in flight. Further writes wait.
pub(super) const CAPACITY: usize = 256 << 10;
/// Chunks per second on a bandwidth-limited link.
const PORTIONS: u64 = 5;

#[derive(Debug)]
pub(super) struct Pipe {
    queue: VecDeque<(Instant, Bytes)>,
    buffered: usize,
    /// Arrival time of the last write, which keeps delivery in order.
    last_at: Instant,
    /// When a narrow link delivers its next portion.
    paced_until: Instant,
    /// When the end of the stream arrives.
    pub(super) fin: Option<Instant>,
    pub(super) reader: Option<Waker>,
    pub(super) writer: Option<Waker>,
}

pub(super) enum PipeRead {
    Bytes(usize),
    End,
    Later(Instant),
    Nothing,
}

impl Pipe {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            queue: VecDeque::new(),
            buffered: 0,
            last_at: now,
            paced_until: now,
            fin: None,
            reader: None,
            writer: None,
        }
    }

    pub(super) fn free_capacity(&self) -> usize {
        CAPACITY.saturating_sub(self.buffered)
    }

    pub(super) fn send(&mut self, at: Instant, bytes: Bytes) {
        self.last_at = self.last_at.max(at);
        self.buffered += bytes.len();
        self.queue.push_back((self.last_at, bytes));
        wake(&mut self.reader);
    }

    pub(super) fn finish(&mut self, at: Instant) {
        self.last_at = self.last_at.max(at);
        self.fin.get_or_insert(self.last_at);
        wake(&mut self.reader);
    }

    /// Delays queued data until `until`, after a partition heals.
    pub(super) fn postpone(&mut self, until: Instant) {
        for (at, _) in &mut self.queue {
            *at = (*at).max(until);
        }
        self.fin = self.fin.map(|at| at.max(until));
        self.last_at = self.last_at.max(until);
        wake(&mut self.reader);
    }

    /// Everything that was delayed arrives by `until`.
    pub(super) fn hasten(&mut self, until: Instant) {
        for (at, _) in &mut self.queue {
            *at = (*at).min(until);
        }
        self.fin = self.fin.map(|at| at.min(until));
        self.last_at = self.last_at.min(until);
        wake(&mut self.reader);
    }

    /// `bandwidth` is in bytes per second.
    pub(super) fn receive(
        &mut self,
        now: Instant,
        into: &mut [u8],
        bandwidth: Option<u64>,
    ) -> PipeRead {
        let Some((at, bytes)) = self.queue.front_mut() else {
            return match self.fin {
                Some(at) if at <= now => PipeRead::End,
                Some(at) => PipeRead::Later(at),
                None => PipeRead::Nothing,
            };
        };
        let at = (*at).max(self.paced_until);
        if at > now {
            return PipeRead::Later(at);
        }
        let mut count = bytes.len().min(into.len());
        if let Some(rate) = bandwidth {
            count = count.min(usize::try_from(rate.div_ceil(PORTIONS)).unwrap_or(count));
            self.paced_until = now + Duration::from_micros(count as u64 * 1_000_000 / rate);
        }
        into[..count].copy_from_slice(&bytes[..count]);
        bytes.advance(count);
        if bytes.is_empty() {
            self.queue.pop_front();
        }
        self.buffered -= count;
        wake(&mut self.writer);
        PipeRead::Bytes(count)
    }

    pub(super) fn wake(&mut self) {
        wake(&mut self.reader);
        wake(&mut self.writer);
    }
}

fn wake(waker: &mut Option<Waker>) {
    if let Some(waker) = waker.take() {
        waker.wake();
    }
}
