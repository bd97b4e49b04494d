//! Dead-letter queues (KIP-1191).

use barnabas_metadata::config::DEAD_LETTER_TOPIC;
use barnabas_partitions::{PartitionKey, ReadKind, ReadParams};
use barnabas_records::Batches;
use barnabas_server::access::{Operation, ResourceType};
use barnabas_wire::api::delete_records::DeleteRecordsRequest;

use super::*;
use crate::support::{Offloader, poll};

const GROUP_RESOURCE: i8 = 32;
const REJECT: i8 = 3;
const DLQ: &str = "dlq.t";
const DLQ_ID: Uuid = Uuid([21; 16]);
const ENABLE: &str = "errors.deadletterqueue.group.enable";
const WRITTEN: &str = "recordcount";
const FAILED: &str = "failedproducerequests";

/// Creates a dead-letter topic and a source with three records, which member `a` acquires.
async fn prepare(broker: Broker, feature_level: i16) -> Broker {
    let mut metadata = records::topic(SHARE_STATE_TOPIC, STATE_ID, 3, &[NODE]);
    metadata.extend(records::topic(DLQ, DLQ_ID, 1, &[NODE]));
    metadata.push(FeatureLevelRecord { name: "share.version".to_owned(), feature_level }.into());
    for (id, operation) in (10..).zip([Operation::Read, Operation::Write, Operation::AlterConfigs])
    {
        metadata.push(records::grant(id, operation, ResourceType::Topic, TOPIC).into());
        metadata.push(records::grant(id + 10, operation, ResourceType::Group, GROUP).into());
    }
    metadata.push(
        records::grant(3, Operation::ClusterAction, ResourceType::Cluster, "kafka-cluster").into(),
    );
    broker.commit(&metadata).await;
    set_topic(&broker, ENABLE, "true").await;
    set_group(&broker, DEAD_LETTER_TOPIC, DLQ).await;
    set_group(&broker, "errors.deadletterqueue.copy.record.enable", "true").await;
    initialize(&broker, 1, 0).await;
    produce(&broker, 3).await;
    assert_eq!(acquired(&fetch(&broker, "a", 0, &[]).await), [(0, 2, 1)]);
    broker
}

async fn set(broker: &Broker, resource: ConfigResource, name: &str, value: &str) {
    broker.commit(&[records::config(resource, name, value)]).await;
}

async fn set_topic(broker: &Broker, name: &str, value: &str) {
    set(broker, ConfigResource::topic(DLQ), name, value).await;
}

/// Rejects offsets 0 and 1, and acquires offset 2 again.
async fn reject(broker: &Broker) {
    let next = fetch(broker, "a", 1, &[(0, 1, REJECT), (2, 2, RELEASE)]).await;
    assert_eq!(acquired(&next), [(2, 2, 2)]);
}

fn counter(broker: &Broker, name: &str) -> u64 {
    let series =
        format!("kafka_server_sharegroupmetrics_deadletterqueue{name}_total{{group=\"{GROUP}\"}} ");
    let metrics = broker.node.metrics();
    metrics.lines().find_map(|line| line.strip_prefix(&series)?.parse().ok()).unwrap_or(0)
}

async fn until(what: &str, holds: impl Fn() -> bool) {
    poll(Duration::from_secs(30), what, async || holds().then_some(())).await;
}

async fn await_failure(broker: &Broker) {
    let before = counter(broker, FAILED);
    until("a failed write", || counter(broker, FAILED) > before).await;
    assert_eq!(counter(broker, WRITTEN), 0);
}

async fn leave_and_await_eviction(broker: &Broker) {
    leave(broker, "a").await;
    until("eviction", || broker.node.coordinators.share_partitions.is_empty()).await;
}

