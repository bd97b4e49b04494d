//! The API calls. None is retried.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hyper::Method;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::error::ConnectError;
use crate::model::{
    Config, Connector, ConnectorOffset, ConnectorPlugin, InstanceStatus, State, ValidatedField,
};
use crate::transport::{Request, Transport};

/// A call's timeout, and the maximum size of its response.
type Limits = (Duration, usize);

/// Calls that a worker serves from memory.
const READ: Limits = (Duration::from_secs(15), 256 << 10);
/// The configs and stack traces of a few thousand connectors.
const LIST: Limits = (READ.0, 8 << 20);
/// Calls that run plugin code or wait for the leader. The worker's own timeout is 90 s.
const WRITE: Limits = (Duration::from_secs(100), 4 << 20);
/// The offsets of about 50,000 partitions.
const OFFSETS: Limits = (WRITE.0, 8 << 20);
const SEGMENT: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');

type Result<T> = std::result::Result<T, ConnectError>;

/// A client for one worker, which forwards changes to the leader.
#[derive(Clone, Debug)]
pub struct ConnectClient {
    transport: Arc<dyn Transport>,
}

impl ConnectClient {
    /// Creates a client.
    #[must_use]
    pub fn new(transport: Arc<dyn Transport>) -> Self {
        Self { transport }
    }

    /// Succeeds if the worker has joined its group and read the config topic.
    pub async fn health(&self) -> Result<()> {
        self.call(Method::GET, "/health".to_owned(), None, READ).await.map(drop)
    }

    /// Lists the installed connector classes.
    pub async fn plugins(&self) -> Result<Vec<ConnectorPlugin>> {
        parse(&self.call(Method::GET, "/connector-plugins".to_owned(), None, READ).await?)
    }

    /// Lists all connectors in one request. A new connector is missing until it has a status.
    pub async fn connectors(&self) -> Result<BTreeMap<String, Connector>> {
        let target = "/connectors?expand=status&expand=info".to_owned();
        let listed: BTreeMap<String, Listed> =
            parse(&self.call(Method::GET, target, None, LIST).await?)?;
        Ok(listed.into_iter().filter_map(|(name, it)| Some((name, it.connector()?))).collect())
    }

    /// Validates a config on this worker, and changes nothing.
    pub async fn validate(&self, class: &str, config: &Config) -> Result<Vec<ValidatedField>> {
        let target = format!("/connector-plugins/{}/config/validate", segment(class));
        let validation: Validation = parse(&self.write(Method::PUT, target, json!(config)).await?)?;
        Ok(validation.configs.into_iter().filter_map(ValidationEntry::field).collect())
    }

    /// Creates a connector in the state `Running`, `Paused` or `Stopped`. Fails with status 409 if
    /// it exists.
    pub async fn create(&self, name: &str, config: &Config, state: State) -> Result<()> {
        let body = json!({"name": name, "config": config, "initial_state": state.name()});
        self.write(Method::POST, "/connectors".to_owned(), body).await.map(drop)
    }

    /// Replaces a connector's config, which restarts it.
    pub async fn update(&self, name: &str, config: &Config) -> Result<()> {
        self.write(Method::PUT, path(name, "/config"), json!(config)).await.map(drop)
    }

    /// Deletes a connector. Its offsets are kept.
    pub async fn delete(&self, name: &str) -> Result<()> {
        self.command(Method::DELETE, path(name, "")).await
    }

    /// Resumes a paused or stopped connector.
    pub async fn resume(&self, name: &str) -> Result<()> {
        self.command(Method::PUT, path(name, "/resume")).await
    }

    /// Pauses a connector and its tasks.
    pub async fn pause(&self, name: &str) -> Result<()> {
        self.command(Method::PUT, path(name, "/pause")).await
    }

    /// Stops a connector and removes its tasks.
    pub async fn stop(&self, name: &str) -> Result<()> {
        self.command(Method::PUT, path(name, "/stop")).await
    }

    /// Restarts a connector and its tasks, or only those that have failed.
    pub async fn restart(&self, name: &str, only_failed: bool) -> Result<()> {
        let action = format!("/restart?includeTasks=true&onlyFailed={only_failed}");
        self.command(Method::POST, path(name, &action)).await
    }

    /// Lists the configs of a connector's tasks, which have a known form.
    pub async fn task_configs_as<T: DeserializeOwned>(&self, name: &str) -> Result<Vec<T>> {
        let body = self.call(Method::GET, path(name, "/tasks"), None, OFFSETS).await?;
        Ok(parse::<Vec<TaskInfo<T>>>(&body)?.into_iter().map(|it| it.config).collect())
    }

    /// Lists a connector's committed offsets.
    pub async fn offsets(&self, name: &str) -> Result<Vec<ConnectorOffset>> {
        self.offsets_as(name).await
    }

