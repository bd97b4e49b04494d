//! DescribeTopicPartitions and Metadata.

use barnabas_net::ListenerRole;
use barnabas_wire::api::MetadataRequest;
use barnabas_wire::api::describe_topic_partitions::{
    DescribeTopicPartitionsRequest, RequestCursor, TopicRequest,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::server::{self, TOPIC};
use crate::support::records;

#[tokio::test]
async fn distinguishes_invalid_from_unknown_topic() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    let topic = |name: &str| TopicRequest { name: name.to_owned() };
    let topics = vec![topic("a b"), topic("missing")];
    let request = DescribeTopicPartitionsRequest {
        topics,
        response_partition_limit: 10,
        ..DescribeTopicPartitionsRequest::default()
    };
    let response = client.call(0, &request).await;
    let codes: Vec<ErrorCode> = response.topics.iter().map(|topic| topic.error_code).collect();
    let expected = [ErrorCode::INVALID_TOPIC_EXCEPTION, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION];
    assert_eq!(codes, expected);
}

/// Reads all pages. Returns the topic names and partition counts on each page.
async fn pages(names: &[&str], response_partition_limit: i32) -> Vec<Vec<(String, usize)>> {
    let server = server::start(3, &[]).await;
    let mut client = server.connect().await;
    let topics = names.iter().map(|name| TopicRequest { name: (*name).to_owned() }).collect();
    let mut request =
        DescribeTopicPartitionsRequest { topics, response_partition_limit, cursor: None };
    let mut pages = Vec::new();
    loop {
        let response = client.call(0, &request).await;
        let page = response.topics.into_iter();
        let page = page.map(|topic| (topic.name.unwrap_or_default(), topic.partitions.len()));
        pages.push(page.collect());
        let Some(next) = response.next_cursor else { return pages };
        let (topic_name, partition_index) = (next.topic_name, next.partition_index);
        request.cursor = Some(RequestCursor { topic_name, partition_index });
    }
}

#[tokio::test]
async fn unknown_topics_count_toward_page_limit() {
    let entry = |name: &str, partitions| (name.to_owned(), partitions);
    let found = pages(&["c", "a", "b", TOPIC], 2).await;
    let expected = [
        vec![entry("a", 0), entry("b", 0)],
        vec![entry("c", 0), entry(TOPIC, 1)],
        vec![entry(TOPIC, 2)],
    ];
    assert_eq!(found, expected);
    // Without names, all topics.
    assert_eq!(pages(&[], 2).await, [vec![entry(TOPIC, 2)], vec![entry(TOPIC, 1)]]);
}

#[tokio::test]
async fn large_metadata_response_is_built_in_the_cpu_pool() {
    let broker = server::start(1, &[]).await;
    let wide = records::topic("wide", Uuid([3; 16]), 3_000, &[7]);
    broker.commit(&Vec::from_iter(wide)).await;
    let mut permits = Vec::new();
    for user in 0..=barnabas_runtime::machine::cores() {
        permits.push(broker.node.cpu.permit(user.to_string().as_str().into()).await.unwrap());
    }
    let client = broker.local("PLAINTEXT", ListenerRole::Broker);
    let all = MetadataRequest { topics: None, ..Default::default() };
    let mut listing = std::pin::pin!(client.call(12, &all));
    assert!(futures::poll!(&mut listing).is_pending());
    let none = MetadataRequest { topics: Some(Vec::new()), ..all.clone() };
    assert_eq!(client.call(12, &none).await.topics, []);
    drop(permits);
    assert!(listing.await.topics.iter().any(|topic| topic.partitions.len() == 3_000));
}
