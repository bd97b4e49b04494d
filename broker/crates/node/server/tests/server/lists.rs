//! Requests with long lists: their counts and their memory.

use barnabas_metadata::record::MetadataRecord;
use barnabas_net::{ConnectionContext, Headroom, ListenerRole};
use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_runtime::backpressure;
use barnabas_runtime::fair::FairPermit;
use barnabas_server::access::{ListMemory, Principal};
use barnabas_server::node::HttpApis;
use barnabas_storage::SimDisk;
use barnabas_wire::api::describe_configs::DescribeConfigsResource;
use barnabas_wire::api::offset_fetch::{OffsetFetchRequestGroup, OffsetFetchRequestTopic};
use barnabas_wire::api::produce::PartitionProduceData;
use barnabas_wire::api::{
    self, DescribeConfigsRequest, DescribeUserScramCredentialsRequest, FetchRequest,
    OffsetFetchRequest,
};
use barnabas_wire::{Arbitrary, Decoder, Encoder, ErrorCode, Extent, Request, Source, Uuid};
use futures::FutureExt;
use tokio::time::timeout;

use crate::support::{
    Broker, Builder, LocalClient, TIMEOUT, connection, deny_by_default, parts, records, requests,
};

const STATED: usize = 100_000;
const MIB: usize = 1 << 20;
const TOPIC_ID: Uuid = Uuid([9; 16]);

/// Starts a broker with the topic `t`, whose inter-broker listener is `SHARED`.
async fn start(memory_mib: usize, configs: &[(&str, &str)]) -> Broker {
    let mut metadata: Vec<MetadataRecord> = vec![records::broker(1, "127.0.0.1", 9092).into()];
    metadata.extend(records::topic("t", TOPIC_ID, 1, &[1]));
    metadata.extend(records::configs("t", configs));
    builder(memory_mib, false).start(&metadata).await
}

fn list_memory(limit_mib: usize) -> ListMemory {
    ListMemory::new(Some(Headroom::new(limit_mib * MIB, || Some(0))))
}

fn builder(memory_mib: usize, denies: bool) -> Builder<'static> {
    Builder::new(parts()).on_sim_disk(SimDisk::new(1)).customize(move |node| {
        node.security.list_memory = list_memory(memory_mib);
        node.http_apis = HttpApis::new("SHARED", []);
        if denies {
            node.security.authorizer = deny_by_default();
        }
    })
}

fn client(broker: &Broker) -> LocalClient {
    broker.local("PLAINTEXT", ListenerRole::Broker)
}

/// The reason for which the broker closes the connection.
async fn refusal(client: &LocalClient, version: i16, request: &impl Request) -> String {
    client.start(version, request).await.map(drop).unwrap_err().to_string()
}

/// Takes all 32 MiB of a broker with 256 MiB.
async fn exhaust(broker: &Broker) -> FairPermit {
    let extent = Extent { memory: 4 * MIB, ..Extent::default() };
    broker.node.security.list_memory.reserve(&Principal::user("other"), extent).await.unwrap()
}

fn fetch(partitions: usize) -> FetchRequest {
    requests::fetch("t", TOPIC_ID, &Vec::from_iter((0..).take(partitions).map(|it| (it, 0))))
}

fn describe(resource_type: i8, name: &str, count: usize) -> DescribeConfigsRequest {
    let resource =
        DescribeConfigsResource { resource_type, resource_name: name.into(), ..Default::default() };
    DescribeConfigsRequest { resources: vec![resource; count], ..Default::default() }
}

/// Each entry adds the same memory, so two short lists give the extent of a long one.
fn check_every_list<R: Request + Arbitrary>(memory: &ListMemory) {
    for version in R::VERSIONS.iter() {
        let measure = |list, length| {
            let (mut source, mut encoder) = (Source::with_long_list(list, length), Encoder::new());
            R::arbitrary(&mut source, R::version(version)).encode(&mut encoder, version).unwrap();
            let (_, extent) = Decoder::new(encoder.into_bytes()).outline::<R>(version, 99).unwrap();
            (list < source.lists()).then_some(extent)
        };
        for (one, two) in (0..).map_while(|list| measure(list, 1).zip(measure(list, 2))) {
            let extent = Extent {
                entries: one.entries + STATED,
                longest: STATED,
                memory: one.memory + (two.memory - one.memory) * STATED,
            };
            let reserved = memory.reserve(&Principal::anonymous(), extent).now_or_never();
            assert_eq!(reserved.unwrap().map(drop), Ok(()), "{} {version}", R::NAME);
        }
    }
}

