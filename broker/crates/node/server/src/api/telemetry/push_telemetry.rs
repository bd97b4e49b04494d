//! PushTelemetry: receives client metrics (KIP-714). Needs a subscription but no ACL.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::{PushTelemetryRequest, PushTelemetryResponse};

use super::client::client;
use crate::api::RequestContext;
use crate::node::Monitoring;

/// The largest push, before and after decompression, that is decoded without the CPU pool.
const INLINE_BYTES_MAX: usize = 64 << 10;

pub(crate) async fn handle(
    monitoring: &Monitoring,
    ctx: &RequestContext,
    request: PushTelemetryRequest,
) -> PushTelemetryResponse {
    let result = push(monitoring, ctx, request).await;
    let result = result.inspect_err(|error| monitoring.metrics.telemetry.count_error(*error));
    let error_code = result.err().unwrap_or(ErrorCode::NONE);
    PushTelemetryResponse { throttle_time_ms: 0, error_code }
}

async fn push(
    monitoring: &Monitoring,
    ctx: &RequestContext,
    request: PushTelemetryRequest,
) -> Result<(), ErrorCode> {
    let telemetry = &monitoring.telemetry;
    telemetry.admit(&client(ctx, request.client_instance_id), &request, ctx.received_ms)?;
    if request.metrics.len() <= INLINE_BYTES_MAX {
        let result = export(ctx, &request, INLINE_BYTES_MAX);
        if result != Err(ErrorCode::TELEMETRY_TOO_LARGE) {
            return result;
        }
    }
    let owned = ctx.clone();
    let work = move || export(&owned, &request, usize::MAX);
    let result = ctx.compute(telemetry.memory_bytes(), work).await;
    result.unwrap_or(Err(ErrorCode::THROTTLING_QUOTA_EXCEEDED))
}

fn export(
    ctx: &RequestContext,
    request: &PushTelemetryRequest,
    limit: usize,
) -> Result<(), ErrorCode> {
    let client = client(ctx, request.client_instance_id);
    ctx.node().monitoring.telemetry.export(&client, &ctx.principal, request, limit)
}
