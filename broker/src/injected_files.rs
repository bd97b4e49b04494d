//! Waits for files in which an orchestrator supplies a broker's rack and advertised listeners.
//!
//! In Kubernetes, the pod has no permission to look these up. The operator sets them on the pod,
//! which exposes them as files.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use tokio::time::{Instant, sleep};

/// Maximum startup delay. Starting without a rack is better than staying unavailable.
const WAIT_MAX: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// File content that means there is no value.
const NONE: &str = "-";

/// Waits for the first non-empty file and returns its content. `what` names the value in logs.
pub(crate) async fn wait(what: &str, files: &[PathBuf]) -> Option<String> {
    if files.is_empty() {
        return None;
    }
    let deadline = Instant::now() + WAIT_MAX;
    loop {
        if let Some(text) = first_non_empty(files) {
            return (text != NONE).then_some(text);
        }
        if Instant::now() >= deadline {
            tracing::warn!(?files, "timed out waiting for the broker's {what}; starting anyway");
            return None;
        }
        sleep(POLL_INTERVAL).await;
    }
}

fn first_non_empty(files: &[PathBuf]) -> Option<String> {
    let texts = files.iter().filter_map(|file| fs::read_to_string(file).ok());
    texts.map(|text| text.trim().to_owned()).find(|text| !text.is_empty())
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    /// Writes each string to a file in a temporary directory.
    fn files(contents: &[&str]) -> (TempDir, Vec<PathBuf>) {
        let dir = tempfile::tempdir().expect("temp dir should be created");
        let write = |(index, text): (usize, &&str)| {
            let file = dir.path().join(index.to_string());
            fs::write(&file, text).expect("path should be writable");
            file
        };
        let files = contents.iter().enumerate().map(write).collect();
        (dir, files)
    }

    async fn rack_of(contents: &[&str]) -> Option<String> {
        let (_dir, files) = files(contents);
        wait("rack", &files).await
    }

    #[tokio::test(start_paused = true)]
    async fn uses_first_non_empty_file() {
        assert_eq!(rack_of(&["", "zone-b\n"]).await.as_deref(), Some("zone-b"));
        assert_eq!(rack_of(&["zone-a", "zone-b"]).await.as_deref(), Some("zone-a"));
        assert_eq!(rack_of(&["-"]).await, None);
    }

    #[tokio::test(start_paused = true)]
    async fn waits_for_late_file() {
        let (_dir, files) = files(&[""]);
        let late = files[0].clone();
        tokio::spawn(async move {
            sleep(WAIT_MAX / 2).await;
            fs::write(late, "zone-c").expect("path should be writable");
        });
        assert_eq!(wait("rack", &files).await.as_deref(), Some("zone-c"));
    }

    #[tokio::test(start_paused = true)]
    async fn times_out_on_empty_file() {
        let before = Instant::now();
        assert_eq!(rack_of(&[""]).await, None);
        assert!(before.elapsed() >= WAIT_MAX);
        assert_eq!(wait("rack", &[]).await, None);
    }
}
