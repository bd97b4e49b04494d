//! What the network holds up: it arrives while its client is in a later transaction, and must
//! change nothing there.

use barnabas_wire::api::end_txn::EndTxnRequest;
use barnabas_wire::api::produce::ProduceRequest;
use tokio::time::timeout;

use super::{Batch, Plan, REQUEST, Session, Transactor};
use crate::history::Partition;

/// Requests on their way.
#[derive(Debug, Default)]
pub struct Late {
    /// Copies of requests that the client has repeated.
    ends: Vec<EndTxnRequest>,
    /// Records of transactions that the client has aborted without them.
    records: Vec<(Partition, ProduceRequest)>,
}

impl Transactor {
    /// Maybe a copy of the request arrives later, too.
    pub(super) fn copy_end(&mut self, request: &EndTxnRequest) {
        if let Some(late) = &mut self.late
            && self.router.random().chance(0.3)
        {
            late.ends.push(request.clone());
        }
    }

    /// Maybe takes the records of a partition out of the plan: they arrive later.
    pub(super) fn hold_up(
        &self,
        session: &Session,
        plan: &mut Plan,
    ) -> Vec<(Partition, ProduceRequest)> {
        if self.late.is_none() || self.router.random().chance(0.9) {
            return Vec::new();
        }
        let Some((partition, batches)) = plan.pop() else { return Vec::new() };
        let request = |batch: &Batch| self.request(session, &partition, batch);
        batches.iter().map(|batch| (partition.clone(), request(batch))).collect()
    }

    /// The transaction is given up without these records.
    pub(super) fn leave_behind(&mut self, records: Vec<(Partition, ProduceRequest)>) {
        if let Some(late) = &mut self.late {
            late.records.extend(records);
        }
    }

    /// Some of the requests arrive, in any order. Nobody waits for the answers.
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
            let coordinator = self.router.coordinator_of_transactions(&request.transactional_id);
            if let Ok(coordinator) = coordinator.await {
                let _ = timeout(REQUEST, coordinator.send(self.end_version(), &request)).await;
            }
        }
        for (partition, request) in records {
            if let Ok(leader) = self.router.leader(&partition).await {
                let _ = timeout(REQUEST, leader.send(self.produce_version(), &request)).await;
            }
        }
    }
}
