//! Commits a change as the leader, or forwards it.

use std::time::Duration;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_http_api::{ApiError, ApiKind, Caller, ForwardError};
use barnabas_registry::{Capacity, Code, Error};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::reading::Cost;
use super::{SchemaRegistry, Shared, TIMEOUT};
use crate::access::GROW;
use crate::batch;
use crate::log::{Leader, TopicLink};
use crate::replay::BACKOFF;
use crate::route::{Call, Write};
use crate::view::{Failure, Outcome};

/// Lets the leader wait for its turn and for its replicas, and still report its own error.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(25);
/// How long a replaced leader may take to respond. A live one knows if it applied the change.
const HANDOVER_TIMEOUT: Duration = Duration::from_millis(500);

impl SchemaRegistry {
    pub(super) async fn serve_write(&self, caller: &Caller, call: &Call, route: Write) -> Outcome {
        let is_forwarded = call.request.is_forwarded;
        // Producers register their schema on every start, which must not depend on the leader.
        if route == Write::RegisterSchema && !is_forwarded {
            let existing = self.read_recent(caller, Cost::Heavy, |image, parser| {
                self.view(image, parser, caller, call).already_registered()
            });
            if let Some(response) = existing.await? {
                return Ok(response);
            }
        }
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let outcome = match self.0.replay.log.leader() {
                Ok(leader) if leader.node_id == self.0.cluster.node_id() => {
                    self.commit(leader, caller, call, route).await
                }
                Ok(leader) => self.forward(leader, caller, call).await,
                Err(error) => Err(Error::from(error).into()),
            };
            let is_retriable = outcome.as_ref().is_err_and(|failure| {
                let is_unknown = failure.is(Code::Timeout) || failure.is(Code::ForwardingFailed);
                failure.is(Code::UnknownLeader) || (is_unknown && route.is_idempotent())
            });
            let is_over = Instant::now() >= deadline || call.request.is_abandoned();
            if !is_retriable || is_forwarded || is_over {
                return outcome;
            }
            sleep(BACKOFF).await;
        }
    }

    /// Plans the change on the image of the whole log, and appends it only if the log has not
    /// changed. An earlier append with an unknown outcome is therefore committed and seen first.
    async fn commit(&self, leader: Leader, caller: &Caller, call: &Call, route: Write) -> Outcome {
        let Shared { replay, writer, settings, tenants, clock, .. } = &*self.0;
        let deadline = Instant::now() + TIMEOUT;
        let late = |_| Code::Timeout.with("Retry later; earlier changes are not yet replicated");
        let turn = writer.acquire(caller.principal().into(), 1);
        let _turn = timeout_at(deadline, turn).await.map_err(late)?;
        let end = replay.log.end_offset(leader).map_err(Error::from)?;
        if !is_seeded(Bug::ReuseSchemaIds) {
            let reached = timeout_at(deadline, replay.reach(leader, end)).await;
            reached.map_err(late)?.map_err(Error::from)?;
        }
        let cpu = self.cpu_permit(caller, deadline).await?;
        let link = replay.log.link();
        let (records, (response, target)) = self.compute(cpu, |image, parser| {
            let image = &self.base_image(image, link.as_ref());
            let view = self.view(image, parser, caller, call);
            let capacity = Capacity {
                max_bytes: settings.max_bytes,
                tenants: &tenants.image(),
                may_grow: &|subject| view.access.may(GROW, subject),
                on_rejection: &|tenant| tenants.count_rejection(tenant),
            };
            Ok(view.plan(route)?.admit(image, settings.takeover || link.is_some(), &capacity)?)
        })?;
        if !records.is_empty() {
            if let Some(TopicLink::ReadOnly { link }) = &link {
                let message = format!(
                    "The registry is read-only because the cluster link {link} copies the topic \
                     _schemas. Make the change in the source's registry, or promote the link."
                );
                return Err(Code::NotPermitted.with(message).into());
            }
            let batch = batch::encode(&records, &replay.cluster_id, clock.wall_ms());
            let appended = replay.log.append(leader, end, batch, TIMEOUT).await;
            let action = format!("{route:?}");
            match &appended {
                Ok(()) => caller.audit_change(&action, &target),
                Err(error) if error.code == Code::Timeout => {
                    caller.audit_change(&action, &format!("{target} (unconfirmed)"));
                }
                Err(_) => {}
            }
            appended?;
            self.try_refresh().await;
        }
        Ok(response)
    }

    async fn forward(&self, leader: Leader, caller: &Caller, call: &Call) -> Outcome {
        let (api, request) = (ApiKind::SchemaRegistry, call.request.clone());
        let mut sent =
            self.0.cluster.forward(leader.node_id, api, caller, request, FORWARD_TIMEOUT);
        let result = match self.0.replay.while_led_by(leader, &mut sent).await {
            Ok(result) => result,
            Err(change) => timeout(HANDOVER_TIMEOUT, sent).await.unwrap_or_else(|_| {
                Err(ForwardError::NoResponse(leader.node_id, change.to_string()))
            }),
        };
        let response = result.map_err(|error| match error {
            ForwardError::NoResponse(..) => {
                Code::ForwardingFailed.with(format!("The change may have been applied; {error}"))
            }
            _ => Code::UnknownLeader.with(format!("Cannot reach the leader of _schemas: {error}")),
        })?;
        if response.status.is_success() {
            self.try_refresh().await;
        } else if response.status.is_server_error()
            && let Ok(error) = serde_json::from_slice::<ApiError>(&response.body)
        {
            return Err(Failure(error));
        }
        Ok(response)
    }
}
