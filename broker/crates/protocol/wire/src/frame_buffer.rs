//! Splits a byte stream into frames, with bounded memory.

use bytes::{Buf, BufMut, Bytes, BytesMut};

/// Frames larger than this many bytes get a dedicated buffer.
pub const LARGE_FRAME: usize = 64 << 10;
/// Capacity reserved before the frame size is known. Fits a small request in one read and bounds
/// the cost of an idle connection.
const SMALL_READ: usize = 2 << 10;
/// The same for a connection that has sent more at once, so that a burst takes one read.
const BURST_READ: usize = 16 << 10;
/// Maximum capacity reserved ahead of the received bytes when there is no memory budget. Limits the
/// cost of a peer that announces a large frame and sends nothing.
const MAX_AHEAD: usize = 1 << 20;

/// An invalid frame from the peer, which closes the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FrameError {
    /// The size is negative or too small for a header.
    #[error("frame size {0} is not valid")]
    BadSize(i32),
    /// The size exceeds `socket.request.max.bytes`.
    #[error("frame of {size} bytes exceeds the limit of {max}")]
    TooLarge {
        /// The announced size.
        size: usize,
        /// The largest frame size that is accepted, in bytes.
        max: usize,
    },
}

/// The smallest request: API key, version, correlation id, null client id.
const MIN_REQUEST: i32 = 8;
/// The smallest response: a correlation id.
const MIN_RESPONSE: i32 = 4;

/// The unconsumed input of a connection.
#[derive(Debug)]
pub struct FrameBuffer {
    buffer: BytesMut,
    min_frame: i32,
    max_frame: usize,
    max_ahead: usize,
    /// Bytes of the frames taken since the buffer was last empty.
    burst: usize,
    /// Capacity reserved before the frame size is known.
    read_size: usize,
}

impl FrameBuffer {
    /// A buffer for the server side. Set `has_memory` if the caller reserves memory for the whole
    /// frame before reading it.
    pub fn for_requests(max_frame: usize, has_memory: bool) -> Self {
        let max_ahead = if has_memory { max_frame } else { MAX_AHEAD };
        Self {
            buffer: BytesMut::new(),
            min_frame: MIN_REQUEST,
            max_frame,
            max_ahead,
            burst: 0,
            read_size: SMALL_READ,
        }
    }

    /// A buffer for the client side.
    pub fn for_responses(max_frame: usize) -> Self {
        Self { min_frame: MIN_RESPONSE, ..Self::for_requests(max_frame, false) }
    }

    /// Sets the maximum size of subsequent frames.
    pub fn set_max_frame(&mut self, max_frame: usize) {
        self.max_frame = max_frame;
    }

    /// Returns the next complete frame, without its size prefix.
    pub fn next_frame(&mut self) -> Result<Option<Bytes>, FrameError> {
        let Some(size) = self.announced_size()? else {
            return Ok(None);
        };
        if self.buffer.len() < 4 + size {
            return Ok(None);
        }
        self.buffer.advance(4);
        let frame = self.buffer.split_to(size).freeze();
        self.burst = (self.burst + 4 + size).min(BURST_READ);
        // Leave room: only a read that does not fill the buffer shows that the socket is drained.
        self.read_size = (2 * self.burst).clamp(self.read_size, BURST_READ);
        if self.buffer.is_empty() {
            self.burst = 0;
        }
        Ok(Some(frame))
    }

    /// Whether [`FrameBuffer::next_frame`] has something to return.
    pub fn has_frame(&self) -> bool {
        match self.announced_size() {
            Ok(size) => size.is_some_and(|size| self.buffer.len() >= 4 + size),
            Err(_) => true,
        }
    }

    /// Whether a frame has begun to arrive.
    pub fn is_partial(&self) -> bool {
        !self.buffer.is_empty()
    }

    /// The number of buffered bytes.
    pub fn buffered(&self) -> usize {
        self.buffer.len()
    }

    /// Size of the frame that is arriving, if that is known and allowed.
    pub fn frame_size(&self) -> Option<usize> {
        self.announced_size().ok().flatten()
    }

    /// The bytes of the next frame that have arrived, without its size prefix.
    pub fn frame_start(&self) -> &[u8] {
        self.buffer.get(4..).unwrap_or_default()
    }

    /// The spare capacity for the next read.
    pub fn spare_capacity(&mut self) -> impl BufMut {
        let (missing, limit) = match self.announced_size() {
            Ok(Some(size)) => {
                let missing = (4 + size).saturating_sub(self.buffer.len()).max(1);
                // Stop at the end of a large frame, so that its buffer is freed with it.
                (missing, if size > LARGE_FRAME { missing } else { usize::MAX })
            }
            _ => (self.read_size, usize::MAX),
        };
        // Grow in steps. Reserving on every read of a large frame would reallocate the buffer and
        // touch all of its unused pages.
        let spare = self.buffer.capacity() - self.buffer.len();
        if missing <= self.max_ahead || spare == 0 {
            self.buffer.reserve(missing.min(self.max_ahead));
        }
        (&mut self.buffer).limit(limit)
    }

