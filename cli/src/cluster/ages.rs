//! How old the first records are that nobody has read.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_records::Batches;
use barnabas_wire::api::FetchRequest;
use barnabas_wire::api::fetch::{FetchPartition, FetchTopic, PartitionData};
use barnabas_wire::{Records, VersionRange};
use futures::future::join_all;
use tokio::time::{Instant, timeout};

use super::{Cluster, EARLIEST, Isolation, Partition};
use crate::error::Result;

/// How long a leader may take to return all ages.
const AGES_MAX: Duration = Duration::from_secs(3);
/// Later versions name topics by their ids.
const VERSIONS: VersionRange = VersionRange { min: 4, max: 12 };
/// Partitions in a request.
const AT_ONCE: usize = 100;
/// The default `batch.size` of Java producers. Brokers send a larger batch only for the first
/// partition that has records, so the others are asked for again.
const PARTITION_MAX: i32 = 16 << 10;
const RESPONSE_MAX: i32 = 2 << 20;
/// How long a broker may wait for records, ms. Those in remote storage take a moment.
const WAIT_MS: i32 = 500;
/// Largest batch after decompression, bytes.
const BATCH_MAX: usize = 64 << 20;

/// An offset or an age for each partition.
type Numbers = BTreeMap<Partition, i64>;

/// What an answer shows about the first record of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum First {
    /// Its age, s; 0 if there is none up to the end.
    Age(i64),
    /// It has this offset or a later one: up to there are markers of transactions, or nothing. The
    /// offset that was asked for means that the answer had no room.
    From(i64),
}

impl Cluster {
    /// The ages of the first records from these offsets on, s, as far as the leaders return them.
    /// Those that are too slow are not waited for again: `slow` has their ids.
    pub(crate) async fn ages(
        &self,
        unread: Numbers,
        slow: &mut BTreeSet<i32>,
        now_ms: i64,
    ) -> Numbers {
        let mut ages = Numbers::new();
        if unread.is_empty() {
            return ages;
        }
        let leaders = timeout(AGES_MAX, self.by_leader(unread)).await;
        let Ok(Ok(mut leaders)) = leaders else { return ages };
        leaders.retain(|leader, _| !slow.contains(&leader.id));
        let answers = leaders.into_iter();
        let answers = answers.map(|(leader, unread)| self.ages_at_leader(leader, unread, now_ms));
        for (found, late) in join_all(answers).await {
            ages.extend(found);
            slow.extend(late);
        }
        ages
    }

    /// The offsets by leader. Where retention has deleted records, the first one that is left
    /// counts.
    async fn by_leader(&self, mut unread: Numbers) -> Result<BTreeMap<PeerAddress, Numbers>> {
        let topics: BTreeSet<&String> = unread.keys().map(|(topic, _)| topic).collect();
        let topics: Vec<String> = topics.into_iter().cloned().collect();
        let metadata = self.metadata(Some(&topics)).await?;
        unread.retain(|(topic, index), _| metadata.leader(topic, *index).is_ok());
        let wanted = unread.keys().map(|partition| (partition.clone(), EARLIEST)).collect();
        let starts = self.offsets(&metadata, &wanted, Isolation::Uncommitted).await?;
        let mut leaders: BTreeMap<PeerAddress, Numbers> = BTreeMap::new();
        for (partition, from) in unread {
            let leader = metadata.leader(&partition.0, partition.1)?.clone();
            let from = starts.get(&partition).map_or(from, |start| from.max(*start));
            leaders.entry(leader).or_default().insert(partition, from);
        }
        Ok(leaders)
    }

    /// Asks a leader until it has returned all ages, or an answer makes no progress. Also returns
    /// the leader's id if it did not answer in time.
    async fn ages_at_leader(
        &self,
        leader: PeerAddress,
        mut unread: Numbers,
        now_ms: i64,
    ) -> (Numbers, Option<i32>) {
        let deadline = Instant::now() + AGES_MAX;
        let mut ages = Numbers::new();
        let mut has_advanced = true;
        while has_advanced && !unread.is_empty() {
            // With a limit of its own, a request that is late does not hold up the next ones.
            let left = deadline.duration_since(Instant::now());
            let answer = self.send_with_timeout(&leader, VERSIONS, request(&unread), left);
            let Ok(Ok(answer)) = tokio::time::timeout_at(deadline, answer).await else {
                return (ages, Some(leader.id));
            };
            has_advanced = false;
            for topic in answer.responses {
                for data in topic.partitions {
                    let partition = (topic.topic.clone(), data.partition_index);
                    let Some(from) = unread.remove(&partition) else { continue };
                    let first = first(&data, from, now_ms);
                    has_advanced |= first != Some(First::From(from));
                    match first {
                        Some(First::Age(age)) => ages.insert(partition, age),
                        Some(First::From(next)) => unread.insert(partition, next),
                        None => None,
                    };
                }
            }
        }
        (ages, None)
    }
}

