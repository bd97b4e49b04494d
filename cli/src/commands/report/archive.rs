//! Builds the support bundle as a gzip-compressed tar archive in memory.

use std::io;

use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::json;

use crate::error::Result;
use crate::output::{Report, Table};
use crate::text::printable;

/// Top-level directory of the archive.
const ROOT_DIR: &str = "barnabas-report";

/// The collected files and a table of contents.
#[derive(Debug, Default)]
pub(super) struct Archive {
    files: Vec<(String, String)>,
    /// Name, size (`None` if collection failed) and description of each file.
    entries: Vec<(String, Option<usize>, String)>,
}

impl Archive {
    /// Adds a file, or records why it could not be collected.
    pub(super) fn add(&mut self, name: &str, description: &str, content: Result<String>) {
        let (size, description) = match &content {
            Ok(text) => (Some(text.len()), description.to_owned()),
            Err(error) => {
                let reason = error.to_string();
                (None, format!("left out: {}", reason.lines().next().unwrap_or_default()))
            }
        };
        self.entries.push((name.to_owned(), size, description));
        self.files.extend(content.ok().map(|text| (name.to_owned(), text)));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.files.is_empty()
    }

    /// Returns the table of contents.
    pub(super) fn list(&self) -> Report {
        let mut table = Table::new(&["name", "bytes", "content"]);
        for (name, size, description) in &self.entries {
            table.push([json!(name), json!(size), json!(description)]);
        }
        Report::from_table("files", table)
    }

    /// Builds the `.tar.gz` file. `mtime` is in seconds since the Unix epoch.
    pub(super) fn compressed(&self, mtime: u64) -> io::Result<Vec<u8>> {
        let mut tar = tar::Builder::new(GzEncoder::new(Vec::new(), Compression::default()));
        for (name, text) in &self.files {
            let mut header = tar::Header::new_ustar();
            header.set_entry_type(tar::EntryType::Regular);
            header.set_mode(0o600);
            header.set_uid(0);
            header.set_gid(0);
            header.set_size(text.len() as u64);
            header.set_mtime(mtime);
            let path = format!("{ROOT_DIR}/{}", printable(name));
            tar.append_data(&mut header, path, text.as_bytes())?;
        }
        tar.into_inner()?.finish()
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;
    use crate::error::Error;
    use crate::output::Format;

    #[test]
    fn tar_reads_the_archive() {
        let mut archive = Archive::default();
        let log = "line\n".repeat(200);
        archive.add("logs/events-brokers-0.log", "a log", Ok(log.clone()));
        archive.add("kafka/groups.json", "", Err(Error::Failed("access denied\nhint".to_owned())));
        archive.add("last", "", Ok("x".repeat(512)));
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("report.tar.gz");
        std::fs::write(&path, archive.compressed(1_700_000_000).unwrap()).unwrap();
        let done = Command::new("tar").arg("-xzf").arg(&path).current_dir(dir.path()).status();
        assert!(done.unwrap().success());
        let read = |name: &str| std::fs::read_to_string(dir.path().join(ROOT_DIR).join(name));
        assert_eq!(read("logs/events-brokers-0.log").unwrap(), log);
        assert_eq!(read("last").unwrap().len(), 512);
        assert!(read("kafka/groups.json").is_err());
        let list = archive.list().render(Format::Table);
        assert!(list.contains("left out: access denied\n"), "{list}");
    }
}
