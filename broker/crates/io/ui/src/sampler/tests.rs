//! Samples a mock broker as a user without Describe on the cluster.

use std::io;
use std::sync::{Arc, Mutex};

use barnabas_client::cluster::ClientConfig;
use barnabas_runtime::machine;
use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_wire::api::api_versions::ApiVersion;
use barnabas_wire::api::describe_log_dirs::DamagedOffsets;
use barnabas_wire::api::list_groups::ListedGroup;
use barnabas_wire::api::metadata::MetadataResponseBroker;
use barnabas_wire::api::{ApiVersionsResponse, ListGroupsResponse, OffsetFetchResponse};
use barnabas_wire::{ApiKey, Decoder, ErrorCode, RequestHeader, encode_response};
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

use super::*;

/// Records the requests that a broker would deny.
#[derive(Clone, Debug, Default)]
struct Denials(Arc<Mutex<Vec<ApiKey>>>);

impl Dialer for Denials {
    fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let (near, far) = duplex(1 << 16);
        drop(machine::spawn(serve(far, self.clone())));
        Box::pin(async move { Ok(Box::new(near) as Box<dyn PeerStream>) })
    }
}

async fn serve(mut stream: DuplexStream, denials: Denials) {
    while let Ok(size) = stream.read_u32().await {
        let mut frame = vec![0; usize::try_from(size).unwrap()];
        stream.read_exact(&mut frame).await.unwrap();
        let header = RequestHeader::decode(&mut Decoder::new(frame.into())).unwrap();
        let (key, version, id) = (header.api_key, header.api_version, header.correlation_id);
        let response = match key {
            ApiKey::ApiVersions => {
                let api =
                    |(api_key, max_version)| ApiVersion { api_key, min_version: 0, max_version };
                let api_keys =
                    [(3, 10), (9, 7), (16, 4), (35, 4), (46, 0), (55, 1)].map(api).into();
                let response = ApiVersionsResponse { api_keys, ..Default::default() };
                encode_response(key, version, id, &response)
            }
            ApiKey::Metadata => {
                let brokers = vec![MetadataResponseBroker::default()];
                let response = MetadataResponse {
                    brokers,
                    cluster_authorized_operations: 0,
                    ..Default::default()
                };
                encode_response(key, version, id, &response)
            }
            ApiKey::ListGroups => {
                let groups = vec![ListedGroup { group_id: "g".to_owned(), ..Default::default() }];
                let response = ListGroupsResponse { groups, ..Default::default() };
                encode_response(key, version, id, &response)
            }
            _ => {
                denials.0.lock().unwrap().push(key);
                let error_code = ErrorCode::GROUP_AUTHORIZATION_FAILED;
                let response = OffsetFetchResponse { error_code, ..Default::default() };
                encode_response(key, version, id, &response)
            }
        };
        stream.write_all(&response.unwrap().bytes).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn reports_quorum_from_host_without_repeating_denied_requests() {
    let (denials, mut sampler) = (Denials::default(), Sampler::default());
    let config = ClientConfig::new("test", vec![("b".to_owned(), 1)]);
    let client = Client::new(Arc::new(denials.clone()), config);
    for has_controller in [None, Some(true), Some(false)] {
        let snapshot = Box::pin(sampler.sample(&client, has_controller)).await.unwrap();
        let is_reported = snapshot.problems.concat().contains("no active controller");
        assert_eq!(is_reported, has_controller == Some(false));
        assert_eq!(snapshot.gaps.contains_key(&Section::Quorum), has_controller.is_none());
        assert_eq!(snapshot.gaps[&Section::Groups], denial("Describe on each group"));
    }
    assert_eq!(*denials.0.lock().unwrap(), [ApiKey::OffsetFetch]);
    sampler.forget_denial("g");
    Box::pin(sampler.sample(&client, None)).await.unwrap();
    assert_eq!(*denials.0.lock().unwrap(), [ApiKey::OffsetFetch; 2]);
}

#[test]
fn keeps_only_replicas_with_damage_or_repairs() {
    let of = |is_lost: Option<bool>, repairs| {
        let ranges = is_lost.map(|is_lost| DamagedOffsets { is_lost, ..Default::default() });
        let ranges = ranges.into_iter().collect();
        let replica = DescribeLogDirsPartition { damage: ranges, repairs, ..Default::default() };
        damage(1, &replica).map(|it| (it.is_damaged, it.is_lost, it.repairs))
    };
    assert_eq!([of(None, 0), of(None, 2)], [None, Some((false, false, 2))]);
    assert_eq!(of(Some(false), 0), Some((true, false, 0)));
    assert_eq!(of(Some(true), 0), Some((true, true, 0)));
}