fn request(unread: &Numbers) -> FetchRequest {
    let mut topics: BTreeMap<&str, Vec<FetchPartition>> = BTreeMap::new();
    for ((topic, partition), from) in unread.iter().take(AT_ONCE) {
        topics.entry(topic).or_default().push(FetchPartition {
            partition: *partition,
            fetch_offset: *from,
            partition_max_bytes: PARTITION_MAX,
            ..FetchPartition::default()
        });
    }
    let topic = |(topic, partitions): (&str, _)| FetchTopic {
        topic: topic.to_owned(),
        partitions,
        ..FetchTopic::default()
    };
    FetchRequest {
        max_wait_ms: WAIT_MS,
        min_bytes: 1,
        max_bytes: RESPONSE_MAX,
        isolation_level: Isolation::Uncommitted.code(),
        topics: topics.into_iter().map(topic).collect(),
        ..FetchRequest::default()
    }
}

/// Looks for the first record from an offset on. None if the answer is a refusal, or the record has
/// no time or cannot be read.
fn first(data: &PartitionData, from: i64, now_ms: i64) -> Option<First> {
    if !data.error_code.is_none() {
        return None;
    }
    let mut next = from;
    let batches = data.records.as_ref().and_then(Records::bytes).cloned();
    for batch in Batches::new(batches.unwrap_or_default()) {
        let batch = batch.ok()?;
        if !batch.header.is_control() {
            batch.verify().ok()?;
            let records = batch.decompress(BATCH_MAX).ok()?;
            for record in batch.records(&records) {
                let record = record.ok()?;
                if record.offset >= from {
                    let age_ms = now_ms.saturating_sub(record.timestamp).max(0);
                    return (record.timestamp >= 0).then_some(First::Age(age_ms / 1000));
                }
            }
        }
        next = next.max(batch.header.next_offset());
    }
    Some(if next < data.high_watermark { First::From(next) } else { First::Age(0) })
}

#[cfg(test)]
mod tests {
    use std::future::pending;
    use std::io;
    use std::sync::Arc;

    use barnabas_records::{BatchBuilder, BatchOptions, Codec};
    use barnabas_runtime::network::{Dialer, PeerStream};
    use barnabas_wire::api::api_versions::ApiVersion;
    use barnabas_wire::api::fetch::FetchableTopicResponse;
    use barnabas_wire::api::list_offsets::{
        ListOffsetsPartitionResponse, ListOffsetsTopicResponse,
    };
    use barnabas_wire::api::{ApiVersionsResponse, FetchResponse, ListOffsetsResponse};
    use barnabas_wire::{ApiKey, Decoder, ErrorCode, Message, RequestHeader, encode_response};
    use futures::future::BoxFuture;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

    use super::super::tests::response;
    use super::*;

    /// The first offset that is left.
    const START: i64 = 5;
    const END: i64 = 9;
    const NOW_MS: i64 = 100_000;

    /// What a broker sends of a partition that ends at [`END`]: records with these timestamps from
    /// [`START`] on.
    fn sent(options: BatchOptions, timestamps: &[i64]) -> PartitionData {
        let mut batch = BatchBuilder::new(BatchOptions { base_offset: START, ..options });
        for timestamp in timestamps {
            batch.append(*timestamp, None, Some(b"value"));
        }
        let records = Some(Records::Inline(batch.build().to_bytes()));
        PartitionData { high_watermark: END, records, ..PartitionData::default() }
    }

    #[test]
    fn the_record_at_the_offset_counts_and_not_its_batch() {
        for codec in [Codec::None, Codec::Gzip] {
            let options = BatchOptions { codec, ..BatchOptions::default() };
            let data = sent(options, &[10_000, 70_500, 90_000]);
            assert_eq!(first(&data, START + 1, NOW_MS), Some(First::Age(29)), "{codec:?}");
        }
    }

    #[test]
    fn a_clock_that_is_ahead_makes_no_negative_age() {
        let data = sent(BatchOptions::default(), &[NOW_MS + 5_000]);
        assert_eq!(first(&data, START, NOW_MS), Some(First::Age(0)));
    }

