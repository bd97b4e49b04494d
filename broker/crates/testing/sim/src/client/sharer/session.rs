//! What a member of a share group asks the leader of a partition.

use std::time::Duration;

use barnabas_wire::api::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch, ShareAcknowledgeRequest,
    ShareAcknowledgeResponse,
};
use barnabas_wire::api::share_fetch::{
    AcquiredRecords, FetchPartition, FetchTopic, ShareFetchRequest,
};
use barnabas_wire::{ErrorCode, Uuid};
use tokio::time::Instant;

use super::Sharer;
use crate::client::Lost;
use crate::client::connection::Connection;
use crate::history::{Acknowledged, Delivery, Intent, Partition, Span, Verdict};

const VERSION: i16 = 2;
const REQUEST: Duration = Duration::from_secs(10);
const WAIT_MS: i32 = 500;
/// Records that a member asks for at once, at most.
const RECORDS_MAX: u64 = 20;
/// The epochs with which a session begins and ends.
const FIRST: i32 = 0;
const LAST: i32 = -1;

/// What a member says of a record (`AcknowledgeType`).
pub(super) const ACCEPT: i8 = 1;
pub(super) const RELEASE: i8 = 2;
pub(super) const REJECT: i8 = 3;
pub(super) const RENEW: i8 = 4;

/// A share session, with one partition. It lasts as long as its connection.
#[derive(Debug)]
pub(super) struct Session {
    pub(super) partition: Partition,
    pub(super) connection: Connection,
    topic_id: Uuid,
    broker: i32,
    /// The epoch of the next request.
    epoch: i32,
}

impl Session {
    fn next_epoch(&mut self) -> i32 {
        let epoch = self.epoch;
        self.epoch += 1;
        epoch
    }
}

impl Sharer {
    /// Finds the leader of one of the member's partitions.
    pub(super) async fn begin_session(&mut self) -> Result<Session, Lost> {
        let numbers = &self.membership.numbers;
        if numbers.is_empty() {
            return Err(Lost);
        }
        let number = self.router.random().pick(numbers);
        let partition = Partition::new(self.group.topic(), number);
        let connection = self.router.leader(&partition).await?;
        let broker = self.router.leader_id(&partition).ok_or(Lost)?;
        let topic_id = self.membership.topic_id;
        Ok(Session { partition, connection, topic_id, broker, epoch: FIRST })
    }

    /// Ends the session, if there is one: the member gives back what it has.
    pub(super) async fn end_session(&mut self) {
        if let Some(session) = self.session.take() {
            let _ = self.send(&session, LAST, Vec::new()).await;
        }
    }

    /// Gets records.
    pub(super) async fn fetch(
        &mut self,
        session: &mut Session,
    ) -> Result<Vec<AcquiredRecords>, Lost> {
        let (random, epoch) = (self.router.random(), session.next_epoch());
        let added = FetchTopic {
            topic_id: session.topic_id,
            partitions: vec![FetchPartition {
                partition_index: session.partition.number,
                acknowledgement_batches: Vec::new(),
            }],
        };
        let records = i32::try_from(random.within(1..RECORDS_MAX + 1)).unwrap_or(1);
        let request = ShareFetchRequest {
            group_id: Some(self.group.name.clone()),
            member_id: Some(self.membership.name()),
            share_session_epoch: epoch,
            max_wait_ms: WAIT_MS,
            min_bytes: 1,
            max_bytes: 1 << 20,
            max_records: records,
            batch_size: records,
            share_acquire_mode: i8::from(random.chance(0.5)),
            topics: if epoch == FIRST { vec![added] } else { Vec::new() },
            ..ShareFetchRequest::default()
        };
        let since = Instant::now();
        let answer = session.connection.call(VERSION, &request, REQUEST).await;
        let answer = answer.inspect_err(|_| self.history.delivery_lost(&session.partition))?;
        if answer.error_code != ErrorCode::NONE {
            return Err(Lost);
        }
        let given = Span::since(since);
        let mut partitions = answer.responses.into_iter().flat_map(|topic| topic.partitions);
        let Some(found) = partitions.next() else { return Ok(Vec::new()) };
        if found.error_code != ErrorCode::NONE {
            return Err(Lost);
        }
        for run in &found.acquired_records {
            let (member, broker) = (self.membership.id, session.broker);
            let (locked, count) = (given.from, run.delivery_count);
            let delivery = Delivery { member, broker, given, locked, count };
            let offsets = run.first_offset..=run.last_offset;
            self.history.delivered(&session.partition, offsets, delivery);
        }
        Ok(found.acquired_records)
    }

    /// Says what became of records, all at once. Returns whether the member had them.
    pub(super) async fn acknowledge(
        &mut self,
        session: &mut Session,
        intents: &[(i64, i8)],
    ) -> Result<Verdict, Lost> {
        let batch = |(offset, kind): &(i64, i8)| AcknowledgementBatch {
            first_offset: *offset,
            last_offset: *offset,
            acknowledge_types: vec![*kind],
        };
        let (since, epoch) = (Instant::now(), session.next_epoch());
        let answer = self.send(session, epoch, intents.iter().map(batch).collect()).await;
        let code = answer.as_ref().ok().and_then(code_of);
        let verdict = match code {
            Some(ErrorCode::NONE) => Verdict::Kept,
            Some(ErrorCode::INVALID_RECORD_STATE) => Verdict::NotHeld,
            _ => Verdict::Unknown,
        };
        let said = Span::since(since);
        for (offset, kind) in intents {
            let intent = match *kind {
                RELEASE => Intent::Again,
                RENEW => Intent::Renew,
                _ => Intent::Done,
            };
            let acknowledged = Acknowledged { intent, said, verdict };
            let member = self.membership.id;
            self.history.acknowledged(&session.partition, *offset, member, acknowledged);
        }
        if verdict == Verdict::Unknown { Err(Lost) } else { Ok(verdict) }
    }

    async fn send(
        &self,
        session: &Session,
        share_session_epoch: i32,
        acknowledgement_batches: Vec<AcknowledgementBatch>,
    ) -> Result<ShareAcknowledgeResponse, Lost> {
        let is_renewal = |batch: &AcknowledgementBatch| batch.acknowledge_types.contains(&RENEW);
        let is_renew_ack = acknowledgement_batches.iter().any(is_renewal);
        let partition_index = session.partition.number;
        let partition = AcknowledgePartition { partition_index, acknowledgement_batches };
        let topic = AcknowledgeTopic { topic_id: session.topic_id, partitions: vec![partition] };
        let request = ShareAcknowledgeRequest {
            group_id: Some(self.group.name.clone()),
            member_id: Some(self.membership.name()),
            share_session_epoch,
            is_renew_ack,
            topics: if share_session_epoch == LAST { Vec::new() } else { vec![topic] },
        };
        session.connection.call(VERSION, &request, REQUEST).await
    }
}

/// What became of the acknowledgements of one partition; none if the session is over.
fn code_of(answer: &ShareAcknowledgeResponse) -> Option<ErrorCode> {
    let topic = answer.responses.first().filter(|_| answer.error_code == ErrorCode::NONE)?;
    Some(topic.partitions.first()?.error_code)
}
