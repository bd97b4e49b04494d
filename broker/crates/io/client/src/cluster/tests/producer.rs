//! Requests for several partitions, against leaders that check sequence numbers.

use std::collections::BTreeMap;

use barnabas_records::RecordBatch;
use futures::future::join_all;

use super::*;

/// The records of a partition, as `timestamp=value`.
#[derive(Default)]
struct Log {
    records: Vec<String>,
    /// The epoch, first sequence and record count of each producer's last batch.
    last: BTreeMap<i64, (i16, i32, i32)>,
}

#[derive(Default)]
struct State {
    leaders: Vec<i32>,
    logs: BTreeMap<i32, Log>,
    /// The host and the partitions of each Produce request.
    requests: Vec<(String, Vec<i32>)>,
    /// Overrides a partition's next error codes. Only those that allow it store the batch.
    faults: BTreeMap<i32, VecDeque<ErrorCode>>,
    max_bytes: Option<usize>,
    too_large: usize,
    throttle_time_ms: i32,
    producer_ids: i64,
    /// Never responds.
    hung: Option<&'static str>,
}

impl State {
    fn append(&mut self, index: i32, records: &Bytes) -> ErrorCode {
        let fault = self.faults.get_mut(&index).and_then(VecDeque::pop_front);
        if let Some(code) = fault.filter(|code| *code != ErrorCode::REQUEST_TIMED_OUT) {
            return code;
        }
        if self.max_bytes.is_some_and(|max| records.len() > max) {
            self.too_large += 1;
            return ErrorCode::MESSAGE_TOO_LARGE;
        }
        let (batch, log) =
            (RecordBatch::parse(records).unwrap(), self.logs.entry(index).or_default());
        batch.verify().unwrap();
        let it = batch.header;
        let sent = (it.producer_epoch, it.base_sequence, it.records_count);
        match log.last.get(&it.producer_id) {
            Some(last) if *last == sent => return ErrorCode::NONE,
            Some((epoch, first, count)) if *epoch == sent.0 && first + count != sent.1 => {
                return ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER;
            }
            _ => log.last.insert(it.producer_id, sent),
        };
        for record in batch.records(&batch.decompress(usize::MAX >> 1).unwrap()) {
            let record = record.unwrap();
            assert_eq!((record.key, record.headers().count()), (Some(&b"k"[..]), 1));
            let value = String::from_utf8_lossy(record.value.unwrap());
            log.records.push(format!("{}={value}", record.timestamp));
        }
        fault.unwrap_or(ErrorCode::NONE)
    }

    fn produce(&mut self, host: &str, request: &api::ProduceRequest) -> api::ProduceResponse {
        let partitions = &request.topic_data[0].partition_data;
        self.requests.push((host.to_owned(), partitions.iter().map(|it| it.index).collect()));
        let mut response = produced(ErrorCode::NONE);
        response.throttle_time_ms = self.throttle_time_ms;
        // The order of a response need not be that of the request.
        let results = partitions.iter().rev().map(|it| PartitionProduceResponse {
            index: it.index,
            error_code: self.append(it.index, it.records.as_ref().unwrap()),
            ..Default::default()
        });
        response.responses[0].partition_responses = results.collect();
        response
    }
}

#[derive(Clone)]
struct Leaders(Arc<Mutex<State>>);

impl std::fmt::Debug for Leaders {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Leaders")
    }
}

impl Dialer for Leaders {
    fn dial(&self, host: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let (near, far) = duplex(1 << 16);
        tokio::spawn(self.clone().serve(host.to_owned(), far));
        Box::pin(async { Ok(Box::new(near) as Box<dyn PeerStream>) })
    }
}

impl Leaders {
    fn start(leaders: &[i32]) -> (Self, Client) {
        let state = State { leaders: leaders.to_vec(), ..State::default() };
        let mock = Self(Arc::new(Mutex::new(state)));
        let config = ClientConfig::new("test", vec![("seed".to_owned(), 9092)]);
        (mock.clone(), Client::new(Arc::new(mock), config))
    }

    fn state(&self) -> std::sync::MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    fn log(&self, index: i32) -> String {
        self.state().logs.entry(index).or_default().records.join(" ")
    }

    fn requests(&self) -> Vec<String> {
        self.state().requests.iter().map(|(host, all)| format!("{host} {all:?}")).collect()
    }

