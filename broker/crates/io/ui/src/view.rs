//! A record as the browser receives it.

use barnabas_records::Record;
use barnabas_schema::Format;
use barnabas_schema::framing::SchemaId;
use serde::Serialize;
use serde_json::Value;

use crate::batches::{BatchContext, Uncommitted};
use crate::decoding::{Data, Decoder, MissingSchema, Side};
use crate::excerpt::Excerpt;

/// For a record in a list.
pub(crate) const PREVIEW: Extent = Extent { key_bytes: 1_000, value_bytes: 64 << 10, headers: 10 };
/// For a record that is about to be written.
pub(crate) const DRAFT: Extent = Extent { headers: 1_000, ..PREVIEW };
/// For a record on its own.
pub(crate) const WHOLE: Extent =
    Extent { key_bytes: 6 << 20, value_bytes: 6 << 20, headers: 10_000 };

/// How much of a record is displayed.
#[derive(Clone, Copy)]
pub(crate) struct Extent {
    /// Also applies to the name and the value of a header.
    key_bytes: usize,
    value_bytes: usize,
    pub headers: usize,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "KafkaRecord"))]
pub(crate) struct RecordView {
    pub partition: i32,
    pub offset: i64,
    pub timestamp_ms: i64,
    /// Set if JavaScript would round the number, as with a producer that writes nanoseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    exact_timestamp: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    transaction: Option<Uncommitted>,
    pub key: Option<Part>,
    pub value: Option<Part>,
    pub headers: Vec<(Excerpt, Option<Excerpt>)>,
    pub headers_left_out: usize,
}

/// A key or value.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Part {
    #[serde(flatten)]
    excerpt: Excerpt,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(type = "number | string"))]
    schema_id: Option<Value>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(type = "string"))]
    format: Option<Format>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    /// The data as a `Long`, if it was decoded but may only resemble a schema id and a payload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    long: Option<String>,
}

impl RecordView {
    pub(crate) fn new(
        batch: BatchContext,
        record: &Record<'_>,
        decoder: &mut Decoder,
        extent: Extent,
    ) -> Result<Self, MissingSchema> {
        let cut = |bytes: &[u8]| Excerpt::new(bytes, extent.key_bytes);
        let headers = record.headers().take(extent.headers);
        let is_large = record.timestamp.unsigned_abs() > (1_u64 << f64::MANTISSA_DIGITS);
        Ok(Self {
            partition: batch.partition,
            transaction: batch.transaction,
            offset: record.offset,
            timestamp_ms: record.timestamp,
            exact_timestamp: is_large.then(|| record.timestamp.to_string()),
            value: decoder
                .decode(record, Side::Value)?
                .map(|it| Part::new(it, record.value, extent.value_bytes)),
            key: decoder
                .decode(record, Side::Key)?
                .map(|it| Part::new(it, record.key, extent.key_bytes)),
            headers: headers.map(|it| (cut(it.key), it.value.map(cut))).collect(),
            headers_left_out: record.headers().skip(extent.headers).count(),
        })
    }

    pub(crate) fn text_bytes(&self) -> usize {
        let parts = self.key.iter().chain(&self.value).map(|it| &it.excerpt);
        let headers = self.headers.iter().flat_map(|(name, value)| value.iter().chain([name]));
        parts.chain(headers).map(|it| it.text.len()).sum()
    }
}

impl Part {
    fn new(data: Data<'_>, raw: Option<&[u8]>, max: usize) -> Self {
        let schema_id = data.schema_id.map(|id| match id {
            SchemaId::Id(number) => Value::from(number),
            SchemaId::Guid(_) => Value::from(id.to_string()),
        });
        let excerpt = Excerpt::new(&data.bytes, max);
        let is_decoded = data.format.is_some() && data.error.is_none();
        let long = raw.filter(|_| is_decoded).and_then(|it| it.try_into().ok());
        let long = long.map(|it| i64::from_be_bytes(it).to_string());
        Self { excerpt, schema_id, format: data.format, error: data.error, long }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use barnabas_records::{BatchBuilder, BatchOptions, Batches};
    use barnabas_schema::Schema;
    use barnabas_schema::framing::frame;
    use serde_json::json;

    use super::*;
    use crate::source::{Query, SourceError};

    const DECIMAL: &str = r#"{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}"#;

    /// Has schemas 1 and 4, and never responds for schema 3.
    fn lookup(id: SchemaId) -> Query<'static, Arc<Schema>> {
        let text = "syntax = \"proto3\"; message A { int32 n = 1; }";
        Box::pin(async move {
            match id {
                SchemaId::Id(1) => {
                    Ok(Arc::new(Schema::parse(Format::Protobuf, text, &[]).unwrap()))
                }
                SchemaId::Id(4) => Ok(Arc::new(Schema::parse(Format::Avro, DECIMAL, &[]).unwrap())),
                SchemaId::Id(3) => std::future::pending().await,
                _ => Err(SourceError::not_found("Schema")),
            }
        })
    }

    async fn shown(value: &[u8]) -> Value {
        shown_with(None, value).await
    }

    async fn shown_with(header: Option<&[u8]>, value: &[u8]) -> Value {
        let mut batch = BatchBuilder::new(BatchOptions::default());
        batch.append_with_headers(
            0,
            None,
            Some(value),
            &[(b"__value_schema_id".as_slice(), header)],
        );
        let batch = Batches::new(batch.build().to_bytes()).next().unwrap().unwrap();
        let mut decoder = Decoder::new(true);
        let bytes = batch.decompress(4 << 20).unwrap();
        let record = batch.records(&bytes).next().unwrap().unwrap();
        loop {
            match RecordView::new(BatchContext::default(), &record, &mut decoder, PREVIEW) {
                Ok(view) => return json!(view)["value"].take(),
                Err(missing) => decoder.load(missing, lookup(missing.id)).await,
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn decodes_only_data_with_schema_id() {
        assert_eq!(shown(&frame(1, b"\0\x08\x07")).await["text"], r#"{"n":7}"#);
        assert_eq!(shown(&frame(4, b"\x07\xcf")).await["text"], "19.99");
        assert_eq!(shown(b"plain").await, json!({"text": "plain", "is_hex": false, "left_out": 0}));
        assert!(shown(&7_i64.to_be_bytes()).await["schema_id"].is_null());
    }

    #[tokio::test(start_paused = true)]
    async fn uses_prefix_beside_stale_header() {
        let value = shown_with(Some(&[1; 17]), &frame(4, b"\x07\xcf")).await;
        assert!(value["text"] == "19.99" && value["error"].is_null(), "{value}");
    }

    #[tokio::test(start_paused = true)]
    async fn keeps_raw_data_when_decoding_fails() {
        for id in 1..=3 {
            let value = shown(&frame(id, b"\xff")).await;
            assert_eq!(value["text"], format!("000000000{id}ff"));
            assert!(value["error"].is_string(), "{value}");
        }
        let large = shown(&frame(1, &vec![0; 2 << 20])).await;
        assert!(large["error"].as_str().unwrap().starts_with("Too large"));
    }
}
