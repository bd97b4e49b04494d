//! A list that is encoded entry by entry.

use std::marker::PhantomData;

use bytes::Bytes;

use crate::{DecodeError, Decoder, EncodeError, Encoder, Value, Version};

/// The size from which encoded entries form a piece. One growing buffer would need twice its size
/// while it is copied.
const PIECE_BYTES: usize = 1 << 20;

/// A field that is written like `Vec<T>`, but keeps only the encoding of its entries. It leaves a
/// [`Gap`](crate::Gap) for each of its [pieces](Self::pieces).
#[derive(Debug)]
pub struct EncodedList<T> {
    length: usize,
    pieces: Vec<Bytes>,
    piece_bytes: usize,
    /// The entries after the last piece, and the error counts of all.
    rest: Encoder,
    entries: PhantomData<T>,
}

impl<T> Default for EncodedList<T> {
    fn default() -> Self {
        let rest = Encoder::new();
        Self { length: 0, pieces: Vec::new(), piece_bytes: 0, rest, entries: PhantomData }
    }
}

impl<T: Value> EncodedList<T> {
    /// Appends an entry without external records. The list must be written in the same `version`.
    ///
    /// # Errors
    ///
    /// Fails if `version` cannot represent the entry. The list is then unusable.
    pub fn push(&mut self, entry: &T, version: Version) -> Result<(), EncodeError> {
        entry.write(&mut self.rest, version)?;
        self.length += 1;
        if self.rest.len() >= PIECE_BYTES {
            self.piece_bytes += self.rest.len();
            self.pieces.push(self.rest.take_output());
        }
        Ok(())
    }

    /// The encoded size of the entries.
    pub fn bytes(&self) -> usize {
        self.piece_bytes + self.rest.len()
    }

    /// The contents of the gaps, in order.
    pub fn pieces(&self) -> &[Bytes] {
        &self.pieces
    }
}

impl<T: Value> Value for EncodedList<T> {
    fn read(decoder: &mut Decoder, version: Version) -> Result<Self, DecodeError> {
        let mut list = Self::default();
        for entry in Vec::<T>::read(decoder, version)? {
            // A version can represent what was read in it.
            let _ = list.push(&entry, version);
        }
        Ok(list)
    }

    fn write(&self, encoder: &mut Encoder, version: Version) -> Result<(), EncodeError> {
        encoder.put_length(Some(self.length), version.flexible)?;
        for piece in &self.pieces {
            encoder.put_gap(piece.len());
        }
        encoder.append(&self.rest);
        Ok(())
    }

    fn is_filled(&self) -> bool {
        self.length > 0
    }
}
