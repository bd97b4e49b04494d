//! Dispatches API requests to their handlers.

use std::collections::BTreeSet;
use std::fmt::Display;

use futures::FutureExt;
use futures::future::ready;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;
use warp::http::StatusCode;

use crate::backend::{Action, Backend, Managed};
use crate::message::{Request, Response, content, failure, wrong_method};
use crate::monitor::Monitor;
use crate::partitions::{self, Condition, Role, Selection};
use crate::rates::Window;
use crate::reader::Readers;
use crate::routes::{self, Handler, ROUTES, Route};
use crate::schemas::Schemas;
use crate::source::{Query, SourceError};
use crate::views::{acls, backups, configs, connections, group, links, tenants, topic_access};
use crate::{actions, records, scan, summary};

/// Bounds the memory and broker load of the queries that neither share a snapshot nor read records.
const QUERIES_MAX: usize = 2;

/// The API for one principal, with that principal's caches.
pub struct Ui {
    backend: Backend,
    monitor: Monitor,
    readers: Readers,
    queries: Semaphore,
}

/// The query string. Groups and subjects cannot be path segments, because they may be `..`.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Parameters {
    group: String,
    subject: String,
    version: Option<i32>,
    partition: Option<i32>,
    offset: Option<i64>,
    link: Option<String>,
    topic: Option<String>,
    user: Option<String>,
    all: bool,
    condition: Option<Condition>,
    broker: Option<i32>,
    role: Role,
    page: usize,
}

/// What the host offers.
#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Features<'a> {
    #[cfg_attr(test, ts(type = "string[]"))]
    actions: &'a BTreeSet<Action>,
    managed: Option<&'a Managed>,
    registry: bool,
}

impl Parameters {
    fn selection(&self) -> Selection<'_> {
        let Self { condition, broker, role, page, .. } = *self;
        Selection { topic: self.topic.as_deref(), condition, broker, role, page }
    }
}

impl Ui {
    /// Sends no request.
    #[must_use]
    pub fn new(backend: Backend) -> Self {
        let queries = Semaphore::new(QUERIES_MAX);
        Self { backend, monitor: Monitor::default(), readers: Readers::default(), queries }
    }

    /// The approximate size of the caches.
    #[must_use]
    pub fn retained_bytes(&self) -> usize {
        let schemas = self.backend.schemas.as_ref().map_or(0, Schemas::retained_bytes);
        self.monitor.retained_bytes() + schemas
    }

    /// Serves one of the [`ROUTES`].
    pub async fn handle(&self, request: Request) -> Response {
        let Some((route, name)) = routes::find(&request.path) else {
            return failure(StatusCode::NOT_FOUND, "Endpoint not found.");
        };
        if request.method.as_str() != route.method {
            return wrong_method(route.method);
        }
        let (status, message) = match self.call(route, name, &request).await {
            Ok(body) => return content("application/json", body),
            Err(SourceError::Invalid(message)) => (StatusCode::BAD_REQUEST, message),
            Err(SourceError::Denied(message)) => {
                if let Some(action) = route.action {
                    let entry = actions::denial_entry(&request.body, &message);
                    self.backend.host.audit(action.name(), &entry);
                }
                (StatusCode::FORBIDDEN, message)
            }
            Err(SourceError::NotFound(message)) => (StatusCode::NOT_FOUND, message),
            Err(SourceError::Busy(message)) => (StatusCode::TOO_MANY_REQUESTS, message),
            Err(SourceError::Unavailable(message)) => (StatusCode::BAD_GATEWAY, message),
        };
        failure(status, &message)
    }

    async fn call(
        &self,
        route: &Route,
        name: &str,
        request: &Request,
    ) -> Result<String, SourceError> {
        if let Some(action) = route.action
            && !self.backend.actions.contains(&action)
        {
            return Err(SourceError::Denied(format!(
                "The {} action is disabled. Ask the administrator of this console to enable it.",
                action.name()
            )));
        }
        let query: Parameters = serde_urlencoded::from_str(&request.query).map_err(invalid)?;
        let body = self.dispatch(route.handler, name, &query, &request.body)?.await?;
        if matches!(route.handler, Handler::Reset | Handler::CreateTopic) {
            self.monitor.invalidate();
        }
        if matches!(route.handler, Handler::Group | Handler::Members) {
            self.monitor.allow_group(&query.group);
        }
        Ok(body)
    }

