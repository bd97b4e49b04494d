//! Samples a mock broker.

use std::io;
use std::sync::{Arc, Mutex};

use barnabas_client::cluster::ClientConfig;
use barnabas_client::cluster::problems::Kind;
use barnabas_metadata::EXTENSIONS_FEATURE;
use barnabas_runtime::machine;
use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_wire::api::api_versions::{ApiVersion, SupportedFeatureKey};
use barnabas_wire::api::describe_cluster::DescribeClusterBroker;
use barnabas_wire::api::describe_configs::DescribeConfigsResult;
use barnabas_wire::api::describe_log_dirs::DamagedOffsets;
use barnabas_wire::api::list_groups::ListedGroup;
use barnabas_wire::api::metadata::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use barnabas_wire::api::{
    ApiVersionsResponse, DescribeClusterResponse, DescribeConfigsResponse, ListGroupsResponse,
    OffsetFetchResponse,
};
use barnabas_wire::{ApiKey, Decoder, ErrorCode, RequestHeader, encode_response};
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

use super::*;

/// Broker 0. Broker 7 is fenced.
#[derive(Clone, Debug, Default)]
struct Mock {
    /// The user's operations on the cluster.
    operations: i32,
    has_extensions: bool,
    topics: Vec<MetadataResponseTopic>,
    /// The requests that a broker would deny.
    denied: Arc<Mutex<Vec<ApiKey>>>,
}

impl Dialer for Mock {
    fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let (near, far) = duplex(1 << 16);
        drop(machine::spawn(serve(far, self.clone())));
        Box::pin(async move { Ok(Box::new(near) as Box<dyn PeerStream>) })
    }
}

impl Mock {
    fn client(&self) -> Client {
        Client::new(Arc::new(self.clone()), ClientConfig::new("test", vec![("b".to_owned(), 1)]))
    }

    fn api_versions(&self) -> ApiVersionsResponse {
        let api = |(api_key, max_version)| ApiVersion { api_key, min_version: 0, max_version };
        let mut api_keys =
            [(3, 10), (9, 7), (16, 4), (18, 3), (32, 4), (46, 0), (60, 2)].map(api).to_vec();
        // The mock can only deny these.
        if self.operations == 0 {
            api_keys.extend([(35, 4), (55, 1)].map(api));
        }
        let name = EXTENSIONS_FEATURE.to_owned();
        let feature = SupportedFeatureKey { name, ..Default::default() };
        let supported_features = self.has_extensions.then_some(feature).into_iter().collect();
        ApiVersionsResponse { api_keys, supported_features, ..Default::default() }
    }
}

