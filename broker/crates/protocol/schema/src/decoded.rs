//! The JSON forms of decimals and other logical types.
//!
//! Avro's JSON encoding writes a decimal as a string of bytes, so `"19.99"` means 2114127281.21 at
//! scale 2. Decoding writes the strings that encoding would reject like a [`Json::Escaped`].
//!
//! [`Json::Escaped`]: crate::Json::Escaped

/// The JSON that decoding writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JsonForm {
    /// The format's JSON encoding, with the escapes that encoding it again needs.
    Encodable(LogicalTypes),
    /// The format's JSON encoding without those escapes. Logical types are readable.
    Displayed,
    /// Like `Displayed`, with the structure and the names that the schema declares: Avro's unions
    /// have no tags, and Protobuf's fields keep their names.
    Declared,
}

impl JsonForm {
    pub(crate) fn is_encodable(self) -> bool {
        matches!(self, Self::Encodable(_))
    }
}

/// How Avro's decimals, dates, times and timestamps are decoded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LogicalTypes {
    /// As the underlying type, which is Avro's JSON encoding.
    #[default]
    Raw,
    /// As numbers and ISO 8601 text. A value outside its type's range stays raw.
    Readable,
}

/// Which strings are accepted as the bytes of a decimal, besides escaped ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DecimalBytes {
    /// Every string.
    Any,
    /// From a program: those within the precision, unless empty or digits with a point.
    Encoded,
    /// From a person: no text. Also guards Avro's UUIDs, durations and big decimals.
    Typed,
}