    fn dispatch<'a>(
        &'a self,
        handler: Handler,
        name: &'a str,
        query: &'a Parameters,
        body: &[u8],
    ) -> Result<Query<'a, String>, SourceError> {
        let Self { backend, readers, .. } = self;
        let client = &backend.client;
        Ok(match handler {
            Handler::Routes => json(ready(Ok(ROUTES))),
            Handler::Features => json(ready(Ok(Features {
                actions: &backend.actions,
                managed: backend.managed.as_ref(),
                registry: backend.schemas.is_some(),
            }))),
            Handler::Cluster => self.summarize(|it| encode(&summary::cluster(it))),
            Handler::SelectedPartitions => {
                self.summarize(move |it| encode(&partitions::page(it, &query.selection())?))
            }
            Handler::Partitions => {
                self.summarize(move |it| encode(&partitions::of_topic(it, name)?))
            }
            Handler::Group => self.queue(json(group::detail(backend, readers, &query.group))),
            Handler::Offsets => self.queue(json(group::offsets(backend, &query.group))),
            Handler::Records => json(scan::newest(backend, readers, name)),
            Handler::Record => {
                let (Some(partition), Some(offset)) = (query.partition, query.offset) else {
                    return Err(invalid("specify a partition and an offset"));
                };
                json(records::one(backend, readers, name, partition, offset))
            }
            Handler::Scan => json(scan::scan(backend, readers, name, parse(body)?)),
            Handler::TopicConfigs => self.queue(json(configs::topic(client, name, query.all))),
            Handler::TopicAccess => self.queue(json(topic_access::list(client, name))),
            Handler::BrokerConfigs => self.queue(json(configs::broker(client, name))),
            Handler::Members => self.queue(json(group::members(backend, &query.group))),
            Handler::Subjects => match &backend.schemas {
                Some(schemas) => self.queue(json(schemas.subjects())),
                None => json(ready(Ok(()))),
            },
            Handler::Subject => match &backend.schemas {
                Some(schemas) => self.queue(json(schemas.subject(&query.subject, query.version))),
                None => return Err(SourceError::not_found("Schema registry")),
            },
            Handler::Acls => self.queue(json(acls::list(client, query.topic.as_deref()))),
            Handler::Connections => {
                self.queue(json(connections::list(client, query.user.as_deref())))
            }
            Handler::Tenants => self.queue(json(tenants::list(client))),
            Handler::Links => self.queue(json(links::list(client, query.link.as_deref()))),
            Handler::Backups => self.queue(json(backups::list(client))),
            Handler::Connect => self.queue(backend.host.connect()),
            Handler::PreviewProduce => json(actions::preview_produce(backend, parse(body)?)),
            Handler::Produce => json(actions::produce(backend, parse(body)?)),
            Handler::PreviewResend => json(actions::preview_resend(backend, parse(body)?)),
            Handler::Resend => json(actions::resend(backend, parse(body)?)),
            Handler::PreviewReset => json(actions::preview_reset(backend, parse(body)?)),
            Handler::Reset => json(actions::reset(backend, parse(body)?)),
            Handler::CreateTopic => json(actions::create_topic(backend, parse(body)?)),
        })
    }

    fn summarize<'a>(
        &'a self,
        summary: impl FnOnce(&Window) -> Result<String, SourceError> + Send + 'a,
    ) -> Query<'a, String> {
        self.monitor.window(&self.backend).map(move |window| summary(&window?)).boxed()
    }

    fn queue<'a>(&'a self, query: Query<'a, String>) -> Query<'a, String> {
        Box::pin(async move {
            let _permit = self.queries.acquire().await;
            query.await
        })
    }
}

fn json<'a, T: Serialize + 'a>(
    query: impl Future<Output = Result<T, SourceError>> + Send + 'a,
) -> Query<'a, String> {
    query.map(|result| encode(&result?)).boxed()
}

fn encode(value: &impl Serialize) -> Result<String, SourceError> {
    serde_json::to_string(value).map_err(|error| SourceError::Unavailable(error.to_string()))
}

fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, SourceError> {
    serde_json::from_slice(body).map_err(invalid)
}

fn invalid(error: impl Display) -> SourceError {
    // A parser's error may quote any amount of the request.
    let cause = error.to_string();
    SourceError::Invalid(format!("Invalid request: {cause:.300}."))
}

#[cfg(test)]
mod tests;
