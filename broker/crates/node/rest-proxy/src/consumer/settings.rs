//! The body of `POST /consumers/{group}`.

use std::str::FromStr;
use std::time::Duration;

use barnabas_client::cluster::{EARLIEST, LATEST};
use barnabas_http_api::ApiError;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::error::{INVALID_CONSUMER_CONFIG, Result};
use crate::format::Embedded;
use crate::read::{ReadOptions, isolation};

const NAME_BYTES_MAX: usize = 255;

/// Clients send numbers and booleans both with and without quotes.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NewInstance {
    /// Overrides `name`.
    pub id: Option<String>,
    pub name: Option<String>,
    format: Option<String>,
    #[serde(rename = "auto.offset.reset")]
    reset: Option<String>,
    #[serde(rename = "auto.commit.enable", alias = "enable.auto.commit")]
    auto_commit: Option<Value>,
    #[serde(rename = "fetch.min.bytes", alias = "responseMinBytes")]
    min_bytes: Option<Value>,
    #[serde(rename = "consumer.request.timeout.ms", alias = "requestWaitMs")]
    timeout_ms: Option<Value>,
    #[serde(rename = "isolation.level")]
    isolation: Option<String>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Settings {
    pub read: ReadOptions,
    /// The ListOffsets timestamp for a partition without a valid position.
    pub reset: Option<i64>,
    pub commits_automatically: bool,
}

impl NewInstance {
    pub(super) fn settings(&self) -> Result<Settings> {
        let format = self.format.as_deref().map_or(Some(Embedded::Binary), Embedded::from_name);
        let format =
            format.ok_or_else(|| error(&format!("'format' must be {}", Embedded::NAMES)))?;
        let level = self.isolation.as_deref().unwrap_or("read_uncommitted");
        let mut read = ReadOptions::new(format, isolation(level).map_err(error)?);
        let min_bytes = scalar::<i32>(self.min_bytes.as_ref(), "fetch.min.bytes", "an integer")?;
        if let Some(bytes @ 1..) = min_bytes {
            read.min_bytes = bytes.unsigned_abs() as usize;
        }
        let timeout_ms = self.timeout_ms.as_ref();
        if let Some(ms) = scalar(timeout_ms, "consumer.request.timeout.ms", "at least 0")? {
            read.timeout = Duration::from_millis(ms);
        }
        let reset = match self.reset.as_deref() {
            Some("earliest" | "smallest") => Some(EARLIEST),
            None | Some("latest" | "largest") => Some(LATEST),
            Some("none") => None,
            Some(_) => return Err(error("'auto.offset.reset' must be earliest, latest or none")),
        };
        let auto_commit = scalar(self.auto_commit.as_ref(), "auto.commit.enable", "true or false")?;
        Ok(Settings { read, reset, commits_automatically: auto_commit.unwrap_or(true) })
    }
}

/// Checks a group or instance name. HTTP clients remove the path segments `.` and `..`.
pub(super) fn check_name(kind: &str, name: &str) -> Result<()> {
    if matches!(name.trim(), "" | "." | "..")
        || name.len() > NAME_BYTES_MAX
        || name.contains(char::is_control)
    {
        return Err(error(&format!(
            "the {kind} name must be 1 to {NAME_BYTES_MAX} bytes of text, other than '.' and '..'"
        )));
    }
    Ok(())
}

fn scalar<T: FromStr>(value: Option<&Value>, name: &str, expected: &str) -> Result<Option<T>> {
    let text = value.map(|it| it.as_str().map_or_else(|| it.to_string(), str::to_ascii_lowercase));
    let parsed = text.map(|text| text.parse()).transpose();
    parsed.map_err(|_| error(&format!("'{name}' must be {expected}")))
}

fn error(cause: &str) -> ApiError {
    ApiError::new(INVALID_CONSUMER_CONFIG, format!("Invalid consumer configuration: {cause}."))
}
