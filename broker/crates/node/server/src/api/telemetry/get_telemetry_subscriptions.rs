//! GetTelemetrySubscriptions: the metrics that a client should push (KIP-714). Needs no ACL.

use barnabas_records::Codec;
use barnabas_runtime::machine;
use barnabas_wire::api::{GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse};
use barnabas_wire::{ErrorCode, Uuid};

use super::client::client;
use crate::api::RequestContext;
use crate::node::{ClusterState, Monitoring};

/// Accepted codecs, in order of preference.
const CODECS: [Codec; 4] = [Codec::Zstd, Codec::Lz4, Codec::Gzip, Codec::Snappy];

/// Assigns an instance id if the client has none.
pub(crate) async fn handle(
    cluster: &ClusterState,
    monitoring: &Monitoring,
    ctx: &RequestContext,
    request: GetTelemetrySubscriptionsRequest,
) -> GetTelemetrySubscriptionsResponse {
    let client_instance_id = match request.client_instance_id {
        Uuid::ZERO => new_id(),
        assigned => assigned,
    };
    let result =
        monitoring.telemetry.subscription(&client(ctx, client_instance_id), ctx.received_ms);
    match result {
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