    /// Frees the buffer if it is empty.
    pub fn release(&mut self) {
        if self.buffer.is_empty() {
            self.buffer = BytesMut::new();
            self.read_size = SMALL_READ;
        }
    }

    fn announced_size(&self) -> Result<Option<usize>, FrameError> {
        let Some(size) = self.buffer.first_chunk::<4>() else {
            return Ok(None);
        };
        let size = i32::from_be_bytes(*size);
        if size < self.min_frame {
            return Err(FrameError::BadSize(size));
        }
        let size = size as usize;
        if size > self.max_frame {
            return Err(FrameError::TooLarge { size, max: self.max_frame });
        }
        Ok(Some(size))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn buffer(bytes: &[u8]) -> FrameBuffer {
        let mut buffer = FrameBuffer::for_requests(100, false);
        buffer.buffer.extend_from_slice(bytes);
        buffer
    }

    /// Simulates one socket read.
    fn fill(buffer: &mut FrameBuffer, arriving: &mut &[u8]) {
        let mut spare = buffer.spare_capacity();
        let (read, rest) = arriving.split_at(spare.chunk_mut().len().min(arriving.len()));
        spare.put_slice(read);
        *arriving = rest;
    }

    #[test]
    fn returns_complete_frames_in_order() {
        let mut buffer = buffer(b"\0\0\0\x08abcdefgh\0\0\0\x09123456789\0\0");
        assert_eq!(buffer.next_frame(), Ok(Some(Bytes::from_static(b"abcdefgh"))));
        assert_eq!(buffer.next_frame(), Ok(Some(Bytes::from_static(b"123456789"))));
        assert_eq!(buffer.next_frame(), Ok(None));
        assert!(buffer.is_partial());
    }

    #[test]
    fn rejects_invalid_sizes_before_allocating() {
        let error = buffer(&i32::MAX.to_be_bytes()).next_frame();
        assert_eq!(error, Err(FrameError::TooLarge { size: i32::MAX as usize, max: 100 }));
        assert_eq!(buffer(&(-1i32).to_be_bytes()).next_frame(), Err(FrameError::BadSize(-1)));
        assert_eq!(buffer(&[0; 4]).next_frame(), Err(FrameError::BadSize(0)));
    }

    #[test]
    fn bounds_preallocation_for_large_frame() {
        let mut buffer = FrameBuffer::for_requests(200 << 20, false);
        buffer.buffer.extend_from_slice(&(100i32 << 20).to_be_bytes());
        for _ in 0..10 {
            fill(&mut buffer, &mut &b"1"[..]);
            assert!(buffer.buffer.capacity() <= MAX_AHEAD + 16, "the reservation must not grow");
        }
    }

    #[test]
    fn large_frame_gets_a_dedicated_buffer() {
        let mut buffer = FrameBuffer::for_requests(200 << 20, true);
        let mut sent = Vec::new();
        for _ in 0..3 {
            sent.extend_from_slice(&(1i32 << 20).to_be_bytes());
            sent.resize(sent.len() + (1 << 20), 7);
        }
        let (mut arriving, mut frames) = (&sent[..], 0);
        while frames < 3 {
            assert!(!arriving.is_empty());
            fill(&mut buffer, &mut arriving);
            if let Some(frame) = buffer.next_frame().unwrap() {
                assert_eq!(frame.len(), 1 << 20);
                assert!(!buffer.is_partial(), "the next frame should not share the buffer");
                frames += 1;
            }
        }
    }

    #[test]
    fn reads_repeated_burst_at_once_until_released() {
        let mut buffer = FrameBuffer::for_requests(1 << 20, true);
        let burst = [&1_100i32.to_be_bytes()[..], &[7; 1_100]].concat().repeat(5);
        let count_reads = |buffer: &mut FrameBuffer| {
            let (mut arriving, mut reads) = (&burst[..], 0);
            while !arriving.is_empty() {
                fill(buffer, &mut arriving);
                while buffer.next_frame().unwrap().is_some() {}
                reads += 1;
            }
            reads
        };
        assert!(count_reads(&mut buffer) > 1);
        assert!((0..20).all(|_| count_reads(&mut buffer) == 1));
        assert!(buffer.spare_capacity().chunk_mut().len() <= 2 * BURST_READ);
        buffer.release();
        assert_eq!(buffer.spare_capacity().chunk_mut().len(), SMALL_READ);
    }
}
