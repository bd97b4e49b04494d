//! Reads the records to send from the standard input or a file.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::os::fd::AsFd;
use std::path::Path;

use encoding_rs::{Encoding, UTF_8};
use tokio::sync::mpsc::{self, Receiver};

use super::input_options::InputOptions;
use crate::envelope::Entry;
use crate::error::{Error, Result};
use crate::text::{decode_document, print_note};

/// Maximum line or file size in bytes, about 60 times the broker's default message size limit.
const LINE_MAX: usize = 64 << 20;
/// Maximum number of lines queued for sending.
const QUEUE_CAPACITY: usize = 256;
const UTF16: &str = "the input is UTF-16: convert it with `iconv -f UTF-16 -t UTF-8`, or send \
                     binary data with --file or --json";
const CR_LINE_ENDS: &str = "lines end with CR alone: convert the input with `tr '\\r' '\\n'`, or \
                            send it as one line with --keep-cr";

/// A record and its line in the input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Line {
    /// One-based.
    pub number: u64,
    pub entry: Entry,
}

/// Reads a whole file as a single record.
pub(super) fn from_file(path: &Path, options: &InputOptions) -> Result<Receiver<Result<Line>>> {
    let invalid = |reason| Error::Failed(format!("{}: {reason}", path.display()));
    let mut value = content(path, LINE_MAX)?;
    if options.value_encoder.is_some() {
        value = decode_document(&value).map_err(invalid)?.into_bytes();
    }
    let entry = options.encode(options.record(value)).map_err(invalid)?;
    let (sender, lines) = mpsc::channel(1);
    // The channel is empty.
    let _ = sender.try_send(Ok(Line { number: 1, entry }));
    Ok(lines)
}

/// Reads records from stdin on a blocking thread and stops at the first error. If `checks_first` is
/// set and stdin is a regular file, validates the whole file first.
pub(super) fn from_stdin(options: InputOptions, checks_first: bool) -> Receiver<Result<Line>> {
    let (sender, lines) = mpsc::channel(QUEUE_CAPACITY);
    std::thread::spawn(move || {
        let send_all = || {
            if checks_first && let Some(file) = regular_stdin() {
                check(&file, &options)?;
            }
            let take = |line: Line| sender.blocking_send(Ok(line)).is_ok();
            read(io::stdin().lock(), &options, take, print_note)
        };
        if let Err(reason) = send_all() {
            // The receiver is gone if sending has failed already.
            let _ = sender.blocking_send(Err(Error::Failed(reason)));
        }
    });
    lines
}

/// The standard input, if it is a regular file. Both handles share one position.
fn regular_stdin() -> Option<File> {
    let file = File::from(io::stdin().as_fd().try_clone_to_owned().ok()?);
    file.metadata().ok()?.is_file().then_some(file)
}

/// Validates the rest of a file, and restores its position.
fn check(mut file: &File, options: &InputOptions) -> std::result::Result<(), String> {
    let start = file.stream_position().map_err(|error| unreadable(&error))?;
    read(BufReader::new(file), options, |_| true, |_| {})?;
    file.seek(SeekFrom::Start(start)).map_err(|error| unreadable(&error))?;
    Ok(())
}

/// Whether an input without any LF is text with several lines that end with CR.
fn has_cr_line_ends(input: &[u8]) -> bool {
    let is_binary = |byte: &u8| byte.is_ascii_control() && !matches!(byte, b'\t' | b'\r');
    input.trim_ascii_end().contains(&b'\r') && !input.iter().any(is_binary)
}

/// Passes records to `take` until it returns false. Calls `note` once per kind of warning.
fn read(
    mut input: impl BufRead,
    options: &InputOptions,
    mut take: impl FnMut(Line) -> bool,
    mut note: impl FnMut(&str),
) -> std::result::Result<(), String> {
    let start = input.fill_buf().map_err(|error| unreadable(&error))?;
    if start.is_empty() {
        // A terminal reports the end of its input only once.
        return Ok(());
    }
    if Encoding::for_bom(start).is_some_and(|(encoding, _)| encoding != UTF_8) {
        return Err(UTF16.to_owned());
    }
    let mut noted = BTreeSet::<String>::new();
    let mut number = 0_u64;
    loop {
        number += 1;
        let located = |reason: &str| format!("line {number}: {reason}");
        let Some(line) = next_line(&mut input).map_err(|reason| located(&reason))? else {
            return Ok(());
        };
        let without_lf = line.strip_suffix(b"\n");
        if number == 1 && without_lf.is_none() && !options.keeps_cr && has_cr_line_ends(&line) {
            return Err(CR_LINE_ENDS.to_owned());
        }
        if number <= options.skipped_lines {
            continue;
        }
        let entry = options.entry(number, without_lf.unwrap_or(&line), |text| {
            let kind = text.split_once(':').map_or(text, |(kind, _)| kind);
            if !noted.contains(kind) {
                noted.insert(kind.to_owned());
                note(&located(text));
            }
        });
        if let Some(entry) = entry.map_err(|reason| located(&reason))?
            && !take(Line { number, entry })
        {
            return Ok(());
        }
    }
}

fn unreadable(error: &io::Error) -> String {
    format!("failed to read stdin: {error}")
}

/// Reads a file. Fails if it exceeds `max_bytes`.
fn content(path: &Path, max_bytes: usize) -> Result<Vec<u8>> {
    let mut content = Vec::new();
    let limit = u64::try_from(max_bytes).unwrap_or(u64::MAX).saturating_add(1);
    let read = File::open(path).and_then(|file| file.take(limit).read_to_end(&mut content));
    let reason = match read {
        Ok(size) if size <= max_bytes => return Ok(content),
        Ok(_) => format!("file exceeds the maximum record size of {max_bytes} bytes"),
        Err(error) => error.to_string(),
    };
    Err(Error::Usage(format!("cannot send {}: {reason}", path.display())))
}

/// The next line with its LF, if it has one; `None` after the last line.
fn next_line(input: &mut impl BufRead) -> std::result::Result<Option<Vec<u8>>, String> {
    let mut line = Vec::new();
    let max_bytes = u64::try_from(LINE_MAX).unwrap_or(u64::MAX);
    let read = input.by_ref().take(max_bytes + 1).read_until(b'\n', &mut line);
    let read = read.map_err(|error| error.to_string())?;
    if read > LINE_MAX {
        return Err(format!("line exceeds {} MiB", LINE_MAX >> 20));
    }
    Ok((read > 0).then_some(line))
}
