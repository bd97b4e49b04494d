//! Admin client that creates a cluster link and changes its state.

use std::time::Duration;

use barnabas_client::cluster::link_wire::{LinkCall, change_request, parse_reply};
use barnabas_metadata::link::{LinkDefinition, LinkRequest, LinkStatus, Reason};
use barnabas_wire::ErrorCode;

use super::Router;
use crate::history::History;

/// The name of the link.
pub const LINK: &str = "old";

const ALTER_VERSION: i16 = 1;
const DESCRIBE_VERSION: i16 = 4;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const BACKOFF: Duration = Duration::from_millis(200);

/// The administrator of the link.
#[derive(Debug)]
pub struct LinkAdmin {
    /// The client's connections to the target.
    pub router: Router,
}

impl LinkAdmin {
    /// Replaces the `expected` definition, retrying until that is acknowledged.
    pub async fn put(
        mut self,
        definition: LinkDefinition,
        expected: Option<LinkDefinition>,
        history: &History,
    ) {
        let request = change_request(&LinkRequest::Put {
            name: LINK.to_owned(),
            definition: Box::new(definition),
            expected: expected.map(Box::new),
        });
        loop {
            let response = self.router.send_to_any(ALTER_VERSION, &request, REQUEST_TIMEOUT).await;
            if let Some(result) = response.ok().and_then(|mut it| it.responses.pop()) {
                if result.error_code == ErrorCode::NONE {
                    return;
                }
                let what = format!("a link ({:?})", result.error_message);
                history.rejected(&what, result.error_code);
            }
            tokio::time::sleep(BACKOFF).await;
        }
    }

    /// Waits until the status names `reason` as a blocker of the promotion.
    pub async fn await_blocker(mut self, reason: Reason) {
        let is_blocked = |status: LinkStatus| status.blockers.iter().any(|it| it.reason == reason);
        while !self.status().await.is_some_and(is_blocked) {
            tokio::time::sleep(BACKOFF).await;
        }
    }

    /// Waits until the status has a warning about `subject`.
    pub async fn await_warning(mut self, reason: &str, subject: &str) {
        let is_named = |status: LinkStatus| {
            status.warnings.iter().any(|it| it.reason == reason && it.subject == subject)
        };
        while !self.status().await.is_some_and(is_named) {
            tokio::time::sleep(BACKOFF).await;
        }
    }

    /// Requests the status once.
    pub async fn status(&mut self) -> Option<LinkStatus> {
        let request = LinkCall::Status { name: LINK.to_owned(), with_topics: true }.request();
        let response = self.router.send_to_any(DESCRIBE_VERSION, &request, REQUEST_TIMEOUT).await;
        parse_reply(response.ok()?).ok()
    }
}