#[test]
fn every_list_fits_into_1_gib_at_the_stated_count() {
    let memory = list_memory(1024);
    macro_rules! visit {
        ($($request:ident)*) => { $(check_every_list::<api::$request>(&memory);)* };
    }
    barnabas_wire::for_each_request!(visit);
}

#[test]
fn list_memory_shrinks_with_the_free_memory() {
    let memory = ListMemory::new(Some(Headroom::new(1024 * MIB, || Some(760 * MIB))));
    let reserve = |mib: usize| {
        let extent = Extent { memory: mib * MIB / 8, ..Extent::default() };
        memory.reserve(&Principal::anonymous(), extent).now_or_never()
    };
    assert!(reserve(101).unwrap().unwrap_err().to_string().contains("has 100 MiB"));
    assert!(reserve(100).unwrap().is_ok());
    let held: Vec<_> = (0..9).map_while(|_| reserve(20)).collect();
    assert_eq!(held.len(), 2, "a quarter of the free memory is 50 MiB");
}

#[tokio::test]
async fn serves_the_stated_counts_and_no_more() {
    let broker = start(1024, &[]).await;
    let client = client(&broker);
    let mut request = fetch(2);
    request.topics = vec![request.topics[0].clone(); STATED];
    let response = client.call(12, &request).await;
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    let mut codes: Vec<_> = partitions.map(|it| (it.partition_index, it.error_code)).collect();
    codes.truncate(2);
    assert_eq!(codes, [(0, ErrorCode::NONE), (1, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)]);

    request.topics[0] = fetch(3).topics.remove(0);
    let reason = refusal(&client, 12, &request).await;
    assert!(reason.contains("Fetch") && reason.contains("300000 entries in its lists"), "{reason}");
    let reason = refusal(&client, 12, &fetch(STATED + 1)).await;
    assert!(reason.contains("100000 entries in one list"), "{reason}");
}

#[tokio::test]
async fn serves_10_000_groups_with_short_names_in_256_mib() {
    let broker = start(256, &[]).await;
    let ids = Vec::from_iter((0..10_000).map(|id| id.to_string()));
    let group = |group_id| OffsetFetchRequestGroup { group_id, topics: None, ..Default::default() };
    let groups = ids.iter().cloned().map(group).collect();
    let response = broker.call(8, &OffsetFetchRequest { groups, ..Default::default() }).await;
    assert!(response.groups.iter().map(|group| &group.group_id).eq(&ids));
}

#[tokio::test]
async fn returns_an_error_if_the_response_can_explain_it() {
    let broker = start(1024, &[]).await;
    let users = Some(vec![Default::default(); STATED + 1]);
    let response = broker.call(0, &DescribeUserScramCredentialsRequest { users }).await;
    assert_eq!((response.error_code, response.results.len()), (ErrorCode::INVALID_REQUEST, 0));
    assert!(response.error_message.unwrap().contains("100000 entries in one list"));

    // This version has errors only for each key.
    let coordinator_keys = vec![String::new(); STATED + 1];
    let request = api::FindCoordinatorRequest { coordinator_keys, ..Default::default() };
    assert!(refusal(&client(&broker), 4, &request).await.contains("in one list"));
}

#[tokio::test]
async fn returns_an_error_without_a_message_only_in_versions_with_its_code() {
    let broker = start(1024, &[]).await;
    let client = client(&broker);
    let states_filter = vec![String::new(); STATED + 1];
    let request = api::ListGroupsRequest { states_filter, ..Default::default() };
    let response = client.call(4, &request).await;
    assert_eq!((response.error_code, response.groups.len()), (ErrorCode::INVALID_REQUEST, 0));

    let topics = Some(vec![OffsetFetchRequestTopic::default(); STATED + 1]);
    let request = OffsetFetchRequest { topics, ..Default::default() };
    let response = client.call(7, &request).await;
    assert_eq!((response.error_code, response.topics.len()), (ErrorCode::INVALID_REQUEST, 0));
    assert!(refusal(&client, 1, &request).await.contains("in one list"));
    let groups = vec![OffsetFetchRequestGroup::default(); STATED + 1];
    let request = OffsetFetchRequest { groups, ..Default::default() };
    assert!(refusal(&client, 8, &request).await.contains("in one list"));
}

