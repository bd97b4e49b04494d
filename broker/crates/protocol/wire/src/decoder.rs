//! A bounded decoder for untrusted input.

use std::mem::size_of;

use bytes::Bytes;

use crate::{DecodeError, varint};

/// Bytes of memory that decoding may allocate for each byte of the frame.
const MEMORY_PER_BYTE: usize = 4;
/// Additional memory for each byte, up to [`LISTS_MEMORY_MAX`]. A list entry with short names is
/// many times larger in memory than on the wire.
const LISTS_MEMORY_PER_BYTE: usize = 28;
/// Enough for a few hundred thousand entries of any list.
const LISTS_MEMORY_MAX: usize = 32 << 20;
/// Memory that any frame may use, in bytes.
const MEMORY_SLACK: usize = 64 * 1024;
/// Maximum number of unknown tagged fields per message. They are dropped.
const MAX_UNKNOWN_TAGS: u32 = 64;
/// Maximum string length in bytes.
const MAX_STRING: usize = i16::MAX as usize;

/// The replacement for invalid UTF-8.
const REPLACEMENT: &str = "\u{fffd}";

/// The size of a message in memory. See [`Decoder::outline`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Extent {
    /// The entries of all lists, at any depth. Lists of single bytes do not count.
    pub entries: usize,
    /// The entries of the longest of those lists.
    pub longest: usize,
    /// The budget that decoding needs, in bytes.
    pub memory: usize,
}

/// The counts of a decoder that discards the entries of lists.
#[derive(Clone, Debug)]
struct Outline {
    entries_max: usize,
    entries: usize,
    longest: usize,
}

/// A cursor over a frame, with a memory budget.
///
/// Every length is checked against the remaining bytes before allocating. Strings and arrays are
/// copied and charged to the budget. Byte sequences and records are slices of the frame.
#[derive(Clone, Debug)]
pub struct Decoder {
    bytes: Bytes,
    position: usize,
    end: usize,
    budget: usize,
    unknown_tags: u32,
    outline: Option<Outline>,
}

impl Decoder {
    /// A decoder at the start of `bytes`, with the [default budget](Self::default_budget).
    pub fn new(bytes: Bytes) -> Self {
        let end = bytes.len();
        let budget = Self::default_budget(end);
        Self { bytes, position: 0, end, budget, unknown_tags: 0, outline: None }
    }

    /// The bytes that decoding a frame may allocate: four times its size, and up to 32 MiB more
    /// for long lists.
    pub fn default_budget(frame_bytes: usize) -> usize {
        let lists = frame_bytes.saturating_mul(LISTS_MEMORY_PER_BYTE).min(LISTS_MEMORY_MAX);
        frame_bytes.saturating_mul(MEMORY_PER_BYTE).saturating_add(lists + MEMORY_SLACK)
    }

    /// Replaces the budget for the rest of the input.
    #[must_use]
    pub fn with_budget(self, budget: usize) -> Self {
        Self { budget, ..self }
    }

