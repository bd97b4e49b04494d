use barnabas_wire::ErrorCode;
use serde_json::Value;

use super::super::replicas::fake::{FakeBrokers, replica};
use super::*;
use crate::output::Format;

const WAIT: Duration = Duration::from_secs(5);

/// Returns the JSON output, and each failure after its exit code.
async fn run(brokers: &FakeBrokers) -> (Value, Vec<String>) {
    let report = Box::pin(verify(brokers, "t", &brokers.placement(), WAIT)).await;
    let failures = report.failures.iter().map(|it| format!("{} {it}", it.exit_code())).collect();
    (serde_json::from_str(&report.render(Format::Json)).unwrap(), failures)
}

#[tokio::test(start_paused = true)]
async fn reports_only_repairs_since_the_start() {
    let intact = [replica(0, 7, None), replica(60, 7, None), replica(0, 7, None)].map(Some);
    let repaired = [replica(-1, 1, None), replica(0, 1, Some(false)), replica(0, 2, None)];
    let brokers = FakeBrokers::new(&[&intact, &repaired.map(Some)]);
    let (shown, failures) = run(&brokers).await;
    let row = |broker: i32, repairs: i32, result: &str| {
        json!({
            "topic": "t", "partition": 0, "broker": broker, "bytes": 100,
            "repairedSegments": repairs, "result": result,
        })
    };
    let rows = [row(0, 0, "intact"), row(1, 1, "repaired")];
    assert_eq!(shown, json!({"replicas": rows, "damage": []}));
    assert!(failures.is_empty(), "{failures:?}");
    let altered = brokers.altered.borrow();
    assert_eq!((altered.len(), &altered[0].1.verify[0].partitions), (2, &vec![0]));
}

#[tokio::test(start_paused = true)]
async fn remaining_damage_fails_and_only_repairs_are_awaited() {
    for (is_lost, state, remedy) in [(true, "lost", "skip-lost t"), (false, "damaged", "space")] {
        let started = Instant::now();
        let brokers = FakeBrokers::new(&[&[Some(replica(0, 0, Some(is_lost)))]]);
        let (shown, failures) = run(&brokers).await;
        let range = json!({
            "topic": "t", "partition": 0, "broker": 0, "firstOffset": 10, "lastOffset": 19,
            "state": state,
        });
        assert_eq!(shown["damage"], json!([range]));
        assert_eq!(shown["replicas"][0]["result"], state);
        assert!(failures[0].starts_with('3') && failures[0].contains(remedy), "{failures:?}");
        assert_eq!(started.elapsed() >= WAIT, !is_lost);
    }
}

#[tokio::test(start_paused = true)]
async fn replica_that_was_not_read_is_unverified() {
    let (done, reading) = (Some(replica(0, 0, None)), Some(replica(60, 0, None)));
    let accepted = Some(ErrorCode::NONE);
    for (states, code, cause) in [
        (vec![done.clone()], None, "Apache Kafka"),
        (vec![done.clone()], Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED), "need Alter"),
        (vec![None, done], accepted, "no response"),
        (vec![reading.clone(), None], accepted, "no response"),
        (vec![reading, Some(replica(-1, 0, None))], accepted, "restarted"),
    ] {
        let mut brokers = FakeBrokers::new(&[&states]);
        brokers.code = code;
        let (shown, failures) = run(&brokers).await;
        assert_eq!(shown["replicas"][0]["result"], "unverified", "{cause}");
        assert!(failures[0].starts_with('1') && failures[0].contains(cause), "{failures:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn tolerates_a_missed_response() {
    let states = [Some(replica(-1, 0, None)), None, Some(replica(0, 0, None))];
    assert_eq!(run(&FakeBrokers::new(&[&states])).await.0["replicas"][0]["result"], "intact");
}
