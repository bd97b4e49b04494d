//! Encryption of credentials with the user's backup key.

use std::fmt;
use std::path::{Path, PathBuf};

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::hmac;

const MATERIAL_BYTES_MIN: usize = 32;
/// The size limit of a Kubernetes Secret.
const FILE_BYTES_MAX: u64 = 1 << 20;
/// Starts every encrypted object. The last byte is the format version.
const MAGIC: &[u8] = b"BNBK\x01";

/// An AES-256-GCM key, derived from the content of the user's key file.
pub struct BackupKey {
    cipher: LessSafeKey,
    id: String,
}

/// A failure to load or use a backup key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyError {
    /// The key file is too short.
    #[error(
        "the backup key is shorter than {MATERIAL_BYTES_MIN} bytes: generate one with \
         `openssl rand -base64 32`"
    )]
    TooShort,
    /// The cryptographic library rejected its input.
    #[error("failed to encrypt with the backup key")]
    Encrypt,
    /// Authentication of the ciphertext failed.
    #[error(
        "failed to decrypt the backup's credentials: use the key that the backup was made with"
    )]
    Decrypt,
}

/// A key file is missing, unreadable or invalid.
#[derive(Debug, thiserror::Error)]
#[error("cannot use the backup key file {}: {cause}", path.display())]
pub struct KeyFileError {
    path: PathBuf,
    cause: String,
}

impl BackupKey {
    /// Loads a key file. `read` gets the path and a size limit, and returns `None` for a missing
    /// file.
    ///
    /// # Errors
    ///
    /// Fails if the file is missing, or if `read` or [`parse`](Self::parse) fails.
    pub fn load<E: fmt::Display>(
        path: &Path,
        read: impl FnOnce(&Path, u64) -> Result<Option<Vec<u8>>, E>,
    ) -> Result<Self, KeyFileError> {
        let unusable = |cause: String| KeyFileError { path: path.to_owned(), cause };
        let content = read(path, FILE_BYTES_MAX)
            .map_err(|error| unusable(error.to_string()))?
            .ok_or_else(|| unusable("it does not exist: check the path".to_owned()))?;
        Self::parse(&content).map_err(|error| unusable(error.to_string()))
    }

    /// Derives the key from a key file's content, without a UTF-8 BOM and surrounding whitespace.
    ///
    /// # Errors
    ///
    /// Fails if the content is shorter than 32 bytes.
    pub fn parse(content: &[u8]) -> Result<Self, KeyError> {
        let material = content.strip_prefix(b"\xef\xbb\xbf").unwrap_or(content).trim_ascii();
        if material.len() < MATERIAL_BYTES_MIN {
            return Err(KeyError::TooShort);
        }
        let root = hmac::Key::new(hmac::HMAC_SHA256, material);
        let key = hmac::sign(&root, b"barnabas backup encryption");
        let key = UnboundKey::new(&AES_256_GCM, key.as_ref()).map_err(|_| KeyError::Encrypt)?;
        let id = hmac::sign(&root, b"barnabas backup key id");
        let id = id.as_ref().iter().take(8).fold(0, |id, byte| (id << 8) | u64::from(*byte));
        Ok(Self { cipher: LessSafeKey::new(key), id: format!("{id:016x}") })
    }

    /// A public fingerprint of the key.
    #[must_use]
    pub fn id(&self) -> &str {
        &self.id
    }

    /// Encrypts `plaintext`. `nonce` must be random.
    pub(crate) fn seal(
        &self,
        purpose: &str,
        nonce: [u8; NONCE_LEN],
        mut plaintext: Vec<u8>,
    ) -> Result<Vec<u8>, KeyError> {
        let unique = Nonce::assume_unique_for_key(nonce);
        self.cipher
            .seal_in_place_append_tag(unique, Aad::from(purpose.as_bytes()), &mut plaintext)
            .map_err(|_| KeyError::Encrypt)?;
        Ok([MAGIC, &nonce[..], &plaintext[..]].concat())
    }

    /// Decrypts what was sealed for the same `purpose`.
    pub(crate) fn open(&self, purpose: &str, sealed: &[u8]) -> Result<Vec<u8>, KeyError> {
        let body = sealed.strip_prefix(MAGIC).ok_or(KeyError::Decrypt)?;
        let (nonce, ciphertext) = body.split_first_chunk::<NONCE_LEN>().ok_or(KeyError::Decrypt)?;
        let nonce = Nonce::assume_unique_for_key(*nonce);
        let mut buffer = ciphertext.to_vec();
        let opened = self.cipher.open_in_place(nonce, Aad::from(purpose.as_bytes()), &mut buffer);
        opened.map(|plaintext| plaintext.to_vec()).map_err(|_| KeyError::Decrypt)
    }
}

impl fmt::Debug for BackupKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "BackupKey({})", self.id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loads_file_with_limit_and_names_it_in_errors() {
        let load = |content: Result<Option<Vec<u8>>, &str>| {
            let key = BackupKey::load(Path::new("/key"), |_, max| {
                assert_eq!(max, 1 << 20);
                content
            });
            key.map_err(|error| error.to_string())
        };
        load(Ok(Some(vec![b'a'; 32]))).unwrap();
        assert!(load(Ok(Some(vec![b'a'; 31]))).unwrap_err().contains("/key: the backup key is"));
        assert!(load(Ok(None)).unwrap_err().contains("/key: it does not exist"));
        assert!(load(Err("too large")).unwrap_err().contains("/key: too large"));
    }

    #[test]
    fn opens_only_with_same_key_and_purpose() {
        let key = BackupKey::parse(&[b'a'; 32]).unwrap();
        let other = BackupKey::parse(&[b'b'; 32]).unwrap();
        let sealed = key.seal("files", [7; 12], b"secret".to_vec()).unwrap();
        assert_eq!(key.open("files", &sealed).unwrap(), b"secret");
        assert_eq!(key.open("credentials", &sealed), Err(KeyError::Decrypt));
        assert_eq!(other.open("files", &sealed), Err(KeyError::Decrypt));
        assert_ne!(key.id(), other.id());
    }

    #[test]
    fn rejects_changed_and_truncated_ciphertext() {
        let key = BackupKey::parse(&[b'a'; 32]).unwrap();
        let sealed = key.seal("files", [7; 12], b"secret".to_vec()).unwrap();
        for position in 0..sealed.len() {
            let mut changed = sealed.clone();
            changed[position] ^= 1;
            assert_eq!(key.open("files", &changed), Err(KeyError::Decrypt));
            assert_eq!(key.open("files", &sealed[..position]), Err(KeyError::Decrypt));
        }
    }

    #[test]
    fn ignores_trailing_newline_and_rejects_short_keys() {
        let id = |text: String| BackupKey::parse(text.as_bytes()).map(|key| key.id);
        assert_eq!(id("a".repeat(32) + "\n").unwrap(), id("a".repeat(32)).unwrap());
        assert_eq!(id(format!("\u{feff}{}\r\n", "a".repeat(32))), id("a".repeat(32)));
        assert_eq!(id("a".repeat(31) + "\n"), Err(KeyError::TooShort));
    }
}
