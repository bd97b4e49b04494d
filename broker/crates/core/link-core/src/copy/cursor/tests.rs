use barnabas_wire::api::fetch::EpochEndOffset;

use super::*;
use crate::copy::batches::BatchSummary;

const LOG: LocalLog = LocalLog { end: 10, last_epoch: Some(3), has_tail: true, is_blank: false };

/// The header of five records in epoch 3, without a payload.
fn batch(base_offset: i64) -> BatchHeader {
    BatchHeader {
        base_offset,
        batch_length: 49,
        partition_leader_epoch: 3,
        crc: 7,
        attributes: 0,
        last_offset_delta: 4,
        base_timestamp: 0,
        max_timestamp: 0,
        producer_id: -1,
        producer_epoch: -1,
        base_sequence: -1,
        records_count: 5,
    }
}

fn fetched(high_watermark: i64, first: Option<BatchHeader>) -> PartitionData {
    let records = first.map(|header| Records::Inline(header.encode().to_vec().into()));
    PartitionData { high_watermark, records, ..PartitionData::default() }
}

fn diverging(epoch: i32, end_offset: i64) -> PartitionData {
    PartitionData { diverging_epoch: EpochEndOffset { epoch, end_offset }, ..fetched(0, None) }
}

fn range(start: i64, end: i64) -> SourceRange {
    SourceRange { start, end: Some(end) }
}

/// The step after a minute of OFFSET_OUT_OF_RANGE from a confirmed leader.
fn lasting_out_of_range(source_epoch: i32, log: &LocalLog, range: SourceRange) -> RangeStep {
    let mut cursor = Cursor::new(source_epoch);
    let data = PartitionData { error_code: ErrorCode::OFFSET_OUT_OF_RANGE, ..fetched(-1, None) };
    let [_, last] = [0, 60_000].map(|now_ms| {
        assert_eq!(cursor.on_response(log, &data), CopyStep::FindRange);
        cursor.on_range(log, range, false, Some(now_ms), now_ms)
    });
    last
}

fn verified() -> Cursor {
    let mut cursor = Cursor::new(4);
    assert_eq!(cursor.position(&LOG).offset, 9);
    assert_eq!(cursor.on_response(&LOG, &fetched(15, Some(batch(5)))), CopyStep::Compare(batch(5)));
    cursor.compare(&LOG, &batch(5), Some(&batch(5))).unwrap();
    cursor
}

#[test]
fn appends_only_batches_that_continue_verified_copy() {
    let mut cursor = verified();
    assert_eq!(cursor.position(&LOG).offset, 10);
    assert_eq!(cursor.on_response(&LOG, &fetched(15, Some(batch(10)))), CopyStep::Append);
    assert_eq!(cursor.on_response(&LOG, &fetched(15, Some(batch(8)))), CopyStep::Refetch);
    assert!(!cursor.is_verified());
}

