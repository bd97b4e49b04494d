use super::super::replicas::fake::{FakeBrokers, replica};
use super::*;

/// A broker whose lost range is gone at the third request.
fn lost() -> FakeBrokers {
    FakeBrokers::new(&[&[Some(true), Some(true), None].map(|it| Some(replica(-1, 0, it)))])
}

/// Returns the table and the failures.
async fn run(brokers: &FakeBrokers, is_dry_run: bool) -> (String, String) {
    let placement = brokers.placement();
    let report =
        Box::pin(skip_lost(brokers, "t", &placement, is_dry_run, || Ok(()))).await.unwrap();
    (report.render(Format::Table), report.failures.iter().map(Error::to_string).collect())
}

#[tokio::test(start_paused = true)]
async fn skips_the_reported_offsets_and_waits() {
    let brokers = lost();
    let (table, failures) = run(&brokers, false).await;
    assert!(table.ends_with("19  skipped\n") && failures.is_empty(), "{table}{failures}");
    let expected =
        SkippedOffsets { topic: "t".to_owned(), partition: 0, start_offset: 10, end_offset: 20 };
    assert_eq!(brokers.altered.borrow()[0].1.skip, [expected]);
}

#[tokio::test(start_paused = true)]
async fn changes_nothing_without_confirmed_loss() {
    let (dry, declined) = (lost(), lost());
    assert!(run(&dry, true).await.0.contains("would be skipped"));
    let (placement, decline) = (declined.placement(), || Err(Error::Failed(String::new())));
    Box::pin(skip_lost(&declined, "t", &placement, false, decline)).await.unwrap_err();
    let repairable = FakeBrokers::new(&[&[Some(replica(-1, 0, Some(false)))], &[None]]);
    let (table, failures) = run(&repairable, false).await;
    assert!(table.is_empty() && failures.contains("broker 1: no response"), "{table}{failures}");
    assert!([dry, declined, repairable].iter().all(|it| it.altered.borrow().is_empty()));
}

#[test]
fn ignores_only_brokers_whose_partitions_have_other_replicas() {
    for (ids, kept) in [(&[2][..], Some(1)), (&[1], None), (&[1, 2], None), (&[9], None)] {
        let mut placement = Placement::from([(1, vec![0, 1]), (2, vec![0])]);
        assert_eq!(ignore(&mut placement, ids).ok().map(|()| placement.len()), kept, "{ids:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn range_that_stays_lost_fails() {
    for (code, cause) in [
        (None, "Apache Kafka"),
        (Some(ErrorCode::NONE), "has not completed"),
        (Some(ErrorCode::INVALID_REQUEST), "has changed"),
    ] {
        let mut brokers = FakeBrokers::new(&[&[Some(replica(-1, 0, Some(true)))]]);
        brokers.code = code;
        let (table, failures) = run(&brokers, false).await;
        assert!(table.is_empty() && failures.contains(cause), "{table}{failures}");
    }
}

#[tokio::test(start_paused = true)]
async fn rejected_range_that_disappears_is_no_failure() {
    let mut brokers = lost();
    brokers.code = Some(ErrorCode::INVALID_REQUEST);
    let (table, failures) = run(&brokers, false).await;
    assert!(table.contains("no longer lost") && failures.is_empty(), "{table}{failures}");
}

#[tokio::test(start_paused = true)]
async fn replica_that_may_have_the_records_blocks_the_skip() {
    let (intact, damaged) = (Some(replica(-1, 0, None)), Some(replica(-1, 0, Some(false))));
    for (state, log_end, cause) in [
        (None, 10, Some("broker 1: no response")),
        (intact.clone(), 11, Some("broker 1: its replica of t-0 is out of sync")),
        (intact, 10, None),
        (damaged, 30, None),
    ] {
        let leader = [Some(true), None].map(|it| Some(replica(-1, 0, it)));
        let mut brokers = FakeBrokers::new(&[&leader, &[state]]);
        brokers.out_of_sync.insert(1, log_end);
        let placement = brokers.placement();
        let confirm = || {
            assert_eq!(cause, None);
            Ok(())
        };
        let result = Box::pin(skip_lost(&brokers, "t", &placement, false, confirm)).await;
        assert_eq!(brokers.altered.borrow().is_empty(), cause.is_some());
        if let Some(cause) = cause {
            let error = result.unwrap_err().to_string();
            assert!(error.contains(cause) && error.ends_with("--ignore-brokers 1"), "{error}");
        }
    }
}
