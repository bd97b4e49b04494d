//! Tests of transaction verification.

use barnabas_records::{BatchBuilder, BatchOptions};

use super::*;

const V1: bool = false;
const V2: bool = true;

/// A batch of producer 7.
fn batch(epoch: i16, base_sequence: i32) -> ProducerFields {
    ProducerFields { id: 7, epoch, base_sequence }
}

/// The batch in the log.
fn records(producer: ProducerFields) -> BatchHeader {
    header(producer, false)
}

/// A marker that ends the transaction of producer 7.
fn marker(epoch: i16) -> BatchHeader {
    header(batch(epoch, -1), true)
}

fn header(producer: ProducerFields, control: bool) -> BatchHeader {
    let mut builder = BatchBuilder::new(BatchOptions {
        producer,
        transactional: true,
        control,
        ..BatchOptions::default()
    });
    builder.append(0, None, None);
    builder.build().header()
}

fn producer_state(epoch: i16, is_in_transaction: bool) -> Option<KnownProducer> {
    Some(KnownProducer { epoch, is_in_transaction, has_records: is_in_transaction })
}

const INVALID_STATE: ProducerError = ProducerError::InvalidTxnState { producer_id: 7 };

fn out_of_order(sequence: i32) -> ProducerError {
    ProducerError::OutOfOrderSequence { producer_id: 7, sequence, last: -1 }
}

#[test]
fn only_first_batch_needs_guard() {
    let mut verifications = Verifications::default();
    let first = batch(0, 0);
    assert_eq!(verifications.check(None, first, None), Err(INVALID_STATE));
    let guard = verifications.begin(None, first, V1).unwrap();
    assert!(guard.is_some());
    verifications.check(None, first, guard).unwrap();
    verifications.appended(&records(first));
    let open = producer_state(0, true);
    assert_eq!(verifications.begin(open, batch(0, 1), V1), Ok(None));
    verifications.check(open, batch(0, 1), None).unwrap();
    assert_eq!(
        verifications.check(producer_state(0, false), batch(0, 2), guard),
        Err(INVALID_STATE)
    );
}

/// The coordinator confirms the partition, and then aborts the transaction.
#[test]
fn marker_before_first_records_invalidates_guard() {
    let mut verifications = Verifications::default();
    let first = batch(0, 0);
    let guard = verifications.begin(None, first, V1).unwrap();
    verifications.appended(&marker(0));
    assert_eq!(verifications.check(producer_state(0, false), first, guard), Err(INVALID_STATE));
    let new_guard = verifications.begin(producer_state(0, false), first, V1).unwrap();
    assert_ne!(new_guard, guard);
}

/// With an epoch per transaction, the next one may begin while the marker is on its way.
#[test]
fn marker_of_previous_transaction_keeps_guard() {
    let mut verifications = Verifications::default();
    let next = batch(1, 0);
    let guard = verifications.begin(producer_state(0, true), next, V2).unwrap();
    verifications.appended(&marker(1));
    verifications.check(producer_state(1, false), next, guard).unwrap();
    verifications.appended(&marker(2));
    let late = ProducerError::InvalidEpoch { producer_id: 7, epoch: 1, current: 2 };
    assert_eq!(verifications.check(producer_state(2, false), next, guard), Err(late));
}

#[test]
fn rejects_batch_ahead_of_unverified_sequence() {
    let mut verifications = Verifications::default();
    verifications.begin(None, batch(0, 0), V1).unwrap();
    let guard = verifications.begin(None, batch(0, 5), V1).unwrap();
    assert_eq!(verifications.check(None, batch(0, 5), guard), Err(out_of_order(5)));
    verifications.check(None, batch(0, 0), guard).unwrap();
    let later_epoch = batch(1, 9);
    let guard = verifications.begin(None, later_epoch, V1).unwrap();
    verifications.check(None, later_epoch, guard).unwrap();
}

#[test]
fn v2_requires_first_sequence_zero() {
    for (version, expected) in [(V1, Ok(())), (V2, Err(out_of_order(3)))] {
        let mut verifications = Verifications::default();
        let guard = verifications.begin(None, batch(0, 3), version).unwrap();
        assert_eq!(verifications.check(None, batch(0, 3), guard), expected);
    }
}

#[test]
fn disabled_verification_rejects_only_stale_epochs() {
    let verifications = Verifications::default();
    let off = Some(VerificationGuard::OFF);
    verifications.check(None, batch(3, 8), off).unwrap();
    assert!(verifications.check(producer_state(4, true), batch(3, 8), off).is_err());
}

#[test]
fn evicts_oldest_verification() {
    let mut verifications = Verifications::default();
    for producer_id in 0..=10_000 {
        let batch = ProducerFields { id: producer_id, ..batch(0, 0) };
        verifications.begin(None, batch, V1).unwrap();
    }
    assert_eq!(verifications.by_producer.len(), VERIFIED_MAX);
    assert_eq!(verifications.by_guard.len(), VERIFIED_MAX);
    assert!(!verifications.by_producer.contains_key(&0));
}
