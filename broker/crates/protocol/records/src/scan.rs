//! Walks over records without keeping any of them: offsets, timestamps and shape only.
//!
//! Compressed records are decompressed through a fixed buffer, so that memory is bounded by the
//! codec's window or block, whatever the records expand to.

use std::io::Read;
use std::ops::ControlFlow;

use crate::compression::{Codec, READ_BYTES, decompressor};
use crate::header::{BatchError, BatchHeader};
use crate::inspect::{Inspector, RecordPart};
use crate::varint::{read_varint, read_varlong};

/// Maximum decompressed size of a scanned batch, which bounds CPU time.
pub const MAX_SCANNED_BYTES: u64 = 512 << 20;

/// Maximum decompressed size of a batch in a compacted topic. The cleaner holds it in memory.
pub const MAX_COMPACTED_BYTES: usize = 100 << 20;

const NULL_HEADER_KEY: BatchError = BatchError::MalformedRecord("null header key");

/// The metadata of a scanned record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordMeta {
    /// Offset minus the batch's base offset.
    pub offset_delta: i32,
    /// Timestamp minus the batch's base timestamp, in milliseconds.
    pub timestamp_delta: i64,
    /// Whether the key is not null.
    pub has_key: bool,
    /// Whether the value is not null.
    pub has_value: bool,
    /// Decompressed size without the length prefix, in bytes.
    pub length: u64,
}

/// Visits and validates a batch's records in order until `visit` breaks. A complete scan also
/// checks the record count. Returns the decompressed bytes consumed.
///
/// `payload` is the possibly compressed data after the batch header.
///
/// # Errors
///
/// Fails on the first malformed record, or with `TooLarge` beyond [`MAX_SCANNED_BYTES`].
pub fn scan<F>(header: &BatchHeader, payload: &[u8], visit: F) -> Result<u64, BatchError>
where
    F: FnMut(RecordMeta) -> ControlFlow<()>,
{
    scan_with(header, payload, MAX_SCANNED_BYTES, &mut (), visit)
}

/// Like [`scan`], and also passes keys and values to `inspector`. Stops decompressing soon after
/// `max_bytes`.
///
/// # Errors
///
/// See [`scan`].
pub fn scan_with(
    header: &BatchHeader,
    payload: &[u8],
    max_bytes: u64,
    inspector: &mut impl Inspector,
    visit: impl FnMut(RecordMeta) -> ControlFlow<()>,
) -> Result<u64, BatchError> {
    match header.codec()? {
        Codec::None => walk(SliceSource::new(payload), header.records_count, inspector, visit),
        codec => {
            let source = StreamSource::new(decompressor(codec, payload)?, max_bytes);
            walk(source, header.records_count, inspector, visit)
        }
    }
}

trait Source {
    fn byte(&mut self) -> Result<u8, BatchError>;
    fn skip(&mut self, count: usize) -> Result<(), BatchError>;
    fn take(&mut self, count: usize) -> Result<&[u8], BatchError>;
    /// Bytes consumed since the start.
    fn consumed(&self) -> u64;
    fn at_end(&mut self) -> Result<bool, BatchError>;
}

fn walk<S: Source, F>(
    mut source: S,
    count: i32,
    inspector: &mut impl Inspector,
    mut visit: F,
) -> Result<u64, BatchError>
where
    F: FnMut(RecordMeta) -> ControlFlow<()>,
{
    for index in 0..count {
        let meta = read_meta(&mut source, index, inspector)?;
        if visit(meta).is_break() {
            return Ok(source.consumed());
        }
    }
    if source.at_end()? {
        Ok(source.consumed())
    } else {
        Err(BatchError::MalformedRecord("bytes after the last record"))
    }
}

#[inline]
fn read_meta<S: Source>(
    source: &mut S,
    index: i32,
    inspector: &mut impl Inspector,
) -> Result<RecordMeta, BatchError> {
    let length = read_varint(|| source.byte())?;
    let length =
        u64::try_from(length).map_err(|_| BatchError::MalformedRecord("negative length"))?;
    let end = source.consumed() + length;
    source.byte()?;
    let timestamp_delta = read_varlong(|| source.byte())?;
    let offset_delta = read_varint(|| source.byte())?;
    let has_key = inspect_nullable(source, end, index, RecordPart::Key, inspector)?;
    let has_value = inspect_nullable(source, end, index, RecordPart::Value, inspector)?;
    let headers = read_varint(|| source.byte())?;
    if headers < 0 {
        return Err(BatchError::MalformedRecord("negative header count"));
    }
    if inspector.header_bytes() > 0 {
        inspect_headers(source, end, headers, inspector)?;
        inspector.finish_headers(index);
    } else {
        for _ in 0..headers {
            if !skip_nullable(source, end)? {
                return Err(NULL_HEADER_KEY);
            }
            skip_nullable(source, end)?;
        }
    }
    if source.consumed() == end {
        Ok(RecordMeta { offset_delta, timestamp_delta, has_key, has_value, length })
    } else {
        Err(BatchError::MalformedRecord("length differs from content"))
    }
}

#[inline]
fn inspect_nullable<S: Source>(
    source: &mut S,
    end: u64,
    index: i32,
    part: RecordPart,
    inspector: &mut impl Inspector,
) -> Result<bool, BatchError> {
    let wanted = inspector.prefix_bytes(part);
    if wanted == 0 {
        return skip_nullable(source, end);
    }
    let Some(length) = nullable_length(source, end)? else { return Ok(false) };
    inspector.inspect(index, part, source.take(length.min(wanted))?, length);
    source.skip(length.saturating_sub(wanted))?;
    Ok(true)
}

