//! Finds or registers the schema that a produce request names.

use barnabas_http_api::ApiError;
use barnabas_registry_api::{Registered, Version};
use barnabas_schema::framing::SchemaId;
use barnabas_schema::{Format, Schema};

use super::encoder::{Part, SubjectSchema};
use crate::context::Context;
use crate::cpu::UNKNOWN_BYTES;
use crate::error::{
    INVALID_SCHEMA, KAFKA_RETRIABLE, Result, SERIALIZATION_FAILED, from_registry, invalid,
};

/// An explicit subject, or a subject name strategy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Subject<'a> {
    Named(&'a str),
    Topic,
    Record,
    TopicRecord,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Source<'a> {
    Id(i32),
    Version(i32),
    Latest,
    /// Registered if the subject does not have it yet.
    Text(Format, &'a str),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Selector<'a> {
    pub part: Part,
    pub subject: Subject<'a>,
    pub source: Source<'a>,
    /// The format that the schema must have.
    pub format: Option<Format>,
}

impl Selector<'_> {
    pub(super) async fn resolve(self, ctx: Context<'_>, topic: &str) -> Result<SubjectSchema> {
        let (registry, caller) = (ctx.registry()?, ctx.caller);
        let subject = match self.subject {
            Subject::Named(name) => name.to_owned(),
            Subject::Topic => format!("{topic}-{}", self.part.name()),
            Subject::Record => self.record_name(ctx, topic).await?,
            Subject::TopicRecord => format!("{topic}-{}", self.record_name(ctx, topic).await?),
        };
        let registered = match self.source {
            Source::Id(id) => registry.version_of_id_as(caller, &subject, id).await,
            Source::Version(number) => {
                registry.version_as(caller, &subject, Version::Number(number)).await
            }
            Source::Latest => registry.version_as(caller, &subject, Version::Latest).await,
            Source::Text(format, text) => {
                // Returns any CPU permit, because the append may wait for the disk.
                tokio::task::yield_now().await;
                registry.register_as(caller, &subject, format, text).await
            }
        };
        let Registered { id, version, schema, entry } = registered.map_err(from_registry)?;
        if let Some(format) = self.format.filter(|format| *format != schema.format()) {
            let (actual, expected) = (schema.format().name(), format.name());
            let message =
                format!("Schema {id} has type {actual}, but the request uses {expected}.");
            return Err(ApiError::new(INVALID_SCHEMA, message));
        }
        Ok(SubjectSchema { subject, id, version, format: schema.format(), entry })
    }

    /// Also looks for an id under the record name strategies, which a v2 request cannot select.
    pub(super) async fn resolve_any_strategy(
        self,
        ctx: Context<'_>,
        topic: &str,
    ) -> Result<SubjectSchema> {
        let result = self.resolve(ctx, topic).await;
        let is_missing = result.as_ref().is_err_and(|it| it.error_code == SERIALIZATION_FAILED);
        if is_missing && matches!(self.source, Source::Id(_)) {
            for subject in [Subject::TopicRecord, Subject::Record] {
                let selector = Self { subject, ..self };
                match selector.resolve(ctx, topic).await {
                    Err(error) if !matches!(error.error_code, KAFKA_RETRIABLE | INVALID_SCHEMA) => {
                    }
                    found => return found,
                }
            }
        }
        result
    }

    async fn record_name(self, ctx: Context<'_>, topic: &str) -> Result<String> {
        let schema = match self.source {
            Source::Id(id) => {
                let subject = format!("{topic}-{}", self.part.name());
                let found = ctx.registry()?.schema_as(ctx.caller, &subject, SchemaId::Id(id)).await;
                found.map_err(from_registry)?.schema
            }
            Source::Text(format, text) => {
                ctx.cpu.admit(UNKNOWN_BYTES).await;
                let parsed = Schema::parse(format, text, &[]);
                parsed.map_err(|error| ApiError::new(INVALID_SCHEMA, error.to_string()))?.into()
            }
            Source::Version(_) | Source::Latest => {
                return Err(invalid("this subject name strategy needs 'schema' or 'schema_id'"));
            }
        };
        let name = schema.record_name().map(str::to_owned);
        name.ok_or_else(|| invalid("the schema has no record name: set 'subject' instead"))
    }
}
