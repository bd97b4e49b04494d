//! Consumer lag in seconds: the age of the oldest unconsumed record.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use barnabas_security::Operation;
use barnabas_wire::api::fetch::PartitionData;
use futures::future::join_all;
use tokio::time::{Instant, timeout};

use crate::PeerAddress;
use crate::cluster::error::Result;
use crate::cluster::{
    Client, EARLIEST, FetchOptions, FetchedBatches, Isolation, Metadata, Partition,
    metadata_request,
};

/// How long a leader may take to return all ages.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);
const PARTITIONS_PER_REQUEST: usize = 100;
/// The default `batch.size` of Java producers. Brokers exceed this limit only for the first
/// non-empty partition, so the other partitions are fetched again.
const PARTITION_MAX: i32 = 16 << 10;
const RESPONSE_MAX: i32 = 2 << 20;
/// Allows for reads from remote storage.
const WAIT: Duration = Duration::from_millis(500);

/// An offset or an age for each partition.
type PartitionValues = BTreeMap<Partition, i64>;

/// The result of searching a fetch response for a partition's first unconsumed record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FirstRecord {
    /// The record's age in seconds, or 0 if there is no record below the high watermark.
    Age(i64),
    /// Fetch again from this offset: earlier offsets hold no data records. Equals the requested
    /// offset if the batch did not fit in the response.
    From(i64),
}

impl Client {
    /// Returns the age in seconds of the first record at or after each offset, where available.
    /// Leaders that time out are added to `slow` and skipped in later calls. A batch that
    /// exceeds `batch_bytes_max` when decompressed has no age.
    pub async fn ages(
        &self,
        unread: BTreeMap<Partition, i64>,
        batch_bytes_max: usize,
        slow: &mut BTreeSet<i32>,
        now_ms: i64,
    ) -> BTreeMap<Partition, i64> {
        let mut ages = PartitionValues::new();
        if unread.is_empty() {
            return ages;
        }
        let leaders = timeout(LOOKUP_TIMEOUT, self.by_leader(unread)).await;
        let Ok(Ok(mut leaders)) = leaders else { return ages };
        leaders.retain(|leader, _| !slow.contains(&leader.id));
        let responses = leaders.into_iter();
        let responses = responses
            .map(|(leader, unread)| self.ages_at_leader(leader, unread, batch_bytes_max, now_ms));
        for (found, late) in join_all(responses).await {
            ages.extend(found);
            slow.extend(late);
        }
        ages
    }

    /// Groups the offsets by leader, clamping each to the log start offset.
    async fn by_leader(
        &self,
        mut unread: PartitionValues,
    ) -> Result<BTreeMap<PeerAddress, PartitionValues>> {
        let topics: BTreeSet<&String> = unread.keys().map(|(topic, _)| topic).collect();
        let topics: Vec<String> = topics.into_iter().cloned().collect();
        let mut request = metadata_request(Some(&topics));
        request.include_topic_authorized_operations = true;
        let metadata = Metadata::from(self.admin(request).await?);
        // Brokers audit every denied fetch.
        let may_read = |bits: i32| bits == i32::MIN || bits & (1 << Operation::Read.code()) != 0;
        unread.retain(|(topic, index), _| {
            metadata.leader(topic, *index).is_ok()
                && metadata.topic(topic).is_ok_and(|it| may_read(it.topic_authorized_operations))
        });
        let requested = unread.keys().map(|partition| (partition.clone(), EARLIEST)).collect();
        let starts = self.offsets(&metadata, &requested, Isolation::Uncommitted).await?;
        for (partition, from) in &mut unread {
            *from = starts.get(partition).map_or(*from, |start| *start.max(from));
        }
        let leaders = metadata.group_by_leader(&unread)?;
        Ok(leaders.into_iter().map(|(leader, offsets)| (leader.clone(), offsets)).collect())
    }

