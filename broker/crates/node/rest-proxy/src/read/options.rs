//! The limits and format of a read.

use std::time::Duration;

use barnabas_client::cluster::Isolation;
use barnabas_http_api::Query;

use crate::error::Result;
use crate::format::Embedded;

const TIMEOUT_MAX: Duration = Duration::from_secs(30);
const RESPONSE_BYTES_MAX: usize = 4 << 20;

#[derive(Clone, Copy, Debug)]
pub(crate) struct ReadOptions {
    pub format: Embedded,
    pub isolation: Isolation,
    /// How long to wait for `min_bytes`.
    pub timeout: Duration,
    pub min_bytes: usize,
    /// The size of the response body. The first record may exceed it.
    pub max_bytes: usize,
    pub max_records: usize,
    /// Whether records include their timestamp and headers.
    pub has_details: bool,
}

impl ReadOptions {
    pub(crate) fn new(format: Embedded, isolation: Isolation) -> Self {
        Self {
            format,
            isolation,
            timeout: Duration::from_secs(1),
            min_bytes: 1,
            max_bytes: RESPONSE_BYTES_MAX,
            max_records: usize::MAX,
            has_details: false,
        }
    }

    /// Applies query parameters. As in Confluent's proxy, a number below 1 selects the default.
    pub(crate) fn with_query(self, query: &Query) -> Result<Self> {
        let positive = |name| -> Result<Option<usize>> {
            let number = query.parse::<i64>(name)?.filter(|number| *number > 0);
            Ok(number.and_then(|number| number.try_into().ok()))
        };
        let timeout = positive("timeout")?.map(|ms| Duration::from_millis(ms as u64));
        Ok(Self {
            timeout: timeout.unwrap_or(self.timeout).min(TIMEOUT_MAX),
            max_bytes: positive("max_bytes")?.unwrap_or(self.max_bytes).min(self.max_bytes),
            max_records: positive("count")?.unwrap_or(self.max_records),
            has_details: query.flag("details"),
            ..self
        })
    }
}

/// Parses `isolation.level`.
pub(crate) fn isolation(level: &str) -> Result<Isolation, &'static str> {
    match level {
        "read_uncommitted" => Ok(Isolation::Uncommitted),
        "read_committed" => Ok(Isolation::Committed),
        _ => Err("'isolation.level' must be read_committed or read_uncommitted"),
    }
}
