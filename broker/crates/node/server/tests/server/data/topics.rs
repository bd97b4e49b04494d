//! DescribeTopicPartitions.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_topic_partitions::{
    DescribeTopicPartitionsRequest, RequestCursor, TopicRequest,
};

use super::server::{self, TOPIC};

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