    /// Fetches from a leader until all ages are known or a response makes no progress. Also returns
    /// the leader's ID if it timed out.
    async fn ages_at_leader(
        &self,
        leader: PeerAddress,
        mut unread: PartitionValues,
        batch_bytes_max: usize,
        now_ms: i64,
    ) -> (PartitionValues, Option<i32>) {
        let deadline = Instant::now() + LOOKUP_TIMEOUT;
        let mut ages = PartitionValues::new();
        let mut isolation = Isolation::Committed;
        while !unread.is_empty() {
            let options = FetchOptions {
                wait: if isolation == Isolation::Committed { Duration::ZERO } else { WAIT },
                partition_bytes: PARTITION_MAX,
                // Keeps a slow request from blocking later requests.
                timeout: Some(deadline.duration_since(Instant::now())),
                ..FetchOptions::new(isolation, RESPONSE_MAX)
            };
            let response = self.fetch(&leader, first_positions(&unread), options);
            let Ok(Ok(response)) = tokio::time::timeout_at(deadline, response).await else {
                return (ages, Some(leader.id));
            };
            let mut has_advanced = false;
            for (partition, data) in response {
                let Some(from) = unread.remove(&partition) else { continue };
                let first_record = first_record(&data, from, batch_bytes_max, now_ms);
                has_advanced |= first_record != Some(FirstRecord::From(from));
                match first_record {
                    Some(FirstRecord::Age(age)) => ages.insert(partition, age),
                    Some(FirstRecord::From(next)) => unread.insert(partition, next),
                    None => None,
                };
            }
            match (has_advanced, isolation) {
                (true, _) => {}
                // The remaining offsets may be behind an open transaction.
                (false, Isolation::Committed) => isolation = Isolation::Uncommitted,
                (false, Isolation::Uncommitted) => break,
            }
        }
        (ages, None)
    }
}

fn first_positions(unread: &PartitionValues) -> Vec<(Partition, i64)> {
    unread.iter().take(PARTITIONS_PER_REQUEST).map(|(it, from)| (it.clone(), *from)).collect()
}

/// Finds the first record at or after `from`. Returns `None` on a partition error, or if the record
/// is corrupt or has no timestamp.
fn first_record(
    data: &PartitionData,
    from: i64,
    batch_bytes_max: usize,
    now_ms: i64,
) -> Option<FirstRecord> {
    if !data.error_code.is_none() {
        return None;
    }
    let mut next = from;
    for batch in FetchedBatches::new(data.clone(), batch_bytes_max) {
        let batch = batch.ok()?;
        for record in batch.records() {
            let record = record.ok()?;
            if record.offset >= from {
                let age_ms = now_ms.saturating_sub(record.timestamp).max(0);
                return (record.timestamp >= 0).then_some(FirstRecord::Age(age_ms / 1000));
            }
        }
        next = next.max(batch.next_offset());
    }
    Some(if next < data.high_watermark { FirstRecord::From(next) } else { FirstRecord::Age(0) })
}

#[cfg(test)]
mod tests {
    use std::future::pending;
    use std::io;
    use std::sync::Arc;

    use barnabas_records::{BatchBuilder, BatchOptions, Codec, ProducerFields};
    use barnabas_runtime::network::{Dialer, PeerStream};
    use barnabas_wire::api::api_versions::ApiVersion;
    use barnabas_wire::api::fetch::{AbortedTransaction, FetchableTopicResponse};
    use barnabas_wire::api::list_offsets::{
        ListOffsetsPartitionResponse, ListOffsetsTopicResponse,
    };
    use barnabas_wire::api::{
        ApiVersionsResponse, FetchRequest, FetchResponse, ListOffsetsResponse,
    };
    use barnabas_wire::{
        ApiKey, Decoder, ErrorCode, Message, Records, RequestHeader, encode_response,
    };
    use futures::future::BoxFuture;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

    use super::*;
    use crate::cluster::ClientConfig;
    use crate::cluster::metadata::tests::response as metadata_response;

    /// The log start offset.
    const START: i64 = 5;
    const END: i64 = 9;
    const BATCH_MAX: usize = 1 << 20;
    const NOW_MS: i64 = 100_000;

    /// Fetch data with high watermark [`END`] and one record per timestamp, from [`START`].
    fn partition_data(options: BatchOptions, timestamps: &[i64]) -> PartitionData {
        let mut batch = BatchBuilder::new(BatchOptions { base_offset: START, ..options });
        for timestamp in timestamps {
            batch.append(*timestamp, None, Some(b"value"));
        }
        let records = Some(Records::Inline(batch.build().to_bytes()));
        PartitionData { high_watermark: END, records, ..PartitionData::default() }
    }

