//! Reads Java's JKS stores.
//!
//! A store is a header, a list of entries, and a SHA-1 checksum over the store password and all
//! that precedes it. Certificates are in the clear. Each key is encrypted with its own password.

use aws_lc_rs::digest::{self, Digest, SHA1_FOR_LEGACY_USE_ONLY, SHA1_OUTPUT_LEN};
use pkcs8::ObjectIdentifier;
use pkcs8::der::{AnyRef, Decode};

/// The first bytes of a JKS store.
pub(crate) const MAGIC: [u8; 4] = [0xFE, 0xED, 0xFE, 0xED];

const KEY_ENTRY: u32 = 1;
const TRUSTED_ENTRY: u32 = 2;
/// Follows the password in the input of the checksum.
const CHECKSUM_SALT: &[u8] = b"Mighty Aphrodite";
/// The only key encryption algorithm of JKS.
const KEY_PROTECTOR: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.6.1.4.1.42.2.17.1.1");

/// A parsed store.
pub(crate) struct Jks<'a> {
    entries: Vec<Entry<'a>>,
    /// The bytes that the checksum covers.
    content: &'a [u8],
    checksum: &'a [u8],
}

struct Entry<'a> {
    alias: &'a [u8],
    /// An `EncryptedPrivateKeyInfo`; `None` in the entry of a trusted certificate.
    key: Option<&'a [u8]>,
    chain: Vec<&'a [u8]>,
}

/// An encrypted private key and its certificate chain.
pub(crate) struct KeyEntry<'a> {
    key: &'a [u8],
    pub(crate) chain: &'a [&'a [u8]],
}

impl<'a> Jks<'a> {
    /// Returns `None` if the store is truncated or malformed.
    pub(crate) fn parse(store: &'a [u8]) -> Option<Self> {
        let mut reader = Reader(store.strip_prefix(&MAGIC)?);
        let version = reader.u32().filter(|version| matches!(version, 1 | 2))?;
        let mut entries = Vec::new();
        for _ in 0..reader.u32()? {
            entries.push(reader.entry(version)?);
        }
        let content = &store[..store.len() - reader.0.len()];
        Some(Self { entries, content, checksum: reader.take(SHA1_OUTPUT_LEN)? })
    }

    /// Whether the store is intact and was written with this password.
    pub(crate) fn has_password(&self, password: &str) -> bool {
        sha1(&[&utf16(password), CHECKSUM_SALT, self.content]).as_ref() == self.checksum
    }

    /// The certificates that Java trusts: imported ones, and the first of each key's chain.
    pub(crate) fn trusted(&self) -> Vec<&'a [u8]> {
        self.entries.iter().filter_map(|entry| entry.chain.first().copied()).collect()
    }

    /// The key with the first alias. The order in the file is that of a hash table.
    pub(crate) fn first_key(&self) -> Option<KeyEntry<'_>> {
        let keys = self.entries.iter().filter(|it| it.key.is_some() && !it.chain.is_empty());
        let entry = keys.min_by_key(|entry| entry.alias)?;
        Some(KeyEntry { key: entry.key?, chain: &entry.chain })
    }
}

impl KeyEntry<'_> {
    /// Returns the key in PKCS#8, or `None` if the password is wrong or the entry is malformed.
    pub(crate) fn decrypt(&self, password: &str) -> Option<Vec<u8>> {
        let info = Vec::<AnyRef<'_>>::from_der(self.key).ok()?;
        let [algorithm, encrypted] = info[..] else { return None };
        let algorithm: Vec<AnyRef<'_>> = algorithm.decode_as().ok()?;
        if algorithm.first()?.value() != KEY_PROTECTOR.as_bytes() {
            return None;
        }
        let (salt, rest) = encrypted.value().split_first_chunk::<SHA1_OUTPUT_LEN>()?;
        let (cipher, check) = rest.split_last_chunk::<SHA1_OUTPUT_LEN>()?;
        let password = utf16(password);
        // Each block of the key stream is the hash of the password and the previous block.
        let mut block = *salt;
        let mut key = Vec::with_capacity(cipher.len());
        for chunk in cipher.chunks(SHA1_OUTPUT_LEN) {
            let next = sha1(&[&password, &block]);
            block.copy_from_slice(next.as_ref());
            key.extend(chunk.iter().zip(block).map(|(byte, mask)| byte ^ mask));
        }
        let is_correct = sha1(&[&password, &key]).as_ref() == check.as_slice();
        is_correct.then_some(key)
    }
}

/// The unread rest of a store.
struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn entry(&mut self, version: u32) -> Option<Entry<'a>> {
        let kind = self.u32()?;
        let alias = self.text()?;
        // The creation time.
        self.take(8)?;
        let (key, certificates) = match kind {
            KEY_ENTRY => (Some(self.bytes()?), self.u32()?),
            TRUSTED_ENTRY => (None, 1),
            _ => return None,
        };
        let mut chain = Vec::new();
        for _ in 0..certificates {
            if version == 2 {
                // The certificate type, in practice always X.509.
                self.text()?;
            }
            chain.push(self.bytes()?);
        }
        Some(Entry { alias, key, chain })
    }

    fn text(&mut self) -> Option<&'a [u8]> {
        let len = u16::from_be_bytes(self.take(2)?.try_into().ok()?);
        self.take(usize::from(len))
    }

    fn bytes(&mut self) -> Option<&'a [u8]> {
        let len = self.u32()?;
        self.take(usize::try_from(len).ok()?)
    }

    fn u32(&mut self) -> Option<u32> {
        Some(u32::from_be_bytes(self.take(4)?.try_into().ok()?))
    }

    fn take(&mut self, len: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(len)?;
        self.0 = rest;
        Some(taken)
    }
}

fn sha1(parts: &[&[u8]]) -> Digest {
    let mut context = digest::Context::new(&SHA1_FOR_LEGACY_USE_ONLY);
    for part in parts {
        context.update(part);
    }
    context.finish()
}

fn utf16(password: &str) -> Vec<u8> {
    password.encode_utf16().flat_map(u16::to_be_bytes).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const STORE: &[u8] = include_bytes!("../tests/connections/files/test-keytool.jks");
    const PASSWORD: &str = "test-password";

    #[test]
    fn rejects_truncated_store() {
        assert!(Jks::parse(STORE).unwrap().has_password(PASSWORD));
        for len in 0..STORE.len() {
            assert!(Jks::parse(&STORE[..len]).is_none(), "{len}");
        }
    }

    #[test]
    fn detects_any_corrupt_byte() {
        let key = |store: &Jks<'_>| store.first_key()?.decrypt(PASSWORD);
        let original = key(&Jks::parse(STORE).unwrap()).unwrap();
        for at in 0..STORE.len() {
            let mut corrupt = STORE.to_vec();
            corrupt[at] ^= 0xFF;
            let Some(store) = Jks::parse(&corrupt) else { continue };
            assert!(!store.has_password(PASSWORD), "{at}");
            assert!(key(&store).is_none_or(|key| key == original), "{at}");
        }
    }

    #[test]
    fn trusts_only_leaf_of_key_entry() {
        let store = Jks::parse(STORE).unwrap();
        let chain = store.first_key().unwrap().chain;
        assert_eq!(chain.len(), 2);
        assert_eq!(store.trusted(), [chain[0]]);
    }
}
