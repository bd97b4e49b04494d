//! Reads `console.session.key.file`, and follows its changes.

use std::path::{Path, PathBuf};
use std::sync::Weak;
use std::time::Duration;

use barnabas_runtime::machine;

use crate::sessions::Sessions;

const RELOAD_INTERVAL: Duration = Duration::from_secs(10);

/// Reads the session key.
///
/// # Errors
///
/// Fails if the file is unreadable.
pub fn read_key(path: &Path) -> Result<Vec<u8>, String> {
    machine::wait_for_disk(|| std::fs::read(path)).map(trim_text).map_err(|error| {
        format!("cannot read console.session.key.file {}: {error}", path.display())
    })
}

/// Copies of a key in text form may differ in their line ending and byte order mark.
fn trim_text(content: Vec<u8>) -> Vec<u8> {
    match String::from_utf8(content) {
        Ok(text) => text.trim_start_matches('\u{feff}').trim().as_bytes().to_vec(),
        Err(binary) => binary.into_bytes(),
    }
}

/// Applies each key that replaces `initial` in the file, until `sessions` is dropped.
pub async fn watch_key(path: PathBuf, initial: Vec<u8>, sessions: Weak<Sessions>) {
    let mut last: Result<Vec<u8>, String> = Ok(initial);
    loop {
        tokio::time::sleep(RELOAD_INTERVAL).await;
        let Some(sessions) = sessions.upgrade() else { return };
        let current = read_key(&path);
        if current == last {
            continue;
        }
        last.clone_from(&current);
        match current.and_then(|key| sessions.set_key(&key)) {
            Ok(()) => {
                tracing::warn!("reloaded the console session key; a new key ends all sessions");
            }
            Err(error) => tracing::warn!(%error, "keeping the previous console session key"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trims_text_keys_but_not_binary_keys() {
        for saved in ["key", "key\n", "\u{feff}key \r\n"] {
            assert_eq!(trim_text(saved.into()), b"key");
        }
        assert_eq!(trim_text(b" \xff\n".to_vec()), b" \xff\n");
    }
}
