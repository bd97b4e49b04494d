//! Reads and damages the files of a partition directory.

use std::collections::BTreeSet;
use std::fmt;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use barnabas_records::{Batches, RecordBatch};
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use rustix::fs::{Advice, fadvise};

use super::Random;

const SEGMENT_EXTENSIONS: [&str; 4] = ["log", "index", "timeindex", "txnindex"];

#[derive(Clone, Copy)]
pub(super) enum Fault {
    Flip { byte: u64, bit: u64 },
    Truncate { from: u64, to: u64 },
    Delete,
}

pub(super) struct Damage {
    pub(super) path: PathBuf,
    pub(super) fault: Fault,
}

impl Damage {
    /// Half of the damage hits records, and the rest is spread evenly over the types of files.
    /// `None` if there is no file, or the chosen one is gone.
    pub(super) fn choose(paths: &[PathBuf], random: Random) -> Result<Option<Self>> {
        let types: BTreeSet<&str> = paths.iter().map(|path| extension(path)).collect();
        let any = random.pick("type", types).filter(|_| random.below("records", 2) == 0);
        let candidates = paths.iter().filter(|path| extension(path) == any.unwrap_or("log"));
        let Some(path) = random.pick("file", candidates).cloned() else { return Ok(None) };
        let Some(size) = if_found(fs::metadata(&path))?.map(|it| it.len()) else { return Ok(None) };
        let position = random.below("position", size.max(1));
        let fault = match random.below("fault", 3) {
            0 if size > 0 => Fault::Flip { byte: position, bit: random.below("bit", 8) },
            1 if size > 0 => Fault::Truncate { from: size, to: position },
            _ => Fault::Delete,
        };
        Ok(Some(Self { path, fault }))
    }

    /// Damages the file and evicts its pages. Returns `false` if the broker has removed the file,
    /// or replaced it with a shorter one.
    pub(super) fn apply(&self) -> Result<bool> {
        let opened = File::options().read(true).write(true).open(&self.path);
        let Some(file) = if_found(opened)? else { return Ok(false) };
        let size = file.metadata()?.len();
        match self.fault {
            Fault::Flip { byte, bit } if byte < size => {
                let mut content = [0];
                file.read_exact_at(&mut content, byte)?;
                file.write_all_at(&[content[0] ^ (1 << bit)], byte)?;
            }
            Fault::Truncate { to, .. } if to < size => file.set_len(to)?,
            Fault::Delete if if_found(fs::remove_file(&self.path))?.is_some() => {}
            _ => return Ok(false),
        }
        // The kernel evicts only clean pages.
        file.sync_all()?;
        fadvise(&file, 0, None, Advice::DontNeed)?;
        Ok(true)
    }
}

impl fmt::Display for Damage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.path.file_name().unwrap_or_default().display();
        match self.fault {
            Fault::Flip { byte, bit } => {
                write!(formatter, "flip bit {bit} of byte {byte} in {name}")
            }
            Fault::Truncate { from, to } => {
                write!(formatter, "truncate {name} from {from} to {to}")
            }
            Fault::Delete => write!(formatter, "delete {name}"),
        }
    }
}

/// All files, ordered by name.
pub(super) fn list(dir: &Path) -> Result<Vec<PathBuf>> {
    let entries = fs::read_dir(dir).context(dir.display())?;
    let mut paths: Vec<PathBuf> = entries.map(|it| Ok(it?.path())).collect::<Result<_>>()?;
    paths.retain(|path| path.is_file());
    paths.sort();
    Ok(paths)
}

/// The records and indexes of all segments but the last.
pub(super) fn of_closed_segments(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut paths = list(dir)?;
    paths.retain(|it| SEGMENT_EXTENSIONS.contains(&extension(it)) && base_offset(it).is_some());
    let active = paths.iter().rfind(|it| extension(it) == "log").and_then(|it| base_offset(it));
    paths.retain(|path| base_offset(path) < active);
    Ok(paths)
}

/// The base offset of a replica's first segment, and all its batches.
pub(super) fn read_log(dir: &Path) -> Result<(i64, Vec<RecordBatch>)> {
    let mut paths = list(dir)?;
    paths.retain(|path| extension(path) == "log");
    let start = paths.first().and_then(|path| base_offset(path)).context("no segment")?;
    let segments = paths.iter().map(|path| batches(path).context(path.display()));
    Ok((start, segments.collect::<Result<Vec<_>>>()?.concat()))
}

/// Fails unless the file consists of whole batches with valid CRCs.
pub(super) fn batches(path: &Path) -> Result<Vec<RecordBatch>> {
    let mut stored = Batches::new(fs::read(path)?.into());
    let batches = stored.by_ref().collect::<std::result::Result<Vec<_>, _>>()?;
    ensure!(stored.rest().is_empty(), "the last batch is partial");
    batches.iter().try_for_each(RecordBatch::verify)?;
    Ok(batches)
}

fn extension(path: &Path) -> &str {
    path.extension().and_then(|it| it.to_str()).unwrap_or_default()
}

fn base_offset(path: &Path) -> Option<i64> {
    path.file_stem()?.to_str()?.parse().ok()
}

fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
