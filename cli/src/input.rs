//! What the user passes to a command: files, option values and signals.

pub(crate) mod assignment;
pub(crate) mod documents;
pub(crate) mod duration;
pub(crate) mod interrupt;
pub(crate) mod rate;
pub(crate) mod suggestion;

use std::fs::File;
use std::io::{self, IsTerminal, Read};
use std::path::Path;

use crate::error::Error;
use crate::text::{decode_document, print_note};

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

/// Asks for the `name` of a resource of this `kind` before an irreversible `action`.
pub(crate) fn confirm(action: &str, kind: &str, name: &str) -> Result<(), Error> {
    if !io::stdin().is_terminal() || !io::stderr().is_terminal() {
        return Err(Error::Usage(format!("{action} cannot be undone: confirm it with --yes")));
    }
    print_note(&format!("{action} cannot be undone. To confirm, enter the {kind}'s name, {name}:"));
    let mut input = String::new();
    if io::stdin().read_line(&mut input).is_ok() && input.trim() == name {
        return Ok(());
    }
    Err(Error::Failed("not confirmed: nothing was changed".to_owned()))
}
