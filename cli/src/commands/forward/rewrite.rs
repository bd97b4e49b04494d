//! Rewrites broker addresses in responses to forwarded local ports.

use barnabas_wire::api::{
    ApiVersionsResponse, DescribeClusterResponse, FindCoordinatorResponse, MetadataResponse,
    ShareAcknowledgeResponse, ShareFetchResponse,
};
use barnabas_wire::{
    ApiKey, DecodeError, Decoder, ErrorCode, Message, ResponseHeader, encode_response,
};
use bytes::Bytes;

const HOST: &str = "127.0.0.1";

/// Maximum versions to advertise: the last without leader endpoints (KIP-951) for Produce and
/// Fetch, otherwise the latest that the proxy can decode. Clients negotiate down.
const MAX_VERSIONS: [(i16, i16); 7] = [
    (ApiKey::Produce as i16, 9),
    (ApiKey::Fetch as i16, 15),
    (ApiKey::Metadata as i16, MetadataResponse::VERSIONS.max),
    (ApiKey::FindCoordinator as i16, FindCoordinatorResponse::VERSIONS.max),
    (ApiKey::DescribeCluster as i16, DescribeClusterResponse::VERSIONS.max),
    (ApiKey::ShareFetch as i16, ShareFetchResponse::VERSIONS.max),
    (ApiKey::ShareAcknowledge as i16, ShareAcknowledgeResponse::VERSIONS.max),
];
/// Caps the feature level, because level 2 requires a later Produce version (KIP-890).
const TRANSACTIONS: (&str, i16) = ("transaction.version", 1);
/// Version 0 of these APIs was a preview in Apache Kafka 4.0 and is not supported.
const SHARE_APIS: [i16; 2] = [ApiKey::ShareFetch as i16, ApiKey::ShareAcknowledge as i16];

/// Maps a broker's ID, host and port to its local port.
pub(super) type PortMapper<'a> = &'a (dyn Fn(i32, &str, i32) -> Result<u16, String> + Sync);

/// Whether responses of this API must be rewritten.
pub(super) fn needs_rewrite(key: ApiKey) -> bool {
    use ApiKey::{
        ApiVersions, DescribeCluster, FindCoordinator, Metadata, ShareAcknowledge, ShareFetch,
    };
    matches!(
        key,
        ApiVersions | DescribeCluster | FindCoordinator | Metadata | ShareAcknowledge | ShareFetch
    )
}

/// Rewrites a response frame of the given API and version.
pub(super) fn rewrite(
    key: ApiKey,
    version: i16,
    frame: Bytes,
    local: PortMapper<'_>,
) -> Result<Bytes, String> {
    match key {
        ApiKey::ApiVersions => Ok(api_versions(version, frame)),
        ApiKey::Metadata => transform(key, version, frame, |response: &mut MetadataResponse| {
            response
                .brokers
                .iter_mut()
                .try_for_each(|it| replace(local, it.node_id, &mut it.host, &mut it.port))
        }),
        ApiKey::DescribeCluster => {
            transform(key, version, frame, |response: &mut DescribeClusterResponse| {
                response
                    .brokers
                    .iter_mut()
                    .try_for_each(|it| replace(local, it.broker_id, &mut it.host, &mut it.port))
            })
        }
        ApiKey::FindCoordinator => {
            transform(key, version, frame, |response: &mut FindCoordinatorResponse| {
                // Before version 4, the single coordinator is in top-level fields.
                replace(local, response.node_id, &mut response.host, &mut response.port)?;
                response
                    .coordinators
                    .iter_mut()
                    .try_for_each(|it| replace(local, it.node_id, &mut it.host, &mut it.port))
            })
        }
        ApiKey::ShareFetch => {
            transform(key, version, frame, |response: &mut ShareFetchResponse| {
                response
                    .node_endpoints
                    .iter_mut()
                    .try_for_each(|it| replace(local, it.node_id, &mut it.host, &mut it.port))
            })
        }
        ApiKey::ShareAcknowledge => {
            transform(key, version, frame, |response: &mut ShareAcknowledgeResponse| {
                response
                    .node_endpoints
                    .iter_mut()
                    .try_for_each(|it| replace(local, it.node_id, &mut it.host, &mut it.port))
            })
        }
        _ => Ok(frame),
    }
}

