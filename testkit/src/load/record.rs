//! Self-identifying record values for the load generator.

/// A record: its key, and its number among the records of the key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Id {
    /// The key. The partition is the key modulo the partition count.
    pub key: u32,
    /// How many records of the key came before.
    pub number: u32,
}

/// Bytes of the smallest value.
const ID_LEN: usize = 8;

impl Id {
    /// A value of (at least) this many bytes.
    pub fn value(self, bytes: usize) -> Vec<u8> {
        let mut value = Vec::with_capacity(bytes.max(ID_LEN));
        value.extend(self.key.to_be_bytes());
        value.extend(self.number.to_be_bytes());
        // The padding depends on the ID, so torn or mixed records are detected.
        let padding = self.padding();
        value.resize(bytes.max(ID_LEN), padding);
        value
    }

    /// Parses a value. Returns `None` if it is foreign or corrupt.
    pub fn parse(value: &[u8]) -> Option<Self> {
        let (key, rest) = value.split_first_chunk::<4>()?;
        let (number, padding) = rest.split_first_chunk::<4>()?;
        let id = Self { key: u32::from_be_bytes(*key), number: u32::from_be_bytes(*number) };
        padding.iter().all(|byte| *byte == id.padding()).then_some(id)
    }

    fn padding(self) -> u8 {
        self.key.wrapping_mul(31).wrapping_add(self.number).to_le_bytes()[0]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn id_round_trips() {
        let id = Id { key: 7, number: 90_000 };
        assert_eq!(Id::parse(&id.value(100)), Some(id));
        assert_eq!(Id::parse(&id.value(0)), Some(id));
    }

    #[test]
    fn rejects_corrupt_value() {
        let mut value = Id { key: 7, number: 9 }.value(100);
        value[50] ^= 1;
        assert_eq!(Id::parse(&value), None);
        assert_eq!(Id::parse(&value[..5]), None);
    }
}
