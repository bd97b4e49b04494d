//! GetTelemetrySubscriptions: which metrics a client is to send (KIP-714). Everybody may ask.

use barnabas_records::Codec;
use barnabas_runtime::machine;
use barnabas_wire::api::{GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse};
use barnabas_wire::{ErrorCode, Uuid};

use super::client::client;
use crate::api::RequestContext;
use crate::node::{ClusterState, Monitoring};

/// Codecs for metrics, the one that clients should use first.
const CODECS: [Codec; 4] = [Codec::Zstd, Codec::Lz4, Codec::Gzip, Codec::Snappy];

/// Serves the API. A client that has no instance id gets one.
pub(crate) async fn handle(
    cluster: &ClusterState,
    monitoring: &Monitoring,
    ctx: &RequestContext,
    request: GetTelemetrySubscriptionsRequest,
) -> GetTelemetrySubscriptionsResponse {
    let client_instance_id = match request.client_instance_id {
        Uuid::ZERO => new_id(),
        known => known,
    };
    let asked =
        monitoring.telemetry.subscription(&client(ctx, client_instance_id), ctx.received_ms);
    match asked {
        Ok(subscription) => GetTelemetrySubscriptionsResponse {
            throttle_time_ms: 0,
            error_code: ErrorCode::NONE,
            client_instance_id,
            subscription_id: subscription.id,
            accepted_compression_types: CODECS.iter().filter_map(|codec| id(*codec)).collect(),
            push_interval_ms: subscription.interval_ms,
            telemetry_max_bytes: cluster.bounds.telemetry_max_bytes,
            delta_temporality: true,
            requested_metrics: subscription.metrics,
        },
        Err(error_code) => GetTelemetrySubscriptionsResponse {
            error_code,
            ..GetTelemetrySubscriptionsResponse::default()
        },
    }
}

fn id(codec: Codec) -> Option<i8> {
    i8::try_from(codec.bits()).ok()
}

fn new_id() -> Uuid {
    loop {
        if let Some(id) = Uuid::from_random(machine::random()) {
            return id;
        }
    }
}