/// Waits for `count` dead letters. Returns the header values and the value of each.
async fn dead_letters(broker: &Broker, count: u64) -> Vec<String> {
    until("dead letters", || counter(broker, WRITTEN) == count).await;
    let key = PartitionKey { topic: DLQ_ID, partition: 0 };
    let read = broker.node.replicas.partitions.get(&key).unwrap().read(&ReadParams {
        offset: 0,
        max_bytes: 1 << 20,
        min_one: true,
        kind: ReadKind::Uncommitted,
        leader_only: true,
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
    });
    let mut letters = Vec::new();
    for batch in Batches::new(read.unwrap().range.unwrap().read().unwrap()).map(Result::unwrap) {
        for record in batch.records(&batch.payload()).map(Result::unwrap) {
            let parts = record.headers().filter_map(|header| header.value).chain(record.value);
            letters.push(parts.map(String::from_utf8_lossy).collect::<Vec<_>>().join(" "));
        }
    }
    letters
}

fn rejected(offset: i64, suffix: &str) -> String {
    format!("t 0 {offset} {GROUP} 1 Offset rejected by client.{suffix}")
}

#[tokio::test]
async fn writes_rejected_and_exhausted_records() {
    let broker = prepare(broker::start().await, 2).await;
    set_group(&broker, "share.delivery.count.limit", "2").await;
    reject(&broker).await;
    leave_and_await_eviction(&broker).await;
    let exhausted = format!("t 0 2 {GROUP} 2 Offset delivery count exceeded the threshold. value");
    assert_eq!(
        dead_letters(&broker, 3).await,
        [rejected(0, " value"), rejected(1, " value"), exhausted]
    );
}

#[tokio::test]
async fn writes_nothing_at_share_version_1() {
    let broker = prepare(broker::start().await, 1).await;
    reject(&broker).await;
    leave_and_await_eviction(&broker).await;
    assert_eq!(counter(&broker, "totalproducerequests"), 0);
}

#[tokio::test]
async fn pending_letters_survive_restart_and_deletion_of_source() {
    let broker = prepare(broker::start().await, 2).await;
    set_topic(&broker, ENABLE, "false").await;
    reject(&broker).await;
    await_failure(&broker).await;
    let broker = broker.crash_and_restart().await;
    broker.call(newest::<DeleteRecordsRequest>(), &requests::delete_records(TOPIC, 1)).await;
    assert_eq!(acquired(&fetch(&broker, "b", 0, &[]).await), [(2, 2, 2)]);
    set_topic(&broker, ENABLE, "true").await;
    assert_eq!(dead_letters(&broker, 2).await, [rejected(0, ""), rejected(1, " value")]);
}

#[tokio::test]
async fn resumes_pending_letters_after_fetch_that_does_not_wait() {
    let broker = prepare(broker::start().await, 2).await;
    set_topic(&broker, ENABLE, "false").await;
    reject(&broker).await;
    await_failure(&broker).await;
    let broker = broker.crash_and_restart().await;
    set_topic(&broker, ENABLE, "true").await;
    let brief = ShareFetchRequest { max_wait_ms: 0, ..request("b", 0, &[]) };
    broker.call(newest::<ShareFetchRequest>(), &brief).await;
    assert_eq!(dead_letters(&broker, 2).await, [rejected(0, " value"), rejected(1, " value")]);
}

#[tokio::test]
async fn expired_lock_writes_letter_without_further_request() {
    let broker = broker::start().await;
    set_group(&broker, "share.record.lock.duration.ms", "100").await;
    set_group(&broker, "share.delivery.count.limit", "2").await;
    let broker = prepare(broker, 2).await;
    assert_eq!(acquired(&fetch(&broker, "b", 0, &[]).await), [(0, 2, 2)]);
    assert_eq!(dead_letters(&broker, 3).await.len(), 3);
}

#[tokio::test]
async fn oversized_records_get_only_headers() {
    let broker = prepare(broker::start().await, 2).await;
    set_topic(&broker, "max.message.bytes", &(250 + GROUP.len()).to_string()).await;
    reject(&broker).await;
    assert_eq!(dead_letters(&broker, 2).await, [rejected(0, ""), rejected(1, "")]);
    let uncopied = format!("barnabas_dead_letters_uncopied_total{{group=\"{GROUP}\"}} 2");
    assert!(broker.node.metrics().contains(&uncopied));
}