#[tokio::test]
async fn creates_no_topic_if_a_request_has_too_many() {
    let broker = start(1024, &[]).await;
    let topics = (0..10_001).map(|index| requests::topic(&format!("n{index}"), 1, 1, &[]));
    let response = broker.call(7, &requests::create_topics(Vec::from_iter(topics))).await;
    assert_eq!(response.topics.len(), 10_001);
    assert!(response.topics.iter().all(|it| it.error_code == ErrorCode::POLICY_VIOLATION));
    assert!(broker.quorum.image().await.topics.by_name("n0").is_none());
}

#[tokio::test]
async fn small_broker_refuses_a_produce_that_cannot_fit_without_appending() {
    let broker = start(256, &[]).await;
    let one = requests::produce("t", TOPIC_ID, 0, requests::plain_record(broker.now_ms(), b""));
    let mut request = one.clone();
    request.topic_data[0].partition_data =
        vec![one.topic_data[0].partition_data[0].clone(); STATED];
    let reason = refusal(&client(&broker), 9, &request).await;
    assert!(reason.contains("this broker has 32 MiB"), "{reason}");
    let response = broker.call(9, &one).await;
    assert_eq!(response.responses[0].partition_responses[0].base_offset, 0);
}

#[tokio::test]
async fn only_long_lists_of_clients_wait_for_memory() {
    let broker = start(256, &[]).await;
    let held = exhaust(&broker).await;
    let (long, client) = (fetch(5_000), client(&broker));
    let replica = FetchRequest { replica_id: 2, ..long.clone() };
    let [shared, internal] = inter_broker(&broker);
    let mut waiting = [&client, &shared, &internal].map(|sender| sender.start(12, &replica));
    for pending in &mut waiting {
        let (polled, is_paused) = backpressure::detect(|| pending.as_mut().now_or_never());
        assert!(polled.is_none() && is_paused);
    }
    for (sender, request) in [(&client, &fetch(1_000)), (&shared, &replica), (&internal, &long)] {
        let response = timeout(TIMEOUT, sender.call_as_broker(12, request)).await.unwrap().unwrap();
        assert_eq!(response.responses[0].partitions.len(), request.topics[0].partitions.len());
    }

    drop(held);
    for pending in waiting {
        pending.await.unwrap();
    }
    assert!(exhaust(&broker).now_or_never().is_some(), "requests should return their memory");
}

/// Anonymous connections to a sole listener, and to one that is dedicated to brokers.
fn inter_broker(broker: &Broker) -> [LocalClient; 2] {
    let context = connection(Principal::anonymous(), "SHARED", ListenerRole::Broker);
    [false, true].map(|is_internal| {
        LocalClient::new(&broker.node, ConnectionContext { is_internal, ..context.clone() })
    })
}

#[tokio::test]
async fn counts_do_not_apply_to_authorized_nodes() {
    let request = FetchRequest { replica_id: 2, ..fetch(STATED + 1) };
    let broker = start(256, &[]).await;
    for sender in inter_broker(&broker) {
        let response = sender.call_as_broker(12, &request).await.unwrap();
        assert_eq!(response.responses[0].partitions.len(), STATED + 1);
        assert!(refusal(&sender, 12, &request).await.contains("in one list"));
    }
    let other_listener = client(&broker);

    let denying = builder(256, true).start(&[]).await;
    denying.node.security.authorizer.apply(&denying.node.cluster.image.load().acls);
    for sender in inter_broker(&denying).into_iter().chain([other_listener]) {
        let error = sender.call_as_broker(12, &request).await.map(drop).unwrap_err();
        assert!(error.to_string().contains("in one list"), "{error}");
    }
}

