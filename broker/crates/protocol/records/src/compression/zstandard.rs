//! Zstandard (RFC 8878) with reused contexts.
//!
//! A frame declares a window of up to 128 MiB. The decoder maps all of it, but uses memory only
//! for the part that decoded bytes have filled.

#![expect(clippy::disallowed_types, reason = "the lock orders decoders, and guards no state")]

use std::io::{self, ErrorKind, Read};
use std::sync::{Mutex, MutexGuard};

use barnabas_bugs::Unpoisoned;
use zstd::stream::write::Encoder;
use zstd::zstd_safe::{
    CCtx, CParameter, DCtx, ErrorCode, FrameHeaderStatus, InBuffer, OutBuffer, ResetDirective,
    find_frame_compressed_size, get_frame_header,
};

use super::pool::Pool;

/// The largest window of the zstd levels up to 19. Only one decoder of a process at a time fills
/// more of a window, and the others wait.
pub const ORDINARY_WINDOW_BYTES: u64 = 8 << 20;

/// Held by the decoder that has filled more than [`ORDINARY_WINDOW_BYTES`].
static LARGE_WINDOW: Mutex<()> = Mutex::new(());

/// A decoder's context, and the window for which its buffer is sized.
///
/// An invalid frame can refer to data outside its window. In a larger buffer that succeeds, so the
/// broker would accept a batch that consumers and the cleaner cannot read.
pub(super) struct Context {
    inner: DCtx<'static>,
    /// `None` for frames whose content fits into their window: any buffer gives the same result.
    window: Option<u64>,
}

pub(super) struct Decoder<'a> {
    /// `None` only while the decoder is dropped.
    context: Option<Context>,
    /// `None` if the context may get sized for several windows.
    pool: Option<&'a Pool<Context>>,
    input: InBuffer<'a>,
    is_between_frames: bool,
    window: u64,
    decoded: u64,
    /// Released after the window has been freed.
    large_window: Option<MutexGuard<'static, ()>>,
}

impl<'a> Decoder<'a> {
    pub(super) fn new(payload: &'a [u8], pool: &'a Pool<Context>) -> io::Result<Self> {
        let single = first_frame(payload).filter(|frame| frame.rest.is_empty());
        let pool = single.is_some().then_some(pool);
        let window = single.filter(|it| it.content > it.window).map(|it| it.window);
        let idle = pool.and_then(|pool| pool.take(|it| it.window == window));
        let inner = idle.map(|it| it.inner).or_else(DCtx::try_create);
        let mut inner = inner.ok_or(ErrorKind::OutOfMemory)?;
        inner.reset(ResetDirective::SessionOnly).map_err(invalid)?;
        Ok(Self {
            context: Some(Context { inner, window }),
            pool,
            input: InBuffer::around(payload),
            is_between_frames: false,
            window: largest_window(payload),
            decoded: 0,
            large_window: None,
        })
    }
}

impl Read for Decoder<'_> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let Some(context) = self.context.as_mut().filter(|_| !out.is_empty()) else { return Ok(0) };
        if self.window.min(self.decoded) > ORDINARY_WINDOW_BYTES {
            self.large_window.get_or_insert_with(|| LARGE_WINDOW.lock().unpoisoned());
        }
        let (input, mut output) = (&mut self.input, OutBuffer::around(out));
        while output.pos() == 0 && !(self.is_between_frames && input.pos() == input.src.len()) {
            let before = input.pos();
            let wanted = context.inner.decompress_stream(&mut output, input).map_err(invalid)?;
            self.is_between_frames = wanted == 0;
            if wanted > 0 && output.pos() == 0 && input.pos() == before {
                return Err(ErrorKind::UnexpectedEof.into());
            }
        }
        self.decoded += output.pos() as u64;
        Ok(output.pos())
    }
}

impl Drop for Decoder<'_> {
    fn drop(&mut self) {
        if let (Some(context), Some(pool)) = (self.context.take(), self.pool) {
            let bytes = context.inner.sizeof();
            pool.put(context, bytes);
        }
    }
}

/// Appends a frame with the `size` bytes of `source`. The size selects tables that fit the input.
pub(super) fn compress(
    mut source: impl Read,
    size: u64,
    level: i32,
    out: &mut Vec<u8>,
    pool: &Pool<CCtx<'static>>,
) -> io::Result<()> {
    let context = pool.take(|_| true).or_else(CCtx::try_create);
    let mut context = context.ok_or(ErrorKind::OutOfMemory)?;
    context.set_parameter(CParameter::CompressionLevel(level)).map_err(invalid)?;
    let mut encoder = Encoder::with_context(out, &mut context);
    encoder.set_pledged_src_size(Some(size))?;
    io::copy(&mut source, &mut encoder)?;
    encoder.finish()?;
    let bytes = context.sizeof();
    pool.put(context, bytes);
    Ok(())
}

/// The largest window of the frames in `payload`, in bytes. `u64::MAX` if one is malformed.
pub(crate) fn largest_window(mut payload: &[u8]) -> u64 {
    let mut largest = 0;
    while !payload.is_empty() {
        let Some(frame) = first_frame(payload) else { return u64::MAX };
        (largest, payload) = (largest.max(frame.window), frame.rest);
    }
    largest
}

struct Frame<'a> {
    window: u64,
    /// The declared decoded size; `u64::MAX` if there is none.
    content: u64,
    /// What follows the frame.
    rest: &'a [u8],
}

fn first_frame(payload: &[u8]) -> Option<Frame<'_>> {
    let Ok(FrameHeaderStatus::Complete(header)) = get_frame_header(payload) else { return None };
    let rest = payload.get(find_frame_compressed_size(payload).ok()?..)?;
    Some(Frame { window: header.windowSize, content: header.frameContentSize, rest })
}

fn invalid(_: ErrorCode) -> io::Error {
    ErrorKind::InvalidData.into()
}

#[cfg(test)]
pub(crate) mod tests;
