//! Answers that name brokers, with their ports on this machine in the place of their addresses.
//! Pure.

use barnabas_wire::api::{
    ApiVersionsResponse, DescribeClusterResponse, FindCoordinatorResponse, MetadataResponse,
    ShareAcknowledgeResponse, ShareFetchResponse,
};
use barnabas_wire::{
    ApiKey, DecodeError, Decoder, ErrorCode, Message, ResponseHeader, encode_response,
};
use bytes::Bytes;

/// Where the ports are.
const HOST: &str = "127.0.0.1";

/// The newest versions that answer without addresses of new leaders (KIP-951), or that are known
/// here. Clients get along with older ones.
const NEWEST: [(i16, i16); 7] = [
    (ApiKey::Produce as i16, 9),
    (ApiKey::Fetch as i16, 15),
    (ApiKey::Metadata as i16, MetadataResponse::VERSIONS.max),
    (ApiKey::FindCoordinator as i16, FindCoordinatorResponse::VERSIONS.max),
    (ApiKey::DescribeCluster as i16, DescribeClusterResponse::VERSIONS.max),
    (ApiKey::ShareFetch as i16, ShareFetchResponse::VERSIONS.max),
    (ApiKey::ShareAcknowledge as i16, ShareAcknowledgeResponse::VERSIONS.max),
];
/// Transactions of the second version need later versions of Produce (KIP-890).
const TRANSACTIONS: (&str, i16) = ("transaction.version", 1);
/// Version 0 of these was a preview in Apache Kafka 4.0, and is not known here.
const SHARES: [i16; 2] = [ApiKey::ShareFetch as i16, ApiKey::ShareAcknowledge as i16];

/// The port on this machine of a broker, by its id, host and port.
pub(super) type Local<'a> = &'a (dyn Fn(i32, &str, i32) -> Result<u16, String> + Sync);

/// Whether the answer of an API has to be changed.
pub(super) fn names_nodes(key: ApiKey) -> bool {
    use ApiKey::{
        ApiVersions, DescribeCluster, FindCoordinator, Metadata, ShareAcknowledge, ShareFetch,
    };
    matches!(
        key,
        ApiVersions | DescribeCluster | FindCoordinator | Metadata | ShareAcknowledge | ShareFetch
    )
}

/// Changes the answer to a request of this API and version.
pub(super) fn rewrite(
    key: ApiKey,
    version: i16,
    frame: Bytes,
    local: Local<'_>,
) -> Result<Bytes, String> {
    match key {
        ApiKey::ApiVersions => Ok(api_versions(version, frame)),
        ApiKey::Metadata => changed(key, version, frame, |response: &mut MetadataResponse| {
            response
                .brokers
                .iter_mut()
                .try_for_each(|it| replace(local, it.node_id, &mut it.host, &mut it.port))
        }),
        ApiKey::DescribeCluster => {
            changed(key, version, frame, |response: &mut DescribeClusterResponse| {
                response
                    .brokers
                    .iter_mut()
                    .try_for_each(|it| replace(local, it.broker_id, &mut it.host, &mut it.port))
            })
        }
        ApiKey::FindCoordinator => {
            changed(key, version, frame, |response: &mut FindCoordinatorResponse| {
                // Before version 4 there is one, in the answer itself.
                replace(local, response.node_id, &mut response.host, &mut response.port)?;
                response
                    .coordinators
                    .iter_mut()
                    .try_for_each(|it| replace(local, it.node_id, &mut it.host, &mut it.port))
            })
        }
        ApiKey::ShareFetch => changed(key, version, frame, |response: &mut ShareFetchResponse| {
            response
                .node_endpoints
                .iter_mut()
                .try_for_each(|it| replace(local, it.node_id, &mut it.host, &mut it.port))
        }),
        ApiKey::ShareAcknowledge => {
            changed(key, version, frame, |response: &mut ShareAcknowledgeResponse| {
                response
                    .node_endpoints
                    .iter_mut()
                    .try_for_each(|it| replace(local, it.node_id, &mut it.host, &mut it.port))
            })
        }
        _ => Ok(frame),
    }
}

/// An answer that found no broker has none.
fn replace(local: Local<'_>, id: i32, host: &mut String, port: &mut i32) -> Result<(), String> {
    if !host.is_empty() && id >= 0 {
        *port = i32::from(local(id, host, *port)?);
        HOST.clone_into(host);
    }
    Ok(())
}

fn changed<M: Message>(
    key: ApiKey,
    version: i16,
    frame: Bytes,
    change: impl FnOnce(&mut M) -> Result<(), String>,
) -> Result<Bytes, String> {
    let unreadable = |error: DecodeError| format!("an answer to {}: {error}", key.name());
    let mut body = Decoder::new(frame);
    let header = ResponseHeader::decode(&mut body, key, version).map_err(unreadable)?;
    let mut response = M::decode(&mut body, version).map_err(unreadable)?;
    change(&mut response)?;
    let encoded = encode_response(key, version, header.correlation_id, &response);
    // Without its size.
    encoded.map(|frame| frame.bytes.slice(4..)).map_err(|error| error.to_string())
}