    #[test]
    fn markers_of_transactions_are_nothing_to_read() {
        let options = BatchOptions { control: true, ..BatchOptions::default() };
        let mut data = sent(options, &[10_000]);
        assert_eq!(first(&data, START, NOW_MS), Some(First::From(START + 1)));
        data.high_watermark = START + 1;
        assert_eq!(first(&data, START, NOW_MS), Some(First::Age(0)));
    }

    #[test]
    fn refusals_and_records_without_a_time_have_no_age() {
        let error_code = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
        let refused = PartitionData { error_code, ..PartitionData::default() };
        assert_eq!(first(&refused, START, NOW_MS), None);
        assert_eq!(first(&sent(BatchOptions::default(), &[-1]), START, NOW_MS), None);
    }

    /// The brokers 1 and 2, of which the second one does not answer a Fetch.
    #[derive(Debug)]
    struct Brokers;

    impl Dialer for Brokers {
        fn dial(&self, host: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
            let (near, far) = duplex(1 << 16);
            tokio::spawn(serve(far, host == "b2"));
            Box::pin(async move { Ok(Box::new(near) as Box<dyn PeerStream>) })
        }
    }

    async fn serve(mut stream: DuplexStream, hangs: bool) {
        while let Ok(size) = stream.read_u32().await {
            let mut frame = vec![0; usize::try_from(size).unwrap()];
            stream.read_exact(&mut frame).await.unwrap();
            let mut body = Decoder::new(frame.into());
            let header = RequestHeader::decode(&mut body).unwrap();
            let (key, version, id) = (header.api_key, header.api_version, header.correlation_id);
            let answer = match key {
                ApiKey::ApiVersions => encode_response(key, version, id, &versions()),
                ApiKey::Metadata => encode_response(key, version, id, &response(&[1, 2, 1])),
                ApiKey::ListOffsets => encode_response(key, version, id, &starts()),
                _ if hangs => pending().await,
                _ => {
                    let request = FetchRequest::decode(&mut body, version).unwrap();
                    encode_response(key, version, id, &fetched(&request))
                }
            };
            stream.write_all(&answer.unwrap().bytes).await.unwrap();
        }
    }

    fn versions() -> ApiVersionsResponse {
        let api = |api_key, max_version| ApiVersion { api_key, min_version: 1, max_version };
        let api_keys = vec![api(1, 12), api(2, 7), api(3, 12)];
        ApiVersionsResponse { api_keys, ..ApiVersionsResponse::default() }
    }

    fn starts() -> ListOffsetsResponse {
        let partition = |partition_index| ListOffsetsPartitionResponse {
            partition_index,
            offset: START,
            ..ListOffsetsPartitionResponse::default()
        };
        let partitions = (0..3).map(partition).collect();
        let topic = ListOffsetsTopicResponse { name: "t".to_owned(), partitions };
        ListOffsetsResponse { topics: vec![topic], ..ListOffsetsResponse::default() }
    }

    /// Only the batch of the first partition has room. Before [`START`], there is nothing.
    fn fetched(request: &FetchRequest) -> FetchResponse {
        let asked = request.topics[0].partitions.iter().enumerate();
        let partitions = asked.map(|(place, asked)| {
            let mut data = sent(BatchOptions::default(), &[NOW_MS - 8_000]);
            data.partition_index = asked.partition;
            if asked.fetch_offset < START {
                data.error_code = ErrorCode::OFFSET_OUT_OF_RANGE;
            }
            if place > 0 {
                data.records = None;
            }
            data
        });
        let (topic, partitions) = ("t".to_owned(), partitions.collect());
        let topic =
            FetchableTopicResponse { topic, partitions, ..FetchableTopicResponse::default() };
        FetchResponse { responses: vec![topic], ..FetchResponse::default() }
    }

    #[tokio::test(start_paused = true)]
    async fn a_leader_that_hangs_is_waited_for_once_and_hides_no_other() {
        let cluster = Cluster::plaintext(Arc::new(Brokers), &["b1:9092".to_owned()]).unwrap();
        let unread: Numbers = (0..3).map(|index| (("t".to_owned(), index), 2)).collect();
        let expected = Numbers::from([(("t".to_owned(), 0), 8), (("t".to_owned(), 2), 8)]);
        let mut slow = BTreeSet::new();
        assert_eq!(cluster.ages(unread.clone(), &mut slow, NOW_MS).await, expected);
        let begun = Instant::now();
        assert_eq!(cluster.ages(unread, &mut slow, NOW_MS).await, expected);
        assert!(begun.elapsed() < AGES_MAX, "it was waited for again");
    }
}
