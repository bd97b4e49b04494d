//! Converts stored records to JSON.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::Arc;

use barnabas_client::cluster::Partition;
use barnabas_http_api::{ApiError, check_json};
use barnabas_records::{Record, RecordPart};
use barnabas_registry_api::{Entry, subject};
use barnabas_runtime::cpu::SMALL_TREE_BYTES;
use barnabas_schema::framing::{self, SchemaId};
use barnabas_schema::{Json, JsonForm, LogicalTypes, Schema, write};

use super::options::ReadOptions;
use crate::context::Context;
use crate::cpu::UNKNOWN_BYTES;
use crate::error::{Result, SERIALIZATION_FAILED, from_registry};
use crate::format::Embedded;

/// The size of one record as JSON. It must fit in a response that another broker relays.
const RECORD_BYTES_MAX: usize = 12 << 20;
/// The usual size of a record's JSON without its key and value.
const ENVELOPE_BYTES: usize = 128;
/// JSON of this size cannot need a lease, however many brackets it has.
const UNLEASED_JSON_BYTES: usize = SMALL_TREE_BYTES / 256;
const HEADERS_MAX: usize = 10_000;
const CACHED_SCHEMAS_MAX: usize = 16;
/// How many other contexts' schemas are tried for one key or value.
const ALTERNATIVES_MAX: usize = 8;

pub(super) struct Decoder<'a> {
    ctx: Context<'a>,
    options: ReadOptions,
    /// Schemas that the caller was authorized to read during this request, by subject and id.
    schemas: BTreeMap<(String, SchemaId), Arc<Entry>>,
    /// The candidates of [`Self::record_subjects`].
    named: BTreeMap<(String, i32), Vec<Arc<Entry>>>,
    /// The results of [`Self::alternatives`].
    alternatives: BTreeMap<(String, i32), Vec<String>>,
}

impl<'a> Decoder<'a> {
    pub(super) fn new(ctx: Context<'a>, options: ReadOptions) -> Self {
        Self {
            ctx,
            options,
            schemas: BTreeMap::new(),
            named: BTreeMap::new(),
            alternatives: BTreeMap::new(),
        }
    }

