//! The offsets that a transactional producer commits together with its records.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::add_offsets_to_txn::AddOffsetsToTxnRequest;
use barnabas_wire::api::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use tokio::time::Instant;

use super::{BACKOFF, PATIENCE, REQUEST, Session, Transactor};
use crate::client::Lost;
use crate::client::offsets::committed;

const ADD_VERSION: i16 = 3;

impl Transactor {
    /// The group whose offsets it commits.
    pub(super) fn group(&self) -> String {
        format!("group of {}", self.transactional_id)
    }

    /// Makes an offset part of the transaction. Returns whether it is.
    pub(super) async fn offer(&mut self, session: &Session, offset: i64) -> bool {
        if !self.has_epoch_per_transaction && !self.add_group(session).await {
            return false;
        }
        let partition = &self.partitions[0];
        let committed = TxnOffsetCommitRequestPartition {
            partition_index: partition.number,
            committed_offset: offset,
            ..TxnOffsetCommitRequestPartition::default()
        };
        let request = TxnOffsetCommitRequest {
            transactional_id: self.transactional_id.clone(),
            group_id: self.group(),
            producer_id: session.id,
            producer_epoch: session.epoch,
            topics: vec![TxnOffsetCommitRequestTopic {
                name: partition.topic.to_string(),
                partitions: vec![committed],
            }],
            ..TxnOffsetCommitRequest::default()
        };
        let deadline = Instant::now() + PATIENCE;
        while Instant::now() < deadline {
            match self.send_offset(&request).await {
                Ok(ErrorCode::NONE) => return true,
                Ok(code) if !code.is_retriable() => return false,
                _ => {}
            }
            self.router.forget_coordinator(&request.group_id);
            tokio::time::sleep(BACKOFF).await;
        }
        false
    }

    async fn send_offset(&mut self, request: &TxnOffsetCommitRequest) -> Result<ErrorCode, Lost> {
        let version = if self.has_epoch_per_transaction { 5 } else { 4 };
        let coordinator = self.router.coordinator(&request.group_id).await?;
        let response = coordinator.call(version, request, REQUEST).await;
        let response = response.inspect_err(|Lost| self.has_stray_request = true)?;
        let answer = response.topics.first().and_then(|topic| topic.partitions.first());
        Ok(answer.ok_or(Lost)?.error_code)
    }

    /// Adds the group to the transaction, which is going to commit its offsets.
    async fn add_group(&mut self, session: &Session) -> bool {
        let request = AddOffsetsToTxnRequest {
            transactional_id: self.transactional_id.clone(),
            producer_id: session.id,
            producer_epoch: session.epoch,
            group_id: self.group(),
        };
        let answer = self.insist(ADD_VERSION, &request, |response| response.error_code).await;
        answer.is_some_and(|answer| answer.code == ErrorCode::NONE)
    }

    /// Asks for the committed offset. Returns whether there was an answer: none is given while it
    /// is not known whether the last transaction is committed.
    pub(super) async fn check_offset(&mut self) -> bool {
        let group = self.group();
        let found = committed(&mut self.router, &group, &self.partitions[0]).await;
        let Ok(Ok(offset)) = found else {
            self.router.forget_coordinator(&group);
            return false;
        };
        self.history.fetched_commit(&group, &self.partitions[0], offset);
        self.history.offset_of_transaction(offset);
        true
    }
}
