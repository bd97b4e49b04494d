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
/// The size of a read, and the memory at which a chunk ends.
const CHUNK_BYTES: usize = 128 << 10;
/// Maximum number of chunks queued for sending.
const QUEUE_CAPACITY: usize = 4;
/// The memory for records that the check of a file keeps. Later lines are parsed twice.
const KEPT_BYTES: usize = 32 << 20;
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

impl Line {
    fn memory(&self) -> usize {
        size_of::<Self>() + size_of_val(self.entry.headers.as_slice()) + self.entry.size()
    }
}

/// Consecutive records.
type Chunk = Vec<Line>;

/// The records to send. They end at the first error.
pub(super) struct Input {
    /// No chunk is empty.
    pub chunks: Receiver<Result<Chunk>>,
    /// Whether the next chunk can take arbitrarily long, as from a terminal or a pipe.
    pub may_stall: bool,
}

/// Reads a whole file as a single record.
pub(super) fn from_file(path: &Path, options: &InputOptions) -> Result<Input> {
    let invalid = |reason| Error::Failed(format!("{}: {reason}", path.display()));
    let mut value = content(path, LINE_MAX)?;
    if options.value_encoder.is_some() {
        value = decode_document(&value).map_err(invalid)?.into_bytes();
    }
    let entry = options.encode(options.record(value)).map_err(invalid)?;
    let (sender, chunks) = mpsc::channel(1);
    // The channel is empty.
    let _ = sender.try_send(Ok(vec![Line { number: 1, entry }]));
    Ok(Input { chunks, may_stall: false })
}

/// Reads records from stdin on a blocking thread. If `checks_first` is set and stdin is a regular
/// file, validates the whole file first.
pub(super) fn from_stdin(options: InputOptions, checks_first: bool) -> Input {
    let (sender, chunks) = mpsc::channel(QUEUE_CAPACITY);
    let file = regular_stdin();
    let may_stall = file.is_none();
    std::thread::spawn(move || {
        let take = |chunk| sender.blocking_send(Ok(chunk)).is_ok();
        let outcome = match file.filter(|_| checks_first) {
            Some(file) => Reader::new(file, &options).check_and_read(KEPT_BYTES, take, print_note),
            None => Reader::new(io::stdin().lock(), &options).read(take, print_note),
        };
        if let Err(reason) = outcome {
            // The receiver is gone if sending has failed already.
            let _ = sender.blocking_send(Err(Error::Failed(reason)));
        }
    });
    Input { chunks, may_stall }
}

/// The standard input, if it is a regular file. Both handles share one position.
fn regular_stdin() -> Option<File> {
    let file = File::from(io::stdin().as_fd().try_clone_to_owned().ok()?);
    file.metadata().ok()?.is_file().then_some(file)
}

/// Whether an input without any LF is text with several lines that end with CR.
fn has_cr_line_ends(input: &[u8]) -> bool {
    let is_binary = |byte: &u8| byte.is_ascii_control() && !matches!(byte, b'\t' | b'\r');
    input.trim_ascii_end().contains(&b'\r') && !input.iter().any(is_binary)
}

/// Parses lines into chunks.
struct Reader<'a, R> {
    input: BufReader<R>,
    options: &'a InputOptions,
    /// The last line that was read, with its LF if it has one.
    line: Vec<u8>,
    /// The number of that line.
    number: u64,
    /// The kinds of warnings so far.
    noted: BTreeSet<String>,
}

impl<'a, R: Read> Reader<'a, R> {
    fn new(input: R, options: &'a InputOptions) -> Self {
        let input = BufReader::with_capacity(CHUNK_BYTES, input);
        Self { input, options, line: Vec::new(), number: 0, noted: BTreeSet::new() }
    }

