//! Finds the broker that holds an instance.
//!
//! Rendezvous hashing of the instance's path gives every broker the same order of candidates. An
//! instance is created on the first that accepts it, and a request tries them in order, so it still
//! finds the instance after brokers have joined or left.

use std::sync::Arc;
use std::time::Duration;

use barnabas_http_api::header::{CONTENT_TYPE, HeaderValue};
use barnabas_http_api::{
    ApiError, ApiKind, ApiRequest, ApiResponse, Caller, ForwardError, Method, StatusCode,
    encode_segment,
};
use barnabas_runtime::machine;
use bytes::Bytes;
use futures::future::join_all;
use serde_json::json;
use twox_hash::XxHash64;

use super::instance::{Instance, InstanceId, not_found};
use super::instances::{Instances, already_exists};
use super::positions::Receipt;
use super::settings::{NewInstance, Settings, check_name};
use super::{actions, bodies};
use crate::context::Context;
use crate::error::{INSTANCE_NOT_FOUND, Result};
use crate::format::{Embedded, V2};
use crate::metadata::live_brokers;
use crate::route::{Action, DELIVERY};

/// For requests that wait for records or for the group coordinator.
const LONG_TIMEOUT: Duration = Duration::from_secs(50);
/// For requests that a broker serves from memory.
const SHORT_TIMEOUT: Duration = Duration::from_secs(5);
const INTERRUPT_CHECK_INTERVAL: Duration = Duration::from_millis(500);

pub(crate) async fn create(
    ctx: Context<'_>,
    instances: &Arc<Instances>,
    group: &str,
) -> Result<ApiResponse> {
    check_name("group", group)?;
    ctx.authorize_group(group)?;
    let mut body: NewInstance = bodies::optional(ctx.request)?.unwrap_or_default();
    let settings = body.settings()?;
    let chosen = body.id.take().or(body.name.take());
    let generate = || format!("rest-consumer-{:032x}", machine::random::<u128>());
    let name = chosen.clone().unwrap_or_else(generate);
    check_name("instance", &name)?;
    let router = Router::new(ctx, instances, group, &name);
    if ctx.request.is_forwarded {
        return router.create_here(settings);
    }
    let brokers = router.candidates().await?;
    if chosen.is_some() && router.exists(&brokers).await {
        return Err(already_exists());
    }
    body.name = Some(name);
    let mut request = ApiRequest { body: json!(body).to_string().into(), ..ctx.request.clone() };
    request.headers.insert(CONTENT_TYPE, HeaderValue::from_static(V2));
    for broker in brokers {
        if router.is_local(broker) {
            return router.create_here(settings);
        }
        match router.forward(broker, request.clone(), SHORT_TIMEOUT).await {
            Ok(response) if response.status != StatusCode::SERVICE_UNAVAILABLE => {
                return Ok(response);
            }
            Err(error @ ForwardError::NoResponse(..)) => return Err(unreachable(&error)),
            _ => {}
        }
    }
    Err(stopping())
}

pub(crate) async fn route(
    ctx: Context<'_>,
    instances: &Arc<Instances>,
    group: &str,
    name: &str,
    action: Action,
) -> Result<ApiResponse> {
    let mut router = Router::new(ctx, instances, group, name);
    if ctx.request.is_forwarded {
        if ctx.caller.is_broker() {
            router.id.principal = ctx.request.parameters()?.parse("owner")?.unwrap_or_default();
        }
        return Box::pin(actions::handle(ctx, instances, &router.id, action)).await;
    }
    let mut failure = not_found();
    for broker in router.candidates().await? {
        match router.send(broker, action, ctx.request).await {
            Ok(response) if is_not_found(&response) => {}
            Ok(response) if action == Action::Poll && response.status.is_success() => {
                return router.deliver(broker, response).await;
            }
            Ok(response) => return Ok(response),
            Err(error @ (ForwardError::Unavailable(..) | ForwardError::NoResponse(..))) => {
                failure = unreachable(&error);
            }
            Err(_) => {}
        }
    }
    Err(failure)
}

struct Router<'a> {
    ctx: Context<'a>,
    instances: &'a Arc<Instances>,
    id: InstanceId,
    path: String,
}

impl<'a> Router<'a> {
    fn new(ctx: Context<'a>, instances: &'a Arc<Instances>, group: &str, name: &str) -> Self {
        let path =
            format!("/consumers/{}/instances/{}", encode_segment(group), encode_segment(name));
        let principal = ctx.caller.principal().to_string();
        let id = InstanceId { principal, group: group.to_owned(), name: name.to_owned() };
        Self { ctx, instances, id, path }
    }

    fn is_local(&self, broker: i32) -> bool {
        broker == self.ctx.services.cluster.node_id()
    }

    async fn candidates(&self) -> Result<Vec<i32>> {
        let mut brokers = Vec::from_iter(live_brokers(self.ctx).await?);
        brokers.sort_by_key(|id| XxHash64::oneshot(id.unsigned_abs().into(), self.path.as_bytes()));
        Ok(brokers)
    }

    fn create_here(&self, settings: Settings) -> Result<ApiResponse> {
        if self.ctx.is_interrupted() {
            return Err(stopping());
        }
        if let Embedded::Schema(_) = settings.read.format {
            self.ctx.registry()?;
        }
        self.instances.insert(Instance::new(self.ctx, self.id.clone(), settings))?;
        let base_uri = format!("{}{}", self.ctx.request.base_url(), self.path);
        Ok(ApiResponse::json(V2, &json!({"instance_id": self.id.name, "base_uri": base_uri})))
    }

