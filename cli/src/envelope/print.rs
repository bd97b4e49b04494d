//! Writes a record as one line of JSON.

use barnabas_records::Record;
use barnabas_schema::framing::SchemaId;
use barnabas_schema::write::{self, HexCase};

/// A decoded key or value.
#[derive(Clone, Copy)]
pub(crate) struct Decoded<'a> {
    /// `None` for a local schema.
    pub id: Option<SchemaId>,
    pub json: &'a [u8],
}

/// Appends a record with its topic, partition and offset. A `decoded` key or value is embedded as
/// JSON. Members are sorted by name, except that schema ids come last.
pub(crate) fn write_record(
    out: &mut Vec<u8>,
    topic: &str,
    partition: i32,
    record: &Record<'_>,
    decoded: [Option<Decoded<'_>>; 2],
) {
    let [key, value] = decoded;
    // All escapes of a line have the same case, which for decoded JSON is upper.
    let case = if key.or(value).is_some() { HexCase::Upper } else { HexCase::Lower };
    out.extend_from_slice(br#"{"headers":["#);
    for header in record.headers() {
        write::separator(out);
        out.extend_from_slice(br#"{"name"#);
        finish_member(out, Some(header.key), None, case);
        out.extend_from_slice(br#","value"#);
        finish_member(out, header.value, None, case);
        out.push(b'}');
    }
    out.extend_from_slice(br#"],"key"#);
    finish_member(out, record.key, key, case);
    out.extend_from_slice(br#","offset":"#);
    write::integer(out, record.offset);
    out.extend_from_slice(br#","partition":"#);
    write::integer(out, partition.into());
    out.extend_from_slice(br#","timestamp":"#);
    write::integer(out, record.timestamp);
    out.extend_from_slice(br#","topic":"#);
    write::string_in(out, topic, case);
    out.extend_from_slice(br#","value"#);
    finish_member(out, record.value, value, case);
    for (name, part) in [("keySchemaId", key), ("valueSchemaId", value)] {
        let Some(id) = part.and_then(|it| it.id) else { continue };
        write::name(out, name);
        match id {
            SchemaId::Id(id) => write::integer(out, id.into()),
            SchemaId::Guid(_) => write::string(out, &id.to_string()),
        }
    }
    out.push(b'}');
}

/// Appends the end of a member's name, which depends on the data, and its value.
fn finish_member(
    out: &mut Vec<u8>,
    data: Option<&[u8]>,
    decoded: Option<Decoded<'_>>,
    case: HexCase,
) {
    match (decoded, data) {
        (Some(decoded), _) => {
            out.extend_from_slice(br#"":"#);
            out.extend_from_slice(decoded.json);
        }
        (None, None) => out.extend_from_slice(br#"":null"#),
        (None, Some(data)) => match str::from_utf8(data) {
            Ok(text) => {
                out.extend_from_slice(br#"":"#);
                write::string_in(out, text, case);
            }
            Err(_) => {
                out.extend_from_slice(br#"Base64":"#);
                write::base64(out, data);
            }
        },
    }
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions, RecordBatch};

    use super::*;

    #[test]
    fn keeps_member_order_and_escapes() {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        let headers: [(&[u8], Option<&[u8]>); 2] = [(b"\x1f", None), (b"\xff", Some(b"\xff"))];
        builder.append_with_headers(-1, Some(b"\xfe"), Some(b"\"\x1b"), &headers);
        let batch = RecordBatch::parse(&builder.build().to_bytes()).unwrap();
        let payload = batch.payload();
        let record = batch.records(&payload).next().unwrap().unwrap();
        let line = |decoded: [Option<Decoded<'_>>; 2]| {
            let mut out = Vec::new();
            write_record(&mut out, "t", 3, &record, decoded);
            String::from_utf8(out).unwrap().replace('"', "'")
        };
        let headers = "'value':null},{'nameBase64':'/w==','valueBase64':'/w=='}]";
        let position = "'offset':0,'partition':3,'timestamp':-1,'topic':'t'";
        let start = r"{'headers':[{'name':'\u001";
        assert_eq!(
            line([None; 2]),
            format!(r"{start}f',{headers},'keyBase64':'/g==',{position},'value':'\'\u001b'}}")
        );
        assert_eq!(
            line([Some(Decoded { id: Some(SchemaId::Id(4)), json: b"[1.0]" }), None]),
            format!(
                r"{start}F',{headers},'key':[1.0],{position},'value':'\'\u001B','keySchemaId':4}}"
            )
        );
    }
}
