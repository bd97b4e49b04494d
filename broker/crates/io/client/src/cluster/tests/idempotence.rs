use barnabas_records::RecordBatch;

use super::*;

/// A cluster whose leader records the producer ID, epoch and sequence of each batch.
struct Fixture {
    mock: MockCluster,
    client: Client,
    seen: Arc<Mutex<Vec<(i64, i16, i32)>>>,
}

impl Fixture {
    /// `error_code` is the result of InitProducerId.
    fn new(error_code: ErrorCode) -> Self {
        let mock = MockCluster::default();
        let id = api::InitProducerIdResponse { error_code, producer_id: 7, ..Default::default() };
        mock.reply("seed", id).reply("seed", response(&[1]));
        Self { client: mock.client(), mock, seen: Arc::default() }
    }

    /// Produces two records. Each attempt gets the next of `results`; `None` disconnects.
    async fn produce(&self, results: &[Option<ErrorCode>]) -> Result<(), ClientError> {
        for &result in results {
            let seen = Arc::clone(&self.seen);
            self.mock.inspect("b1", move |request: api::ProduceRequest| {
                let records = request.topic_data[0].partition_data[0].records.as_ref();
                let batch = RecordBatch::parse(records.unwrap()).unwrap();
                batch.verify().unwrap();
                let it = batch.header;
                seen.lock().unwrap().push((it.producer_id, it.producer_epoch, it.base_sequence));
                result.map(produced)
            });
            if result != OK {
                self.mock.reply("seed", response(&[1]));
            }
        }
        self.client.produce("t", 0, batch(Codec::None, ["a", "b"]), -1).await
    }

    fn seen(&self) -> Vec<(i64, i16, i32)> {
        self.seen.lock().unwrap().clone()
    }
}

const OK: Option<ErrorCode> = Some(ErrorCode::NONE);

#[tokio::test(start_paused = true)]
async fn retries_repeat_the_sequence() {
    for failure in [
        None,
        Some(ErrorCode::NOT_LEADER_OR_FOLLOWER),
        Some(ErrorCode::REQUEST_TIMED_OUT),
        Some(ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND),
    ] {
        let fixture = Fixture::new(ErrorCode::NONE);
        fixture.produce(&[failure, OK]).await.unwrap();
        fixture.produce(&[OK]).await.unwrap();
        assert_eq!(fixture.seen(), [(7, 0, 0), (7, 0, 0), (7, 0, 2)], "{failure:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn failed_and_cancelled_batches_start_a_new_epoch() {
    let fixture = Fixture::new(ErrorCode::NONE);
    let denied = Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    assert!(fixture.produce(&[None, denied]).await.unwrap_err().may_be_appended());
    assert!(!fixture.produce(&[denied]).await.unwrap_err().may_be_appended());
    assert!(timeout(SECOND / 20, fixture.produce(&[None])).await.is_err());
    fixture.produce(&[OK]).await.unwrap();
    assert_eq!(fixture.seen(), [(7, 0, 0), (7, 0, 0), (7, 1, 0), (7, 2, 0), (7, 3, 0)]);
}

#[tokio::test(start_paused = true)]
async fn recovers_from_lost_producer_state() {
    let fixture = Fixture::new(ErrorCode::NONE);
    fixture.produce(&[OK]).await.unwrap();
    fixture.produce(&[Some(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER), OK]).await.unwrap();
    assert_eq!(fixture.seen(), [(7, 0, 0), (7, 0, 2), (7, 1, 0)]);
}

#[tokio::test(start_paused = true)]
async fn falls_back_where_idempotence_is_unavailable() {
    let denied = Fixture::new(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    denied.produce(&[OK]).await.unwrap();
    denied.produce(&[OK]).await.unwrap();
    assert_eq!(denied.seen(), [(-1, -1, -1); 2]);

    let old_format = Fixture::new(ErrorCode::NONE);
    old_format.produce(&[Some(ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT), OK]).await.unwrap();
    assert_eq!(old_format.seen(), [(7, 0, 0), (-1, -1, -1)]);
}

#[tokio::test(start_paused = true)]
async fn rejected_retry_leaves_the_outcome_unknown() {
    // A batch that is too large is rejected whole, and then its first record.
    for (code, count) in [(ErrorCode::MESSAGE_TOO_LARGE, 2), (ErrorCode::INVALID_RECORD, 1)] {
        let (fixture, rejections) = (Fixture::new(ErrorCode::NONE), vec![Some(code); count]);
        let error = fixture.produce(&[&[None], &rejections[..]].concat()).await.unwrap_err();
        assert_eq!(error.code(), Some(ErrorCode::REQUEST_TIMED_OUT));
        assert_eq!(fixture.produce(&rejections).await.unwrap_err().code(), Some(code));
    }
}
