//! Estimates of heap memory, including the allocator's rounding.

use crate::tree::{Json, Object};

impl Json {
    /// Estimates the peak memory of parsing `text`, in one scan.
    pub fn parsing_bytes(text: &[u8]) -> usize {
        text.len() + weigh_punctuation(text, [128, 96, 176, 128])
    }

    /// Estimates the heap memory that this value holds.
    pub fn retained_bytes(&self) -> usize {
        match self {
            Self::Null | Self::Bool(_) => 0,
            Self::Number(number) => text(number.as_str()),
            Self::String(string) | Self::Escaped(string) => block(string.capacity()),
            Self::Array(items) => list(items, Self::retained_bytes),
            Self::Object(members) => object(members),
        }
    }
}

/// One allocation. Size classes are up to a quarter apart.
pub(crate) fn block(bytes: usize) -> usize {
    (bytes + bytes / 8).next_multiple_of(16)
}

pub(crate) fn text(text: &str) -> usize {
    block(text.len())
}

/// A vector, and the `heap` memory of each item.
pub(crate) fn list<T>(items: &Vec<T>, heap: impl Fn(&T) -> usize) -> usize {
    block(items.capacity() * size_of::<T>()) + items.iter().map(heap).sum::<usize>()
}

/// A map, and the `heap` memory of each value.
pub(crate) fn map<T>(map: &indexmap::IndexMap<String, T>, heap: impl Fn(&T) -> usize) -> usize {
    table::<T>(map.capacity()) + map.iter().map(|(key, it)| text(key) + heap(it)).sum::<usize>()
}

/// The entries, hashes and index of a hash table with string keys.
pub(crate) fn table<T>(capacity: usize) -> usize {
    if capacity == 0 { 0 } else { 32 + block(capacity * (size_of::<(String, T)>() + 24)) }
}

pub(crate) fn object(members: &Object) -> usize {
    map(members, Json::retained_bytes)
}

/// Sums the weights of each `{`, `[`, `,` and `:` outside the strings of a JSON text.
pub(crate) fn weigh_punctuation(text: &[u8], [object, array, comma, colon]: [usize; 4]) -> usize {
    const KINDS: [u8; 256] = {
        let mut kinds = [0; 256];
        (kinds[b'{' as usize], kinds[b'[' as usize]) = (1, 2);
        (kinds[b',' as usize], kinds[b':' as usize]) = (3, 4);
        kinds
    };
    let weights = [0, object, array, comma, colon];
    let (mut size, mut is_in_string) = (0, false);
    let mut bytes = text.iter();
    // Branches on quotes and punctuation would be mispredicted.
    while let Some(&byte) = bytes.next() {
        if byte == b'\\' {
            bytes.by_ref().take(is_in_string.into()).for_each(drop);
        }
        is_in_string ^= byte == b'"';
        size += weights[usize::from(KINDS[usize::from(byte)])] * usize::from(!is_in_string);
    }
    size
}