#[tokio::test]
async fn waits_for_write_acl_and_valid_prefix() {
    let broker = prepare(broker::with_acls().await, 2).await;
    reject(&broker).await;
    leave(&broker, "a").await;
    await_failure(&broker).await;
    let prefix = "errors.deadletterqueue.topic.name.prefix";
    set(&broker, ConfigResource::default_broker(), prefix, "other.").await;
    broker.commit(&[records::grant(4, Operation::Write, ResourceType::Topic, DLQ).into()]).await;
    await_failure(&broker).await;
    set(&broker, ConfigResource::default_broker(), prefix, "").await;
    assert_eq!(dead_letters(&broker, 2).await.len(), 2);
}

#[tokio::test]
async fn new_leader_redelivers_records_of_unauthorized_holder() {
    let broker = prepare(broker::with_acls().await, 2).await;
    reject(&broker).await;
    await_failure(&broker).await;
    // The restarted broker enforces no ACLs, so the next member may write dead letters.
    let broker = broker.crash_and_restart().await;
    assert_eq!(acquired(&fetch(&broker, "b", 0, &[]).await), [(0, 2, 2)]);
    assert_eq!(counter(&broker, WRITTEN), 0);
}

#[tokio::test]
async fn creates_topic_only_with_create_acl() {
    let (broker, topic) = (prepare(broker::with_acls().await, 2).await, "dlq.new");
    let grant =
        |id, operation| vec![records::grant(id, operation, ResourceType::Topic, topic).into()];
    let creates = "errors.deadletterqueue.auto.create.topics.enable";
    set(&broker, ConfigResource::default_broker(), creates, "true").await;
    set_group(&broker, DEAD_LETTER_TOPIC, topic).await;
    broker.commit(&grant(4, Operation::Write)).await;
    reject(&broker).await;
    await_failure(&broker).await;
    let exists = || broker.node.cluster.image.load().topics.by_name(topic).is_some();
    assert!(!exists());
    broker.commit(&grant(5, Operation::Create)).await;
    until("the topic", exists).await;
}

#[tokio::test]
async fn offset_reset_or_disabled_queue_ends_retries() {
    for is_reset in [true, false] {
        let broker = prepare(broker::start().await, 2).await;
        set_group(&broker, DEAD_LETTER_TOPIC, "dlq.missing").await;
        reject(&broker).await;
        leave(&broker, "a").await;
        await_failure(&broker).await;
        let shares = &broker.node.coordinators.share_partitions;
        assert!(!shares.is_empty());
        if is_reset {
            initialize(&broker, 2, 0).await;
        } else {
            set_group(&broker, DEAD_LETTER_TOPIC, "").await;
        }
        until("eviction", || shares.is_empty()).await;
    }
}

#[tokio::test]
async fn choosing_topic_requires_write_acl_and_legal_name() {
    let broker = prepare(broker::with_acls().await, 2).await;
    let (allowed, denied) = (ErrorCode::NONE, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    let illegal = ("dlq.a b", ErrorCode::INVALID_CONFIG);
    let grant = records::grant(4, Operation::Write, ResourceType::Topic, illegal.0);
    broker.commit(&[grant.into()]).await;
    for (topic, expected) in
        [(DLQ, allowed), (TOPIC, allowed), (DLQ, denied), illegal, ("", allowed)]
    {
        let request = requests::set_config(GROUP_RESOURCE, GROUP, DEAD_LETTER_TOPIC, topic);
        assert_eq!(broker.call(1, &request).await.responses[0].error_code, expected, "{topic}");
    }
}

#[tokio::test]
async fn delivers_and_copies_remote_records_even_without_space_for_cache() {
    let broker = prepare(broker::start().await, 2).await;
    let store = Offloader::attach(&broker.node, 1 << 20, &[]).await;
    let source = PartitionKey { topic: TOPIC_ID, partition: 0 };
    store.offload(&broker.node.replicas.partitions.get(&source).unwrap()).await;
    broker.disk.limit_capacity(32 << 20);
    reject(&broker).await;
    assert_eq!(dead_letters(&broker, 2).await, [rejected(0, " value"), rejected(1, " value")]);
}
