//! Decodes the displayed keys and values that have a schema id.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::Duration;

use barnabas_runtime::machine;
use barnabas_schema::LogicalTypes;
use barnabas_schema::framing::SchemaId;
use tokio::time::{Instant, timeout_at};

use crate::excerpt::Excerpt;
use crate::records::{NewestRecords, VALUE_MAX};
use crate::source::{SchemaSource, SourceError};

/// For all lookups and records of one response.
const TIMEOUT: Duration = Duration::from_secs(5);
const TIMED_OUT: &str = "Decoding timed out.";

/// A failure is attached to its record, so that the raw data is still displayed.
pub(crate) async fn decode(newest: &mut NewestRecords, topic: &str, source: &dyn SchemaSource) {
    let deadline = Instant::now() + TIMEOUT;
    let mut schemas = BTreeMap::new();
    for (suffix, part) in newest.parts() {
        for (id, payload) in std::mem::take(&mut part.framed) {
            if let Entry::Vacant(slot) = schemas.entry((suffix, id))
                && Instant::now() < deadline
                && let Ok(found) =
                    timeout_at(deadline, source.schema(&format!("{topic}-{suffix}"), id)).await
            {
                slot.insert(found.map_err(SourceError::into_message));
            }
            let decoded = match (schemas.get(&(suffix, id)), payload) {
                (Some(Err(message)), _) => Err(message.clone()),
                (_, None) => Err("Too large: use barnabas consume --decode.".to_owned()),
                (Some(Ok(schema)), Some(payload)) if Instant::now() < deadline => {
                    part.format = Some(schema.format());
                    let decode = || schema.decode_as(&payload, LogicalTypes::Readable);
                    machine::wait_for_disk(|| decode().map(|it| it.value.to_string()))
                        .map_err(|error| error.to_string())
                }
                _ => Err(TIMED_OUT.to_owned()),
            };
            if decoded.is_err() && part.error.is_some() {
                break;
            }
            part.schema_id = Some(match id {
                SchemaId::Id(number) => number.into(),
                SchemaId::Guid(_) => id.to_string().into(),
            });
            match decoded {
                Ok(json) => {
                    (part.excerpt, part.error) = (Excerpt::new(json.as_bytes(), VALUE_MAX), None);
                    break;
                }
                Err(message) => part.error = Some(message),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use barnabas_records::{BatchBuilder, BatchOptions, Batches};
    use barnabas_schema::framing::frame;
    use barnabas_schema::{Format, Schema};
    use serde_json::{Value, json};

    use super::*;
    use crate::schemas::{SubjectDetail, SubjectSummary};
    use crate::source::Query;

    const DECIMAL: &str = r#"{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}"#;

    /// Has schemas 1 and 4, and never responds for schema 3.
    struct OneSchema;

    impl SchemaSource for OneSchema {
        fn subjects(&self) -> Query<'_, Vec<SubjectSummary>> {
            unreachable!("decoding only looks up ids")
        }

        fn subject<'a>(&'a self, _: &'a str, _: Option<i32>) -> Query<'a, SubjectDetail> {
            unreachable!("decoding only looks up ids")
        }

        fn schema<'a>(&'a self, _: &'a str, id: SchemaId) -> Query<'a, Arc<Schema>> {
            let text = "syntax = \"proto3\"; message A { int32 n = 1; }";
            Box::pin(async move {
                match id {
                    SchemaId::Id(1) => {
                        Ok(Arc::new(Schema::parse(Format::Protobuf, text, &[]).unwrap()))
                    }
                    SchemaId::Id(4) => {
                        Ok(Arc::new(Schema::parse(Format::Avro, DECIMAL, &[]).unwrap()))
                    }
                    SchemaId::Id(3) => std::future::pending().await,
                    _ => Err(SourceError::not_found("Schema")),
                }
            })
        }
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
        let mut newest = NewestRecords::default();
        let bytes = batch.decompress(4 << 20).unwrap();
        newest.add(0, &batch.records(&bytes).next().unwrap().unwrap());
        decode(&mut newest, "t", &OneSchema).await;
        json!(newest)["records"][0]["value"].take()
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