    /// Like [`Self::offsets`], for a connector whose entries have a known form.
    pub async fn offsets_as<T: DeserializeOwned>(&self, name: &str) -> Result<Vec<T>> {
        let body = self.call(Method::GET, path(name, "/offsets"), None, OFFSETS).await?;
        Ok(parse::<Offsets<T>>(&body)?.offsets)
    }

    /// Sets offsets of a stopped connector. Returns the worker's message.
    pub async fn alter_offsets(&self, name: &str, offsets: &[ConnectorOffset]) -> Result<String> {
        let body = self.write(Method::PATCH, path(name, "/offsets"), json!({"offsets": offsets}));
        Ok(parse::<Message>(&body.await?)?.message)
    }

    /// Removes all offsets of a stopped connector. Returns the worker's message.
    pub async fn reset_offsets(&self, name: &str) -> Result<String> {
        let body = self.call(Method::DELETE, path(name, "/offsets"), None, WRITE).await?;
        Ok(parse::<Message>(&body)?.message)
    }

    async fn command(&self, method: Method, target: String) -> Result<()> {
        self.call(method, target, None, WRITE).await.map(drop)
    }

    async fn write(&self, method: Method, target: String, body: Value) -> Result<Bytes> {
        self.call(method, target, Some(body), WRITE).await
    }

    async fn call(
        &self,
        method: Method,
        target: String,
        body: Option<Value>,
        (limit, response_bytes_max): Limits,
    ) -> Result<Bytes> {
        let body = body.map_or_default(|body| Bytes::from(body.to_string()));
        let sent = self.transport.send(Request { method, target, body, response_bytes_max });
        let response = tokio::time::timeout(limit, sent).await;
        let response = response.map_err(|_| ConnectError::Timeout(limit))??;
        let status = response.status;
        if status.is_success() {
            return Ok(response.body);
        }
        let reason = || status.canonical_reason().unwrap_or("unexpected status").to_owned();
        let message = parse::<Message>(&response.body).map_or_else(|_| reason(), |it| it.message);
        Err(ConnectError::Rejected { status, message })
    }
}

fn segment(text: &str) -> String {
    utf8_percent_encode(text, SEGMENT).to_string()
}

fn path(connector: &str, rest: &str) -> String {
    format!("/connectors/{}{rest}", segment(connector))
}

/// The error omits serde's message, which would quote the body.
fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T> {
    serde_json::from_slice(body).map_err(|error| {
        ConnectError::Response(format!("unexpected JSON at column {}", error.column()))
    })
}

#[derive(Deserialize)]
struct Message {
    message: String,
}

#[derive(Deserialize)]
struct TaskInfo<T> {
    config: T,
}

#[derive(Deserialize)]
struct Offsets<T> {
    offsets: Vec<T>,
}

/// Either part is null if the connector was deleted during the request.
#[derive(Deserialize)]
struct Listed {
    info: Option<ListedInfo>,
    status: Option<ListedStatus>,
}

#[derive(Deserialize)]
struct ListedInfo {
    config: BTreeMap<String, Option<String>>,
}

#[derive(Deserialize)]
struct ListedStatus {
    connector: InstanceStatus,
    tasks: Vec<ListedTask>,
    #[serde(rename = "type")]
    type_: Option<String>,
}

#[derive(Deserialize)]
struct ListedTask {
    id: i32,
    #[serde(flatten)]
    status: InstanceStatus,
}

impl Listed {
    fn connector(self) -> Option<Connector> {
        let (info, status) = (self.info?, self.status?);
        Some(Connector {
            config: info.config.into_iter().filter_map(|(name, it)| Some((name, it?))).collect(),
            type_: status.type_.unwrap_or_else(|| "unknown".to_owned()),
            status: status.connector,
            tasks: status.tasks.into_iter().map(|task| (task.id, task.status)).collect(),
        })
    }
}

#[derive(Deserialize)]
struct Validation {
    configs: Vec<ValidationEntry>,
}

#[derive(Deserialize)]
struct ValidationEntry {
    definition: Option<Definition>,
    value: Option<ValidationValue>,
}

#[derive(Deserialize)]
struct Definition {
    name: String,
    #[serde(rename = "type")]
    type_: Option<String>,
}

#[derive(Default, Deserialize)]
struct ValidationValue {
    name: Option<String>,
    value: Option<String>,
    errors: Option<Vec<Option<String>>>,
}

impl ValidationEntry {
    fn field(self) -> Option<ValidatedField> {
        let ValidationValue { name, value, errors } = self.value.unwrap_or_default();
        let (defined, type_) = self.definition.map(|it| (it.name, it.type_)).unzip();
        let errors = errors.into_iter().flatten();
        Some(ValidatedField {
            name: name.or(defined)?,
            is_password: type_.flatten().is_some_and(|it| it == "PASSWORD"),
            value,
            errors: errors.map(|it| it.unwrap_or_else(|| "invalid value".to_owned())).collect(),
        })
    }
}