#[test]
fn verifies_again_after_error() {
    let (mut cursor, error_code) = (verified(), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    let data = PartitionData { error_code, ..PartitionData::default() };
    assert_eq!(cursor.on_response(&LOG, &data), CopyStep::Retry(error_code));
    assert_eq!(cursor.position(&LOG).offset, 9);
}

#[test]
fn distinguishes_replaced_from_compacted_batches() {
    let compare = |source: BatchHeader| Cursor::new(3).compare(&LOG, &source, Some(&batch(5)));
    assert_eq!(compare(BatchHeader { crc: 8, ..batch(5) }), Err(Fault::Truncated));
    assert_eq!(compare(batch(7)), Err(Fault::Truncated));
    assert_eq!(compare(BatchHeader { crc: 8, records_count: 1, ..batch(5) }), Ok(()));
    assert_eq!(compare(batch(20)), Ok(()));
}

#[test]
fn waits_for_lagging_high_watermark() {
    let mut cursor = Cursor::new(4);
    assert_eq!(cursor.on_response(&LOG, &fetched(9, None)), CopyStep::Refetch);
    assert_eq!(cursor.position(&LOG).offset, 10, "a log that ends at 9 must be detected");
    assert_eq!(cursor.on_response(&LOG, &fetched(15, Some(batch(10)))), CopyStep::Refetch);
    assert_eq!(cursor.position(&LOG).offset, 9);
}

#[test]
fn shorter_log_is_fault_only_on_confirmed_leader() {
    let mut cursor = verified();
    let mut step = |at_ms, now_ms| {
        assert_eq!(cursor.position(&LOG).offset, 10);
        assert_eq!(cursor.on_response(&LOG, &diverging(3, 5)), CopyStep::FindRange);
        assert!(!cursor.is_verified());
        cursor.on_range(&LOG, range(0, 20), true, Some(at_ms), now_ms)
    };
    assert_eq!(step(0, 0), RangeStep::Retry);
    assert_eq!(step(0, 60_000), RangeStep::Retry);
    assert_eq!(step(60_000, 61_000), RangeStep::Fail(Fault::Truncated));
}

#[test]
fn unreadable_offset_is_fault_only_if_source_lacks_it() {
    let emptied = LocalLog { last_epoch: None, has_tail: false, ..LOG };
    let truncated = RangeStep::Fail(Fault::Truncated);
    for log in [LOG, emptied] {
        for listed in [range(0, 10), range(10, 20), SourceRange { start: 0, end: None }] {
            assert_eq!(lasting_out_of_range(4, &log, listed), RangeStep::Retry);
        }
        assert_eq!(lasting_out_of_range(4, &log, range(0, 5)), truncated);
    }
    assert_eq!(lasting_out_of_range(2, &LOG, range(0, 20)), truncated);
}

#[test]
fn compares_tiered_tail_by_offset_and_epoch() {
    let (mut cursor, log) = (Cursor::new(4), LocalLog { has_tail: false, ..LOG });
    assert_eq!(cursor.on_response(&log, &diverging(2, 20)), CopyStep::Refetch);
    assert_eq!(cursor.position(&log).offset, 9);
    let older = BatchHeader { partition_leader_epoch: 2, ..batch(5) };
    assert_eq!(cursor.compare(&log, &older, None), Err(Fault::Truncated));
    assert_eq!(cursor.compare(&log, &batch(7), None), Err(Fault::Truncated));
    assert_eq!(cursor.compare(&log, &batch(5), None), Ok(()));
}

#[test]
fn waives_comparison_only_if_source_ends_with_copy() {
    for (source_end, is_waived) in [(10, true), (15, false)] {
        let mut cursor = Cursor::new(4);
        for at_ms in [0, TAIL_GRACE_MS - 1] {
            assert_eq!(cursor.on_response(&LOG, &fetched(source_end, None)), CopyStep::Refetch);
            assert!(!cursor.waive_comparison(at_ms));
        }
        let (mut slow, late) = (cursor, fetched(source_end, Some(batch(5))));
        assert_eq!(slow.on_response(&LOG, &late), CopyStep::Compare(batch(5)));
        assert!(!slow.waive_comparison(TAIL_GRACE_MS));
        assert_eq!(cursor.waive_comparison(TAIL_GRACE_MS), is_waived);
        assert_eq!(cursor.is_verified(), is_waived);
    }
}

#[test]
fn compares_batches_if_source_lacks_epoch() {
    let mut cursor = verified();
    assert_eq!(cursor.on_response(&LOG, &diverging(2, 20)), CopyStep::Refetch);
    let position = cursor.position(&LOG);
    assert_eq!((position.offset, position.last_epoch), (9, LeaderEpoch(-1)));
    let older = BatchHeader { partition_leader_epoch: 2, ..batch(15) };
    assert_eq!(cursor.compare(&LOG, &older, None), Err(Fault::Truncated));
    let newer = BatchHeader { partition_leader_epoch: 4, ..batch(20) };
    assert_eq!(cursor.compare(&LOG, &newer, None), Ok(()));
}

#[test]
fn skips_records_only_if_blank_or_following_log_start() {
    let blank = LocalLog { end: 0, last_epoch: None, has_tail: false, is_blank: true };
    let step = |log: &LocalLog, start, follows| {
        Cursor::new(4).on_range(log, range(start, 20), follows, None, 0)
    };
    assert_eq!(step(&blank, 11, false), RangeStep::Skip);
    assert_eq!(step(&LOG, 11, true), RangeStep::Skip);
    assert_eq!(step(&LOG, 11, false), RangeStep::Fail(Fault::Overtaken(11)));
    assert_eq!(step(&LOG, 10, false), RangeStep::Refetch);
}

#[test]
fn finds_gaps_in_complete_batches() {
    let has_gaps = |second: BatchHeader| {
        BatchSummary::new(&[batch(10).encode(), second.encode()].concat(), 10).has_gaps
    };
    assert!(!has_gaps(batch(15)));
    assert!(has_gaps(batch(16)));
    assert!(has_gaps(BatchHeader { records_count: 4, ..batch(15) }));
    assert!(!has_gaps(BatchHeader { batch_length: 100, ..batch(16) }));
}

#[test]
fn compares_restored_filler_by_offset_and_epoch() {
    let filler = BatchHeader { last_offset_delta: 0, records_count: 0, ..batch(9) };
    let compare = |source: BatchHeader| Cursor::new(4).compare(&LOG, &source, Some(&filler));
    assert_eq!(compare(batch(5)), Ok(()));
    assert_eq!(compare(batch(7)), Err(Fault::Truncated));
}
