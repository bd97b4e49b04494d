//! ApiVersions: the listener's APIs and the cluster's features (KIP-35, KIP-511, KIP-584).

use barnabas_metadata::feature::{FEATURES, KRAFT_VERSION, METADATA_VERSION, MetadataVersion};
use barnabas_metadata::{EXTENSIONS_FEATURE, FORMAT_FEATURE, OWN_FEATURES};
use barnabas_net::{ClientSoftware, ListenerRole};
use barnabas_quorum::KRAFT_VERSION_MAX;
use barnabas_wire::api::api_versions::{
    ApiVersion, ApiVersionsRequest, ApiVersionsResponse, FinalizedFeatureKey, SupportedFeatureKey,
};
use barnabas_wire::{ApiKey, ErrorCode};

use crate::api::{RequestContext, served};
use crate::node::{ClusterState, Monitoring};

/// The lowest advertised Produce version. Versions 0 to 2 are rejected, but librdkafka disables
/// compression unless they are listed (KAFKA-18659).
const PRODUCE_MIN_ADVERTISED: i16 = 0;
/// From this version on, clients can read features that may be at level 0 (KAFKA-17011).
const ZERO_LEVELS_SINCE: i16 = 4;

/// Longest client software name or version, in bytes; both end up in logs and metrics.
const MAX_SOFTWARE_LEN: usize = 255;

/// The node id of a request that expects no particular node.
const ANY_NODE: i32 = -1;

/// Placeholder for clients that do not report their software.
const UNKNOWN: &str = "unknown";

pub(crate) async fn handle(
    cluster: &ClusterState,
    monitoring: &Monitoring,
    ctx: &RequestContext,
    request: ApiVersionsRequest,
) -> ApiVersionsResponse {
    if let Err(error_code) = check(cluster, ctx, &request) {
        return ApiVersionsResponse { error_code, ..ApiVersionsResponse::default() };
    }
    let software = if ctx.version >= 3 {
        [request.client_software_name.as_str(), request.client_software_version.as_str()]
    } else {
        [UNKNOWN; 2]
    };
    let [name, version] = software;
    monitoring
        .metrics
        .software
        .connected(&ctx.connection, [name, version, &ctx.connection.listener]);
    if ctx.version >= 3 {
        let (name, version) = (request.client_software_name, request.client_software_version);
        // The first name and version that a client sends are kept.
        let _ = ctx.connection.software.set(ClientSoftware { name, version });
    }
    let image = cluster.image.load();
    let kraft_version =
        cluster.controller.get().map_or(0, |link| link.quorum_state().kraft_version);
    let kraft = (kraft_version > 0).then_some((KRAFT_VERSION, kraft_version));
    let format_level = image.format_level();
    let format = (format_level > 0).then_some((FORMAT_FEATURE, format_level));
    let zero_levels = ctx.version >= ZERO_LEVELS_SINCE;
    let finalized_features = image
        .features
        .iter()
        .chain(kraft)
        .chain(format)
        .chain(image.has_extensions().then_some((EXTENSIONS_FEATURE, image.extensions_level())))
        .map(|(name, level)| FinalizedFeatureKey {
            name: name.to_owned(),
            max_version_level: level,
            min_version_level: level,
        })
        .collect();
    ApiVersionsResponse {
        error_code: ErrorCode::NONE,
        api_keys: api_keys(monitoring, ctx),
        throttle_time_ms: 0,
        supported_features: supported_features(zero_levels),
        finalized_features_epoch: image.provenance.offset,
        finalized_features,
        zk_migration_ready: false,
    }
}

/// The response to an unsupported version. Sent as version 0, which every client can read, so that
/// it can retry with a listed version (KIP-511).
pub(in crate::api) fn unsupported(
    monitoring: &Monitoring,
    ctx: &RequestContext,
) -> ApiVersionsResponse {
    let mut api_keys = api_keys(monitoring, ctx);
    api_keys.retain(|api| api.api_key == ApiKey::ApiVersions as i16);
    ApiVersionsResponse {
        error_code: ErrorCode::UNSUPPORTED_VERSION,
        api_keys,
        ..ApiVersionsResponse::default()
    }
}

/// Validates the request, and detects a client that expects another node or cluster at this address
/// (KIP-1242). As in Apache Kafka, controller listeners do not compare the ids.
fn check(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: &ApiVersionsRequest,
) -> Result<(), ErrorCode> {
    let names_software =
        is_software(&request.client_software_name) && is_software(&request.client_software_version);
    let names_one_id = request.cluster_id.is_some() == (request.node_id == ANY_NODE);
    if (ctx.version >= 3 && !names_software) || names_one_id {
        return Err(ErrorCode::INVALID_REQUEST);
    }
    if let Some(cluster_id) = request.cluster_id.as_deref()
        && ctx.connection.role == ListenerRole::Broker
        && (cluster_id, request.node_id)
            != (&*cluster.identity.cluster_id, cluster.identity.node_id)
    {
        let (peer, node_id) = (ctx.connection.peer, request.node_id);
        tracing::debug!(%peer, node_id, "the client expects another node or cluster");
        return Err(ErrorCode::REBOOTSTRAP_REQUIRED);
    }
    Ok(())
}

/// As in Apache Kafka, the telemetry APIs are advertised only if a collector is configured.
fn api_keys(monitoring: &Monitoring, ctx: &RequestContext) -> Vec<ApiVersion> {
    let is_offered = |key: ApiKey| match key {
        ApiKey::GetTelemetrySubscriptions | ApiKey::PushTelemetry => {
            monitoring.telemetry.collector.is_some()
        }
        _ => true,
    };
    ctx.apis
        .iter()
        .filter(|key| served::is_served_on(**key, ctx.connection.role) && is_offered(**key))
        .map(|key| {
            let versions = served::versions(*key);
            let is_produce = *key == ApiKey::Produce;
            ApiVersion {
                api_key: *key as i16,
                min_version: if is_produce { PRODUCE_MIN_ADVERTISED } else { versions.min },
                max_version: versions.max,
            }
        })
        .collect()
}

fn supported_features(zero_levels: bool) -> Vec<SupportedFeatureKey> {
    let metadata = (
        METADATA_VERSION,
        MetadataVersion::OLDEST.level(),
        MetadataVersion::LATEST_PRODUCTION.level(),
    );
    let kraft = (KRAFT_VERSION, 0, KRAFT_VERSION_MAX);
    FEATURES
        .iter()
        .map(|feature| (feature.name, feature.min_level, feature.max_level))
        .chain([kraft, metadata])
        .chain(OWN_FEATURES)
        .filter(|(_, min, _)| zero_levels || *min > 0)
        .map(|(name, min_version, max_version)| SupportedFeatureKey {
            name: name.to_owned(),
            min_version,
            max_version,
        })
        .collect()
}

/// KIP-511: letters, digits, `.` and `-`, neither of the last two at an end.
fn is_software(text: &str) -> bool {
    let alphanumeric = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_alphanumeric);
    let bytes = text.as_bytes();
    bytes.len() <= MAX_SOFTWARE_LEN
        && alphanumeric(bytes.first())
        && alphanumeric(bytes.last())
        && bytes.iter().all(|byte| byte.is_ascii_alphanumeric() || b".-".contains(byte))
}
