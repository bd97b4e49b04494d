use super::super::input_options::Partitions;
use super::super::separator::Separator;
use super::*;

const JSON: &str = "{\"key\": \"1\", \"value\": \"Zoë\"}\n{\"key\": \"2\", \"value\": \"Bo\"}\n";
const CSV: &str = "1,Zoë\n2,Bo\n";

fn json() -> InputOptions {
    InputOptions { is_json: true, ..InputOptions::default() }
}

fn keyed(separator: &str) -> InputOptions {
    InputOptions {
        separator: Some(Separator::parse(separator).unwrap()),
        ..InputOptions::default()
    }
}

/// The records of an input, and the notes about it.
fn parse(
    input: &[u8],
    options: &InputOptions,
) -> std::result::Result<(Vec<Entry>, Vec<String>), String> {
    let (mut entries, mut notes) = (Vec::new(), Vec::new());
    let take = |chunk: Chunk| {
        entries.extend(chunk.into_iter().map(|line| line.entry));
        true
    };
    Reader::new(input, options).read(take, |note| notes.push(note.to_owned()))?;
    Ok((entries, notes))
}

/// The records of an input as `key=value`.
fn records(input: &str, options: &InputOptions) -> Vec<String> {
    let text = |bytes: Option<Vec<u8>>| String::from_utf8(bytes.unwrap_or_default()).unwrap();
    let (entries, _) = parse(input.as_bytes(), options).unwrap();
    entries.into_iter().map(|entry| format!("{}={}", text(entry.key), text(entry.value))).collect()
}

fn latin1(text: &str) -> Vec<u8> {
    text.chars().map(|character| u8::try_from(character).unwrap()).collect()
}

#[test]
fn ignores_boms_line_endings_and_blank_lines() {
    for (text, options) in [(JSON, json()), (CSV, keyed(","))] {
        let variants = [
            text.to_owned(),
            text.trim_end().to_owned(),
            format!("\u{feff}{text}"),
            format!("\u{feff}{}", text.replace('\n', "\r\n\u{feff}")),
            text.replace('\n', "\r\n"),
            text.replace('\n', "\r\r\n"),
            text.replace('\n', "\n\n"),
            format!("\n{}", text.replace('\n', "\r\n \t\r\n")),
        ];
        for variant in variants {
            assert_eq!(records(&variant, &options), ["1=Zoë", "2=Bo"], "{variant:?}");
            assert!(parse(variant.as_bytes(), &options).unwrap().1.is_empty(), "{variant:?}");
        }
    }
    assert_eq!(records(&JSON.replace('\n', " \t\n"), &json()), ["1=Zoë", "2=Bo"]);
}

#[test]
fn parses_one_record_per_line() {
    assert_eq!(
        records("\u{feff}a\r\n\nb\rc\nlast", &InputOptions::default()),
        ["=a", "=", "=b\rc", "=last"]
    );
    assert_eq!(
        records("v\n", &InputOptions { key: Some(b"k".to_vec()), ..InputOptions::default() }),
        ["k=v"]
    );
    assert!(records("", &InputOptions::default()).is_empty());
}

#[test]
fn keep_cr_preserves_carriage_returns() {
    let options = InputOptions { keeps_cr: true, ..keyed(",") };
    assert_eq!(records("1,a\r\n\r\n2,b\r", &options), ["1=a\r", "2=b\r"]);
    assert_eq!(records("1,a\r2,b", &options), ["1=a\r2,b"]);
}

#[test]
fn splits_key_at_first_separator() {
    assert_eq!(records("a::b::c", &keyed("::")), ["a=b::c"]);
    assert_eq!(records("a\tb\n", &keyed("\\t")), ["a=b"]);
    let error = parse(b"a::b\n\na:b\n", &keyed("::")).unwrap_err();
    assert!(error.starts_with("line 3: ") && error.contains("--key-separator"), "{error}");
}

#[test]
fn reports_unsupported_encodings_and_line_endings() {
    for (text, options) in [(JSON, json()), (CSV, keyed(",")), (CSV, InputOptions::default())] {
        for text in [format!("\u{feff}{text}"), format!("\u{feff}名{text}")] {
            let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
            let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
            assert_eq!(parse(&little, &options).unwrap_err(), UTF16, "{text:?}");
            assert_eq!(parse(&big, &options).unwrap_err(), UTF16, "{text:?}");
        }
        let old_mac = text.replace('\n', "\r");
        assert_eq!(parse(old_mac.as_bytes(), &options).unwrap_err(), CR_LINE_ENDS);
    }
    let error = parse(&latin1(JSON), &json()).unwrap_err();
    assert!(error.starts_with("line 1: ") && error.contains("ISO 8859-1"), "{error}");
}

#[test]
fn preserves_suspicious_values_and_warns_once() {
    let cases: [(&[u8], &[u8], &str); 8] = [
        (b"1,Zo\xeb\n2,Bj\xf6rn\n", b"Zo\xeb", "ISO 8859-1"),
        (b"\xff\xfd,a\x00\n", b"a\x00", "not UTF-8"),
        (b"1,a\r2,b\r\n", b"a\r2,b", "carriage return"),
        (b"1,Ann \r\n2,Bo\t\n", b"Ann ", "trailing whitespace"),
        (b"1\x00,\x00a\x00", b"\x00a\x00", "UTF-16"),
        (b"\"a,b\",c\n", b"b\",c", "CSV quotes"),
        (b"1,\"a\nb,c\"\n", b"\"a", "CSV quotes"),
        (b"1,a\n,\n", b"a", "key is empty"),
    ];
    for (input, value, cause) in cases {
        let (entries, notes) = parse(input, &keyed(",")).unwrap();
        assert_eq!(entries[0].value.as_deref(), Some(value));
        assert!(notes.len() == 1 && notes[0].contains(cause), "{notes:?}");
    }
}