/// Hides versions whose answers would have other addresses. An answer in a version that is not
/// known here stays as it is.
fn api_versions(version: i16, frame: Bytes) -> Bytes {
    // A broker that does not know the version says so in version 0 (KIP-511).
    let code = frame.get(4..6).and_then(|bytes| bytes.try_into().ok()).map(i16::from_be_bytes);
    let is_refused = code == Some(ErrorCode::UNSUPPORTED_VERSION.0);
    let version = if is_refused { 0 } else { version };
    let narrowed = changed(ApiKey::ApiVersions, version, frame.clone(), narrow);
    narrowed.unwrap_or(frame)
}

fn narrow(response: &mut ApiVersionsResponse) -> Result<(), String> {
    response.api_keys.retain(|api| !SHARES.contains(&api.api_key) || api.max_version > 0);
    for api in &mut response.api_keys {
        let newest = NEWEST.iter().find(|(key, _)| *key == api.api_key);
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

    fn answered<M: Message>(key: ApiKey, version: i16, response: &M) -> M {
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
    fn brokers_are_on_this_machine() {
        let broker = MetadataResponseBroker {
            node_id: 3,
            host: "b".to_owned(),
            port: 9092,
            rack: Some("r".to_owned()),
        };
        let response = MetadataResponse { brokers: vec![broker], ..MetadataResponse::default() };
        for version in [1, 9, 13] {
            let found = answered(ApiKey::Metadata, version, &response).brokers.remove(0);
            assert_eq!((found.host.as_str(), found.port), (HOST, 1003));
            assert_eq!(found.rack.as_deref(), Some("r"));
        }
    }

    #[test]
    fn coordinators_are_too_if_there_are_any() {
        let found =
            Coordinator { node_id: 2, host: "b".to_owned(), port: 9092, ..Coordinator::default() };
        let missing = Coordinator { node_id: -1, port: -1, ..Coordinator::default() };
        let response = FindCoordinatorResponse {
            coordinators: vec![found, missing.clone()],
            ..FindCoordinatorResponse::default()
        };
        let answer = answered(ApiKey::FindCoordinator, 4, &response);
        assert_eq!(
            (answer.coordinators[0].host.as_str(), answer.coordinators[0].port),
            (HOST, 1002)
        );
        assert_eq!(answer.coordinators[1], missing);
        let response = FindCoordinatorResponse {
            node_id: 1,
            host: "b".to_owned(),
            port: 9092,
            ..FindCoordinatorResponse::default()
        };
        assert_eq!(answered(ApiKey::FindCoordinator, 2, &response).port, 1001);
    }

    #[test]
    fn new_leaders_of_shared_partitions_are_too() {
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
        let answer = answered(ApiKey::ShareFetch, 2, &response);
        (response.node_endpoints[0].host, response.node_endpoints[0].port) =
            (HOST.to_owned(), 1004);
        assert_eq!(answer, response, "all else stays");
        let (host, port) = ("b".to_owned(), 9092);
        let leader = share_acknowledge::NodeEndpoint { node_id: 5, host, port, rack: None };
        let response = ShareAcknowledgeResponse {
            node_endpoints: vec![leader],
            ..ShareAcknowledgeResponse::default()
        };
        let answer = answered(ApiKey::ShareAcknowledge, 1, &response).node_endpoints.remove(0);
        assert_eq!((answer.host.as_str(), answer.port), (HOST, 1005));
    }

    #[test]
    fn transactions_fit_the_versions_that_are_left() {
        let feature = |name: &str, level| FinalizedFeatureKey {
            name: name.to_owned(),
            max_version_level: level,
            min_version_level: level,
        };
        let finalized_features = vec![feature("transaction.version", 2), feature("other", 2)];
        let response = ApiVersionsResponse { finalized_features, ..ApiVersionsResponse::default() };
        let answer = answered(ApiKey::ApiVersions, 4, &response);
        let expected = [feature("transaction.version", 1), feature("other", 2)];
        assert_eq!(answer.finalized_features, expected);
    }

    #[test]
    fn clients_do_not_hear_of_versions_with_other_addresses() {
        let api = |api_key, max_version| ApiVersion { api_key, min_version: 0, max_version };
        let api_keys = vec![api(0, 13), api(1, 5), api(78, 99), api(79, 0), api(8, 10)];
        let response = ApiVersionsResponse { api_keys, ..ApiVersionsResponse::default() };
        let answer = answered(ApiKey::ApiVersions, 3, &response);
        assert_eq!(answer.api_keys, [api(0, 9), api(1, 5), api(78, 2), api(8, 10)]);
        let unknown = frame(ApiKey::ApiVersions, 3, &response);
        assert_eq!(api_versions(99, unknown.clone()), unknown);
    }
}