/// Replaces an address, unless it is the placeholder for "no broker".
fn replace(
    local: PortMapper<'_>,
    id: i32,
    host: &mut String,
    port: &mut i32,
) -> Result<(), String> {
    if !host.is_empty() && id >= 0 {
        *port = i32::from(local(id, host, *port)?);
        HOST.clone_into(host);
    }
    Ok(())
}

fn transform<M: Message>(
    key: ApiKey,
    version: i16,
    frame: Bytes,
    change: impl FnOnce(&mut M) -> Result<(), String>,
) -> Result<Bytes, String> {
    let unreadable = |error: DecodeError| format!("invalid {} response: {error}", key.name());
    let mut body = Decoder::new(frame);
    let header = ResponseHeader::decode(&mut body, key, version).map_err(unreadable)?;
    let mut response = M::decode(&mut body, version).map_err(unreadable)?;
    change(&mut response)?;
    let encoded = encode_response(key, version, header.correlation_id, &response);
    // Strip the length prefix.
    encoded.map(|frame| frame.bytes.slice(4..)).map_err(|error| error.to_string())
}

/// Hides API versions whose responses would expose broker addresses. An ApiVersions response in an
/// unknown version is passed through.
fn api_versions(version: i16, frame: Bytes) -> Bytes {
    // UNSUPPORTED_VERSION is always encoded as version 0 (KIP-511).
    let code = frame.get(4..6).and_then(|bytes| bytes.try_into().ok()).map(i16::from_be_bytes);
    let is_unsupported = code == Some(ErrorCode::UNSUPPORTED_VERSION.0);
    let version = if is_unsupported { 0 } else { version };
    let narrowed = transform(ApiKey::ApiVersions, version, frame.clone(), narrow);
    narrowed.unwrap_or(frame)
}