async fn serve(mut stream: DuplexStream, mock: Mock) {
    while let Ok(size) = stream.read_u32().await {
        let mut frame = vec![0; usize::try_from(size).unwrap()];
        stream.read_exact(&mut frame).await.unwrap();
        let header = RequestHeader::decode(&mut Decoder::new(frame.into())).unwrap();
        let (key, version, id) = (header.api_key, header.api_version, header.correlation_id);
        let response = match key {
            ApiKey::ApiVersions => encode_response(key, version, id, &mock.api_versions()),
            ApiKey::Metadata => {
                let response = MetadataResponse {
                    brokers: vec![MetadataResponseBroker::default()],
                    topics: mock.topics.clone(),
                    cluster_authorized_operations: mock.operations,
                    ..Default::default()
                };
                encode_response(key, version, id, &response)
            }
            ApiKey::DescribeCluster => {
                let broker =
                    DescribeClusterBroker { broker_id: 7, is_fenced: true, ..Default::default() };
                let response =
                    DescribeClusterResponse { brokers: vec![broker], ..Default::default() };
                encode_response(key, version, id, &response)
            }
            ApiKey::ListGroups => {
                let groups = vec![ListedGroup { group_id: "g".to_owned(), ..Default::default() }];
                let response = ListGroupsResponse { groups, ..Default::default() };
                encode_response(key, version, id, &response)
            }
            // A forwarded request finds no controller.
            ApiKey::ListPartitionReassignments if mock.operations != 0 => {
                std::future::pending().await
            }
            ApiKey::DescribeConfigs => {
                mock.denied.lock().unwrap().push(key);
                let error_code = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
                let resource_name = "t".to_owned();
                let result =
                    DescribeConfigsResult { error_code, resource_name, ..Default::default() };
                let response =
                    DescribeConfigsResponse { results: vec![result], ..Default::default() };
                encode_response(key, version, id, &response)
            }
            _ => {
                mock.denied.lock().unwrap().push(key);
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
    let (mock, mut sampler) =
        (Mock { has_extensions: true, ..Mock::default() }, Sampler::default());
    let client = mock.client();
    for has_controller in [None, Some(true), Some(false)] {
        let snapshot = Box::pin(sampler.sample(&client, &client, has_controller)).await.unwrap();
        let is_reported = snapshot.failed_probes.concat().contains("no active controller");
        assert_eq!(is_reported, has_controller == Some(false));
        assert_eq!(snapshot.gaps.contains_key(&Section::Quorum), has_controller.is_none());
        assert_eq!(snapshot.gaps[&Section::Groups], denial("Describe on each group"));
        assert_eq!(snapshot.diagnosis, Diagnosis::default());
        assert_eq!(snapshot.hidden, [Subject::Volumes, Subject::Backups]);
        assert!(!snapshot.brokers[&7].is_online);
    }
    assert_eq!(*mock.denied.lock().unwrap(), [ApiKey::OffsetFetch]);
    sampler.forget_denial("g");
    Box::pin(sampler.sample(&client, &client, None)).await.unwrap();
    assert_eq!(*mock.denied.lock().unwrap(), [ApiKey::OffsetFetch; 2]);
}

#[tokio::test(start_paused = true)]
async fn marks_partitions_and_asks_once_for_denied_configs() {
    let partition = |partition_index, leader_id| MetadataResponsePartition {
        partition_index,
        leader_id,
        replica_nodes: vec![0, 7],
        isr_nodes: vec![0],
        ..Default::default()
    };
    let (name, partitions) = (Some("t".to_owned()), vec![partition(0, 0), partition(1, -1)]);
    let topics = vec![MetadataResponseTopic { name, partitions, ..Default::default() }];
    let (mock, mut sampler) = (Mock { topics, ..Mock::default() }, Sampler::default());
    let client = mock.client();
    for _ in 0..2 {
        let snapshot = Box::pin(sampler.sample(&client, &client, Some(true))).await.unwrap();
        let marked = |kind| snapshot.partitions().filter(|it| it.2.has_problem(kind)).count();
        let problems = snapshot.diagnosis.problems.iter();
        let counts: Vec<_> = problems.map(|it| (it.kind, it.partitions, marked(it.kind))).collect();
        let behind = (Kind::PartitionsUnderReplicated, 2, 2);
        assert_eq!(counts, [(Kind::PartitionsOffline, 1, 1), behind]);
        assert_eq!(snapshot.diagnosis.unchecked[0].subject, Subject::MinIsr);
    }
    assert_eq!(*mock.denied.lock().unwrap(), [ApiKey::OffsetFetch, ApiKey::DescribeConfigs]);
}

#[tokio::test(start_paused = true)]
async fn blocked_listing_of_moves_leaves_broker_reachable() {
    let mock = Mock { operations: 1 << Operation::Describe.code(), ..Mock::default() };
    let (client, forwarding, mut sampler) = (mock.client(), mock.client(), Sampler::default());
    for has_controller in [true, false] {
        let sampling = sampler.sample(&client, &forwarding, Some(has_controller));
        let snapshot = Box::pin(sampling).await.unwrap();
        assert!(snapshot.gaps.contains_key(&Section::Moves) && snapshot.brokers[&0].is_online);
    }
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
