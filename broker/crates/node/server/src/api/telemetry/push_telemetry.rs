//! PushTelemetry: receives client metrics (KIP-714). Needs a subscription but no ACL.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::{PushTelemetryRequest, PushTelemetryResponse};

use super::client::client;
use crate::api::RequestContext;
use crate::node::Monitoring;

pub(crate) async fn handle(
    monitoring: &Monitoring,
    ctx: &RequestContext,
    request: PushTelemetryRequest,
) -> PushTelemetryResponse {
    let client = client(ctx, request.client_instance_id);
    let result = monitoring.telemetry.push((&client, &ctx.principal), &request, ctx.received_ms);
    let error_code = result.err().unwrap_or(ErrorCode::NONE);
    PushTelemetryResponse { throttle_time_ms: 0, error_code }
}
