//! Describes a group of unknown type by trying each type's describe API.

use barnabas_wire::ErrorCode;

use super::members::GroupDescription;
use crate::PeerAddress;
use crate::cluster::error::{ClientError, Result};
use crate::cluster::{Client, retry};

impl Client {
    /// Fetches a group's description from its coordinator.
    pub async fn group(&self, coordinator: &PeerAddress, name: &str) -> Result<GroupDescription> {
        retry(ClientError::is_transient, || async {
            let consumer = self.consumer_group(coordinator, name).await;
            if !is_missing(&consumer) {
                return consumer;
            }
            let classic = self.classic_group(coordinator, name).await;
            if !is_missing(&classic) {
                return classic;
            }
            let share = self.share_group(coordinator, name).await;
            if !is_missing(&share) {
                return share;
            }
            let streams = self.streams_group(coordinator, name).await;
            // Prefer the error for classic groups, which every broker supports.
            if is_missing(&streams) { classic } else { streams }
        })
        .await
    }
}

/// Whether the group does not exist with this type, or the type is unsupported. Some brokers report
/// an unsupported type only in the response.
fn is_missing(result: &Result<GroupDescription>) -> bool {
    let missing_codes = [ErrorCode::GROUP_ID_NOT_FOUND, ErrorCode::UNSUPPORTED_VERSION];
    match result {
        Err(ClientError::Rejected(rejection)) => missing_codes.contains(&rejection.code),
        Err(ClientError::Unsupported { .. }) => true,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::Arc;

    use barnabas_runtime::network::{Dialer, PeerStream};
    use barnabas_wire::api::api_versions::ApiVersion;
    use barnabas_wire::api::describe_groups::DescribedGroup;
    use barnabas_wire::api::{ApiVersionsResponse, DescribeGroupsResponse};
    use barnabas_wire::{ApiKey, Decoder, RequestHeader, encode_response};
    use futures::future::BoxFuture;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

    use super::*;
    use crate::cluster::{ClientConfig, Rejection};

    /// Mock brokers that only support classic groups. The only group is `old`.
    #[derive(Debug)]
    struct OldBrokers;

    impl Dialer for OldBrokers {
        fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
            let (near, far) = duplex(1 << 16);
            tokio::spawn(serve(far));
            Box::pin(async move { Ok(Box::new(near) as Box<dyn PeerStream>) })
        }
    }

    async fn serve(mut stream: DuplexStream) {
        while let Ok(size) = stream.read_u32().await {
            let mut frame = vec![0; usize::try_from(size).unwrap()];
            stream.read_exact(&mut frame).await.unwrap();
            let is_known = frame.windows(3).any(|bytes| bytes == b"old");
            let header = RequestHeader::decode(&mut Decoder::new(frame.into())).unwrap();
            let (key, version, id) = (header.api_key, header.api_version, header.correlation_id);
            let response = if key == ApiKey::ApiVersions {
                let api_key = ApiKey::DescribeGroups as i16;
                let api_keys = vec![ApiVersion { api_key, min_version: 0, max_version: 5 }];
                let response = ApiVersionsResponse { api_keys, ..ApiVersionsResponse::default() };
                encode_response(key, version, id, &response)
            } else {
                let group_state = if is_known { "Empty" } else { "Dead" }.to_owned();
                let groups = vec![DescribedGroup { group_state, ..DescribedGroup::default() }];
                let response =
                    DescribeGroupsResponse { groups, ..DescribeGroupsResponse::default() };
                encode_response(key, version, id, &response)
            };
            stream.write_all(&response.unwrap().bytes).await.unwrap();
        }
    }

    #[tokio::test]
    async fn falls_back_to_classic_groups_on_old_brokers() {
        let cluster = Client::new(Arc::new(OldBrokers), ClientConfig::new("test", Vec::new()));
        let broker = PeerAddress { id: 1, host: "b".to_owned(), port: 9092 };
        let result = cluster.group(&broker, "old").await.unwrap();
        assert_eq!((result.kind, result.state.as_str()), ("classic", "Empty"));
        let error = cluster.group(&broker, "ghost").await.unwrap_err();
        assert_eq!(error.code(), Some(ErrorCode::GROUP_ID_NOT_FOUND), "{error}");
    }

    #[test]
    fn authorization_failure_is_not_a_missing_group() {
        let rejected = |code| Err(Rejection::check("g", code, None).unwrap_err().into());
        assert!(is_missing(&rejected(ErrorCode::UNSUPPORTED_VERSION)));
        assert!(is_missing(&rejected(ErrorCode::GROUP_ID_NOT_FOUND)));
        assert!(!is_missing(&rejected(ErrorCode::GROUP_AUTHORIZATION_FAILED)));
    }
}
