//! Files in one: a tar archive (POSIX ustar), compressed by gzip. Pure.

use barnabas_records::compression::compress_into;
use barnabas_records::{BatchError, Codec, Levels};
use serde_json::json;

use crate::error::Result;
use crate::output::{Report, Table};
use crate::text::printable;

/// Headers and files fill blocks of so many bytes.
const BLOCK: usize = 512;
/// The folder that the files are in.
const FOLDER: &str = "barnabas-report";

/// Files, and why others are missing.
#[derive(Debug, Default)]
pub(super) struct Archive {
    files: Vec<(String, String)>,
    /// Name, size if it is there, and what it is.
    entries: Vec<(String, Option<usize>, String)>,
}

impl Archive {
    /// Adds a file, or notes why there is none.
    pub(super) fn add(&mut self, name: &str, about: &str, found: Result<String>) {
        let (size, about) = match &found {
            Ok(text) => (Some(text.len()), about.to_owned()),
            Err(error) => {
                let reason = error.to_string();
                (None, format!("left out: {}", reason.lines().next().unwrap_or_default()))
            }
        };
        self.entries.push((name.to_owned(), size, about));
        self.files.extend(found.ok().map(|text| (name.to_owned(), text)));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.files.is_empty()
    }

    /// The table of its files, to be printed.
    pub(super) fn list(&self) -> Report {
        let mut table = Table::new(&["name", "bytes", "content"]);
        for (name, size, about) in &self.entries {
            table.push([json!(name), json!(size), json!(about)]);
        }
        Report::of("files", table)
    }

    /// The archive, as made at this time, s since 1970.
    pub(super) fn compressed(&self, seconds: u64) -> Vec<u8> {
        let mut compressed = Vec::new();
        let failed = |_| BatchError::Decompression;
        let done = compress_into(Codec::Gzip, Levels::default(), &mut compressed, |out| {
            for (name, text) in &self.files {
                out.write_all(&header(name, text.len(), seconds)).map_err(failed)?;
                out.write_all(text.as_bytes()).map_err(failed)?;
                let rest = text.len().next_multiple_of(BLOCK) - text.len();
                out.write_all(&[0; BLOCK][..rest]).map_err(failed)?;
            }
            out.write_all(&[0; 2 * BLOCK]).map_err(failed)
        });
        debug_assert!(done.is_ok(), "memory takes all that is written");
        compressed
    }
}

fn header(name: &str, size: usize, seconds: u64) -> [u8; BLOCK] {
    let name = format!("{FOLDER}/{}", printable(name));
    let (folder, file) = name.rsplit_once('/').unwrap_or_default();
    // Numbers are octal. The check sum counts as spaces in itself.
    let (size, seconds) = (format!("{size:011o}"), format!("{seconds:011o}"));
    let fields: [(usize, usize, &str); 10] = [
        (0, 100, file),
        (100, 8, "0000600"),
        (108, 8, "0000000"),
        (116, 8, "0000000"),
        (124, 12, &size),
        (136, 12, &seconds),
        (148, 8, "        "),
        (156, 1, "0"),
        (257, 8, "ustar\x0000"),
        (345, 155, folder),
    ];
    let mut header = [0; BLOCK];
    for (at, most, text) in fields {
        put(&mut header, at, most, text);
    }
    let sum: u32 = header.iter().copied().map(u32::from).sum();
    put(&mut header, 148, 8, &format!("{sum:06o}\0 "));
    header
}

/// Writes a field as far as it has room.
fn put(header: &mut [u8; BLOCK], at: usize, most: usize, text: &str) {
    for (to, from) in header[at..at + most].iter_mut().zip(text.bytes()) {
        *to = from;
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
        archive.add("kafka/groups.json", "", Err(Error::Failed("no rights\nask".to_owned())));
        archive.add("last", "", Ok("x".repeat(BLOCK)));
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("report.tar.gz");
        std::fs::write(&path, archive.compressed(1_700_000_000)).unwrap();
        let done = Command::new("tar").arg("-xzf").arg(&path).current_dir(folder.path()).status();
        assert!(done.unwrap().success());
        let read = |name: &str| std::fs::read_to_string(folder.path().join(FOLDER).join(name));
        assert_eq!(read("logs/events-brokers-0.log").unwrap(), log);
        assert_eq!(read("last").unwrap().len(), BLOCK);
        assert!(read("kafka/groups.json").is_err());
        let list = archive.list().render(Format::Table);
        assert!(list.contains("left out: no rights\n"), "{list}");
    }
}