    /// Runs `read` on a copy that counts the entries of lists, and discards them.
    pub(crate) fn measure<T>(
        &self,
        entries_max: usize,
        read: impl FnOnce(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<(T, Extent), DecodeError> {
        let outline = Some(Outline { entries_max, entries: 0, longest: 0 });
        let mut decoder = Self { budget: usize::MAX, outline, ..self.clone() };
        let message = read(&mut decoder)?;
        let (entries, longest) = decoder.outline.map_or((0, 0), |it| (it.entries, it.longest));
        Ok((message, Extent { entries, longest, memory: usize::MAX - decoder.budget }))
    }

    /// Bytes not read yet.
    pub fn remaining(&self) -> usize {
        self.end - self.position
    }

    /// Checks that the input is fully consumed.
    ///
    /// # Errors
    ///
    /// Fails if bytes remain.
    pub fn finish(&self) -> Result<(), DecodeError> {
        match self.remaining() {
            0 => Ok(()),
            left => Err(DecodeError::Trailing(left)),
        }
    }

    /// Reads `N` bytes.
    ///
    /// # Errors
    ///
    /// Fails if the input is truncated.
    pub fn array<const N: usize>(&mut self) -> Result<[u8; N], DecodeError> {
        let window = &self.bytes[self.position..self.end];
        let Some(array) = window.first_chunk::<N>() else {
            return Err(DecodeError::Truncated { needed: N, remaining: window.len() });
        };
        let array = *array;
        self.position += N;
        Ok(array)
    }

    /// Reads `length` bytes as a slice of the frame.
    ///
    /// # Errors
    ///
    /// Fails if the input is truncated.
    pub fn slice(&mut self, length: usize) -> Result<Bytes, DecodeError> {
        self.require(length)?;
        let slice = self.bytes.slice(self.position..self.position + length);
        self.position += length;
        Ok(slice)
    }

    /// Reads `length` bytes as an owned string.
    ///
    /// # Errors
    ///
    /// Fails if the input is truncated, is not UTF-8 or exceeds the memory budget.
    pub fn string(&mut self, length: usize) -> Result<String, DecodeError> {
        self.require(length)?;
        self.charge(length)?;
        let bytes = &self.bytes[self.position..self.position + length];
        let text = std::str::from_utf8(bytes).map_err(|_| DecodeError::Utf8)?.to_owned();
        self.position += length;
        Ok(text)
    }

    /// Reads `length` bytes as free text, replacing invalid UTF-8 as Kafka does. Do not use this
    /// for names, because distinct names could collide.
    ///
    /// # Errors
    ///
    /// Fails if the input is truncated or exceeds the memory budget.
    pub fn text(&mut self, length: usize) -> Result<String, DecodeError> {
        match self.string(length) {
            Err(DecodeError::Utf8) => {}
            text => return text,
        }
        let bytes = self.slice(length)?;
        let pieces = bytes.utf8_chunks().flat_map(|chunk| {
            [chunk.valid(), if chunk.invalid().is_empty() { "" } else { REPLACEMENT }]
        });
        // The text may be echoed in a response, so cap it at the maximum string length.
        let size = pieces.clone().map(str::len).sum::<usize>().min(MAX_STRING);
        self.charge(size)?;
        let mut text = String::with_capacity(size);
        for piece in pieces {
            text.push_str(&piece[..piece.floor_char_boundary(size - text.len())]);
        }
        Ok(text)
    }

    /// Reads the `length` entries of a list, each of at least `min_size` bytes.
    pub(crate) fn list<T>(
        &mut self,
        length: usize,
        min_size: usize,
        read: impl Fn(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<Vec<T>, DecodeError> {
        self.charge_list(length, min_size, size_of::<T>())?;
        let is_kept = self.outline.is_none();
        let mut values = Vec::with_capacity(if is_kept { length } else { 0 });
        for _ in 0..length {
            let value = read(self)?;
            if is_kept {
                values.push(value);
            }
        }
        Ok(values)
    }

    /// Each entry takes at least `min_size` bytes of the input, and `size` bytes of memory.
    fn charge_list(
        &mut self,
        length: usize,
        min_size: usize,
        size: usize,
    ) -> Result<(), DecodeError> {
        let remaining = self.remaining();
        if length.saturating_mul(min_size) > remaining {
            return Err(DecodeError::ArrayTooLong { length, remaining });
        }
        if let Some(outline) = self.outline.as_mut().filter(|_| size > 1) {
            outline.entries = outline.entries.saturating_add(length);
            outline.longest = outline.longest.max(length);
            if outline.entries > outline.entries_max {
                return Err(DecodeError::TooManyEntries(outline.entries_max));
            }
        }
        self.charge(length.saturating_mul(size))
    }

    /// Reads an unsigned 32-bit varint.
    ///
    /// # Errors
    ///
    /// Fails if the input is truncated or the value overflows.
    pub fn uvarint(&mut self) -> Result<u32, DecodeError> {
        let (value, length) = varint::get(&self.bytes[self.position..self.end])?;
        self.position += length;
        Ok(value)
    }

    /// Reads the length of a nullable string: `None` is null.
    pub(crate) fn string_length(&mut self, flexible: bool) -> Result<Option<usize>, DecodeError> {
        if flexible {
            // A compact length can encode larger values, but no version permits them.
            return match self.compact_length()? {
                Some(length) if length > MAX_STRING => Err(DecodeError::StringTooLong { length }),
                length => Ok(length),
            };
        }
        Ok(usize::try_from(i16::from_be_bytes(self.array()?)).ok())
    }

    /// Reads the length of a nullable array or byte sequence: `None` is null.
    pub(crate) fn length(&mut self, flexible: bool) -> Result<Option<usize>, DecodeError> {
        if flexible {
            return self.compact_length();
        }
        Ok(usize::try_from(i32::from_be_bytes(self.array()?)).ok())
    }

    /// Reads the tagged fields of a struct. `read` gets each tag with a decoder limited to its
    /// value, and returns whether the tag is known.
    ///
    /// # Errors
    ///
    /// Fails if the section is malformed or `read` fails.
    pub fn read_tags(
        &mut self,
        mut read: impl FnMut(u32, &mut Self) -> Result<bool, DecodeError>,
    ) -> Result<(), DecodeError> {
        let count = self.uvarint()?;
        let mut min_tag = 0u64;
        for _ in 0..count {
            let tag = self.uvarint()?;
            if u64::from(tag) < min_tag {
                return Err(DecodeError::TagOrder { tag });
            }
            min_tag = u64::from(tag) + 1;
            let size = self.uvarint()? as usize;
            self.require(size)?;
            self.read_tag(tag, size, &mut read)?;
        }
        Ok(())
    }

    /// Skips the tagged fields of a struct.
    ///
    /// # Errors
    ///
    /// Fails if the section is malformed.
    pub fn skip_tags(&mut self) -> Result<(), DecodeError> {
        self.read_tags(|_, _| Ok(false))
    }

    fn read_tag(
        &mut self,
        tag: u32,
        size: usize,
        read: &mut impl FnMut(u32, &mut Self) -> Result<bool, DecodeError>,
    ) -> Result<(), DecodeError> {
        let outer = self.end;
        self.end = self.position + size;
        if !read(tag, self)? {
            self.unknown_tags += 1;
            if self.unknown_tags > MAX_UNKNOWN_TAGS {
                return Err(DecodeError::TooManyTags);
            }
            self.position = self.end;
        }
        if self.remaining() > 0 {
            return Err(DecodeError::TagSize { tag, left: self.remaining() });
        }
        self.end = outer;
        Ok(())
    }

    fn compact_length(&mut self) -> Result<Option<usize>, DecodeError> {
        Ok((self.uvarint()? as usize).checked_sub(1))
    }

    fn require(&self, needed: usize) -> Result<(), DecodeError> {
        let remaining = self.remaining();
        if needed > remaining {
            return Err(DecodeError::Truncated { needed, remaining });
        }
        Ok(())
    }

    fn charge(&mut self, memory: usize) -> Result<(), DecodeError> {
        self.budget = self
            .budget
            .checked_sub(memory)
            .ok_or(DecodeError::OverBudget { frame: self.bytes.len() })?;
        Ok(())
    }
}
