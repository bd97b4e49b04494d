//! The entities of the REST API.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// A connector's configs, with unresolved config provider references.
pub type Config = BTreeMap<String, String>;

/// A connector with its tasks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Connector {
    /// The stored config. Null values are omitted.
    pub config: Config,
    /// `source`, `sink` or `unknown`.
    pub type_: String,
    /// The connector instance itself.
    pub status: InstanceStatus,
    /// The tasks, by number.
    pub tasks: BTreeMap<i32, InstanceStatus>,
}

/// The status of a connector instance or a task.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct InstanceStatus {
    /// The lifecycle state.
    pub state: State,
    /// The worker's advertised `host:port`.
    #[serde(default)]
    pub worker_id: Option<String>,
    /// The Java stack trace of a failure. It can quote resolved config values.
    #[serde(default)]
    pub trace: Option<String>,
}

/// The lifecycle state of a connector instance or a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum State {
    /// Processes records.
    Running,
    /// Suspended on request.
    Paused,
    /// Shut down on request. The connector has no tasks.
    Stopped,
    /// Ended with an exception. Connect does not restart it.
    Failed,
    /// A restart was requested.
    Restarting,
    /// Not running on any worker. Also stands for states that this client does not know.
    #[serde(other)]
    Unassigned,
}

impl State {
    /// The name in the API.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Running => "RUNNING",
            Self::Paused => "PAUSED",
            Self::Stopped => "STOPPED",
            Self::Failed => "FAILED",
            Self::Restarting => "RESTARTING",
            Self::Unassigned => "UNASSIGNED",
        }
    }
}

/// An installed connector class.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct ConnectorPlugin {
    /// The fully qualified class name.
    pub class: String,
    /// `source` or `sink`.
    #[serde(rename = "type")]
    pub type_: String,
    /// The version that the plugin reports.
    #[serde(default)]
    pub version: Option<String>,
}

/// The validation result of one config.
#[derive(Clone, PartialEq, Eq)]
pub struct ValidatedField {
    /// Name of the config.
    pub name: String,
    /// Whether the connector declares the config as a password.
    pub is_password: bool,
    /// The value with references resolved. The worker hides it only for a password.
    pub value: Option<String>,
    /// The errors, which can quote the resolved value.
    pub errors: Vec<String>,
}

/// A connector's position in one partition. The connector defines the keys of both maps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConnectorOffset {
    /// The partition. For a sink, the keys are `kafka_topic` and `kafka_partition`.
    pub partition: Option<Map<String, Value>>,
    /// The position; `None` resets it. For a sink, the key is `kafka_offset`.
    pub offset: Option<Map<String, Value>>,
}
