use super::super::rules::Partitions;
use super::super::separator::Separator;
use super::*;

const JSON: &str = "{\"key\": \"1\", \"value\": \"Zoë\"}\n{\"key\": \"2\", \"value\": \"Bo\"}\n";
const CSV: &str = "1,Zoë\n2,Bo\n";

fn json() -> Rules {
    Rules { are_json: true, ..Rules::default() }
}

fn keyed(separator: &str) -> Rules {
    Rules { separator: Some(Separator::parse(separator).unwrap()), ..Rules::default() }
}

/// The records of an input, and the notes about it.
fn outcome(input: &[u8], rules: &Rules) -> std::result::Result<(Vec<Entry>, Vec<String>), String> {
    let (mut entries, mut notes) = (Vec::new(), Vec::new());
    let take = |line: Line| {
        entries.push(line.entry);
        true
    };
    read(input, rules, take, |note| notes.push(note.to_owned()))?;
    Ok((entries, notes))
}

/// The records of an input as `key=value`.
fn records(input: &str, rules: &Rules) -> Vec<String> {
    let text = |bytes: Option<Vec<u8>>| String::from_utf8(bytes.unwrap_or_default()).unwrap();
    let (entries, _) = outcome(input.as_bytes(), rules).unwrap();
    entries.into_iter().map(|entry| format!("{}={}", text(entry.key), text(entry.value))).collect()
}

fn latin1(text: &str) -> Vec<u8> {
    text.chars().map(|character| u8::try_from(character).unwrap()).collect()
}

#[test]
fn byte_order_marks_line_ends_and_blank_lines_change_nothing() {
    for (text, rules) in [(JSON, json()), (CSV, keyed(","))] {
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
            assert_eq!(records(&variant, &rules), ["1=Zoë", "2=Bo"], "{variant:?}");
            assert!(outcome(variant.as_bytes(), &rules).unwrap().1.is_empty(), "{variant:?}");
        }
    }
    assert_eq!(records(&JSON.replace('\n', " \t\n"), &json()), ["1=Zoë", "2=Bo"]);
}

#[test]
fn every_plain_line_is_a_record() {
    assert_eq!(
        records("\u{feff}a\r\n\nb\rc\nlast", &Rules::default()),
        ["=a", "=", "=b\rc", "=last"]
    );
    assert_eq!(records("v\n", &Rules { key: Some(b"k".to_vec()), ..Rules::default() }), ["k=v"]);
    assert!(records("", &Rules::default()).is_empty());
}

#[test]
fn a_flag_keeps_carriage_returns() {
    let rules = Rules { keeps_cr: true, ..keyed(",") };
    assert_eq!(records("1,a\r\n\r\n2,b\r", &rules), ["1=a\r", "2=b\r"]);
    assert_eq!(records("1,a\r2,b", &rules), ["1=a\r2,b"]);
}

#[test]
fn the_first_separator_ends_the_key() {
    assert_eq!(records("a::b::c", &keyed("::")), ["a=b::c"]);
    assert_eq!(records("a\tb\n", &keyed("\\t")), ["a=b"]);
    let error = outcome(b"a::b\n\na:b\n", &keyed("::")).unwrap_err();
    assert!(error.starts_with("line 3: ") && error.contains("--key-separator"), "{error}");
}

#[test]
fn other_encodings_and_line_ends_are_named() {
    for (text, rules) in [(JSON, json()), (CSV, keyed(",")), (CSV, Rules::default())] {
        for text in [text.to_owned(), format!("\u{feff}{text}"), format!("\u{feff}名{text}")] {
            let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
            let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
            assert_eq!(outcome(&little, &rules).unwrap_err(), UTF16, "{text:?}");
            assert_eq!(outcome(&big, &rules).unwrap_err(), UTF16, "{text:?}");
        }
        let old_mac = text.replace('\n', "\r");
        assert_eq!(outcome(old_mac.as_bytes(), &rules).unwrap_err(), CR_LINE_ENDS);
    }
    let error = outcome(&latin1(JSON), &json()).unwrap_err();
    assert!(error.starts_with("line 1: ") && error.contains("ISO 8859-1"), "{error}");
}