fn narrow(response: &mut ApiVersionsResponse) -> Result<(), String> {
    response.api_keys.retain(|api| !SHARE_APIS.contains(&api.api_key) || api.max_version > 0);
    for api in &mut response.api_keys {
        let newest = MAX_VERSIONS.iter().find(|(key, _)| *key == api.api_key);
        if let Some((_, newest)) = newest {
            api.max_version = api.max_version.min(*newest);
        }
    }
    let (transactions, newest) = TRANSACTIONS;
    for feature in response.finalized_features.iter_mut().filter(|it| it.name == transactions) {
        feature.max_version_level = feature.max_version_level.min(newest);
        feature.min_version_level = feature.min_version_level.min(newest);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::api_versions::{ApiVersion, FinalizedFeatureKey};
    use barnabas_wire::api::find_coordinator::Coordinator;
    use barnabas_wire::api::metadata::MetadataResponseBroker;
    use barnabas_wire::api::{share_acknowledge, share_fetch};

    use super::*;

    fn frame(key: ApiKey, version: i16, response: &impl Message) -> Bytes {
        encode_response(key, version, 7, response).unwrap().bytes.slice(4..)
    }

    fn rewritten<M: Message>(key: ApiKey, version: i16, response: &M) -> M {
        let local = |id: i32, host: &str, port: i32| {
            assert_eq!((host, port), ("b", 9092));
            Ok(u16::try_from(id).unwrap() + 1000)
        };
        let frame = rewrite(key, version, frame(key, version, response), &local).unwrap();
        let mut body = Decoder::new(frame);
        let header = ResponseHeader::decode(&mut body, key, version).unwrap();
        assert_eq!(header.correlation_id, 7);
        M::decode(&mut body, version).unwrap()
    }

    #[test]
    fn rewrites_broker_addresses() {
        let broker = MetadataResponseBroker {
            node_id: 3,
            host: "b".to_owned(),
            port: 9092,
            rack: Some("r".to_owned()),
        };
        let response = MetadataResponse { brokers: vec![broker], ..MetadataResponse::default() };
        for version in [1, 9, 13] {
            let found = rewritten(ApiKey::Metadata, version, &response).brokers.remove(0);
            assert_eq!((found.host.as_str(), found.port), (HOST, 1003));
            assert_eq!(found.rack.as_deref(), Some("r"));
        }
    }

    #[test]
    fn rewrites_only_existing_coordinators() {
        let found =
            Coordinator { node_id: 2, host: "b".to_owned(), port: 9092, ..Coordinator::default() };
        let missing = Coordinator { node_id: -1, port: -1, ..Coordinator::default() };
        let response = FindCoordinatorResponse {
            coordinators: vec![found, missing.clone()],
            ..FindCoordinatorResponse::default()
        };
        let actual = rewritten(ApiKey::FindCoordinator, 4, &response);
        assert_eq!(
            (actual.coordinators[0].host.as_str(), actual.coordinators[0].port),
            (HOST, 1002)
        );
        assert_eq!(actual.coordinators[1], missing);
        let response = FindCoordinatorResponse {
            node_id: 1,
            host: "b".to_owned(),
            port: 9092,
            ..FindCoordinatorResponse::default()
        };
        assert_eq!(rewritten(ApiKey::FindCoordinator, 2, &response).port, 1001);
    }

    #[test]
    fn rewrites_share_leader_endpoints() {
        let partition = |records| share_fetch::PartitionData {
            records,
            ..share_fetch::PartitionData::default()
        };
        let records = Bytes::from_static(b"records").into();
        let topic = share_fetch::ShareFetchableTopicResponse {
            partitions: vec![partition(Some(records)), partition(None)],
            ..share_fetch::ShareFetchableTopicResponse::default()
        };
        let (host, port) = ("b".to_owned(), 9092);
        let leader = share_fetch::NodeEndpoint { node_id: 4, host, port, rack: None };
        let mut response = ShareFetchResponse {
            responses: vec![topic],
            node_endpoints: vec![leader],
            ..ShareFetchResponse::default()
        };
        let actual = rewritten(ApiKey::ShareFetch, 2, &response);
        (response.node_endpoints[0].host, response.node_endpoints[0].port) =
            (HOST.to_owned(), 1004);
        assert_eq!(actual, response, "other fields must not change");
        let (host, port) = ("b".to_owned(), 9092);
        let leader = share_acknowledge::NodeEndpoint { node_id: 5, host, port, rack: None };
        let response = ShareAcknowledgeResponse {
            node_endpoints: vec![leader],
            ..ShareAcknowledgeResponse::default()
        };
        let actual = rewritten(ApiKey::ShareAcknowledge, 1, &response).node_endpoints.remove(0);
        assert_eq!((actual.host.as_str(), actual.port), (HOST, 1005));
    }

    #[test]
    fn caps_transaction_version() {
        let feature = |name: &str, level| FinalizedFeatureKey {
            name: name.to_owned(),
            max_version_level: level,
            min_version_level: level,
        };
        let finalized_features = vec![feature("transaction.version", 2), feature("other", 2)];
        let response = ApiVersionsResponse { finalized_features, ..ApiVersionsResponse::default() };
        let actual = rewritten(ApiKey::ApiVersions, 4, &response);
        let expected = [feature("transaction.version", 1), feature("other", 2)];
        assert_eq!(actual.finalized_features, expected);
    }

    #[test]
    fn hides_versions_that_expose_addresses() {
        let api = |api_key, max_version| ApiVersion { api_key, min_version: 0, max_version };
        let api_keys = vec![api(0, 13), api(1, 5), api(78, 99), api(79, 0), api(8, 10)];
        let response = ApiVersionsResponse { api_keys, ..ApiVersionsResponse::default() };
        let actual = rewritten(ApiKey::ApiVersions, 3, &response);
        assert_eq!(actual.api_keys, [api(0, 9), api(1, 5), api(78, 2), api(8, 10)]);
        let unknown = frame(ApiKey::ApiVersions, 3, &response);
        assert_eq!(api_versions(99, unknown.clone()), unknown);
    }
}