    async fn serve(self, host: String, mut stream: DuplexStream) -> Option<()> {
        loop {
            let (header, mut body) = next_request(&mut stream).await?;
            if self.state().hung == Some(host.as_str()) {
                continue;
            }
            let bytes = match header.api_key {
                ApiKey::Metadata => encode(&header, &response(&self.state().leaders)),
                ApiKey::InitProducerId => {
                    self.state().producer_ids += 1;
                    let producer_id = self.state().producer_ids;
                    encode(
                        &header,
                        &api::InitProducerIdResponse { producer_id, ..Default::default() },
                    )
                }
                _ => {
                    let request = api::ProduceRequest::decode(&mut body, header.api_version);
                    encode(&header, &self.state().produce(&host, &request.unwrap()))
                }
            };
            stream.write_all(&bytes).await.ok()?;
        }
    }
}

/// For each partition, one batch for each of `values`, with a record for each character.
fn batches(partitions: i32, values: &[&str]) -> BTreeMap<i32, Vec<Bytes>> {
    let one = |value: &&str| batch(Codec::None, value.as_bytes().chunks(1));
    (0..partitions).map(|index| (index, values.iter().map(one).collect())).collect()
}

/// The numbers of acknowledged and of failed records, and the error code.
fn counts(produced: &Produced) -> (usize, Option<(usize, ErrorCode)>) {
    let failure = produced.failure.as_ref().map(|it| (it.records, it.error.code().unwrap()));
    (produced.appended.iter().map(|it| it.records).sum(), failure)
}

#[tokio::test(start_paused = true)]
async fn sends_one_request_per_leader() {
    let (mock, client) = Leaders::start(&[1, 2, 1, 2, 1]);
    let produced = client.producer("t", Delivery::All).send(batches(5, &["ab", "c"])).await;
    let mut requests = mock.requests();
    requests.sort();
    assert_eq!(requests, ["b1 [0, 2, 4]", "b1 [0, 2, 4]", "b2 [1, 3]", "b2 [1, 3]"]);
    for index in 0..5 {
        assert_eq!((counts(&produced[&index]), &*mock.log(index)), ((3, None), "0=a 1=b 0=c"));
    }
}

#[tokio::test(start_paused = true)]
async fn bounds_the_size_of_requests_and_waits_out_each_throttle() {
    let ((mock, client), started) = (Leaders::start(&[1; 4]), Instant::now());
    mock.state().throttle_time_ms = 60_000;
    let sized =
        |(index, kib): (i32, usize)| (index, vec![batch(Codec::None, [vec![0; kib << 10]])]);
    let all = (0..).zip([900, 900, 2500, 1]).map(sized).collect();
    client.producer("t", Delivery::All).send(all).await;
    assert_eq!(mock.requests(), ["b1 [0, 1]", "b1 [2]", "b1 [3]"]);
    assert_eq!(started.elapsed(), 120 * SECOND);
}

#[tokio::test(start_paused = true)]
async fn retries_only_failed_partitions_and_stops_at_a_rejection() {
    let (mock, client) = Leaders::start(&[1; 4]);
    let faults = [
        ErrorCode::REQUEST_TIMED_OUT,
        ErrorCode::NOT_LEADER_OR_FOLLOWER,
        ErrorCode::INVALID_RECORD,
    ];
    mock.state().faults = (0..).zip(faults.map(|code| VecDeque::from([code]))).collect();
    let mut all = batches(4, &["ab"]);
    all.extend(batches(3, &["ab", "c"]).split_off(&2));
    let produced = client.producer("t", Delivery::Idempotent).send(all).await;
    assert_eq!(mock.requests(), ["b1 [0, 1, 2, 3]", "b1 [0, 1]"]);
    assert_eq!([0, 1, 2, 3].map(|it| mock.log(it)), ["0=a 1=b", "0=a 1=b", "", "0=a 1=b"]);
    assert_eq!(counts(&produced[&2]), (0, Some((2, ErrorCode::INVALID_RECORD))));
    assert_eq!([0, 1, 3].map(|it| counts(&produced[&it])), [(2, None); 3]);
}

#[tokio::test(start_paused = true)]
async fn hung_and_missing_leaders_do_not_delay_other_partitions() {
    let (mock, client) = Leaders::start(&[1, 2, -1]);
    mock.state().hung = Some("b2");
    let (producer, started) = (client.producer("t", Delivery::Idempotent), Instant::now());
    let may_start = || started.elapsed().is_zero();
    let produced = producer.send_while(batches(3, &["a", "b", "c"]), &may_start).await;
    assert_eq!(mock.log(0), "0=a 0=b 0=c");
    assert!(produced[&1].failure.as_ref().unwrap().error.may_be_appended());
    assert_eq!(counts(&produced[&2]), (0, Some((1, ErrorCode::LEADER_NOT_AVAILABLE))));
}

