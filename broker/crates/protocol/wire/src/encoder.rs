//! The message encoder.

use bytes::{BufMut, Bytes, BytesMut};

use crate::{EncodeError, ErrorCounts, varint};

/// A gap in the output that the sender fills from an external source, such as a log file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Gap {
    /// The offset of the gap in the encoder's output.
    pub position: usize,
    /// The length of the gap in bytes.
    pub length: usize,
}

/// An output buffer with gaps for external data.
#[derive(Debug, Default)]
pub struct Encoder {
    buffer: BytesMut,
    gaps: Vec<Gap>,
    /// Counts of the error codes written so far.
    pub(crate) errors: ErrorCounts,
}

impl Encoder {
    /// An empty encoder.
    pub fn new() -> Self {
        Self::default()
    }

    /// An empty encoder with `capacity` bytes preallocated.
    pub fn with_capacity(capacity: usize) -> Self {
        Self { buffer: BytesMut::with_capacity(capacity), ..Self::default() }
    }

    /// Bytes written so far, excluding gaps.
    pub fn len(&self) -> usize {
        self.buffer.len()
    }

    /// Whether nothing was written.
    pub fn is_empty(&self) -> bool {
        self.buffer.is_empty()
    }

    /// The output size including gaps.
    pub fn total_len(&self) -> usize {
        self.gaps.iter().fold(self.buffer.len(), |total, gap| total.saturating_add(gap.length))
    }

    /// Returns the output of a message without gaps.
    pub fn into_bytes(self) -> Bytes {
        self.buffer.freeze()
    }

    /// Returns the output and its gaps, in order of position.
    pub fn into_parts(self) -> (Bytes, Vec<Gap>) {
        (self.buffer.freeze(), self.gaps)
    }

    /// Appends bytes as they are.
    #[inline] // Turns the copy of an integer into a store.
    pub fn put(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// Leaves a gap of `length` bytes for the sender to fill.
    pub fn put_gap(&mut self, length: usize) {
        self.gaps.push(Gap { position: self.buffer.len(), length });
    }

    /// Appends an unsigned variable-length integer.
    pub fn put_uvarint(&mut self, value: u32) {
        varint::put(&mut self.buffer, value);
    }

    /// Moves the output into an allocation of its exact size. The buffer is reused.
    pub(crate) fn take_output(&mut self) -> Bytes {
        let output = Bytes::copy_from_slice(&self.buffer);
        self.buffer.clear();
        output
    }

    /// Appends the output of an encoder without gaps, and adds its error counts.
    pub(crate) fn append(&mut self, other: &Self) {
        self.put(&other.buffer);
        self.errors.add_all(&other.errors);
    }

    /// Appends the length of a nullable string.
    pub(crate) fn put_string_length(
        &mut self,
        length: Option<usize>,
        flexible: bool,
    ) -> Result<(), EncodeError> {
        let short = length.map_or(Ok(-1), |length| {
            i16::try_from(length).map_err(|_| EncodeError::Length(length))
        })?;
        if flexible {
            return self.put_length(length, true);
        }
        self.put(&short.to_be_bytes());
        Ok(())
    }

    /// Appends the length of a nullable array or byte sequence.
    pub(crate) fn put_length(
        &mut self,
        length: Option<usize>,
        flexible: bool,
    ) -> Result<(), EncodeError> {
        let plain = length.map_or(Ok(-1), |length| {
            i32::try_from(length).map_err(|_| EncodeError::Length(length))
        })?;
        if flexible {
            // `plain` is in -1..=i32::MAX, so the result fits in a u32.
            self.put_uvarint((plain.wrapping_add(1)).cast_unsigned());
        } else {
            self.put(&plain.to_be_bytes());
        }
        Ok(())
    }

    /// Appends a tagged field whose value `write` appends.
    ///
    /// # Errors
    ///
    /// Fails if `write` fails.
    pub fn put_tag(
        &mut self,
        tag: u32,
        write: impl FnOnce(&mut Self) -> Result<(), EncodeError>,
    ) -> Result<(), EncodeError> {
        self.put_uvarint(tag);
        let start = self.buffer.len();
        // Most values are shorter than 128 bytes, so that their size takes one byte.
        self.buffer.put_u8(0);
        write(self)?;
        let size = self.buffer.len() - start - 1;
        let size = u32::try_from(size).map_err(|_| EncodeError::Length(size))?;
        self.patch_size(start, size);
        Ok(())
    }

    /// Overwrites 4 bytes at `position`, which were written before, with `value`.
    pub(crate) fn patch_i32(&mut self, position: usize, value: i32) {
        self.buffer[position..position + 4].copy_from_slice(&value.to_be_bytes());
    }

    /// Writes `size` into its one-byte placeholder, shifting later bytes if it needs more.
    fn patch_size(&mut self, at: usize, size: u32) {
        if let Ok(byte @ 0..0x80) = u8::try_from(size) {
            self.buffer[at] = byte;
            return;
        }
        let mut digits = BytesMut::with_capacity(varint::MAX_LEN);
        varint::put(&mut digits, size);
        let end = self.buffer.len();
        let shift = digits.len() - 1;
        self.buffer.resize(end + shift, 0);
        self.buffer.copy_within(at + 1..end, at + 1 + shift);
        self.buffer[at..=at + shift].copy_from_slice(&digits);
    }
}
