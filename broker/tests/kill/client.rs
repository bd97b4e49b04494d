//! A minimal client that sends no implicit requests.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use barnabas_records::{BatchBuilder, BatchOptions, Batches, ProducerFields};
use barnabas_wire::api::create_topics::{CreatableTopic, CreateTopicsRequest};
use barnabas_wire::api::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use barnabas_wire::api::fetch::{FetchPartition, FetchRequest, FetchTopic};
use barnabas_wire::api::find_coordinator::FindCoordinatorRequest;
use barnabas_wire::api::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use barnabas_wire::api::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use barnabas_wire::api::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use barnabas_wire::{Decoder, ErrorCode, Message, Request, ResponseHeader, encode_request};
use bytes::Bytes;

const TIMEOUT: Duration = Duration::from_secs(30);
/// Values are padded to this size, so that segments roll in a short test.
const VALUE_BYTES: usize = 1_500;

pub(crate) struct Client {
    stream: TcpStream,
}

impl Client {
    pub(crate) fn connect(address: SocketAddr) -> Self {
        let stream = TcpStream::connect(address).unwrap();
        stream.set_nodelay(true).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        Self { stream }
    }

    pub(crate) fn call<R: Request>(
        &mut self,
        version: i16,
        request: &R,
    ) -> io::Result<R::Response> {
        let frame = encode_request(version, 1, Some("kill"), request).unwrap();
        self.stream.write_all(&frame.bytes)?;
        let mut size = [0; 4];
        self.stream.read_exact(&mut size)?;
        let mut frame = vec![0; usize::try_from(i32::from_be_bytes(size)).unwrap()];
        self.stream.read_exact(&mut frame)?;
        let mut decoder = Decoder::new(frame.into());
        ResponseHeader::decode(&mut decoder, R::KEY, version).unwrap();
        Ok(R::Response::decode(&mut decoder, version).unwrap())
    }

