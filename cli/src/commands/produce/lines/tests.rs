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
    let take = |line: Line| {
        entries.push(line.entry);
        true
    };
    read(input, options, take, |note| notes.push(note.to_owned()))?;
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

#[test]
fn validates_and_rewinds_regular_file() {
    let temp_file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(temp_file.path(), format!("title\n{CSV}")).unwrap();
    let mut file = temp_file.reopen().unwrap();
    assert!(check(&file, &keyed(",")).unwrap_err().starts_with("line 1: "));
    file.seek(SeekFrom::Start(6)).unwrap();
    assert_eq!(check(&file, &keyed(",")), Ok(()));
    assert_eq!(io::read_to_string(file).unwrap(), CSV);
}

#[test]
fn reads_file_up_to_size_limit() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), "a\nb").unwrap();
    assert_eq!(content(file.path(), 3).unwrap(), b"a\nb");
    assert_eq!(content(file.path(), 2).unwrap_err().exit_code(), 2);
    assert!(content(Path::new("/missing"), 2).unwrap_err().to_string().contains("/missing"));
}
