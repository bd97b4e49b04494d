//! Response bodies.

use std::borrow::Cow;

use barnabas_http_api::ApiResponse;
use barnabas_registry::{Config, Entry, Error, Level, Metadata, Reference, RuleSet, subject};
use barnabas_schema::Format;
use serde::Serialize;

use super::{Outcome, View};

pub(crate) const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";

/// Optional fields are omitted, because older clients reject fields that they do not know.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct SchemaBody<'a> {
    #[serde(flatten)]
    position: Option<Position<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    guid: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    schema_type: Option<&'a str>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    references: Cow<'a, [Reference]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    metadata: Option<&'a Metadata>,
    #[serde(skip_serializing_if = "Option::is_none")]
    rule_set: Option<&'a RuleSet>,
    schema: Cow<'a, str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    deleted: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_id: Option<i32>,
}

#[derive(Serialize)]
struct Position<'a> {
    subject: &'a str,
    version: i32,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<i32>,
}

pub(super) fn ok(body: &impl Serialize) -> ApiResponse {
    ApiResponse::json(MEDIA_TYPE, body)
}

/// The level is named `compatibility` in updates and `compatibilityLevel` elsewhere.
pub(super) fn config_body(mut config: Config, name: &str, default: Option<Level>) -> ApiResponse {
    let level = config.0.remove("compatibilityLevel").or(default.map(|it| it.name().into()));
    config.0.extend(level.map(|level| (name.to_owned(), level)));
    ok(&config.0)
}

impl View<'_> {
    pub(super) fn render_version(&self, entry: &Entry) -> Outcome {
        Ok(ok(&SchemaBody { schema: self.text(entry)?, ..self.body(entry) }))
    }

    pub(super) fn render_content(&self, entry: &Entry) -> Outcome {
        let max_id = || self.image.max_id(subject::context(&entry.subject));
        let max_id = self.call.query.flag("fetchMaxId").then(max_id);
        let schema = self.text(entry)?;
        let has_position =
            self.call.accepts_new_fields() && self.call.query.get("subject").is_some();
        let position = Position { subject: &entry.subject, version: entry.version, id: None };
        let position = has_position.then_some(position);
        Ok(ok(&SchemaBody { position, schema, deleted: None, max_id, ..self.body(entry) }))
    }

    pub(super) fn render_text(&self, entry: &Entry) -> Outcome {
        let is_json = matches!(entry.content.format(), Ok(Format::Avro | Format::Json));
        let media_type = if is_json { MEDIA_TYPE } else { "text/plain; charset=utf-8" };
        Ok(ApiResponse::ok(media_type, self.text(entry)?.into_owned()))
    }

    pub(super) fn render_registration(&self, entry: &Entry) -> Outcome {
        if self.call.accepts_new_fields() {
            return self.render_version(entry);
        }
        Ok(ok(&serde_json::json!({ "id": entry.id })))
    }

    pub(super) fn body<'e>(&self, entry: &'e Entry) -> SchemaBody<'e> {
        let Entry { subject, version, id, content, .. } = entry;
        let mut references = Cow::from(&content.references);
        if self.call.query.get("referenceFormat") == Some("qualified") {
            for reference in references.to_mut() {
                reference.subject = subject::qualify(subject::context(subject), &reference.subject);
            }
        }
        let has_new_fields = self.call.accepts_new_fields();
        SchemaBody {
            position: Some(Position { subject, version: *version, id: Some(*id) }),
            guid: has_new_fields.then(|| content.guid().to_string()),
            schema_type: (has_new_fields || !content.is_avro()).then_some(&content.schema_type),
            references,
            metadata: content.metadata.as_ref(),
            rule_set: content.rule_set.as_ref(),
            schema: Cow::from(&content.text),
            deleted: has_new_fields.then_some(entry.is_deleted),
            max_id: None,
        }
    }

    fn text<'e>(&self, entry: &'e Entry) -> Result<Cow<'e, str>, Error> {
        let content = &entry.content;
        let format = self.call.format().map_or_default(str::to_ascii_lowercase);
        match (format.as_str(), content.format()) {
            // The result contains the referenced schemas.
            ("resolved", Ok(Format::Avro)) => {
                self.access.require_references(&entry.subject, &content.references)?;
            }
            ("serialized" | "ignore_extensions", Ok(Format::Protobuf)) => {}
            _ => return Ok(Cow::from(&content.text)),
        }
        Ok(self.parser.parse(self.image, entry)?.formatted(&format).into())
    }
}