#[test]
fn delimited_values_keep_their_bytes_with_one_note() {
    let cases: [(&[u8], &[u8], &str); 8] = [
        (b"1,Zo\xeb\n2,Bj\xf6rn\n", b"Zo\xeb", "ISO 8859-1"),
        (b"\xff\xfe,a\x00\n", b"a\x00", "not UTF-8"),
        (b"1,a\r2,b\r\n", b"a\r2,b", "carriage return"),
        (b"1,Ann \r\n2,Bo\t\n", b"Ann ", "trailing blanks"),
        (b"1\x00,\x00a\x00", b"\x00a\x00", "UTF-16"),
        (b"\"a,b\",c\n", b"b\",c", "CSV quotes"),
        (b"1,\"a\nb,c\"\n", b"\"a", "CSV quotes"),
        (b"1,a\n,\n", b"a", "key is empty"),
    ];
    for (input, value, cause) in cases {
        let (entries, notes) = outcome(input, &keyed(",")).unwrap();
        assert_eq!(entries[0].value.as_deref(), Some(value));
        assert!(notes.len() == 1 && notes[0].contains(cause), "{notes:?}");
    }
}

#[test]
fn timestamps_and_partitions_are_kept_or_reported() {
    let line = br#"{"partition": 2, "timestamp": 7, "value": "a"}"#;
    let place = |entry: &Entry| (entry.partition, entry.timestamp_ms);
    let (entries, notes) = outcome(line, &json()).unwrap();
    assert_eq!(place(&entries[0]), (None, None));
    assert!(notes[0].contains("--keep-timestamps") && notes[1].contains("--keep-partitions"));
    let keeping =
        |count| Rules { keeps_timestamps: true, partitions: Partitions::Kept(count), ..json() };
    let (entries, notes) = outcome(line, &keeping(3)).unwrap();
    assert_eq!((place(&entries[0]), notes.len()), ((Some(2), Some(7)), 0));
    assert!(outcome(line, &keeping(2)).unwrap_err().contains("below 2"));
    let date = br#"{"timestamp": "today", "value": "a"}"#;
    assert!(outcome(date, &keeping(3)).unwrap_err().contains("milliseconds"));
}

#[test]
fn unknown_members_give_one_note() {
    let input = b"{\"value\": 1, \"id\": 1}\n{\"value\": 2, \"unit\": 2}\n";
    let (entries, notes) = outcome(input, &json()).unwrap();
    assert_eq!(entries.len(), 2);
    assert_eq!(notes, ["line 1: extra members are ignored: unknown member \"id\""]);
}

#[test]
fn skipped_lines_count_but_are_not_parsed() {
    let rules = Rules { skipped_lines: 2, ..keyed(",") };
    assert_eq!(records("title\n1,a\n2,b\n", &rules), ["2=b"]);
    assert!(outcome(b"title\n1,a\nb\n", &rules).unwrap_err().starts_with("line 3: "));
}

#[test]
fn a_regular_file_is_checked_and_rewound() {
    let named = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(named.path(), format!("title\n{CSV}")).unwrap();
    let mut file = named.reopen().unwrap();
    assert!(check(&file, &keyed(",")).unwrap_err().starts_with("line 1: "));
    file.seek(SeekFrom::Start(6)).unwrap();
    assert_eq!(check(&file, &keyed(",")), Ok(()));
    assert_eq!(io::read_to_string(file).unwrap(), CSV);
}

#[test]
fn files_are_records_unless_they_are_too_large() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), "a\nb").unwrap();
    assert_eq!(content(file.path(), 3).unwrap(), b"a\nb");
    assert_eq!(content(file.path(), 2).unwrap_err().exit_code(), 2);
    assert!(content(Path::new("/missing"), 2).unwrap_err().to_string().contains("/missing"));
}
