//! From the bytes of a stream to frames, with bounded memory.

use bytes::{BufMut, Bytes, BytesMut};

/// Frames above this size have their buffer to themselves, bytes.
pub const LARGE_FRAME: usize = 64 << 10;
/// Room made for a frame of which nothing is known yet: small requests come whole with one read,
/// an idle connection costs no more.
const SMALL_READ: usize = 2 << 10;
/// Most room made ahead of the bytes that arrived, where nothing else bounds it: who announces a
/// large frame and sends nothing reserves no more than this.
const MAX_AHEAD: usize = 1 << 20;

/// Why a connection is closed because of what came in: the sender is at fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FrameError {
    /// The size is negative, or there is no room for a header.
    #[error("frame size {0} is not valid")]
    BadSize(i32),
    /// The size exceeds `socket.request.max.bytes`.
    #[error("frame of {size} bytes exceeds the limit of {max}")]
    TooLarge {
        /// As announced.
        size: usize,
        /// The largest frame size that is accepted, in bytes.
        max: usize,
    },
}

/// The smallest request: API key, version, correlation id, null client id.
const MIN_REQUEST: i32 = 8;
/// The smallest response: a correlation id.
const MIN_RESPONSE: i32 = 4;

/// What arrived on a connection and was not taken yet.
#[derive(Debug)]
pub struct FrameBuffer {
    buffer: BytesMut,
    min_frame: i32,
    max_frame: usize,
    max_ahead: usize,
}

impl FrameBuffer {
    /// For the side that answers. `has_memory`: it reads on only when there is memory for the
    /// whole frame.
    pub fn of_requests(max_frame: usize, has_memory: bool) -> Self {
        let max_ahead = if has_memory { max_frame } else { MAX_AHEAD };
        Self { buffer: BytesMut::new(), min_frame: MIN_REQUEST, max_frame, max_ahead }
    }

    /// For the side that asks.
    pub fn of_responses(max_frame: usize) -> Self {
        Self { min_frame: MIN_RESPONSE, ..Self::of_requests(max_frame, false) }
    }

    /// Changes the largest size of the frames that are still to come.
    pub fn set_max_frame(&mut self, max_frame: usize) {
        self.max_frame = max_frame;
    }

    /// The next frame that arrived whole, without its size.
    pub fn next_frame(&mut self) -> Result<Option<Bytes>, FrameError> {
        let Some(size) = self.announced()? else {
            return Ok(None);
        };
        if self.buffer.len() < 4 + size {
            return Ok(None);
        }
        let mut frame = self.buffer.split_to(4 + size).freeze();
        Ok(Some(frame.split_off(4)))
    }

    /// Whether [`FrameBuffer::next_frame`] has something to return.
    pub fn has_frame(&self) -> bool {
        match self.announced() {
            Ok(size) => size.is_some_and(|size| self.buffer.len() >= 4 + size),
            Err(_) => true,
        }
    }

    /// Whether a frame has begun to arrive.
    pub fn is_partial(&self) -> bool {
        !self.buffer.is_empty()
    }

    /// Bytes that arrived and were not taken.
    pub fn arrived(&self) -> usize {
        self.buffer.len()
    }

    /// Size of the frame that is arriving, if that is known and allowed.
    pub fn frame_size(&self) -> Option<usize> {
        self.announced().ok().flatten()
    }

    /// Where the next bytes of the connection belong.
    pub fn room(&mut self) -> impl BufMut {
        let (missing, most) = match self.announced() {
            Ok(Some(size)) => {
                let missing = (4 + size).saturating_sub(self.buffer.len()).max(1);
                // The next frame gets a buffer of its own, and this one goes with its frame.
                (missing, if size > LARGE_FRAME { missing } else { usize::MAX })
            }
            _ => (SMALL_READ, usize::MAX),
        };
        // In steps: to make room ahead again with every byte of a large frame would move the
        // buffer, and with it every page of the room that nothing has arrived in.
        let room = self.buffer.capacity() - self.buffer.len();
        if missing <= self.max_ahead || room == 0 {
            self.buffer.reserve(missing.min(self.max_ahead));
        }
        (&mut self.buffer).limit(most)
    }

    /// Gives the memory back when nothing is buffered.
    pub fn release(&mut self) {
        if self.buffer.is_empty() {
            self.buffer = BytesMut::new();
        }
    }

    fn announced(&self) -> Result<Option<usize>, FrameError> {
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
        let mut buffer = FrameBuffer::of_requests(100, false);
        buffer.buffer.extend_from_slice(bytes);
        buffer
    }

    /// Takes as much as one read from a socket does.
    fn fill(buffer: &mut FrameBuffer, arriving: &mut &[u8]) {
        let mut room = buffer.room();
        let (read, rest) = arriving.split_at(room.chunk_mut().len().min(arriving.len()));
        room.put_slice(read);
        *arriving = rest;
    }

    #[test]
    fn frames_come_out_whole_and_in_order() {
        let mut buffer = buffer(b"\0\0\0\x08abcdefgh\0\0\0\x09123456789\0\0");
        assert_eq!(buffer.next_frame(), Ok(Some(Bytes::from_static(b"abcdefgh"))));
        assert_eq!(buffer.next_frame(), Ok(Some(Bytes::from_static(b"123456789"))));
        assert_eq!(buffer.next_frame(), Ok(None));
        assert!(buffer.is_partial());
    }

    #[test]
    fn absurd_sizes_are_refused_before_anything_is_reserved() {
        let error = buffer(&i32::MAX.to_be_bytes()).next_frame();
        assert_eq!(error, Err(FrameError::TooLarge { size: i32::MAX as usize, max: 100 }));
        assert_eq!(buffer(&(-1i32).to_be_bytes()).next_frame(), Err(FrameError::BadSize(-1)));
        assert_eq!(buffer(&[0; 4]).next_frame(), Err(FrameError::BadSize(0)));
    }

    #[test]
    fn an_announced_frame_reserves_little() {
        let mut buffer = FrameBuffer::of_requests(200 << 20, false);
        buffer.buffer.extend_from_slice(&(100i32 << 20).to_be_bytes());
        for _ in 0..10 {
            fill(&mut buffer, &mut &b"1"[..]);
            assert!(buffer.buffer.capacity() <= MAX_AHEAD + 16, "as little, byte by byte");
        }
    }

    #[test]
    fn a_large_frame_takes_its_memory_with_it() {
        let mut buffer = FrameBuffer::of_requests(200 << 20, true);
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
                assert!(!buffer.is_partial(), "the next one has begun in the same buffer");
                frames += 1;
            }
        }
    }
}
