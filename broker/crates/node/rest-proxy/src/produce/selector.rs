//! Finds or registers the schema that a produce request names.

use barnabas_http_api::ApiError;
use barnabas_registry_api::{Registered, Version};
use barnabas_schema::{Format, Schema};

use super::encoder::{Part, SubjectSchema};
use crate::context::Context;
use crate::cpu::UNKNOWN_BYTES;
use crate::error::{INVALID_SCHEMA, Result, from_registry, invalid};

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
            Subject::Record => self.record_name(ctx).await?,
            Subject::TopicRecord => format!("{topic}-{}", self.record_name(ctx).await?),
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
        let Registered { id, version, schema } = registered.map_err(from_registry)?;
        if let Some(format) = self.format.filter(|format| *format != schema.format()) {
            let (actual, expected) = (schema.format().name(), format.name());
            let message =
                format!("Schema {id} has type {actual}, but the request uses {expected}.");
            return Err(ApiError::new(INVALID_SCHEMA, message));
        }
        Ok(SubjectSchema { subject, id, version, schema })
    }

    async fn record_name(self, ctx: Context<'_>) -> Result<String> {
        let schema = match self.source {
            Source::Id(id) => {
                ctx.registry()?.schema_as(ctx.caller, id).await.map_err(from_registry)?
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