    pub(crate) fn create(&mut self, topics: &[String], partitions: i32) {
        let topic = |name: &String| CreatableTopic {
            name: name.clone(),
            num_partitions: partitions,
            replication_factor: 1,
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest {
            topics: topics.iter().map(topic).collect(),
            timeout_ms: 30_000,
            ..CreateTopicsRequest::default()
        };
        let response = self.call(5, &request).unwrap();
        assert!(response.topics.iter().all(|topic| topic.error_code == ErrorCode::NONE));
    }

    pub(crate) fn delete(&mut self, topic: &str) {
        let state = DeleteTopicState { name: Some(topic.into()), ..DeleteTopicState::default() };
        let request = DeleteTopicsRequest {
            topics: vec![state],
            timeout_ms: 30_000,
            ..DeleteTopicsRequest::default()
        };
        let response = self.call(6, &request).unwrap();
        assert_eq!(response.responses[0].error_code, ErrorCode::NONE);
    }

    /// Produces a record with acks=all and returns its offset. Fails if the connection breaks.
    pub(crate) fn produce(
        &mut self,
        topic: &str,
        partition: i32,
        value: &str,
        producer: ProducerFields,
    ) -> io::Result<Result<i64, ErrorCode>> {
        let mut builder = BatchBuilder::new(BatchOptions { producer, ..BatchOptions::default() });
        let padded = format!("{value:<VALUE_BYTES$}");
        builder.append(now_ms(), None, Some(padded.as_bytes()));
        let data =
            PartitionProduceData { index: partition, records: Some(builder.build().to_bytes()) };
        let request = ProduceRequest {
            acks: -1,
            timeout_ms: 30_000,
            topic_data: vec![TopicProduceData {
                name: topic.into(),
                partition_data: vec![data],
                ..TopicProduceData::default()
            }],
            ..ProduceRequest::default()
        };
        let response = self.call(9, &request)?;
        let result = &response.responses[0].partition_responses[0];
        Ok(if result.error_code == ErrorCode::NONE {
            Ok(result.base_offset)
        } else {
            Err(result.error_code)
        })
    }

    /// Every record of a partition, by offset.
    pub(crate) fn read_all(&mut self, topic: &str, partition: i32) -> Vec<(i64, String)> {
        let started = Instant::now();
        let mut values = Vec::new();
        let mut offset = 0;
        loop {
            let fetch_partition = FetchPartition {
                partition,
                fetch_offset: offset,
                current_leader_epoch: -1,
                partition_max_bytes: 1 << 20,
                ..FetchPartition::default()
            };
            let request = FetchRequest {
                replica_id: -1,
                max_bytes: 1 << 20,
                session_epoch: -1,
                topics: vec![FetchTopic {
                    topic: topic.into(),
                    partitions: vec![fetch_partition],
                    ..FetchTopic::default()
                }],
                ..FetchRequest::default()
            };
            let response = self.call(11, &request).unwrap();
            let data = &response.responses[0].partitions[0];
            if data.error_code != ErrorCode::NONE {
                assert!(started.elapsed() < TIMEOUT, "{topic}-{partition}: {:?}", data.error_code);
                std::thread::sleep(Duration::from_millis(20));
                continue;
            }
            let bytes = data.records.as_ref().and_then(|records| records.bytes().cloned());
            collect(bytes.unwrap_or_default(), &mut offset, &mut values);
            if offset >= data.high_watermark {
                return values;
            }
        }
    }

    /// Waits for the group's coordinator. The lookup creates the offsets topic.
    pub(crate) fn find_coordinator(&mut self, group: &str) {
        let started = Instant::now();
        let request = FindCoordinatorRequest { key: group.into(), ..Default::default() };
        loop {
            let response = self.call(3, &request).unwrap();
            if response.error_code == ErrorCode::NONE {
                return;
            }
            assert!(started.elapsed() < TIMEOUT, "coordinator: {:?}", response.error_code);
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    pub(crate) fn commit(
        &mut self,
        group: &str,
        topic: &str,
        offset: i64,
    ) -> io::Result<ErrorCode> {
        let request = OffsetCommitRequest {
            group_id: group.into(),
            generation_id_or_member_epoch: -1,
            topics: vec![OffsetCommitRequestTopic {
                name: topic.into(),
                partitions: vec![OffsetCommitRequestPartition {
                    committed_offset: offset,
                    ..OffsetCommitRequestPartition::default()
                }],
                ..OffsetCommitRequestTopic::default()
            }],
            ..OffsetCommitRequest::default()
        };
        Ok(self.call(8, &request)?.topics[0].partitions[0].error_code)
    }

    /// The committed offset, once the groups are loaded.
    pub(crate) fn committed(&mut self, group: &str, topic: &str) -> i64 {
        let started = Instant::now();
        loop {
            let request = OffsetFetchRequest {
                groups: vec![OffsetFetchRequestGroup {
                    group_id: group.into(),
                    topics: Some(vec![OffsetFetchRequestTopics {
                        name: topic.into(),
                        partition_indexes: vec![0],
                        ..OffsetFetchRequestTopics::default()
                    }]),
                    ..OffsetFetchRequestGroup::default()
                }],
                ..OffsetFetchRequest::default()
            };
            let response = self.call(8, &request).unwrap();
            let group = &response.groups[0];
            if group.error_code == ErrorCode::NONE {
                return group.topics[0].partitions[0].committed_offset;
            }
            assert!(started.elapsed() < TIMEOUT, "groups: {:?}", group.error_code);
            std::thread::sleep(Duration::from_millis(20));
        }
    }
}

fn collect(bytes: Bytes, offset: &mut i64, values: &mut Vec<(i64, String)>) {
    for batch in Batches::new(bytes) {
        let batch = batch.unwrap();
        batch.verify().unwrap();
        let records = batch.decompress(1 << 20).unwrap();
        for record in batch.records(&records) {
            let record = record.unwrap();
            let value = String::from_utf8(record.value.unwrap().to_vec()).unwrap();
            values.push((record.offset, value.trim_end().to_owned()));
        }
        *offset = batch.header.next_offset();
    }
}

fn now_ms() -> i64 {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap();
    i64::try_from(now.as_millis()).unwrap()
}
