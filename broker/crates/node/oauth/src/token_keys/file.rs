//! Keys in a file, read again when it is written.

use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use barnabas_runtime::machine;
use barnabas_security::sasl::TokenKeys;

use super::TokenKeysError;
use super::known::KnownKeys;

/// Pause between two looks whether a file was written.
const LOOK: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct KeysFile {
    path: PathBuf,
    keys: Arc<KnownKeys>,
    /// When the file that was read last was written, and when its mode had changed.
    changed: Option<(SystemTime, i64)>,
}

impl KeysFile {
    pub(super) fn new(path: PathBuf, keys: Arc<KnownKeys>) -> Self {
        Self { path, keys, changed: None }
    }

    /// Reads the file if it was written since the last call; returns whether it was. A file that
    /// is no good is an error once, and the keys stay as they are.
    pub(super) fn refresh(&mut self) -> Result<bool, TokenKeysError> {
        let unread = |source| TokenKeysError::Read { path: self.path.clone(), source };
        let facts = std::fs::metadata(&self.path).map_err(unread)?;
        // With the time of the inode: a file may become readable without being written.
        let changed = (facts.modified().map_err(unread)?, facts.ctime());
        if self.changed.replace(changed) == Some(changed) {
            return Ok(false);
        }
        let text = std::fs::read(&self.path)
            .map_err(|source| TokenKeysError::Read { path: self.path.clone(), source })?;
        let keys = TokenKeys::parse(&text)
            .map_err(|source| TokenKeysError::Content { path: self.path.clone(), source })?;
        self.keys.set(keys);
        Ok(true)
    }
}

/// Takes over keys that are written while the node runs, until it ends.
pub(super) async fn watch(mut files: Vec<KeysFile>) {
    while !files.is_empty() {
        tokio::time::sleep(LOOK).await;
        machine::wait_for_disk(|| {
            for file in &mut files {
                match file.refresh() {
                    Ok(false) => {}
                    Ok(true) => tracing::info!(file = %file.path.display(), "new keys for tokens"),
                    Err(error) => tracing::error!(%error, "the old keys for tokens stay"),
                }
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use barnabas_security::sasl::{InvalidToken, TokenRules};

    use super::super::known::KeySource;
    use super::*;

    #[test]
    fn a_file_is_read_when_it_was_written_and_the_old_keys_stay_if_it_is_no_good() {
        const KEYS: &str = r#"{"keys": [{"kty": "RSA", "n": "AQAB", "e": "AQAB"}]}"#;
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("keys.json");
        let keys = Arc::new(KnownKeys::new(KeySource::File(path.clone())));
        let mut file = KeysFile::new(path.clone(), Arc::clone(&keys));
        assert!(file.refresh().unwrap_err().to_string().contains("keys.json"));
        let write = |text: &str, at_s: u64| {
            std::fs::write(&path, text).unwrap();
            let written = SystemTime::UNIX_EPOCH + Duration::from_secs(at_s);
            let file = std::fs::File::options().write(true).open(&path).unwrap();
            file.set_modified(written).unwrap();
        };
        // {"alg":"RS256"}, {} and one byte: a key is there, and has not signed it.
        let rules = TokenRules {
            audiences: Vec::new(),
            issuer: None,
            clock_skew_s: 0,
            user_claim: "sub".to_owned(),
            scope_claim: "scope".to_owned(),
        };
        let check = || keys.check(&rules, "eyJhbGciOiJSUzI1NiJ9.e30.AA", 0).unwrap_err();
        assert_eq!(check(), InvalidToken::Key);
        write(KEYS, 1);
        assert!(file.refresh().unwrap());
        assert!(!file.refresh().unwrap());
        assert_eq!(check(), InvalidToken::Signature);
        write("{", 2);
        assert!(file.refresh().is_err());
        assert!(!file.refresh().unwrap(), "reported once");
        assert_eq!(check(), InvalidToken::Signature);
    }
}
