//! Classifies and audits the outcome of a write.

use barnabas_client::cluster::ClientError;
use barnabas_wire::ErrorCode;
use serde::Deserialize;

use crate::backend::{Action, Host};
use crate::query::{error_text, explain, is_denied};
use crate::source::SourceError;

/// A write in progress. It is audited on drop, which covers a cancelled request too.
pub(super) struct Attempt<'a> {
    host: &'a dyn Host,
    action: Action,
    /// `None` once the write is known to have changed nothing.
    entry: Option<String>,
}

impl<'a> Attempt<'a> {
    /// `target` must not contain record contents.
    pub(super) fn start(host: &'a dyn Host, action: Action, target: &str) -> Self {
        Self { host, action, entry: Some(format!("outcome unknown: {target}")) }
    }

    pub(super) fn complete(mut self, target: String) {
        self.entry = Some(target);
    }

    /// Ends a write that is applied either completely or not at all.
    pub(super) fn fail(mut self, error: &ClientError, permission: &str) -> SourceError {
        if may_be_applied(error) {
            return unknown_outcome(error);
        }
        self.entry = None;
        rejection(error, permission)
    }
}

impl Drop for Attempt<'_> {
    fn drop(&mut self) {
        if let Some(entry) = &self.entry {
            self.host.audit(self.action.name(), entry);
        }
    }
}

/// The fields that name the resource in the requests of all actions.
#[derive(Default, Deserialize)]
struct Target {
    group: Option<String>,
    topic: Option<String>,
    name: Option<String>,
}

/// The audit entry of a denied request. The broker's own entry lacks the action, and a disabled
/// action reaches no broker.
pub(crate) fn denial_entry(body: &[u8], reason: &str) -> String {
    let Target { group, topic, name } = serde_json::from_slice(body).unwrap_or_default();
    let target = group.or(topic).or(name).unwrap_or_else(|| "no target".to_owned());
    format!("denied: {target:.256}: {reason}")
}

pub(super) fn unknown_outcome(error: &ClientError) -> SourceError {
    let cause = error_text(error);
    SourceError::Unavailable(format!(
        "The outcome is unknown ({cause}). Check whether the change was applied before you retry."
    ))
}

/// Like [`explain`], but attributes a permanent rejection to the input.
pub(super) fn rejection(error: &ClientError, permission: &str) -> SourceError {
    match error.code() {
        Some(ErrorCode::THROTTLING_QUOTA_EXCEEDED) => SourceError::Busy(error_text(error)),
        Some(code) if !code.is_retriable() && !is_denied(error) && !error.is_not_found() => {
            SourceError::Invalid(error_text(error))
        }
        _ => explain(error, permission),
    }
}

/// A coordinator or controller that resigns after the append also returns a retriable error.
pub(super) fn may_be_applied(error: &ClientError) -> bool {
    match error.code() {
        _ if error.is_not_found() => false,
        Some(ErrorCode::THROTTLING_QUOTA_EXCEEDED | ErrorCode::NOT_ENOUGH_REPLICAS) => false,
        Some(code) => code.is_retriable() || code == ErrorCode::UNKNOWN_SERVER_ERROR,
        None => !matches!(error, ClientError::Unreachable(_) | ClientError::Unsupported { .. }),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use barnabas_client::cluster::Rejection;

    use super::*;

    #[derive(Default)]
    struct Log(Mutex<Vec<String>>);

    impl Host for Log {
        fn audit(&self, _: &str, target: &str) {
            self.0.lock().unwrap().push(target.to_owned());
        }
    }

    #[test]
    fn audits_every_write_that_may_be_applied() {
        let log = Log::default();
        let start = |target: &str| Attempt::start(&log, Action::Produce, target);
        let fail =
            |code| start("a").fail(&Rejection::check("a", code, None).unwrap_err().into(), "");
        assert!(matches!(fail(ErrorCode::TOPIC_AUTHORIZATION_FAILED), SourceError::Denied(_)));
        assert!(matches!(fail(ErrorCode::INVALID_RECORD), SourceError::Invalid(_)));
        assert!(matches!(fail(ErrorCode::NOT_COORDINATOR), SourceError::Unavailable(_)));
        drop(start("b"));
        start("c").complete("c@1".to_owned());
        assert_eq!(*log.0.lock().unwrap(), ["outcome unknown: a", "outcome unknown: b", "c@1"]);
    }
}