    async fn exists(&self, brokers: &[i32]) -> bool {
        let request = ApiRequest::new(Method::GET, &format!("{}/assignments", self.path), "");
        let probes = brokers.iter().map(|broker| self.send(*broker, Action::Assignment, &request));
        join_all(probes).await.into_iter().flatten().any(|response| response.status.is_success())
    }

    /// Confirms the receipt of a poll if the client is still connected, and returns the records.
    async fn deliver(&self, broker: i32, mut response: ApiResponse) -> Result<ApiResponse> {
        let end = response.body.iter().position(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        // A slice would keep the records in memory for as long as the receipt.
        let receipt = Bytes::copy_from_slice(&response.body.split_to(end));
        let empty = |response| ApiResponse { body: Bytes::from_static(b"[]"), ..response };
        if receipt.trim_ascii().is_empty() || self.ctx.request.is_abandoned() {
            return Ok(empty(response));
        }
        self.ctx.request.reserve(response.body.len())?;
        // Release 0.5.0 needs `reports`.
        let target = format!(
            "{}/{DELIVERY}?reports=true&owner={}",
            self.path,
            encode_segment(&self.id.principal)
        );
        let request = ApiRequest::new(Method::POST, &target, receipt);
        // Sent as the broker, because the poll may have used up the caller's quota.
        let ctx = Context { caller: &Caller::broker(), ..self.ctx };
        let as_broker =
            Router { ctx, instances: self.instances, id: self.id.clone(), path: self.path.clone() };
        let confirmed = as_broker.send(broker, Action::ConfirmDelivery, &request).await;
        match confirmed {
            Ok(result) if result.status == StatusCode::CONFLICT => Ok(empty(response)),
            Ok(result) if !result.status.is_success() => Ok(result),
            // Without a response, the positions may have moved. Prefer a duplicate to a loss.
            Ok(_) | Err(ForwardError::NoResponse(..)) => {
                self.report_write(broker, request);
                Ok(response)
            }
            Err(error) => Err(unreachable(&error)),
        }
    }

    /// Tells the instance whether the response reaches the socket. `request` holds the receipt.
    fn report_write(&self, broker: i32, mut request: ApiRequest) {
        let mut transfer = self.ctx.request.transfer.clone();
        let local = self.instances.find(&self.id).filter(|_| self.is_local(broker));
        let (cluster, id) = (Arc::clone(&self.ctx.services.cluster), self.id.clone());
        machine::spawn(async move {
            let is_written = !transfer.has_failed().await;
            request.method = if is_written { Method::PUT } else { Method::DELETE };
            let is_reported = if let Some(instance) = local {
                request.json::<Receipt>().map(|it| instance.finish_write(&it, is_written)).is_ok()
            } else {
                let (api, caller) = (ApiKind::RestProxy, Caller::broker());
                let result = cluster.forward(broker, api, &caller, request, SHORT_TIMEOUT).await;
                result.is_ok_and(|response| response.status.is_success())
            };
            if !is_written && !is_reported {
                let InstanceId { principal, group, name } = id;
                tracing::warn!(
                    ?principal,
                    ?group,
                    ?name,
                    "a REST poll was cut off, and its instance was not notified"
                );
            }
        });
    }

    async fn send(
        &self,
        broker: i32,
        action: Action,
        request: &ApiRequest,
    ) -> Result<ApiResponse, ForwardError> {
        if self.is_local(broker) {
            let ctx = Context { request, ..self.ctx };
            let result = Box::pin(actions::handle(ctx, self.instances, &self.id, action)).await;
            return Ok(
                result.unwrap_or_else(|error| ApiResponse::from(error).with_content_type(V2))
            );
        }
        let is_short = matches!(action, Action::Assignment | Action::ConfirmDelivery);
        let timeout = if is_short { SHORT_TIMEOUT } else { LONG_TIMEOUT };
        tokio::select! {
            biased;
            response = self.forward(broker, request.clone(), timeout) => response,
            // An unconfirmed poll delivers nothing, so it is safe to drop.
            () = self.interrupted(), if action == Action::Poll => Ok(stopping().into()),
        }
    }

    async fn interrupted(&self) {
        while !self.ctx.is_interrupted() {
            tokio::time::sleep(INTERRUPT_CHECK_INTERVAL).await;
        }
    }

    async fn forward(
        &self,
        broker: i32,
        request: ApiRequest,
        timeout: Duration,
    ) -> Result<ApiResponse, ForwardError> {
        let Context { services, caller, .. } = self.ctx;
        services.cluster.forward(broker, ApiKind::RestProxy, caller, request, timeout).await
    }
}

fn is_not_found(response: &ApiResponse) -> bool {
    response.status == StatusCode::NOT_FOUND
        && serde_json::from_slice::<ApiError>(&response.body)
            .is_ok_and(|error| error.error_code == INSTANCE_NOT_FOUND)
}

fn unreachable(error: &ForwardError) -> ApiError {
    ApiError::unavailable(format!("Cannot reach the consumer instance: {error}. Retry."))
}

fn stopping() -> ApiError {
    ApiError::unavailable("The broker is shutting down. Retry.")
}
