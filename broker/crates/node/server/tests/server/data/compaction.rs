//! Compacted topics, as clients see them.

use barnabas_records::{BatchOptions, Batches};
use barnabas_wire::ErrorCode;
use bytes::Bytes;

use super::server::{self, TOPIC, fetch};
use crate::support::{Broker, Client, replica, requests, until};

const COMPACTED: [(&str, &str); 4] = [
    ("cleanup.policy", "compact"),
    ("internal.segment.bytes", "500"),
    ("min.cleanable.dirty.ratio", "0.01"),
    ("index.interval.bytes", "100"),
];

fn record(server: &Broker, key: &str, value: &str) -> Bytes {
    let (key, value) = (Some(key.as_bytes()), Some(value.as_bytes()));
    requests::record(BatchOptions::default(), server.now_ms(), key, value).to_bytes()
}

/// Consumes to the end of the partition. Returns each record's offset and value.
async fn consume(client: &mut Client, partition: i32, mut offset: i64) -> Vec<(i64, String)> {
    let mut found = Vec::new();
    loop {
        let response = client.call(13, &fetch(&[(partition, offset)], 0, 0)).await;
        let data = &response.responses[0].partitions[0];
        assert_eq!(data.error_code, ErrorCode::NONE);
        let records = data.records.as_ref().and_then(|records| records.bytes().cloned());
        let (records, before) = (records.unwrap_or_default(), offset);
        for batch in Batches::new(records) {
            let batch = batch.unwrap();
            if batch.header.next_offset() <= offset {
                continue;
            }
            let payload = batch.payload();
            let entry = |record: barnabas_records::Record<'_>| {
                let value = String::from_utf8_lossy(record.value.unwrap_or_default());
                (record.offset, value.into_owned())
            };
            found.extend(batch.records(&payload).map(|record| entry(record.unwrap())));
            offset = batch.header.next_offset();
        }
        if offset == before {
            return found;
        }
    }
}

#[tokio::test]
async fn consumers_get_newest_value_of_each_key_from_any_offset() {
    let server = server::start(1, &COMPACTED).await;
    let mut client = server.connect().await;
    for number in 0..60 {
        let key = if number == 7 { "once" } else { "often" };
        let produced = record(&server, key, &number.to_string());
        assert_eq!(client.produce(0, produced).await.error_code, ErrorCode::NONE);
    }
    replica::start_cleaner(&server.node);
    let checkpoint =
        server.node.replicas.partitions.dirs()[0].path.join("cleaner-offset-checkpoint");
    until("compaction", async || checkpoint.exists()).await;
    let text = std::fs::read_to_string(checkpoint).unwrap();
    assert!(text.starts_with(&format!("0\n2\n{TOPIC} 0 ")), "{text}");
    let all = consume(&mut client, 0, 0).await;
    assert!(all.len() < 20, "{all:?}");
    assert_eq!(all[0], (7, "7".to_owned()));
    assert_eq!(all.last().unwrap(), &(59, "59".to_owned()));
    for offset in 8..50 {
        let rest = consume(&mut client, 0, offset).await;
        let expected: Vec<_> = all.iter().filter(|(at, _)| *at >= offset).cloned().collect();
        assert!(rest.ends_with(&expected), "from {offset}: {rest:?}");
    }
}

#[tokio::test]
async fn deleted_value_leaves_a_quiet_topic() {
    let configs = [("cleanup.policy", "compact"), ("max.compaction.lag.ms", "200")];
    let server = server::start(1, &configs).await;
    let mut client = server.connect().await;
    for value in [Some(&b"secret"[..]), None] {
        let record = requests::record(BatchOptions::default(), server.now_ms(), Some(b"a"), value);
        assert_eq!(client.produce(0, record.to_bytes()).await.error_code, ErrorCode::NONE);
    }
    replica::start_cleaner(&server.node);
    until("compaction", async || consume(&mut client, 0, 0).await == [(1, String::new())]).await;
}

#[tokio::test]
async fn corrupt_log_does_not_block_compaction_of_others() {
    let server = server::start(2, &COMPACTED).await;
    let mut client = server.connect().await;
    for number in 0..40 {
        for partition in [0, 1] {
            let produced = record(&server, "key", &number.to_string());
            assert_eq!(client.produce(partition, produced).await.error_code, ErrorCode::NONE);
        }
    }
    let log = server.node.replicas.partitions.dirs()[0].path.join(format!("{TOPIC}-0"));
    let log = log.join("00000000000000000000.log");
    let mut bytes = std::fs::read(&log).unwrap();
    bytes[70] ^= 1;
    std::fs::write(&log, bytes).unwrap();
    replica::start_cleaner(&server.node);
    until("compaction", async || consume(&mut client, 1, 0).await.len() < 20).await;
    until("a report", async || server.node.replicas.partitions.damaged().len() == 1).await;
    assert!(!server.node.replicas.partitions.dirs()[0].is_offline());
}