#[test]
fn keeps_or_warns_about_timestamps_and_partitions() {
    let line = br#"{"partition": 2, "timestamp": 7, "value": "a"}"#;
    let partition_and_time = |entry: &Entry| (entry.partition, entry.timestamp_ms);
    let (entries, notes) = parse(line, &json()).unwrap();
    assert_eq!(partition_and_time(&entries[0]), (None, None));
    assert!(notes[0].contains("--keep-timestamps") && notes[1].contains("--keep-partitions"));
    let keeping = |count| InputOptions {
        keeps_timestamps: true,
        partitions: Partitions::Kept(count),
        ..json()
    };
    let (entries, notes) = parse(line, &keeping(3)).unwrap();
    assert_eq!((partition_and_time(&entries[0]), notes.len()), ((Some(2), Some(7)), 0));
    assert!(parse(line, &keeping(2)).unwrap_err().contains("below 2"));
    let date = br#"{"timestamp": "today", "value": "a"}"#;
    assert!(parse(date, &keeping(3)).unwrap_err().contains("milliseconds"));
}

#[test]
fn warns_once_about_unknown_members() {
    let input = b"{\"value\": 1, \"id\": 1}\n{\"value\": 2, \"unit\": 2}\n";
    let (entries, notes) = parse(input, &json()).unwrap();
    assert_eq!(entries.len(), 2);
    assert_eq!(notes, ["line 1: extra members are ignored: unknown member \"id\""]);
}

#[test]
fn counts_skipped_lines_without_parsing() {
    let options = InputOptions { skipped_lines: 2, ..keyed(",") };
    assert_eq!(records("title\n1,a\n2,b\n", &options), ["2=b"]);
    assert!(parse(b"title\n1,a\nb\n", &options).unwrap_err().starts_with("line 3: "));
}

/// A file that counts the bytes that are read.
struct CountedFile(io::Cursor<String>, usize);

impl Read for CountedFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).inspect(|count| self.1 += count)
    }
}

impl Seek for CountedFile {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.0.seek(to)
    }
}

#[test]
fn checks_a_file_first_and_rereads_only_what_it_cannot_keep() {
    let rows: String = (1..=3000).map(|number| format!("{number},{number} \n")).collect();
    let run = |text: &str, kept_bytes| {
        let mut file = CountedFile(io::Cursor::new(format!("title\n{text}")), 0);
        file.seek(SeekFrom::Start(6)).unwrap();
        let (mut lines, mut notes, options) = (Vec::new(), Vec::new(), keyed(","));
        let take = |chunk: Chunk| {
            lines.extend(chunk.into_iter().map(|it| (it.number, it.entry.key.unwrap())));
            true
        };
        let note = |text: &str| notes.push(text.to_owned());
        let outcome = Reader::new(&mut file, &options).check_and_read(kept_bytes, take, note);
        (outcome, lines, notes, file.1)
    };
    let expected: Vec<_> = (1..=3000_u64).map(|it| (it, it.to_string().into_bytes())).collect();
    for (kept_bytes, reads) in [(KEPT_BYTES, 1), (1, 2)] {
        let (outcome, lines, notes, read_bytes) = run(&rows, kept_bytes);
        assert_eq!((outcome, &lines, read_bytes.div_ceil(rows.len())), (Ok(()), &expected, reads));
        assert_eq!(notes, ["line 1: trailing whitespace is sent as part of the value"]);
        let (outcome, lines, notes, _) = run(&format!("{rows}bad"), kept_bytes);
        assert!(outcome.unwrap_err().starts_with("line 3001: "));
        assert!(lines.is_empty() && notes.is_empty());
    }
}

/// The line numbers of each chunk, and whether the input was valid.
fn chunks(input: impl Read, options: &InputOptions) -> (Vec<Vec<u64>>, bool) {
    let mut chunks = Vec::new();
    let take = |chunk: Chunk| {
        chunks.push(chunk.iter().map(|line| line.number).collect());
        true
    };
    let is_valid = Reader::new(input, options).read(take, |_| {}).is_ok();
    (chunks, is_valid)
}

#[test]
fn passes_on_records_before_each_read_and_before_an_error() {
    let reads = b"a,1\nb,2\n\nc".chain(&b",3\n\n"[..]).chain(&b"d,4\nbad\ne,5\n"[..]);
    assert_eq!(chunks(reads, &keyed(",")), (vec![vec![1, 2], vec![4], vec![6]], false));
}

#[test]
fn bounds_chunks_by_the_size_of_their_records() {
    let options = InputOptions { key: Some(vec![0; CHUNK_BYTES / 2]), ..InputOptions::default() };
    assert_eq!(chunks(&b"\n\n\n"[..], &options), (vec![vec![1, 2], vec![3]], true));
}

#[test]
fn reads_file_up_to_size_limit() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), "a\nb").unwrap();
    assert_eq!(content(file.path(), 3).unwrap(), b"a\nb");
    assert_eq!(content(file.path(), 2).unwrap_err().exit_code(), 2);
    assert!(content(Path::new("/missing"), 2).unwrap_err().to_string().contains("/missing"));
}
