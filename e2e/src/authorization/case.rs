//! A row of the matrix: a request and the permissions it requires.

use std::fmt::Debug;

use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::{self, Connection};
use barnabas_wire::{ApiKey, Listeners, Request};

use super::permission::Permission;
use super::resources::ResourceIds;
use super::response::summary;
use super::server::{ListenerType, Server};

type Query = Box<dyn Fn(&mut Connection, &ResourceIds, i16) -> Result<String>>;
type Prepare = fn(&Server) -> Result<()>;

/// One request.
pub(super) struct Row {
    pub api: ApiKey,
    pub version: i16,
    /// Permissions sufficient to change the response. Empty if the request requires none.
    pub permissions: &'static [Permission],
    /// Label that distinguishes rows of the same API.
    pub label: &'static str,
    prepare: Option<Prepare>,
    query: Query,
}

/// A request in the newest version of its API.
pub(super) fn row<R>(
    permissions: &'static [Permission],
    request: impl Fn(&ResourceIds) -> R + 'static,
) -> Row
where
    R: Request,
    R::Response: Debug,
{
    let query = move |connection: &mut Connection, ids: &ResourceIds, version| {
        let frame = kafka::frame(&request(ids), version)?;
        let result = connection.send(&frame).and_then(|()| connection.receive::<R>(version));
        Ok(result.map_or_else(|_| "no response".to_owned(), |response| summary(&response)))
    };
    let version = R::KEY.latest_stable_version();
    Row { api: R::KEY, version, permissions, label: "", prepare: None, query: Box::new(query) }
}

impl Row {
    /// Sets the API version.
    pub(super) fn with_version(self, version: i16) -> Self {
        Self { version, ..self }
    }

    /// Sets the label.
    pub(super) fn with_label(self, what: &'static str) -> Self {
        Self { label: what, ..self }
    }

    /// Adds a setup step whose effects earlier rows must not see.
    pub(super) fn with_setup(self, prepare: Prepare) -> Self {
        Self { prepare: Some(prepare), ..self }
    }

    /// Runs the setup step, if any.
    pub(super) fn prepare(&self, server: &Server) -> Result<()> {
        self.prepare.map_or(Ok(()), |prepare| prepare(server))
    }

    /// The listeners that serve the API.
    pub(super) fn sides(&self) -> &'static [ListenerType] {
        match self.api.listeners() {
            Listeners::Broker => &[ListenerType::Broker],
            Listeners::Controller => &[ListenerType::Controller],
            Listeners::Both => &[ListenerType::Broker, ListenerType::Controller],
        }
    }

    /// Sends the request and returns the authorization-related parts of the response.
    pub(super) fn query(&self, connection: &mut Connection, ids: &ResourceIds) -> Result<String> {
        (self.query)(connection, ids, self.version)
    }
}
