//! The records that a person types, or another program writes.

use std::fs::File;
use std::io::{self, BufRead, Read};
use std::path::Path;

use tokio::sync::mpsc::{self, Receiver};

use super::Produce;
use crate::envelope::Entry;
use crate::error::{Error, Result};

/// Longest line and largest file, bytes: no broker takes more by default than the 60th part of it.
const LINE_MAX: usize = 64 << 20;
/// Lines that wait to be sent.
const QUEUE: usize = 256;

/// How lines become records.
#[derive(Clone, Debug, Default)]
struct Rules {
    key: Option<Vec<u8>>,
    separator: Option<String>,
    headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
    are_json: bool,
}

/// The records to send. They are read in a thread of their own: whoever types may take long.
pub(super) fn entries(produce: &Produce) -> Result<Receiver<Result<Entry>>> {
    let header = |(name, value): &(String, String)| {
        (name.clone().into_bytes(), Some(value.clone().into_bytes()))
    };
    let rules = Rules {
        key: produce.key.clone().map(String::into_bytes),
        separator: produce.key_separator.clone(),
        headers: produce.headers.iter().map(header).collect(),
        are_json: produce.json,
    };
    let (sender, entries) = mpsc::channel(QUEUE);
    if let Some(path) = &produce.file {
        // The channel is empty.
        let _ = sender.try_send(Ok(rules.record(content(path, LINE_MAX)?)));
        return Ok(entries);
    }
    std::thread::spawn(move || {
        let mut input = io::stdin().lock();
        let mut number = 0_u64;
        while let Some(line) = next_line(&mut input).transpose() {
            number += 1;
            let entry = line.and_then(|line| rules.entry(line));
            let entry = entry.map_err(|reason| Error::Failed(format!("line {number}: {reason}")));
            let is_over = entry.is_err();
            if sender.blocking_send(entry).is_err() || is_over {
                return;
            }
        }
    });
    Ok(entries)
}

/// What a file holds, up to so many bytes.
fn content(path: &Path, most: usize) -> Result<Vec<u8>> {
    let mut content = Vec::new();
    let limit = u64::try_from(most).unwrap_or(u64::MAX).saturating_add(1);
    let read = File::open(path).and_then(|file| file.take(limit).read_to_end(&mut content));
    let reason = match read {
        Ok(size) if size <= most => return Ok(content),
        Ok(_) => format!("it has more than {most} bytes, which no broker takes as one record"),
        Err(error) => error.to_string(),
    };
    Err(Error::Usage(format!("cannot send {}: {reason}", path.display())))
}

/// The next line without its end; none after the last one.
fn next_line(input: &mut impl BufRead) -> std::result::Result<Option<Vec<u8>>, String> {
    let mut line = Vec::new();
    let most = u64::try_from(LINE_MAX).unwrap_or(u64::MAX);
    let read = input.by_ref().take(most + 1).read_until(b'\n', &mut line);
    let read = read.map_err(|error| error.to_string())?;
    if read > LINE_MAX {
        return Err(format!("it is longer than {} MiB", LINE_MAX >> 20));
    }
    if line.last() == Some(&b'\n') {
        line.pop();
    }
    Ok((read > 0).then_some(line))
}

impl Rules {
    fn entry(&self, line: Vec<u8>) -> std::result::Result<Entry, String> {
        if self.are_json {
            let mut entry = Entry::from_json(&line)?;
            entry.headers.extend(self.headers.iter().cloned());
            return Ok(entry);
        }
        let Some(separator) = self.separator.as_ref().map(String::as_bytes) else {
            return Ok(self.record(line));
        };
        let at = line.windows(separator.len().max(1)).position(|window| window == separator);
        let at = at.ok_or("it has no key: the text of --key-separator is not in it")?;
        let value = line[at + separator.len()..].to_vec();
        Ok(Entry { key: Some(line[..at].to_vec()), ..self.record(value) })
    }

    fn record(&self, value: Vec<u8>) -> Entry {
        Entry { key: self.key.clone(), value: Some(value), headers: self.headers.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_records() {
        let mut input = &b"a\n\nlast"[..];
        let mut lines = Vec::new();
        while let Some(line) = next_line(&mut input).unwrap() {
            lines.push(line);
        }
        assert_eq!(lines, [&b"a"[..], b"", b"last"]);
    }

    #[test]
    fn files_are_records_unless_they_are_too_large() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), "a\nb").unwrap();
        assert_eq!(content(file.path(), 3).unwrap(), b"a\nb");
        assert_eq!(content(file.path(), 2).unwrap_err().exit_code(), 2);
        assert!(content(Path::new("/missing"), 2).unwrap_err().to_string().contains("/missing"));
    }

    #[test]
    fn keys_come_from_the_line_or_are_the_same() {
        let rules = Rules { separator: Some("::".to_owned()), ..Rules::default() };
        let entry = rules.entry(b"a::b::c".to_vec()).unwrap();
        assert_eq!((entry.key, entry.value), (Some(b"a".to_vec()), Some(b"b::c".to_vec())));
        assert!(rules.entry(b"a:b".to_vec()).unwrap_err().contains("--key-separator"));
        let rules = Rules { key: Some(b"k".to_vec()), ..Rules::default() };
        assert_eq!(rules.entry(b"v".to_vec()).unwrap().key, Some(b"k".to_vec()));
    }

    #[test]
    fn json_lines_are_records_with_keys() {
        let rules = Rules { are_json: true, ..Rules::default() };
        let entry = rules.entry(br#"{"key": "k", "value": null}"#.to_vec()).unwrap();
        assert_eq!((entry.key, entry.value), (Some(b"k".to_vec()), None));
        assert!(rules.entry(b"plain".to_vec()).is_err());
    }
}
