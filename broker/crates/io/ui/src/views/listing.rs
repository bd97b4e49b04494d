//! The response of a view that a cluster may not support.

use barnabas_client::cluster::ClientError;
use barnabas_wire::ErrorCode;
use serde::Serialize;

use crate::query::explain;
use crate::source::SourceError;
use crate::summary::ROWS_MAX;

pub(super) const DESCRIBE_CONFIGS: &str = "DescribeConfigs on the cluster";

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Listing<T> {
    rows: Vec<T>,
    left_out: usize,
    /// Why the cluster has no such data. Not an HTTP error, which the page would retry.
    unsupported: Option<&'static str>,
}

impl<T> Listing<T> {
    pub(super) fn new(mut all: impl Iterator<Item = T>) -> Self {
        let rows = all.by_ref().take(ROWS_MAX).collect();
        Self { rows, left_out: all.count(), unsupported: None }
    }

    /// Also counts the rows that the brokers left out of `total`.
    pub(super) fn of(self, total: usize) -> Self {
        Self { left_out: total.saturating_sub(self.rows.len()), ..self }
    }

    /// Converts the failure of a request that requires `permission`.
    pub(super) fn failed(error: &ClientError, permission: &str) -> Result<Self, SourceError> {
        let reason = match error.code() {
            Some(ErrorCode::SECURITY_DISABLED) => {
                "The cluster has no authorizer, so every client that can connect has full access."
            }
            Some(ErrorCode::INVALID_REQUEST | ErrorCode::UNSUPPORTED_VERSION) => {
                "Apache Kafka and older releases of Barnabas do not provide this data."
            }
            _ => return Err(explain(error, permission)),
        };
        Ok(Self { rows: Vec::new(), left_out: 0, unsupported: Some(reason) })
    }
}

#[cfg(test)]
mod tests {
    use barnabas_client::cluster::Rejection;

    use super::*;

    #[test]
    fn distinguishes_denied_from_unsupported() {
        let reason = |code| {
            let error = ClientError::from(Rejection::check("x", code, None).unwrap_err());
            Listing::<()>::failed(&error, DESCRIBE_CONFIGS).map(|it| it.unsupported.unwrap())
        };
        assert!(reason(ErrorCode::SECURITY_DISABLED).unwrap().contains("no authorizer"));
        assert!(reason(ErrorCode::INVALID_REQUEST).unwrap().contains("Apache Kafka"));
        let denied = reason(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
        assert!(matches!(denied, Err(SourceError::Denied(it)) if it.contains(DESCRIBE_CONFIGS)));
    }

    #[test]
    fn counts_rows_beyond_limit() {
        let listing = Listing::new(0..ROWS_MAX + 3);
        assert_eq!((listing.rows.len(), listing.left_out), (ROWS_MAX, 3));
    }
}
