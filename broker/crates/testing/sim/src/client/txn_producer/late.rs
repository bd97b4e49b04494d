//! Delayed requests, which arrive during a later transaction and must not affect it.

use barnabas_wire::api::end_txn::EndTxnRequest;
use barnabas_wire::api::produce::ProduceRequest;
use tokio::time::timeout;

use super::{Batch, REQUEST_TIMEOUT, Session, TxnProducer, WritePlan};
use crate::history::Partition;

/// Requests that have not been delivered yet.
#[derive(Debug, Default)]
pub struct DelayedRequests {
    /// Duplicates of EndTxn requests.
    ends: Vec<EndTxnRequest>,
    /// Produce requests of transactions that were aborted before they arrived.
    records: Vec<(Partition, ProduceRequest)>,
}

impl TxnProducer {
    /// Randomly queues a duplicate of the request.
    pub(super) fn duplicate_end_txn(&mut self, request: &EndTxnRequest) {
        if let Some(late) = &mut self.late
            && self.router.random().chance(0.3)
        {
            late.ends.push(request.clone());
        }
    }

    /// Randomly removes one partition's batches from the plan, to deliver them later.
    pub(super) fn delay_batches(
        &self,
        session: &Session,
        plan: &mut WritePlan,
    ) -> Vec<(Partition, ProduceRequest)> {
        if self.late.is_none() || self.router.random().chance(0.9) {
            return Vec::new();
        }
        let Some((partition, batches)) = plan.pop() else { return Vec::new() };
        let request = |batch: &Batch| self.request(session, &partition, batch);
        batches.iter().map(|batch| (partition.clone(), request(batch))).collect()
    }

    /// Queues the requests of an abandoned transaction.
    pub(super) fn queue_delayed(&mut self, records: Vec<(Partition, ProduceRequest)>) {
        if let Some(late) = &mut self.late {
            late.records.extend(records);
        }
    }

    /// Delivers a random subset of the delayed requests, ignoring the responses.
    pub(super) async fn deliver_late(&mut self) {
        let Some(late) = &mut self.late else { return };
        let random = self.router.random();
        let (ends, later): (Vec<_>, Vec<_>) =
            std::mem::take(&mut late.ends).into_iter().partition(|_| random.chance(0.6));
        late.ends = later;
        let (records, later): (Vec<_>, Vec<_>) =
            std::mem::take(&mut late.records).into_iter().partition(|_| random.chance(0.6));
        late.records = later;
        for request in ends {
            let coordinator = self.router.txn_coordinator(&request.transactional_id);
            if let Ok(coordinator) = coordinator.await {
                let _ =
                    timeout(REQUEST_TIMEOUT, coordinator.send(self.end_version(), &request)).await;
            }
        }
        for (partition, request) in records {
            if let Ok(leader) = self.router.leader(&partition).await {
                let _ =
                    timeout(REQUEST_TIMEOUT, leader.send(self.produce_version(), &request)).await;
            }
        }
    }
}
