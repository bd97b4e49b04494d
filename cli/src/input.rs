//! What the user passes to a command: files, option values and signals.

pub(crate) mod assignment;
pub(crate) mod documents;
pub(crate) mod duration;
pub(crate) mod interrupt;
pub(crate) mod rate;
pub(crate) mod suggestion;

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use crate::error::Error;
use crate::text::decode_document;

const FILE_BYTES_MAX: usize = 16 << 20;

/// Reads and parses a text file, or stdin if `path` is `-`.
pub(crate) fn read<T>(
    path: &Path,
    parse: impl FnOnce(&str) -> Result<T, String>,
) -> Result<T, Error> {
    let (mut bytes, limit) = (Vec::new(), FILE_BYTES_MAX as u64 + 1);
    let read = if path == Path::new("-") {
        io::stdin().take(limit).read_to_end(&mut bytes)
    } else {
        File::open(path).and_then(|file| file.take(limit).read_to_end(&mut bytes))
    };
    let parsed = match read {
        Ok(size) if size > FILE_BYTES_MAX => {
            Err(format!("exceeds {} MiB: split it", FILE_BYTES_MAX >> 20))
        }
        Ok(_) => decode_document(&bytes).and_then(|text| parse(&text)),
        Err(error) => Err(error.to_string()),
    };
    parsed.map_err(|cause| Error::Usage(format!("{}: {cause}", path.display())))
}
