//! A seeded source of values.

use bytes::Bytes;

use crate::{EncodedList, ErrorCode, Records, SecretBytes, Uuid, Value, Version};

/// Bounds the length of arrays and short strings.
const SMALL: u64 = 4;

/// A type with random values.
pub trait Arbitrary: Sized {
    /// A value that the version can carry.
    fn arbitrary(source: &mut Source, version: Version) -> Self;
}

/// Pseudo-random numbers (SplitMix64): the same for the same seed, everywhere.
#[derive(Clone, Debug)]
pub struct Source {
    state: u64,
    vocabulary: Option<Vocabulary>,
    long_list: Option<LongList>,
}

/// See [`Source::with_long_list`].
#[derive(Clone, Copy, Debug)]
struct LongList {
    index: usize,
    length: usize,
    /// The lists that were generated.
    seen: usize,
}

/// The names and ids for [`Source::edge_cases`]. Neither list may be empty.
#[derive(Clone, Copy, Debug)]
pub struct Vocabulary {
    /// Values of strings.
    pub names: &'static [&'static str],
    /// Values of ids.
    pub ids: &'static [Uuid],
}

impl Source {
    /// A deterministic source for `seed`.
    pub fn new(seed: u64) -> Self {
        Self { state: seed, vocabulary: None, long_list: None }
    }

    /// A source of well-formed edge cases: numbers are 0, 1, -1 or the limits of their type, and
    /// names and ids are drawn from `vocabulary`.
    pub fn edge_cases(seed: u64, vocabulary: Vocabulary) -> Self {
        Self { state: seed, vocabulary: Some(vocabulary), long_list: None }
    }

    /// A source of messages whose list number `index`, in the order of the wire, has `length` equal
    /// entries. Earlier lists have one entry, and later ones none. Names have one character,
    /// numbers are 0, and nothing is null.
    pub fn with_long_list(index: usize, length: usize) -> Self {
        let vocabulary = Vocabulary { names: &["a"], ids: &[Uuid::ZERO] };
        let long_list = Some(LongList { index, length, seen: 0 });
        Self { long_list, ..Self::edge_cases(0, vocabulary) }
    }

    /// After [`Self::with_long_list`], the lists that were generated. If that is not above the
    /// index, the message has no such list.
    pub fn lists(&self) -> usize {
        self.long_list.map_or(0, |list| list.seen)
    }

    fn list_length(&mut self) -> u64 {
        let Some(list) = &mut self.long_list else { return self.below(SMALL) };
        let length = if list.seen == list.index { list.length } else { 1 };
        list.seen += 1;
        if list.seen > list.index + 1 { 0 } else { length as u64 }
    }

    /// The next number.
    pub fn number(&mut self) -> u64 {
        if self.long_list.is_some() {
            // Picks the first of the five edge cases of a number, and fails every `chance`.
            return 5;
        }
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.state;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// A number below `bound`, which is not zero.
    pub fn below(&mut self, bound: u64) -> u64 {
        self.number() % bound
    }

    /// True once in `n` times, on average.
    pub fn chance(&mut self, n: u64) -> bool {
        self.below(n) == 0
    }

    /// Picks from `choices`, which must not be empty.
    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len() as u64) as usize]
    }

    /// Random bytes: usually few, but sometimes enough to need a multi-byte length.
    pub fn bytes(&mut self) -> Vec<u8> {
        let length = if self.chance(16) { self.below(300) } else { self.below(SMALL * 4) };
        (0..length).map(|_| self.number() as u8).collect()
    }
}

macro_rules! numbers {
    ($($type:ty),*) => {$(
        impl Arbitrary for $type {
            fn arbitrary(source: &mut Source, _: Version) -> Self {
                if source.vocabulary.is_some() {
                    // For a signed type that is -1.
                    let all_bits = !<$type>::default();
                    return source.pick(&[0, 1, all_bits, <$type>::MIN, <$type>::MAX]);
                }
                match source.below(8) {
                    0 => 0,
                    1 => <$type>::MAX,
                    2 => <$type>::MIN,
                    _ => source.number() as $type,
                }
            }
        }
    )*};
}

numbers!(i8, i16, u16, i32, u32, i64);

impl Arbitrary for f64 {
    fn arbitrary(source: &mut Source, _: Version) -> Self {
        if source.vocabulary.is_some() {
            return source.pick(&[0.0, -1.0, Self::MAX, Self::INFINITY, Self::NAN]);
        }
        source.number() as Self / 3.0
    }
}

impl Arbitrary for bool {
    fn arbitrary(source: &mut Source, _: Version) -> Self {
        source.chance(2)
    }
}

impl Arbitrary for ErrorCode {
    fn arbitrary(source: &mut Source, version: Version) -> Self {
        Self(i16::arbitrary(source, version))
    }
}

impl Arbitrary for Uuid {
    fn arbitrary(source: &mut Source, _: Version) -> Self {
        if let Some(Vocabulary { ids, .. }) = source.vocabulary {
            return source.pick(ids);
        }
        let (high, low) = (u128::from(source.number()), u128::from(source.number()));
        if source.chance(8) { Self::ZERO } else { Self((high << 64 | low).to_be_bytes()) }
    }
}

impl Arbitrary for String {
    fn arbitrary(source: &mut Source, _: Version) -> Self {
        if let Some(Vocabulary { names, .. }) = source.vocabulary {
            return source.pick(names).to_owned();
        }
        String::from_utf8_lossy(&source.bytes()).into_owned()
    }
}

impl Arbitrary for Bytes {
    fn arbitrary(source: &mut Source, _: Version) -> Self {
        source.bytes().into()
    }
}

impl Arbitrary for SecretBytes {
    fn arbitrary(source: &mut Source, version: Version) -> Self {
        Self(Bytes::arbitrary(source, version))
    }
}

impl Arbitrary for Records {
    fn arbitrary(source: &mut Source, _: Version) -> Self {
        Self::Inline(source.bytes().into())
    }
}

impl<T: Arbitrary> Arbitrary for Vec<T> {
    fn arbitrary(source: &mut Source, version: Version) -> Self {
        (0..source.list_length()).map(|_| T::arbitrary(source, version)).collect()
    }
}

impl<T: Arbitrary + Value> Arbitrary for EncodedList<T> {
    fn arbitrary(source: &mut Source, version: Version) -> Self {
        let mut list = Self::default();
        for entry in Vec::<T>::arbitrary(source, version) {
            // The version can carry an arbitrary value.
            let _ = list.push(&entry, version);
        }
        list
    }
}