    /// Passes chunks to `take` until it returns false, and can then be called again. Never holds
    /// back a record during a read, which may block. Calls `note` once per kind of warning.
    fn read(
        &mut self,
        mut take: impl FnMut(Chunk) -> bool,
        mut note: impl FnMut(&str),
    ) -> std::result::Result<(), String> {
        if self.number == 0 {
            let start = self.input.fill_buf().map_err(|error| unreadable(&error))?;
            if start.is_empty() {
                // A terminal reports the end of its input only once.
                return Ok(());
            }
            if Encoding::for_bom(start).is_some_and(|(encoding, _)| encoding != UTF_8) {
                return Err(UTF16.to_owned());
            }
        }
        loop {
            let mut chunk = Chunk::new();
            let has_more = self.fill(&mut chunk, &mut note);
            let is_wanted = chunk.is_empty() || take(chunk);
            if !(has_more? && is_wanted) {
                return Ok(());
            }
        }
    }

    /// Adds the next line and those that are buffered. Returns false at the end of the input.
    fn fill(
        &mut self,
        chunk: &mut Chunk,
        mut note: impl FnMut(&str),
    ) -> std::result::Result<bool, String> {
        let mut bytes = 0;
        loop {
            let number = self.number + 1;
            let located = |reason: &str| format!("line {number}: {reason}");
            if !self.next_line().map_err(|reason| located(&reason))? {
                return Ok(false);
            }
            let (line, options) = (self.line.as_slice(), self.options);
            let without_lf = line.strip_suffix(b"\n");
            if number == 1 && without_lf.is_none() && !options.keeps_cr && has_cr_line_ends(line) {
                return Err(CR_LINE_ENDS.to_owned());
            }
            if number > options.skipped_lines {
                let entry = options.entry(number, without_lf.unwrap_or(line), |text| {
                    let kind = text.split_once(':').map_or(text, |(kind, _)| kind);
                    if !self.noted.contains(kind) {
                        self.noted.insert(kind.to_owned());
                        note(&located(text));
                    }
                });
                if let Some(entry) = entry.map_err(|reason| located(&reason))? {
                    let line = Line { number, entry };
                    bytes += line.memory();
                    chunk.push(line);
                }
            }
            if bytes >= CHUNK_BYTES || !self.input.buffer().contains(&b'\n') {
                return Ok(true);
            }
        }
    }

    /// Returns false after the last line.
    fn next_line(&mut self) -> std::result::Result<bool, String> {
        self.line.clear();
        let max_bytes = u64::try_from(LINE_MAX).unwrap_or(u64::MAX);
        let read = self.input.by_ref().take(max_bytes + 1).read_until(b'\n', &mut self.line);
        let read = read.map_err(|error| error.to_string())?;
        if read > LINE_MAX {
            return Err(format!("line exceeds {} MiB", LINE_MAX >> 20));
        }
        self.number += u64::from(read > 0);
        Ok(read > 0)
    }
}

impl<R: Read + Seek> Reader<'_, R> {
    /// Like [`Reader::read`], but passes on nothing unless the rest of the file is valid. Keeps the
    /// first records in about `kept_bytes` of memory, and parses only the others again.
    fn check_and_read(
        &mut self,
        kept_bytes: usize,
        mut take: impl FnMut(Chunk) -> bool,
        mut note: impl FnMut(&str),
    ) -> std::result::Result<(), String> {
        let (mut kept, mut bytes, mut notes) = (Vec::new(), 0, Vec::new());
        let keep = |mut chunk: Chunk| {
            bytes += chunk.iter().map(Line::memory).sum::<usize>();
            chunk.shrink_to_fit();
            kept.push(chunk);
            bytes < kept_bytes
        };
        self.read(keep, |text| notes.push(text.to_owned()))?;
        let position = self.input.stream_position().map_err(|error| unreadable(&error))?;
        let number = self.number;
        self.read(|_| true, |text| notes.push(text.to_owned()))?;
        self.input.seek(SeekFrom::Start(position)).map_err(|error| unreadable(&error))?;
        self.number = number;
        notes.iter().for_each(|text| note(text));
        if kept.into_iter().all(&mut take) { self.read(take, note) } else { Ok(()) }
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
