//! The UI's read-only view of a cluster.

use std::sync::Arc;

use barnabas_schema::Schema;
use barnabas_schema::framing::SchemaId;
use futures::future::BoxFuture;
use serde::Serialize;

use crate::records::NewestRecords;
use crate::schemas::{SubjectDetail, SubjectSummary};
use crate::snapshot::Snapshot;

/// A pending result from a [`Source`].
pub type Query<'a, T> = BoxFuture<'a, Result<T, SourceError>>;

/// Provides the data that the UI displays.
pub trait Source: Send + Sync {
    /// Samples the cluster. Fails only without metadata; other failures become [`Snapshot::gaps`].
    fn snapshot(&self) -> Query<'_, Snapshot>;

    /// Reads the newest records of a topic, without joining a group.
    fn records<'a>(&'a self, topic: &'a str) -> Query<'a, NewestRecords>;

    /// Returns the configs that are set on a topic, overriding the broker's defaults.
    fn configs<'a>(&'a self, topic: &'a str) -> Query<'a, Vec<Config>>;

    /// Returns the members of a group that have partitions assigned, if the source knows them.
    fn members<'a>(&'a self, _group: &'a str) -> Query<'a, Vec<Member>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// Returns the cluster's schema registry, if it has one.
    fn schemas(&self) -> Option<&dyn SchemaSource> {
        None
    }

    /// Returns the JSON of `/api/NAME`, for endpoints that only this source has.
    fn endpoint<'a>(&'a self, _name: &'a str) -> Query<'a, String> {
        Box::pin(async { Err(SourceError::not_found("Endpoint")) })
    }
}

/// Reads a schema registry.
pub trait SchemaSource: Send + Sync {
    /// Lists the subjects that are not deleted.
    fn subjects(&self) -> Query<'_, Vec<SubjectSummary>>;

    /// Reads a version of a subject, by default the latest.
    fn subject<'a>(&'a self, name: &'a str, version: Option<i32>) -> Query<'a, SubjectDetail>;

    /// Finds a record's schema. `subject` may select the context of the id.
    fn schema<'a>(&'a self, subject: &'a str, id: SchemaId) -> Query<'a, Arc<Schema>>;
}

/// A failed query, with a message for the user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SourceError {
    /// The resource does not exist.
    NotFound(String),
    /// ACLs deny access.
    Denied(String),
    /// Any other failure.
    Unavailable(String),
}

impl SourceError {
    /// Reports a missing resource of the given kind, such as `Topic`.
    #[must_use]
    pub fn not_found(kind: &str) -> Self {
        Self::NotFound(format!("{kind} not found."))
    }

    pub(crate) fn into_message(self) -> String {
        let (Self::NotFound(message) | Self::Denied(message) | Self::Unavailable(message)) = self;
        message
    }
}

/// A topic config.
#[derive(Debug, Serialize)]
pub struct Config {
    /// The config's name.
    pub name: String,
    /// `None` if the value is sensitive.
    pub value: Option<String>,
}

/// A member of a group.
#[derive(Debug, Serialize)]
pub struct Member {
    /// The member ID.
    pub id: String,
    /// `client.id`.
    pub client: String,
    /// The client's address as the coordinator sees it.
    pub host: String,
    /// The assigned topics and partition indexes.
    pub partitions: Vec<(String, i32)>,
}