    #[test]
    fn uses_record_timestamp_not_batch_timestamp() {
        for codec in [Codec::None, Codec::Gzip] {
            let options = BatchOptions { codec, ..BatchOptions::default() };
            let data = partition_data(options, &[10_000, 70_500, 90_000]);
            assert_eq!(
                first_record(&data, START + 1, BATCH_MAX, NOW_MS),
                Some(FirstRecord::Age(29)),
                "{codec:?}"
            );
        }
    }

    #[test]
    fn future_timestamp_has_age_zero() {
        let data = partition_data(BatchOptions::default(), &[NOW_MS + 5_000]);
        assert_eq!(first_record(&data, START, BATCH_MAX, NOW_MS), Some(FirstRecord::Age(0)));
    }

    #[test]
    fn skips_aborted_records() {
        let producer = ProducerFields { id: 1, epoch: 0, base_sequence: 0 };
        let options = BatchOptions { producer, transactional: true, ..BatchOptions::default() };
        let mut data = partition_data(options, &[10_000]);
        data.aborted_transactions =
            Some(vec![AbortedTransaction { producer_id: 1, first_offset: START }]);
        assert_eq!(
            first_record(&data, START, BATCH_MAX, NOW_MS),
            Some(FirstRecord::From(START + 1))
        );
    }

    #[test]
    fn skips_transaction_markers() {
        let options = BatchOptions { control: true, ..BatchOptions::default() };
        let mut data = partition_data(options, &[10_000]);
        assert_eq!(
            first_record(&data, START, BATCH_MAX, NOW_MS),
            Some(FirstRecord::From(START + 1))
        );
        data.high_watermark = START + 1;
        assert_eq!(first_record(&data, START, BATCH_MAX, NOW_MS), Some(FirstRecord::Age(0)));
    }

    #[test]
    fn errors_and_missing_timestamps_have_no_age() {
        let error_code = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
        let rejected = PartitionData { error_code, ..PartitionData::default() };
        assert_eq!(first_record(&rejected, START, BATCH_MAX, NOW_MS), None);
        assert_eq!(
            first_record(&partition_data(BatchOptions::default(), &[-1]), START, BATCH_MAX, NOW_MS),
            None
        );
    }

    /// Mock brokers 1 and 2. Broker 2 never responds to Fetch.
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
            let response = match key {
                ApiKey::ApiVersions => encode_response(key, version, id, &versions()),
                ApiKey::Metadata => {
                    encode_response(key, version, id, &metadata_response(&[1, 2, 1]))
                }
                ApiKey::ListOffsets => encode_response(key, version, id, &starts()),
                _ if hangs => pending().await,
                _ => {
                    let request = FetchRequest::decode(&mut body, version).unwrap();
                    encode_response(key, version, id, &fetched(&request))
                }
            };
            stream.write_all(&response.unwrap().bytes).await.unwrap();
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

    /// Returns records for the first partition only. Offsets below [`START`] are out of range.
    fn fetched(request: &FetchRequest) -> FetchResponse {
        let requested = request.topics[0].partitions.iter().enumerate();
        let partitions = requested.map(|(index, requested)| {
            let mut data = partition_data(BatchOptions::default(), &[NOW_MS - 8_000]);
            data.partition_index = requested.partition;
            if requested.fetch_offset < START {
                data.error_code = ErrorCode::OFFSET_OUT_OF_RANGE;
            }
            if index > 0 {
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
    async fn hung_leader_times_out_once_without_affecting_others() {
        let config = ClientConfig::new("test", vec![("b1".to_owned(), 9092)]);
        let cluster = Client::new(Arc::new(Brokers), config);
        let unread: PartitionValues = (0..3).map(|index| (("t".to_owned(), index), 2)).collect();
        let expected = PartitionValues::from([(("t".to_owned(), 0), 8), (("t".to_owned(), 2), 8)]);
        let mut slow = BTreeSet::new();
        assert_eq!(cluster.ages(unread.clone(), BATCH_MAX, &mut slow, NOW_MS).await, expected);
        let started = Instant::now();
        assert_eq!(cluster.ages(unread, BATCH_MAX, &mut slow, NOW_MS).await, expected);
        assert!(started.elapsed() < LOOKUP_TIMEOUT, "waited for the slow leader again");
    }
}
