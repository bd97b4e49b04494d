//! `metadata-log-watermark`: records how much of the metadata log has been synced.
//!
//! The log alone cannot distinguish lost records from records that were never written. This file is
//! stored next to `meta.properties`, so it survives deletion of the log's directory. Apache Kafka
//! ignores it. It is overwritten, but not synced, after each log sync: an older value is still a
//! valid lower bound.

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use barnabas_quorum::{Epoch, LogPosition};
use barnabas_records::crc::crc32c;
use barnabas_storage::DiskError;
use barnabas_storage::disk::{Disk, DiskFile, OpenMode, write_atomically};
use barnabas_wire::Uuid;

/// Name of the file in `metadata.log.dir`.
pub const WATERMARK_FILE: &str = "metadata-log-watermark";

/// Upper bound on the file size.
const READ_BYTES: usize = 256;

/// The content of the file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Watermark {
    /// Records below this offset were synced and committed. No leader ever truncates them.
    pub(super) committed: i64,
    /// The end of the log at the last sync.
    pub(super) synced: LogPosition,
    /// The size of all segments after a clean stop; 0 while the log is open.
    pub(super) closed_bytes: u64,
}

impl Watermark {
    /// The offset that the log or a snapshot must reach, given the epoch in `quorum-state` and the
    /// size of the segments.
    ///
    /// Only a leader of a later epoch truncates synced records. That rule also holds if Apache
    /// Kafka or an older release has used the directory without updating this file.
    pub(super) fn required_end(&self, epoch: Option<Epoch>, log_bytes: u64) -> i64 {
        let is_as_closed = self.closed_bytes > 0 && self.closed_bytes == log_bytes;
        let is_untruncated = is_as_closed || epoch.is_none_or(|epoch| epoch <= self.synced.epoch);
        if is_untruncated { self.synced.offset.max(self.committed) } else { self.committed }
    }

    /// Whether the log has changed since the clean stop that this watermark records. Apache Kafka
    /// or an older release may then have synced records that the watermark does not cover.
    pub(super) fn is_stale(&self, log_bytes: u64) -> bool {
        self.closed_bytes > 0 && self.closed_bytes != log_bytes
    }

    /// Reads the file. `None` means that nothing is known about the log: the file is missing,
    /// unreadable, or belongs to another directory.
    ///
    /// A torn line reads as the default. It shows that the log was open during a power loss, so a
    /// torn tail is expected.
    pub(super) fn load(disk: &dyn Disk, dir: &Path, directory: Uuid) -> Option<Self> {
        let path = dir.join(WATERMARK_FILE);
        let file = disk.open(&path, OpenMode::Read);
        let mut buffer = [0; READ_BYTES];
        let content = match file.and_then(|file| file.read_at(&mut buffer, 0)) {
            Ok(read) => &buffer[..read],
            Err(error) if error.is_not_found() => return None,
            Err(error) => {
                tracing::warn!(%error, "ignoring a metadata log watermark that cannot be read");
                return None;
            }
        };
        let watermark = Self::parse(content, directory)
            .or_else(|| Self::is_torn(content, directory).then(Self::default));
        if watermark.is_none() {
            let path = path.display();
            tracing::warn!(%path, "ignoring a malformed or foreign metadata log watermark");
        }
        watermark
    }

    /// Whether `content` could be a partially overwritten watermark of this directory.
    fn is_torn(content: &[u8], directory: Uuid) -> bool {
        let line = Self::default().render(directory);
        let fits = |(found, expected): (&u8, u8)| {
            *found == expected || (found.is_ascii_hexdigit() && expected.is_ascii_hexdigit())
        };
        content.len() == line.len()
            && content.starts_with(format!("0 {directory} ").as_bytes())
            && content.iter().zip(line.bytes()).all(fits)
    }

    /// One line of a fixed length: version, directory ID, the fields, a checksum.
    fn render(&self, directory: Uuid) -> String {
        let Self { committed, synced: LogPosition { offset, epoch }, closed_bytes } = *self;
        let epoch = epoch.0;
        let line =
            format!("0 {directory} {committed:020} {offset:020} {epoch:010} {closed_bytes:020}");
        format!("{line} {:08x}\n", crc32c(line.as_bytes()))
    }

    fn parse(content: &[u8], directory: Uuid) -> Option<Self> {
        let text = std::str::from_utf8(content).ok()?;
        let mut fields = text.split(' ').skip(2);
        let watermark = Self {
            committed: fields.next()?.parse().ok()?,
            synced: LogPosition {
                offset: fields.next()?.parse().ok()?,
                epoch: Epoch(fields.next()?.parse().ok()?),
            },
            closed_bytes: fields.next()?.parse().ok()?,
        };
        (watermark.render(directory) == text).then_some(watermark)
    }
}

/// The open file.
#[derive(Debug)]
pub(super) struct WatermarkFile {
    file: Arc<dyn DiskFile>,
    directory: Uuid,
    written: Watermark,
}

impl WatermarkFile {
    /// Stores a watermark durably and keeps the file open.
    pub(super) fn create(
        disk: &dyn Disk,
        dir: &Path,
        directory: Uuid,
        watermark: Watermark,
    ) -> Result<Self, DiskError> {
        let path: PathBuf = dir.join(WATERMARK_FILE);
        let content = watermark.render(directory);
        // An overwrite needs no space on a full volume.
        if disk.metadata(&path)?.is_none_or(|found| found.size != content.len() as u64) {
            write_atomically(disk, &path, content.as_bytes(), true)?;
        }
        let file = disk.open(&path, OpenMode::Write)?;
        file.write_at(&[IoSlice::new(content.as_bytes())], 0)?;
        file.sync()?;
        Ok(Self { file, directory, written: watermark })
    }

    /// Records that the log is synced up to `synced`.
    pub(super) fn advance(
        &mut self,
        synced: LogPosition,
        high_watermark: Option<i64>,
    ) -> Result<(), DiskError> {
        let committed = high_watermark.unwrap_or(0).min(synced.offset).max(self.written.committed);
        self.write(Watermark { committed, synced, closed_bytes: 0 })
    }

    /// Records a clean stop, durably.
    pub(super) fn close(&mut self, log_bytes: u64) -> Result<(), DiskError> {
        self.write(Watermark { closed_bytes: log_bytes, ..self.written })?;
        self.file.sync()
    }

    fn write(&mut self, watermark: Watermark) -> Result<(), DiskError> {
        if watermark != self.written {
            let content = watermark.render(self.directory);
            self.file.write_at(&[IoSlice::new(content.as_bytes())], 0)?;
            self.written = watermark;
        }
        Ok(())
    }
}