#[tokio::test(start_paused = true)]
async fn splits_large_batches_and_remembers_the_limit() {
    let values: Vec<_> = (0..1000_u64).map(|it| (it * 2_654_435_761).to_string()).collect();
    let expected: Vec<_> = (0..).zip(&values).map(|(at, value)| format!("{at}={value}")).collect();
    for codec in [Codec::None, Codec::Zstd] {
        let (mock, client) = Leaders::start(&[1]);
        mock.state().max_bytes = Some(1000);
        let producer = client.producer("t", Delivery::All);
        let mut rejections = Vec::new();
        for _ in 0..3 {
            let produced = producer.send(BTreeMap::from([(0, vec![batch(codec, &values)])])).await;
            assert_eq!(counts(&produced[&0]), (1000, None));
            rejections.push(std::mem::take(&mut mock.state().too_large));
        }
        assert_eq!(mock.log(0), vec![expected.join(" "); 3].join(" "));
        assert!(rejections[0] > 0 && rejections[2] == 0, "{rejections:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn starts_no_part_of_a_split_batch_once_the_caller_has_stopped() {
    let (mock, client) = Leaders::start(&[1]);
    mock.state().max_bytes = Some(100);
    let (producer, may_start) =
        (client.producer("t", Delivery::All), || mock.state().too_large == 0);
    let produced = producer.send_while(batches(1, &["abcdefghijklmnop"]), &may_start).await;
    assert_eq!((counts(&produced[&0]), mock.requests().len()), ((0, None), 1));
}

#[tokio::test(start_paused = true)]
async fn stores_the_records_before_one_that_is_too_large() {
    let (mock, client) = Leaders::start(&[1]);
    mock.state().max_bytes = Some(200);
    let all = vec![batch(Codec::None, ["a", "b", "c", &"d".repeat(200), "e"])];
    let produced = client.producer("t", Delivery::All).send(BTreeMap::from([(0, all)])).await;
    assert_eq!(counts(&produced[&0]), (3, Some((1, ErrorCode::MESSAGE_TOO_LARGE))));
    assert_eq!(mock.log(0), "0=a 1=b 2=c");
}

#[tokio::test(start_paused = true)]
async fn splitting_a_batch_in_doubt_stores_no_duplicates() {
    let unknown = (0, Some((4, ErrorCode::REQUEST_TIMED_OUT)));
    for (first, expected) in
        [(ErrorCode::NOT_LEADER_OR_FOLLOWER, (4, None)), (ErrorCode::REQUEST_TIMED_OUT, unknown)]
    {
        let (mock, client) = Leaders::start(&[1]);
        mock.state().faults.insert(0, [first, ErrorCode::MESSAGE_TOO_LARGE].into());
        let produced = client.producer("t", Delivery::All).send(batches(1, &["abcd"])).await;
        assert_eq!((counts(&produced[&0]), &*mock.log(0)), (expected, "0=a 1=b 2=c 3=d"));
    }
}

#[tokio::test(start_paused = true)]
async fn waits_for_a_throttle_while_the_caller_does() {
    let (mock, client) = Leaders::start(&[1]);
    mock.state().throttle_time_ms = 60_000;
    let (producer, started) = (client.producer("t", Delivery::All), Instant::now());
    let may_start = || started.elapsed() < 90 * SECOND;
    let produced = producer.send_while(batches(1, &["a", "b", "c"]), &may_start).await;
    assert_eq!((counts(&produced[&0]), started.elapsed()), ((2, None), 90 * SECOND));
    assert_eq!(mock.log(0), "0=a 0=b");
}

#[tokio::test(start_paused = true)]
async fn concurrent_calls_share_the_slots() {
    let (mock, client) = Leaders::start(&[1; 3]);
    let producer = client.producer("t", Delivery::Idempotent);
    let call = |number: i32| {
        let mut all = batches(3, &["a", "a"]);
        all.remove(&(number % 3));
        producer.send(all)
    };
    let produced = timeout(SECOND, join_all((0..30).map(call))).await.unwrap();
    assert!(produced.iter().flat_map(BTreeMap::values).all(|it| counts(it) == (2, None)));
    assert_eq!([0, 1, 2].map(|it| mock.state().logs[&it].records.len()), [40; 3]);
    assert_eq!(mock.state().producer_ids, 5);
}