    pub(super) async fn record(&mut self, from: &Partition, record: &Record<'_>) -> Result<String> {
        let data_bytes: usize = record.key.iter().chain(&record.value).map(|it| it.len()).sum();
        let mut text = Vec::with_capacity(ENVELOPE_BYTES + data_bytes.min(RECORD_BYTES_MAX));
        let out = &mut text;
        out.extend_from_slice(br#"{"topic":"#);
        write::string(out, &from.0);
        out.extend_from_slice(br#","key":"#);
        self.key(&from.0, record, out).await?;
        out.extend_from_slice(br#","value":"#);
        self.data(&from.0, record, RecordPart::Value, out).await?;
        out.extend_from_slice(br#","partition":"#);
        write::integer(out, from.1.into());
        out.extend_from_slice(br#","offset":"#);
        write::integer(out, record.offset);
        if self.options.has_details {
            write_details(out, record)?;
        }
        out.push(b'}');
        check_size(text.len())?;
        Ok(write::into_string(text))
    }

    /// Plain text keys are common beside JSON or Avro values, so they are returned as strings.
    async fn key(&mut self, topic: &str, record: &Record<'_>, out: &mut Vec<u8>) -> Result<()> {
        let header = last_header(record, framing::KEY_HEADER).map(framing::split_header);
        let unframed = record.key.filter(|key| framing::split(key).is_err());
        let text = unframed.and_then(|key| str::from_utf8(key).ok());
        // Spares the usual keys an error message, which takes longer than decoding their value.
        if let Some(text) = text.filter(|it| it.len() <= UNLEASED_JSON_BYTES) {
            let (key, format) = (text.as_bytes(), self.options.format);
            if format == Embedded::Json
                && check_json(key).is_ok()
                && Json::compact(key, out).is_ok()
            {
                return Ok(());
            }
            if format == Embedded::Json || matches!((format, &header), (Embedded::Schema(_), None))
            {
                write::string(out, text);
                return Ok(());
            }
        }
        let start = out.len();
        let error = match self.data(topic, record, RecordPart::Key, out).await {
            Err(error) if error.error_code == SERIALIZATION_FAILED && error != ambiguous() => error,
            result => return result,
        };
        out.truncate(start);
        if let (Embedded::Schema(_), Some(Ok((id, _)))) = (self.options.format, header) {
            // Only its schema can show that a header does not belong to the key.
            self.schema(&format!("{topic}-key"), id).await?;
        }
        text.map(|text| write::string(out, text)).ok_or(error)
    }

    /// Appends the JSON of a key or value.
    async fn data(
        &mut self,
        topic: &str,
        record: &Record<'_>,
        part: RecordPart,
        out: &mut Vec<u8>,
    ) -> Result<()> {
        let (data, header) = match part {
            RecordPart::Key => (record.key, framing::KEY_HEADER),
            RecordPart::Value => (record.value, framing::VALUE_HEADER),
        };
        let Some(data) = data else {
            out.extend_from_slice(b"null");
            return Ok(());
        };
        check_size(data.len())?;
        self.ctx.cpu.admit(data.len()).await;
        let start = out.len();
        match self.options.format {
            Embedded::Binary => write::base64(out, data),
            Embedded::Text => write::string(out, str::from_utf8(data).map_err(undecodable)?),
            Embedded::Json => {
                check_json(data).map_err(|_| undecodable("the JSON is too deep or too large"))?;
                let mut _lease = None;
                if data.len() > UNLEASED_JSON_BYTES {
                    _lease = self.ctx.admit_tree(Json::parsing_bytes(data)).await?;
                }
                Json::compact(data, out).map_err(|it| undecodable(format!("not JSON: {it}")))?;
            }
            Embedded::Schema(_) => {
                let subject = [topic, part.name()].join("-");
                out.append(&mut self.decode(&subject, last_header(record, header), data).await?);
            }
        }
        check_size(out.len() - start)
    }

    /// Tries every schema that the record may refer to. Those that fit must agree.
    async fn decode(
        &mut self,
        subject: &str,
        header: Option<&[u8]>,
        data: &[u8],
    ) -> Result<Vec<u8>> {
        let (registry, mut found) = (self.ctx.registry()?, None);
        // A stream processor may have copied the header from its input, so the prefix counts too.
        for header in header.map(Some).into_iter().chain([None]) {
            let Ok((id, payload)) = framing::locate(header, data) else { continue };
            // Data without a prefix can start with zeros.
            if matches!(found, Some(Ok(_))) && !registry.has_id(subject, id) {
                break;
            }
            let mut others = Box::pin(self.record_subjects(subject, id, &payload)).await?;
            if others.is_empty() {
                found = Some(agree(found, self.decode_with(subject, id, &payload).await)?);
                others = self.alternatives(subject, id)?;
            }
            for other in others {
                // A schema that the caller may not read could be the right one.
                self.schema(&other, id).await?;
                found = Some(agree(found, self.decode_with(&other, id, &payload).await)?);
            }
        }
        found.unwrap_or_else(|| Err(undecodable(framing::FramingError)))
    }

    /// The subjects to try if `own` lacks `id`, and a record name strategy has registered it in
    /// another context. A subject that names the topic settles the context. One that names only the
    /// record could belong to any topic, so it competes with the default context's schema.
    async fn record_subjects(
        &mut self,
        own: &str,
        id: SchemaId,
        payload: &[u8],
    ) -> Result<Vec<String>> {
        let SchemaId::Id(number) = id else { return Ok(Vec::new()) };
        let key = (own.to_owned(), number);
        let entries = if let Some(entries) = self.named.get(&key) {
            entries.clone()
        } else {
            // Refreshes the image. The caller repeats the lookup and reports its error.
            let _ = self.schema(own, id).await;
            let entries = self.record_candidates(own, number)?;
            if self.named.len() < CACHED_SCHEMAS_MAX {
                self.named.insert(key, entries.clone());
            }
            entries
        };
        let (mut of_topic, mut of_record) = (Vec::new(), Vec::new());
        for entry in entries {
            self.ctx.cpu.admit(UNKNOWN_BYTES).await;
            let name = self.ctx.schema(&entry).ok().and_then(|it| it.record_name_of(payload));
            let (Some(name), image) = (name, self.ctx.registry()?.image()) else { continue };
            let context = subject::context(&entry.subject);
            let registered = |name: &str| {
                let name = subject::join(context, name);
                image.version_with_id(&name, number).is_some().then_some(name)
            };
            of_topic.extend(registered(&format!("{}-{name}", subject::topic(own))));
            let default = image.by_id(subject::DEFAULT_CONTEXT, number).first();
            let competes = context != subject::DEFAULT_CONTEXT
                && default.is_some_and(|it| may_differ(it, &entry))
                && image.resolve_alias(own) == own;
            of_record.extend(registered(&name).filter(|_| competes));
        }
        if !of_record.is_empty() {
            of_record.push(own.to_owned());
        }
        let names = if of_topic.is_empty() { of_record } else { of_topic };
        if names.len() > ALTERNATIVES_MAX { Err(ambiguous()) } else { Ok(names) }
    }

    /// The schema `id` of each context in which a record name strategy may have registered it.
    /// Empty if `own` has the id, an alias selects another context, or only the default has it.
    fn record_candidates(&self, own: &str, id: i32) -> Result<Vec<Arc<Entry>>> {
        let image = self.ctx.registry()?.image();
        let is_default = |name: &str| subject::context(name) == subject::DEFAULT_CONTEXT;
        if image.version_using(own, SchemaId::Id(id)).is_some()
            || !is_default(&image.resolve_alias(own))
        {
            return Ok(Vec::new());
        }
        let may_name_record = |name: &str| subject::topic(name) == subject::split(name).1;
        let found = image.contexts().filter_map(|context| {
            image.by_id(context, id).iter().find(|it| may_name_record(&it.subject)).cloned()
        });
        let mut entries: Vec<Arc<Entry>> = found.collect();
        if entries.iter().all(|it| is_default(&it.subject)) {
            entries.clear();
        }
        Ok(entries)
    }

    /// The subject's names in further contexts, where `id` may stand for a different schema.
    fn alternatives(&mut self, subject: &str, id: SchemaId) -> Result<Vec<String>> {
        let SchemaId::Id(id) = id else { return Ok(Vec::new()) };
        let key = (subject.to_owned(), id);
        if let Some(names) = self.alternatives.get(&key) {
            return Ok(names.clone());
        }
        let image = self.ctx.registry()?.image();
        let target = image.resolve_alias(subject);
        let mut entries =
            image.search_path(&target).filter_map(|it| image.version_with_id(&it, id));
        let first = entries.next();
        let others = entries.filter(|it| first.is_some_and(|first| may_differ(first, it)));
        let names: Vec<_> = others.map(|it| String::from(&*it.subject)).collect();
        if names.len() > ALTERNATIVES_MAX {
            return Err(ambiguous());
        }
        if self.alternatives.len() < CACHED_SCHEMAS_MAX {
            self.alternatives.insert(key, names.clone());
        }
        Ok(names)
    }

    async fn decode_with(
        &mut self,
        subject: &str,
        id: SchemaId,
        payload: &[u8],
    ) -> Result<Vec<u8>> {
        let entry = self.schema(subject, id).await?;
        // A schema can make even a small record expensive to measure.
        self.ctx.cpu.admit(UNKNOWN_BYTES).await;
        let bytes = {
            let schema = self.ctx.schema(&entry)?;
            let bytes = schema.decoding_bytes(payload);
            if bytes <= SMALL_TREE_BYTES {
                return to_text(&schema, payload);
            }
            bytes
        };
        let _lease = self.ctx.admit_tree(bytes).await?;
        to_text(&*self.ctx.schema(&entry)?, payload)
    }

    async fn schema(&mut self, subject: &str, id: SchemaId) -> Result<Arc<Entry>> {
        let key = (subject.to_owned(), id);
        if let Some(schema) = self.schemas.get(&key).cloned() {
            return Ok(schema);
        }
        let found = Box::pin(self.ctx.registry()?.schema_as(self.ctx.caller, subject, id)).await;
        let schema = found.map_err(from_registry)?.entry;
        if self.schemas.len() < CACHED_SCHEMAS_MAX {
            self.schemas.insert(key, Arc::clone(&schema));
        }
        Ok(schema)
    }
}

/// An error for data that no format can return.
pub(super) fn unreadable(cause: impl Display) -> ApiError {
    ApiError::new(SERIALIZATION_FAILED, format!("{cause}. Skip it, or use a Kafka client."))
}

fn undecodable(cause: impl Display) -> ApiError {
    ApiError::new(SERIALIZATION_FAILED, format!("{cause}. Skip it, or use the binary format."))
}

fn ambiguous() -> ApiError {
    undecodable(
        "the schema is ambiguous: several contexts have this id and no alias of the topic's \
         subject selects one, or the header contradicts the prefix",
    )
}

/// Whether the schemas of two contexts can decode the same data differently. Equal references
/// resolve within each context.
fn may_differ(a: &Entry, b: &Entry) -> bool {
    a.content != b.content || !a.content.references.is_empty()
}

/// Combines two attempts to decode the same data. No further attempt can fix the outer error.
fn agree(earlier: Option<Result<Vec<u8>>>, next: Result<Vec<u8>>) -> Result<Result<Vec<u8>>> {
    match (earlier, next) {
        (_, Err(error)) if error.status().is_server_error() => Err(error),
        (Some(Ok(earlier)), Ok(next)) if earlier != next => Err(ambiguous()),
        (Some(result), Err(_)) | (_, result) => Ok(result),
    }
}

fn to_text(schema: &Schema, payload: &[u8]) -> Result<Vec<u8>> {
    let mut text = Vec::with_capacity(RECORD_BYTES_MAX.min(3 * payload.len()));
    let form = JsonForm::Encodable(LogicalTypes::Raw);
    schema.decode_to(payload, form, &mut text).map_err(undecodable)?;
    check_size(text.len())?;
    Ok(text)
}

fn last_header<'r>(record: &'r Record<'_>, name: &str) -> Option<&'r [u8]> {
    framing::last_header(record.headers().map(|it| (it.key, it.value)), name)
}

fn check_size(bytes: usize) -> Result<()> {
    if bytes > RECORD_BYTES_MAX {
        return Err(unreadable(format!("the record exceeds {} MiB", RECORD_BYTES_MAX >> 20)));
    }
    Ok(())
}

fn write_details(out: &mut Vec<u8>, record: &Record<'_>) -> Result<()> {
    if record.headers().nth(HEADERS_MAX).is_some() {
        return Err(unreadable(format!("the record has more than {HEADERS_MAX} headers")));
    }
    out.extend_from_slice(br#","timestamp":"#);
    write::integer(out, record.timestamp);
    out.extend_from_slice(br#","headers":["#);
    for header in record.headers() {
        write::separator(out);
        out.extend_from_slice(br#"{"key":"#);
        write::string(out, &String::from_utf8_lossy(header.key));
        out.extend_from_slice(br#","value":"#);
        match header.value {
            Some(value) => write::base64(out, value),
            None => out.extend_from_slice(b"null"),
        }
        out.push(b'}');
    }
    out.push(b']');
    Ok(())
}
