//! Record batch errors.

/// The reason that a record batch is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum BatchError {
    /// The length field is below the size of a header.
    #[error("batch length {0} is below the minimum of 49")]
    BadLength(i32),
    /// The magic byte is not 2.
    #[error("magic {0} is not supported")]
    BadMagic(i8),
    /// A varint has more bytes than its type allows.
    #[error("a varint is too long")]
    BadVarint,
    /// The checksum does not match.
    #[error("checksum is {computed:#010x}, expected {stored:#010x}")]
    Crc {
        /// Computed over the bytes.
        computed: u32,
        /// Stated in the header.
        stored: u32,
    },
    /// The compressed records cannot be decompressed.
    #[error("records cannot be decompressed")]
    Decompression,
    /// A record is inconsistent internally or with the header.
    #[error("malformed record: {0}")]
    MalformedRecord(&'static str),
    /// Decompressed records exceed the caller's limit.
    #[error("decompressed records exceed the limit")]
    TooLarge,
    /// The bytes end before the batch does.
    #[error("batch is truncated")]
    Truncated,
    /// The codec id is unknown.
    #[error("compression codec {0} is unknown")]
    UnknownCodec(i16),
    /// Decoding fills more of a zstd window than the caller allows, which is this many bytes.
    #[error(
        "the batch needs over {0} bytes of memory for its zstd window; lower the producer's \
         compression level or batch size, or raise the broker's memory limit"
    )]
    WindowTooLarge(u64),
}