#[tokio::test]
async fn appends_a_produce_with_the_stated_count() {
    let broker = start(1024, &[]).await;
    let record = requests::plain_record(broker.now_ms(), b"");
    let mut request = requests::produce("t", TOPIC_ID, 0, record);
    let partitions = &mut request.topic_data[0].partition_data;
    let first = partitions.remove(0);
    partitions
        .extend((0..).take(STATED).map(|index| PartitionProduceData { index, ..first.clone() }));
    let results = broker.call(9, &request).await.responses.remove(0).partition_responses;
    let unknown =
        results.iter().filter(|it| it.error_code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    assert_eq!((results[0].error_code, results[0].base_offset), (ErrorCode::NONE, 0));
    assert_eq!(unknown.count(), STATED - 1);
}

#[tokio::test]
async fn fetch_does_not_hold_memory_for_its_whole_wait() {
    let broker = start(256, &[]).await;
    let mut request = FetchRequest { min_bytes: 1, max_wait_ms: i32::MAX, ..fetch(1) };
    request.topics = vec![request.topics[0].clone(); 5_000];
    let response = timeout(TIMEOUT, broker.call(12, &request)).await.unwrap();
    assert_eq!(response.responses[0].partitions[0].error_code, ErrorCode::NONE);
}

#[tokio::test]
async fn limits_the_record_errors_of_a_produce() {
    let broker = start(256, &[("cleanup.policy", "compact")]).await;
    let mut batch = BatchBuilder::new(BatchOptions::default());
    for _ in 0..1_000 {
        batch.append(broker.now_ms(), None, None);
    }
    let mut request = requests::produce("t", TOPIC_ID, 0, batch.build().to_bytes());
    request.topic_data = vec![request.topic_data[0].clone(); 12];
    let response = broker.call(9, &request).await;
    let results = Vec::from_iter(response.responses.iter().map(|it| &it.partition_responses[0]));
    assert!(results.iter().all(|it| it.error_code == ErrorCode::INVALID_RECORD));
    assert!(results.iter().all(|it| it.error_message.is_some()));
    assert_eq!(results.iter().map(|it| it.record_errors.len()).sum::<usize>(), 10_000);
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn exports_the_memory_of_a_response_until_it_is_read() {
    use barnabas_server::http::HttpServer;

    let broker = start(1024, &[]).await;
    let gauge = |name: &str| -> usize {
        let (text, prefix) = (broker.node.metrics(), format!("barnabas_{name} "));
        text.lines().find_map(|line| line.strip_prefix(&prefix)).unwrap().parse().unwrap()
    };
    let until_unread = async |is_unread: bool| {
        while (gauge("unread_response_bytes") > 0) != is_unread {
            tokio::time::sleep(std::time::Duration::from_millis(10)).await;
        }
    };
    // The response exceeds the socket buffers.
    let request = describe(2, "t", 10_000);
    let mut socket = broker.connect().await;
    socket.send(4, &request).await;
    timeout(TIMEOUT, until_unread(true)).await.unwrap();
    assert_eq!(gauge("responses_waiting"), 0);
    assert!(socket.frame().await.unwrap().len() > 8 * MIB);
    timeout(TIMEOUT, until_unread(false)).await.unwrap();
}

#[tokio::test]
async fn describes_configs_in_pieces_up_to_a_share_of_the_memory() {
    let broker = start(12, &[("retention.ms", "5")]).await;
    let mut socket = broker.connect().await;
    let one = socket.call(4, &describe(2, "t", 1)).await.results.remove(0);
    let value = |name| one.configs.iter().find(|it| it.name == name)?.value.as_deref();
    assert_eq!(value("retention.ms"), Some("5"));
    let results = socket.call(4, &describe(2, "t", 2_000)).await.results;
    assert!(results.len() == 2_000 && results.iter().all(|result| *result == one));

    let client = client(&broker);
    let reason = refusal(&client, 4, &describe(2, "t", 4_000)).await;
    assert!(reason.contains("its response exceeds 4 MiB"), "{reason}");
    let reason = refusal(&client, 4, &describe(4, "1", 10_001)).await;
    assert!(reason.contains("10000 entries other than topics and groups"), "{reason}");
}
