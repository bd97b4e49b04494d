//! Access to keys and values during batch validation, so that a batch is decompressed only once.

/// A record's key or value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RecordPart {
    /// The key.
    Key,
    /// The value.
    Value,
}

impl RecordPart {
    /// `key` or `value`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Key => "key",
            Self::Value => "value",
        }
    }
}

/// Receives the non-null keys and values of a batch, in order.
pub trait Inspector {
    /// How many leading bytes of `part` to inspect; 0 skips it. Bounds the memory of the scan.
    fn prefix_bytes(&self, part: RecordPart) -> usize;

    /// Inspects `part` of the record at `index`. `length` is its full size in bytes.
    fn inspect(&mut self, index: i32, part: RecordPart, prefix: &[u8], length: usize);

    /// How many leading bytes of the current record's header keys and values to inspect; 0 skips
    /// its headers.
    #[inline]
    fn header_bytes(&self) -> usize {
        0
    }

    /// Inspects a header of the current record, after its key and value.
    fn inspect_header(&mut self, _key: &[u8], _value: Option<&[u8]>) {}

    /// Follows the headers of the record at `index`, unless they were skipped.
    fn finish_headers(&mut self, _index: i32) {}
}

/// Inspects nothing, at no cost.
impl Inspector for () {
    #[inline]
    fn prefix_bytes(&self, _: RecordPart) -> usize {
        0
    }

    #[inline]
    fn inspect(&mut self, _: i32, _: RecordPart, _: &[u8], _: usize) {}
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::validation::validate_with;
    use crate::{BatchBuilder, BatchOptions, Codec, DecodeLimits, ValidationRules};

    const PREFIX_BYTES: usize = 40_000;

    impl Inspector for Vec<(i32, Vec<u8>, usize)> {
        fn prefix_bytes(&self, part: RecordPart) -> usize {
            if part == RecordPart::Value { PREFIX_BYTES } else { 0 }
        }

        fn inspect(&mut self, index: i32, _: RecordPart, prefix: &[u8], length: usize) {
            self.push((index, prefix.to_vec(), length));
        }
    }

    #[test]
    fn passes_prefixes_across_decompression_windows() {
        let data: Vec<u8> = (0..50_000).map(|index| (index % 251) as u8).collect();
        let lengths = [Some(0), None, Some(16_000), Some(1000), Some(50_000), Some(3)];
        for codec in [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
            let mut builder = BatchBuilder::new(BatchOptions { codec, ..BatchOptions::default() });
            let (mut expected, mut inspected) = (Vec::new(), Vec::new());
            for (index, length) in (0..).zip(lengths) {
                builder.append(0, Some(b"key"), length.map(|length| &data[..length]));
                expected
                    .extend(length.map(|it| (index, data[..PREFIX_BYTES.min(it)].to_vec(), it)));
            }
            let batch = builder.build().to_bytes();
            validate_with(
                &batch,
                &ValidationRules::default(),
                DecodeLimits::MAX,
                0,
                &mut inspected,
            )
            .unwrap();
            assert!(inspected == expected, "{codec:?}");
        }
    }
}