fn inspect_headers<S: Source>(
    source: &mut S,
    end: u64,
    count: i32,
    inspector: &mut impl Inspector,
) -> Result<(), BatchError> {
    let (wanted, mut key) = (inspector.header_bytes(), Vec::new());
    for _ in 0..count {
        let length = nullable_length(source, end)?.ok_or(NULL_HEADER_KEY)?;
        key.clear();
        key.extend_from_slice(source.take(length.min(wanted))?);
        source.skip(length.saturating_sub(wanted))?;
        if let Some(length) = nullable_length(source, end)? {
            inspector.inspect_header(&key, Some(source.take(length.min(wanted))?));
            source.skip(length.saturating_sub(wanted))?;
        } else {
            inspector.inspect_header(&key, None);
        }
    }
    Ok(())
}

#[inline]
fn skip_nullable<S: Source>(source: &mut S, end: u64) -> Result<bool, BatchError> {
    let Some(length) = nullable_length(source, end)? else { return Ok(false) };
    source.skip(length)?;
    Ok(true)
}

#[inline]
fn nullable_length<S: Source>(source: &mut S, end: u64) -> Result<Option<usize>, BatchError> {
    let length = read_varint(|| source.byte())?;
    if length == -1 {
        return Ok(None);
    }
    let length =
        u64::try_from(length).map_err(|_| BatchError::MalformedRecord("negative length"))?;
    if source.consumed() + length > end {
        return Err(BatchError::MalformedRecord("field exceeds its record"));
    }
    Ok(Some(length as usize))
}

struct SliceSource<'a> {
    bytes: &'a [u8],
    position: usize,
}

impl<'a> SliceSource<'a> {
    fn new(bytes: &'a [u8]) -> Self {
        Self { bytes, position: 0 }
    }
}

impl Source for SliceSource<'_> {
    #[inline]
    fn byte(&mut self) -> Result<u8, BatchError> {
        let byte = *self.bytes.get(self.position).ok_or(BatchError::Truncated)?;
        self.position += 1;
        Ok(byte)
    }

    #[inline]
    fn skip(&mut self, count: usize) -> Result<(), BatchError> {
        if self.bytes.len() - self.position < count {
            return Err(BatchError::Truncated);
        }
        self.position += count;
        Ok(())
    }

    #[inline]
    fn take(&mut self, count: usize) -> Result<&[u8], BatchError> {
        self.skip(count)?;
        Ok(&self.bytes[self.position - count..self.position])
    }

    #[inline]
    fn consumed(&self) -> u64 {
        self.position as u64
    }

    fn at_end(&mut self) -> Result<bool, BatchError> {
        Ok(self.position == self.bytes.len())
    }
}

struct StreamSource<R> {
    reader: R,
    window: Box<[u8]>,
    position: usize,
    filled: usize,
    /// Bytes consumed before the current window.
    passed: u64,
    max_bytes: u64,
    /// Holds inspected data that spans windows.
    joined: Vec<u8>,
}

impl<R: Read> StreamSource<R> {
    fn new(reader: R, max_bytes: u64) -> Self {
        let window = vec![0; READ_BYTES].into_boxed_slice();
        Self { reader, window, position: 0, filled: 0, passed: 0, max_bytes, joined: Vec::new() }
    }

    fn take_across_windows(&mut self, count: usize) -> Result<&[u8], BatchError> {
        self.joined.clear();
        while self.joined.len() < count {
            if self.at_end()? {
                return Err(BatchError::Truncated);
            }
            let here = (self.filled - self.position).min(count - self.joined.len());
            self.joined.extend_from_slice(&self.window[self.position..][..here]);
            self.position += here;
        }
        Ok(&self.joined)
    }

    fn refill(&mut self) -> Result<usize, BatchError> {
        self.passed += self.filled as u64;
        self.position = 0;
        self.filled = 0;
        if self.passed > self.max_bytes {
            return Err(BatchError::TooLarge);
        }
        self.filled = self.reader.read(&mut self.window).map_err(|_| BatchError::Decompression)?;
        Ok(self.filled)
    }
}

impl<R: Read> Source for StreamSource<R> {
    #[inline]
    fn byte(&mut self) -> Result<u8, BatchError> {
        if self.position == self.filled && self.refill()? == 0 {
            return Err(BatchError::Truncated);
        }
        let byte = self.window[self.position];
        self.position += 1;
        Ok(byte)
    }

    #[inline]
    fn skip(&mut self, mut count: usize) -> Result<(), BatchError> {
        loop {
            let here = (self.filled - self.position).min(count);
            self.position += here;
            count -= here;
            if count == 0 {
                return Ok(());
            }
            if self.refill()? == 0 {
                return Err(BatchError::Truncated);
            }
        }
    }

    #[inline]
    fn take(&mut self, count: usize) -> Result<&[u8], BatchError> {
        if count > self.filled - self.position {
            return self.take_across_windows(count);
        }
        self.position += count;
        Ok(&self.window[self.position - count..self.position])
    }

    #[inline]
    fn consumed(&self) -> u64 {
        self.passed + self.position as u64
    }

    fn at_end(&mut self) -> Result<bool, BatchError> {
        Ok(self.position == self.filled && self.refill()? == 0)
    }
}

#[cfg(test)]
mod tests;
